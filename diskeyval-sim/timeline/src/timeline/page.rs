//! Draws a timeline with the picture of the simulator.

use core::time::Duration;

use diskeyval_core::RaftRole;
use diskeyval_core::record::Note as Recorded;
use diskeyval_proto::internal::SmallSort;

use super::incidents::{Cause, Incident};
use super::join::{Delivery, Passage, Run};
use super::tables::{Table, seconds, short, what};
use super::{Timeline, micros, span};
use crate::notes::{Note, What};
use crate::picture::escape::html;
use crate::time::Time;

/// How many messages, requests and disk operations a page has at most. A browser draws that many at
/// once.
const MOST_DETAILS: usize = 20_000;

/// Notes that are drawn together or not at all, each with its time.
type Item = Vec<(i64, What)>;

impl Timeline {
    /// Returns the tables and the picture as an HTML page that needs no network. If there are too
    /// many messages, it has those next to faults and elections, or to the moment `at`. It opens at
    /// that moment, or else at the longest time without a leader, or else at the longest fault.
    pub fn page(&self, at: Option<Duration>) -> String {
        let names: Vec<String> = self.joined.names.iter().map(ToString::to_string).collect();
        let line = |note: &Note| {
            let mut line = String::new();
            note.write(&mut line, &|node| names[node].clone()).expect("a string takes it");
            if matches!(note.what, What::Crash { .. }) {
                line.replace(" crashes", " is down")
            } else {
                line
            }
        };
        let (notes, left_out) = self.notes(at);
        let title = format!("timeline of {}", html(&names.join(", ")));
        crate::picture::draw_named(title, self.header(at, left_out), &names, &notes, &line)
    }

    fn header(&self, at: Option<Duration>, left_out: usize) -> String {
        let link = |at: Duration| {
            format!(
                r#"<button type="button" data-at="{}">{}</button>"#,
                at.as_nanos(),
                self.time_of_day(at)
            )
        };
        let mut tables = String::new();
        for Table { title, head, rows } in self.tables() {
            if rows.is_empty() {
                tables += &format!("<h2>{title}: none</h2>\n");
                continue;
            }
            tables += &format!(
                "<h2>{title}</h2><table><tr><th>UTC</th><th>{}</th></tr>\n",
                head.join("</th><th>")
            );
            for (at, cells) in rows {
                let cells: Vec<String> = cells.iter().map(|cell| html(cell)).collect();
                tables += &format!(
                    "<tr><td>{}</td><td>{}</td><td>{}</td></tr>\n",
                    link(at),
                    seconds(at),
                    cells.join("</td><td>")
                );
            }
            tables += "</table>\n";
        }
        let mut summary = self.summary();
        if left_out > 0 {
            summary += &format!(
                " The picture leaves out {left_out} messages and operations: --at draws those of \
                 any moment."
            );
        }
        let tables = format!(
            r#"<details id="tables" open><summary>tables</summary><div>{tables}</div></details>"#
        );
        format!(
            "{}<div class=\"replay\" id=\"why\">{}</div>\n{tables}\n",
            self.overview(at),
            html(&summary)
        )
    }

    /// Returns what is drawn, and how many details are not.
    fn notes(&self, at: Option<Duration>) -> (Vec<Note>, usize) {
        let (mut drawn, mut details): (Item, Vec<Item>) = (Vec::new(), Vec::new());
        let mut lives = vec![0; self.joined.names.len()];
        for run in &self.joined.runs {
            lives[run.node] += 1;
            drawn.push((run.from, What::Start { node: run.node, life: lives[run.node] }));
            of_run(run, &mut drawn, &mut details);
        }
        self.incidents.iter().for_each(|incident| self.of_incident(incident, &mut drawn));
        let messages =
            (1..).zip(&self.joined.passages).map(|(word, passage)| of_passage(word, passage));
        details.extend(messages);

        let moments = self.incidents.iter().flat_map(|incident| [incident.from, incident.to]);
        let moments =
            moments.chain(self.elections.iter().map(|election| election.at)).chain([self.length()]);
        let mut moments: Vec<i64> =
            at.map_or_else(|| moments.map(micros).collect(), |at| vec![micros(at)]);
        moments.small_sort();
        let distance = |item: &Item| {
            let (at, next) = (item[0].0, moments.partition_point(|moment| *moment < item[0].0));
            let is_vote = matches!(&item[0].1, What::Send { kind, .. } if kind.contains("vote"));
            let around = moments[next.saturating_sub(1)..]
                .iter()
                .take(2)
                .map(|moment| moment.abs_diff(at))
                .min();
            around.filter(|_| !is_vote)
        };
        details.small_sort_by_cached_key(distance);
        let mut left_out = details.split_off(details.len().min(MOST_DETAILS));
        // The picture says where something is missing.
        let mut kept: Vec<i64> =
            details.iter().filter(|item| distance(item).is_some()).map(|item| item[0].0).collect();
        kept.small_sort();
        left_out.small_sort_by_key(|item| item[0].0);
        let gap = |item: &Item| kept.partition_point(|at| *at <= item[0].0);
        for items in left_out.chunk_by(|one, other| gap(one) == gap(other)) {
            drawn.push((
                items[0][0].0,
                What::Phase {
                    text: format!("{} messages and operations are left out", items.len()),
                },
            ));
        }

        // By their first notes, so that a message is sent before it arrives.
        details.small_sort_by_key(|item| item[0].0);
        let mut all: Item = details.into_iter().flatten().chain(drawn).collect();
        all.small_sort_by_key(|(at, what)| (*at, !matches!(what, What::Start { .. })));
        let note = |(at, what)| Note { at: Time(0) + span(at), what };
        (all.into_iter().map(note).collect(), left_out.len())
    }

