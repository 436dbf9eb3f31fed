//! The cases.

mod answers;
mod directory;
mod durable;
mod life;
mod links;
mod strangers;

use super::cluster::Certificates;

pub(super) struct Case {
    pub(super) name: &'static str,
    /// The requirement, which is printed if the case fails.
    pub(super) demand: &'static str,
    pub(super) run: fn(Certificates<'_>),
}

const fn case(name: &'static str, demand: &'static str, run: fn(Certificates<'_>)) -> Case {
    Case { name, demand, run }
}

/// All cases, in a good order for reading.
pub(super) const CASES: &[Case] = &[
    // Starts and stops.
    case(
        "one-alone",
        "A node without peers bootstraps its cluster, serves, and stops.",
        life::one_alone,
    ),
    case(
        "nothing-is-left",
        "A stopped node has released all threads and file descriptors, and its address.",
        life::nothing_is_left,
    ),
    case(
        "an-address-in-use",
        "A node whose address is in use does not start, and returns the reason.",
        life::an_address_in_use,
    ),
    case(
        "the-leader-stops",
        "A stopping leader transfers its leadership; the others continue; it can restart.",
        life::the_leader_stops,
    ),
    case(
        "the-leader-is-killed",
        "A killed leader is replaced, without losing acknowledged data; it returns with another \
         incarnation.",
        life::the_leader_is_killed,
    ),
    case(
        "members-come-and-go",
        "A node that was in no configuration joins, is found by its announced address, votes and \
         restarts; another is removed, and learns that.",
        life::members_come_and_go,
    ),
    case(
        "stopped-with-a-full-desk",
        "Each request from before the stop is answered, and the stop completes in time.",
        life::stopped_with_a_full_desk,
    ),
    case(
        "stopped-under-load",
        "Nodes are stopped and started one after the other under load: no acknowledged write is \
         lost, and no refused one has an effect.",
        life::stopped_under_load,
    ),
    // Answers.
    case(
        "every-node-serves",
        "Every node reads what another has written; a local read includes the node's own writes; \
         every kind of write returns its result.",
        answers::every_node_serves,
    ),
    case(
        "each-answer-to-its-request",
        "Many threads send requests to one node at once, and each gets its own answer.",
        answers::each_answer_to_its_request,
    ),
    case(
        "large-values",
        "Values of the largest size are written through every node, and read unchanged.",
        answers::large_values,
    ),
    case(
        "a-quorum-is-lost",
        "Without a majority, requests time out: reads are refused, writes are refused or unknown. \
         With a majority, everything works again.",
        answers::a_quorum_is_lost,
    ),
    // Connections.
    case(
        "torn-at-every-byte",
        "A cluster bootstraps and serves although all connections deliver one byte at a time.",
        links::torn_at_every_byte,
    ),
    case(
        "cut-anywhere",
        "Each connection breaks after some bytes, during the handshake or later: no acknowledged \
         data is lost, and everything works again when connections are stable.",
        links::cut_anywhere,
    ),
    case(
        "cut-again-and-again",
        "All connections break at once under load, several times: no acknowledged write is lost.",
        links::cut_again_and_again,
    ),
    case(
        "the-leader-is-cut-off",
        "The others elect another leader; uncommitted entries of the former one are not reported \
         as committed; it returns as a follower.",
        links::the_leader_is_cut_off,
    ),
    case(
        "silence",
        "The leader is disconnected without notice: both the others and the leader detect that.",
        links::silence,
    ),
    case("by-name", "Peers are found by host name, at any of its addresses.", links::by_name),
    case(
        "nobody-listens",
        "Two of three nodes bootstrap although the address of the third refuses connections.",
        links::nobody_listens,
    ),
    case(
        "nobody-answers",
        "Two of three nodes bootstrap although the address of the third never responds.",
        links::nobody_answers,
    ),
    case(
        "who-does-not-read",
        "A peer stops reading while much is written: the others continue without waiting, and the \
         peer catches up later.",
        links::who_does_not_read,
    ),
    case(
        "credit-comes-back",
        "A connection transfers many times the size of its buffers without stalling.",
        links::credit_comes_back,
    ),
    // Unknown peers.
    case(
        "strangers",
        "Connections that send garbage, stay silent or are closed do not affect the cluster.",
        strangers::strangers,
    ),
    case(
        "another-authority",
        "A node whose certificate is signed by another authority is refused by all members, and \
         gets the reason.",
        strangers::another_authority,
    ),
    case(
        "not-whom-it-dialled",
        "The certificate identifies a peer, not its address: a connection to the wrong node is \
         closed.",
        strangers::not_whom_it_dialled,
    ),
    // Directories.
    case(
        "killed-all-at-once",
        "No acknowledged data is lost when all nodes are killed at once.",
        durable::killed_all_at_once,
    ),
    case(
        "killed-under-load",
        "Nodes are killed and restarted under load: no acknowledged write is lost, and no refused \
         one has an effect.",
        durable::killed_under_load,
    ),
    case(
        "restarted-in-order",
        "A restarted node has the same incarnation and the same data.",
        durable::restarted_in_order,
    ),
    case(
        "files-come-and-go",
        "The log is split into segments, which snapshots replace; the directory stays small, and \
         all data is there after a restart.",
        durable::files_come_and_go,
    ),
    case(
        "far-behind",
        "A node that was down while the log was compacted catches up by a snapshot.",
        durable::far_behind,
    ),
    case(
        "a-directory-is-held",
        "A second node with the same directory does not start, and the first is not affected.",
        directory::a_directory_is_held,
    ),
    case(
        "another-node's-directory",
        "A node does not use the directory of another node.",
        directory::another_nodes_directory,
    ),
    case(
        "a-directory-is-lost",
        "A node whose directory was deleted returns with another incarnation, and catches up.",
        directory::a_directory_is_lost,
    ),
    case(
        "a-file-is-damaged",
        "A damaged file is quarantined under another name, and its node is admitted again.",
        directory::a_file_is_damaged,
    ),
    case(
        "a-file-is-missing",
        "If a file is missing, the others are quarantined, and the node is admitted again.",
        directory::a_file_is_missing,
    ),
    case(
        "what-is-nobody's-business",
        "Other files in the directory are not changed.",
        directory::what_is_nobodys_business,
    ),
];
