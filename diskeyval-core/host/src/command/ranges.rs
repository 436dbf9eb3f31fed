//! The answers to commands about ranges of keys.

use std::time::Duration;

use bytes::Bytes;

use diskeyval_proto::{Error, KeyRange, Position, Read, Scan, Update, View, Watched};
use serde::{Deserialize, Serialize};

use super::stream::{expiry_fields, list};
use super::{Awaited, Failed, Listing, Operator, Piece, Reply, Stream, text};
use crate::api::handle::wait;
use crate::clock::since_1970;

/// A key with its value, or an update. Key and value are as [`text::name`] shows them.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Pair {
    /// The key.
    pub key: String,
    /// The value. It is `Some(None)` after a deletion.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    value: Option<Option<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_hex: Option<String>,
    /// The revision of the last write.
    pub revision: u64,
    /// The time to live that is left.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seconds: Option<f64>,
    /// Its end, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<u64>,
}

fn present<'d, D: serde::Deserializer<'d>>(from: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(from).map(Some)
}

impl Pair {
    fn new(key: &[u8], value: Option<&[u8]>, revision: u64, is_hex: bool) -> Pair {
        Pair {
            key: text::name(key).into_owned(),
            value: (!is_hex).then(|| value.map(|value| text::name(value).into_owned())),
            value_hex: value.filter(|_| is_hex).map(hex::encode),
            revision,
            seconds: None,
            expires_at: None,
        }
    }

    /// Returns the bytes of the key.
    pub fn key_bytes(&self) -> Vec<u8> {
        text::named(&self.key).unwrap_or_default()
    }

    /// Returns the value as it was sent; `None` after a deletion.
    pub fn shown_value(&self) -> Option<&str> {
        self.value_hex.as_deref().or_else(|| self.value.as_ref()?.as_deref())
    }

    /// Returns the bytes of the value; `None` after a deletion.
    pub fn value_bytes(&self) -> Option<Vec<u8>> {
        match &self.value_hex {
            Some(digits) => hex::decode(digits).ok(),
            None => text::named(self.shown_value()?),
        }
    }
}

/// Up to 1000 pairs of a listing.
#[derive(Debug, Serialize, Deserialize)]
pub struct Page {
    /// The revision at which they were read.
    pub revision: u64,
    /// The pairs, sorted by their keys.
    pub pairs: Vec<Pair>,
    /// The range has further keys.
    pub more: bool,
}

impl Page {
    fn of(page: &diskeyval_proto::Page, is_hex: bool) -> Page {
        let pairs = page.pairs.iter();
        let pairs = pairs.map(|(key, it)| Pair::new(key, Some(&it.value), it.revision, is_hex));
        Page { revision: page.revision, pairs: pairs.collect(), more: page.next.is_some() }
    }
}

/// The answer to `changes`.
#[derive(Debug, Deserialize)]
pub struct Changes {
    /// Where the next question begins.
    pub position: String,
    /// The updates, in order.
    #[serde(default)]
    pub updates: Vec<Pair>,
    /// Some updates are no longer known: the keys have to be read again.
    #[serde(default)]
    pub gap: bool,
}

fn first_scan(listing: &Listing) -> Scan {
    listing.limit.into_iter().fold(Scan::from(listing.span.range()), Scan::limit)
}

pub(super) fn page(node: &Operator, listing: &Listing) -> Result<Stream, Error> {
    Ok(Stream::json(&Page::of(&node.scan(first_scan(listing))?, listing.is_hex)))
}

pub(super) fn pages(node: &Operator, listing: &Listing, has_ttls: bool) -> Result<Stream, Error> {
    if listing.span.range().is_reversed() {
        return Err(diskeyval_proto::Refusal::ReversedRange.into());
    }
    let view = (!node.is_client()).then(|| node.view_with(Read::Linearizable)).transpose()?;
    let (is_pinned, client, date) = (view.is_some(), node.clone(), since_1970());
    let (mut next, mut count) = (Some(first_scan(listing)), 0);
    let (limit, is_hex) = (listing.limit.unwrap_or(usize::MAX), listing.is_hex);
    let pieces = move |_: &mut u64| {
        let Some(scan) = next.take() else { return Piece::End(Ok(Reply::Sent(count as u64))) };
        let mut found = match view
            .as_ref()
            .map_or_else(|| client.scan(scan.clone()), |view| Ok(view.scan(&scan)))
        {
            Ok(found) => found,
            Err(error) => return Piece::End(Err(error.into())),
        };
        let is_cut = found.pairs.len() > limit - count;
        found.pairs.truncate(limit - count);
        count += found.pairs.len();
        let mut page = Page::of(&found, is_hex);
        page.more |= is_cut;
        for (pair, (key, _)) in page.pairs.iter_mut().zip(&found.pairs).filter(|_| has_ttls) {
            let left = view.as_ref().and_then(|view: &View| view.expires_in(key));
            (pair.seconds, pair.expires_at) = left.map(|left| expiry_fields(left, date)).unzip();
        }
        next = found.next.filter(|_| count < limit);
        Piece::Chunk((text::json(&page) + "\n").into())
    };
    Ok(if is_pinned { Stream::of_pinned(node.pins().view(pieces)) } else { Stream::new(pieces) })
}

pub(super) fn count(node: &Operator, prefix: Bytes) -> Result<Reply, Error> {
    Ok(Reply::Count(node.scan(Scan::from(KeyRange::prefix(prefix)).count_only())?.count))
}

/// The interval at which `changes` checks whether its caller is still connected.
const CALLER_POLL_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn changes(
    node: &Operator,
    range: KeyRange,
    after: Option<Position>,
    mut within: Duration,
    is_caller_waiting: Awaited<'_>,
) -> Result<Stream, Failed> {
    let mut after = match after {
        Some(after) => after,
        None => wait(node.handle.watch(range.clone()))?.position(),
    };
    let watched = loop {
        // The last request does not wait. Only such a request fails at a client that reaches no
        // node.
        let span = within.min(CALLER_POLL_INTERVAL);
        let watched = wait(node.handle.with_timeout(span).watched(range.clone(), after))?;
        within -= span;
        match &watched {
            Watched::Updates { updates, position }
                if updates.is_empty() && !span.is_zero() && is_caller_waiting() =>
            {
                after = *position;
            }
            _ => break watched,
        }
    };
    Ok(match watched {
        Watched::Updates { updates, position } => {
            let pair = |update: Update| {
                text::json(&Pair::new(&update.key, update.value.as_deref(), update.revision, false))
            };
            let head = format!(r#"{{"position":"{position}","updates":["#);
            Stream::of_json(list(head, updates.into_iter().map(pair), "]}"))
        }
        Watched::Gap { view } => {
            let gap = format!(r#"{{"position":"{}","gap":true}}"#, view.position());
            Stream::of_json([gap].into_iter())
        }
    })
}
