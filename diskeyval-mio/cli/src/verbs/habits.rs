//! What to type in place of the commands of etcdctl and redis-cli.

const HABITS: &[(&[&str], &str)] = &[
    (&["compact", "compaction", "defrag"], "a node compacts its log and history by itself"),
    (&["decr", "decrby"], "`incr KEY -1` counts down"),
    (&["endpoint", "info"], "`status` and `health` show the state of the cluster"),
    (&["exists"], "`get KEY` exits with 5 if there is no such key"),
    (&["flushall", "flushdb"], "`delete --prefix PREFIX` deletes many keys"),
    (
        &["get", "mget"],
        "`scan PREFIX` and `range FROM TO` read several keys, and `keys` lists them",
    ),
    (&["lease"], "`set --ttl` lets a key expire, and `lock` holds a lock while a program runs"),
    (&["lpush", "rpush", "lpop", "rpop"], "programs fill and empty a queue, and `queue` shows it"),
    (&["member"], "`members` lists the members, and `add`, `promote` and `remove` change them"),
    (&["move-leader"], "`transfer ID` moves the leadership"),
    (&["mset", "multi", "rename", "txn"], "`batch` checks and changes several keys in one write"),
    (&["persist"], "`expire KEY never` removes a TTL"),
    (&["set", "setnx"], "the expiry and the condition of `set` are --ttl and --if-absent"),
    (&["snapshot", "save", "bgsave"], "`backup FILE` saves the data to a file"),
];

/// Returns the hint for a verb that another store has, or that takes other arguments there.
pub(crate) fn hint(verb: &str) -> Option<&'static str> {
    let is_it = |habit: &&str| habit.eq_ignore_ascii_case(verb);
    HABITS.iter().find(|(verbs, _)| verbs.iter().any(is_it)).map(|(_, hint)| *hint)
}
