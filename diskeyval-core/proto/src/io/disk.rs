//! The operations on a directory that the engine requests, and their results.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::types::FileName;

/// An operation on a node's directory. The directory is a flat set of files with the names of
/// [`FileName`]; leave all other files alone.
///
/// Operations are performed one after the other. Continue with the next one after a failure: the
/// engine decides what a failure means.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum DiskOp {
    /// Lists all files and their sizes.
    List,
    /// Creates a file of `size` zero bytes, with its disk blocks allocated. No file of this name
    /// exists. Name and size must be durable when the operation is done. If it fails, the file may
    /// exist or not.
    Create {
        /// The file.
        file: FileName,
        /// Size in bytes.
        size: u64,
    },
    /// Writes `parts`, one after the other, to an existing file, and extends the file if they end
    /// after its end. Data and size need to be durable only after a later [`DiskOp::Sync`].
    Write {
        /// The file.
        file: FileName,
        /// Offset of the first byte.
        at: u64,
        /// The bytes.
        parts: Vec<Bytes>,
    },
    /// Makes everything written to a file durable.
    #[doc(alias = "fsync")]
    Sync {
        /// The file.
        file: FileName,
    },
    /// Reads `len` bytes, or fewer if the file ends before. A running node asks for a read in every
    /// second, if need be of no bytes. That is the time to check that no other process has removed
    /// its files.
    Read {
        /// The file.
        file: FileName,
        /// Offset of the first byte.
        at: u64,
        /// Number of bytes.
        len: usize,
    },
    /// Deletes a file durably. Succeeds if the file does not exist.
    Remove {
        /// The file.
        file: FileName,
    },
    /// Quarantines a file: renames it durably, so that an operator can inspect it. The new name
    /// contains `under` and must not be a [`FileName`]. Succeeds if the file does not exist,
    /// because an earlier attempt may have renamed it.
    #[doc(alias = "quarantine")]
    SetAside {
        /// The file.
        file: FileName,
        /// Number that distinguishes this quarantined file from others.
        under: u64,
    },
}

/// Result of a successful [`DiskOp`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum DiskDone {
    /// Success of any operation other than the two below.
    Done,
    /// Files and their sizes in bytes, in any order, for [`DiskOp::List`].
    Listed(Vec<(FileName, u64)>),
    /// Bytes read by [`DiskOp::Read`]. Pass a buffer of their own, not a slice of a larger one: the
    /// engine may keep them.
    Read(Bytes),
}

/// Reason why a [`DiskOp`] failed. Part of the operation may have been performed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DiskError {
    /// The disk is full.
    #[doc(alias = "ENOSPC")]
    Full,
    /// Too many files are open in this process or on this machine. The engine tries again, as it
    /// does on a full disk.
    #[doc(alias = "EMFILE")]
    TooManyOpen,
    /// The file does not exist.
    Missing,
    /// Any other error, as text.
    Failed(String),
}

impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DiskError::Full => "the disk is full",
            DiskError::TooManyOpen => "too many files are open",
            DiskError::Missing => "the file does not exist",
            DiskError::Failed(why) => why,
        })
    }
}

impl core::error::Error for DiskError {}
