//! `scan`, `range` and `get --json`: keys with their values, page by page.

use diskeyval_host::command::{
    Answer, Cause, Command, Listing, Page, Pair, Reply, Span, export_field, export_fields, text,
};
use diskeyval_mio::Bytes;

use super::output::{conclude, report};
use super::place::unreadable;
use super::{Target, print_part};
use crate::exit::Failure;
use crate::log;
use crate::table::cut_table;
use crate::terminal::{self, Style};

/// Prints all keys of a listing.
pub(super) fn all(target: &mut dyn Target, listing: &Listing) -> Result<(), Failure> {
    let style = terminal::style();
    let is_table = style != Style::Json && terminal::is_pretty();
    let (mut pages, mut count, mut has_more) = (0, 0, false);
    let answer = read(target, listing, style == Style::Json, |page| {
        let pairs = page.pairs.iter();
        let text = match style {
            _ if is_table && page.pairs.is_empty() => String::new(),
            _ if is_table => {
                let row = |pair: &Pair| {
                    [
                        pair.key.clone(),
                        pair.revision.to_string(),
                        pair.shown_value().unwrap_or_default().into(),
                    ]
                };
                cut_table(["KEY", "REVISION", "VALUE"], pairs.map(row))
            }
            Style::Json => pairs.map(|pair| as_json(pair, listing.is_hex)).collect(),
            Style::Data => pairs.map(|pair| as_line(pair, listing.is_hex)).collect(),
            Style::Lines => {
                let head =
                    (pages == 0).then(|| format!(r#"{{"revision":{},"pairs":["#, page.revision));
                let comma = if count > 0 && !page.pairs.is_empty() { "," } else { "" };
                format!(
                    "{}{comma}{}",
                    head.unwrap_or_default(),
                    Vec::from_iter(pairs.map(text::json)).join(",")
                )
            }
        };
        (pages, count, has_more) = (pages + 1, count + page.pairs.len(), page.more);
        print_part(text.as_bytes())
    })?;
    match answer {
        Err(failed) if pages == 0 => return Err(report(&failed)),
        // The line stays open, so that no reader takes it for whole.
        Err(failed) => return Err(Failure::of(&failed)),
        Ok(_) => {}
    }
    if let (0, Span::Prefix(prefix)) = (count, &listing.span) {
        note_pattern(prefix);
    }
    print_part(match (is_table, style) {
        (true, _) if count == 0 => b"no keys\n",
        (true, _) if has_more => b"There are more.\n",
        (false, Style::Lines) if has_more => b"],\"more\":true}\n",
        (false, Style::Lines) => b"],\"more\":false}\n",
        _ => b"",
    })
}

/// Prints one key as JSON.
pub(super) fn one(target: &mut dyn Target, key: &Bytes) -> Result<(), Failure> {
    let span = Span::Between(key.clone(), [key, &b"\0"[..]].concat().into());
    let mut line = None;
    let answer = read(target, &Listing { span, limit: None, is_hex: false }, true, |page| {
        line = page.pairs.first().map(|pair| as_json(pair, false));
        Ok(())
    })?;
    match (answer, line) {
        (Ok(_), Some(line)) => print_part(line.as_bytes()),
        (answer, _) => conclude(answer.map(|_| Reply::Absent), false),
    }
}

/// Says why a prefix that looks like a pattern has found nothing.
pub(super) fn note_pattern(prefix: &[u8]) {
    if prefix.contains(&b'*') {
        log::notice("no key begins with this prefix, and it is no pattern: leave out the `*`");
    } else if prefix == b"0" {
        log::notice("no key begins with 0, which is a prefix and no cursor: leave it out");
    }
}

/// Returns a key as an export has it, and its revision.
fn as_json(pair: &Pair, is_hex: bool) -> String {
    let (key, value) = (pair.key_bytes(), pair.value_bytes().unwrap_or_default());
    let fields = export_fields(
        &key,
        (&value, is_hex),
        pair.seconds.map(|seconds| (seconds, pair.expires_at)),
    );
    format!("{{{fields},\"revision\":{}}}\n", pair.revision)
}

/// Returns the lines of `keys` as JSON. A chunk of those has only whole lines.
pub(super) fn keys_as_json(lines: &[u8]) -> String {
    let object = |line: &str| {
        format!("{{{}}}\n", export_field("key", &text::unescape(line).unwrap_or_default(), false))
    };
    String::from_utf8_lossy(lines).split_terminator('\n').map(object).collect()
}

/// Returns key and value with a tab between them, both escaped.
fn as_line(pair: &Pair, is_hex: bool) -> String {
    let value = match is_hex {
        true => pair.shown_value().unwrap_or_default().into(),
        false => text::escape(&pair.value_bytes().unwrap_or_default()),
    };
    format!("{}\t{value}\n", text::escape(&pair.key_bytes()))
}

/// Passes on each page of a listing.
fn read(
    target: &mut dyn Target,
    listing: &Listing,
    has_ttls: bool,
    mut each: impl FnMut(Page) -> Result<(), Failure>,
) -> Result<Answer, Failure> {
    let mut line = Vec::new();
    let answer =
        target.stream(&Command::Pages { listing: listing.clone(), has_ttls }, |chunk| {
            for part in chunk.split_inclusive(|byte| *byte == b'\n') {
                line.extend_from_slice(part);
                if line.ends_with(b"\n") {
                    let page = serde_json::from_slice(&std::mem::take(&mut line));
                    each(page.map_err(|_| Failure::of(&unreadable()))?)?;
                }
            }
            Ok(())
        })?;
    if !answer.as_ref().is_err_and(|failed| failed.cause == Cause::Lacking) {
        return Ok(answer);
    }
    if has_ttls {
        log::warning("the node runs 0.2.0, so the keys are listed without their TTLs");
    }
    read_at_previous_release(target, listing.clone(), each)
}

/// A node of 0.2.0 answers with one page. Each is of a revision of its own.
fn read_at_previous_release(
    target: &mut dyn Target,
    mut listing: Listing,
    mut each: impl FnMut(Page) -> Result<(), Failure>,
) -> Result<Answer, Failure> {
    // `range` needs an end.
    let end = listing.span.range().end().cloned().unwrap_or(Bytes::from_static(&[u8::MAX; 32]));
    loop {
        let page: Page = match target.json(&Command::Page(listing.clone()))? {
            Ok(page) => page,
            Err(failed) => return Ok(Err(failed)),
        };
        listing.limit = listing.limit.map(|limit| limit - page.pairs.len());
        let last = page.pairs.last().filter(|_| page.more && listing.limit != Some(0));
        let next = last.map(|last| [&last.key_bytes()[..], b"\0"].concat());
        each(page)?;
        let Some(next) = next else { return Ok(Ok(Reply::Done)) };
        listing.span = Span::Between(next.into(), end.clone());
    }
}
