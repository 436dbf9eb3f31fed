//! The control socket on systems without Unix sockets, where it is not available.

use std::io::ErrorKind;

use diskeyval_proto::Config;

use crate::StartError;
use crate::command::Operate;

/// This type has no values.
#[derive(Debug)]
pub enum Control {}

impl Control {
    /// Refuses a configuration with a path for the control socket.
    ///
    /// # Errors
    /// [`StartError::Control`].
    pub fn bind(config: &Config) -> Result<Option<Control>, StartError> {
        match &config.control {
            None => Ok(None),
            Some(path) => {
                Err(StartError::Control { path: path.into(), source: ErrorKind::Unsupported.into() })
            }
        }
    }

    /// Cannot be called, since there is no value.
    ///
    /// # Errors
    /// None.
    pub fn serve<N: Operate>(
        &self,
        _: impl Fn() -> Option<N> + Send + Sync + 'static,
    ) -> Result<(), StartError> {
        match *self {}
    }

    /// Cannot be called, since there is no value.
    pub fn close(&self) {
        match *self {}
    }
}
