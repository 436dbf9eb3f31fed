//! The arguments of the commands besides [`Request`](super::request::Request).

use super::text;

/// What is left of a line. Each method returns `None` if the line does not go on as it expects.
#[derive(Clone, Copy)]
pub(super) struct Words<'l>(&'l [u8]);

impl<'l> Words<'l> {
    pub(super) fn of(line: &'l [u8]) -> Words<'l> {
        Words(line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(line).trim_ascii())
    }

    /// Takes the next word, as it is.
    pub(super) fn word(&mut self) -> Option<&'l [u8]> {
        let end = self.0.iter().position(|byte| b" \t".contains(byte)).unwrap_or(self.0.len());
        let (word, rest) = self.0.split_at(end);
        self.0 = rest.trim_ascii_start();
        (!word.is_empty()).then_some(word)
    }

    /// Takes the next word if it is this one.
    pub(super) fn take(&mut self, expected: &str) -> bool {
        let mut rest = *self;
        let is_next = rest.word() == Some(expected.as_bytes());
        *self = if is_next { rest } else { *self };
        is_next
    }

    /// Takes a key: a word, or a JSON string as `state` prints it.
    pub(super) fn key(&mut self) -> Option<Vec<u8>> {
        if !self.0.starts_with(b"\"") {
            return self.word().map(Vec::from);
        }
        let mut strings = serde_json::Deserializer::from_slice(self.0).into_iter::<String>();
        let key = text::named(&strings.next()?.ok()?)?;
        let rest = &self.0[strings.byte_offset()..];
        self.0 = rest.trim_ascii_start();
        rest.first().is_none_or(u8::is_ascii_whitespace).then_some(key)
    }

    /// Takes the rest of the line as the name of a file.
    pub(super) fn file(&mut self) -> Option<String> {
        let file = str::from_utf8(std::mem::take(&mut self.0)).ok()?;
        (!file.is_empty()).then(|| file.to_owned())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the command if it was parsed from the whole line, and otherwise an error with its form.
    pub(super) fn finish<C>(self, command: Option<C>, form: &str) -> Result<Option<C>, String> {
        let wrong = || format!("the form of this command is `{form}`");
        command.filter(|_| self.is_empty()).map(Some).ok_or_else(wrong)
    }
}
