//! Carries out disk operations in real directories.

use std::assert_matches;
use std::fs;
use std::thread;

use tempfile::TempDir;

use super::*;
use crate::error::StartError;

const SEGMENT: FileName = FileName::Segment(1);

/// A directory that is removed when it is dropped.
struct Scratch(TempDir);

impl Scratch {
    fn new() -> Scratch {
        Scratch(tempfile::tempdir().expect("a directory"))
    }

    fn text(&self) -> &str {
        self.0.path().to_str().expect("a name that is text")
    }

    fn files(&self) -> Files {
        Files::new(Directory::open(self.text()).expect("a directory of our own"))
    }

    /// Returns the names of all files except for the lock.
    fn names(&self) -> Vec<String> {
        let entries =
            fs::read_dir(&self.0).expect("a directory").map(|entry| entry.expect("an entry"));
        let mut names: Vec<_> = entries
            .map(|entry| entry.file_name().into_string().expect("text"))
            .filter(|name| name != "lock")
            .collect();
        names.sort();
        names
    }
}

fn create(file: FileName, size: u64) -> DiskOp {
    DiskOp::Create { file, size }
}

fn write(file: FileName, at: u64, parts: &[&'static [u8]]) -> DiskOp {
    DiskOp::Write { file, at, parts: parts.iter().copied().map(Bytes::from_static).collect() }
}

fn read(file: FileName, at: u64, len: usize) -> DiskOp {
    DiskOp::Read { file, at, len }
}

fn bytes(bytes: &'static [u8]) -> Result<DiskDone, DiskError> {
    Ok(DiskDone::Read(Bytes::from_static(bytes)))
}

fn listed(files: &mut Files) -> Vec<(FileName, u64)> {
    let Ok(DiskDone::Listed(mut found)) = files.perform(DiskOp::List) else { panic!("a list") };
    found.sort();
    found
}

const DONE: Result<DiskDone, DiskError> = Ok(DiskDone::Done);

/// The test harness captures normal output, and this note has to be visible in the log.
#[cfg(target_os = "linux")]
fn skipped(why: &str) {
    let _ = writeln!(io::stderr(), "SKIPPED: {why}");
}

// ---- Operations ---------------------------------------------------------------------------------

#[test]
fn written_data_is_read_by_the_next_process() {
    let dir = Scratch::new();
    let mut files = dir.files();
    assert_eq!(files.perform(create(SEGMENT, 10_000)), DONE);
    assert_eq!(files.perform(write(SEGMENT, 4096, &[b"one", b"", b"two", b"three"])), DONE);
    assert_eq!(files.perform(write(SEGMENT, 0, &[b"alone"])), DONE);
    assert_eq!(files.perform(write(SEGMENT, 9999, &[])), DONE);
    assert_eq!(files.perform(DiskOp::Sync { file: SEGMENT }), DONE);
    drop(files);
    let mut files = dir.files();
    assert_eq!(listed(&mut files), [(SEGMENT, 10_000)]);
    assert_eq!(files.perform(read(SEGMENT, 4095, 13)), bytes(b"\0onetwothree\0"));
    assert_eq!(files.perform(read(SEGMENT, 0, 6)), bytes(b"alone\0"));
}

#[cfg(unix)]
#[test]
fn other_users_cannot_read_the_files() {
    use std::os::unix::fs::PermissionsExt;
    let dir = Scratch::new();
    let mode = |name: &str| {
        let found = fs::metadata(dir.0.path().join(name)).expect("it is there");
        found.permissions().mode() & 0o777
    };
    let within = dir.0.path().join("n1/data");
    let open = || Files::new(Directory::open(within.to_str().expect("text")).expect("it is free"));
    let mut files = open();
    assert_eq!(files.perform(create(SEGMENT, 10)), DONE);
    let name = format!("n1/data/{SEGMENT}");
    assert_eq!((mode("n1/data"), mode(&name), mode("n1/data/lock")), (0o700, 0o600, 0o600));

    // An earlier version let others read it. The mode of the directory may have been chosen.
    let set = |name: &str, mode| {
        fs::set_permissions(dir.0.path().join(name), fs::Permissions::from_mode(mode))
            .expect("our own");
    };
    fs::write(dir.0.path().join("n1/data/aside-1-x"), "old").expect("written");
    for (name, mode) in [("n1/data", 0o750), (&*name, 0o644), ("n1/data/aside-1-x", 0o644)] {
        set(name, mode);
    }
    drop(files);
    open();
    assert_eq!((mode("n1/data"), mode(&name), mode("n1/data/aside-1-x")), (0o750, 0o600, 0o600));
}

#[test]
fn a_read_stops_at_the_end_of_the_file() {
    let dir = Scratch::new();
    let mut files = dir.files();
    assert_eq!(files.perform(create(SEGMENT, 4)), DONE);
    assert_eq!(files.perform(write(SEGMENT, 0, &[b"abcd"])), DONE);
    assert_eq!(files.perform(read(SEGMENT, 2, 100)), bytes(b"cd"));
    assert_eq!(files.perform(read(SEGMENT, 4, 1)), bytes(b""));
    assert_eq!(
        files.perform(read(SEGMENT, u64::MAX, usize::MAX)),
        bytes(b""),
        "and no memory is taken for it"
    );
}

/// Otherwise a scrub would never see what has become of the disk.
#[cfg(target_os = "linux")]
#[test]
fn what_was_read_is_not_read_from_the_cache_again() {
    const PART: usize = 256 << 10;
    const TMPFS: i64 = 0x0102_1994;
    let dir = Scratch::new();
    let mut files = dir.files();
    assert_eq!(files.perform(create(SEGMENT, 8 << 20)), DONE);
    let file = File::open(dir.0.path().join(SEGMENT.to_string())).expect("it was created");
    let is_cached = || {
        let mut byte = [0];
        let parts = &mut [io::IoSliceMut::new(&mut byte)];
        rustix::io::preadv2(&file, parts, 0, rustix::io::ReadWriteFlags::NOWAIT).is_ok()
    };
    let is_in_memory = rustix::fs::statfs(dir.text()).is_ok_and(|found| found.f_type == TMPFS);
    if is_in_memory || !is_cached() {
        return skipped("this file system is in memory, or does not tell what it caches");
    }
    for at in (1..).step_by(PART).take_while(|at| *at < 8 << 20) {
        assert!(files.perform(read(SEGMENT, at, PART)).is_ok());
    }
    assert!(!is_cached());
}

#[test]
fn the_parts_of_a_write_are_written_in_order() {
    let dir = Scratch::new();
    let mut files = dir.files();
    let whole: Bytes = (0..5_000_000_u32).map(|n| (n % 251) as u8).collect::<Vec<_>>().into();
    let size = whole.len() as u64;
    assert_eq!(files.perform(create(SEGMENT, size + 7)), DONE);
    let (mut parts, mut at) = (Vec::new(), 0);
    for len in [1, 700_000, 2_000_000, 0, 10, 1 << 20, 3, 600_000].into_iter().cycle() {
        let end = whole.len().min(at + len);
        parts.push(whole.slice(at..end));
        at = end;
        if at == whole.len() {
            break;
        }
    }
    assert_eq!(files.perform(DiskOp::Write { file: SEGMENT, at: 7, parts }), DONE);
    assert!(
        files.perform(read(SEGMENT, 7, whole.len())) == Ok(DiskDone::Read(whole)),
        "byte for byte"
    );
}

#[test]
fn a_new_file_is_zeros_with_all_its_blocks() {
    let dir = Scratch::new();
    let mut files = dir.files();
    let size = (1 << 20) + 4097;
    assert_eq!(files.perform(create(SEGMENT, size)), DONE);
    assert_eq!(dir.names(), ["wal-0000000000000001"]);
    let Ok(DiskDone::Read(found)) = files.perform(read(SEGMENT, 0, usize::MAX)) else {
        panic!("bytes")
    };
    assert!(found.len() as u64 == size && found.iter().all(|byte| *byte == 0));
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        let found = fs::metadata(dir.0.path().join(SEGMENT.to_string())).expect("a file");
        assert!(found.blocks() * 512 >= size, "{} blocks", found.blocks());
    }
    assert_eq!(files.perform(create(FileName::Superblock, 0)), DONE);
}

