//! The functions of `string` that search. `sandbox.lua` builds `gmatch` and `gsub` on them.

use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use mlua::{Lua, LuaString, MultiValue, Result, Value};

use super::meter::{PORTION, metered};
use super::pattern::{Capture, Search, Syntax};

/// Returns the offset of a position that counts from 1, or from the end if it is negative.
fn offset(position: Option<isize>, text: &[u8]) -> usize {
    match position.unwrap_or(1) {
        position @ ..0 => text.len().saturating_add_signed(position),
        position => position.unsigned_abs().saturating_sub(1).min(text.len()),
    }
}

/// Adds the first and the last position of the present match.
fn push_positions(search: &Search<'_, '_>, to: &mut Vec<Value>) -> Result<()> {
    let lua = search.meter.lua;
    to.extend([lua.pack(search.found.start + 1)?, lua.pack(search.found.end)?]);
    Ok(())
}

/// Adds the first captures of the present match.
fn push_captures(search: &mut Search<'_, '_>, count: usize, to: &mut Vec<Value>) -> Result<()> {
    for number in 0..count {
        to.push(match search.capture(number)? {
            Capture::Position(position) => search.meter.lua.pack(position)?,
            Capture::Text(text) => Value::String(search.meter.string(text)?),
        });
    }
    Ok(())
}

/// Carries out `string.find`.
pub(super) fn find(
    lua: &Lua,
    (text, pattern, from, is_plain): (LuaString, LuaString, Option<isize>, bool),
) -> Result<MultiValue> {
    let syntax = if is_plain { Syntax::Plain } else { Syntax::Anchors };
    first_match(lua, (text, pattern, from), syntax, |search, values| {
        push_positions(search, values)?;
        push_captures(search, search.captures(), values)
    })
}

/// Carries out `string.match`.
pub(super) fn capture(
    lua: &Lua,
    arguments: (LuaString, LuaString, Option<isize>),
) -> Result<MultiValue> {
    first_match(lua, arguments, Syntax::Anchors, |search, values| {
        push_captures(search, search.captures().max(1), values)
    })
}

/// Returns the values that `describe` adds for the first match, or nil.
fn first_match(
    lua: &Lua,
    (text, pattern, from): (LuaString, LuaString, Option<isize>),
    syntax: Syntax,
    describe: impl FnOnce(&mut Search<'_, '_>, &mut Vec<Value>) -> Result<()>,
) -> Result<MultiValue> {
    let (text, pattern) = (&text.as_bytes()[..], &pattern.as_bytes()[..]);
    metered(lua, |meter| {
        let mut search = Search::new(meter, text, offset(from, text), pattern, syntax)?;
        let mut values = Vec::new();
        match search.advance(usize::MAX)? {
            true => describe(&mut search, &mut values)?,
            false => values.push(Value::Nil),
        }
        Ok(values.into())
    })
}

/// Returns the next match, and those that a few more steps find: a call from Lua costs more than a
/// short match.
///
/// The values are the offset to go on from, if any, and the number of values of each match. Those
/// are its first and its last position, and what `string.match` returns.
pub(super) fn next_matches(
    lua: &Lua,
    (text, pattern, from, may_anchor): (LuaString, LuaString, usize, bool),
) -> Result<MultiValue> {
    let (text, pattern) = (&text.as_bytes()[..], &pattern.as_bytes()[..]);
    metered(lua, |meter| {
        let syntax = if may_anchor { Syntax::Anchors } else { Syntax::NoAnchor };
        let mut search = Search::new(meter, text, from, pattern, syntax)?;
        let captures = search.captures().max(1);
        let (mut values, mut max_steps) = (vec![Value::Nil, lua.pack(2 + captures)?], usize::MAX);
        while search.advance(max_steps)? {
            max_steps = max_steps.min(search.meter.steps() + PORTION);
            push_positions(&search, &mut values)?;
            push_captures(&mut search, captures, &mut values)?;
        }
        values[0] = lua.pack(search.next_start())?;
        Ok(values.into())
    })
}

/// Carries out `string.gsub` with a template, in which `%0` to `%9` stand for the match and its
/// captures.
pub(super) fn replace(
    lua: &Lua,
    (text, pattern, template, most): (LuaString, LuaString, LuaString, usize),
) -> Result<(LuaString, usize)> {
    let (text, pattern, template) =
        (&text.as_bytes()[..], &pattern.as_bytes()[..], &template.as_bytes()[..]);
    metered(lua, |meter| {
        let mut search = Search::new(meter, text, 0, pattern, Syntax::Anchors)?;
        let (mut replaced, mut copied, mut count) = (Vec::new(), 0, 0);
        while count < most && search.advance(usize::MAX)? {
            let before = &text[copied..search.found.start];
            append(&mut search, before, &mut replaced)?;
            expand(&mut search, text, template, &mut replaced)?;
            (copied, count) = (search.found.end, count + 1);
        }
        append(&mut search, &text[copied..], &mut replaced)?;
        Ok((meter.string(&replaced)?, count))
    })
}

