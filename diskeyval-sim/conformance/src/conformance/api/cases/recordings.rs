//! The flight recorder, and full recordings.

use std::assert_matches;
use std::fs;

use diskeyval_core::Config;
use diskeyval_core::host::StartError;
use diskeyval_core::record::{FlightRecording, Note, Replay, RequestKind, Step};

use super::super::fixture::{Fixture, NAMES, end_all, until};

pub(super) async fn both(fixture: &Fixture<'_>) {
    let dir = fixture.dir("recordings/full");
    let nodes = fixture.found(&NAMES, |name| fixture.durable(name).record(&dir)).await;
    nodes[1].set("secret", "value").await.expect("committed");
    end_all(&nodes[1..]).await;
    let files_of = |dir: &str| {
        fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path())
    };
    until("a node that has lost its leader writes its flight recording", async || {
        files_of(&fixture.dir("n1")).any(|file| {
            fs::read(file).is_ok_and(|bytes| FlightRecording::from_bytes(&bytes).is_ok())
        })
    })
    .await;
    nodes[0].end().await;

    let bytes = nodes[1].record().expect("it is on by default, and outlives the node").to_bytes();
    let notes = FlightRecording::from_bytes(&bytes).expect("a recording").notes();
    assert!(
        notes.iter().any(
            |(_, note)| matches!(note, Note::Requests(done) if done.kind == RequestKind::Write)
        )
    );
    assert_matches!(notes.last(), Some((_, Note::Ended(None))));

    assert_eq!(files_of(&dir).count(), nodes.len());
    for file in files_of(&dir) {
        #[cfg(unix)]
        assert_eq!(
            std::os::unix::fs::MetadataExt::mode(&fs::metadata(&file).expect("a file")) & 0o777,
            0o600
        );
        let mut replay = Replay::open(fs::read(file).into_iter()).expect("a recording");
        let last = std::iter::repeat_with(|| replay.step()).find(|step| *step != Ok(Step::Matches));
        assert_eq!(last, Some(Ok(Step::Over { is_complete: true })));
    }
}

pub(super) async fn neither(fixture: &Fixture<'_>) {
    let node = fixture.alone_with(|config: &mut Config| config.limits.flight_bytes = 0).await;
    assert!(node.record().is_none());
    node.end().await;
    fs::write(fixture.dir("file"), "").expect("a file");
    let refusal = fixture.refusal(fixture.config("n1").record(&fixture.dir("file")));
    assert!(
        matches!(refusal, StartError::Io { .. })
            && refusal.to_string().contains("name a directory"),
        "{refusal}"
    );
}