#[test]
fn an_existing_file_is_not_created_again() {
    let dir = Scratch::new();
    let mut files = dir.files();
    assert_eq!(files.perform(create(SEGMENT, 3)), DONE);
    assert_eq!(files.perform(write(SEGMENT, 0, &[b"abc"])), DONE);
    let again = files.perform(create(SEGMENT, 9));
    let Err(DiskError::Failed(why)) = again else { panic!("{again:?}") };
    assert!(why.contains("wal-0000000000000001"), "{why}");
    assert_eq!(files.perform(read(SEGMENT, 0, 9)), bytes(b"abc"));
}

#[test]
fn a_missing_file_is_reported_but_can_be_removed_and_quarantined() {
    let dir = Scratch::new();
    let mut files = dir.files();
    for what in [write(SEGMENT, 0, &[b"x"]), DiskOp::Sync { file: SEGMENT }, read(SEGMENT, 0, 1)] {
        assert_eq!(files.perform(what), Err(DiskError::Missing));
    }
    assert_eq!(files.perform(DiskOp::Remove { file: SEGMENT }), DONE);
    assert_eq!(files.perform(DiskOp::SetAside { file: SEGMENT, under: 1 }), DONE);
    assert!(dir.names().is_empty(), "and nothing has come about by it");
}

