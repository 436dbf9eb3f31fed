//! Makes plans from a fuzzer's bytes.

use arbitrary::{Arbitrary, Result, Unstructured};

use super::Plan;
use crate::schedule::choice::Choices;
use crate::schedule::draw::Wishes;
use crate::schedule::draw::programs::{LONGEST_FAULT, draw_for_program};

/// Each choice of the plan consumes some bytes. When they run out, the remaining choices take the
/// simplest value. In such a plan the store keeps all its guarantees, so it suits the tests of
/// programs.
impl<'a> Arbitrary<'a> for Plan {
    fn arbitrary(bytes: &mut Unstructured<'a>) -> Result<Plan> {
        let bytes = bytes.bytes(bytes.len())?;
        Ok(draw_for_program(
            &mut Choices::from_bytes(bytes),
            &Wishes::default(),
            LONGEST_FAULT,
            false,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_bytes_make_a_plan_that_is_possible() {
        let bytes: Vec<u8> = (0..=250).cycle().step_by(37).take(2000).collect();
        for length in [0, 1, 10, 100, 2000] {
            let plan = Plan::arbitrary(&mut Unstructured::new(&bytes[..length])).expect("a plan");
            assert_eq!(plan.check(), Ok(()), "of {length} bytes");
            assert!(!(plan.setting.ruin || plan.forgets() || plan.parts()), "of {length} bytes");
        }
    }
}
