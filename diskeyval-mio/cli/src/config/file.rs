//! Reads the options of a node from a JSON file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use diskeyval_host::{describe_lookalike, read_text};
use diskeyval_mio::{Config, Discovery};
use jsonc_parser::common::Ranged;
use jsonc_parser::errors::{ParseError, ParseErrorKind};
use jsonc_parser::{CollectOptions, ParseOptions, ParseStringErrorKind, ast};
use serde_json::{Map, Value};
use serde_path_to_error::Segment;

use crate::exit::Failure;
use crate::paths;

/// JSON with comments and trailing commas. The parser's default is JSON5, which drops the
/// backslashes of a path in silence. Each field is named, so that a new one needs a decision.
const SYNTAX: ParseOptions = ParseOptions {
    allow_comments: true,
    allow_trailing_commas: true,
    allow_bare_decimal_point_numbers: false,
    allow_extended_string_escapes: false,
    allow_hexadecimal_numbers: false,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_non_finite_numbers: false,
    allow_single_quoted_strings: false,
    allow_unary_plus_numbers: false,
};

pub(super) fn from_file(path: &Path, id: Option<&str>) -> Result<Config, Failure> {
    let bad = |why: &dyn std::fmt::Display| Failure::input(format!("{}: {why}", path.display()));
    let text = read_text(path).map_err(|error| {
        Failure::input(format!("cannot read --config {}: {error}", path.display()))
    })?;
    if text.trim().is_empty() {
        return Err(bad(&"the file is empty: write a JSON object with options into it"));
    }
    let mut options: Map<String, Value> = jsonc_parser::parse_to_serde_value(&text, &SYNTAX)
        .map_err(|error| bad(&describe(&error, &text)))?;
    let tree = jsonc_parser::parse_to_ast(&text, &CollectOptions::default(), &SYNTAX);
    if let Some((name, [first, second])) = tree.ok().and_then(|tree| repeated(&tree.value?, &text))
    {
        return Err(bad(&format!(
            "{name} is given twice, in lines {first} and {second}: only one would count, so join \
             them"
        )));
    }
    // An id in the file takes precedence over a drawn one.
    if let Some(id) = id.filter(|id| *id != Discovery::DRAWN_ID || !options.contains_key("nodeId"))
    {
        options.insert("nodeId".to_owned(), id.into());
    }
    let has = |name: &str| options.get(name).is_some_and(|value| !value.is_null());
    let (has_host, has_port) = (has("host"), has("port"));
    let is_alone = options.get("alone").is_some_and(|value| *value == true || *value == "true");
    // Such a file stands for `--alone` or `--discover`. One with an id keeps the defaults that it
    // has always had.
    let acts_as_flag = !has("nodeId") && (is_alone || has("discovery"));
    if acts_as_flag {
        options.insert("nodeId".to_owned(), Discovery::DRAWN_ID.into());
    }
    let mut config = typed(Value::Object(options)).map_err(|error| bad(&error))?;
    if acts_as_flag
        && let Some(name) = config.discovery.as_ref().and_then(|discovery| discovery.names.first())
    {
        if !has_port {
            config.port = name.port();
        }
        if !has_host {
            config.host = "::".to_owned();
        }
    }
    paths::expand_all(&mut config).map_err(|error| bad(&error))?;
    Ok(config)
}

/// Adds the cause to an error of the parser, where that is hard to see.
fn describe(error: &ParseError, text: &str) -> String {
    use ParseStringErrorKind::{
        ExpectedFourHexDigits, ExpectedTwoHexDigits, InvalidEscape,
        InvalidEscapeInDoubleQuoteString,
    };
    let first = text.get(error.range().start..).and_then(|rest| rest.chars().next());
    match error.kind() {
        ParseErrorKind::String(
            InvalidEscape
            | InvalidEscapeInDoubleQuoteString
            | ExpectedFourHexDigits
            | ExpectedTwoHexDigits,
        ) => format!(
            "{error}: write each backslash twice, or `/` in a path. Version 0.2.0 dropped such \
             backslashes, so if a node has run with this file, its data may be under the name \
             without them: then give that name"
        ),
        _ if let Some(what) = first.and_then(describe_lookalike) => {
            format!("{error}: there is {what}")
        }
        _ => error.to_string(),
    }
}