#[test]
fn a_removed_file_can_be_created_again() {
    let dir = Scratch::new();
    let mut files = dir.files();
    assert_eq!(files.perform(create(SEGMENT, 3)), DONE);
    assert_eq!(files.perform(write(SEGMENT, 0, &[b"abc"])), DONE);
    assert_eq!(files.perform(DiskOp::Remove { file: SEGMENT }), DONE);
    assert_eq!(
        files.perform(read(SEGMENT, 0, 3)),
        Err(DiskError::Missing),
        "not by a handle either"
    );
    assert_eq!(files.perform(create(SEGMENT, 2)), DONE);
    assert_eq!(files.perform(read(SEGMENT, 0, 3)), bytes(b"\0\0"));
}

#[test]
fn a_quarantined_file_has_a_new_name_and_the_same_content() {
    let dir = Scratch::new();
    let mut files = dir.files();
    let aside = DiskOp::SetAside { file: SEGMENT, under: 0x2a };
    assert_eq!(files.perform(create(SEGMENT, 3)), DONE);
    assert_eq!(files.perform(write(SEGMENT, 0, &[b"abc"])), DONE);
    assert_eq!(files.perform(aside.clone()), DONE);
    assert_eq!(files.perform(aside.clone()), DONE, "it was moved before");
    assert_eq!(listed(&mut files), []);
    let name = "aside-000000000000002a-wal-0000000000000001";
    assert_eq!(dir.names(), [name]);
    assert_eq!(FileName::parse(name), None);
    assert_eq!(fs::read(dir.0.path().join(name)).expect("a file"), b"abc");
    assert_eq!(files.perform(create(SEGMENT, 1)), DONE);
    assert_matches!(
        files.perform(aside),
        Err(DiskError::Failed(_)),
        "nothing that was kept is overwritten"
    );
    assert_eq!(fs::read(dir.0.path().join(name)).expect("a file"), b"abc");
}

#[test]
fn foreign_files_are_neither_listed_nor_changed() {
    let dir = Scratch::new();
    for foreign in ["wal-1", "notes.txt", "new-plan", "aside-1-wal-0000000000000001"] {
        fs::write(dir.0.path().join(foreign), "theirs").expect("a file");
    }
    fs::create_dir(dir.0.path().join("lost+found")).expect("a directory");
    let before = dir.names();
    let mut files = dir.files();
    assert_eq!(listed(&mut files), []);
    assert_eq!(dir.names(), before);
}

