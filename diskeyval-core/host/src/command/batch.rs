//! The commands `add K BY` and `batch JSON`, and their answers.

use std::fmt;
use std::time::Duration;

use diskeyval_proto::internal::{Action, BatchExt, OpExt, prefix_of_appended};
use diskeyval_proto::{Batch, BatchResult, Error, Expect, KeyRange, Op, OpResult};
use serde::de::{Deserializer, MapAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::operate::{Operate, json};
use super::{Shallow, expiry, text};
use crate::api::handle::key_in_the_way;
use crate::api::results::Added;

/// The form of the command, with an example of each operation.
pub(super) const FORM: &str = concat!(
    r#"batch [{"check":"K","revision":N},{"set":"K","value":"V","seconds":N},{"add":"K","by":N},"#,
    r#"{"delete":"K"},{"check_count":"PREFIX","max":N},{"append":"PREFIX","value":"V"}]"#
);

/// The fields that name a key. With `Hex` after its name, each takes hexadecimal digits.
const KEY_FIELDS: [&str; 6] = ["check", "set", "add", "delete", "check_count", "append"];

/// Parses the operations of a batch.
pub(super) fn parse(text: &[u8]) -> Result<Batch, String> {
    let mut ops = Vec::new();
    for (number, given) in (1..).zip(split(text)?) {
        let wrong = |why| format!("operation {number}: {why}; {}", form());
        let Object { fields, repeated } = object(given).map_err(wrong)?;
        if let Some(name) = repeated {
            return Err(format!(
                "operation {number}: `{name}` is given twice: make an operation of each"
            ));
        }
        ops.push(operation(Fields(fields)).map_err(wrong)?);
    }
    Ok(ops.into())
}

/// Returns the text of each operation.
fn split(text: &[u8]) -> Result<Vec<&RawValue>, String> {
    serde_json::from_slice(text).map_err(|error| {
        if error.is_data() { form() } else { format!("not JSON: {error}; {}", form()) }
    })
}

fn object(given: &RawValue) -> Result<Object, String> {
    serde_json::from_str(given.get()).map_err(|error| {
        if error.is_data() { "it is no object".into() } else { format!("not JSON: {error}") }
    })
}

fn form() -> String {
    format!("the form is `{FORM}`, and a check takes `revision`, `value` or `absent`")
}

/// Refuses a text with `\x`. `ctl` means other bytes by it, but in the JSON of a user it can be a
/// part of a path or a script.
pub(super) fn refuse_escapes(text: &[u8]) -> Result<(), String> {
    if !text.contains(&b'\\') {
        return Ok(());
    }
    for (number, fields) in (1..).zip(objects(text)) {
        let mut texts = ["value"].into_iter().chain(KEY_FIELDS);
        if let Some(name) = texts
            .find(|name| fields.get(*name).and_then(Value::as_str).is_some_and(text::has_escape))
        {
            return Err(format!("operation {number}: {}", ambiguous(name)));
        }
    }
    Ok(())
}

fn ambiguous(name: &str) -> String {
    let other = if name == "value" { "hex".into() } else { format!("{name}Hex") };
    format!(
        "`{name}` has `\\x`, which may be text or an escape: give the bytes as `{other}`, with \
         two hexadecimal digits each"
    )
}

/// Returns the operations of a batch, up to where [`parse`] has to say what is wrong.
fn objects(text: &[u8]) -> impl Iterator<Item = serde_json::Map<String, Value>> {
    split(text).unwrap_or_default().into_iter().map_while(|given| Some(object(given).ok()?.fields))
}

/// A JSON object without the content of its lists and objects.
#[derive(Default)]
struct Object {
    fields: serde_json::Map<String, Value>,
    /// A name that it has twice.
    repeated: Option<String>,
}

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Object, D::Error> {
        from.deserialize_map(Object::default())
    }
}

impl<'de> Visitor<'de> for Object {
    type Value = Object;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut fields: A) -> Result<Object, A::Error> {
        while let Some((name, Shallow(value))) = fields.next_entry::<String, _>()? {
            if self.fields.contains_key(&name) {
                self.repeated = Some(name);
            } else {
                self.fields.insert(name, value);
            }
        }
        Ok(self)
    }
}

/// The fields of a JSON object that have not been read yet.
struct Fields(serde_json::Map<String, Value>);

impl Fields {
    fn text(&mut self, name: &str) -> Result<Option<Vec<u8>>, String> {
        match self.0.remove(name) {
            None => Ok(None),
            Some(Value::String(given)) => {
                text::printed(&given).map(Some).ok_or_else(|| ambiguous(name))
            }
            Some(_) => Err(format!("`{name}` takes a text in quotation marks")),
        }
    }

    /// Returns the bytes of a field, or of the other one that has them as digits.
    fn bytes(&mut self, name: &str, hex: &str) -> Result<Option<Vec<u8>>, String> {
        match (self.text(name)?, self.0.remove(hex)) {
            (given, None) => Ok(given),
            (None, Some(digits)) => {
                match digits.as_str().and_then(|digits| hex::decode(digits).ok()) {
                    None => Err(format!("`{hex}` takes two hexadecimal digits for each byte")),
                    bytes => Ok(bytes),
                }
            }
            (Some(_), Some(_)) => Err(format!("`{hex}` takes the place of `{name}`")),
        }
    }

