//! Collects what an import would lose, to refuse it before the first write.

use crate::verbs::ImportFlags;
use diskeyval_host::command::text;

use super::Item;
use crate::exit::Failure;

/// How many losses a refusal names.
const NAMED: usize = 5;

#[derive(Default)]
pub(super) struct Losses {
    first: Vec<String>,
    count: usize,
}

impl Losses {
    pub(super) fn note(&mut self, item: &Item) {
        let loss = match item {
            Item::Unsupported(key, why) => left_out(key, why),
            Item::Loss(loss) => loss.clone(),
            // Only the node knows which values are too large, so writing reports all of those.
            Item::Pair(_) | Item::Ended | Item::Spared(..) | Item::TooLarge(_) => return,
        };
        self.count += 1;
        if self.first.len() < NAMED {
            self.first.push(loss);
        }
    }

    pub(super) fn refuse_unless_accepted(self, flags: ImportFlags) -> Result<(), Failure> {
        if self.count == 0 || flags.may_be_partial {
            return Ok(());
        }
        let more = (self.count > NAMED).then(|| format!("and {} more", self.count - NAMED));
        let all = Vec::from_iter(self.first.into_iter().chain(more)).join("; ");
        Err(Failure::not_accepted(format!(
            "nothing was written, since the import would be incomplete: {all}. To import it \
             anyway, add --partial"
        )))
    }
}

/// Says why a key is not imported.
pub(super) fn left_out(key: &[u8], why: &str) -> String {
    format!("left out {:.200}: {why}", text::escape(&key[..key.len().min(800)]))
}
