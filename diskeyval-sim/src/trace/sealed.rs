//! Keeps a method of a public trait to this crate.

/// An argument that other crates cannot name. So they can neither call nor implement a method that
/// takes it.
#[derive(Clone, Copy, Debug)]
pub struct Sealed;
