use std::sync::mpsc::sync_channel;

use diskeyval_proto::ConnId;

use super::*;

fn settings() -> Settings {
    Config::new("n1").and_then(|config| config.validate()).expect("the defaults")
}

/// A disk that waits for a message before each write, and is full once there is no sender.
struct Disk(Receiver<()>);

impl io::Write for Disk {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.recv().map(|()| bytes.len()).map_err(|_| io::ErrorKind::StorageFull.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn recording_to(disk: Disk) -> Recorders {
    let mut recorders = Recorders::none(settings().node_id().clone());
    recorders
        .record_to(FullRecorder::new(&settings(), &Seed::from_u64(1)).0, disk)
        .expect("a thread");
    recorders
}

fn receive(recorders: &mut Recorders, bytes: usize) {
    recorders
        .begin(Instant::ZERO, None)
        .input(&Input::Received { conn: ConnId(1), bytes: vec![0; bytes].into() });
    let settings =
        Config::new("n1").and_then(|config| config.validate()).expect("a good configuration");
    recorders.after_turn(&Engine::open(settings, Seed::from_u64(1)), true);
}

#[test]
fn a_disk_that_does_not_keep_up_ends_the_recording_and_holds_up_no_turn() {
    let (_stalled, disk) = sync_channel(0);
    let mut recorders = recording_to(Disk(disk));
    receive(&mut recorders, CHUNK_BYTES);
    recorders
        .writer
        .as_ref()
        .expect("it goes on")
        .queued_bytes
        .fetch_add(MAX_QUEUED_BYTES, Ordering::Relaxed);
    receive(&mut recorders, CHUNK_BYTES);
    assert!(recorders.full.is_none() && !recorders.finish(&StopReason::Stopped, true).is_written());
}

#[test]
fn a_full_disk_ends_the_recording() {
    let mut recorders = recording_to(Disk(sync_channel(0).1));
    receive(&mut recorders, CHUNK_BYTES);
    assert!(recorders.threads.take().0.recv().is_err(), "the thread ends");
    receive(&mut recorders, CHUNK_BYTES);
    assert!(recorders.full.is_none() && recorders.writer.is_none());
}

#[test]
fn a_node_keeps_five_flight_recordings_at_least_an_hour_apart_and_leaves_other_files() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("n1-mine.flight"), "").expect("a file");
    let recorder =
        FlightRecorder::new(&settings(), &Seed::from_u64(1), Instant::ZERO).expect("the default");
    let directory = OpenDirectory::open(dir.path()).expect("a directory");
    let written = (0..=14).map(|half_hours| {
        let recording = recorder.recording(
            "a test",
            Instant::ZERO,
            Duration::from_secs(86_400 + half_hours * 1800),
        );
        save_flight_file(&directory, &recording).expect("it is written").is_some()
    });
    assert!(written.eq((0..=14).map(|half_hours| half_hours % 2 == 0)));
    let names = fs::read_dir(dir.path())
        .expect("a directory")
        .map(|entry| entry.expect("an entry").file_name());
    let mut names: Vec<String> = names.map(|name| name.into_string().expect("text")).collect();
    names.sort();
    let own = (3..=7).map(|hour| format!("n1-19700102T0{hour}0000Z.flight"));
    assert_eq!(names, own.chain(["n1-mine.flight".into()]).collect::<Vec<_>>());
}

#[test]
fn a_halt_or_a_stop_leaves_a_flight_recording_in_a_directory_that_was_opened() {
    for (end, is_open, why) in [
        (StopReason::Crashed, true, Some("the node has halted")),
        (StopReason::Crashed, false, None),
        (StopReason::Stopped, true, Some("the node has stopped")),
        (StopReason::Stopped, false, None),
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().to_str().expect("text");
        let locked = Directory::open(path).expect("free");
        let config = Config::new("n1").expect("a name").persist(path).bootstrap();
        let mut recorders =
            Recorders::open(&config, &settings(), &Seed::from_u64(1), Some(&locked))
                .expect("no file");
        assert!(recorders.finish(&end, is_open).0.recv().is_err(), "the threads end");
        let read = |entry: io::Result<fs::DirEntry>| {
            FlightRecording::from_bytes(&fs::read(entry.ok()?.path()).ok()?).ok()
        };
        let whys: Vec<_> = fs::read_dir(&dir)
            .expect("a directory")
            .filter(|entry| !entry.as_ref().is_ok_and(|entry| entry.file_name() == "lock"))
            .map(|entry| read(entry).map(|it| it.why().to_string()))
            .collect();
        assert_eq!(whys, Vec::from_iter(why.map(|why| Some(why.to_string()))));
    }
}
