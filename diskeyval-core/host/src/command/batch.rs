//! The commands `add K BY` and `batch JSON`, and their answers.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use diskeyval_proto::internal::OpExt;
use diskeyval_proto::{Batch, BatchResult, Error, Expect, Op, OpResult};
use serde::de::{Deserializer, IgnoredAny, MapAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::operate::{Operate, json};
use super::{expiry, text};
use crate::api::results::Added;

/// The form of the command, with an example of each operation.
pub(super) const FORM: &str = r#"batch [{"check":"K","revision":N},{"set":"K","value":"V","seconds":N},{"add":"K","by":N},{"delete":"K"}]"#;

/// The fields that name a key. With `Hex` after its name, each takes hexadecimal digits.
const KEY_FIELDS: [&str; 4] = ["check", "set", "add", "delete"];

/// Parses the operations of a batch.
pub(super) fn parse(text: &[u8]) -> Result<Batch, String> {
    let given: Value =
        serde_json::from_slice(text).map_err(|error| format!("not JSON: {error}; {}", form()))?;
    let Value::Array(given) = given else { return Err(form()) };
    let names: Vec<FieldNames> = serde_json::from_slice(text).unwrap_or_default();
    if let Some((number, name)) =
        (1..).zip(&names).find_map(|(number, names)| Some((number, names.repeated.as_ref()?)))
    {
        return Err(format!("operation {number}: `{name}` is given twice: make an operation of each"));
    }
    let ops: Vec<Op> = given
        .into_iter()
        .enumerate()
        .map(|(index, op)| operation(op).map_err(|why| format!("operation {}: {why}; {}", index + 1, form())))
        .collect::<Result<_, _>>()?;
    Ok(ops.into())
}

fn form() -> String {
    format!("the form is `{FORM}`, and a check takes `revision`, `value` or `absent`")
}

/// Refuses a text with `\x`. `ctl` means other bytes by it, but in the JSON of a user it can be a part of a path or a script.
pub(super) fn refuse_escapes(text: &[u8]) -> Result<(), String> {
    let ops = if text.contains(&b'\\') { objects(text) } else { Vec::new() };
    for (number, fields) in (1..).zip(&ops) {
        let mut texts = ["value"].into_iter().chain(KEY_FIELDS);
        if let Some(name) =
            texts.find(|name| fields.get(*name).and_then(Value::as_str).is_some_and(text::has_escape))
        {
            return Err(format!("operation {number}: {}", ambiguous(name)));
        }
    }
    Ok(())
}

fn ambiguous(name: &str) -> String {
    let other = if name == "value" { "hex".into() } else { format!("{name}Hex") };
    format!(
        r"`{name}` has `\x`, which may be text or an escape: give the bytes as `{other}`, with two hexadecimal digits each"
    )
}

/// Returns a valid batch with its hexadecimal keys as `state` shows them; `None` if it has none.
pub(super) fn with_escaped_keys(text: &[u8]) -> Option<String> {
    let mut ops = if text.windows(4).any(|part| part == b"Hex\"") { objects(text) } else { return None };
    let mut has_any = false;
    for fields in &mut ops {
        for name in KEY_FIELDS {
            if let Some(digits) = fields.remove(&format!("{name}Hex")) {
                fields.insert(name.into(), text::name(&hex::decode(digits.as_str()?).ok()?).into());
                has_any = true;
            }
        }
    }
    has_any.then(|| Value::from_iter(ops).to_string())
}

/// Returns the operations of a batch; none if [`parse`] has to say what is wrong.
fn objects(text: &[u8]) -> Vec<serde_json::Map<String, Value>> {
    serde_json::from_slice(text).unwrap_or_default()
}

/// The names in a JSON object. A map would keep only the last field of each name.
struct FieldNames {
    repeated: Option<String>,
}

impl<'de> Deserialize<'de> for FieldNames {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<FieldNames, D::Error> {
        from.deserialize_map(FieldNames { repeated: None })
    }
}

impl<'de> Visitor<'de> for FieldNames {
    type Value = FieldNames;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut fields: A) -> Result<FieldNames, A::Error> {
        let mut seen = BTreeSet::new();
        while let Some((name, IgnoredAny)) = fields.next_entry::<String, _>()? {
            self.repeated = seen.replace(name).or(self.repeated);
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
            Some(Value::String(given)) => text::printed(&given).map(Some).ok_or_else(|| ambiguous(name)),
            Some(_) => Err(format!("`{name}` takes a text in quotation marks")),
        }
    }

    /// Returns the bytes of a field, or of the other one that has them as digits.
    fn bytes(&mut self, name: &str, hex: &str) -> Result<Option<Vec<u8>>, String> {
        match (self.text(name)?, self.0.remove(hex)) {
            (given, None) => Ok(given),
            (None, Some(digits)) => match digits.as_str().and_then(|digits| hex::decode(digits).ok()) {
                None => Err(format!("`{hex}` takes two hexadecimal digits for each byte")),
                bytes => Ok(bytes),
            },
            (Some(_), Some(_)) => Err(format!("`{hex}` takes the place of `{name}`")),
        }
    }

    fn written_key(&mut self, name: &str, hex: &str) -> Result<Option<Vec<u8>>, String> {
        self.bytes(name, hex)?.map(|key| expiry::protect_lock(&key).map(|()| key)).transpose()
    }

    fn number<T>(&mut self, name: &str, read: impl Fn(&Value) -> Option<T>) -> Result<Option<T>, String> {
        let Some(given) = self.0.remove(name) else { return Ok(None) };
        read(&given).map(Some).ok_or_else(|| format!("`{name}` takes a whole number"))
    }
}