/// Returns the first option that is given with two different values, and the numbers of their
/// lines.
fn repeated(value: &ast::Value<'_>, text: &str) -> Option<(String, [usize; 2])> {
    let options = match value {
        ast::Value::Object(object) => &object.properties,
        ast::Value::Array(list) => {
            return list.elements.iter().find_map(|item| repeated(item, text));
        }
        _ => return None,
    };
    let line =
        |option: &ast::ObjectProp<'_>| text[..option.range().start].matches('\n').count() + 1;
    let mut seen = BTreeMap::new();
    options.iter().find_map(|option| {
        let name = option.name.as_str();
        match seen.insert(name, option) {
            Some(first) if first.value.text(text) != option.value.text(text) => {
                Some((name.to_owned(), [line(first), line(option)]))
            }
            _ => repeated(&option.value, text)
                .map(|(inner, lines)| (format!("{name}.{inner}"), lines)),
        }
    })
}

/// Says in the terms of JSON what the parser says in those of Rust.
fn in_plain_words(error: String) -> String {
    let terms = [
        ("u8", "a whole number from 0 to 255"),
        ("u16", "a whole number from 0 to 65535"),
        ("u32", "a whole number, 0 or more"),
        ("u64", "a whole number, 0 or more"),
        ("usize", "a whole number, 0 or more"),
        ("a sequence", "a list in [ ]"),
        ("a boolean", "true or false"),
    ];
    let error =
        error.replace("type: map,", "type: object,").replace("type: sequence,", "type: list,");
    let error = error
        .replace("type: floating point", "type: number")
        .replace("type: unit value", "type: null");
    let plain = |(term, words): &(&str, &str)| {
        Some(format!("{}expected {words}", error.strip_suffix(term)?.strip_suffix("expected ")?))
    };
    terms.iter().find_map(plain).unwrap_or(error)
}

