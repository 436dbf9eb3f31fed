//! Checks a part of all images, and that the recorded run has every event.

use diskeyval_sim::internal::images::{Wanted, enumerate, record};

#[test]
fn the_recorded_run_has_every_event() {
    let recording = record().expect("a run that ends");
    let came: Vec<&str> = recording.came_about.iter().map(|(what, _)| *what).collect();
    for what in [
        "an entry",
        "a term entered",
        "a vote for itself",
        "a vote for another",
        "the end of the log given up",
        "a snapshot of the leader's taken",
        "a rotten file set aside",
        "rot after a release from memory",
    ] {
        assert!(came.contains(&what), "{what}: {came:?}");
    }
}

#[test]
fn the_result_does_not_depend_on_the_number_of_parts() {
    let recording = record().expect("a run that ends");
    let part = |part| enumerate(&recording, Wanted { every: 997, part, only: None, enough: 1 });
    let whole = part((0, 1));
    let mut halves = part((0, 2));
    halves.add(part((1, 2)));
    assert_eq!(whole.failed, []);
    assert!(whole.images >= 50_000, "{}", whole.images);
    assert_eq!(
        (whole.images, whole.judged, whole.digest),
        (halves.images, halves.judged, halves.digest)
    );
}