#[test]
fn files_are_reopened_when_needed() {
    let dir = Scratch::new();
    let mut files = dir.files();
    files.max_open = MIN_OPEN;
    let count = 3 * MIN_OPEN as u64;
    for number in 1..=count {
        assert_eq!(files.perform(create(FileName::Segment(number), 8)), DONE);
        assert_eq!(
            files.perform(DiskOp::Write {
                file: FileName::Segment(number),
                at: 0,
                parts: vec![number.to_le_bytes().to_vec().into()],
            }),
            DONE
        );
    }
    assert_eq!(
        files.open_files(),
        usize::try_from(count).expect("few"),
        "what is not durable stays open"
    );
    for number in 1..=count {
        assert_eq!(files.perform(DiskOp::Sync { file: FileName::Segment(number) }), DONE);
    }
    for number in 1..=count {
        let found = files.perform(read(FileName::Segment(number), 0, 8));
        assert_eq!(found, Ok(DiskDone::Read(number.to_le_bytes().to_vec().into())));
    }
    assert_eq!(files.perform(create(FileName::Snapshot(1), 1)), DONE);
    assert!(files.open_files() <= MIN_OPEN);
}

/// The current segment, the file that reserves space, and the next segment.
#[test]
fn the_files_for_the_next_writes_stay_open() {
    let dir = Scratch::new();
    let mut files = dir.files();
    files.max_open = MIN_OPEN;
    for number in 1..=3 * MIN_OPEN as u64 {
        assert_eq!(files.perform(create(FileName::Segment(number), 8)), DONE);
    }
    for number in 1..=2 * MIN_OPEN as u64 {
        assert!(files.perform(read(FileName::Segment(number), 0, 8)).is_ok());
    }
    let newest = (3 * MIN_OPEN as u64 - 2)..=3 * MIN_OPEN as u64;
    assert!(newest.into_iter().all(|number| files.open.contains_key(&FileName::Segment(number))));
    assert!(files.open_files() <= MIN_OPEN);
}

// ---- Directories --------------------------------------------------------------------------------

#[test]
fn a_directory_is_created_with_its_parents() {
    let dir = Scratch::new();
    let path = dir.0.path().join("a/b/c");
    let directory = Directory::open(path.to_str().expect("text")).expect("made");
    assert!(path.is_dir());
    drop(directory);
    Directory::open(path.to_str().expect("text")).expect("it is there, and free");
}

#[test]
fn a_directory_is_locked_and_the_error_names_its_user() {
    let dir = Scratch::new();
    let held = Directory::open(dir.text()).expect("free");
    let refused = Directory::open(dir.text()).expect_err("in use");
    let StartError::DirectoryInUse { path, holder } = &refused else { panic!("{refused:?}") };
    assert_eq!(path, dir.0.path());
    assert!(
        format!("{refused:?}").ends_with("give each its own directory"),
        "`main` prints the remedy"
    );
    // The locks of Windows also forbid reading the process id through another handle. Those of Wine
    // do not.
    if cfg!(not(windows)) || holder.is_some() {
        assert_eq!(*holder, Some(std::process::id()));
        assert!(refused.to_string().contains("in use by process"), "{refused}");
    }
    drop(held);
    Directory::open(dir.text()).expect("free again");
}

#[cfg(unix)]
#[test]
fn a_directory_stays_locked_without_its_lock_file() {
    let dir = Scratch::new();
    let held = Directory::open(dir.text()).expect("free");
    // A recorder may still write when the node has ended.
    let _shared = held.shared().clone();
    fs::remove_file(dir.0.path().join("lock")).expect("a file");
    let refused = Directory::open(dir.text()).expect_err("in use");
    assert_matches!(refused, StartError::DirectoryInUse { holder: None, .. });

    let mut files = Files::new(held);
    files.perform(DiskOp::Create { file: SEGMENT, size: 8 }).expect("room");
    let as_older_release =
        File::open(dir.0.path().join("lock")).expect("it is restored").try_lock();
    assert_matches!(as_older_release, Err(fs::TryLockError::WouldBlock));
    drop(files);
    Directory::open(dir.text()).expect("free again");
}

