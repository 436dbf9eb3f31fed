//! The state machine of a watch: the next request to the node, and the next event for the program.

use std::collections::VecDeque;
use std::ops::Range;

use diskeyval_proto::internal::{KeyRangeExt, Mutant, PositionExt, UpdateExt, is, mutate};
use diskeyval_proto::{
    Error, IntoBytes, KeyRange, Position, Read, Request, Scan, Update, View, Watched,
};

/// The keys to watch, and the position at which to begin.
///
/// ```
/// use diskeyval_core::{KeyRange, Position, host::Watch};
///
/// # fn main() -> Result<(), diskeyval_core::BadPosition> {
/// let stored = "0000000000000000000000000000002a-17"; // of `Watcher::position`
/// let watch = Watch::from(KeyRange::prefix("orders/")).after(stored.parse::<Position>()?);
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Watch {
    range: KeyRange,
    after: Option<Position>,
    with_present: bool,
}

impl From<KeyRange> for Watch {
    fn from(range: KeyRange) -> Watch {
        Watch { range, after: None, with_present: false }
    }
}

impl<T: IntoBytes> From<Range<T>> for Watch {
    fn from(range: Range<T>) -> Watch {
        KeyRange::from(range).into()
    }
}

impl Watch {
    /// Begins after a position, instead of now: with the
    /// [`position`](diskeyval_proto::View::position) of a view, or with one that an earlier watch
    /// has reached, on any node.
    #[must_use]
    pub fn after(self, position: impl Into<Position>) -> Watch {
        Watch { after: Some(position.into()), ..self }
    }

    /// Reports the present keys first, each as an [`Update`], and again after each gap. A key that
    /// is not among them was deleted.
    #[must_use]
    pub fn with_present(self) -> Watch {
        Watch { with_present: true, ..self }
    }

    /// Returns the keys.
    pub fn range(&self) -> &KeyRange {
        &self.range
    }

    /// Whether the watch begins with the present keys.
    fn begins_with_present(&self) -> bool {
        self.with_present && self.after.is_none()
    }

    /// Returns the request for the view that [`WatchState::new`] needs.
    pub fn first_request(&self) -> Request {
        let start = self.range.start();
        match self.begins_with_present() {
            true => Request::ViewOf { range: self.range.bounds(), read: Read::Linearizable },
            // Only the position is needed.
            false => Request::ViewOf {
                range: KeyRange::between(start.clone(), start.clone()),
                read: Read::Local,
            },
        }
    }
}

/// What a watch reports. `U` is [`TypedUpdate`](crate::TypedUpdate) if its values have a Rust type.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WatchEvent<U = Update> {
    /// A key was changed.
    Update(U),
    /// Updates are missing: too many happened since the position at which the watch began, the node
    /// has received a snapshot, or this is another cluster, or it was rolled back. Read the keys
    /// again. Everything after `to` will be reported.
    Gap {
        /// The position at which the watch continues. Views of the same node are not older.
        to: Position,
    },
}

impl WatchEvent {
    /// Converts the update, if this is one.
    pub fn convert<U: From<Update>>(self) -> WatchEvent<U> {
        self.map(U::from)
    }

    /// Converts the update by a function, if this is one.
    pub fn map<U>(self, convert: impl FnOnce(Update) -> U) -> WatchEvent<U> {
        match self {
            WatchEvent::Update(update) => WatchEvent::Update(convert(update)),
            WatchEvent::Gap { to } => WatchEvent::Gap { to },
        }
    }
}

/// The state of one watch: between the answers of a node and the events for a program.
#[derive(Debug)]
pub struct WatchState {
    range: KeyRange,
    with_present: bool,
    /// The position after the last event that was returned.
    position: Position,
    /// The position after everything that was received.
    received: Position,
    gap: Option<Position>,
    /// Whether present keys are being reported.
    is_present: bool,
    /// Whether only some updates of a batch were returned.
    is_within_batch: bool,
    /// Present keys that are still to be read.
    present: Option<(View, Scan)>,
    updates: VecDeque<Update>,
    end: Option<Error>,
}

