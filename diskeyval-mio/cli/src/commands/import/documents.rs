//! Reads what `etcdctl get -w json` and `consul kv export` write. Each is one JSON document, of
//! which one key at a time is in memory.

use std::cell::Cell;
use std::fmt;
use std::io::Read;
use std::marker::PhantomData;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use diskeyval_host::command::Shallow;
use serde::Deserialize;
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess,
    Visitor,
};

use super::{Item, Pair, Sink, bounded};
use crate::commands::files::unreadable;
use crate::exit::Failure;

/// A key of another store.
trait Entry: DeserializeOwned {
    const PROGRAM: &str;

    /// Returns `false` if the entry lacks the field of the value.
    fn has_value(&self) -> bool;

    /// Returns `None` if something is no base64.
    fn into_items(self) -> Option<Vec<Item>>;
}

#[derive(Deserialize)]
struct OfEtcd {
    key: String,
    /// etcd omits an empty value, and a lease of 0.
    value: Option<String>,
    lease: Option<Shallow>,
}

impl Entry for OfEtcd {
    const PROGRAM: &str = "etcdctl get -w json";

    fn has_value(&self) -> bool {
        self.value.is_some()
    }

    fn into_items(self) -> Option<Vec<Item>> {
        let key = BASE64_STANDARD.decode(self.key).ok()?;
        let value = BASE64_STANDARD.decode(self.value.unwrap_or_default()).ok()?;
        Some(vec![match self.lease.filter(|Shallow(lease)| *lease != 0) {
            Some(_) => Item::Spared(key, "it has a lease"),
            None => Item::Pair(Pair { key, value, seconds: None }),
        }])
    }
}

#[derive(Deserialize)]
struct OfConsul {
    key: String,
    /// Required, since it shows that the value is base64, and not that of any list of pairs.
    flags: u64,
    /// It may be `null` for an empty value. Named like this, the field is required.
    #[serde(deserialize_with = "Option::deserialize")]
    value: Option<String>,
}

/// The flags by which Consul's library marks its locks and its semaphores.
const CONSUL_LOCKS: [u64; 2] = [0x2ddc_cbc0_58a5_0c18, 0xe0f6_9a2b_aa41_4de0];

impl Entry for OfConsul {
    const PROGRAM: &str = "consul kv export";

    fn has_value(&self) -> bool {
        true
    }

    fn into_items(self) -> Option<Vec<Item>> {
        let OfConsul { key, flags, value } = self;
        if CONSUL_LOCKS.contains(&flags) {
            return Some(vec![Item::Spared(key.into(), "it is a lock")]);
        }
        let loss =
            (flags != 0).then(|| Item::Loss(format!("{key:.200} loses its flags ({flags})")));
        let value = BASE64_STANDARD.decode(value.unwrap_or_default()).ok()?;
        let pair = Pair { key: key.into(), value, seconds: None };
        Some(loss.into_iter().chain([Item::Pair(pair)]).collect())
    }
}

/// The loss of a file that looks like a complete one in which all values are empty.
const NO_VALUES: &str = "no key has a value, as after `etcdctl get --keys-only`, so the import \
                         sets each to an empty value";

/// Visits a list of entries, or an object that has the list as `kvs`.
struct Entries<'s, E> {
    sink: Sink<'s>,
    /// Why the sink has ended the import.
    failure: Option<Failure>,
    /// The bytes that were read since the last entry.
    length: &'s Cell<usize>,
    /// An entry has had the field of the value.
    has_values: bool,
    /// An entry has had a key to write.
    has_pairs: bool,
    entry: PhantomData<E>,
}

impl<E> Entries<'_, E> {
    fn pass<F: Error>(&mut self, item: Item) -> Result<(), F> {
        self.has_pairs |= matches!(item, Item::Pair(_));
        self.failure = (self.sink)(item).err();
        if self.failure.is_some() { Err(F::custom("ended")) } else { Ok(()) }
    }
}

impl<'de, E: Entry> DeserializeSeed<'de> for &mut Entries<'_, E> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        from.deserialize_seq(self)
    }
}

impl<'de, E: Entry> Visitor<'de> for &mut Entries<'_, E> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("keys")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while let Some(entry) = entries.next_element::<E>()? {
            self.length.set(0);
            self.has_values |= entry.has_value();
            let items = entry
                .into_items()
                .ok_or_else(|| A::Error::custom("a key or value is no base64"))?;
            items.into_iter().try_for_each(|item| self.pass(item))?;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        while let Some(name) = fields.next_key::<String>()? {
            match &name[..] {
                "kvs" => fields.next_value_seed(&mut *self)?,
                "more" if fields.next_value()? => self.pass(Item::Loss(
                    "etcd has more keys than this file, which was made with a limit".into(),
                ))?,
                "more" => {}
                _ => _ = fields.next_value::<IgnoredAny>()?,
            }
        }
        Ok(())
    }
}

pub(super) fn read_etcd(input: impl Read, name: &str, sink: Sink<'_>) -> Result<(), Failure> {
    read::<OfEtcd>(input, name, sink)
}

pub(super) fn read_consul(input: impl Read, name: &str, sink: Sink<'_>) -> Result<(), Failure> {
    read::<OfConsul>(input, name, sink)
}

fn read<E: Entry>(input: impl Read, name: &str, sink: Sink<'_>) -> Result<(), Failure> {
    let length = Cell::new(0);
    let mut json = serde_json::Deserializer::from_reader(bounded::json(input, &length));
    let mut entries = Entries::<E> {
        sink,
        failure: None,
        length: &length,
        has_values: false,
        has_pairs: false,
        entry: PhantomData,
    };
    let done = json.deserialize_any(&mut entries).and_then(|()| json.end());
    // Also if the input has broken off: of some pipes, only the beginning can be checked.
    if entries.has_pairs && !entries.has_values && entries.failure.is_none() {
        (entries.sink)(Item::Loss(NO_VALUES.into()))?;
    }
    done.map_err(|error| match entries.failure {
        Some(failure) => failure,
        None if error.is_io() => unreadable(name, &error.into()),
        None => Failure::input(format!(
            "{name}, line {}: {}; the file begins like one of `{}`",
            error.line(),
            describe(&error),
            E::PROGRAM
        )),
    })
}

/// Says what the parser has found, without the value that it may quote.
pub(super) fn describe(error: &serde_json::Error) -> String {
    let said = error.to_string();
    let what = match said.split([',', ':']).next().and_then(|start| start.split(" at line ").next())
    {
        _ if error.is_eof() => "the rest is missing",
        what => what.unwrap_or_default(),
    };
    format!("{what:.60} at column {}", error.column())
}
