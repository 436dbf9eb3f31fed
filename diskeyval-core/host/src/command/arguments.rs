//! A row of the table with its arguments, each as the exact bytes that were meant.

use std::borrow::Cow;
use std::str::FromStr;
use std::time::Duration;

use diskeyval_proto::KeyRange;
use diskeyval_proto::internal::SmallSort;

use super::expiry;
use super::row::{Action, Kind, Row};
use super::table::TABLE;

/// A command, taken apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arguments {
    /// The command.
    pub row: &'static Row,
    /// The optional flags that were given, sorted.
    pub(super) flags: Vec<&'static str>,
    pub(super) values: Vec<Vec<u8>>,
}

/// Why something is no command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    /// What is wrong, and what to do.
    pub why: String,
    /// The command prints data, so its errors must not go to the same output.
    pub prints_data: bool,
}

impl From<String> for Mistake {
    fn from(why: String) -> Mistake {
        Mistake { why, prints_data: false }
    }
}

impl Row {
    pub(super) fn mistake(&self, why: String) -> Mistake {
        Mistake { why, prints_data: matches!(self.action, Action::Caller(_)) }
    }

    /// Returns the error for arguments that do not fit.
    pub(super) fn wrong_form(&self) -> String {
        let alike = TABLE
            .iter()
            .filter(|row| (row.name(), row.required_flag()) == (self.name(), self.required_flag()));
        let forms: Vec<String> = alike.map(|row| format!("`{}`", row.form)).collect();
        let takes_all = self.only_reads() && self.form.contains("PREFIX");
        let parts = [
            &forms.join(", or ")[..],
            if takes_all { "`\"\"` stands for all keys" } else { "" },
            self.notes,
        ];
        format!(
            "the form of this command is {}",
            parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("; ")
        )
    }
}

impl Arguments {
    /// Checks each value against the kind of its parameter.
    pub(super) fn new(
        row: &'static Row,
        mut flags: Vec<&'static str>,
        values: Vec<Vec<u8>>,
    ) -> Result<Arguments, Mistake> {
        flags.retain(|flag| Some(*flag) != row.required_flag());
        flags.small_sort();
        flags.dedup();
        let mut given = Arguments { row, flags, values };
        for ((kind, _), value) in
            row.parameters().zip(&mut given.values).filter(|((kind, _), _)| !kind.takes_any_bytes())
        {
            *value = value.trim_ascii().into();
            let why = match (kind, str::from_utf8(value)) {
                (_, Ok("")) => "an argument is empty: is a variable not set?".into(),
                (Kind::File, text) if text.is_err() || value.contains(&b'\n') => {
                    "the name of the file has to be one line of UTF-8".into()
                }
                (Kind::Number, text) if !text.is_ok_and(|text| text.parse::<u64>().is_ok()) => {
                    row.wrong_form()
                }
                _ => continue,
            };
            return Err(row.mistake(why));
        }
        Ok(given)
    }

    /// Returns each value with the kind of its parameter.
    pub(super) fn typed(&self) -> impl Iterator<Item = (Kind, &[u8])> {
        self.row.parameters().zip(&self.values).map(|((kind, _), value)| (kind, &value[..]))
    }

    /// Returns `true` if an optional flag was given.
    pub fn has(&self, flag: &str) -> bool {
        self.flags.contains(&flag)
    }

    /// Returns an argument. One that was left out is empty.
    pub fn bytes(&self, place: usize) -> Vec<u8> {
        self.values.get(place).cloned().unwrap_or_default()
    }

    pub(super) fn text(&self, place: usize) -> Option<Cow<'_, str>> {
        Some(String::from_utf8_lossy(self.values.get(place)?))
    }

    /// Returns a path. One that was left out is `-`.
    pub(super) fn file(&self, place: usize) -> String {
        self.text(place).unwrap_or("-".into()).into_owned()
    }

    /// Returns the keys that begin with the first argument.
    pub(super) fn prefix(&self) -> KeyRange {
        KeyRange::prefix(self.bytes(0))
    }

    /// Returns an argument of [`Kind::Number`], if it was given.
    pub(super) fn number<T: FromStr>(&self, place: usize) -> Option<T> {
        self.text(place)?.parse().ok()
    }

    pub(super) fn parsed<T: FromStr>(&self, place: usize) -> Result<T, String> {
        self.number(place).ok_or_else(|| self.row.wrong_form())
    }

    pub(super) fn ttl(&self, place: usize) -> Result<Duration, String> {
        expiry::seconds(&self.bytes(place))
    }
}
