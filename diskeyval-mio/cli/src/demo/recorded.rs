//! Checks the recordings of a demo: the timeline has to name what the demo did, and each replay has
//! to match.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use diskeyval_timeline::{Cause, Incident, Timeline};

use super::cluster::{id, name};
use super::disturb::{Disturbance, Hit};
use crate::exit::Failure;
use crate::{replay, timeline};

/// The memory of each flight recorder: all messages of a few minutes.
pub(super) const FLIGHT_BYTES: usize = 128 << 20;

/// By how much the times of the demo and of the timeline may differ.
const SLACK: Duration = Duration::from_millis(250);

/// A fault that is shorter than this may leave no trace: two election timeouts.
const NOTICED: Duration = Duration::from_millis(600);

/// Prints the timeline and the replays of the recordings in `dir`. `leaders` are those of each
/// term.
pub(super) fn check(
    dir: &Path,
    hits: &[Hit],
    leaders: &BTreeMap<u64, usize>,
) -> Result<(), Failure> {
    let dirs = [PathBuf::from(dir)];
    let timeline = timeline::read(&dirs)?;
    let _ = writeln!(io::stdout(), "\n{}", timeline.to_string().trim_end());
    timeline::write_page(&timeline, None, &dir.join("timeline.html"))?;
    replay::replay_all(&timeline::files(&dirs, "full")?, &mut io::stdout())?;

    let mut faults = 0;
    for hit in hits
        .iter()
        .filter(|hit| hit.lasting >= NOTICED || matches!(hit.what, Disturbance::Killed(_)))
    {
        faults += 1;
        for node in &hit.nodes {
            let missing = |what| {
                Failure::failed(format!(
                    "the timeline does not say that {what}{} was {}",
                    name(*node),
                    hit.what
                ))
            };
            let incident = named(&timeline, hit, *node).ok_or_else(|| missing(""))?;
            if !explains_elections(&timeline, incident) {
                return Err(missing("there was an election because "));
            }
        }
    }
    for (term, leader) in leaders {
        if !timeline
            .elections()
            .iter()
            .any(|election| (election.term.0, &election.leader) == (*term, &id(*leader)))
        {
            return Err(Failure::failed(format!(
                "the timeline does not say that {} led in term {term}",
                name(*leader)
            )));
        }
    }
    let _ = writeln!(
        io::stdout(),
        "the timeline names {faults} faults and {} elections, and all replays match\n",
        leaders.len()
    );
    Ok(())
}

/// Returns the fault of the timeline that is what the demo did to a node.
fn named<'t>(timeline: &'t Timeline, hit: &Hit, node: usize) -> Option<&'t Incident> {
    let from = hit
        .at
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default()
        .saturating_sub(timeline.start());
    let fits = |incident: &Incident| match hit.what {
        Disturbance::Killed(_) => incident.cause == Cause::Killed,
        // On a busy machine, more stalls come before and after.
        Disturbance::Frozen => matches!(incident.cause, Cause::Paused | Cause::Busy),
        Disturbance::CutOff | Disturbance::Silenced => incident.cause.is_of_network(),
    };
    let is_then = |incident: &Incident| {
        incident.from <= from + hit.lasting + SLACK && from <= incident.to + SLACK
    };
    timeline
        .incidents()
        .iter()
        .find(|incident| incident.nodes.contains(&id(node)) && fits(incident) && is_then(incident))
}

/// Returns whether a leader that was replaced during a fault of its own is named as the reason.
fn explains_elections(timeline: &Timeline, incident: &Incident) -> bool {
    timeline.elections().windows(2).all(|pair| {
        let is_replaced = pair[0].leader == incident.nodes[0]
            && (incident.from..incident.to).contains(&pair[1].at);
        !is_replaced
            || pair[1].is_handed_over
            || pair[1]
                .after
                .is_some_and(|place| timeline.incidents()[place].nodes[0] == pair[0].leader)
    })
}