impl WatchState {
    /// Begins a watch, with the answer to its [first request](Watch::first_request).
    pub fn new(watch: Watch, view: View) -> WatchState {
        let begins_with_present = watch.begins_with_present();
        let position = watch.after.unwrap_or_else(|| view.position());
        let mut feed = WatchState {
            range: watch.range,
            with_present: watch.with_present,
            position,
            received: position,
            gap: None,
            is_present: false,
            is_within_batch: false,
            present: None,
            updates: VecDeque::new(),
            end: None,
        };
        if begins_with_present {
            feed.report_present(view);
        }
        feed
    }

    fn report_present(&mut self, view: View) {
        self.read_present(&view, &Scan::from(self.range.clone()));
        self.is_present = !self.updates.is_empty();
        if self.is_present {
            // Until all of them are reported, a watch that continues from here needs all of them
            // again.
            self.position = Position::new(view.position().cluster(), 0);
        }
    }

    /// Returns `false` while there are present keys that were not returned yet, or further updates
    /// of the same batch.
    pub fn is_complete(&self) -> bool {
        let is_complete = !self.is_present && !self.is_within_batch;
        mutate!(is_complete, CompleteWithinBatch => !self.is_present);
        is_complete
    }

    /// Returns the position after the last event that was returned. While only some updates of a
    /// batch were returned, that is the position before the batch.
    pub fn position(&self) -> Position {
        self.position
    }

    /// Returns the request to send when there is no event.
    pub fn request(&self) -> Request {
        Request::Watch {
            range: self.range.bounds(),
            after: self.received,
            with_keys: self.with_present,
        }
    }

    /// Takes the answer to [`request`](WatchState::request), or its error. Returns `false` if the
    /// node cannot answer now: ask again after a pause. Any other error [ends](WatchState::end) the
    /// watch.
    pub fn answered(&mut self, answer: Result<Watched, Error>) -> bool {
        match answer {
            Ok(watched) => self.receive(watched),
            Err(error) if error.is_retryable() => return false,
            Err(error) => self.end = Some(error),
        }
        true
    }

    /// Returns why the watch has ended, or `None` while it goes on.
    pub fn end(&self) -> Option<&Error> {
        self.end.as_ref()
    }

    /// Takes a successful answer to [`request`](WatchState::request).
    pub fn receive(&mut self, watched: Watched) {
        match watched {
            Watched::Updates { updates, position } => {
                // A node knows only the bounds of a feed.
                self.updates
                    .extend(updates.into_iter().filter(|update| self.range.contains(&update.key)));
                self.received = position;
                if self.updates.is_empty() {
                    self.position = position;
                }
            }
            Watched::Gap { view } => {
                self.received = view.position();
                self.gap = Some(view.position());
                if self.with_present && is(Mutant::GapKeepsCopy) {
                    return;
                }
                if self.with_present {
                    self.report_present(view);
                }
            }
        }
    }

    /// Returns the next event, if one was received.
    pub fn next_event(&mut self) -> Option<WatchEvent> {
        if let Some(to) = self.gap.take() {
            if !self.is_present {
                self.position = to;
            }
            return Some(WatchEvent::Gap { to });
        }
        if self.updates.is_empty()
            && let Some((view, scan)) = self.present.take()
        {
            self.read_present(&view, &scan);
        }
        let update = self.updates.pop_front();
        self.is_within_batch = update
            .as_ref()
            .zip(self.updates.front())
            .is_some_and(|(this, next)| this.revision == next.revision);
        if self.updates.is_empty() && self.present.is_none() {
            self.is_present = false;
            self.position = self.received;
        } else if let Some(update) = &update
            && !self.is_present
            && !self.is_within_batch
        {
            self.position = Position::new(self.received.cluster(), update.revision);
        }
        update.map(WatchEvent::Update)
    }

