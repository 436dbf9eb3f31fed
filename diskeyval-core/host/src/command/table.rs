//! All commands. A new one is a row here, and the function that [`Action::Run`] names. Its syntax,
//! its help, its completion and the check of its caller follow from the row.

use super::row::Access::{self, AnyReads, AnyWrites, OperatorReads, OperatorWrites};
use super::row::Group::{self, Keys, Locks, Members, Moving, Node, Prefixes};
use super::row::{Action, Row};
use super::syntax::QUOTED;
use super::{
    CallerCommand, Command, ImportFlags, batch, for_callers, help, history, init, kinds, reports,
    time, undo, usage,
};

const fn row(
    form: &'static str,
    group: Group,
    access: Access,
    does: &'static str,
    answers: &'static str,
    action: Action,
) -> Row {
    Row {
        form,
        does,
        answers,
        notes: "",
        has_bare_keys: false,
        shows_data: false,
        group,
        access,
        action,
    }
}

const HEX: &str = "--hex prints each value as `valueHex`, which is quicker for binary values";

#[rustfmt::skip]
pub(super) static TABLE: &[Row] = &[
    row("health", Node, AnyReads, "whether the node serves, and all is well", "healthy: | degraded: | unhealthy: WHY",
        Action::Command(|_| Ok(Command::Health))),
    row("set K V", Keys, AnyWrites, "gives K the value V", "ok REVISION",
        Action::Command(|given| Ok(Command::Set { key: given.bytes(0), value: given.bytes(1) })))
        .notes("`setfile K FILE` takes the value from a file, and `setex` gives a TTL").with_bare_keys(),
    row("get K", Keys, AnyReads, "reads K, linearizable", "value V | absent",
        Action::Command(|given| Ok(Command::Get { key: given.bytes(0) })))
        .with_bare_keys().with_data(),
    row("get --raw K", Keys, AnyReads, "prints only the bytes of the value", "only the bytes of its value",
        Action::Caller(|given| CallerCommand::GetRaw { key: given.bytes(0) })).with_data(),
    row("getlocal K", Keys, AnyReads, "reads K as this node knows it, which may be stale", "value V | absent",
        Action::Command(|given| Ok(Command::GetLocal { key: given.bytes(0) })))
        .with_bare_keys().with_data(),
    // `set K < FILE` would not do: `set K $EMPTY` in a script would then store whatever is on
    // standard input.
    row("setfile K FILE", Keys, AnyWrites, "gives K the content of FILE (-: stdin)", "ok REVISION",
        Action::Caller(|given| CallerCommand::SetFile {
            key: given.bytes(0), file: given.file(1),
        })),
    row("delete K", Keys, AnyWrites, "removes K", "ok REVISION found | ok REVISION absent",
        Action::Command(|given| Ok(Command::Delete { key: given.bytes(0) }))).with_bare_keys(),
    row("cas K OLD NEW", Keys, AnyWrites, "sets K to NEW if it is OLD (-: absent)", "ok REVISION | mismatch REVISION|absent",
        Action::Command(kinds::cas))
        .notes("like `set`, it removes the TTL of K").with_bare_keys(),
    row("add K BY", Keys, AnyWrites, "adds BY to the number in K", "ok REVISION VALUE",
        Action::Command(|given| Ok(Command::Add { key: given.bytes(0), by: given.parsed(1)? })))
        .with_bare_keys().with_data(),
    row("batch JSON", Keys, AnyWrites, "all or none of [{\"set\":\"K\",\"value\":\"V\"},{\"delete\":\"K\"}]", "JSON",
        Action::Command(|given| Ok(Command::Batch(batch::parse(&given.bytes(0))?))))
        .notes("further operations are {\"check\":\"K\",\"revision\":N}, {\"add\":\"K\",\"by\":N}, \
            {\"check_count\":\"PREFIX\",\"min\":N,\"max\":N} and \
            {\"append\":\"PREFIX\",\"value\":\"V\"}; `hex` takes a value as hexadecimal digits, \
            and `setHex`, `checkHex`, `addHex` and `deleteHex` a key; text with \\x needs that \
            form").with_data(),
    row("setex SECONDS K V", Keys, AnyWrites, "gives K the value V, and deletes K after that time", "ok REVISION",
        Action::Command(|given| Ok(Command::SetExpiring {
            ttl: given.ttl(0)?, key: given.bytes(1), value: given.bytes(2),
        }))).with_bare_keys(),
    row("expire K SECONDS|never", Keys, AnyWrites, "changes when K expires", "ok REVISION found | ok REVISION absent",
        Action::Command(kinds::expire)).with_bare_keys(),
    row("ttl K", Keys, OperatorReads, "the time to live (TTL) that K has left", "ttl SECONDS | ttl none | absent",
        Action::Command(|given| Ok(Command::Ttl { key: given.bytes(0) }))).with_bare_keys(),
    row("history K [LIMIT]", Keys, OperatorReads, "earlier values of K, the latest first", "JSON",
        Action::Run(history::of_key))
        .notes("it shows 100 values unless LIMIT is given, as far as the history of this node reaches").with_data(),
    row("lock K SECONDS", Locks, AnyWrites, "with COMMAND... after it: runs that while it holds the lock K", "as COMMAND",
        Action::Command(|given| Ok(Command::Lock { name: given.bytes(0), ttl: given.ttl(1)? })))
        .notes("`diskeyval ctl lock K SECONDS COMMAND...` waits that long for the lock, and \
            releases it when COMMAND ends; so does `diskeyval client`").with_bare_keys(),
    row("locks", Locks, AnyReads, "holders and waiters of all locks", "JSON",
        Action::Command(|_| Ok(Command::Locks))).with_data(),
    row("unlock --force K [TOKEN]", Locks, AnyWrites, "takes the lock K from its holder", "ok TOKEN HOLDER",
        Action::Command(|given| Ok(Command::ForceUnlock {
            name: given.bytes(0), token: given.number(1),
        })))
        .notes("that is for a holder that hangs; a script uses `diskeyval ctl lock K SECONDS \
            COMMAND...`, which releases the lock when COMMAND ends"),
    row("keys PREFIX", Prefixes, AnyReads, "all keys with this prefix (\"\": all)", "one key a line",
        Action::Caller(|given| CallerCommand::Keys { prefix: given.bytes(0) })).with_data(),
    row("scan PREFIX [LIMIT] [--hex]", Prefixes, AnyReads, "keys with this prefix and their values, 1000 at most", "JSON",
        Action::Command(|given| Ok(Command::Scan { range: given.prefix(), limit: given.number(1), is_hex: given.has("--hex") })))
        .notes(HEX).with_bare_keys().with_data(),
    row("range FROM TO [LIMIT] [--hex]", Prefixes, AnyReads, "keys from FROM on and before TO", "JSON",
        Action::Command(kinds::range)).notes(HEX).with_bare_keys().with_data(),
    row("count PREFIX", Prefixes, AnyReads, "number of keys with this prefix", "count N",
        Action::Command(|given| Ok(Command::Count { range: given.prefix() }))).with_bare_keys(),
    row("changes PREFIX POSITION [SECONDS]", Prefixes, AnyReads, "updates since POSITION (now), or waits for one", "JSON",
        Action::Command(kinds::changes))
        .notes("`now` is the present position").with_bare_keys().with_data(),
    row("watch PREFIX", Prefixes, AnyReads, "shows each update; at a prompt, until Enter", "",
        Action::Command(|given| Ok(Command::Watch { range: given.prefix() })))
        .with_bare_keys().with_data(),
    row("delete --prefix PREFIX [--dry-run] [--no-copy]", Prefixes, AnyWrites, "removes all keys with this prefix", "ok REVISION COUNT",
        Action::Command(kinds::delete_prefix))
        .notes("the keys of locks stay; --dry-run only counts the keys; the node keeps a copy for `undo` for up to a day, unless --no-copy is given"),
    row("undo PREFIX REVISION [UNTIL] [--dry-run] [--overwrite] [--force]", Prefixes, OperatorWrites, "brings back the keys that a deletion has taken", "JSON",
        Action::Run(undo::undo))
        .notes("`undo PREFIX REVISION UNTIL` takes back the deletions in that range, with \
            `--overwrite` all its writes, and leaves alone every key that has changed since, has \
            expired or had a lease. It is refused if the node has forgotten which keys were \
            deleted again, unless `--force` is given.; --dry-run shows what would be done; \
            without UNTIL, it is refused if several deletions can be meant").with_data(),
    row("backup FILE", Moving, OperatorReads, "writes all keys to a new file (-: stdout of `ctl`)", "ok REVISION",
        Action::Command(|given| Ok(Command::Backup { file: given.file(0) }))),
    row("export PREFIX [FILE] [--local]", Moving, OperatorReads, "keys with their values and TTLs, to a new file or stdout", "ok COUNT",
        Action::Caller(|given| CallerCommand::Export { prefix: given.bytes(0), file: given.file(1), is_local: given.has("--local") }))
        .notes("locks and leased keys are left out, and counted on stderr; with --local, `ctl` exports what its node has, also without a majority"),
    row("import FILE [--literal|--escaped] [--partial] [--stale]", Moving, AnyWrites, "sets the keys of an export, of etcd, Consul or Redis", "ok REVISION COUNT",
        Action::Caller(|given| CallerCommand::Import {
            file: given.file(0), flags: ImportFlags::of(given),
        }))
        .notes("FILE (-: stdin) comes from `export`, `etcdctl get -w json` or `consul kv export`, \
            or is redis://[USER@]HOST[:PORT][/DATABASE], with the password in REDISCLI_AUTH; lines \
            of JSON with \\x need --literal, which keeps that text, or --escaped, which reads it \
            as `scan` and exports of format 1 have it; --partial accepts a source of which \
            something would be lost, such as lists; --stale accepts a replica that has lost its \
            master"),
    row("import --between REVISION UNTIL FILE [--dry-run] [--literal|--escaped] [--partial] [--stale]", Moving, AnyWrites, "sets only the keys whose last write lies in that range", "ok REVISION COUNT",
        Action::Caller(for_callers::import_between))
        .notes("FILE comes from `diskeyval backup export`; the range begins after REVISION, and \
            includes UNTIL; no key is created or deleted; stderr says how many keys stay absent or \
            keep another value; --dry-run lists those there, and on stdout the keys that would be \
            set, each after the revision of its last write"),
    row("quoted COMMAND \"K\"", Keys, AnyReads, "in a line: a command with K as a JSON string", "as COMMAND",
        Action::Command(|_| Err(QUOTED.into()))),
    row("state", Prefixes, OperatorReads, "all keys and values as this node knows them", "JSON",
        Action::Command(|_| Ok(Command::State))).with_data(),
    row("peers", Members, OperatorReads, "the other nodes that it was started with", "JSON",
        Action::Command(|_| Ok(Command::Peers))),
    row("members", Node, AnyReads, "the members as this node knows them", "JSON",
        Action::Command(|_| Ok(Command::Members))),
    row("leader", Node, OperatorReads, "the leader, if one is known", "JSON",
        Action::Command(|_| Ok(Command::Leader))),
    row("status", Node, AnyReads, "the verdict, the members, and all else that the node knows", "JSON",
        Action::Command(|_| Ok(Command::Status))),
    row("usage [PREFIX]", Node, OperatorReads, "keys and bytes for each next segment after the prefix", "JSON",
        Action::Run(usage::usage)).with_data(),
    row("clients", Node, OperatorReads, "reads, writes and cost of each caller of this node", "JSON",
        Action::Run(reports::clients)).with_data(),
    row("largest", Node, OperatorReads, "the keys that take the most bytes", "JSON",
        Action::Command(|_| Ok(Command::Largest))).with_data(),
    row("slow", Node, OperatorReads, "the slowest requests and fsyncs of ten minutes", "JSON",
        Action::Command(|_| Ok(Command::Slow))).with_data(),
    row("metrics", Node, OperatorReads, "the counters of this node", "JSON",
        Action::Command(|_| Ok(Command::Metrics))),
    row("record FILE", Node, OperatorReads, "writes the flight recording to a new file", "ok BYTES",
        Action::Caller(|given| CallerCommand::Record { file: given.file(0) })),
    row("snapshot", Node, OperatorWrites, "writes a snapshot of the state now", "ok REVISION",
        Action::Command(|_| Ok(Command::Snapshot))),
    row("time", Node, OperatorReads, "the time of the cluster", "ok MILLIS DATE",
        Action::Run(time::time)),
    row("time --reset", Node, OperatorWrites, "lets that time go back, after a clock was ahead", "ok MILLIS DATE",
        Action::Run(time::time)),
    row("finish-upgrade", Node, OperatorWrites, "turns on the features of 0.3.0; 0.2.0 cannot run afterwards", "ok LEVEL",
        Action::Run(time::finish_upgrade)),
    row("transfer [ID]", Node, OperatorWrites, "transfers leadership to ID, or to the most up-to-date voter", "ok",
        Action::Command(kinds::transfer))
        .notes("here and in changes of the members, a host with one replica can stand for its ID"),
    row("add ID=HOST:PORT", Members, OperatorWrites, "ID is brought up to date, and does not vote", "ok REVISION",
        Action::Command(kinds::change)),
    row("add --no-address ID", Members, OperatorWrites, "the same for a node that connects by itself", "ok REVISION",
        Action::Command(kinds::change)),
    row("promote ID", Members, OperatorWrites, "ID votes, once it has caught up", "ok REVISION",
        Action::Command(kinds::change)),
    row("remove ID", Members, OperatorWrites, "ID is no member any more, and ends", "ok REVISION",
        Action::Command(kinds::change)),
    row("reconfigure ID[=HOST:PORT]...", Members, OperatorWrites, "these vote, and no others", "ok REVISION",
        Action::Command(kinds::change))
        .notes("name every voter that the cluster shall have"),
    row("address ID=HOST:PORT", Members, OperatorWrites, "ID is dialled there", "ok REVISION",
        Action::Command(kinds::change)),
    row("init", Node, OperatorWrites, "starts a new, empty cluster; once, at any node", "ok | exists",
        Action::Run(init::init))
        .notes("it waits up to 60 s for the other nodes, or for --timeout-ms"),
    row("init --from FILE", Moving, OperatorWrites, "starts a new cluster from a backup (-: stdin)", "ok REVISION",
        Action::Caller(for_callers::init_from))
        .notes("this is for replicas with discovery that have lost all data; fixed members use \
            `diskeyval restore`; the new cluster grants no lock for 60 s, or for the time in \
            `init --lock-wait WAIT FILE`"),
    row("init --lock-wait WAIT FILE", Moving, OperatorWrites, "the same, and grants no lock for WAIT seconds", "ok REVISION",
        Action::Caller(for_callers::init_with_lock_wait))
        .notes("name the longest TTL of a lock that the former cluster may have granted, or 0 for \
            a copy that shares no holder with it; the most is 86400"),
    row("init FILE", Moving, OperatorWrites, "short for `init --from FILE`; not for scripts", "ok REVISION",
        Action::Caller(for_callers::init_from))
        .notes("if FILE is a variable that is not set, this is a plain `init`"),
    row("recover --accept-data-loss", Moving, OperatorWrites, "forces a new cluster, if a majority is lost for good", "ok REVISION",
        Action::Command(|_| Ok(Command::Recover)))
        .notes("writes that only the lost nodes have are gone then"),
    row("reload", Node, AnyWrites, "reads the files of secrets, certificates and passwords now", "ok",
        Action::Command(|_| Ok(Command::Reload))),
    row("help", Node, AnyReads, "lists the commands", "",
        Action::Command(|_| Ok(Command::Help))),
    row("help COMMAND", Node, AnyReads, "explains one of them, as `COMMAND --help` does", "",
        Action::Run(help::in_one_line)),
    row("shutdown", Node, OperatorWrites, "stops the node in order", "bye",
        Action::Command(|_| Ok(Command::Shutdown))),
    row("quit", Node, AnyWrites, "ends `ctl` or `client`; typed to a node itself, stops it", "bye",
        Action::Command(|_| Ok(Command::Shutdown))),
];
