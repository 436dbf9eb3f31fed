//! Parses a node with its address from a command-line option.

pub use diskeyval_proto::internal::options::values::peer;
