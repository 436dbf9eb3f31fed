//! Reads schedules of version 1, which users have kept as tests.
//!
//! There, the digits of the noise select the habits, and most faults have one form, whose
//! `strength` holds all parameters:
//!
//! ```text
//! at 2250ms slow-link leader n1 group 0 for 300ms strength 417
//! ```

use core::time::Duration;

use super::text::{self, NODE, number, parse_span};
use super::{Action, Injection, Sectors, Setting, Target};
use crate::schedule::faults::Fault;
use crate::schedule::targets::Targets;

pub(super) const HEAD: &str = "diskeyval schedule 1";

/// The bits of the noise that make a run exact, and let it run the programs with locks.
const EXACT: u64 = 1 << 63;
const PROGRAMS: u64 = 1 << 32;

/// The bit of a strength that makes a fault its variant, such as `hold` of `slow-link`.
const VARIANT: u64 = 1 << 16;

pub(super) fn convert_noise(setting: &mut Setting) {
    setting.exact |= setting.noise & EXACT != 0;
    setting.programs = setting.noise & PROGRAMS != 0;
    setting.draw_noise(setting.noise & !EXACT);
}

pub(super) fn read_fault(words: &[&str], setting: &Setting) -> Result<Injection, String> {
    let [name, one, other, "group", group, "for", lasting, "strength", strength] = words else {
        return read_with_names(words);
    };
    let (fault, bit) = match *name {
        "hold" => (Fault::SlowLink, VARIANT),
        "time-out" => (Fault::Transfer, VARIANT),
        name => (name.parse().map_err(|error| format!("{error}"))?, 0),
    };
    let group =
        u64::from_str_radix(group, 2).map_err(|_| format!("{group:?} is no set of bits"))?;
    let targets = Targets { one: Target::parse(one)?, other: Target::parse(other)?, group };
    let strength = number::<u64>(strength)? | bit;
    let drawn =
        targets.drawn(fault, strength).ok_or_else(|| format!("`{name}` has no strength"))?;
    let is_variant = strength & VARIANT != 0;
    let action = match drawn {
        Action::SlowLink { node, to, .. } if is_variant => Action::Hold { node, to },
        Action::Transfer { node, .. } if is_variant => Action::TimeOut { node },
        Action::PausedClient { client } if is_variant => {
            Action::RestartedClient { client: client ^ VARIANT }
        }
        Action::PowerCut { group, .. } if setting.exact => {
            let all = [Sectors::None, Sectors::All, Sectors::First, Sectors::Rest];
            let keeps = all[(strength % 4) as usize];
            Action::PowerCut { group, later: Duration::ZERO, keeps }
        }
        action => action,
    };
    Ok(Injection { action, lasting: parse_span(lasting)? })
}

/// Reads a fault that had named parameters already. Each had a target, even if it hit no node.
fn read_with_names(words: &[&str]) -> Result<Injection, String> {
    let mut words = words.to_vec();
    if let [name, target, "for", ..] = &mut words[..] {
        if *name == "wrong-time" {
            *name = "wrong-date";
        }
        if Action::FORMS.iter().any(|(known, form)| known == name && form.first() != Some(&NODE)) {
            Target::parse(target)?;
            words.remove(1);
        }
    }
    text::read_fault(&words)
}

#[cfg(test)]
mod tests {
    use crate::schedule::plan::Plan;

    #[test]
    fn each_form_of_version_1_has_its_line_in_version_2() {
        let parse = |version, lines| Plan::parse(&format!("diskeyval schedule {version}\n{lines}"));
        for (old, new) in [
            ("noise 22", "noise 22\napplies-later\nno-events\npriorities 1"),
            ("noise 4294967299", "noise 4294967299\nprograms\nall-upgrade\nno-events"),
            ("at 1s crash leader n2 group 1 for 2s strength 5", "at 1s crash leader/n3 for 2s"),
            (
                "at 1s slow-link n1 leader group 0 for 2s strength 417",
                "at 1s slow-link n1 for 2s to leader/n2 by 17ms",
            ),
            ("at 1s hold n1 n2 group 0 for 2s strength 0", "at 1s hold n1 for 2s to n2"),
            (
                "at 1s reshape n1 n2 group 11 for 2s strength 49",
                "at 1s reconfigure n1 for 2s group 11 fill n2 addresses no",
            ),
            (
                "at 1s power-cut n1 n1 group 11 for 2s strength 2\nexact",
                "exact\nat 1s power-cut for 2s group 11 later 0s keeps first",
            ),
            (
                "at 1s paused-client n1 n1 group 0 for 2s strength 65537",
                "at 1s restarted-client for 2s client 1",
            ),
            ("at 1s conflicts leader for 2s", "at 1s conflicts for 2s"),
            (
                "at 1s wrong-time n2 for 2s seconds 3 ahead no",
                "at 1s wrong-date n2 for 2s seconds 3 ahead no",
            ),
        ] {
            assert_eq!(parse(1, old).expect(old), parse(2, new).expect(new));
        }
    }
}
