//! Three processes with the default options, as fixed members or with discovery.

use std::fs;
use std::process::{Output, Stdio};
use std::time::Duration;

use diskeyval_mio::{Client, ClientConfig};

use crate::common::replicas::{replica_of, scratch, settle};
use crate::common::*;

/// Three nodes without `bootstrap`, with short grace periods: a silent member would be left out
/// after a second.
pub(crate) struct Cluster {
    pub(crate) dir: Scratch,
    pub(crate) ports: [u16; 3],
    pub(crate) has_discovery: bool,
}

impl Cluster {
    pub(crate) fn new(has_discovery: bool) -> Cluster {
        Cluster { dir: scratch(), ports: ports(), has_discovery }
    }

    pub(crate) fn data(&self, which: usize) -> String {
        self.dir.file(NAMES[which])
    }

    pub(crate) fn start_with(&self, which: usize, more: &[&str]) -> Node {
        if self.has_discovery {
            return replica_of(with_defaults(), &self.dir, &self.ports, self.ports[which], more);
        }
        let mut command = with_defaults();
        command.args([
            "node",
            "--id",
            NAMES[which],
            "--listen",
            &format!("127.0.0.1:{}", self.ports[which]),
        ]);
        for (peer, port) in NAMES.iter().zip(self.ports).filter(|(peer, _)| **peer != NAMES[which])
        {
            command.args(["--peer", &format!("{peer}=127.0.0.1:{port}")]);
        }
        Node::of(
            command
                .args(["--secret-file", &self.dir.file("secret"), "--founding-grace-ms", "100"])
                .args(more),
        )
    }

    pub(crate) fn start(&self, which: usize) -> Node {
        self.start_with(which, &["--data", &self.data(which), "--allow-client", "web"])
    }

    pub(crate) fn start_all(&self) -> [Node; 3] {
        [0, 1, 2].map(|which| self.start(which))
    }

    /// Starts the nodes and their cluster, which then has the key `k`.
    pub(crate) fn founded(&self) -> [Node; 3] {
        let mut nodes = self.start_all();
        assert_eq!(self.ctl(1, &["init"]), (0, "ok".into()));
        nodes[0].set("k", "v");
        settle(&mut nodes);
        nodes
    }

    pub(crate) fn lose(&self, which: usize) {
        fs::remove_dir_all(self.data(which)).expect("it is there");
    }

    pub(crate) fn lose_all(&self, nodes: [Node; 3]) -> [Node; 3] {
        drop(nodes);
        (0..3).for_each(|which| self.lose(which));
        self.start_all()
    }

    pub(crate) fn ctl(&self, which: usize, words: &[&str]) -> (i32, String) {
        self.ctl_from(Stdio::null(), which, words)
    }

    pub(crate) fn ctl_from(
        &self,
        stdin: impl Into<Stdio>,
        which: usize,
        words: &[&str],
    ) -> (i32, String) {
        let mut command = with_defaults();
        answer(
            &command
                .args(["ctl", "--data", &self.data(which)])
                .args(words)
                .stdin(stdin)
                .output()
                .expect("it runs"),
        )
    }

    #[track_caller]
    pub(crate) fn refuses(&self, which: usize, words: &[&str], why: &str) {
        let (code, answer) = self.ctl(which, words);
        assert!(
            code == 1 && answer.starts_with("refused: ") && answer.contains(why),
            "{code}: {answer}"
        );
    }

    pub(crate) fn client(&self) -> Client {
        let config =
            ClientConfig::new("web").expect("a name").secret_file(&self.dir.file("secret"));
        let config = self
            .ports
            .iter()
            .fold(config, |config, port| config.node("127.0.0.1", *port).expect("valid"));
        Client::connect(config).expect("it starts")
    }
}

pub(crate) fn answer(done: &Output) -> (i32, String) {
    (done.status.code().expect("no signal"), text(&done.stdout).trim_end().into())
}

/// Returns the token of a lock that was taken and released.
pub(crate) fn token(client: &Client) -> u64 {
    let mut token = None;
    until("the client gets a lock", || {
        token = client
            .lock_timeout("job", Duration::from_secs(2), PATIENCE)
            .ok()
            .flatten()
            .map(|lock| lock.token());
        token.is_some()
    });
    token.expect("just looked")
}
