//! Deletes a range of any size, in steps that one entry can take.

use diskeyval_proto::internal::{KeyRangeExt, MAX_PAIRS};
use diskeyval_proto::{Error, KeyRange, Op, OpResult, Read, Scan};

use super::{Handle, after_effect};

impl Handle {
    /// Deletes all keys of a range, but for those of locks. Returns their number.
    pub async fn delete_range(&self, range: KeyRange) -> Result<u64, Error> {
        // Most ranges are small.
        if let Some(keys) = self.delete_at_once(range.clone()).await? {
            return Ok(keys);
        }
        let mut deleted = 0;
        match self.delete_in_steps(range, &mut deleted).await {
            Ok(()) => Ok(deleted),
            Err(error) if deleted > 0 => Err(after_effect(error)),
            Err(error) => Err(error),
        }
    }

    /// Returns `None` if the range is too large.
    async fn delete_at_once(&self, range: KeyRange) -> Result<Option<u64>, Error> {
        Ok(match self.batch(Op::delete_range(range)).await?.results[..] {
            [OpResult::DeletedRange { keys }] => Some(keys.into()),
            _ => None,
        })
    }

    async fn delete_in_steps(&self, mut rest: KeyRange, deleted: &mut u64) -> Result<(), Error> {
        let mut step = MAX_PAIRS;
        loop {
            // A local read has the writes of this call, and so all that were acknowledged before.
            let page =
                self.scan(Scan::from(rest.clone()).keys_only().limit(step), Read::Local).await?;
            let (Some((first, _)), Some((last, _))) = (page.pairs.first(), page.pairs.last())
            else {
                return Ok(());
            };
            let later = rest.clone().after(last.clone());
            let part = rest.clone().before(later.start().clone()).starting_at(first.clone());
            match self.delete_at_once(part).await? {
                Some(keys) => {
                    (*deleted, rest, step) = (*deleted + keys, later, (step * 2).min(MAX_PAIRS))
                }
                // One key always fits.
                None => step = (page.pairs.len() / 2).max(1),
            }
        }
    }
}
