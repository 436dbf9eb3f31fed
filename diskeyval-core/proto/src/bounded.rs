//! Lists in data from disks and other nodes. The length of each is limited, and no memory is
//! allocated for a length that a list only claims to have.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;

use serde::de::{Deserialize, Deserializer, Error, SeqAccess, Visitor};

/// Deserializes a list with at most `MAX` items.
pub(crate) fn bounded<'de, const MAX: usize, D, T>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    deserializer.deserialize_seq(Bounded::<MAX, T>(PhantomData))
}

/// The same as a queue.
pub(crate) fn bounded_queue<'de, const MAX: usize, D, T>(
    deserializer: D,
) -> Result<VecDeque<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    bounded::<MAX, D, T>(deserializer).map(VecDeque::from)
}

struct Bounded<const MAX: usize, T>(PhantomData<T>);

impl<'de, const MAX: usize, T: Deserialize<'de>> Visitor<'de> for Bounded<MAX, T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a list of at most {MAX}")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Vec<T>, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element()? {
            if list.len() == MAX {
                return Err(A::Error::invalid_length(MAX + 1, &self));
            }
            list.push(item);
        }
        Ok(list)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;

    #[derive(Debug, PartialEq, Deserialize)]
    struct Lists {
        #[serde(deserialize_with = "bounded::<3, _, _>")]
        one: Vec<u8>,
        #[serde(deserialize_with = "bounded_queue::<2, _, _>")]
        other: VecDeque<u8>,
    }

    fn read(bytes: &[u8]) -> Option<Lists> {
        postcard::from_bytes(bytes).ok()
    }

    #[test]
    fn a_list_that_is_too_long_or_cut_short_is_refused() {
        let full = Lists { one: alloc::vec![7, 8, 9], other: [1, 2].into() };
        assert_eq!(read(&[3, 7, 8, 9, 2, 1, 2]), Some(full));
        assert_eq!(read(&[0, 0]), Some(Lists { one: Vec::new(), other: VecDeque::new() }));
        assert_eq!(read(&[4, 7, 8, 9, 9, 2, 1, 2]), None);
        assert_eq!(read(&[3, 7, 8, 9, 3, 1, 2, 3]), None);
        assert_eq!(
            read(&[0xff, 0xff, 0x7f, 0]),
            None,
            "it is shorter than the length that it claims"
        );
    }
}
