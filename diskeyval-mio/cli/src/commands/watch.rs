//! `watch`, by asking the node for `changes` again and again.

use std::time::Duration;

use diskeyval_host::command::{Cause, Changes, Command, Pair, text};
use diskeyval_mio::{Bytes, Position};

use super::output::report;
use super::place::unreadable;
use super::{Place, Target};
use crate::exit::Failure;
use crate::terminal::{self, Style};

/// How long one request of a watch waits. Its answer shows that the node runs, so watchers need no
/// further connections to find out.
pub(super) const WAIT: Duration = Duration::from_secs(5);

pub(crate) struct Watch {
    prefix: Bytes,
    after: Option<Position>,
    has_begun: bool,
}

impl Watch {
    /// Prepares a `watch`. It begins with the first request.
    pub(crate) fn of(prefix: &Bytes, after: Option<Position>) -> Watch {
        Watch { prefix: prefix.clone(), after, has_begun: false }
    }

    /// Waits for updates, and returns a line for each.
    pub(crate) fn next_lines(
        &mut self,
        target: &mut dyn Target,
        within: Duration,
    ) -> Result<String, Failure> {
        // The first request does not wait, so a cluster that cannot be reached is reported.
        let within = if self.has_begun { within } else { Duration::ZERO };
        let command = Command::Changes { prefix: self.prefix.clone(), after: self.after, within };
        let outlasts = self.has_begun && matches!(target.place(), Place::Cluster(_));
        let changes: Changes = match target.json(&command)? {
            Ok(changes) => changes,
            Err(failed) if outlasts && matches!(failed.cause, Cause::Election | Cause::Load) => {
                return Ok(String::new());
            }
            Err(failed) => return Err(report(&failed)),
        };
        self.after = Some(changes.position.parse().map_err(|_| Failure::of(&unreadable()))?);
        self.has_begun = true;
        let is_for_person = terminal::is_pretty() && terminal::style() != Style::Json;
        let gap = match is_for_person {
            true => "some updates are no longer known: read the keys again\n",
            false => "{\"gap\":true}\n",
        };
        let line = |update: &Pair| match is_for_person {
            true => for_person(update) + "\n",
            false => text::json(update) + "\n",
        };
        Ok(changes
            .gap
            .then(|| gap.into())
            .into_iter()
            .chain(changes.updates.iter().map(line))
            .collect())
    }
}

fn for_person(update: &Pair) -> String {
    text::one_line(&match update.shown_value() {
        Some(value) => format!("{}  set      {} = {value}", update.revision, update.key),
        None => format!("{}  deleted  {}", update.revision, update.key),
    })
}
