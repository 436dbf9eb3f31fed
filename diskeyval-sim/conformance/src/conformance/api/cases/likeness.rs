//! Runs the calls at a node, at a client, and at a client that is limited to a prefix, and compares
//! the results.

mod refusals;
mod scripts;

use diskeyval_core::ClientAccess;
use diskeyval_host::store::cast;

use super::super::fixture::{Fixture, end_all};
use super::clients::Cluster;
use scripts::LOCK;

/// Which clients differ from a node.
#[derive(Clone, Copy, PartialEq)]
enum Who {
    AllClients,
    WithPrefix,
}

/// A permitted difference: the methods, who differs, the result there, and what the manual says.
struct Difference(
    &'static [&'static str],
    Who,
    &'static str,
    #[cfg_attr(not(test), expect(dead_code, reason = "a test reads it"))] &'static str,
);

/// All permitted differences. A difference that is listed has to exist.
const DIFFERENCES: &[Difference] = &[
    Difference(
        &["id"],
        Who::AllClients,
        "of no member",
        "Returns the client's name, which all its replicas share",
    ),
    Difference(
        &["transaction"],
        Who::AllClients,
        "2 runs: Some(b\"w\")",
        "The function runs again for each round trip that fetches keys",
    ),
    Difference(
        &["len", "is_empty"],
        Who::WithPrefix,
        "AccessDenied",
        "A client with a prefix is refused, since these read all keys. Use `scan`, `count` or \
         `mirror`",
    ),
    Difference(
        &["view", "view_with"],
        Who::AllClients,
        "ByNode",
        "Refused, since a client cannot learn when keys expire. Use `scan`, `mirror` or \
         `transaction`",
    ),
    Difference(
        &["status"],
        Who::AllClients,
        "of another",
        "Returns the status of the client's node",
    ),
    Difference(
        &["prometheus"],
        Who::AllClients,
        "writes true, role false",
        "Has only the client's own counters, and `diskeyval_client_connected`",
    ),
];

pub(super) async fn clients_are_like_nodes(fixture: &Fixture<'_>) {
    let rule = |name| ClientAccess::to_write(name).expect("a good name");
    let lock = format!("lock/{}/{LOCK}/", LOCK.len());
    let cluster = Cluster::new(
        fixture,
        &[rule("all"), rule("app").prefix("app/"), rule("app").prefix(&lock)],
    )
    .await;
    // The scripts end their store, so the node comes last.
    let all = scripts::run(cast(&cluster.client("all")), "all/");
    let limited = scripts::run(cast(&cluster.client("app")), "app/");
    let of_node = scripts::run(cast(&cluster.nodes[0]), "node/");
    let mut wrong = Vec::new();
    for (((method, of_node), (_, all)), (_, limited)) in of_node.into_iter().zip(all).zip(limited) {
        for (found, kinds) in
            [(all, &[Who::AllClients][..]), (limited, &[Who::WithPrefix, Who::AllClients])]
        {
            let listed =
                DIFFERENCES.iter().find(|one| one.0.contains(&method) && kinds.contains(&one.1));
            let wanted = listed.map_or(&of_node[..], |one| one.2);
            if found != wanted || listed.is_some() && wanted == of_node {
                wrong.push(format!(
                    "{method}: a node has {of_node:?}; a client should have {wanted:?}, and has \
                     {found:?}"
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    end_all(&cluster.nodes).await;
    refusals::clients_get_the_same_variants(fixture).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_exactly_these_differences() {
        let row = |Difference(methods, _, _, text): &Difference| {
            let names = Vec::from_iter(methods.iter().map(|method| format!("`{method}`")));
            format!("| {} | {text} |\n", names.join(", "))
        };
        let table = format!(
            "| Call | At a client |\n|---|---|\n{}\n",
            String::from_iter(DIFFERENCES.iter().map(row))
        );
        let manual = std::fs::read_to_string(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../docs/src/clients.md"
        ));
        assert!(
            manual.expect("the manual").contains(&table),
            "clients.md lacks this table:\n{table}"
        );
    }
}
