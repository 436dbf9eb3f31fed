//! The answers to commands about ranges of keys.

use std::time::Duration;

use diskeyval_proto::{Error, KeyRange, Position, Scan, Update, Watched};
use serde::Serialize;

use super::operate::{Awaited, Operate, json};
use super::response::{Response, write_list};
use super::{Piece, Stream, text};
use crate::disk::backup::{BackupError, save_chunks};

#[derive(Serialize)]
struct Pair {
    key: String,
    #[serde(flatten)]
    value: Shown,
    revision: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
enum Shown {
    /// `None` after a deletion.
    Value(Option<String>),
    ValueHex(String),
}

pub(super) fn scan(
    node: &dyn Operate,
    range: KeyRange,
    limit: Option<usize>,
    is_hex: bool,
) -> Result<String, Error> {
    #[derive(Serialize)]
    struct Page {
        revision: u64,
        pairs: Vec<Pair>,
        more: bool,
    }

    let scan = Scan::from(range);
    let scan = if let Some(limit) = limit { scan.limit(limit) } else { scan };
    let page = node.scan(scan)?;
    let pairs = page.pairs.iter().map(|(key, found)| Pair {
        key: text::name(key).into_owned(),
        value: match is_hex {
            true => Shown::ValueHex(hex::encode(&found.value)),
            false => Shown::Value(Some(text::name(&found.value).into_owned())),
        },
        revision: found.revision,
    });
    Ok(json(&Page { revision: page.revision, pairs: pairs.collect(), more: page.next.is_some() }))
}

pub(super) fn count(node: &dyn Operate, range: &KeyRange) -> Result<String, Error> {
    Ok(format!("count {}", node.scan(Scan::from(range.clone()).count_only())?.count))
}

/// The interval at which `changes` checks whether its caller is still connected.
const CALLER_POLL_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn changes(
    node: &dyn Operate,
    range: KeyRange,
    after: Option<Position>,
    mut within: Duration,
    is_caller_waiting: Awaited<'_>,
) -> Result<Response, Error> {
    let mut after = match after {
        Some(after) => after,
        None => node.position(&range)?,
    };
    let watched = loop {
        // The last request does not wait. Only such a request fails at a client that reaches no
        // node.
        let wait = within.min(CALLER_POLL_INTERVAL);
        let watched = node.watched(range.clone(), after, wait)?;
        within -= wait;
        match &watched {
            Watched::Updates { updates, position }
                if updates.is_empty() && !wait.is_zero() && is_caller_waiting() =>
            {
                after = *position;
            }
            _ => break watched,
        }
    };
    Ok(match watched {
        Watched::Updates { updates, position } => Response::lazy(move |f| {
            write!(f, r#"{{"position":"{position}","updates":"#)?;
            write_list(f, ["[", "]}"], updates.iter().map(update_line))
        }),
        Watched::Gap { view } => {
            format!(r#"{{"position":"{}","gap":true}}"#, view.position()).into()
        }
    })
}

/// Returns an update as a line of JSON.
pub fn update_line(update: &Update) -> String {
    json(&pair(update))
}

fn pair(update: &Update) -> Pair {
    let value = Shown::Value(update.value.as_ref().map(|value| text::name(value).into_owned()));
    Pair { key: text::name(&update.key).into_owned(), value, revision: update.revision }
}

/// Writes a backup to a file of the node's machine.
pub(super) fn backup(node: &dyn Operate, file: &str) -> String {
    /// The answer if there is no backup.
    struct Failed(String);

    impl From<BackupError> for Failed {
        fn from(error: BackupError) -> Failed {
            Failed(text::one_line(&format!("refused: {error}")))
        }
    }

    if file == "-" || file == "~" {
        return "refused: a node does not know what - or ~ mean: give a whole path, or use \
                `diskeyval ctl`"
            .into();
    }
    let (mut backup, mut answer) = (Stream::of_backup(node), String::new());
    let chunks = std::iter::from_fn(|| match backup.next_piece() {
        Piece::Chunk(bytes) => Some(Ok(bytes)),
        Piece::Answer(line) if line.starts_with("ok ") => {
            answer = line;
            None
        }
        Piece::Answer(line) => Some(Err(Failed(line))),
    });
    save_chunks(chunks, file).map_or_else(|Failed(line)| line, |()| answer)
}
