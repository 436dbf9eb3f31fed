//! Edits the values of a transaction. The first edit of a value copies it. Later ones work in
//! place, unless a reply or the undo log shares the value.

use bytes::Bytes;
use diskeyval_proto::Expiry;
use diskeyval_proto::internal::Change;

use super::delta::Edit;
use super::sets::Entry;
use super::{Event, Transaction};

/// The pipelined edits of a value of so many bytes share a transaction, since each commit copies
/// and hashes the whole value.
const MIN_MERGED: usize = 64 << 10;

/// What becomes of a value.
pub(crate) enum Edited {
    Whole(Bytes),
    Partly(Edit),
}

impl Edited {
    /// Returns the length of the new value.
    pub(crate) fn len(&self) -> usize {
        match self {
            Edited::Whole(value) => value.len(),
            Edited::Partly(edit) => edit.len(),
        }
    }

    pub(crate) fn into_value(self, former: &[u8]) -> Bytes {
        match self {
            Edited::Whole(value) => value,
            Edited::Partly(edit) => edit.apply(former),
        }
    }
}

impl Entry {
    fn new_value(&mut self) -> Option<&mut Bytes> {
        if let Some(Change::Set(value, _)) = &mut self.access.change { Some(value) } else { None }
    }
}

impl Transaction<'_> {
    /// Changes the value that `get` has returned, which then expires as before. Drop that value
    /// first, or it is copied.
    pub(crate) fn edit(&mut self, key: &Bytes, edited: Edited, event: Event) {
        let edit = match edited {
            Edited::Partly(edit) => edit,
            Edited::Whole(value) => {
                self.copied += value.len();
                return self.set(key, value, Expiry::Keep, event);
            }
        };
        let may_merge = self.set.entries.get_mut(key).is_some_and(|entry| {
            entry.delta.as_ref().is_some_and(|delta| !delta.keeps_all())
                && entry.new_value().is_some_and(|value| value.len() >= MIN_MERGED)
        });
        let value = self.edit_in_place(key, &edit).unwrap_or_else(|| {
            self.copied += edit.len();
            edit.apply(&self.get(key).unwrap_or_default())
        });
        self.write(key, (value, Some(edit.delta())), Expiry::Keep, event, may_merge);
    }

    /// Edits the value in the entry of a key, if nothing else refers to it. The entry has to be
    /// recorded next.
    fn edit_in_place(&mut self, key: &Bytes, edit: &Edit) -> Option<Bytes> {
        let entry = self.set.entries.get_mut(key)?;
        let is_in_undo_log = entry.savepoint == self.savepoint;
        let value = entry.new_value().filter(|value| value.is_unique())?;
        if !is_in_undo_log {
            self.inverses.push((self.undo_log.len(), edit.inverse(value)));
        }
        self.set.bytes = self.set.bytes + edit.len() - value.len();
        let mut bytes = core::mem::take(value).into();
        self.copied += edit.apply_in_place(&mut bytes);
        *value = bytes.freeze();
        Some(value.clone())
    }

    /// Gives the entries in the undo log the values that they had before an edit in place.
    pub(super) fn restore_undo_log(&mut self) {
        for (place, inverse) in self.inverses.drain(..) {
            if let Some(value) = self.undo_log[place].1.as_mut().and_then(Entry::new_value) {
                *value = inverse.apply(value);
                self.copied += value.len();
            }
        }
    }
}