    fn number<T>(
        &mut self,
        name: &str,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<Option<T>, String> {
        let Some(given) = self.0.remove(name) else { return Ok(None) };
        read(&given).map(Some).ok_or_else(|| format!("`{name}` takes a whole number"))
    }
}

fn operation(mut fields: Fields) -> Result<Op, String> {
    let value = fields.bytes("value", "hex")?;
    let op = if let Some(key) = fields.bytes("set", "setHex")? {
        let value = value.ok_or("`set` needs a `value`")?;
        match fields.0.remove("seconds") {
            Some(given) => {
                Op::set(key, value).expires(expiry::seconds(given.to_string().as_bytes())?)
            }
            // For `import`: Redis clients can give a key more than ten years.
            None => match fields.number("milliseconds", |given| given.as_i64()?.try_into().ok())? {
                Some(ttl) => Op::set_with_any_ttl(key, value.into(), Duration::from_millis(ttl)),
                None => Op::set(key, value),
            },
        }
    } else if let Some(prefix) = fields.bytes("append", "appendHex")? {
        let append = Op::append(prefix, value.ok_or("`append` needs a `value`")?);
        match fields.0.remove("seconds") {
            Some(given) => append.expires(expiry::seconds(given.to_string().as_bytes())?),
            None => append,
        }
    } else if let Some(key) = fields.bytes("check", "checkHex")? {
        let revision = fields.number("revision", Value::as_u64)?;
        let absent = fields.0.remove("absent").map(|absent| absent == Value::Bool(true));
        match (revision, value, absent) {
            (Some(revision), None, None) => Op::check(key, Expect::Revision(revision)),
            (None, Some(value), None) => Op::check(key, Expect::value(value)),
            (None, None, Some(true)) => Op::check(key, Expect::Absent),
            _ => {
                return Err(
                    "`check` needs one of `revision`, `value` and `\"absent\":true`".to_owned()
                );
            }
        }
    } else if value.is_some() {
        return Err("`value` belongs to `set`, `append` or `check`".to_owned());
    } else if let Some(prefix) = fields.bytes("check_count", "check_countHex")? {
        match (fields.number("min", Value::as_u64)?, fields.number("max", Value::as_u64)?) {
            (None, None) => return Err("`check_count` needs `min`, `max` or both".to_owned()),
            (min, max) => Op::check_count(
                KeyRange::prefix(prefix),
                min.unwrap_or(0)..=max.unwrap_or(u64::MAX),
            ),
        }
    } else if let Some(key) = fields.bytes("add", "addHex")? {
        Op::add(key, fields.number("by", Value::as_i64)?.ok_or("`add` needs a number `by`")?)
    } else if let Some(key) = fields.bytes("delete", "deleteHex")? {
        Op::delete(key)
    } else {
        return Err(
            "it is no `check`, `check_count`, `set`, `add`, `append` or `delete`".to_owned()
        );
    };
    match fields.0.keys().next() {
        None => Ok(op),
        Some(other) => Err(format!("`{other}` has no meaning here")),
    }
}

pub(super) fn batch(node: &dyn Operate, batch: Batch) -> Result<String, Error> {
    #[derive(Serialize)]
    struct Answer {
        revision: u64,
        applied: bool,
        results: Vec<ResultText>,
        /// The keys of the appends that took effect.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        appended: Vec<String>,
    }

    let operations = batch.operations();
    let result = node.batch(batch)?;
    let appends = operations
        .iter()
        .zip(&result.results)
        .filter(|(op, _)| matches!(op.action(), Action::Append(..)));
    // An append has no condition, so its mismatch must not look like a failed check.
    if let Some((op, _)) =
        appends.clone().find(|(_, result)| matches!(result, OpResult::Mismatch { .. }))
    {
        return Err(key_in_the_way(prefix_of_appended(op.key())).into());
    }
    let appended = (0..=u16::MAX)
        .zip(appends)
        .filter(|(_, (_, result))| result.is_applied())
        .map(|(nth, (op, _))| {
            text::name(&result.appended(prefix_of_appended(op.key()), nth)).into_owned()
        })
        .collect();
    let BatchResult { revision, applied, results, .. } = result;
    Ok(json(&Answer {
        revision,
        applied,
        results: results.into_iter().map(ResultText).collect(),
        appended,
    }))
}

/// The result of an operation, as the other commands print it.
struct ResultText(OpResult);

impl Serialize for ResultText {
    #[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            OpResult::Value(value) => serializer.serialize_i64(value),
            OpResult::Matched | OpResult::Set => serializer.serialize_str("ok"),
            OpResult::Deleted { found } | OpResult::Expires { found } => {
                serializer.serialize_str(if found { "found" } else { "absent" })
            }
            OpResult::Mismatch { actual } => match actual {
                Some(revision) => serializer.collect_str(&format_args!("mismatch {revision}")),
                None => serializer.serialize_str("mismatch absent"),
            },
            OpResult::NotANumber => serializer.serialize_str("not a number"),
            OpResult::OutOfRange { value } => {
                serializer.collect_str(&format_args!("out of range {value}"))
            }
            OpResult::NoSuchLease => serializer.serialize_str("the lease has ended"),
            OpResult::LeaseFull => serializer.serialize_str("the lease is full"),
            OpResult::Skipped => serializer.serialize_str("skipped"),
            OpResult::Found { revision } => {
                serializer.serialize_str(if revision.is_some() { "found" } else { "absent" })
            }
            OpResult::DeletedRange { keys } => serializer.serialize_u32(keys),
            OpResult::Time(time) => serializer.serialize_u64(time.as_millis()),
            _ => serializer.serialize_str("unknown"),
        }
    }
}

