//! Finds the public methods in the sources of a product.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::{METHODS, Product};

/// Methods that only one product has: the product, the method, and the reason.
pub const ALONE: &[(&str, &str, &str)] = &[
    (
        "mio",
        "Node::on",
        "it has a thread on which functions are called; an async program spawns a task that reads events",
    ),
    ("mio", "Node::off", "as `Node::on`"),
    ("mio", "Pending::on_complete", "as `Node::on`; an async program spawns a task that awaits"),
    ("mio", "Pending::on_complete_inline", "as `Pending::on_complete`"),
    ("mio", "Pending::wait", "an async program awaits, and a `Pending` is a future in both"),
    ("smol", "Events::next", "the blocking one is an iterator, which has it from there"),
    ("smol", "Watcher::next", "as `Events::next`"),
    ("smol", "Campaign::next", "as `Events::next`"),
    (
        "smol",
        "Node::sleep",
        "async functions run in the simulator, which needs their timers; a thread sleeps by itself",
    ),
    ("smol", "Node::within", "as `Node::sleep`"),
    ("smol", "Node::now", "as `Node::sleep`"),
    ("smol", "Client::now", "as `Node::sleep`"),
    ("mio", "Mirror::changed_timeout", "an async program drops the future of `changed`"),
    ("mio", "HolderWatcher::changed_timeout", "as `Mirror::changed_timeout`"),
    ("smol", "Client::sleep", "as `Node::sleep`"),
    ("smol", "Client::within", "as `Node::sleep`"),
    (
        "mio",
        "Driver::turn",
        "a loop of the program's takes turns; the async driver is a future, which is polled",
    ),
    ("mio", "Driver::run", "as `Driver::turn`"),
    ("mio", "Driver::turn_within", "as `Driver::turn`"),
    ("mio", "Driver::timeout", "as `Driver::turn`"),
];

/// Methods that would change how the process of this suite handles signals. Tests with processes of their own call them.
const OF_A_PROCESS: [&str; 3] = ["Node::end_on_signals", "Client::end_on_signals", "SignalGuard::wait"];

/// Returns exactly the methods that a product must have.
pub(super) fn wanted(product: &str) -> BTreeSet<String> {
    let has = |method: &str| {
        let mut alone = ALONE.iter().filter(|(_, alone, _)| *alone == method);
        alone.next().is_none_or(|(who, _, _)| *who == product)
    };
    let all = METHODS.iter().copied().chain(ALONE.iter().map(|(_, method, _)| *method));
    all.filter(|method| has(method)).map(str::to_owned).collect()
}

/// Returns the public methods in the sources of a product, as `Type::method`.
pub(super) fn found(product: &dyn Product) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for path in product.sources() {
        walk(&path, &mut found);
    }
    found.retain(|method| !OF_A_PROCESS.contains(&method.as_str()));
    found
}

fn walk(path: &Path, found: &mut BTreeSet<String>) {
    if path.is_dir() {
        // Binaries have no public methods, and `command` is public for fuzzers only.
        if path.ends_with("bin") || path.ends_with("command") {
            return;
        }
        for entry in fs::read_dir(path).expect("a folder of sources") {
            walk(&entry.expect("an entry").path(), found);
        }
    } else if path.extension().is_some_and(|ending| ending == "rs") {
        methods(&fs::read_to_string(path).expect("a source"), found);
    }
}

/// This relies on the layout of rustfmt: a block begins and ends without indentation, and its content is
/// indented by four spaces.
fn methods(source: &str, found: &mut BTreeSet<String>) {
    let mut of = None;
    for line in source.lines() {
        if let Some(head) = line.strip_prefix("impl") {
            of = type_of(head);
        } else if line.starts_with('}') {
            of = None;
        } else if let Some((of, method)) = of.as_ref().zip(line.strip_prefix("    pub ")) {
            let words = ["const ", "async "]
                .iter()
                .fold(method, |rest, word| rest.strip_prefix(word).unwrap_or(rest));
            if let Some(rest) = words.strip_prefix("fn ") {
                // Nodes and clients are the two kinds of a store.
                let kinds = if of == "Store" { &["Node", "Client"][..] } else { &[&of[..]] };
                found.extend(kinds.iter().map(|kind| format!("{kind}::{}", name(rest))));
            }
        }
    }
}

/// Returns the type of an `impl` block; `None` if it implements a trait.
fn type_of(head: &str) -> Option<String> {
    let mut depth = 0usize;
    let begin = head.find(|c| {
        match c {
            '<' => depth += 1,
            '>' => depth -= 1,
            _ => return depth == 0 && c != ' ',
        }
        false
    })?;
    let head = &head[begin..];
    (!head.contains(" for ")).then(|| name(head).to_owned())
}

fn name(text: &str) -> &str {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_methods_are_found_with_their_types() {
        let source = "impl<T: Clone> Pending<T> {\n    pub fn wait(self) {\n        pub fn no() {}\n    }\n    pub(crate) fn no() {}\n}\n\
            impl Node {\n    pub async fn set(&self) {}\n    pub const fn id() {}\n}\nimpl<T> Future for Pending<T> {\n    pub fn no() {}\n}\n\
            impl<'n, T> Typed<'n, T> {\n    fn no() {}\n    pub fn get<T>(&self) {}\n}\npub fn no() {}\n\
            impl<K> Store<K> {\n    pub fn get(&self) {}\n}\n";
        let mut found = BTreeSet::new();
        methods(source, &mut found);
        let all = ["Client::get", "Node::get", "Node::id", "Node::set", "Pending::wait", "Typed::get"];
        assert!(found.iter().eq(all), "{found:?}");
    }

    #[test]
    fn methods_of_one_product_are_not_required_of_the_other() {
        let (mio, smol) = (wanted("mio"), wanted("smol"));
        assert!(mio.contains("Node::on") && !smol.contains("Node::on"));
        assert!(smol.contains("Events::next") && !mio.contains("Events::next"));
        assert!(mio.contains("Node::set") && smol.contains("Node::set"));
    }
}
