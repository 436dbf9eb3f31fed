//! `recover`: restarts a cluster from the directory of one node.

use std::io::{self, Write};

use diskeyval_host::command::Command;
use diskeyval_mio::{Damage, RecoverError, Recoverable, Recovered, Recovery, StartError};

use crate::args::RecoverArgs;
use crate::commands::{self, Place, Source};
use crate::ctl::Socket;
use crate::exit::Failure;
use crate::terminal::{self, Style};
use crate::verbs::Action;

pub(crate) fn run(args: &RecoverArgs) -> Result<(), Failure> {
    let found = match Recoverable::open(&args.data) {
        Err(RecoverError::Directory(StartError::DirectoryInUse { .. })) => return ask_node(args),
        opened => opened.map_err(failure)?,
    };
    tell(&report(found.report()))?;
    if !args.accept_data_loss {
        return Err(Failure::not_accepted(
            "nothing was changed: to recover the node from this state, add `--accept-data-loss`",
        ));
    }
    let done = found.accept_data_loss().map_err(failure)?;
    tell(&what_was_done(&done))
}

/// Lets the node that runs in the directory recover itself.
fn ask_node(args: &RecoverArgs) -> Result<(), Failure> {
    if !args.accept_data_loss {
        return Err(Failure::failed(
            "a node has this directory in use, and nothing was changed: to force a new cluster \
             from it, add `--accept-data-loss`. Writes that only the other nodes have are lost \
             then",
        ));
    }
    terminal::set_style(Style::Data);
    let place = Place::Socket(Socket::in_directory(&args.data), Default::default());
    commands::run_at(&place, &Action::Ask(Command::Recover), Source::Arguments)
}

fn failure(error: RecoverError) -> Failure {
    match error {
        RecoverError::Directory(error) => Failure::input(error),
        error => Failure::failed(error),
    }
}

fn tell(lines: &[String]) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    let told = lines.iter().try_for_each(|line| writeln!(out, "{line}")).and_then(|()| out.flush());
    match told {
        // Stdout was closed on purpose.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        told => told.map_err(|error| {
            Failure::failed(format!("cannot write the report to stdout: {error}"))
        }),
    }
}

/// Describes what is kept, what may never have been acknowledged, and what is lost.
fn report(found: &Recovery) -> Vec<String> {
    let Recovery { node, former, committed, kept, kept_term, seen, .. } = found;
    let mut lines = vec![
        format!("node {node}, of cluster {former}"),
        format!("kept: everything up to entry {kept} of term {kept_term}"),
    ];
    if kept > committed {
        let what = "may never have been acknowledged, and is kept";
        lines.push(if committed.0 == 0 {
            format!("doubtful: nothing here shows what was committed; some of that {what}")
        } else {
            format!(
                "doubtful: it is certain that entry {committed} was committed; what comes after \
                 it {what}"
            )
        });
    }
    if seen > kept {
        lines.push(format!(
            "lost: entries up to {seen}, as far as can be seen, which come after a corrupted part"
        ));
    }
    let lost = if found.left_out.is_empty() {
        format!("any write that the other nodes acknowledged after entry {kept}")
    } else {
        format!("any write that was acknowledged after entry {kept}, by this node or by others")
    };
    lines.push(format!("lost: {lost}"));
    let from = |damage: &Damage| {
        format!("left out: {} from byte {} on: {}", damage.file, damage.at, damage.what)
    };
    lines.extend(found.left_out.iter().map(from));
    lines
}

fn what_was_done(done: &Recovered) -> Vec<String> {
    let Recovered { report: Recovery { node, cluster, revision, .. }, set_aside, prefix, .. } =
        done;
    vec![
        format!(
            "{node} is the only member of cluster {cluster}, from revision {revision}: start it \
             as before"
        ),
        format!("quarantined: {set_aside} files ({prefix}…); remove them once nobody needs them"),
        "the other nodes belong to the former cluster: start them with empty directories, since \
         this node does not serve beside them. Without discovery, add them then (`add`, `promote`)"
            .to_owned(),
    ]
}
