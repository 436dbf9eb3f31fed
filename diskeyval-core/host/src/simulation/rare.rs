//! The rare outcomes that arise within a handle. Outside a simulation, none of them occurs.

use diskeyval_proto::internal::{contended, has_no_limit};
use diskeyval_proto::text::escape;
use diskeyval_proto::{Error, Read, Scan};

use super::Rare;
use crate::api::handle::{Handle, NodeShared};
use crate::api::notice::Notice;

impl NodeShared {
    fn draw(&self, rare: Rare) -> Option<usize> {
        self.simulated()?.draw(rare)
    }

    fn note(&self, what: String) {
        if let Some(mut system) = self.simulated() {
            system.rare_outcomes.push(what);
        }
    }

    /// May replace a change by the notice that it was dropped.
    pub(crate) fn with_lost_events(&self, notice: Notice) -> Notice {
        let Some(change) = notice.change().filter(|_| self.draw(Rare::LostEvent).is_some()) else {
            return notice;
        };
        self.note(format!("got `Lagged` in the place of a change of `{}`", escape(&change.key)));
        Notice::Lagged { missed: 1 }
    }
}

impl Handle {
    /// Reads a page that may be short, unless the program has chosen its length.
    pub(crate) async fn read_short_page(
        &self,
        scan: Scan,
        read: Read,
    ) -> Result<diskeyval_proto::Page, Error> {
        let Some(number) =
            has_no_limit(&scan).then(|| self.shared().draw(Rare::ShortPage)).flatten()
        else {
            return self.read_page(scan, read).await;
        };
        let start = scan.range().start().clone();
        let mut page = self.read_page(scan.limit(1 + number % 3), read).await?;
        if let Some(next) = page.next.take() {
            page.next = Some(next.limit(usize::MAX));
            self.shared().note(format!(
                "got a part of its scan from `{}`, and the rest in `page.next`",
                escape(&start)
            ));
        }
        Ok(page)
    }

    /// Returns `true` if a transaction has a conflict with a write that is not simulated, and runs
    /// again.
    pub(crate) fn draw_conflict(&self, key: &[u8], may_give_up: bool) -> Result<bool, Error> {
        let Some(number) = self.shared().draw(Rare::Conflict) else { return Ok(false) };
        let gives_up = may_give_up && number % 3 == 0;
        let result = if gives_up { "got `Contended`" } else { "ran its function again" };
        self.shared()
            .note(format!("had a conflict in its transaction on `{}`, and {result}", escape(key)));
        if gives_up { Err(contended(1)) } else { Ok(true) }
    }
}
