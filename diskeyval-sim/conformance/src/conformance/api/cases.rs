//! The cases.

mod addresses;
mod answers;
mod batches;
mod bounds;
mod certificates;
mod clients;
mod events;
mod expiry;
mod history;
mod init;
mod leaders;
mod likeness;
mod lives;
mod members;
mod ranges;
mod ready_parts;
mod recordings;
mod redis;
mod services;
mod start;

use super::fixture::{Fixture, end_all};

pub(super) struct Case {
    pub(super) name: &'static str,
    /// The requirement, which is printed if the case fails.
    pub(super) demand: &'static str,
    pub(super) run: fn(&Fixture<'_>),
}

const fn case(name: &'static str, demand: &'static str, run: fn(&Fixture<'_>)) -> Case {
    Case { name, demand, run }
}

/// Lets the process allocate what it keeps until its end.
pub(super) fn warm_up(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&super::fixture::NAMES, |name| fixture.durable(name));
    nodes[0].set("k", "v").expect("committed");
    end_all(&nodes);
}

/// All cases, in a good order for reading.
pub(super) const CASES: &[Case] = &[
    // Starting.
    case(
        "the-same-names",
        "The public methods of the product are those that this suite calls, and those that the manual lists for one product only.",
        start::the_same_names,
    ),
    case(
        "calls-of-a-service",
        "A service can set TTLs, write under a lock, register, and answer probes.",
        services::calls_of_a_service,
    ),
    case(
        "what-is-wrong-with-a-configuration",
        "Each invalid option is reported before anything is created or a port is opened.",
        start::what_is_wrong_with_a_configuration,
    ),
    case(
        "where-it-cannot-listen",
        "An address that is in use, or belongs to another machine, is reported with a remedy.",
        start::where_it_cannot_listen,
    ),
    case(
        "where-it-listens",
        "Port 0 selects a free port, also with IPv6; a given listener is used; a node returns its id and its peers.",
        start::where_it_listens,
    ),
    case(
        "driven-by-the-program",
        "The program can drive a node on any thread; the node reports whether its data was readable, and stops without being waited for.",
        start::driven_by_the_program,
    ),
    case(
        "directories-that-cannot-be-used",
        "There are different errors for a file in place of the directory, and for a directory that is in use or belongs to another node or cluster; none is changed.",
        start::directories_that_cannot_be_used,
    ),
    #[cfg(unix)]
    case(
        "commands-at-a-socket",
        "A node answers commands on its control socket, even while it waits for its peers; `quit` stops it, and the socket is removed.",
        start::commands_at_a_socket,
    ),
    case(
        "a-monitor",
        "A node shows its metrics and whether it is ready at the address of its monitor, and frees the port at the end.",
        start::a_monitor,
    ),
    case(
        "a-client-outside",
        "A client that is no member reads, writes, watches, and keeps leases and locks, also after its node has ended.",
        clients::outside,
    ),
    case(
        "clients-are-like-nodes",
        "Each method gives the same result at a node, a client and a client with a prefix, except for the listed differences.",
        likeness::clients_are_like_nodes,
    ),
    case(
        "transactions",
        "A transaction of a node or client commits all its changes or none, runs again after a conflict, and can refuse.",
        ready_parts::transactions,
    ),
    case(
        "many-updates-of-one-key",
        "Updates of one key by many threads of a node all commit, and cause no conflicts among themselves.",
        ready_parts::many_updates_of_one_key,
    ),
    case(
        "mirrors",
        "A mirror has whole batches, reports changes, survives a value of another type, and stays readable after its node has ended.",
        ready_parts::mirrors,
    ),
    case(
        "holders",
        "Nodes and clients read and follow who holds a lock; a lock and a watcher keep their client running.",
        ready_parts::holders,
    ),
    case(
        "a-node-or-a-client",
        "A configuration decides whether a store is a node or a client; nodes start from one list of members.",
        ready_parts::a_node_or_a_client,
    ),
    case(
        "rights-of-clients",
        "A client may do what the nodes allow it, and learns why it may not do the rest.",
        clients::rights,
    ),
    case(
        "recordings",
        "A node has a flight recording, writes it when it loses its leader, and writes a full one whose replay matches.",
        recordings::both,
    ),
    case(
        "no-recordings",
        "The flight recorder can be turned off, and a node that cannot begin its full recording does not start.",
        recordings::neither,
    ),
    case(
        "redis-clients",
        "Redis clients at all nodes see the same keys; their requests are carried out in order, and transactions hold across nodes.",
        redis::clients,
    ),
    case(
        "redis-passwords",
        "Redis clients on other machines need a password, and requests of a browser are not carried out.",
        redis::passwords,
    ),
    case(
        "a-cluster-for-development",
        "One call starts a development cluster; it returns its leader, stops, and reports why it cannot start.",
        start::a_cluster_for_development,
    ),
    // Certificates.
    case(
        "certificates",
        "A certificate for another id is refused at the start; one by another authority gets no connection, and its node reports that.",
        certificates::certificates,
    ),
    case(
        "certificates-are-renewed",
        "New certificates are used while the node runs, and connections are replaced; invalid ones are reported, and the old ones stay in use.",
        certificates::certificates_are_renewed,
    ),
    case(
        "certificates-that-cannot-be-used",
        "An invalid certificate, key or CA is reported by the call and by an event, and changes nothing.",
        certificates::certificates_that_cannot_be_used,
    ),
    case(
        "an-authority-is-replaced",
        "An authority is replaced in three steps, node by node, as in the manual: both connections of each node are replaced each time, and writes continue.",
        certificates::an_authority_is_replaced,
    ),
    case(
        "an-authority-that-is-trusted-no-more",
        "If an authority is no longer trusted, connections with its certificates are closed at once, and are possible again only with others.",
        certificates::an_authority_that_is_trusted_no_more,
    ),
    case(
        "certificate-files-that-change",
        "Changed certificate files are detected automatically, and used once they are complete.",
        certificates::certificate_files_that_change,
    ),
    // Answers.
    case(
        "every-kind-of-write",
        "Set, delete and compare-and-set return their results through every node; revisions increase.",
        answers::every_kind_of_write,
    ),
    case(
        "every-kind-of-read",
        "Linearizable, lease and local reads, also of absent keys; a view does not change; a snapshot returns its revision.",
        answers::every_kind_of_read,
    ),
    case(
        "typed-values",
        "Typed values are read unchanged; a value that cannot be encoded, or has another type, is refused.",
        answers::typed_values,
    ),
    case(
        "an-answer-on-its-way",
        "A pending answer can be waited for, with and without a timeout, and is returned once; dropping it does not cancel the request.",
        answers::an_answer_on_its_way,
    ),
    case(
        "a-history-of-many-clients",
        "Nine clients write and read through all nodes while the leader stops: their history shows no lost, duplicated or stale data.",
        history::many_clients,
    ),
    // Batches.
    case(
        "all-or-nothing",
        "A batch takes effect as a whole at one revision, or changes nothing; each operation has its own result.",
        batches::all_or_nothing,
    ),
    case(
        "each-on-its-own",
        "Of independent operations, those that match take effect.",
        batches::each_on_its_own,
    ),
    case(
        "counters",
        "Concurrent additions through all nodes are all counted; text and sums out of range are refused as results.",
        batches::counters,
    ),
    case(
        "values-that-depend-on-the-present-one",
        "An update that another write interferes with is calculated again; a key is deleted only if it is as expected.",
        batches::values_that_depend_on_the_present_one,
    ),
    case(
        "batches-that-are-refused",
        "A batch without a meaning, above a limit, or before it is permitted is refused with the reason, and changes nothing.",
        batches::batches_that_are_refused,
    ),
    // Keys that expire, leases and locks.
    case(
        "keys-that-expire",
        "A key is gone after its time, on every node, and not before; a plain write lets it stay.",
        expiry::keys_that_expire,
    ),
    case(
        "changed-keys-expire",
        "A key that is changed or used keeps the time at which it expires, unless that is changed, too.",
        expiry::changed_keys_expire,
    ),
    case(
        "leases",
        "A lease is kept alive, and its keys go with it: when it is revoked, dropped, or its node has ended.",
        expiry::leases,
    ),
    case(
        "locks",
        "One process holds a lock at a time, in the order in which they asked, with ascending tokens.",
        expiry::locks,
    ),
    case("elections", "Of several candidates one leads, and after it another one.", expiry::elections),
    // Limits.
    case(
        "too-large",
        "A key and a value of the largest size are accepted; with one byte more, the error has the size and the limit.",
        bounds::too_large,
    ),
    case(
        "too-much-at-once",
        "The number of pending writes, their bytes, and pending reads are limited; the refusal names the limit.",
        bounds::too_much_at_once,
    ),
    case(
        "a-full-log",
        "A write waits for room in a full log for half of its time, and is then refused. Reads are served.",
        bounds::a_full_log,
    ),
    case(
        "a-call-uses-its-budget",
        "Without a majority, each call waits until its timeout, and is refused or unknown, with the reason.",
        bounds::a_call_uses_its_budget,
    ),
    case(
        "what-is-not-known",
        "If a leader has accepted a write, and it is not committed before the timeout or the end of the node, the outcome is unknown.",
        bounds::what_is_not_known,
    ),
    // Ranges of keys.
    case(
        "scans",
        "A scan returns each key of a range once, in either direction, page by page at one revision; a reversed range is refused.",
        ranges::scans,
    ),
    case(
        "each-update-once",
        "A watch reports every update of its keys once and in order, also if it continues at another node and leadership is transferred.",
        ranges::each_update_once,
    ),
    case(
        "gaps",
        "A watch that begins too far back, or in another cluster, reports one gap and continues; one without updates reports none.",
        ranges::gaps,
    ),
    case(
        "many-watches",
        "Ten thousand watches, ten times as many as can wait at once, lose no update; neither they nor one that is never read hold up writes.",
        ranges::many_watches,
    ),
    case(
        "typed-ranges",
        "Scans and watches return typed values; one of another type is an error in its place that names the key, and the rest follows.",
        ranges::typed_ranges,
    ),
    case(
        "backups",
        "A backup under load is the state at exactly one revision; a node can be restored from it, and a waiting replica can start a cluster from it.",
        ranges::backups,
    ),
    case(
        "init",
        "Members with directories serve nothing before `init`, which needs all of them, and changes nothing in a cluster.",
        init::members_wait_for_init,
    ),
    // Events.
    case(
        "each-change-once-and-in-order",
        "Every node reports every change once, in the order of revisions, also while leadership is transferred.",
        events::each_change_once_and_in_order,
    ),
    case(
        "too-many-readers",
        "Event readers above the limit are refused and counted; a reader that is dropped makes room for another.",
        events::too_many_readers,
    ),
    case(
        "who-is-too-slow",
        "A slow reader gets the number of dropped events in their place, and continues.",
        events::who_is_too_slow,
    ),
    case(
        "what-else-is-told",
        "There are events for leaders, for connections that open and close, and for unreachable nodes; the events end with the node.",
        events::what_else_is_told,
    ),
    // Leaders, and stopping.
    case(
        "leadership-goes-where-it-is-wanted",
        "Any node can be asked to transfer leadership to any voter; a refusal names the node that prevents it.",
        leaders::leadership_goes_where_it_is_wanted,
    ),
    case(
        "the-leader-ends",
        "A stopping leader transfers its leadership first, the others continue, and its calls are refused as stopped.",
        leaders::the_leader_ends,
    ),
    case(
        "everything-after-the-end",
        "A node can be stopped twice, and by several threads at once; every method still returns.",
        leaders::everything_after_the_end,
    ),
    case(
        "the-last-handle",
        "A node stops when its last handle is dropped; event readers do not keep it running.",
        leaders::the_last_handle,
    ),
    // Members.
    case(
        "one-joins-is-promoted-and-is-removed",
        "A new node serves as a learner, then as a voter, learns of its removal, and can be added again.",
        members::one_joins_is_promoted_and_is_removed,
    ),
    case(
        "all-but-one-by-one-call",
        "One call replaces voters: new ones catch up first, and removed ones learn of it.",
        members::all_but_one_by_one_call,
    ),
    case(
        "the-leader-removes-itself",
        "A leader can remove itself, and another takes over. The last voter cannot be removed.",
        members::the_leader_removes_itself,
    ),
    case(
        "removed-while-it-was-away",
        "A node that was removed while it was down does not disturb the others, and can be added again.",
        members::removed_while_it_was_away,
    ),
    case(
        "who-joins-stands-for-no-election",
        "A joining node starts no election, neither before it is added nor as a learner.",
        members::who_joins_stands_for_no_election,
    ),
    case(
        "one-change-at-a-time",
        "While one change is in progress, every node refuses another, and the error names the first.",
        members::one_change_at_a_time,
    ),
    case(
        "what-is-in-the-way-of-a-change",
        "There are different errors for no voters, duplicates, too many members, unknown members and no majority; none changes anything.",
        members::what_is_in_the_way_of_a_change,
    ),
    case(
        "a-node-announces-where-it-listens",
        "A node announces its real port. If it listens on all interfaces, its address is configured, or set by another member.",
        addresses::a_node_announces_where_it_listens,
    ),
    case(
        "its-own-word-goes-first",
        "The address that a node announces has priority over what others set.",
        addresses::its_own_word_goes_first,
    ),
    case(
        "back-elsewhere",
        "A node that restarts at another address is found there without new configurations.",
        addresses::back_elsewhere,
    ),
    case(
        "moved-as-a-whole",
        "All members restart at other addresses, and then again without the addresses of the others.",
        addresses::moved_as_a_whole,
    ),
    // Directories.
    case(
        "restarted-as-a-whole",
        "After a restart of all nodes, all data is there, revisions increase, and old changes are not reported again.",
        lives::restarted_as_a_whole,
    ),
    case(
        "the-members-of-the-log",
        "After a restart the members are those of the log, and not those of the options.",
        lives::the_members_of_the_log,
    ),
    case(
        "a-damaged-file",
        "A node with a damaged file starts, names the file, does not serve, and can be recovered as a new cluster.",
        lives::a_damaged_file,
    ),
    case(
        "another-life-in-its-seat",
        "A node that was replaced by another process with its id halts, and refuses every request with that reason.",
        lives::another_life_in_its_seat,
    ),
    case(
        "a-quorum-lost-for-good",
        "A new cluster can be forced from a running survivor with its data; a node that needs no recovery is refused.",
        lives::a_quorum_lost_for_good,
    ),
    case(
        "a-directory-that-is-left",
        "The directory of a survivor can be examined without a change, and recovered as a new cluster; any other directory is refused.",
        lives::a_directory_that_is_left,
    ),
];
