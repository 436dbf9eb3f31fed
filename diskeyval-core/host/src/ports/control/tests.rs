//! The paths and permissions of control sockets.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use super::*;

fn bind(path: &std::path::Path) -> Result<Control, StartError> {
    let config = Config::new("n1").expect("a name").control(path.to_str().expect("text"));
    Control::bind(&config).map(|control| control.expect("it was configured"))
}

#[test]
fn only_the_owner_can_use_the_socket_and_it_is_removed_at_the_end() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("control");
    let control = bind(&path).expect("it is free");
    let mode = fs::metadata(&path).expect("it is there").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    connect(&path).expect("it listens");
    drop(control);
    assert!(!path.exists());
}

#[test]
fn only_a_stale_socket_is_replaced() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("control");
    drop(Listener::bind(&path).expect("it is free"));
    let control = bind(&path).expect("nobody listens there");
    let error = bind(&path).expect_err("somebody does").to_string();
    assert!(error.contains("another process listens there"), "{error}");
    connect(&path).expect("it was left alone");

    // The first socket must not remove a file that has replaced it.
    fs::remove_file(&path).expect("a file");
    fs::write(&path, "precious").expect("a file");
    drop(control);
    let error = bind(&path).expect_err("it is no socket").to_string();
    assert!(error.contains("is no socket"), "{error}");
    assert_eq!(fs::read(&path).expect("a file"), b"precious");
}

#[cfg(target_os = "linux")]
#[test]
fn a_path_may_be_longer_than_a_socket_address() {
    let dir = tempfile::tempdir().expect("a directory");
    let deep = dir.path().join("d".repeat(200));
    fs::create_dir(&deep).expect("a directory");
    let path = deep.join("control.sock");
    let control = bind(&path).expect("it is free");
    connect(&path).expect("it listens");
    drop(control);
    assert!(!path.exists());
}