#[cfg(unix)]
#[test]
fn no_operation_follows_a_path_to_another_directory() {
    let (link, own, other) = (Scratch::new(), Scratch::new(), Scratch::new());
    let path = link.0.path().join("data");
    std::os::unix::fs::symlink(own.text(), &path).expect("a link");
    let mut files = Files::new(Directory::open(path.to_str().expect("text")).expect("free"));
    let [removed, quarantined, created] = [1, 2, 3].map(FileName::Segment);
    for file in [removed, quarantined] {
        files.perform(DiskOp::Create { file, size: 8 }).expect("room");
    }
    for file in [removed, quarantined, created] {
        fs::write(other.0.path().join(file.to_string()), "precious").expect("a file");
    }
    let before = other.names();
    fs::remove_file(&path)
        .and_then(|()| std::os::unix::fs::symlink(other.text(), &path))
        .expect("a link");

    for what in [
        DiskOp::Remove { file: removed },
        DiskOp::SetAside { file: quarantined, under: 1 },
        DiskOp::Create { file: created, size: 4 },
    ] {
        files.perform(what).expect("it goes on");
    }
    assert_eq!(
        (listed(&mut files), own.names().len(), other.names()),
        (vec![(created, 4)], 2, before)
    );
    assert_eq!(fs::read(path.join(created.to_string())).expect("a file"), b"precious");
}

#[test]
fn opening_waits_for_a_process_that_releases_the_directory() {
    let dir = Scratch::new();
    let held = Directory::open(dir.text()).expect("free");
    let path = dir.text().to_owned();
    let waiting = thread::Builder::new().spawn(move || Directory::open(&path)).expect("a thread");
    drop(held);
    waiting.join().expect("no panic").expect("free before long");
}

#[test]
fn an_error_names_a_file_in_place_of_the_directory() {
    let dir = Scratch::new();
    let file = dir.0.path().join("file");
    fs::write(&file, "no directory").expect("a file");
    for path in [file.clone(), file.join("below")] {
        let refused = Directory::open(path.to_str().expect("text")).expect_err("no directory");
        assert_matches!(refused, StartError::Directory { .. });
        let text = refused.to_string();
        assert!(
            text.contains(path.to_str().expect("text")) && text.contains("something else"),
            "{text}"
        );
    }
}

#[cfg(target_os = "linux")]
#[test]
fn an_error_names_a_directory_that_is_not_writable() {
    // No user can write there, not even root.
    let refused = Directory::open("/proc/diskeyval").expect_err("no place for directories");
    assert!(refused.to_string().contains("/proc/diskeyval"), "{refused}");
    let Some(mounted) = Mounted::new(c"ro,size=64k") else { return };
    let refused = Directory::open(mounted.0.text()).expect_err("read only");
    assert!(refused.to_string().contains("must be possible to write"), "{refused}");
}

#[test]
fn an_incomplete_file_of_a_killed_process_is_removed() {
    let dir = Scratch::new();
    drop(dir.files());
    fs::write(dir.0.path().join("new-superblock"), "hal").expect("a file");
    fs::write(dir.0.path().join("new-wal-0000000000000001"), "").expect("a file");
    let mut files = dir.files();
    assert!(dir.names().is_empty());
    assert_eq!(listed(&mut files), []);
    assert_eq!(files.perform(create(SEGMENT, 1)), DONE);
}

// ---- A full disk --------------------------------------------------------------------------------

/// A file system in memory with a limited size.
#[cfg(target_os = "linux")]
struct Mounted(Scratch);

#[cfg(target_os = "linux")]
impl Mounted {
    /// Returns `None`, with a note, if this process is not allowed to mount.
    fn new(options: &std::ffi::CStr) -> Option<Mounted> {
        let dir = Scratch::new();
        // Not by the program `mount`: a child process would keep the files of other tests open
        // until it has started.
        if rustix::mount::mount(
            "diskeyval-test",
            dir.text(),
            "tmpfs",
            rustix::mount::MountFlags::empty(),
            options,
        )
        .is_ok()
        {
            return Some(Mounted(dir));
        }
        skipped("only root can mount a small file system");
        None
    }
}

