//! Declares the kinds of further faults and settings, and derives their text.

/// Declares an enum of kinds. Each has a name in schedules, and parameters with a type and an
/// optional range.
macro_rules! kinds {
    ($(#[$about:meta])* enum $kinds:ident {
        $(
            $(#[$doc:meta])*
            $kind:ident = $name:literal { $($field:ident: $type:ty $([$range:expr])?),* $(,)? },
        )*
    }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum $kinds {
            $($(#[$doc])* $kind { $($field: $type),* },)*
        }

        const _: () = {
            use parameter::Parameter;

            impl $kinds {
                /// The names of all kinds.
                #[allow(dead_code, reason = "only a test lists the settings")]
                pub(crate) const NAMES: &'static [&'static str] = &[$($name),*];

                pub(crate) fn name(self) -> &'static str {
                    match self { $($kinds::$kind { .. } => $name,)* }
                }

                /// Returns the parameters as in a schedule, with a space before each word.
                fn parameters(self) -> String {
                    match self {
                        $($kinds::$kind { $($field),* } => {
                            <[String]>::concat(&[
                                $(format!(" {} {}", stringify!($field), $field.text())),*
                            ])
                        })*
                    }
                }

                /// Parses the parameters of a kind. Returns `None` if there is no kind of this
                /// name.
                pub(super) fn parse(name: &str, words: &[&str]) -> Option<Result<$kinds, String>> {
                    let parse = match name {
                        $($name => |words: &[&str]| {
                            let [$(stringify!($field), $field),*] = words else {
                                let form =
                                    <[&str]>::join(&[$(concat!(stringify!($field), " …")),*], " ");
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
            }
        };
    };
}

pub(super) use kinds;
