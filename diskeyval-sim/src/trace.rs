//! The output of a run: its events, their counts and pictures, and the interface of checkers.

#[cfg(feature = "testing")]
pub(crate) mod calls;
#[cfg(feature = "testing")]
pub mod coverage;
pub mod notes;
#[cfg(feature = "testing")]
pub mod observe;
pub mod picture;
#[cfg(feature = "testing")]
pub(crate) mod recorders;
#[cfg(feature = "testing")]
pub(crate) mod sealed;
pub(crate) mod time;
pub mod timeline;