pub(super) fn add(node: &dyn Operate, key: Vec<u8>, by: i64) -> Result<String, Error> {
    Ok(match node.batch(Op::add(key, by).into()).map(Added::from)? {
        Added::Value { revision, value } => format!("ok {revision} {value}"),
        Added::NotANumber => "refused: the value is no number that a counter can have".to_string(),
        Added::OutOfRange { value } => {
            format!("refused: the sum is out of range, and the counter stays at {value}")
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_operation_is_read_from_its_json_form() {
        let text = br#" [{"check":"a","revision":7}, {"check":"b","absent":true},
            {"check":"c","value":"x"}, {"set":"\\xff","value":""}, {"set":"h","hex":"00fF"},
            {"set":"s","value":"1","seconds":1.5}, {"add":"n","by":-5}, {"delete":"d"},
            {"check_count":"seats/","max":9}, {"check_count":"","min":1},
            {"append":"feed/","value":"v","seconds":2}] "#;
        let expected = Batch::from([
            Op::check("a", Expect::Revision(7)),
            Op::check("b", Expect::Absent),
            Op::check("c", Expect::value("x")),
            Op::set([0xff], ""),
            Op::set("h", [0, 0xff]),
            Op::set("s", "1").expires(Duration::from_millis(1500)),
            Op::add("n", -5),
            Op::delete("d"),
            Op::check_count(KeyRange::prefix("seats/"), 0..=9),
            Op::check_count(KeyRange::all(), 1..=u64::MAX),
            Op::append("feed/", "v").expires(Duration::from_secs(2)),
        ]);
        assert_eq!(parse(text), Ok(expected));
    }

    #[test]
    fn a_key_is_the_same_in_digits_and_as_state_shows_it() {
        let digits = br#"[{"setHex":"ff","hex":"5c78"},{"addHex":"5c7836","by":1}]"#;
        let escaped = br#"[{"set":"\\xff","hex":"5c78"},{"add":"\\\\x6","by":1}]"#;
        let expected = Batch::from(vec![Op::set(&b"\xff"[..], r"\x"), Op::add(r"\x6", 1)]);
        assert_eq!([parse(digits), parse(escaped)], [Ok(expected.clone()), Ok(expected)]);
    }

    #[test]
    fn what_is_wrong_is_named() {
        for (text, why) in [
            ("", "not JSON"),
            ("{}", "the form is `batch [{"),
            ("[1]", "operation 1: it is no object"),
            (r#"[{"delete":"a"},{"drop":"a"}]"#, "operation 2: it is no `check`"),
            (r#"[{"delete":"a","delete":"b"}]"#, "operation 1: `delete` is given twice"),
            (r#"[{"set":"a","hex":"123"}]"#, "two hexadecimal digits"),
            (r#"[{"set":"a","value":"C:\\x64\\release"}]"#, "as `hex`"),
            (r#"[{"set":"a","setHex":"61","value":""}]"#, "takes the place of `set`"),
            (r#"[{"set":"a"}]"#, "`set` needs a `value`"),
            (r#"[{"set":"a","value":1}]"#, "`value` takes a text"),
            (r#"[{"add":"a","by":"1"}]"#, "`by` takes a whole number"),
            (r#"[{"add":"a","by":9223372036854775808}]"#, "`by` takes a whole number"),
            (r#"[{"append":"a"}]"#, "`append` needs a `value`"),
            (r#"[{"check_count":"a"}]"#, "`check_count` needs `min`, `max` or both"),
            (r#"[{"check":"a"}]"#, "`check` needs one of"),
            (r#"[{"check":"a","absent":false}]"#, "`check` needs one of"),
            (r#"[{"delete":"a","value":"x"}]"#, "`value` belongs to"),
            (r#"[{"set":"a","value":"1","seconds":"1"}]"#, "SECONDS is a number"),
            (r#"[{"delete":"a","seconds":1}]"#, "`seconds` has no meaning here"),
        ] {
            let mistake = parse(text.as_bytes()).expect_err(text);
            assert!(mistake.contains(why), "{text}: {mistake}");
        }
    }
}
