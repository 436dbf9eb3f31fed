//! The source of all random choices. The checker has it, since the demo of the command draws from
//! it, too.

pub use diskeyval_checker::choice::{Choices, for_all};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_seed_makes_the_same_choices_for_ever() {
        let mut choices = Choices::from_seed(1);
        let drawn: Vec<u64> = (0..6).map(|_| choices.below(1000)).collect();
        assert_eq!(drawn, [566, 745, 971, 444, 444, 762]);
    }

    #[test]
    fn bytes_make_choices_until_they_end() {
        let mut choices = Choices::from_bytes(&[7, 1, 2, 255]);
        assert_eq!(choices.below(10), 7);
        assert_eq!(choices.below(1000), 0x201);
        assert_eq!(choices.below(1), 0, "nothing to choose, nothing taken");
        assert!(choices.chance(1, 256));
        assert_eq!(choices.below(10), 0);
        assert!(!choices.chance(1, 2));
    }

    #[test]
    fn every_sequence_is_enumerated_once() {
        let mut seen = std::collections::BTreeSet::new();
        let runs = for_all(|choices| {
            let word: Vec<u64> = (0..3).map(|place| choices.below(place + 1)).collect();
            assert!(seen.insert(word));
        });
        assert_eq!((runs, seen.len()), (6, 6));
    }

    #[test]
    fn an_enumeration_follows_choices_that_depend_on_earlier_ones() {
        let mut sums = std::collections::BTreeSet::new();
        let runs = for_all(|choices| {
            let dice = choices.below(3);
            let more = if dice == 2 { choices.below(2) } else { 0 };
            sums.insert(dice + more);
        });
        assert_eq!((runs, sums.len()), (4, 4));
    }
}
