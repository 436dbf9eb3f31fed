//! Replicas without the option `bootstrap`: an operator starts their cluster, at first or after all
//! volumes were lost.

use core::time::Duration;

use diskeyval_core::{Answer, Backup, Command, Error, Read, Refusal, Request, Ticket};
use diskeyval_proto::internal::Decision;

use super::{Checked, MS, Platform, SECOND};
use crate::schedule::variants::VOTERS;
use crate::trace::observe::{Rule, Violation};
use crate::trace::texts::describe_answer;

/// The key that only the backup has.
const SAVED: &str = "saved";

/// A backup, and the last revision of its cluster.
struct Saved {
    backup: Box<Backup>,
    last_revision: u64,
}

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    let replicas = platform.add(platform.replicas(VOTERS));
    let has_backups = platform.world.variants.init() == Some(true);
    if !has_backups && platform.choices.chance(1, 2) {
        wait_for_operator(platform)?;
        return start(platform, None);
    }
    platform.world.init(platform.world.node_of(replicas[0]), Request::Init, SECOND * 60);
    platform.mend(0)?;
    let saved = if has_backups { Some(save(platform, replicas[0])?) } else { None };
    if let Some(saved) = saved.as_ref().filter(|_| platform.world.variants.returns.is_some()) {
        return restore_beside_observers(platform, saved);
    }
    let nodes: Vec<usize> =
        replicas.iter().map(|replica| platform.world.node_of(*replica)).collect();
    platform.world.lose_all_volumes(&nodes);
    platform.world.expect_new_cluster();
    platform.world.fleet.decisions.clear();
    platform.start_all(&replicas);
    wait_for_operator(platform)?;
    start(platform, saved.as_ref())
}

/// O4: all members are lost, and a new replica starts from a restored directory. The observers of
/// the former cluster are no obstacle, since they turn to the new one only once it serves.
fn restore_beside_observers(platform: &mut Platform<'_, '_>, saved: &Saved) -> Checked {
    let members = platform.mended_members(0).unwrap_or_default();
    platform.delete_all(&members);
    platform.outlast()?;
    let restored = platform.add(1)[0];
    let node = platform.world.node_of(restored);
    platform.world.restore(Rule::O4, node, (*saved.backup).clone())?;
    platform.world.start_replica(restored);
    let limit = platform.discovery.patience() * 2 + SECOND * 5;
    platform.wait_by(Rule::O4, limit, SECOND / 4, "a restored replica serves", |platform| {
        Ok(platform.leader(0) == Some(restored))
    })?;
    platform.world.coverage.count("returns: a restore beside observers");
    platform.mend(0)
}

/// Lets replicas that have just started wait: hardly, or for long, and perhaps after a call that
/// has ended within their grace period.
fn wait_for_operator(platform: &mut Platform<'_, '_>) -> Checked {
    match platform.choices.below(3) {
        0 => platform.pause(SECOND),
        1 => platform.outlast(),
        _ => {
            let node = any_node(platform);
            platform.world.coverage.count("init: ends before the grace period");
            platform.world.init(node, Request::Init, platform.discovery.patience() / 3);
            platform.world.conduct.inits.is_permitted = false;
            platform.outlast()
        }
    }
}

/// Makes up to three calls, and hits the bootstrapping node. The operator calls again only after a
/// fault.
fn start(platform: &mut Platform<'_, '_>, saved: Option<&Saved>) -> Checked {
    let patience = platform.discovery.patience();
    let budget = patience * 3 + SECOND * 5;
    let call = |platform: &mut Platform<'_, '_>| {
        let request = match saved.filter(|_| platform.choices.chance(2, 3)) {
            Some(saved) => Request::InitFrom { backup: saved.backup.clone() },
            None => Request::Init,
        };
        let node = any_node(platform);
        platform.world.init(node, request, budget)
    };
    platform.world.cue_steps();
    let mut calls = Vec::from_iter(call(platform));
    for _ in 0..platform.count(0, 2) {
        // The second call meets the probes of the first, or its bootstrap.
        let apart = *platform.choices.pick(&[
            Duration::ZERO,
            Duration::ZERO,
            patience / 5,
            patience * 3 / 2,
        ]);
        platform.pause(apart)?;
        platform.world.coverage.count("init: two at once");
        calls.extend(call(platform));
    }
    let (mut again_at, mut is_hit) = (platform.world.now + budget, false);
    let mut is_spared = platform.choices.chance(1, 2);
    platform.wait_by(
        Rule::I3,
        budget * 3,
        Duration::ZERO,
        "`init` starts a cluster",
        |platform| {
            let until = platform.world.now + MS * 250;
            platform.world.run(until, |world| !is_spared && world.founder().is_some())?;
            if let Some(founder) = platform.world.founder().filter(|_| !is_spared) {
                (is_spared, is_hit) = (true, true);
                hit(platform, founder)?;
            }
            if platform.world.now >= again_at && (is_hit || platform.world.has_had_faults()) {
                again_at = platform.world.now + budget;
                call(platform);
            }
            Ok(platform.world.fleet.is_founded)
        },
    )?;
    platform.mend(0)?;
    if !is_hit && !platform.world.has_had_faults() {
        platform.run_for(SECOND * 2)?;
        check_answers(platform, &calls)?;
    }
    saved.map_or(Ok(()), |saved| check_restore(platform, saved))
}

