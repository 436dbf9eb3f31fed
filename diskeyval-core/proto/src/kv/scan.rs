//! Scans: the keys of a range, page by page.

use alloc::vec::Vec;

use bytes::Bytes;

use super::View;
use super::pairs::Copies;
use crate::mutants::mutate;
use crate::types::{ClientKey, Error, IntoBytes, KeyRange, Refusal, Versioned};

/// The maximum number of pairs of one page.
pub const MAX_PAIRS: usize = 1000;

/// The size at which a page ends, in bytes of keys and values.
const MAX_BYTES: usize = 1 << 20;

/// What a scan returns: the keys of a range, all or some of them, in one direction.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::{KeyRange, Scan};
///
/// let newest = Scan::from(KeyRange::prefix("log/")).reversed().limit(10);
/// ```
#[derive(Clone, Debug, Hash)]
pub struct Scan {
    pub(crate) range: KeyRange,
    pub(crate) reversed: bool,
    pub(crate) limit: usize,
    /// The caller has set the limit. Only then may a transaction return a part of the range.
    pub(crate) has_own_limit: bool,
    pub(crate) keys_only: bool,
    pub(crate) count_only: bool,
    state: State,
}

/// The state that a scan reads.
#[derive(Clone, Debug, Hash)]
enum State {
    /// The state at the time of the read: this is the first page.
    Present,
    /// The state of the previous page.
    Previous(View),
    /// The state of the previous page, which a node keeps for this remote client.
    AtNode(NextPage),
}

/// The next page of a scan, as the node of a client has numbered it. The number is valid on one
/// connection only, so it is returned only for that connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct NextPage {
    connection: Connection,
    number: u64,
}

/// Identifies a connection of a client to a node, among all connections of all clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Connection {
    client: ClientKey,
    /// The number of connections that the client has made, including this one.
    nth: u64,
}

impl Connection {
    /// Returns the value for a client that has not connected yet.
    pub(crate) fn none_of(client: ClientKey) -> Connection {
        Connection { client, nth: 0 }
    }

    /// Returns the next connection of the same client.
    pub(crate) fn next(self) -> Connection {
        Connection { nth: self.nth + 1, ..self }
    }

    /// Returns the page that a node has numbered on this connection.
    pub(crate) fn page(self, number: u64) -> NextPage {
        NextPage { connection: self, number }
    }
}

impl NextPage {
    /// Returns the number to ask for, or `None` if the node at the other end does not have this
    /// page.
    pub(crate) fn number_on(self, connection: Connection) -> Option<u64> {
        let is_same_connection = self.connection == connection;
        mutate!(is_same_connection, PageOfAnotherConnection => true);
        is_same_connection.then_some(self.number)
    }
}

/// Returns the error of a scan that has lost the state of its earlier pages.
pub(crate) fn scan_is_over() -> Error {
    let why = "the state that this scan reads is no longer kept: begin the scan again".into();
    Refusal::ByNode { why, is_temporary: true }.into()
}

/// One page of a scan.
#[derive(Clone, Debug, Hash)]
#[non_exhaustive]
pub struct Page {
    /// Revision of the state that the page was read from.
    pub revision: u64,
    /// Keys with their values, in the order of the scan. With [`Scan::keys_only`] the values are
    /// empty.
    pub pairs: Vec<(Bytes, Versioned)>,
    /// Number of pairs, or with [`Scan::count_only`] the number of keys in the whole range.
    pub count: u64,
    /// The scan of the next page, or `None` if this is the last one. It reads the same revision,
    /// however much was written since, and keeps that state in memory until it is dropped. Of a
    /// page that a client has read, the node keeps the state, for this client alone.
    pub next: Option<Scan>,
}

impl<T: IntoBytes> From<core::ops::Range<T>> for Scan {
    fn from(range: core::ops::Range<T>) -> Scan {
        KeyRange::from(range).into()
    }
}

impl From<KeyRange> for Scan {
    fn from(range: KeyRange) -> Scan {
        Scan {
            range,
            reversed: false,
            limit: MAX_PAIRS,
            has_own_limit: false,
            keys_only: false,
            count_only: false,
            state: State::Present,
        }
    }
}

impl Scan {
    /// Returns the keys in descending order.
    #[must_use]
    pub fn reversed(self) -> Scan {
        Scan { reversed: true, ..self }
    }

    /// Limits a page to `limit` pairs. A page never has more than 1000 pairs, and ends after 1 MiB
    /// of keys and values.
    #[must_use]
    pub fn limit(self, limit: usize) -> Scan {
        Scan { limit, has_own_limit: true, ..self }
    }

    /// Returns keys with their revisions, without values.
    #[must_use]
    pub fn keys_only(self) -> Scan {
        Scan { keys_only: true, ..self }
    }

    /// Returns only the number of keys in the range.
    #[must_use]
    pub fn count_only(self) -> Scan {
        Scan { count_only: true, ..self }
    }

    /// Returns the range.
    pub fn range(&self) -> &KeyRange {
        &self.range
    }

    /// Returns the scan of the next page, which the node of a client keeps, after the page that
    /// ends with this key.
    pub(crate) fn continued(&self, last: Option<&Bytes>, page: NextPage) -> Scan {
        let range =
            last.map_or_else(|| self.range.clone(), |last| self.range.rest(last, self.reversed));
        Scan { range, state: State::AtNode(page), ..self.clone() }
    }

    /// Returns the page that this scan reads, if the node of a client keeps it.
    pub(crate) fn page_at_node(&self) -> Option<NextPage> {
        match self.state {
            State::AtNode(page) => Some(page),
            State::Present | State::Previous(_) => None,
        }
    }

