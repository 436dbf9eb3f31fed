//! Compiles only if every released path, function, field, variant and trait still has its name and its signature.
//! `.ci/release features` compiles this test with each feature alone.

#[rustfmt::skip]
#[allow(unused, deprecated, clippy::all, reason = "the code is generated, and is never run")]
mod names;
