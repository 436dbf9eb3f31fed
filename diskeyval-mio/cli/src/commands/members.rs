//! `--all`, which asks every member, and `health --wait`.

use std::thread;
use std::time::{Duration, Instant};

use diskeyval_host::command::{Answer, Cause, Command, Failed, Health, Reply, text};
use diskeyval_mio::NodeId;
use serde_json::{Value, json};

use super::output::{as_json, conclude};
use super::{Place, pretty, print_data};
use crate::exit::{Answered, Failure};
use crate::progress::Progress;
use crate::terminal::{self, Style};

/// The pause between two questions of `health --wait`.
const PAUSE: Duration = Duration::from_millis(250);

/// What a member has answered.
type OfMember<T> = (NodeId, Result<T, Failed>);

/// Calls a function with each member as its place, all at once.
fn at_each<T: Send>(
    place: &Place,
    ask: impl Fn(&Place) -> Result<T, Failed> + Sync,
) -> Result<Vec<OfMember<T>>, Failure> {
    let Place::Cluster(cluster) = place else {
        return Err(Failure::input(
            "--all reaches the other members as a client: give --connect, with a secret or \
             certificates",
        ));
    };
    let members = cluster.members()?;
    let at_one = |member| {
        let client = cluster.at(member)?;
        let answer = ask(&Place::Cluster(Box::new(client.clone())));
        client.end();
        // To a client that may use only one node, that node's absence looks like a lost majority.
        answer.map_err(|failed| match failed.cause {
            Cause::Election => Failed::refused(failed.why.trim_prefix("no quorum: ")),
            _ => failed,
        })
    };
    Ok(thread::scope(|threads| {
        let asking =
            Vec::from_iter(members.iter().map(|member| threads.spawn(move || at_one(member))));
        let answers = asking.into_iter().map(|thread| thread.join().expect("it does not panic"));
        members.iter().map(|member| member.node_id.clone()).zip(answers).collect()
    }))
}

fn ask(place: &Place, command: &Command) -> Answer {
    place.open().and_then(|mut target| target.ask(command)).map_err(Failure::into_failed)?
}

fn json_of(place: &Place, command: &Command) -> Result<Value, Failed> {
    place.open().and_then(|mut target| target.json(command)).map_err(Failure::into_failed)?
}

pub(super) fn ask_all(place: &Place, command: &Command) -> Result<(), Failure> {
    if *command == Command::Health {
        return print_verdicts(&at_each(place, |one| ask(one, command))?);
    }
    let answers = at_each(place, |one| json_of(one, command))?;
    let shown = |(id, answer): &(NodeId, Result<Value, Failed>)| match answer {
        Ok(json) if terminal::style() != Style::Json && terminal::is_pretty() => {
            format!("{id}:\n{}\n", pretty::render(command, json, &Value::Null).unwrap_or_default())
        }
        Ok(json) => text::json(&json!({"node": id, "answer": json})) + "\n",
        Err(_) => String::new(),
    };
    print_data(answers.iter().map(shown).collect::<String>().as_bytes())?;
    let failures =
        answers.iter().filter_map(|(id, answer)| Some(format!("{id}: {}", answer.as_ref().err()?)));
    match Vec::from_iter(failures).join("; ") {
        failures if failures.is_empty() => Ok(()),
        failures => Err(Failure::failed(failures)),
    }
}

/// Prints the verdict of each member. The exit code is that of the worst.
fn print_verdicts(answers: &[(NodeId, Answer)]) -> Result<(), Failure> {
    let mut outcome = None;
    for (id, answer) in answers {
        let unhealthy = |failed: Failed| Reply::Health(Health::Unhealthy, failed.why);
        let verdict = answer.clone().unwrap_or_else(unhealthy);
        let line = match as_json(&verdict).filter(|_| terminal::style() == Style::Json) {
            Some(json) => text::json(&json!({"node": id, "answer": json})),
            None => format!("{id}: {verdict}"),
        };
        print_data((line + "\n").as_bytes())?;
        match verdict {
            Reply::Health(Health::Healthy, _) => {}
            Reply::Health(Health::Degraded, _) => {
                _ = outcome.get_or_insert((Answered::Degraded, verdict))
            }
            _ => outcome = Some((Answered::Refused, verdict)),
        }
    }
    outcome.map_or(Ok(()), |(code, verdict)| Err(Failure::answered(code, &verdict)))
}

/// Returns the verdict, and whether the next node of a rolling restart may stop.
fn look(place: &Place) -> Result<(Reply, bool), Failed> {
    let verdict = ask(place, &Command::Health)?;
    let is_good = match verdict {
        Reply::Health(Health::Degraded, _) => {
            json_of(place, &Command::Status)?["toleratedFailures"].as_u64() > Some(0)
        }
        _ => matches!(verdict, Reply::Health(Health::Healthy, _)),
    };
    Ok((verdict, is_good))
}

pub(super) fn await_health(
    place: &Place,
    within: Duration,
    is_of_all: bool,
) -> Result<(), Failure> {
    let (start, progress) = (Instant::now(), Progress::start(|| "waiting for the cluster".into()));
    let is_good = |looked: &Result<(Reply, bool), Failed>| matches!(looked, Ok((_, true)));
    let verdict = |looked: Result<(Reply, bool), Failed>| looked.map(|(verdict, _)| verdict);
    loop {
        let is_last = start.elapsed() >= within;
        let (has_ended, printed) = if is_of_all {
            match at_each(place, look) {
                Ok(all) if is_last || all.iter().all(|(_, looked)| is_good(looked)) => {
                    drop(progress);
                    let has_ended = all.iter().all(|(_, looked)| is_good(looked));
                    let all = all.into_iter().map(|(id, looked)| (id, verdict(looked)));
                    (has_ended, print_verdicts(&Vec::from_iter(all)))
                }
                Err(failure) if is_last || !matches!(place, Place::Cluster(_)) => {
                    return Err(failure);
                }
                _ => {
                    thread::sleep(PAUSE);
                    continue;
                }
            }
        } else {
            let looked = look(place);
            if !is_last && !is_good(&looked) {
                thread::sleep(PAUSE);
                continue;
            }
            drop(progress);
            (is_good(&looked), conclude(verdict(looked), false))
        };
        // What it has waited for is a success, even if something else is wrong.
        return if has_ended { Ok(()) } else { printed };
    }
}
