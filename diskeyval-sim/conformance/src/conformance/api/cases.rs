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

use diskeyval_core::host::wait;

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
pub(super) async fn warm_up(fixture: &Fixture<'_>) {
    let nodes = fixture.found(&super::fixture::NAMES, |name| fixture.durable(name)).await;
    nodes[0].set("k", "v").await.expect("committed");
    end_all(&nodes).await;
}

/// All cases, in a good order for reading.
pub(super) const CASES: &[Case] = &[
    // Starting.
    case(
        "calls-of-a-service",
        "A service can set TTLs, write under a lock, register, and answer probes.",
        |fixture| wait(services::calls_of_a_service(fixture)),
    ),
    case(
        "what-is-wrong-with-a-configuration",
        "Each invalid option is reported before anything is created or a port is opened.",
        |fixture| wait(start::what_is_wrong_with_a_configuration(fixture)),
    ),
    case(
        "where-it-cannot-listen",
        "An address that is in use, or belongs to another machine, is reported with a remedy.",
        |fixture| wait(start::where_it_cannot_listen(fixture)),
    ),
    case(
        "where-it-listens",
        "Port 0 selects a free port, also with IPv6; a given listener is used; a node returns its \
         id and its peers.",
        |fixture| wait(start::where_it_listens(fixture)),
    ),
    case(
        "driven-by-the-program",
        "The program can drive a node on any thread; the node reports whether its data was \
         readable, and stops without being waited for.",
        |fixture| wait(start::driven_by_the_program(fixture)),
    ),
    case(
        "directories-that-cannot-be-used",
        "There are different errors for a file in place of the directory, and for a directory \
         that is in use or belongs to another node or cluster; none is changed.",
        |fixture| wait(start::directories_that_cannot_be_used(fixture)),
    ),
    #[cfg(unix)]
    case(
        "commands-at-a-socket",
        "A node answers commands on its control socket, even while it waits for its peers; \
         `shutdown` stops it, and the socket is removed.",
        |fixture| wait(start::commands_at_a_socket(fixture)),
    ),
    case(
        "a-monitor",
        "A node shows its metrics and whether it is ready at the address of its monitor, and \
         frees the port at the end.",
        |fixture| wait(start::a_monitor(fixture)),
    ),
    case(
        "a-client-outside",
        "A client that is no member reads, writes, watches, and keeps leases and locks, also \
         after its node has ended.",
        |fixture| wait(clients::outside(fixture)),
    ),
    case(
        "clients-are-like-nodes",
        "Each method gives the same result at a node, a client and a client with a prefix, except \
         for the listed differences.",
        |fixture| wait(likeness::clients_are_like_nodes(fixture)),
    ),
    case(
        "transactions",
        "A transaction of a node or client commits all its changes or none, runs again after a \
         conflict, and can refuse.",
        |fixture| wait(ready_parts::transactions(fixture)),
    ),
    case(
        "many-updates-of-one-key",
        "Updates of one key by many threads of a node all commit, and cause no conflicts among \
         themselves.",
        |fixture| wait(ready_parts::many_updates_of_one_key(fixture)),
    ),
    case(
        "mirrors",
        "A mirror has whole batches, reports changes, survives a value of another type, and stays \
         readable after its node has ended.",
        |fixture| wait(ready_parts::mirrors(fixture)),
    ),
    case(
        "holders",
        "Nodes and clients read and follow who holds a lock; a lock and a watcher keep their \
         client running.",
        |fixture| wait(ready_parts::holders(fixture)),
    ),
    case(
        "a-node-or-a-client",
        "A configuration decides whether a store is a node or a client; nodes start from one list \
         of members.",
        |fixture| wait(ready_parts::a_node_or_a_client(fixture)),
    ),
    case(
        "rights-of-clients",
        "A client may do what the nodes allow it, and learns why it may not do the rest.",
        |fixture| wait(clients::rights(fixture)),
    ),
    case(
        "recordings",
        "A node has a flight recording, writes it when it loses its leader, and writes a full one \
         whose replay matches.",
        |fixture| wait(recordings::both(fixture)),
    ),
    case(
        "no-recordings",
        "The flight recorder can be turned off, and a node that cannot begin its full recording \
         does not start.",
        |fixture| wait(recordings::neither(fixture)),
    ),
    case(
        "redis-clients",
        "Redis clients at all nodes see the same keys; their requests are carried out in order, \
         and transactions hold across nodes.",
        |fixture| wait(redis::clients(fixture)),
    ),
    case(
        "redis-passwords",
        "Redis clients on other machines need a password, and requests of a browser are not \
         carried out.",
        |fixture| wait(redis::passwords(fixture)),
    ),
    // Certificates.
    case(
        "certificates",
        "A certificate for another id is refused at the start; one by another authority gets no \
         connection, and its node reports that.",
        |fixture| wait(certificates::certificates(fixture)),
    ),
    case(
        "certificates-are-renewed",
        "New certificates are used while the node runs, and connections are replaced; invalid \
         ones are reported, and the old ones stay in use.",
        |fixture| wait(certificates::certificates_are_renewed(fixture)),
    ),
    case(
        "certificates-that-cannot-be-used",
        "An invalid certificate, key or CA is reported by the call and by an event, and changes \
         nothing.",
        |fixture| wait(certificates::certificates_that_cannot_be_used(fixture)),
    ),
    case(
        "an-authority-is-replaced",
        "An authority is replaced in three steps, node by node, as in the manual: both \
         connections of each node are replaced each time, and writes continue.",
        |fixture| wait(certificates::an_authority_is_replaced(fixture)),
    ),
    case(
        "an-authority-that-is-trusted-no-more",
        "If an authority is no longer trusted, connections with its certificates are closed at \
         once, and are possible again only with others.",
        |fixture| wait(certificates::an_authority_that_is_trusted_no_more(fixture)),
    ),
    case(
        "certificate-files-that-change",
        "Changed certificate files are detected automatically, and used once they are complete.",
        |fixture| wait(certificates::certificate_files_that_change(fixture)),
    ),
    // Answers.
    case(
        "every-kind-of-write",
        "Set, delete and compare-and-set return their results through every node; revisions \
         increase.",
        |fixture| wait(answers::every_kind_of_write(fixture)),
    ),
    case(
        "every-kind-of-read",
        "Linearizable, lease and local reads, also of absent keys; a view does not change; a \
         snapshot returns its revision.",
        |fixture| wait(answers::every_kind_of_read(fixture)),
    ),
    case(
        "typed-values",
        "Typed values are read unchanged; a value that cannot be encoded, or has another type, is \
         refused.",
        |fixture| wait(answers::typed_values(fixture)),
    ),
    case(
        "an-answer-on-its-way",
        "A pending answer can be waited for, with and without a timeout, and is returned once; \
         dropping it does not cancel the request.",
        |fixture| wait(answers::an_answer_on_its_way(fixture)),
    ),
    case(
        "a-history-of-many-clients",
        "Nine clients write and read through all nodes while the leader stops: their history \
         shows no lost, duplicated or stale data.",
        |fixture| wait(history::many_clients(fixture)),
    ),
    case(
        "dropped-futures",
        "A call is sent at its first poll; a dropped write takes effect before the next one or \
         never; a dropped wait for a lock leaves the queue.",
        |fixture| wait(answers::dropped_futures(fixture)),
    ),
    // Batches.
    case(
        "all-or-nothing",
        "A batch takes effect as a whole at one revision, or changes nothing; each operation has \
         its own result.",
        |fixture| wait(batches::all_or_nothing(fixture)),
    ),
    case(
        "each-on-its-own",
        "Of independent operations, those that match take effect.",
        |fixture| wait(batches::each_on_its_own(fixture)),
    ),
    case(
        "counters",
        "Concurrent additions through all nodes are all counted; text and sums out of range are \
         refused as results.",
        |fixture| wait(batches::counters(fixture)),
    ),
    case(
        "values-that-depend-on-the-present-one",
        "An update that another write interferes with is calculated again; a key is deleted only \
         if it is as expected.",
        |fixture| wait(batches::values_that_depend_on_the_present_one(fixture)),
    ),
    case(
        "batches-that-are-refused",
        "A batch without a meaning, above a limit, or before it is permitted is refused with the \
         reason, and changes nothing.",
        |fixture| wait(batches::batches_that_are_refused(fixture)),
    ),
    // Keys that expire, leases and locks.
    case(
        "keys-that-expire",
        "A key is gone after its time, on every node, and not before; a plain write lets it stay.",
        |fixture| wait(expiry::keys_that_expire(fixture)),
    ),
    case(
        "changed-keys-expire",
        "A key that is changed or used keeps the time at which it expires, unless that is \
         changed, too.",
        |fixture| wait(expiry::changed_keys_expire(fixture)),
    ),
    case(
        "leases",
        "A lease is kept alive, and its keys go with it: when it is revoked, dropped, or its node \
         has ended.",
        |fixture| wait(expiry::leases(fixture)),
    ),
    case(
        "locks",
        "One process holds a lock at a time, in the order in which they asked, with ascending \
         tokens.",
        |fixture| wait(expiry::locks(fixture)),
    ),
    case("elections", "Of several candidates one leads, and after it another one.", |fixture| {
        wait(expiry::elections(fixture))
    }),
    // Limits.
    case(
        "too-large",
        "A key and a value of the largest size are accepted; with one byte more, the error has \
         the size and the limit.",
        |fixture| wait(bounds::too_large(fixture)),
    ),
    case(
        "too-much-at-once",
        "The number of pending writes, their bytes, and pending reads are limited; the refusal \
         names the limit.",
        |fixture| wait(bounds::too_much_at_once(fixture)),
    ),
    case(
        "a-full-log",
        "A write waits for room in a full log for half of its time, and is then refused. Reads \
         are served.",
        |fixture| wait(bounds::a_full_log(fixture)),
    ),
    case(
        "a-call-uses-its-budget",
        "Without a majority, each call waits until its timeout, and is refused or unknown, with \
         the reason.",
        |fixture| wait(bounds::a_call_uses_its_budget(fixture)),
    ),
    case(
        "what-is-not-known",
        "If a leader has accepted a write, and it is not committed before the timeout or the end \
         of the node, the outcome is unknown.",
        |fixture| wait(bounds::what_is_not_known(fixture)),
    ),
    // Ranges of keys.
    case(
        "scans",
        "A scan returns each key of a range once, in either direction, page by page at one \
         revision; a reversed range is refused.",
        |fixture| wait(ranges::scans(fixture)),
    ),
    case(
        "each-update-once",
        "A watch reports every update of its keys once and in order, also if it continues at \
         another node and leadership is transferred.",
        |fixture| wait(ranges::each_update_once(fixture)),
    ),
    case(
        "gaps",
        "A watch that begins too far back, or in another cluster, reports one gap and continues; \
         one without updates reports none.",
        |fixture| wait(ranges::gaps(fixture)),
    ),
    case(
        "many-watches",
        "Ten thousand watches, ten times as many as can wait at once, lose no update; neither \
         they nor one that is never read hold up writes.",
        |fixture| wait(ranges::many_watches(fixture)),
    ),
    case(
        "typed-ranges",
        "Scans and watches return typed values; one of another type is an error in its place that \
         names the key, and the rest follows.",
        |fixture| wait(ranges::typed_ranges(fixture)),
    ),
    case(
        "backups",
        "A backup under load is the state at exactly one revision; a node can be restored from \
         it, and a waiting replica can start a cluster from it.",
        |fixture| wait(ranges::backups(fixture)),
    ),
    case(
        "init",
        "Members with directories serve nothing before `init`, which needs all of them, and \
         changes nothing in a cluster.",
        |fixture| wait(init::members_wait_for_init(fixture)),
    ),
    // Events.
    case(
        "each-change-once-and-in-order",
        "Every node reports every change once, in the order of revisions, also while leadership \
         is transferred.",
        |fixture| wait(events::each_change_once_and_in_order(fixture)),
    ),
    case(
        "too-many-readers",
        "Event readers above the limit are refused and counted; a reader that is dropped makes \
         room for another.",
        |fixture| wait(events::too_many_readers(fixture)),
    ),
    case(
        "who-is-too-slow",
        "A slow reader gets the number of dropped events in their place, and continues.",
        |fixture| wait(events::who_is_too_slow(fixture)),
    ),
    case(
        "what-else-is-told",
        "There are events for leaders, for connections that open and close, and for unreachable \
         nodes; the events end with the node.",
        |fixture| wait(events::what_else_is_told(fixture)),
    ),
    // Leaders, and stopping.
    case(
        "leadership-goes-where-it-is-wanted",
        "Any node can be asked to transfer leadership to any voter; a refusal names the node that \
         prevents it.",
        |fixture| wait(leaders::leadership_goes_where_it_is_wanted(fixture)),
    ),
    case(
        "the-leader-ends",
        "A stopping leader transfers its leadership first, the others continue, and its calls are \
         refused as stopped.",
        |fixture| wait(leaders::the_leader_ends(fixture)),
    ),
    case(
        "everything-after-the-end",
        "A node can be stopped twice, and by several threads at once; every method still returns.",
        |fixture| wait(leaders::everything_after_the_end(fixture)),
    ),
    case(
        "the-last-handle",
        "A node stops when its last handle is dropped; event readers do not keep it running.",
        |fixture| wait(leaders::the_last_handle(fixture)),
    ),
    // Members.
    case(
        "one-joins-is-promoted-and-is-removed",
        "A new node serves as a learner, then as a voter, learns of its removal, and can be added \
         again.",
        |fixture| wait(members::one_joins_is_promoted_and_is_removed(fixture)),
    ),
    case(
        "all-but-one-by-one-call",
        "One call replaces voters: new ones catch up first, and removed ones learn of it.",
        |fixture| wait(members::all_but_one_by_one_call(fixture)),
    ),
    case(
        "the-leader-removes-itself",
        "A leader can remove itself, and another takes over. The last voter cannot be removed.",
        |fixture| wait(members::the_leader_removes_itself(fixture)),
    ),
    case(
        "removed-while-it-was-away",
        "A node that was removed while it was down does not disturb the others, and can be added \
         again.",
        |fixture| wait(members::removed_while_it_was_away(fixture)),
    ),
    case(
        "who-joins-stands-for-no-election",
        "A joining node starts no election, neither before it is added nor as a learner.",
        |fixture| wait(members::who_joins_stands_for_no_election(fixture)),
    ),
    case(
        "one-change-at-a-time",
        "While one change is in progress, every node refuses another, and the error names the \
         first.",
        |fixture| wait(members::one_change_at_a_time(fixture)),
    ),
    case(
        "what-is-in-the-way-of-a-change",
        "There are different errors for no voters, duplicates, too many members, unknown members \
         and no majority; none changes anything.",
        |fixture| wait(members::what_is_in_the_way_of_a_change(fixture)),
    ),
    case(
        "a-node-announces-where-it-listens",
        "A node announces its real port. If it listens on all interfaces, its address is \
         configured, or set by another member.",
        |fixture| wait(addresses::a_node_announces_where_it_listens(fixture)),
    ),
    case(
        "its-own-word-goes-first",
        "The address that a node announces has priority over what others set.",
        |fixture| wait(addresses::its_own_word_goes_first(fixture)),
    ),
    case(
        "back-elsewhere",
        "A node that restarts at another address is found there without new configurations.",
        |fixture| wait(addresses::back_elsewhere(fixture)),
    ),
    case(
        "moved-as-a-whole",
        "All members restart at other addresses, and then again without the addresses of the \
         others.",
        |fixture| wait(addresses::moved_as_a_whole(fixture)),
    ),
    // Directories.
    case(
        "restarted-as-a-whole",
        "After a restart of all nodes, all data is there, revisions increase, and old changes are \
         not reported again.",
        |fixture| wait(lives::restarted_as_a_whole(fixture)),
    ),
    case(
        "the-members-of-the-log",
        "After a restart the members are those of the log, and not those of the options.",
        |fixture| wait(lives::the_members_of_the_log(fixture)),
    ),
    case(
        "a-damaged-file",
        "A node with a damaged file starts, names the file, does not serve, and can be recovered \
         as a new cluster.",
        |fixture| wait(lives::a_damaged_file(fixture)),
    ),
    case(
        "another-life-in-its-seat",
        "A node that was replaced by another process with its id halts, and refuses every request \
         with that reason.",
        |fixture| wait(lives::another_life_in_its_seat(fixture)),
    ),
    case(
        "a-quorum-lost-for-good",
        "A new cluster can be forced from a running survivor with its data; a node that needs no \
         recovery is refused.",
        |fixture| wait(lives::a_quorum_lost_for_good(fixture)),
    ),
    case(
        "a-directory-that-is-left",
        "The directory of a survivor can be examined without a change, and recovered as a new \
         cluster; any other directory is refused.",
        |fixture| wait(lives::a_directory_that_is_left(fixture)),
    ),
];