/// Reads the options. People also write numbers in quotes or as `300.0`, and texts that are numbers
/// without quotes.
fn typed(mut options: Value) -> Result<Config, String> {
    let mut changed = BTreeSet::new();
    loop {
        let error = match serde_path_to_error::deserialize(&options) {
            Ok(config) => return Ok(config),
            Err(error) => error,
        };
        let place = error.path().iter().try_fold(&mut options, |value, segment| match segment {
            Segment::Seq { index } => value.get_mut(index),
            Segment::Map { key } => value.get_mut(key),
            Segment::Enum { .. } | Segment::Unknown => None,
        });
        match place.and_then(|value| Some((of_other_type(value)?, value))) {
            Some((other, value)) if changed.insert(error.path().to_string()) => *value = other,
            // The message of the parser would quote the secret.
            _ if error.path().to_string().starts_with("secret") => {
                return Err(r#"secret: give {"file": FILE}, or {"text": SECRET}"#.to_owned());
            }
            _ => return Err(in_plain_words(error.to_string())),
        }
    }
}

/// Returns the same value as it is written for an option of another type.
fn of_other_type(value: &Value) -> Option<Value> {
    match value {
        Value::String(text) => match serde_json::from_str(text.trim()).ok()? {
            number @ Value::Number(_) => Some(whole(&number).unwrap_or(number)),
            other @ Value::Bool(_) => Some(other),
            _ => None,
        },
        Value::Number(number) => whole(value).or_else(|| Some(number.to_string().into())),
        _ => None,
    }
}

/// Returns a number such as `300.0` without its fraction.
fn whole(value: &Value) -> Option<Value> {
    let number = value.as_f64().filter(|_| !value.is_u64() && !value.is_i64())?;
    format!("{number:.0}").parse::<u64>().ok().filter(|_| number.fract() == 0.0).map(Value::from)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn config(text: &str) -> Result<Config, String> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, text).expect("a file");
        from_file(file.path(), None).map_err(|failure| format!("{failure:?}"))
    }

    #[test]
    fn a_backslash_never_vanishes() {
        let dir = |written: &str| {
            let text = format!(r#"{{"alone": true, "persistence": {{"dir": "{written}"}}}}"#);
            config(&text).map(|config| config.persistence.expect("a directory").dir)
        };
        assert_eq!(dir(r"store\\kv\/\u00e4").as_deref(), Ok("store\\kv/\u{e4}"));
        for written in [r"hidden\kv", r"hidden\var", r"hidden\x64", r"hidden\users", "hidden\\\n"] {
            let error = dir(written).expect_err(written);
            assert!(error.contains("twice") && error.contains("name without them"), "{error}");
            assert!(!error.contains("hidden"), "{error}");
        }
    }

    #[test]
    fn only_comments_and_trailing_commas_extend_json() {
        let with = |option: &str| config(&format!(r#"{{"nodeId": "a", {option}}}"#));
        assert_eq!(with("/* a */ \"port\": 80, // b\n").map(|read| read.port), Ok(80));
        for option in [
            "port: 80",
            "'port': 80",
            r#""host": 'h'"#,
            r#""port": 0x50"#,
            r#""port": +80"#,
            r#""port": 80."#,
            r#""host": NaN"#,
            r#""port": 80 "host": "h""#,
        ] {
            assert!(with(option).is_err_and(|error| error.contains("line 1")), "{option}");
        }
    }

    #[test]
    fn options_are_read_as_people_write_them() {
        let text = "// the first node\n{\"nodeId\": 1, \"port\": \"8051\", \"electionTimeoutMs\": \
                    500.0,\n\"peers\": [{\"nodeId\": \"2\", \"host\": \"h\", \"port\": \
                    \"8052.0\"},], /* more */}";
        let read = config(text).expect("all of it is clear");
        assert_eq!((read.node_id.as_str(), read.port), ("1", 8051));
        assert_eq!((read.election_timeout, read.peers[0].port), (Duration::from_millis(500), 8052));
        for (text, said) in [
            ("", "the file is empty"),
            (
                "{\"nodeId\": \"a\",\n\"port\": 1,\n\"port\": 2}",
                "port is given twice, in lines 2 and 3",
            ),
            (
                "{\"nodeId\": \"a\", \"redis\": {\"password\": \"x\", \"password\": null}}",
                "redis.password is given twice",
            ),
            (
                "{\"nodeId\": \"a\", \"peers\": [{\"port\": 1, \"port\": 2}]}",
                "peers.port is given twice",
            ),
            ("{\"nodeId\": \"a\", \"secret\": \"hidden\"}", "secret: give {"),
            ("{\n\u{200b}\"nodeId\": \"a\"}", "line 2 column 1: there is an invisible character"),
            (
                "{\u{201c}nodeId\u{201d}: \"a\"}",
                "line 1 column 2: there is a typographic quotation mark",
            ),
            ("{\"nodeId\": \"a\", \"port\": \"x\"}", "port: invalid type"),
            ("{\"nodeId\": \"a\", \"port\": \"99999\"}", "port: invalid value"),
            ("{\"nodeId\": \"a\", \"heartbeatMs\": 50.5}", "heartbeatMs: invalid type"),
        ] {
            let error = config(text).expect_err(text);
            assert!(error.contains(said), "{text}: {error}");
        }
    }

    #[test]
    fn no_error_names_a_type_of_rust() {
        let full = r#"{"nodeId": "a", "peers": [{"nodeId": "b", "host": "h", "port": 1}],
            "persistence": {"dir": "d"},
            "clients": [{"name": "c"}], "tlsFiles": {"cert": "c", "key": "k", "ca": "a"},
            "discovery": {"names": ["h:1"]},
            "redis": {"listen": "h:1", "tls": {}}, "secret": {"file": "f"},
            "maxClockDriftPermille": 1, "leaderPriority": 1}"#;
        let full = serde_json::to_value(
            typed(serde_json::from_str(full).expect("JSON")).expect("options"),
        )
        .expect("JSON");
        let (mut places, mut refused) = (vec![String::new()], 0);
        while let Some(place) = places.pop() {
            match full.pointer(&place).expect("a place") {
                Value::Object(inner) => {
                    places.extend(inner.keys().map(|name| format!("{place}/{name}")))
                }
                Value::Array(inner) => {
                    places.extend((0..inner.len()).map(|number| format!("{place}/{number}")))
                }
                _ => {}
            }
            for wrong in ["true", "-1", "0.5", "\"x y\"", "[]", "[true]", "{}", "null"] {
                let mut options = full.clone();
                *options.pointer_mut(&place).expect("a place") =
                    serde_json::from_str(wrong).expect("JSON");
                let Err(error) = typed(options) else { continue };
                let terms = [
                    "struct", "enum", "variant", "sequence", "map", "unit", "u8", "u16", "u32",
                    "u64", "usize", "f64",
                ];
                assert!(
                    !error.split([' ', ',']).any(|word| terms.contains(&word)),
                    "{place} = {wrong}: {error}"
                );
                refused += 1;
            }
        }
        assert!(refused > 200, "{refused}");
    }
}
