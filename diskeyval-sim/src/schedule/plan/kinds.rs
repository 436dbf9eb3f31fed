//! Declares the kinds of faults and of further settings, and derives their text.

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
        #[allow(missing_docs, reason = "each kind describes its parameters")]
        #[non_exhaustive]
        pub enum $kinds {
            $($(#[$doc])* $kind { $($field: $type),* },)*
        }

        #[allow(dead_code, reason = "only faults need some of these")]
        const _: () = {
            use $crate::schedule::plan::Victim;
            use $crate::schedule::plan::parameter::Parameter;

            impl $kinds {
                /// The name of each kind, and those of its parameters.
                pub(crate) const FORMS: &'static [(&'static str, &'static [&'static str])] =
                    &[$(($name, &[$(stringify!($field)),*])),*];

                /// Returns its name in schedules.
                pub fn name(self) -> &'static str {
                    match self { $($kinds::$kind { .. } => $name,)* }
                }

                /// Returns the words of the parameters: the name and the value of each.
                pub(crate) fn parameters(self) -> Vec<String> {
                    match self {
                        $($kinds::$kind { $($field),* } => {
                            vec![$(stringify!($field).to_owned(), $field.text()),*]
                        })*
                    }
                }

                /// Returns the parameters that name a node.
                pub(crate) fn victims_mut(&mut self) -> Vec<&mut Victim> {
                    let all: Vec<Option<&mut Victim>> = match self {
                        $($kinds::$kind { $($field),* } => vec![$($field.as_victim()),*],)*
                    };
                    all.into_iter().flatten().collect()
                }

                /// Parses the parameters of a kind. Returns `None` if there is no kind of this
                /// name.
                pub(crate) fn parse(name: &str, words: &[&str]) -> Option<Result<$kinds, String>> {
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

                /// Checks that each parameter is within its range.
                pub(crate) fn checked(self) -> Result<$kinds, String> {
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

/// Declares an enum whose variants are words of a schedule.
macro_rules! words {
    ($(#[$about:meta])* enum $words:ident {
        $($(#[$doc:meta])* $word:ident = $name:literal,)*
    }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
        pub enum $words {
            $($(#[$doc])* $word,)*
        }

        impl $crate::schedule::plan::parameter::Parameter for $words {
            fn parse(word: &str) -> Result<$words, String> {
                match word {
                    $($name => Ok($words::$word),)*
                    _ => {
                        let words = [$($name),*].join(", ");
                        Err(format!("{word:?} is not understood: say {words}"))
                    }
                }
            }

            fn text(self) -> String {
                match self { $($words::$word => $name,)* }.into()
            }
        }
    };
}

pub(super) use {kinds, words};
