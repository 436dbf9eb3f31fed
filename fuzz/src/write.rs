//! Encodes messages of every kind with arbitrary fields, as described in
//! `docs/internals/wire-format.md`, without the code that is tested.

use std::ops::RangeInclusive;

use arbitrary::{Result, Unstructured};

/// Values from the receiver. Fields are chosen near them, so that a message is not rejected at
/// once.
#[derive(Clone, Debug, Default)]
pub struct Scene {
    /// The term of the receiver.
    pub term: u64,
    /// The last entry of its log.
    pub last: (u64, u64),
    /// Its commit index.
    pub commit: u64,
    /// Its cluster.
    pub cluster: u128,
    /// Names that it knows.
    pub names: Vec<String>,
}

/// Encodes a message.
pub struct Writer<'s, 'u, 'b> {
    scene: &'s Scene,
    chance: &'u mut Unstructured<'b>,
    out: Vec<u8>,
}

/// Returns the body of a frame of any kind, which is sometimes spoiled.
pub fn frame(scene: &Scene, chance: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    let out = whole_frame(scene, chance)?;
    Writer { scene, chance, out }.spoil()
}

/// Returns the body of a frame of any kind, as it was encoded.
pub fn whole_frame(scene: &Scene, chance: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    let mut writer = Writer { scene, chance, out: Vec::new() };
    match writer.chance.int_in_range(0..=11)? {
        0 => {
            writer.kind(0);
            writer.hello()?;
        }
        1 => {
            writer.kind(1);
            writer.number()?;
            writer.hello()?;
        }
        2 => writer.kind(2),
        3 => {
            writer.goodbye()?;
        }
        4 => writer.kind(4),
        5..=7 => writer.leader_message()?,
        8 | 9 => writer.durable_message()?,
        10 => writer.service(0..=21)?,
        _ if writer.chance.ratio(1, 2)? => writer.client()?,
        _ if writer.chance.ratio(1, 2)? => writer.of_replicas()?,
        _ => {
            writer.kind(8);
            writer.index()?;
        }
    }
    Ok(writer.out)
}

/// Returns an entry of any kind.
pub fn entry(scene: &Scene, chance: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    let mut writer = Writer { scene, chance, out: Vec::new() };
    writer.entry()?;
    writer.spoil()
}

/// Returns a frame with its length.
pub fn framed(body: &[u8]) -> Vec<u8> {
    let mut frame = u32::try_from(body.len()).unwrap_or(u32::MAX).to_le_bytes().to_vec();
    frame.extend_from_slice(body);
    frame
}

/// Encodes a number like postcard: seven bits a byte, the lowest first.
pub fn varint(out: &mut Vec<u8>, mut number: u128) {
    loop {
        let low = u8::try_from(number & 0x7f).unwrap_or_default();
        number >>= 7;
        if number == 0 {
            out.push(low);
            return;
        }
        out.push(low | 0x80);
    }
}

/// Decodes such a number, and removes it from the front.
pub fn read_varint(bytes: &mut &[u8]) -> Option<u128> {
    let len = bytes.iter().position(|byte| byte & 0x80 == 0)? + 1;
    let (number, rest) = bytes.split_at(len);
    *bytes = rest;
    Some(number.iter().rev().fold(0, |sum, byte| sum << 7 | u128::from(byte & 0x7f)))
}

