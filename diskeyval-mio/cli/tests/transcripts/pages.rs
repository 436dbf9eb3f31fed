//! Runs every `console` block of the README and the manual, and compares the output. Each page has
//! a shell and a new `diskeyval dev`. `runbooks.rs` sets the scene for the runbooks.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::common::dev::Dev;
use crate::common::replicas::{replica, scratch};
use crate::common::{diskeyval, ports, text};
use crate::reader::{Reader, steps};

/// Returns a shell into which the `export` line of `dev` was pasted.
fn shell_beside(dev: &Dev) -> Command {
    let mut shell = Command::new("sh");
    dev.prepare(&mut shell).env_remove("DISKEYVAL_CONNECT").env_remove("DISKEYVAL_CERTS");
    shell
}

#[test]
fn the_transcripts_of_the_manual_are_true() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let manual = fs::read_dir(root.join("docs/src"))
        .expect("the manual")
        .map(|entry| entry.expect("an entry").path());
    let is_page = |path: &PathBuf| {
        path.extension().is_some_and(|ending| ending == "md")
            && !["runbooks.md", "clients.md", "membership.md"]
                .iter()
                .any(|page| path.ends_with(page))
    };
    let mut count = 0;
    for path in manual.filter(is_page).chain([root.join("README.md")]) {
        let page = fs::read_to_string(&path).expect("a page");
        if !steps(&page).is_empty() {
            let dev = Dev::start(&[]);
            let mut reader = Reader::new(&path.to_string_lossy(), &page, &mut shell_beside(&dev));
            count += steps(&page).len();
            reader.welcome = dev.welcome.clone();
            reader.follow_all();
        }
    }
    assert!(count > 40, "only {count} commands were found");
}

#[test]
fn a_cluster_with_a_secret_lets_a_client_in() {
    let (dir, [port]) = (scratch(), ports());
    let page =
        include_str!("../../../../docs/src/clients.md").replace(":8050", &format!(":{port}"));
    let rule = page
        .split([' ', '\n'])
        .find(|word| word.starts_with("--allow-client=app="))
        .expect("the rule for locks");
    let rules = text(
        &Command::new("bash").args(["-c", &format!("echo {rule}")]).output().expect("bash").stdout,
    );
    let options: Vec<&str> = ["--voters", "1", "--allow-client", "web", "--allow-admin", "backup"]
        .into_iter()
        .chain(rules.split_whitespace())
        .collect();
    let mut node = replica(&dir, &[port], port, &options);
    node.set("serves", "yes");
    Reader::new("clients.md", &page, Command::new("sh").current_dir(dir.path())).follow_all();
}

#[test]
fn a_fixed_member_is_added_and_removed() {
    /// The directory of the node that the page starts. After a failure, that node would outlive its
    /// shell.
    struct Started(String);

    impl Drop for Started {
        fn drop(&mut self) {
            let _ = diskeyval().args(["ctl", "--data", &self.0, "shutdown"]).output();
        }
    }

    let (dev, [port]) = (Dev::start(&[]), ports());
    let _started = Started(format!("{}/n4", dev.dir));
    let page = include_str!("../../../../docs/src/membership.md")
        .replace(":8054", &format!(":{port}"))
        .replace("127.0.0.1:8051", &dev.address);
    Reader::new("membership.md", &page, &mut shell_beside(&dev)).follow_all();
}
