//! The rules that the simulator checks.

use core::fmt;

macro_rules! rules {
    ($($rule:ident)*) => {
        /// A rule of the simulator. The pages on invariants and on the simulator in the book
        /// "Internals" state each of them. A program names its own rules by text.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[allow(missing_docs, reason = "the book states them")]
        #[non_exhaustive]
        pub enum Rule {
            /// Nothing panics.
            Assert,
            $($rule,)*
        }

        impl Rule {
            /// Returns the name that violations and commands use, such as `E3`.
            pub fn name(self) -> &'static str {
                match self {
                    Rule::Assert => "assert",
                    $(Rule::$rule => stringify!($rule),)*
                }
            }
        }
    };
}

rules! {
    A1 A2 A3 A4 A5 A6 A7 A8 A9 A10
    B1
    C1 C2 C3 C4 C5 C6 C7 C8
    D1 D2 D3
    E1 E2 E3 E4 E5 E6 E7 E8 E9 E10
    H1 H2 H3 H4 H5 H6 H7 H8 H9 H10 H11 H12 H13 H14 H15 H16 H17 H18 H19 H20 H21 H22 H23 H24 H25
    H26 H27 H28 H29 H30 H31
    I1 I2 I3
    L1 L2 L3
    M1 M2 M3 M4
    O1 O2 O3 O4 O5 O6 O7
    P1 P2 P3 P4
    R1 R4 R5
    S1 S2 S3 S4 S5 S6 S7 S8 S9 S10 S11 S12 S13 S15 S16
    T1 T2 T3 T4 T5
    U1 U2 U3
    V1 V2 V3 V4 V5 V6 V7 V8 V9 V10 V11 V12 V13 V14 V15 V16 V17 V18 V19 V20 V22
    W1 W2 W3
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl From<Rule> for &'static str {
    fn from(rule: Rule) -> &'static str {
        rule.name()
    }
}

/// Compares the rule of a [`Violation`](super::observe::Violation).
impl PartialEq<Rule> for &str {
    fn eq(&self, rule: &Rule) -> bool {
        *self == rule.name()
    }
}
