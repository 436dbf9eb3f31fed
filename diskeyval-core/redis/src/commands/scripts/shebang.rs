//! The first line of a script of Redis 7: `#!lua flags=no-writes`.

use alloc::format;
use alloc::string::String;

use crate::protocol::Failure;

/// These flags allow what a script may do anyway, or what the cluster refuses with `OOM` or
/// `TRYAGAIN` whatever a script says.
const OTHER_FLAGS: [&str; 4] = ["allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

pub(super) struct Source<'s> {
    /// The Lua code. It begins with the end of the first line, so that errors name the right lines.
    pub(super) body: &'s [u8],
    /// What the first line declares, if there is one.
    pub(super) may_write: Option<bool>,
}

impl Source<'_> {
    pub(super) fn parse(text: &[u8]) -> Result<Source<'_>, Failure> {
        if !text.starts_with(b"#!") {
            return Ok(Source { body: text, may_write: None });
        }
        let (line, body) = text.split_at(
            text.iter().position(|byte| *byte == b'\n').ok_or("ERR Invalid script shebang")?,
        );
        let line = String::from_utf8_lossy(line);
        let mut words = line.split_whitespace();
        if let Some(engine) = words.next().filter(|engine| *engine != "#!lua") {
            return Err(format!("ERR Unexpected engine in script shebang: {engine:.128}").into());
        }
        let mut may_write = true;
        for option in words {
            let flags = option
                .strip_prefix("flags=")
                .ok_or_else(|| format!("ERR Unknown lua shebang option: {option:.128}"))?;
            for flag in flags.split(',').filter(|_| !flags.is_empty()) {
                match flag {
                    "no-writes" => may_write = false,
                    _ if OTHER_FLAGS.contains(&flag) => {}
                    _ => {
                        return Err(
                            format!("ERR Unexpected flag in script shebang: {flag:.128}").into()
                        );
                    }
                }
            }
        }
        Ok(Source { body, may_write: Some(may_write) })
    }
}
