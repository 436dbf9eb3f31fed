//! Leaves a field out of the hash of a world.

use core::hash::{Hash, Hasher};
use core::ops::{Deref, DerefMut};

/// A value that does not tell two states of the explorer apart: it is constant in the fault phase,
/// empty between steps, or only a record of the past.
#[derive(Clone, Default)]
pub(crate) struct Unhashed<T>(pub(crate) T);

impl<T> Hash for Unhashed<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<T> Deref for Unhashed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> DerefMut for Unhashed<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0
    }
}
