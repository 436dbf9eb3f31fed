//! Messages: those that clients publish, and those about changed keys.
//!
//! A published message is a key that lives for a moment. So it reaches all nodes in the order of
//! the log, and is committed with the script or transaction that has sent it.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::Op;
use diskeyval_proto::internal::Step;

use super::effort::ITEM;
use super::shared::Shared;
use super::writes::{ReplyFrom, WritePlan};
use crate::protocol::{Failure, Reply};
use crate::transaction::{Event, locate};

/// The prefix of the keys of messages. A number follows that orders those of a batch. The value is
/// `postcard((channel, text))`.
pub(crate) const MESSAGES: &str = "__redis__/message/";
const MESSAGE_TTL: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) channel: Bytes,
    pub(crate) text: Bytes,
    /// The key or channel that a user has to be allowed to read.
    pub(crate) subject: Bytes,
}

impl Message {
    /// Returns the messages that an event of a key causes.
    pub(crate) fn of(step: &Step, event: Event) -> [Option<Message>; 2] {
        if step.key.starts_with(MESSAGES.as_bytes()) {
            let published = postcard::from_bytes::<(&[u8], &[u8])>(&step.value)
                .ok()
                .filter(|_| event == Event::Set);
            let message = published.map(|(channel, text)| {
                let channel = step.value.slice_ref(channel);
                Message { subject: channel.clone(), channel, text: step.value.slice_ref(text) }
            });
            return [message, None];
        }
        let Some((database, name)) = locate(&step.key) else { return [None, None] };
        let (name, event) = (step.key.slice_ref(name), event.name());
        let of_key = [format!("__keyspace@{database}__:").as_bytes(), &name].concat().into();
        let of_event = format!("__keyevent@{database}__:{event}").into();
        [
            Some(Message { channel: of_key, text: event.into(), subject: name.clone() }),
            Some(Message { channel: of_event, text: name.clone(), subject: name }),
        ]
    }

    /// Returns the message as a subscriber of its channel gets it, or a subscriber of a pattern.
    pub(crate) fn reply(&self, pattern: Option<&Bytes>) -> Reply {
        let kind = Bytes::from(if pattern.is_some() { "pmessage" } else { "message" });
        let parts = [Some(&kind), pattern, Some(&self.channel), Some(&self.text)];
        Reply::Push(parts.into_iter().flatten().cloned().map(Reply::Bulk).collect())
    }
}

pub(super) fn publish(
    words: &[Bytes],
    shared: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    let value = postcard::to_vec(&(&words[1], &words[2])).expect("memory is the only limit");
    shared.settings.limits().check(words[1].len(), value.len())?;
    let mut count = shared.subscribers.channels.get(&words[1]).map_or(0, |clients| clients.len());
    for (pattern, clients) in shared.subscribers.candidates(&words[1]) {
        shared.effort.charge(ITEM)?;
        count += if shared.effort.matches(pattern, &words[1])? { clients.len() } else { 0 };
    }
    shared.published += 1;
    ops.push(Op::set(format!("{MESSAGES}{:016x}", shared.published), value).expires(MESSAGE_TTL));
    Ok(WritePlan::Blind(ReplyFrom::Count(count)))
}
