//! The commands for a running node, as people type them: as arguments, after `ctl` or `client`, and
//! in each line of a prompt or file.

mod action;
mod grammar;
pub(crate) mod habits;
mod line;
#[cfg(test)]
mod tests;
pub(crate) mod values;

use std::ffi::OsString;
use std::time::Duration;

use clap::{Args, Subcommand};
use diskeyval_mio::{Bytes, Expiry, Member, NodeId, Timestamp};

pub(crate) use action::{Action, Content, Job};
pub(crate) use grammar::{Grammar, Mistake, all, parse_verb, positionals};
pub(crate) use line::Quoting;
use values::{bytes, date, expiry, file, time, ttl};

/// The verbs, the most common ones first.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Give a key a value
    #[command(visible_alias = "put", disable_help_flag = true)]
    Set {
        #[arg(value_parser = bytes())]
        key: Bytes,
        /// One word. If it begins with -- and a letter, put -- before it
        #[arg(value_parser = bytes(), allow_hyphen_values = true)]
        value: Bytes,
        #[command(flatten)]
        how: Writing,
    },
    /// Read a key, linearizably
    Get {
        #[arg(value_parser = bytes())]
        key: Bytes,
        /// Print only the bytes of the value, also after `ctl` and at a terminal
        #[arg(long, alias = "print-value-only")]
        raw: bool,
        /// Read all keys that begin with KEY, as `scan` does
        #[arg(long, conflicts_with = "raw")]
        prefix: bool,
    },
    /// Delete keys, all in one write, or those with a prefix
    ///
    /// The keys of locks stay. Before --prefix deletes, the node saves a copy for `undo`, and keeps
    /// it for up to a day.
    #[command(visible_aliases = ["del", "rm"])]
    Delete {
        #[arg(value_name = "KEY", value_parser = bytes(), required = true)]
        keys: Vec<Bytes>,
        /// Only if this is the revision of the key
        #[arg(long, value_name = "REVISION", conflicts_with = "prefix")]
        if_revision: Option<u64>,
        /// Delete all keys that begin with KEY
        #[arg(long)]
        prefix: bool,
        /// Only count those keys
        #[arg(long, requires = "prefix")]
        dry_run: bool,
        /// Save no copy of those keys
        #[arg(long, requires = "prefix")]
        no_copy: bool,
    },
    /// List the keys with a prefix
    #[command(visible_alias = "ls")]
    Keys(Prefix),
    /// List the keys with a prefix, and their values
    Scan {
        #[command(flatten)]
        prefix: Prefix,
        #[command(flatten)]
        how: Listed,
    },
    /// List the keys from FROM on and before TO, and their values
    Range {
        #[arg(value_parser = bytes())]
        from: Bytes,
        #[arg(value_parser = bytes())]
        to: Bytes,
        #[command(flatten)]
        how: Listed,
    },
    /// Count the keys with a prefix
    #[command(alias = "dbsize")]
    Count(Prefix),
    /// Show each update of the keys with a prefix; at a prompt, until Enter
    Watch {
        #[command(flatten)]
        prefix: Prefix,
        /// Begin with the updates of this revision
        #[arg(long, visible_alias = "rev", value_name = "REVISION")]
        from: Option<u64>,
    },
    /// Print the updates after a position, or wait for one
    Changes {
        #[arg(value_parser = bytes())]
        prefix: Bytes,
        /// From the last answer, or a revision, or `now`
        position: String,
        /// How long to wait, up to an hour
        #[arg(value_parser = time, default_value = "0")]
        wait: Duration,
    },
    /// Give a key the content of a file
    // `set K < FILE` would not do: `set K $EMPTY` in a loop would store the input of that loop.
    Setfile {
        #[arg(value_parser = bytes())]
        key: Bytes,
        /// - is stdin
        #[arg(value_parser = file)]
        file: String,
        #[command(flatten)]
        how: Writing,
    },
    /// Give a key a value and a time to live (TTL), as `set --ttl` does
    #[command(disable_help_flag = true)]
    Setex {
        #[arg(value_name = "TIME", value_parser = ttl)]
        ttl: Duration,
        #[arg(value_parser = bytes())]
        key: Bytes,
        #[arg(value_parser = bytes(), allow_hyphen_values = true)]
        value: Bytes,
    },
    /// Give a key the value NEW if it has OLD, and remove its TTL
    #[command(disable_help_flag = true)]
    Cas {
        #[arg(value_parser = bytes())]
        key: Bytes,
        /// - stands for an absent key
        #[arg(value_parser = bytes(), allow_hyphen_values = true)]
        old: Bytes,
        #[arg(value_parser = bytes(), allow_hyphen_values = true)]
        new: Bytes,
    },
    /// Add 1, or BY, to the number in a key
    #[command(alias = "incrby")]
    Incr {
        #[arg(value_parser = bytes())]
        key: Bytes,
        #[arg(allow_negative_numbers = true, default_value_t = 1)]
        by: i64,
    },
    /// Add BY to the number in a key, or add the member ID=HOST:PORT, which does not vote yet
    Add {
        #[arg(value_name = "KEY|ID=HOST:PORT", value_parser = bytes())]
        what: Bytes,
        #[arg(allow_negative_numbers = true)]
        by: Option<i64>,
        /// The member connects by itself, and is given by its ID alone
        #[arg(long, conflicts_with = "by")]
        no_address: bool,
    },
    /// Apply all or none of several operations
    ///
    /// The operations are {"set":K,"value":V}, {"delete":K}, {"add":K,"by":N},
    /// {"append":PREFIX,"value":V}, {"check_count":PREFIX,"min":N,"max":N}, and {"check":K} with
    /// "revision", "value" or "absent":true.
    ///
    /// `set` and `append` take "seconds" or "expiresAt", and `set` also "keepTtl":true. "hex" takes
    /// a value as hexadecimal digits, and "setHex" and the like take a key so. Text with \x needs
    /// that form.
    #[command(disable_help_flag = true)]
    Batch {
        /// A list such as [{"set":"a","value":"1"},{"delete":"b"}]
        #[arg(value_parser = bytes())]
        json: Bytes,
    },
    /// Change when a key expires
    Expire {
        #[arg(value_parser = bytes())]
        key: Bytes,
        /// A time such as 60 or 10m, a date such as 2027-03-01T00:00:00Z, or `never`
        #[arg(value_parser = expiry)]
        when: Expiry,
    },
    /// Print the seconds that a key has left
    Ttl {
        #[arg(value_parser = bytes())]
        key: Bytes,
    },
    /// Read a key as one node knows it, which may be stale
    Getlocal {
        #[arg(value_parser = bytes())]
        key: Bytes,
    },
    /// Run a program while holding a lock
    ///
    /// Without WAIT, it waits for its turn. The program gets the fencing token in
    /// DISKEYVAL_LOCK_TOKEN. Options stand before WAIT and PROGRAM.
    #[command(
        override_usage = "diskeyval lock [OPTIONS] <NAME> [WAIT] [--] <PROGRAM>...",
        after_help = "\
The exit code is that of PROGRAM (128 + N after a signal N), or:
  123  the lock was lost while PROGRAM ran
  124  the lock was not free in time
  125  the lock could not be requested
  126, 127  PROGRAM cannot be run, or was not found"
    )]
    Lock {
        #[arg(value_parser = bytes())]
        name: Bytes,
        /// How long to wait, such as 0, 60 or 10m; then the program with its arguments
        #[arg(value_name = "[WAIT] PROGRAM", trailing_var_arg = true)]
        rest: Vec<OsString>,
    },
    /// List the holders and waiters of all locks
    Locks(Nodes),
    /// Take a lock from a holder that hangs
    Unlock {
        /// The holder may still work
        #[arg(long, required = true)]
        force: bool,
        #[arg(value_parser = bytes())]
        name: Bytes,
        /// Only if this is the fencing token of the holder
        token: Option<u64>,
    },
    /// Count the waiting, claimed and dead jobs of a queue, and list the first ones
    Queue {
        /// The prefix that the program has given to `queue`
        #[arg(value_parser = bytes())]
        prefix: Bytes,
        /// The most jobs of each state
        #[arg(long, default_value_t = 20)]
        limit: usize,
    },

    /// Say whether the cluster serves, and all is well
    #[command(alias = "ping")]
    Health {
        #[command(flatten)]
        nodes: Nodes,
        /// Wait until the cluster is healthy or tolerates a failure, for TIME at most
        #[arg(long, value_name = "TIME", value_parser = time)]
        wait: Option<Option<Duration>>,
    },
    /// Show the verdict, the members, and all else that a node knows
    Status(Nodes),
    /// List the members
    Members,
    /// Name the leader, if one is known
    Leader,
    /// Show keys and bytes for each next segment after a prefix
    Usage(Prefix),
    /// List the keys that take the most bytes
    Largest,
    /// Show the reads, writes and cost of each caller of a node
    Clients(Nodes),
    /// List the slowest requests and fsyncs of ten minutes
    Slow(Nodes),
    /// Print the counters of a node
    Metrics,
    /// List the other nodes that a node was started with
    Peers,
    /// Print all keys and values as one node knows them
    State,
    /// Write the flight recording of a node to a new file
    Record {
        /// - is stdout
        #[arg(value_parser = file)]
        file: String,
    },

    /// List the earlier values of a key, the latest first
    History {
        #[arg(value_parser = bytes())]
        key: Bytes,
        /// The most values, as far as the history of the node reaches [default: 100]
        limit: Option<usize>,
    },
    /// Bring back the keys that a deletion has taken
    ///
    /// `undo PREFIX REVISION UNTIL` takes back the deletions in that range, with `--overwrite` all
    /// its writes, and leaves alone every key that has changed since, has expired or had a lease.
    /// It is refused if the node has forgotten which keys were deleted again, unless `--force` is
    /// given. Without UNTIL, it is refused if several deletions can be meant.
    Undo {
        /// "" stands for all keys
        #[arg(value_parser = bytes())]
        prefix: Bytes,
        /// The revision before the mistake
        revision: u64,
        /// The last revision of the mistake
        until: Option<u64>,
        /// Only show what would be done
        #[arg(long)]
        dry_run: bool,
        /// Take back all writes in that range, and not only deletions
        #[arg(long)]
        overwrite: bool,
        /// Go on even if the node has forgotten which keys were deleted again
        #[arg(long)]
        force: bool,
    },
    /// Write all keys to a new file
    Backup {
        /// - is stdout
        #[arg(value_parser = file)]
        file: String,
    },
    /// Write the keys with a prefix, their values and their TTLs as lines of JSON
    ///
    /// Locks and leased keys are left out, and counted on stderr.
    Export {
        #[command(flatten)]
        prefix: Prefix,
        /// A new file; - is stdout
        #[arg(value_parser = file, default_value = "-")]
        file: String,
        /// Export what the node has, also without a majority
        #[arg(long)]
        local: bool,
    },
    /// Set the keys of an export, or of etcd, Consul or Redis
    Import {
        /// From `export`, `etcdctl get -w json` or `consul kv export`; - is stdin. Or
        /// redis://[USER@]HOST[:PORT][/DATABASE], with the password in REDISCLI_AUTH
        #[arg(value_parser = file)]
        file: String,
        /// Set only the keys whose last write lies after REVISION, up to UNTIL. No key is created
        /// or deleted, and stderr counts those that stay as they are
        #[arg(long, num_args = 2, value_names = ["REVISION", "UNTIL"])]
        #[arg(action = clap::ArgAction::Set)]
        between: Option<Vec<u64>>,
        /// Only list the keys that --between would set, each after the revision of its last write
        #[arg(long, requires = "between")]
        dry_run: bool,
        #[command(flatten)]
        flags: ImportFlags,
    },

    /// Start a new cluster; once, at any of its nodes
    ///
    /// It waits up to 60 s for the other nodes, or for --timeout. A backup is for replicas with
    /// discovery that have lost all data: fixed members use `diskeyval restore`.
    Init {
        /// Start it from this backup; - is stdin
        #[arg(long, value_name = "FILE", value_parser = file, group = "backup")]
        from: Option<String>,
        /// Short for --from FILE, and not for scripts: without FILE, the cluster is empty
        #[arg(value_parser = file, group = "backup")]
        file: Option<String>,
        /// Grant no lock for this long: the longest TTL of a lock of the former cluster, up to a
        /// day, or 0 for a copy that shares no holder with it [default: 60]
        #[arg(long, value_name = "TIME", value_parser = time, requires = "backup")]
        lock_wait: Option<Duration>,
    },
    /// Transfer leadership to a node, or to the most up-to-date voter
    ///
    /// Here and in changes of the members, a host with one replica can stand for its ID.
    Transfer { id: Option<NodeId> },
    /// Let a member vote, once it has caught up
    Promote { id: NodeId },
    /// Remove a member, which then ends
    Remove { id: NodeId },
    /// Replace the voters by these
    Reconfigure {
        #[arg(value_name = "ID[=HOST:PORT]", required = true)]
        voters: Vec<Member>,
    },
    /// Change where a member is dialled
    Address {
        #[arg(value_name = "ID=HOST:PORT")]
        member: Member,
    },
    /// Let a node write a snapshot now
    Snapshot,
    /// Print the time of the cluster
    Time {
        /// Let that time go back, after a clock was ahead
        #[arg(long)]
        reset: bool,
    },
    /// Turn on the features of 0.3.0; 0.2.0 cannot run afterwards
    FinishUpgrade,
    /// Let a node read its files of secrets, certificates and passwords now
    Reload,
    /// Stop a node in order
    Shutdown,
    /// Force a new cluster from one node, if a majority is lost for good
    Recover {
        /// Writes that only the lost nodes have are gone then
        #[arg(long, required = true)]
        accept_data_loss: bool,
    },
    /// End a prompt or a file of commands
    #[command(hide = true)]
    Quit,
}

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct Prefix {
    /// The beginning of the keys, not a pattern [default: all keys]
    #[arg(value_parser = bytes(), default_value = "", hide_default_value = true)]
    prefix: Bytes,
}

