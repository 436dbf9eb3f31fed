//! The version of the program, which nodes show in their status and tell each other.

use core::fmt;

/// A major, minor and patch version. The default is the version of this program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ProgramVersion(pub(crate) [u16; 3]);

impl ProgramVersion {
    /// The version of simulated nodes. The digest of a run covers every message, and must not
    /// change with each release.
    pub(crate) const SIMULATED: ProgramVersion = ProgramVersion([0; 3]);

    /// Parses a text like `0.2.0`.
    #[cfg(any(test, feature = "record"))]
    pub(crate) fn parse(text: &str) -> Option<ProgramVersion> {
        let mut parts = text.splitn(3, '.').map(|part| part.parse().ok());
        Some(ProgramVersion([parts.next()??, parts.next()??, parts.next()??]))
    }
}

impl Default for ProgramVersion {
    fn default() -> ProgramVersion {
        const OWN: [u16; 3] = [
            number(env!("CARGO_PKG_VERSION_MAJOR")),
            number(env!("CARGO_PKG_VERSION_MINOR")),
            number(env!("CARGO_PKG_VERSION_PATCH")),
        ];
        ProgramVersion(OWN)
    }
}

impl fmt::Display for ProgramVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.0;
        write!(f, "{major}.{minor}.{patch}")
    }
}

const fn number(text: &str) -> u16 {
    match u16::from_str_radix(text, 10) {
        Ok(number) => number,
        Err(_) => panic!("a part of a version is a small number"),
    }
}