    /// Returns the state that this scan continues to read, if it is the [`next`](Page::next) of a
    /// page that a node has read.
    pub fn view(&self) -> Option<&View> {
        match &self.state {
            State::Previous(view) => Some(view),
            State::Present | State::AtNode(_) => None,
        }
    }

    /// Checks that the state of this scan is here.
    ///
    /// # Errors
    /// [`Refusal::ByNode`], if it is the [`next`](Page::next) of a page that a client has read.
    /// Only that client can continue it.
    pub fn check(&self) -> Result<(), Error> {
        self.page_at_node().map_or(Ok(()), |_| Err(scan_is_over()))
    }
}

impl View {
    /// Returns one page of a scan. A scan that is the [`next`](Page::next) of a page continues with
    /// the state of that page, not with this one.
    pub fn scan(&self, scan: &Scan) -> Page {
        let view = scan.view().unwrap_or(self);
        let mut page = Page { revision: view.revision(), pairs: Vec::new(), count: 0, next: None };
        if scan.count_only {
            page.count = view.count(&scan.range) as u64;
            return page;
        }
        let mut range = view.selected_pairs(&scan.range);
        let mut copies = Copies::default();
        let mut next = || if scan.reversed { range.next_back() } else { range.next() };
        let mut room = scan.limit.clamp(1, MAX_PAIRS);
        let mut bytes = 0;
        while room > 0
            && bytes < MAX_BYTES
            && let Some((key, found)) = next()
        {
            room -= 1;
            bytes += copies.push(key, found, !scan.keys_only);
        }
        page.pairs = copies.finish();
        if let Some((last, _)) = page.pairs.last()
            && next().is_some()
        {
            let range = scan.range.rest(last, scan.reversed);
            page.next = Some(Scan { range, state: State::Previous(view.clone()), ..scan.clone() });
        }
        page.count = page.pairs.len() as u64;
        page
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;
    use crate::kv::map::Map;

    /// Keys `k000` to `k999` and so on, with values of this length.
    fn view(keys: usize, value: usize) -> View {
        let mut map = Map::default();
        for key in 0..keys {
            let versioned =
                Versioned { value: alloc::vec![b'v'; value].into(), revision: key as u64 + 1 };
            map.set(&format!("k{key:04}").into(), &versioned);
        }
        View::new(map, (keys as u64).into())
    }

    /// All pages of a scan, each as the numbers of its keys.
    fn pages(view: &View, scan: Scan) -> Vec<Vec<u64>> {
        let mut next = Some(scan);
        let mut pages = Vec::new();
        while let Some(scan) = next {
            let page = view.scan(&scan);
            assert_eq!(page.count, page.pairs.len() as u64);
            pages.push(page.pairs.iter().map(|(_, found)| found.revision - 1).collect());
            next = page.next;
        }
        pages
    }

    #[test]
    fn pages_have_each_key_once_in_both_directions() {
        let view = view(2500, 1);
        let all: Vec<u64> = (0..2500).collect();
        let forward = pages(&view, KeyRange::all().into());
        assert_eq!(forward.iter().map(Vec::len).collect::<Vec<_>>(), [1000, 1000, 500]);
        assert_eq!(forward.concat(), all);
        let mut backward = pages(&view, Scan::from(KeyRange::all()).reversed().limit(700)).concat();
        backward.reverse();
        assert_eq!(backward, all);
        let some = pages(&view, Scan::from(KeyRange::between("k0010", "k0015")).limit(2));
        assert_eq!(some, [&[10, 11][..], &[12, 13], &[14]]);
    }

    #[test]
    fn a_page_has_packed_and_loose_pairs_in_their_order() {
        let mut map = Map::default();
        let pair = |key: usize| {
            let value =
                alloc::vec![b'v'; if key.is_multiple_of(50) { 300 } else { key % 200 }].into();
            (Bytes::from(format!("k{key:04}")), Versioned { value, revision: key as u64 + 1 })
        };
        let mut expected: Vec<_> = (0..900).map(pair).collect();
        expected.iter().for_each(|(key, found)| _ = map.set(key, found));
        let view = View::new(map, 900.into());
        assert_eq!(view.scan(&KeyRange::all().into()).pairs, expected);
        expected.reverse();
        expected.iter_mut().for_each(|(_, found)| found.value.clear());
        assert_eq!(view.scan(&Scan::from(KeyRange::all()).reversed().keys_only()).pairs, expected);
    }

    #[test]
    fn a_page_ends_by_its_size_and_has_at_least_one_pair() {
        let view = view(5, 600 << 10);
        assert_eq!(pages(&view, KeyRange::all().into()), [&[0, 1][..], &[2, 3], &[4]]);
        assert_eq!(pages(&view, Scan::from(KeyRange::all()).keys_only()), [[0, 1, 2, 3, 4]]);
        assert_eq!(
            pages(&view, Scan::from(KeyRange::all()).limit(0)).len(),
            5,
            "at least one pair"
        );
    }

    #[test]
    fn the_next_page_reads_the_same_revision() {
        let old = view(3, 1);
        let page = old.scan(&Scan::from(KeyRange::all()).limit(2));
        let later = view(0, 1);
        let rest = later.scan(&page.next.expect("one is left"));
        assert_eq!((rest.revision, rest.pairs.len(), rest.next.is_none()), (3, 1, true));
    }

    #[test]
    fn counting_returns_no_pairs() {
        let page = view(1500, 1).scan(&Scan::from(KeyRange::prefix("k00")).count_only());
        assert_eq!((page.count, page.pairs.len(), page.next.is_none()), (100, 0, true));
    }
}
