//! The names of the keys of the ready-made parts, as far as the command reads them, too.

use diskeyval_proto::Timestamp;

/// The number of digits with which the key of an append ends.
pub(crate) const ID_DIGITS: usize = 20;

/// The digits of a date in a key. With a fixed number, keys sort by their dates.
pub(crate) const DATE_DIGITS: usize = 20;

/// What a key of a queue is, with the id of its job.
pub(crate) enum QueueKey<'k> {
    /// With its date, if it has one.
    Job(&'k [u8], Option<Timestamp>),
    Claim(&'k [u8]),
    Tries(&'k [u8]),
    Dead(&'k [u8]),
}

impl QueueKey<'_> {
    /// Reads a key after the prefix of its queue.
    pub(crate) fn of(name: &[u8]) -> Option<QueueKey<'_>> {
        let (kind, id) = name.split_at_checked(name.len().checked_sub(ID_DIGITS)?)?;
        Some(match kind {
            b"claims/" => QueueKey::Claim(id),
            b"tries/" => QueueKey::Tries(id),
            b"dead/" => QueueKey::Dead(id),
            b"jobs/now/" => QueueKey::Job(id, None),
            _ => QueueKey::Job(id, Some(date_of(name.strip_prefix(b"jobs/at/")?)?)),
        })
    }
}

/// Returns the date in `DATE/ID`.
pub(crate) fn date_of(name: &[u8]) -> Option<Timestamp> {
    let (date, id) = name.split_at_checked(DATE_DIGITS)?;
    let millis = str::from_utf8(date).ok()?.parse().ok()?;
    (id.len() == 1 + ID_DIGITS).then_some(Timestamp::from_millis(millis))
}
