//! The operations of a batch as JSON.

use std::fmt;
use std::time::Duration;

use diskeyval_proto::internal::{Action, Condition, OpExt, prefix_of_appended};
use diskeyval_proto::{Expect, Expiry, KeyRange, Op, Timestamp};
use serde::de::{Deserializer, MapAccess, Visitor};
use serde::ser::{SerializeMap, Serializer};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::command::{Shallow, expiry, text};

/// The form of the command, with an example of each operation.
const FORM: &str = concat!(
    r#"batch [{"check":"K","revision":N},{"set":"K","value":"V","seconds":N},{"add":"K","by":N},"#,
    r#"{"delete":"K"},{"check_count":"PREFIX","max":N},{"append":"PREFIX","value":"V"}]"#
);

/// The fields that name a key. With `Hex` after its name, each takes hexadecimal digits.
const KEY_FIELDS: [&str; 6] = ["check", "set", "add", "delete", "check_count", "append"];

/// Parses the operations that a user has written.
///
/// # Errors
/// What is wrong with them.
pub fn read_batch_of_user(text: &[u8]) -> Result<Vec<Op>, String> {
    refuse_escapes(text).and_then(|()| parse(text))
}

/// Parses the operations of a batch.
pub(in crate::command) fn parse(text: &[u8]) -> Result<Vec<Op>, String> {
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
    Ok(ops)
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
fn refuse_escapes(text: &[u8]) -> Result<(), String> {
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

    /// Takes one of the fields that say when a key expires.
    fn expiry(&mut self) -> Result<Expiry, String> {
        Ok(if let Some(given) = self.0.remove("seconds") {
            expiry::seconds(given.to_string().as_bytes())?.into()
        } else if let Some(date) = self.number("expiresAt", Value::as_u64)? {
            Timestamp::from_millis(date).into()
        } else if self.0.get("keepTtl") == Some(&Value::Bool(true)) {
            self.0.remove("keepTtl");
            Expiry::Keep
        } else {
            Expiry::Never
        })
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
        // For `import`: Redis clients can give a key more than ten years.
        match fields.number("milliseconds", |given| given.as_i64()?.try_into().ok())? {
            Some(ttl) => Op::set_with_any_ttl(key, value.into(), Duration::from_millis(ttl)),
            None => Op::set(key, value).expires(fields.expiry()?),
        }
    } else if let Some(prefix) = fields.bytes("append", "appendHex")? {
        Op::append(prefix, value.ok_or("`append` needs a `value`")?).expires(fields.expiry()?)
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

/// The longest TTL that `seconds` takes.
const TEN_YEARS: Duration = Duration::from_secs(315_360_000);

/// Writes operations as [`parse`] reads them. They are those that it can return.
pub(in crate::command) fn write(ops: &[Op]) -> String {
    let operations = Vec::from_iter(ops.iter().map(Written));
    serde_json::to_string(&operations).expect("its maps have strings as keys")
}

struct Written<'o>(&'o Op);

impl Serialize for Written<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let (op, mut fields) = (self.0, to.serialize_map(None)?);
        let key = text::name(op.key());
        let (value, expiry) = match (op.action(), op.condition()) {
            (Action::Set(value, expiry), None) => {
                fields.serialize_entry("set", &key)?;
                (Some(value), *expiry)
            }
            (Action::Append(value, expiry), None) => {
                fields.serialize_entry("append", &text::name(prefix_of_appended(op.key())))?;
                (Some(value), *expiry)
            }
            (Action::Check, Some(Condition::Is(expect))) => {
                fields.serialize_entry("check", &key)?;
                match expect {
                    Expect::Absent => fields.serialize_entry("absent", &true)?,
                    Expect::Revision(revision) => fields.serialize_entry("revision", revision)?,
                    Expect::Value(_) => {}
                }
                (if let Expect::Value(value) = expect { Some(value) } else { None }, Expiry::Never)
            }
            (Action::CheckCount { within: (min, max), .. }, None) => {
                fields.serialize_entry("check_count", &key)?;
                fields.serialize_entry("min", min)?;
                fields.serialize_entry("max", max)?;
                (None, Expiry::Never)
            }
            (Action::Add { by, .. }, None) => {
                fields.serialize_entry("add", &key)?;
                fields.serialize_entry("by", by)?;
                (None, Expiry::Never)
            }
            (Action::Delete, None) => {
                fields.serialize_entry("delete", &key)?;
                (None, Expiry::Never)
            }
            _ => unreachable!("no command makes such an operation"),
        };
        match value.map(|value| as_text(value).ok_or(value)) {
            Some(Ok(text)) => fields.serialize_entry("value", text)?,
            Some(Err(bytes)) => fields.serialize_entry("hex", &hex::encode(bytes))?,
            None => {}
        }
        match expiry {
            Expiry::After(ttl) if ttl <= TEN_YEARS => {
                fields.serialize_entry("seconds", &ttl.as_secs_f64())?
            }
            Expiry::After(ttl) => {
                let millis = i64::try_from(ttl.as_millis()).unwrap_or(i64::MAX);
                fields.serialize_entry("milliseconds", &millis)?
            }
            Expiry::At(date) => fields.serialize_entry("expiresAt", &date)?,
            Expiry::Keep => fields.serialize_entry("keepTtl", &true)?,
            _ => {}
        }
        fields.end()
    }
}

/// Returns a value as text, unless hexadecimal digits serve better: a node takes lines of twice the
/// largest value, and escapes can take more.
pub fn as_text(value: &[u8]) -> Option<&str> {
    let added = |byte: &u8| 5 * usize::from(*byte < b' ') + usize::from(b"\"\\".contains(byte));
    let is_short = value.iter().map(added).sum::<usize>() <= value.len();
    str::from_utf8(value).ok().filter(|plain| is_short && !text::has_escape(plain))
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
        let expected = Vec::from([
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
        assert_eq!(parse(text).as_ref(), Ok(&expected));
        let date = Timestamp::from_millis(7);
        let more = [Op::set("d", "\n\n").expires(date), Op::set("k", "").expires(Expiry::Keep)];
        let all = [&expected[..], &more].concat();
        assert_eq!(parse(write(&all).as_bytes()), Ok(all));
    }

    #[test]
    fn a_key_is_the_same_in_digits_and_as_state_shows_it() {
        let digits = br#"[{"setHex":"ff","hex":"5c78"},{"addHex":"5c7836","by":1}]"#;
        let escaped = br#"[{"set":"\\xff","hex":"5c78"},{"add":"\\\\x6","by":1}]"#;
        let expected = Vec::from([Op::set(&b"\xff"[..], r"\x"), Op::add(r"\x6", 1)]);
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