fn operation(given: Value) -> Result<Op, String> {
    let Value::Object(fields) = given else { return Err("it is no object".to_owned()) };
    let mut fields = Fields(fields);
    let value = fields.bytes("value", "hex")?;
    let op = if let Some(key) = fields.written_key("set", "setHex")? {
        let value = value.ok_or("`set` needs a `value`")?;
        match fields.0.remove("seconds") {
            Some(given) => Op::set(key, value).expires(expiry::seconds(given.to_string().as_bytes())?),
            // For `import`: Redis clients can give a key more than ten years.
            None => match fields.number("milliseconds", |given| given.as_i64()?.try_into().ok())? {
                Some(ttl) => Op::set_with_any_ttl(key, value.into(), Duration::from_millis(ttl)),
                None => Op::set(key, value),
            },
        }
    } else if let Some(key) = fields.bytes("check", "checkHex")? {
        let revision = fields.number("revision", Value::as_u64)?;
        let absent = fields.0.remove("absent").map(|absent| absent == Value::Bool(true));
        match (revision, value, absent) {
            (Some(revision), None, None) => Op::check(key, Expect::Revision(revision)),
            (None, Some(value), None) => Op::check(key, Expect::value(value)),
            (None, None, Some(true)) => Op::check(key, Expect::Absent),
            _ => return Err("`check` needs one of `revision`, `value` and `\"absent\":true`".to_owned()),
        }
    } else if value.is_some() {
        return Err("`value` belongs to `set` or `check`".to_owned());
    } else if let Some(key) = fields.written_key("add", "addHex")? {
        Op::add(key, fields.number("by", Value::as_i64)?.ok_or("`add` needs a number `by`")?)
    } else if let Some(key) = fields.written_key("delete", "deleteHex")? {
        Op::delete(key)
    } else {
        return Err("it is no `check`, `set`, `add` or `delete`".to_owned());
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
    }

    let BatchResult { revision, applied, results, .. } = node.batch(batch)?;
    Ok(json(&Answer { revision, applied, results: results.into_iter().map(ResultText).collect() }))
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
            OpResult::OutOfRange { value } => serializer.collect_str(&format_args!("out of range {value}")),
            OpResult::NoSuchLease => serializer.serialize_str("the lease has ended"),
            OpResult::LeaseFull => serializer.serialize_str("the lease is full"),
            OpResult::Skipped => serializer.serialize_str("skipped"),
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
        let text = br#" [{"check":"a","revision":7}, {"check":"b","absent":true}, {"check":"c","value":"x"},
            {"set":"\\xff","value":""}, {"set":"h","hex":"00fF"}, {"set":"s","value":"1","seconds":1.5}, {"add":"n","by":-5}, {"delete":"d"}] "#;
        let expected = Batch::from([
            Op::check("a", Expect::Revision(7)),
            Op::check("b", Expect::Absent),
            Op::check("c", Expect::value("x")),
            Op::set([0xff], ""),
            Op::set("h", [0, 0xff]),
            Op::set("s", "1").expires(Duration::from_millis(1500)),
            Op::add("n", -5),
            Op::delete("d"),
        ]);
        assert_eq!(parse(text), Ok(expected));
    }

    #[test]
    fn hexadecimal_keys_reach_a_node_as_state_shows_them() {
        let typed = br#"[{"checkHex":"00","absent":true},{"setHex":"ff","hex":"5c78"},{"addHex":"5c7836","by":1},{"deleteHex":""}]"#;
        let sent = with_escaped_keys(typed).expect("it has such keys");
        assert!(
            !sent.contains("Hex") && parse(typed).is_ok() && parse(sent.as_bytes()) == parse(typed),
            "{sent}"
        );
        assert_eq!(with_escaped_keys(br#"[{"set":"Hex","hex":"ff"}]"#), None);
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
