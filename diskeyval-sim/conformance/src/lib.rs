#![doc = include_str!("../README.md")]
#![cfg_attr(docsrs, feature(doc_cfg))]

#[cfg(feature = "suite")]
pub mod conformance;
#[doc(hidden)]
pub mod processes;