impl Writer<'_, '_, '_> {
    /// Returns the message, mostly unchanged; sometimes truncated, extended, or with another byte.
    fn spoil(self) -> Result<Vec<u8>> {
        let Writer { chance, mut out, .. } = self;
        match chance.int_in_range(0..=15u8)? {
            1 if !out.is_empty() => out.truncate(chance.choose_index(out.len())?),
            2 => out.push(chance.arbitrary()?),
            3 if !out.is_empty() => {
                let at = chance.choose_index(out.len())?;
                out[at] = chance.arbitrary()?;
            }
            _ => {}
        }
        Ok(out)
    }

    fn put(&mut self, number: u128) {
        varint(&mut self.out, number);
    }

    fn kind(&mut self, kind: u8) {
        self.put(kind.into());
    }

    fn number(&mut self) -> Result<()> {
        let number = match self.chance.int_in_range(0..=7u8)? {
            0 => u64::MAX,
            1 => self.chance.arbitrary()?,
            2 => 1 << 62,
            small => u64::from(small) - 3,
        };
        self.put(number.into());
        Ok(())
    }

    /// Encodes a number near `middle`, or any other.
    fn near(&mut self, middle: u64) -> Result<()> {
        let number = match self.chance.int_in_range(0..=9u8)? {
            0..=3 => middle,
            4 | 5 => middle.saturating_add(1),
            6 => middle.saturating_sub(1),
            7 => middle.saturating_add(1000),
            8 => u64::MAX,
            _ => self.chance.arbitrary()?,
        };
        self.put(number.into());
        Ok(())
    }

    fn term(&mut self) -> Result<()> {
        self.near(self.scene.term)
    }

    fn index(&mut self) -> Result<()> {
        let middle = if self.flip()? { self.scene.last.0 } else { self.scene.commit };
        self.near(middle)
    }

    fn entry_id(&mut self) -> Result<()> {
        match self.chance.int_in_range(0..=3u8)? {
            0 => {
                self.put(0);
                self.put(0);
            }
            1 | 2 => {
                self.put(self.scene.last.0.into());
                self.put(self.scene.last.1.into());
            }
            _ => {
                self.index()?;
                self.term()?;
            }
        }
        Ok(())
    }

    fn flip(&mut self) -> Result<bool> {
        self.chance.arbitrary()
    }

    fn bool(&mut self) -> Result<()> {
        let bit = self.flip()?;
        self.put(bit.into());
        Ok(())
    }

    fn wide(&mut self) -> Result<()> {
        let number = match self.chance.int_in_range(0..=4u8)? {
            0 => self.chance.arbitrary()?,
            1 => u128::MAX,
            small => u128::from(small) - 2,
        };
        self.put(number);
        Ok(())
    }

    fn cluster(&mut self) -> Result<()> {
        match self.chance.ratio(1u8, 8u8)? {
            true => self.wide(),
            false => {
                self.put(self.scene.cluster);
                Ok(())
            }
        }
    }

    fn option(&mut self, some: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let is_there = self.flip()?;
        self.put(is_there.into());
        if is_there { some(self) } else { Ok(()) }
    }

    fn list(&mut self, mut item: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        let many: u16 = match self.chance.int_in_range(0..=31u16)? {
            0 => 1000,
            few => few % 4,
        };
        // A list may claim to be longer than it is.
        let lies = self.chance.ratio(1u8, 16u8)?;
        self.put(if lies { 1 << 30 } else { many.into() });
        (0..many).try_for_each(|_| item(self))
    }

    fn str(&mut self, text: &[u8]) {
        self.put(text.len() as u128);
        self.out.extend_from_slice(text);
    }

    fn text(&mut self) -> Result<()> {
        let len = self.chance.int_in_range(0..=80usize)?.min(self.chance.len());
        let text = self.chance.bytes(len)?.to_vec();
        self.str(&text);
        Ok(())
    }

    /// A goodbye: with a code, or in words as the release before sends it. Two of its sentences
    /// have a meaning for the receiver.
    fn goodbye(&mut self) -> Result<()> {
        let form = self.chance.int_in_range(0..=7u8)?;
        self.kind(if form < 5 { 3 } else { 12 });
        match form {
            0 => self.str(b"another connection to the same node is kept"),
            1 => self.str(b"another life of it was given its seat meanwhile"),
            2..5 => self.text()?,
            _ => {
                let code = self.chance.int_in_range(0..=32)?;
                self.kind(code);
                // The fields, and the text.
                self.text()?;
                self.text()?;
            }
        }
        Ok(())
    }

    /// A message between a client and its node.
    fn client(&mut self) -> Result<()> {
        self.kind(9);
        let kind = self.any_kind(5)?;
        match kind {
            0 => self.fields([Self::number, Self::number, Self::wide]),
            1 => {
                self.option(Self::index)?;
                self.number()
            }
            2 => self.index(),
            3 => {
                self.number()?;
                self.number()?;
                let entry = self.entry_alone()?;
                self.str(&entry);
                Ok(())
            }
            4 => {
                (0..3).try_for_each(|_| self.number())?;
                self.kind(0);
                self.text()?;
                self.kind(0);
                Ok(())
            }
            _ => {
                self.number()?;
                self.wide()?;
                self.put(0);
                Ok(())
            }
        }
    }

    fn node(&mut self) -> Result<()> {
        if self.scene.names.is_empty() || self.chance.ratio(1u8, 10u8)? {
            return self.text();
        }
        let name = self.chance.choose(&self.scene.names)?.clone();
        self.str(name.as_bytes());
        Ok(())
    }

    fn address(&mut self) -> Result<()> {
        match self.chance.int_in_range(0..=4u8)? {
            0 => self.text()?,
            1 => self.str(b"[::1]:0"),
            port => self.str(format!("host:{port}").as_bytes()),
        }
        Ok(())
    }

    /// Encodes a kind up to this one, and returns it.
    fn any_kind(&mut self, last: u8) -> Result<u8> {
        let kind = self.chance.int_in_range(0..=last)?;
        self.kind(kind);
        Ok(kind)
    }

    /// Encodes fields one after the other.
    fn fields<const N: usize>(&mut self, fields: [fn(&mut Self) -> Result<()>; N]) -> Result<()> {
        fields.into_iter().try_for_each(|field| field(self))
    }

    /// A probe, or a message of version 5 or later. Most of these are only for replicas with
    /// discovery.
    fn of_replicas(&mut self) -> Result<()> {
        match self.chance.int_in_range(0..=6u8)? {
            0 | 1 => self.probe(),
            2 => {
                self.kind(11);
                self.introduction()?;
                self.list(|writer| writer.fields([Self::address, Self::number]))
            }
            3 => self.service(22..=22),
            4 => self.service(24..=24),
            5 => self.service(23..=36),
            _ => {
                self.out.extend([9, 12, 1, 5]);
                self.fields([Self::cluster, Self::index])
            }
        }
    }

    fn introduction(&mut self) -> Result<()> {
        self.option(Self::text)?;
        self.number()
    }

    /// An observer in a roster.
    fn observer(&mut self) -> Result<()> {
        self.node()?;
        (0..3).try_for_each(|_| self.option(Self::node))?;
        self.address()?;
        self.list(Self::node)
    }

    fn probe(&mut self) -> Result<()> {
        self.kind(10);
        self.str(b"diskeyval");
        self.fields([Self::wide, Self::wide, Self::bool])?;
        match self.any_kind(2)? {
            2 => self.fields([Self::cluster, Self::bool]),
            _ => Ok(()),
        }
    }

    fn hello(&mut self) -> Result<()> {
        let honest = self.chance.ratio(3u8, 4u8)?;
        if honest {
            self.put(1);
            self.put(1);
            self.str(b"diskeyval");
        } else {
            self.fields([Self::number, Self::number, Self::text])?;
        }
        self.option(Self::cluster)?;
        self.node()?;
        self.wide()?;
        self.wide()?;
        self.any_kind(2)?;
        self.option(Self::number)?;
        self.option(Self::index)?;
        self.entry_id()?;
        self.option(Self::index)?;
        self.option(Self::address)?;
        let priority = self.chance.arbitrary()?;
        self.out.push(priority);
        self.any_kind(2).map(drop)
    }

    fn leader_message(&mut self) -> Result<()> {
        self.kind(5);
        let kind = self.any_kind(6)?;
        self.term()?;
        match kind {
            0 => {
                self.fields([Self::cluster, Self::entry_id, Self::entry_id, Self::index])?;
                for _ in 0..self.chance.int_in_range(0..=4u8)? {
                    let entry = self.entry_alone()?;
                    self.out.extend_from_slice(&framed(&entry));
                }
            }
            1 | 6 => self.index()?,
            2 => {
                self.fields([Self::entry_id, Self::index, Self::number, Self::index])?;
                self.option(|writer| {
                    writer.index()?;
                    writer.option(Self::wide)
                })?;
            }
            4 => {
                self.fields([Self::cluster, Self::entry_id, Self::entry_id])?;
                self.fields([Self::number, Self::number, Self::bool])?;
                let len = self.chance.int_in_range(0..=40usize)?.min(self.chance.len());
                let piece = self.chance.bytes(len)?.to_vec();
                self.out.extend_from_slice(&piece);
            }
            _ => {}
        }
        Ok(())
    }

    fn durable_message(&mut self) -> Result<()> {
        self.kind(6);
        let kind = self.any_kind(5)?;
        self.term()?;
        match kind {
            0 => self.fields([Self::bool, Self::entry_id, Self::bool, Self::entry_id]),
            1 => self.fields([Self::bool, Self::bool]),
            2 => self.index(),
            3 => self.fields([Self::index, Self::entry_id]),
            4 => {
                self.number()?;
                self.option(|writer| writer.fields([Self::index, Self::wide]))
            }
            _ => self.fields([Self::number, Self::entry_id, Self::number]),
        }
    }

    /// A service message of one of these kinds. The callers keep their ranges, since stored inputs
    /// would change their meaning.
    fn service(&mut self, kinds: RangeInclusive<u8>) -> Result<()> {
        let kind = self.chance.int_in_range(kinds)?;
        self.out.extend([7, kind]);
        match kind {
            1 => self.fields([Self::number, Self::attempt, Self::entry]),
            2 => {
                self.number()?;
                self.attempt()?;
                self.any_kind(5).map(drop)
            }
            3 => self.fields([Self::number, Self::bool]),
            4 | 9 => self.fields([Self::number, Self::index]),
            5 => self.number(),
            6 => {
                self.number()?;
                self.option(Self::node)
            }
            7 => self.fields([Self::number, Self::obstacle]),
            8 => self.fields([Self::number, Self::change, Self::number]),
            10 => self.fields([Self::number, Self::obstacle, Self::text]),
            11 => self.list(Self::member),
            12 | 14 | 17 => self.bool(),
            13 => self.fields([Self::number, Self::attempt, Self::text]),
            15 => {
                self.option(Self::number)?;
                self.number()
            }
            16 => {
                self.fields([Self::number, Self::attempt, Self::number, Self::number, Self::node])
            }
            19 => self.fields([Self::attempt, Self::attempt, Self::attempt, Self::bool]),
            20 => self.index(),
            21 => self.list(|writer| writer.node().and_then(|()| writer.option(Self::number))),
            22 => self.introduction(),
            23 => self.node(),
            24 => {
                self.option(Self::text)?;
                self.fields([Self::bool; 3])?;
                self.option(Self::cluster)
            }
            29 => {
                self.fields([Self::term, Self::number])?;
                self.any_kind(3).map(drop)
            }
            30 => {
                self.list(Self::node)?;
                self.list(Self::observer)
            }
            31 => self.any_kind(3).map(drop),
            32 => match self.any_kind(3)? {
                0 => self.fields([Self::number, Self::text]),
                1 => self.fields([Self::number, Self::node, Self::text]),
                _ => self.number().and_then(|()| self.option(Self::node)),
            },
            33 => {
                self.number()?;
                self.list(|writer| writer.fields([Self::node, Self::number]))
            }
            34 => self.number().and_then(|()| self.option(Self::number)),
            35 => self.fields([Self::number, Self::number]),
            36 => self.list(Self::node),
            // The others have no fields.
            _ => Ok(()),
        }
    }

    fn attempt(&mut self) -> Result<()> {
        let attempt: u32 = if self.flip()? { 1 } else { self.chance.arbitrary()? };
        self.put(attempt.into());
        Ok(())
    }

    /// A reason for a refusal: its number, and for some of them a name, a limit or a change.
    fn obstacle(&mut self) -> Result<()> {
        self.any_kind(9)?;
        match self.chance.int_in_range(0..=3u8)? {
            0 => self.node(),
            1 => self.option(Self::node),
            2 => self.number(),
            _ => self.change(),
        }
    }

    fn change(&mut self) -> Result<()> {
        let kind = self.any_kind(4)?;
        match kind {
            0 => self.list(Self::member),
            1 => self.member(),
            2 | 3 => self.node(),
            _ => self.fields([Self::node, Self::address]),
        }
    }

    fn member(&mut self) -> Result<()> {
        self.node()?;
        self.option(Self::address)
    }

    /// Returns the bytes of an entry.
    fn entry_alone(&mut self) -> Result<Vec<u8>> {
        let mut inner = Writer { scene: self.scene, chance: self.chance, out: Vec::new() };
        inner.entry()?;
        Ok(inner.out)
    }

    fn entry(&mut self) -> Result<()> {
        self.term()?;
        let kind = self.any_kind(10)?;
        match kind {
            10 => self.fields([Self::number; 4]),
            0 => {
                self.cluster()?;
                self.any_kind(2)?;
                self.members()
            }
            1 => Ok(()),
            2 => self.members(),
            3 => self.fields([Self::node, Self::wide, Self::wide]),
            8 => self.number(),
            7 => {
                self.fields([Self::index, Self::number, Self::number, Self::bool])?;
                let (count, lies) =
                    (self.chance.int_in_range(0..=4u8)?, self.chance.ratio(1u8, 20u8)?);
                self.put(if lies { 1 << 31 } else { count.into() });
                self.number()?;
                (0..count).try_for_each(|_| self.operation())
            }
            _ => {
                self.fields([Self::index, Self::number, Self::number])?;
                let key = self.chance.bytes(self.chance.len().min(1))?.to_vec();
                let value = if kind == 5 { 0 } else { self.chance.int_in_range(0..=9u8)? };
                let lies = self.chance.ratio(1u8, 20u8)?;
                self.put(if lies { 1 << 31 } else { key.len() as u128 });
                self.put(value.into());
                if kind == 6 {
                    let expect = self.any_kind(3)?;
                    if expect == 2 {
                        self.index()?;
                    }
                }
                self.out.extend_from_slice(&key);
                self.out.extend(std::iter::repeat_n(b'v', value.into()));
                Ok(())
            }
        }
    }

    /// An operation of a batch.
    fn operation(&mut self) -> Result<()> {
        let action = self.any_kind(15)?;
        let value = if action == 1 { self.length()? } else { 0 };
        match action {
            1 | 5 => self.expiry()?,
            3 | 12 => {
                self.number()?;
                self.option(|writer| writer.fields([Self::number, Self::number]))?;
                if action == 12 {
                    self.expiry()?;
                }
            }
            14 => {
                self.option(|writer| writer.length().map(drop))?;
                self.option(|writer| writer.length().map(drop))?;
            }
            15 => self.bool()?,
            6..=8 => self.number()?,
            _ => {}
        }
        let condition = self.any_kind(5)?;
        let expected = if condition == 3 { self.length()? } else { 0 };
        if condition == 4 {
            self.index()?;
        }
        let key = self.length()?;
        self.out.extend(std::iter::repeat_n(b'k', key));
        self.out.extend(std::iter::repeat_n(b'7', value + expected));
        Ok(())
    }

    fn expiry(&mut self) -> Result<()> {
        if self.any_kind(5)? > 1 { self.number() } else { Ok(()) }
    }

    /// A small length, which is returned.
    fn length(&mut self) -> Result<usize> {
        let length = self.chance.int_in_range(0..=3u8)?;
        self.put(length.into());
        Ok(length.into())
    }

    fn members(&mut self) -> Result<()> {
        // Names are mostly sorted, as required.
        if self.chance.ratio(1u8, 4u8)? {
            return (0..3).try_for_each(|_| self.list(Self::seat));
        }
        let names = self.scene.names.clone();
        self.put(names.len() as u128);
        for name in names {
            self.str(name.as_bytes());
            self.option(Self::wide)?;
            self.option(Self::address)?;
        }
        self.put(0);
        self.put(0);
        Ok(())
    }

    fn seat(&mut self) -> Result<()> {
        self.node()?;
        self.option(Self::wide)?;
        self.option(Self::address)
    }
}
