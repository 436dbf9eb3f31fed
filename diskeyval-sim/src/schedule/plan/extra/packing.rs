//! Packs a further fault or setting into a [`Disturbance`], and declares the kinds.
//!
//! The disturbance is a [`CARRIER`] whose second node does not exist, which no other possible plan has. The number of that node
//! selects the kind, and group and strength hold the parameters. The target and the duration keep their meaning, so shrinking
//! shortens these faults like any other. Only the text of a schedule is stable: the numbers may change.

use core::time::Duration;

use super::{Extra, ExtraFault, ExtraSetting};
use crate::schedule::faults::Fault;
use crate::schedule::plan::{Disturbance, Target, Targets, What};

const CARRIER: Fault = Fault::CutLink;

/// The second node for the first kind of fault. The kinds of settings follow those of faults.
const FIRST_KIND: usize = 1 << 16;

/// The most parameters of a kind.
pub(super) const PARAMETERS: usize = 4;

/// The place of a kind in its list, and its parameters.
pub(super) type Packed = (usize, [u32; PARAMETERS]);

impl Extra {
    pub(super) fn pack(self) -> What {
        let (first, (kind, bits), one, lasting) = match self {
            Extra::Fault { fault, target, lasting } => (0, fault.pack(), target, lasting),
            Extra::Setting(setting) => {
                (ExtraFault::NAMES.len(), setting.pack(), Target::Leader, Duration::ZERO)
            }
        };
        let [group, strength] = [0, 2].map(|at| u64::from(bits[at]) << 32 | u64::from(bits[at + 1]));
        let nodes = Targets { one, other: Target::Node(FIRST_KIND + first + kind), group };
        What::Disturb(Disturbance { fault: CARRIER, nodes, lasting, strength })
    }

    /// Returns the fault or setting that a deed stands for, if it is one of these and its parameters are possible.
    pub(crate) fn unpack(what: &What) -> Option<Extra> {
        let What::Disturb(Disturbance { fault: CARRIER, nodes, lasting, strength }) = *what else {
            return None;
        };
        let Target::Node(other) = nodes.other else { return None };
        let kind = other.checked_sub(FIRST_KIND)?;
        let halves = [nodes.group >> 32, nodes.group, strength >> 32, strength];
        let bits = halves.map(|half| u32::try_from(half & u64::from(u32::MAX)).expect("32 bits"));
        Some(match kind.checked_sub(ExtraFault::NAMES.len()) {
            None => Extra::Fault { fault: ExtraFault::unpack((kind, bits))?, target: nodes.one, lasting },
            Some(kind) => Extra::Setting(ExtraSetting::unpack((kind, bits))?),
        })
    }
}

/// Declares an enum of kinds. Each has a name in schedules, and parameters with a type and an optional range.
macro_rules! kinds {
    ($(#[$about:meta])* enum $kinds:ident {
        $($(#[$doc:meta])* $kind:ident = $name:literal { $($field:ident: $type:ty $([$range:expr])?),* $(,)? },)*
    }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub(crate) enum $kinds {
            $($(#[$doc])* $kind { $($field: $type),* },)*
        }

        const _: () = {
            use packing::{PARAMETERS, Packed};
            use parameter::Parameter;

            $(assert!(<[&str]>::len(&[$(stringify!($field)),*]) <= PARAMETERS, "too many parameters");)*

            impl $kinds {
                /// The names of all kinds.
                pub(crate) const NAMES: &'static [&'static str] = &[$($name),*];

                pub(crate) fn name(self) -> &'static str {
                    match self { $($kinds::$kind { .. } => $name,)* }
                }

                /// Returns the parameters as in a schedule, with a space before each word.
                fn parameters(self) -> String {
                    match self {
                        $($kinds::$kind { $($field),* } => {
                            <[String]>::concat(&[$(format!(" {} {}", stringify!($field), $field.text())),*])
                        })*
                    }
                }

                /// Parses the parameters of a kind. Returns `None` if there is no kind of this name.
                pub(super) fn parse(name: &str, words: &[&str]) -> Option<Result<$kinds, String>> {
                    let parse = match name {
                        $($name => |words: &[&str]| {
                            let [$(stringify!($field), $field),*] = words else {
                                let form = <[&str]>::join(&[$(concat!(stringify!($field), " …")),*], " ");
                                return Err(format!("the parameters of `{}` are `{form}`", $name));
                            };
                            $kinds::$kind { $($field: Parameter::parse($field)?),* }.checked()
                        },)*
                        _ => return None,
                    };
                    Some(parse(words))
                }

                fn checked(self) -> Result<$kinds, String> {
                    match self {
                        $($kinds::$kind { $($field),* } => {
                            $(let _ = $field; $($field.check(stringify!($field), &($range))?;)?)*
                        })*
                    }
                    Ok(self)
                }

                fn pack(self) -> Packed {
                    let mut bits = [0; PARAMETERS];
                    let mut put = |all: &[u32]| bits[..all.len()].copy_from_slice(all);
                    match self { $($kinds::$kind { $($field),* } => put(&[$($field.to_bits()),*]),)* }
                    let kind = Self::NAMES.iter().position(|name| *name == self.name());
                    (kind.expect("every kind has a name"), bits)
                }

                fn unpack((kind, bits): Packed) -> Option<$kinds> {
                    let unpacked = match *Self::NAMES.get(kind)? {
                        $($name => {
                            let [$($field,)* ..] = bits;
                            $kinds::$kind { $($field: Parameter::from_bits($field)),* }
                        })*
                        _ => return None,
                    };
                    unpacked.checked().ok()
                }
            }
        };
    };
}

pub(super) use kinds;