#[derive(Debug, Args)]
pub(crate) struct Listed {
    /// The most keys [default: all]
    #[arg(value_name = "LIMIT", value_parser = clap::value_parser!(u64).range(1..))]
    most: Option<u64>,
    /// The same as LIMIT
    #[arg(long, conflicts_with = "most", value_parser = clap::value_parser!(u64).range(1..))]
    limit: Option<u64>,
    /// Print the values as hexadecimal digits, which is quicker for binary ones
    #[arg(long)]
    hex: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Writing {
    /// Delete the key after this time, such as 60 or 10m
    #[arg(long, value_name = "TIME", value_parser = ttl, group = "expiry")]
    ttl: Option<Duration>,
    /// Delete the key at this date, such as 2027-03-01T00:00:00Z
    #[arg(long, value_name = "DATE", value_parser = date, group = "expiry")]
    expires_at: Option<Timestamp>,
    /// Keep the TTL that the key has
    #[arg(long, group = "expiry")]
    keep_ttl: bool,
    /// Only if there is no such key
    #[arg(long, conflicts_with = "if_revision")]
    if_absent: bool,
    /// Only if this is the revision of the key
    #[arg(long, value_name = "REVISION")]
    if_revision: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct Nodes {
    /// Ask every member. That needs --connect
    #[arg(long)]
    all: bool,
}

// What the user has said about the source of an import. Without it, a source that needs one of
// these is refused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct ImportFlags {
    /// In lines of JSON, \x is text
    #[arg(long = "literal", conflicts_with = "is_escaped")]
    pub(crate) is_literal: bool,
    /// In lines of JSON, a text with \x has escapes, as in `ctl scan` and exports of format 1
    #[arg(long = "escaped")]
    pub(crate) is_escaped: bool,
    /// Accept a source of which something would be lost, such as lists
    #[arg(long = "partial")]
    pub(crate) may_be_partial: bool,
    /// Accept a replica that has lost its master
    #[arg(long = "stale")]
    pub(crate) may_be_stale: bool,
}
