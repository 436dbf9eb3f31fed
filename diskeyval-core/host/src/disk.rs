//! The files of a node, and backups.

pub(crate) mod backup;
pub(crate) mod data_directory;
pub(crate) mod deferred_close;
pub(crate) mod deleted;
pub(crate) mod directory;
pub(crate) mod files;
pub(crate) mod new_names;
pub(crate) mod open_directory;
pub(crate) mod permissions;
pub(crate) mod recover;
pub(crate) mod restore;
pub(crate) mod text_files;
pub(crate) mod thread;
pub(crate) mod volume;
pub(crate) mod worker;
