//! A6 after a disaster: nobody bootstraps a cluster beside a replica with data, and `recover` keeps
//! all that this replica has applied.

use diskeyval_core::{Answer, Request};

use super::{Checked, Platform, SECOND};
use crate::trace::observe::{Rule, Violation};

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    platform.world.coverage.count("discovery: a disaster has taken the majority");
    let mut others = platform.shuffled(platform.world.running(0));
    let has_data = |replica: &usize| {
        platform.engine(*replica).is_some_and(|engine| engine.status().cluster_id.is_some())
            && platform.world.has_sound_disk(*replica)
    };
    let Some(holder) = others.iter().position(has_data).map(|place| others.remove(place)) else {
        return Ok(());
    };
    platform.delete_all(&others);
    platform.set_listed(&[holder], false);
    let blank = platform.add(platform.world.fleet.voters);
    platform.outlast()?;
    let Some(status) = platform.engine(holder).map(|engine| engine.status()) else { return Ok(()) };
    let mut clusters =
        blank.iter().filter_map(|replica| platform.engine(*replica)?.status().cluster_id);
    if clusters.any(|cluster| Some(cluster) != status.cluster_id) {
        return Err(Violation::new(
            Rule::A6,
            "a cluster is bootstrapped beside a replica with data",
        )
        .into());
    }
    // The history of a program ends with its cluster.
    if platform.world.variants.is_of_user() || status.leader.is_some() {
        return Ok(());
    }
    let ticket = platform.world.ask(platform.world.node_of(holder), Request::Recover, SECOND * 5);
    platform
        .world
        .run(platform.world.now + SECOND * 6, |world| world.own_answer(ticket).is_some())?;
    match platform.world.own_answer(ticket) {
        Some(Answer::Recovered(Ok(report))) if report.kept >= status.last_applied => {}
        other => {
            let what = format!(
                "a replica has applied {}, and `recover` answers {other:?}",
                status.last_applied
            );
            return Err(Violation::new(Rule::A6, what).into());
        }
    }
    platform.world.coverage.count("discovery: a replica is recovered after a disaster");
    Ok(())
}