    fn of_incident(&self, incident: &Incident, drawn: &mut Item) {
        let nodes: Vec<usize> =
            incident.nodes.iter().filter_map(|name| self.joined.node(name)).collect();
        let (from, to, node) = (micros(incident.from), micros(incident.to), nodes[0]);
        drawn.push((from, What::Disturb { nodes: vec![node], text: incident.headline() }));
        let mut block = |one: usize, other: usize| {
            drawn.extend([
                (from, What::Block { from: one, to: other }),
                (to, What::Unblock { from: one, to: other }),
            ]);
        };
        for other in &nodes[1..] {
            if incident.cause != Cause::Deaf {
                block(node, *other);
            }
            if incident.cause != Cause::Unheard {
                block(*other, node);
            }
        }
        match &incident.cause {
            // Without a later recording, the lane would not show that the node has come back.
            Cause::Stopped
                if to < self.joined.end
                    && !self.joined.runs.iter().any(|run| run.node == node && run.from >= from) => {
            }
            Cause::Killed | Cause::Stopped => {
                drawn.push((from, What::Crash { node, wiped: false }))
            }
            Cause::Halted(text) => drawn.push((from, What::Halt { node, text: text.clone() })),
            _ => {}
        }
    }
}

fn of_run(run: &Run, drawn: &mut Item, details: &mut Vec<Item>) {
    let node = run.node;
    let event = |text: String| What::Event { node, text };
    let (mut standing, mut last_role) = (None, None);
    for (at, note) in &run.notes {
        let at = *at;
        match note {
            Recorded::Role { role, term, leader } => {
                if last_role.replace((role, term)) != Some((role, term)) {
                    drawn.push((at, What::Role { node, role: *role, term: *term }));
                }
                if *role == RaftRole::Follower {
                    let text = leader
                        .as_ref()
                        .map_or("knows no leader".into(), |leader| format!("follows {leader}"));
                    drawn.push((at, event(text)));
                }
            }
            Recorded::LinkUp(peer) => drawn.push((at, event(format!("links to {peer}")))),
            Recorded::LinkDown(peer, why) => {
                drawn.push((at, event(format!("has lost {peer}: {why}"))))
            }
            Recorded::Event(text) => details.push(vec![(at, event(text.clone()))]),
            Recorded::Stalled(span) => drawn.extend([
                (at - span.cast_signed(), What::Freeze { node }),
                (at, What::Thaw { node }),
            ]),
            Recorded::Status(note)
                if standing.replace(&note.status.standing) != Some(&note.status.standing) =>
            {
                drawn.push((at, event(format!("status: {:?}", note.status.standing))));
            }
            Recorded::Commit(index) => {
                details.push(vec![(at, What::Commit { node, index: *index })])
            }
            Recorded::Disk(done) => {
                let text = format!(
                    "disk: {} of {} bytes took {}: {}",
                    done.work,
                    done.size,
                    short(done.took),
                    done.verdict
                );
                details
                    .push(vec![(at, What::Disk { node, text: text.replace(" of 0 bytes", "") })]);
            }
            Recorded::Requests(requests) => {
                let [queued, disk, majority] =
                    [requests.queued, requests.disk, requests.majority].map(short);
                let text = format!(
                    "{}: {queued} for a turn, {disk} for the disk, {majority} for a majority",
                    requests.verdict
                );
                let ticket = details.len() as u64;
                let ask = What::Ask { client: 1, ticket, node, text: what(requests) };
                details.push(vec![
                    (at - requests.took().cast_signed(), ask),
                    (at, What::Answer { ticket, node, text }),
                ]);
            }
            _ => {}
        }
    }
}

fn of_passage(word: u64, Passage { from, to, message, sent, fate }: &Passage) -> Item {
    let (kind, routine, text) = (message.kind(), message.is_routine(), message.to_string());
    let send = (*sent, What::Send { word, from: *from, to: *to, kind, routine, text });
    match fate {
        Delivery::Arrived(at) => vec![send, (*at.max(sent), What::Arrive { word })],
        Delivery::Missing(_) => vec![send, (*sent, What::Lose { word })],
        // An arrow to the end of the picture would say that it never arrived.
        Delivery::Unknown => vec![(
            *sent,
            What::Event {
                node: *from,
                text: format!("sends {message}; its arrival is not recorded"),
            },
        )],
    }
}