fn append(search: &mut Search<'_, '_>, part: &[u8], to: &mut Vec<u8>) -> Result<()> {
    search.meter.grow_string(part.len(), to.len() + part.len())?;
    to.extend_from_slice(part);
    Ok(())
}

/// Appends a template for the present match.
fn expand(
    search: &mut Search<'_, '_>,
    text: &[u8],
    mut template: &[u8],
    to: &mut Vec<u8>,
) -> Result<()> {
    while let Some(at) = template.iter().position(|byte| *byte == b'%') {
        append(search, &template[..at], to)?;
        // After a last `%`, Lua reads the zero that ends the string.
        match template.get(at + 1).copied().unwrap_or(0) {
            b'0' => append(search, &text[search.found.clone()], to)?,
            digit @ b'1'..=b'9' => match search.capture(usize::from(digit - b'1'))? {
                Capture::Position(position) => append(search, position.to_string().as_bytes(), to)?,
                Capture::Text(text) => append(search, text, to)?,
            },
            other => append(search, &[other], to)?,
        }
        template = template.get(at + 2..).unwrap_or_default();
    }
    append(search, template, to)
}

#[cfg(test)]
mod tests {
    use alloc::string::String;

    use mlua::Function;
    use proptest::prelude::*;
    use proptest::{collection, sample};

    use super::super::sandbox::{Commands, Sandbox, ScriptOutcome};
    use super::super::{Budget, Limits, values};
    use super::*;
    use crate::protocol::{Outcome, Version};

    struct NoCommands;

    impl Commands for NoCommands {
        fn call(&mut self, words: &[bytes::Bytes]) -> Outcome {
            self.is_allowed(words)
        }

        fn is_allowed(&self, _: &[bytes::Bytes]) -> Outcome {
            Err("ERR there are none".into())
        }
    }

    const PARTS: &[&str] = &[
        "a", "b", "1", ".", "%a", "%D", "%s", "%(", "[ab]", "[^a-b]", "[]%d-]", "*", "+", "-", "?",
        "^", "$", "()", "(a*)", "(.-)", "((.)b?)", "(.)%1", "%b()", "%f[%w]",
    ];

    const SCRIPT: &str = "local text, pattern, from, all = ARGV[1], ARGV[2], ARGV[3], {}
        for one, two in text:gmatch(pattern) do all[#all + 1] = {one, two} end
        return {all, {text:find(pattern, from)}, {text:find(pattern, from, true)},
            {text:match(pattern, from)}, {text:gsub(pattern, '<%0%1%%>')},
            {text:gsub(pattern, {a = 1}, 2)}, {text:gsub(pattern, string.upper)},
            {text:gsub(pattern, 7, from / 2)},
            {text:gsub(pattern, 'a%')}, {text:gsub('[', '', 0)}}";

    fn compare_with_lua(text: String, pattern: String, from: i32) {
        let words = [text, pattern, from.to_string()];
        let lua = Lua::new();
        lua.globals().set("ARGV", words.clone()).expect("memory");
        let theirs: Function = lua.load(SCRIPT).into_function().expect("it compiles");
        let expected =
            values::reply(&lua, &theirs.call(()).expect("a valid pattern"), Version::Two, 0)
                .expect("a reply");
        let mut sandbox = Sandbox::new().expect("it starts");
        let ours = sandbox.compile("", SCRIPT.as_bytes()).expect("it compiles");
        match sandbox.run(
            &ours,
            (&[], &words.map(Into::into)),
            (Budget::new(Limits::LONG, None), 1),
            &mut NoCommands,
        ) {
            ScriptOutcome::Returned(found) => assert_eq!(found, expected),
            ScriptOutcome::Failed(why) => panic!("{why}"),
            ScriptOutcome::Exceeded(limit) => panic!("{limit}"),
        }
    }

    #[test]
    fn a_search_goes_on_where_its_last_portion_has_ended() {
        let text =
            ["ab 1 (b) ".repeat(200), " ".repeat(3 * PORTION), "b".repeat(3 * PORTION), "a".into()]
                .concat();
        for pattern in ["", "a", "^a", "%a+", "b*", "()(%d?) ", "%b()", "a$"] {
            compare_with_lua(text.clone(), pattern.into(), 1900);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(1000))]

        #[test]
        fn patterns_match_as_in_lua(
            text in "[ab1 ()]{0,8}",
            parts in collection::vec(sample::select(PARTS), 0..5),
            from in -4..10,
        ) {
            compare_with_lua(text, parts.concat(), from);
        }
    }
}
