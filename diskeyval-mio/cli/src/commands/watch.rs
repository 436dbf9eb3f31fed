//! `watch`, by asking the node for `changes` again and again.

use diskeyval_host::command::{Call, text};
use serde::{Deserialize, Serialize};

use super::{Target, outcome, print};
use crate::exit::Failure;
use crate::redirect;

/// The answer to `changes`.
#[derive(Deserialize)]
struct Changes {
    position: String,
    #[serde(default)]
    updates: Vec<Update>,
    /// Some updates are no longer known: the keys have to be read again.
    #[serde(default)]
    gap: bool,
}

#[derive(Deserialize, Serialize)]
struct Update {
    key: String,
    value: Option<String>,
    revision: u64,
}

pub(crate) struct Watch {
    prefix: Vec<u8>,
    position: String,
}

impl Watch {
    /// Prepares a `watch`. It begins with the first request.
    pub(crate) fn of(call: &Call) -> Watch {
        redirect::before_data();
        Watch { prefix: call.given.bytes(0), position: "now".into() }
    }

    /// Waits for updates, and returns a line for each.
    pub(crate) fn next_lines(
        &mut self,
        target: &mut dyn Target,
        seconds: u64,
    ) -> Result<String, Failure> {
        let call = Call::of(
            "changes",
            &[&self.prefix, self.position.as_bytes(), seconds.to_string().as_bytes()],
        )?;
        let answer = target.request(&call)?;
        let Ok(changes) = serde_json::from_slice::<Changes>(&answer) else {
            print(&answer);
            return outcome(&answer).and(Err(Failure::failed("the watch has ended")));
        };
        self.position = changes.position;
        let gap = changes.gap.then(|| r#"{"gap":true}"#.to_owned());
        let updates =
            changes.updates.iter().filter_map(|update| serde_json::to_string(update).ok());
        Ok(gap.into_iter().chain(updates).map(|line| text::json_line(line) + "\n").collect())
    }
}