#[cfg(target_os = "linux")]
impl Drop for Mounted {
    fn drop(&mut self) {
        let _ = rustix::mount::unmount(self.0.text(), rustix::mount::UnmountFlags::DETACH);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_file_that_does_not_fit_on_the_disk_is_not_created() {
    let Some(mounted) = Mounted::new(c"size=1m") else { return };
    let mut files = mounted.0.files();
    assert_eq!(files.perform(create(SEGMENT, 600 << 10)), DONE);
    assert_eq!(files.perform(create(FileName::Segment(2), 600 << 10)), Err(DiskError::Full));
    assert_eq!(mounted.0.names(), ["wal-0000000000000001"]);
    // Blocks that exist already need no space.
    assert_eq!(files.perform(write(SEGMENT, 599 << 10, &[b"there is room for this"])), DONE);
    assert_eq!(files.perform(DiskOp::Sync { file: SEGMENT }), DONE);
    assert_eq!(files.perform(DiskOp::Remove { file: SEGMENT }), DONE);
    assert_eq!(files.perform(create(FileName::Segment(2), 600 << 10)), DONE, "there is room again");
}

#[cfg(target_os = "linux")]
#[test]
fn errors_of_the_operating_system_name_the_file() {
    let dir = Scratch::new();
    let mut files = dir.files();
    fs::create_dir(dir.0.path().join(SEGMENT.to_string())).expect("a directory");
    for what in [write(SEGMENT, 0, &[b"x"]), DiskOp::List, DiskOp::Remove { file: SEGMENT }] {
        let refused = files.perform(what);
        let Err(DiskError::Failed(why)) = &refused else { panic!("{refused:?}") };
        assert!(why.contains("wal-0000000000000001"), "{why}");
    }
}

#[cfg(unix)]
#[test]
fn too_many_open_files_are_not_reported_as_a_full_disk() {
    use rustix::io::Errno;
    for (errno, full, open) in [
        (Errno::MFILE, false, Some("`ulimit -n`")),
        (Errno::NFILE, false, Some("this machine")),
        (Errno::NOSPC, true, None),
        (Errno::DQUOT, true, None),
        (Errno::IO, false, None),
    ] {
        let error = errno.into();
        assert_eq!(is_full(&error), full, "{errno}");
        let remedy = too_many_open(&error);
        assert_eq!(remedy.is_some(), open.is_some(), "{errno}");
        assert!(
            remedy.unwrap_or_default().contains(open.unwrap_or_default()),
            "{errno}: {remedy:?}"
        );
    }
}

/// Otherwise writes that are acknowledged after the removal would be lost when the process ends.
#[cfg(unix)]
#[test]
fn a_file_that_is_removed_while_open_is_restored() {
    let scratch = Scratch::new();
    let mut files = scratch.files();
    for op in
        [create(SEGMENT, 8192), write(SEGMENT, 4096, &[b"kept"]), DiskOp::Sync { file: SEGMENT }]
    {
        files.perform(op).expect("it works");
    }
    fs::remove_file(scratch.0.path().join(SEGMENT.to_string())).expect("it is there");
    files.perform(read(SEGMENT, 0, 10)).expect("it is read");
    files.perform(write(SEGMENT, 4100, &[b" too"])).expect("it works");
    drop(files);
    let found = scratch.files().perform(read(SEGMENT, 4096, 8)).expect("it is there again");
    assert_eq!(found, DiskDone::Read(Bytes::from_static(b"kept too")));
    assert_eq!(scratch.names(), [SEGMENT.to_string()]);
}

/// A node whose superblock and segment are open, in the subdirectory `data`.
#[cfg(unix)]
struct Running {
    files: Files,
    data: std::path::PathBuf,
    _parent: Scratch,
}

#[cfg(unix)]
impl Running {
    fn new() -> Running {
        let parent = Scratch::new();
        let data = parent.0.path().join("data");
        let mut files = Files::new(Directory::open(data.to_str().expect("text")).expect("free"));
        for op in
            [create(FileName::Superblock, 8), create(SEGMENT, 8), write(SEGMENT, 0, &[b"kept"])]
        {
            files.perform(op).expect("it works");
        }
        Running { files, data, _parent: parent }
    }

    /// Lets the node check its directory, and returns the result.
    fn location(&mut self) -> Location {
        assert_eq!(self.files.perform(read(SEGMENT, 0, 4)), bytes(b"kept"));
        self.files.directory.check()
    }

    fn names(&self) -> Vec<String> {
        let mut names =
            OpenDirectory::open(&self.data).and_then(|data| data.names()).expect("a directory");
        names.sort();
        names
    }
}

#[cfg(unix)]
#[test]
fn a_directory_that_is_removed_and_created_again_gets_all_files_back() {
    let mut node = Running::new();
    let copies = node.files.directory.deleted();
    fs::remove_dir_all(&node.data).expect("it is there");
    assert_eq!(node.location(), Location::Removed);
    fs::create_dir(&node.data).expect("a directory");
    assert_eq!(node.location(), Location::AtItsPath);
    assert_eq!(node.names(), ["lock", "superblock", "wal-0000000000000001"]);

    // The locks, and the parts that share the directory, have moved too.
    fs::remove_file(node.data.join("lock")).expect("it is there");
    let second = Directory::open(node.data.to_str().expect("text"));
    assert_matches!(second, Err(StartError::DirectoryInUse { .. }));
    let copy = copies.new_file(1);
    copy.create().expect("a file");
    assert!(copy.path().exists());
}

#[cfg(unix)]
#[test]
fn a_log_of_many_segments_survives_the_removal_of_its_directory() {
    let mut node = Running::new();
    for number in 2..=14 {
        assert_eq!(node.files.perform(create(FileName::Segment(number), 8)), DONE);
    }
    let before = node.names();
    fs::remove_dir_all(&node.data)
        .and_then(|()| fs::create_dir(&node.data))
        .expect("a new directory");
    assert_eq!(node.location(), Location::AtItsPath);
    assert_eq!(node.names(), before);
}

/// Any other error would halt the node.
#[cfg(unix)]
#[test]
fn a_new_file_waits_for_a_removed_directory_as_for_room() {
    let mut node = Running::new();
    fs::remove_dir_all(&node.data).expect("it is there");
    assert_eq!(node.files.perform(create(FileName::Snapshot(2), 8)), Err(DiskError::Full));
    fs::create_dir(&node.data).expect("a directory");
    assert_eq!(node.files.perform(create(FileName::Snapshot(2), 8)), DONE);
}

/// The periodic check comes too late for these two.
#[cfg(unix)]
#[test]
fn a_new_file_and_the_end_of_the_node_find_a_recreated_directory_at_once() {
    for ends in [false, true] {
        let mut node = Running::new();
        node.location();
        fs::remove_dir_all(&node.data)
            .and_then(|()| fs::create_dir(&node.data))
            .expect("a new directory");
        assert_eq!(node.files.perform(write(SEGMENT, 4, &[b" too"])), DONE);
        if ends {
            drop(node.files);
        } else {
            assert_eq!(node.files.perform(create(FileName::Segment(2), 8)), DONE);
        }
        assert_eq!(fs::read(node.data.join(SEGMENT.to_string())).expect("it is back"), b"kept too");
    }
}

#[cfg(unix)]
#[test]
fn a_recreated_directory_with_other_data_is_left_alone() {
    for name in ["superblock", "snapshot-0000000000000007", "restoring"] {
        let mut node = Running::new();
        fs::remove_dir_all(&node.data)
            .and_then(|()| fs::create_dir(&node.data))
            .expect("a new directory");
        fs::write(node.data.join(name), "other").expect("a file");
        assert_eq!(node.location(), Location::Removed);
        assert_eq!(node.names(), [name]);
        assert_eq!(fs::read(node.data.join(name)).expect("a file"), b"other");
    }
}

#[cfg(unix)]
#[test]
fn a_recreated_directory_that_another_process_has_locked_is_left_alone() {
    let mut node = Running::new();
    fs::remove_dir_all(&node.data).expect("it is there");
    let _other = Directory::open(node.data.to_str().expect("text")).expect("free");
    assert_eq!(node.location(), Location::Removed);
    assert_eq!(node.names(), ["lock"]);
}

#[cfg(unix)]
#[test]
fn a_renamed_directory_is_never_left() {
    let mut node = Running::new();
    let renamed = node.data.with_file_name("renamed");
    fs::rename(&node.data, &renamed)
        .and_then(|()| fs::create_dir(&node.data))
        .expect("a new directory");
    for name in ["lock".into(), SEGMENT.to_string()] {
        fs::remove_file(renamed.join(name)).expect("it is there");
    }
    assert_eq!(node.location(), Location::Displaced);
    assert!(
        node.names().is_empty()
            && renamed.join("lock").exists()
            && renamed.join(SEGMENT.to_string()).exists()
    );
}
