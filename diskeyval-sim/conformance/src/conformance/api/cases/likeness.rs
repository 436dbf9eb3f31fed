//! Runs every method at a node, at a client, and at a client that is limited to a prefix, and compares the results.

mod scripts;

use diskeyval_core::ClientAccess;

use super::super::fixture::{Fixture, end_all};
use super::clients::Cluster;
use crate::api_methods;
use scripts::{Given, LOCK};

/// Defines an enum with a variant for each method.
macro_rules! methods {
    ($name:ident $({ $self:ident $of:ident $(
        $kind:ident $method:ident($($arguments:tt)*) -> $result:ty $(= $call:expr)? $(, $other:literal)?;
    )* })+) => {
        #[expect(non_camel_case_types, reason = "they are the names of the methods")]
        #[derive(Clone, Copy, Debug, PartialEq)]
        enum $name { $($($method,)*)+ }

        impl $name {
            const ALL: &[$name] = &[$($($name::$method,)*)+];
        }
    };
}

api_methods!(Node methods Method);

/// Which clients differ from a node.
#[derive(Clone, Copy, PartialEq)]
enum Who {
    AllClients,
    WithPrefix,
}

/// A permitted difference: the methods, who differs, the result there, and what the manual says.
struct Difference(
    &'static [Method],
    Who,
    &'static str,
    #[cfg_attr(not(test), expect(dead_code, reason = "a test reads it"))] &'static str,
);

/// All permitted differences. A difference that is listed has to exist.
const DIFFERENCES: &[Difference] = &[
    Difference(
        &[Method::id],
        Who::AllClients,
        "of no member",
        "Returns the client's name, which all its replicas share",
    ),
    Difference(
        &[Method::set],
        Who::AllClients,
        "ok, then ByNode",
        "The refusal of the node, such as `TooLarge`, is a `ByNode` with its text. So are most refusals of other calls",
    ),
    Difference(
        &[Method::transaction],
        Who::AllClients,
        "2 runs: Some(b\"w\")",
        "The function runs again for each round trip that fetches keys",
    ),
    Difference(
        &[Method::len, Method::is_empty],
        Who::WithPrefix,
        "ByNode",
        "A client with a prefix is refused, since these read all keys. Use `scan`, `count` or `mirror`",
    ),
    Difference(
        &[Method::view, Method::view_with],
        Who::AllClients,
        "ByNode",
        "Refused, since a client cannot learn when keys expire. Use `scan`, `mirror` or `transaction`",
    ),
    Difference(&[Method::status], Who::AllClients, "of another", "Returns the status of the client's node"),
    Difference(
        &[Method::prometheus],
        Who::AllClients,
        "writes true, role false",
        "Has only the client's own counters, and `diskeyval_client_connected`",
    ),
];

pub(super) fn clients_are_like_nodes(fixture: &Fixture<'_>) {
    let rule = |name| ClientAccess::to_write(name).expect("a good name");
    let lock = format!("lock/{}/{LOCK}/", LOCK.len());
    let cluster =
        Cluster::new(fixture, &[rule("all"), rule("app").prefix("app/"), rule("app").prefix(&lock)]);
    let (node, given) = (&cluster.nodes[0], |prefix| Given { prefix });
    // These end the store.
    let last = [Method::register, Method::stop, Method::ended, Method::end];
    let methods = Method::ALL.iter().filter(|method| !last.contains(method)).chain(&last);
    let of_client = |name, prefix| {
        let (client, given) = (cluster.client(name), given(prefix));
        Vec::from_iter(methods.clone().map(|method| scripts::at_client(*method, &client, &given)))
    };
    let (all, limited, given) = (of_client("all", "all/"), of_client("app", "app/"), given("node/"));
    let mut wrong = Vec::new();
    for ((method, all), limited) in methods.clone().zip(all).zip(limited) {
        let Some(of_node) = scripts::at_node(*method, node, &given) else { continue };
        for (found, kinds) in [(all, &[Who::AllClients][..]), (limited, &[Who::WithPrefix, Who::AllClients])]
        {
            let listed = DIFFERENCES.iter().find(|one| one.0.contains(method) && kinds.contains(&one.1));
            let wanted = listed.map_or(&of_node[..], |one| one.2);
            if found.as_deref() != Some(wanted) || listed.is_some() && wanted == of_node {
                wrong.push(format!(
                    "{method:?}: a node has {of_node:?}; a client should have {wanted:?}, and has {found:?}"
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    end_all(&cluster.nodes);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_exactly_these_differences() {
        let row = |Difference(methods, _, _, text): &Difference| {
            let names = Vec::from_iter(methods.iter().map(|method| format!("`{method:?}`")));
            format!("| {} | {text} |\n", names.join(", "))
        };
        let table = format!(
            "| Call | At a client |\n|---|---|\n{}\n",
            String::from_iter(DIFFERENCES.iter().map(row))
        );
        let manual =
            std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/src/clients.md"));
        assert!(manual.expect("the manual").contains(&table), "clients.md lacks this table:\n{table}");
    }
}