fn any_node(platform: &mut Platform<'_, '_>) -> usize {
    platform.world.node_of(*platform.choices.pick(&platform.world.running(0)))
}

fn hit(platform: &mut Platform<'_, '_>, founder: usize) -> Checked {
    let longest = *platform.choices.pick(&[Duration::ZERO, MS * 10, MS * 800]);
    platform.pause(longest)?;
    let span = platform.span(platform.discovery.patience() * 2);
    match platform.choices.below(4) {
        0 => platform.freeze(founder, span),
        1 => platform.cut(founder, span),
        _ => platform.world.interrupt(platform.world.node_of(founder), span),
    }
    Ok(())
}

/// Without faults, each `init` succeeds, a backup is restored or refused, and some call has started
/// the cluster.
fn check_answers(platform: &Platform<'_, '_>, calls: &[Ticket]) -> Checked {
    let has_started = |call: &Ticket| match platform.world.own_answer(*call) {
        Some(Answer::Initialized(Ok(is_new))) => Ok(*is_new),
        Some(Answer::Recovered(Ok(_))) => Ok(true),
        Some(Answer::Recovered(Err(Error::Refused(Refusal::NotInitialized { .. })))) => Ok(false),
        other => Err(Violation::new(
            Rule::I3,
            format!("nothing is wrong, and `init` answers {:?}", other.map(describe_answer)),
        )),
    };
    let started = calls.iter().map(has_started).collect::<Result<Vec<bool>, Violation>>()?;
    match started.contains(&true) {
        true => Ok(()),
        false => {
            Err(Violation::new(Rule::I3, "no call reports the cluster that it has started").into())
        }
    }
}

fn save(platform: &mut Platform<'_, '_>, replica: usize) -> Checked<Saved> {
    let node = platform.world.node_of(replica);
    platform.world.call(node, Request::Write(Command::set(SAVED, "yes")), SECOND * 5)?;
    let backup = Box::new(platform.world.back_up(Rule::I3, node, Duration::ZERO)?);
    // The cluster goes on after its backup.
    platform.pause(SECOND)?;
    let last_revision = platform.world.vitals(node).map_or_default(|vitals| vitals.last.index.0);
    Ok(Saved { backup, last_revision })
}

/// Checks that the cluster is either empty, or has the backup and higher revisions than the former
/// one.
fn check_restore(platform: &mut Platform<'_, '_>, saved: &Saved) -> Checked {
    let decisions = || platform.world.fleet.decisions.iter().map(|(_, decision)| decision);
    let was_restored = decisions().any(|decision| matches!(decision, Decision::Restores(_)));
    let may_be_empty = decisions().any(|decision| matches!(decision, Decision::Bootstraps(_)));
    for replica in platform.world.running(0) {
        let node = platform.world.node_of(replica);
        let Some(Answer::Viewed(Ok(view))) = platform.world.call(
            node,
            Request::ViewWith { read: Read::Linearizable },
            SECOND * 5,
        )?
        else {
            continue;
        };
        let is_right = match view.get(SAVED.as_bytes()) {
            Some(_) => {
                was_restored
                    && view.revision() > saved.last_revision
                    && platform.world.has_leapt(node)
            }
            None => may_be_empty,
        };
        if !is_right {
            let what = format!(
                "after a backup of a cluster at {}, a replica has {view:?}",
                saved.last_revision
            );
            return Err(Violation::new(Rule::I3, what).into());
        }
    }
    if was_restored {
        platform.world.coverage.count("init: from a backup");
    }
    Ok(())
}