    fn read_present(&mut self, view: &View, scan: &Scan) {
        let page = view.scan(scan);
        self.present = page.next.map(|next| (view.clone(), next));
        self.updates
            .extend(page.pairs.into_iter().map(|(key, found)| Update::of_present(key, found)));
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use diskeyval_proto::internal::fixtures::{deletion as update, view_of};
    use diskeyval_proto::{Change, ClusterId, Refusal, Versioned};

    fn at(revision: u64) -> Position {
        Position::new(Some(ClusterId(1)), revision)
    }

    fn view(keys: &[&'static str], revision: u64) -> View {
        let mut map = std::collections::BTreeMap::new();
        for (nth, key) in (1..).zip(keys) {
            map.insert((*key).into(), Versioned { value: "v".into(), revision: nth });
        }
        view_of(map, at(revision))
    }

    /// A key with its revision, or the revision of a gap.
    type Seen = Result<(String, u64), u64>;

    /// Everything there is, with the position after each event.
    fn events(feed: &mut WatchState) -> Vec<(Seen, u64)> {
        std::iter::from_fn(|| {
            let event = match feed.next_event()? {
                WatchEvent::Update(update) => {
                    let Change { key, revision, .. } = Change::from(&update);
                    Ok((String::from_utf8(key.into()).expect("text"), revision))
                }
                WatchEvent::Gap { to } => Err(to.revision()),
            };
            Some((event, feed.position().revision()))
        })
        .collect()
    }

    #[test]
    fn the_position_follows_the_events() {
        let mut feed = WatchState::new(KeyRange::all().into(), view(&["a"], 5));
        assert_eq!(feed.position(), at(5));
        assert!(feed.next_event().is_none());
        feed.receive(Watched::Updates {
            updates: [update("a", 6), update("b", 8)].into(),
            position: at(9),
        });
        assert_eq!(events(&mut feed), [(Ok(("a".into(), 6)), 6), (Ok(("b".into(), 8)), 9)]);
        feed.receive(Watched::Updates { updates: Vec::new(), position: at(20) });
        assert_eq!(feed.position(), at(20), "it looked so far, and found nothing");
        feed.receive(Watched::Gap { view: view(&["a"], 30) });
        assert_eq!(events(&mut feed), [(Err(30), 30)]);
    }

    #[test]
    fn a_watch_is_complete_between_batches_only() {
        let mut feed = WatchState::new(KeyRange::all().into(), view(&[], 5));
        let updates =
            [update("a", 6), update("b", 6), update("a", 7), update("a", 8), update("b", 8)].into();
        feed.receive(Watched::Updates { updates, position: at(8) });
        let complete = std::iter::from_fn(|| feed.next_event().map(|_| feed.is_complete()));
        assert!(complete.eq([false, true, true, false, true]));
    }

    #[test]
    fn only_an_error_that_stays_ends_a_watch() {
        let mut feed = WatchState::new(KeyRange::all().into(), view(&["a"], 5));
        for refusal in [
            Refusal::Overloaded { limit: "maxReads" },
            Refusal::NoQuorum { why: "no node has answered in time".into() },
            Refusal::ByNode { why: "not now".into(), is_temporary: true },
        ] {
            assert!(!feed.answered(Err(refusal.into())));
            assert_eq!(feed.end(), None);
        }
        assert!(
            feed.answered(Ok(Watched::Updates {
                updates: [update("a", 6)].into(),
                position: at(6)
            }))
        );
        assert!(feed.answered(Err(Refusal::Stopped.into())));
        assert_eq!(feed.end(), Some(&Refusal::Stopped.into()));
        assert_eq!(
            events(&mut feed),
            [(Ok(("a".into(), 6)), 6)],
            "what was received is still reported"
        );
    }

    #[test]
    fn present_keys_come_first_and_after_each_gap() {
        let watch = Watch::from(KeyRange::prefix("k")).with_present();
        assert!(watch.begins_with_present() && !watch.clone().after(3).begins_with_present());
        let mut feed = WatchState::new(watch, view(&["a", "k1", "k2"], 5));
        assert!(!feed.is_complete());
        assert_eq!(events(&mut feed), [(Ok(("k1".into(), 2)), 0), (Ok(("k2".into(), 3)), 5)]);
        assert!(feed.is_complete());
        feed.receive(Watched::Gap { view: view(&["k1"], 9) });
        assert_eq!(events(&mut feed), [(Err(9), 0), (Ok(("k1".into(), 1)), 9)]);
        feed.receive(Watched::Gap { view: view(&[], 12) });
        assert!(feed.is_complete(), "there are no keys");
        assert_eq!(events(&mut feed), [(Err(12), 12)]);
    }
}
