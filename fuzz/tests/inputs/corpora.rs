//! Runs all targets with the inputs in `corpus`: those that once failed, and those with the best
//! coverage.

use std::collections::BTreeSet;
use std::fs;
use std::num::NonZero;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use bytes::Bytes;
use diskeyval_core::identity::of_certificate;
use diskeyval_fuzz::corpus::{PACKED, unpack};
use diskeyval_fuzz::write::framed;
use diskeyval_fuzz::{TARGETS, Target};
use diskeyval_proto::inspect::decode::Format;
use diskeyval_proto::inspect::{Ear, Word};
use diskeyval_sim::lines;
use diskeyval_sim::plan::Plan;

use crate::repeats::repeats;

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn names(folder: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(folder).unwrap_or_else(|why| panic!("{}: {why}", folder.display()));
    entries
        .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned())
        .collect()
}

fn targets() -> BTreeSet<String> {
    TARGETS.iter().map(|(name, _)| (*name).to_owned()).collect()
}

/// Runs every input that once failed, and 20 further inputs of each target. With
/// `DISKEYVAL_THOROUGH`, as in `.ci/release`, runs all. Uses all cores, since whole clusters take
/// long. If an input fails, its file is named.
#[test]
fn stored_inputs_pass() {
    let most = repeats(20, usize::MAX);
    let files_of = |(name, run): &Target| {
        let corpus = unpack(name);
        let run = *run;
        let (found, others): (Vec<_>, Vec<_>) =
            names(&corpus).into_iter().partition(|file| file.starts_with("found-"));
        let step = others.len().div_ceil(most).max(1);
        found
            .into_iter()
            .chain(others.into_iter().step_by(step))
            .map(move |file| (corpus.join(file), run))
    };
    let files: Vec<_> = TARGETS.iter().flat_map(files_of).collect();
    assert!(files.len() >= 50, "only {} are left", files.len());
    let next = AtomicUsize::new(0);
    let replay = || {
        while let Some((file, run)) = files.get(next.fetch_add(1, Ordering::Relaxed)) {
            let bytes = fs::read(file).expect("readable");
            assert!(catch_unwind(|| run(&bytes)).is_ok(), "it fails by {}", file.display());
        }
    };
    // This panics if one of them does.
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(replay);
        }
    });
}

/// If a format changes, stored inputs may become invalid, and would then test nothing.
#[test]
fn stored_valid_inputs_are_still_valid() {
    let kept = |target: &str, prefix: &str| -> Vec<(String, Vec<u8>)> {
        let corpus = folder("corpus").join(target);
        let files = names(&corpus).into_iter().filter(|file| file.starts_with(prefix));
        let files: Vec<_> = files
            .map(|file| (file.clone(), fs::read(corpus.join(file)).expect("readable")))
            .collect();
        assert!(!files.is_empty(), "{target}: {prefix}");
        files
    };
    let words = kept("words", "word-");
    for (file, bytes) in &words {
        let mut ear = Ear::default();
        ear.push(framed(&bytes[1..]).into());
        assert_eq!(ear.next_word().map(|word| word.kind()), file.strip_prefix("word-"), "{file}");
    }
    assert_eq!(words.len(), Word::KINDS.len());
    for (format, name) in [(Format::Records, "records"), (Format::Slot, "slot")] {
        let bytes = &kept("words", name)[0].1[1..];
        assert!(format.decode(&Bytes::copy_from_slice(bytes)).is_some(), "{name}");
    }
    for (file, bytes) in
        kept("schedule", "").into_iter().filter(|(file, _)| !file.starts_with("found-"))
    {
        let text = str::from_utf8(&bytes).expect("a text");
        assert_eq!(Plan::parse(text).err().map(|why| why.to_string()), None, "{file}");
    }
    assert_eq!(
        lines::read(&kept("history", "all-kinds")[0].1[..]).err().map(|why| why.to_string()),
        None
    );
    let state = &kept("state", "golden")[0].1[2..];
    assert!(Format::State.decode(&Bytes::copy_from_slice(state)).is_some());
    for (file, bytes) in kept("certificate", "") {
        assert_eq!(of_certificate(&bytes).is_ok(), file != "authority", "{file}");
    }
}

#[test]
fn each_target_has_a_corpus_and_each_corpus_a_target() {
    assert_eq!(names(&folder("corpus")), targets());
    for (name, _) in TARGETS {
        assert!(!names(&folder("corpus").join(name)).is_empty(), "the corpus of {name} is empty");
    }
    assert_eq!(names(&folder("packed")), PACKED.iter().map(|name| format!("{name}.bin")).collect());
}

#[test]
fn each_target_has_a_file_for_the_fuzzer() {
    let files: BTreeSet<String> = targets().iter().map(|name| format!("{name}.rs")).collect();
    assert_eq!(names(&folder("fuzz_targets")), files);
    let manifest = fs::read_to_string(folder("Cargo.toml")).expect("readable");
    for (name, _) in TARGETS {
        let file = folder("fuzz_targets").join(format!("{name}.rs"));
        let source = fs::read_to_string(file).expect("readable");
        assert!(
            source.contains(&format!("diskeyval_fuzz::{name}::run(bytes)")),
            "{name} runs another"
        );
        let unpacks = source.contains(&format!("corpus::unpack(\"{name}\")"));
        assert_eq!(unpacks, PACKED.contains(name), "{name} must unpack its archive if it has one");
        assert!(manifest.contains(&format!("name = \"{name}\"")), "{name} is not in the manifest");
    }
}
