//! Errors of the node, as clients get them.

use alloc::format;

use diskeyval_proto::{Error, Refusal};

use crate::protocol::Failure;

/// Returns an error as clients get it. Its first word says what they can do:
///
/// - `TRYAGAIN`: the request has no effect, and can succeed later or at another node.
/// - `UNKNOWN`: it may have an effect.
/// - `OOM`: it has no effect, because it would take the keys above the quota.
/// - `ERR`: it is wrong, whatever node is asked.
pub(super) fn reply_text(error: &Error) -> Failure {
    let first = match error {
        Error::Unknown(_) => "UNKNOWN",
        _ if is_out_of_memory(error) => "OOM",
        Error::Refused(why) if is_permanent(why) => "ERR",
        Error::Refused(_) => "TRYAGAIN",
    };
    format!("{first} {error}").into()
}

pub(super) fn is_out_of_memory(error: &Error) -> bool {
    matches!(error, Error::Refused(Refusal::OutOfMemory { .. }))
}

/// Returns whether an error shows that this node reaches no majority.
pub(super) fn is_cut_off(error: &Error) -> bool {
    use Refusal::{Blocked, Damaged, Halted, NoQuorum, NotAdmitted, Stopped};
    matches!(
        error,
        Error::Unknown(_)
            | Error::Refused(
                NoQuorum { .. }
                    | NotAdmitted { .. }
                    | Blocked { .. }
                    | Damaged(_)
                    | Halted(_)
                    | Stopped
            )
    )
}

/// Returns whether the request itself is wrong.
#[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
fn is_permanent(why: &Refusal) -> bool {
    match why {
        Refusal::TooLarge { .. }
        | Refusal::BadBatch { .. }
        | Refusal::NotApplied { .. }
        | Refusal::BadTtl { .. }
        | Refusal::LeaseEnded
        | Refusal::LeaseFull
        | Refusal::NothingToRecover { .. }
        | Refusal::ReversedRange
        | Refusal::NotInitialized { .. }
        | Refusal::Codec { .. }
        | Refusal::AccessDenied { .. }
        | Refusal::NotFetched => true,
        Refusal::ByNode { is_temporary, .. } => !is_temporary,
        Refusal::Overloaded { .. }
        | Refusal::Blocked { .. }
        | Refusal::NoQuorum { .. }
        | Refusal::LogFull { .. }
        | Refusal::NotAdmitted { .. }
        | Refusal::OutOfMemory { .. }
        | Refusal::DiskFull
        | Refusal::NoRoom { .. }
        | Refusal::Damaged(_)
        | Refusal::SessionEnded
        | Refusal::Contended { .. }
        | Refusal::NotYet { .. }
        | Refusal::NotTransferred { .. }
        | Refusal::MembershipBusy { .. }
        | Refusal::NotChanged { .. }
        | Refusal::Stopped
        | Refusal::Halted(_) => false,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::String;
    use alloc::vec::Vec;

    use super::*;
    use diskeyval_proto::{Damage, Doubt, Fault, FileName, Index};

    #[test]
    fn the_first_word_says_what_to_do() {
        let why = || String::from("why");
        let damage = Damage { file: FileName::Superblock, at: 0, what: why() };
        let elsewhere_or_later: [Refusal; 13] = [
            Refusal::Overloaded { limit: "maxWrites" },
            Refusal::NoQuorum { why: why() },
            Refusal::LogFull { limit: 1 },
            Refusal::NotAdmitted { why: why() },
            Refusal::DiskFull,
            Refusal::NoRoom { full: Vec::new() },
            Refusal::Damaged(damage),
            Refusal::SessionEnded,
            Refusal::NotYet { why: why() },
            Refusal::ByNode { why: why(), is_temporary: true },
            Refusal::Stopped,
            Refusal::Halted(Fault::Superseded),
            Refusal::Halted(Fault::Diverged { at: Index(7) }),
        ];
        let never = [
            Refusal::TooLarge { what: "key", size: 2, limit: 1 },
            Refusal::BadBatch { why: why() },
            Refusal::NotApplied { why: why() },
            Refusal::ByNode { why: why(), is_temporary: false },
        ];
        let table =
            elsewhere_or_later.into_iter().map(|refusal| (refusal.into(), "TRYAGAIN refused: "));
        let table = table.chain(never.into_iter().map(|refusal| (refusal.into(), "ERR refused: ")));
        for (error, start) in table.chain([(Error::Unknown(Doubt::Stopped), "UNKNOWN unknown: ")]) {
            assert!(reply_text(&error).starts_with(start), "{error:?}");
        }
    }
}
