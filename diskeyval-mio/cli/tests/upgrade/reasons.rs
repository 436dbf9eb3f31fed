//! Reasons are types in this release, and sentences in the last one. Each has to act on those of
//! the other.

use std::assert_matches;
use std::time::Duration;

use diskeyval_mio::Refusal;

use super::*;

/// No follower gives a silent leader up before this time. The fast failover takes milliseconds.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(10);

#[test]
fn the_fast_failover_works_in_each_mixture() {
    let old = Cluster::new().old;
    let mixtures = [[&old[..], NEW, NEW], [&old, &old, NEW], [NEW, &old, &old], [NEW, NEW, &old]];
    thread::scope(|scope| {
        for programs in mixtures {
            scope.spawn(move || fail_over(programs));
        }
    });
}

/// Kills the node with the first program while it leads, and then stops the second one.
fn fail_over(programs: [&str; 3]) {
    let more = &["--election-timeout-ms", "10000", "--rpc-timeout-ms", "20000", "--log", "info"];
    let cluster = Cluster { more, ..Cluster::new() };
    let [mut leader, mut second, mut third] =
        [0, 1, 2].map(|which| cluster.start(Path::new(programs[which]), which));
    let started = Instant::now();
    // A start binds a follower for an election timeout.
    until("the followers are free", || started.elapsed() > ELECTION_TIMEOUT);
    until("the first node leads", || leader.ask("transfer n1") == "ok");
    [&mut leader, &mut second, &mut third].into_iter().for_each(|node| node.set("k", "v"));

    drop(leader);
    let killed = Instant::now();
    until("another node leads", || second.leader().is_some_and(|leader| leader != "n1"));
    assert!(killed.elapsed() < ELECTION_TIMEOUT / 2, "{programs:?} waited for the timeout");

    // The goodbye of a node that stops starts a failover, too. Each release logs it in its own
    // words, which shows that it has understood.
    second.quits();
    let said = if programs[2] == NEW { "the node is stopping" } else { "the node stops" };
    third.error_with(&format!("it closed: {said}"));
}

#[test]
fn a_client_of_each_release_gets_the_refusals_and_the_status_of_the_other() {
    let old = Cluster::new().old;
    for of_nodes in [&old[..], NEW] {
        let cluster = Cluster { more: &["--state-bytes", "2Mi"], ..Cluster::new() };
        let mut nodes = [0, 1, 2].map(|which| cluster.start(Path::new(of_nodes), which));
        nodes[0].set("app/k", "v");
        let files = |name: &str| {
            [&format!("client-{name}.pem"), &format!("client-{name}-key.pem"), "ca.pem"]
                .map(|file| cluster.dir.file(file))
        };

        let [cert, key, ca] = files("app");
        let config = ClientConfig::new("app").and_then(|it| it.node("127.0.0.1", cluster.ports[0]));
        let config = config.expect("a name").tls_files(&cert, &key, &ca).timeout(PATIENCE);
        let client = Client::connect(config).expect("it starts");
        let Err(Error::Refused(denied)) = client.set("k", "v") else { panic!("it may not") };
        match of_nodes == NEW {
            true => assert_matches!(denied, Refusal::AccessDenied { .. }),
            false => assert_matches!(denied, Refusal::ByNode { is_temporary: false, .. }),
        }
        let full = (0..9).find_map(|key| client.set(format!("app/{key}"), vec![0; 500_000]).err());
        assert_matches!(full, Some(Error::Refused(Refusal::OutOfMemory { .. })));
        assert_eq!(client.status().expect("a status").members.len(), 3);

        let ask = |program: &str, words: &[&str]| {
            let mut command = Command::new(program);
            command.args(["client", "--connect", &format!("127.0.0.1:{}", cluster.ports[0])]);
            command.args(["--cert", &cert, "--key", &key, "--ca", &ca]).args(words);
            let done = command.output().expect("it runs");
            (text(&done.stdout), done.status.code())
        };
        for (words, says) in
            [(&["set", "k", "v"][..], "may not write"), (&["get", "k"], "may not read")]
        {
            until("the old client is refused", || ask(&old, words).0.contains(says));
            until("both are refused alike", || ask(&old, words) == ask(NEW, words));
        }
        for program in [&old[..], NEW] {
            until("it shows the members", || ask(program, &["status"]).0.contains("n3"));
        }
    }
}
