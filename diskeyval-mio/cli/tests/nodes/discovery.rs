//! Secrets and discovery with real nodes. `demo --discover` tries a name whose answers change.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use diskeyval_mio::{
    Client, ClientConfig, Config, MemberRole, Node, Read, Redis, Standing, StartError,
};

use crate::common::{PATIENCE, Scratch, ports, run, text, until};

/// Makes a secret with the command, and returns it.
pub(crate) fn secret() -> String {
    text(&run(&["secret"]).stdout)
}

/// Returns the configurations of memory-only replicas.
pub(crate) fn replicas<const N: usize>(secret: &str) -> [Config; N] {
    without_storage(secret).map(Config::temporary)
}

/// Returns the configurations of replicas with directories below `dir`.
fn lasting_replicas<const N: usize>(secret: &str, dir: &Scratch) -> [Config; N] {
    without_storage(secret)
        .map(|config| config.clone().persist(&dir.file(&config.port.to_string())))
}

/// Returns the same configuration for each port, apart from where it listens.
fn without_storage<const N: usize>(secret: &str) -> [Config; N] {
    let ports: [u16; N] = ports();
    let names = ports.map(|port| format!("127.0.0.1:{port}")).join(",");
    ports.map(|port| {
        let mut config = Config::discover(&names)
            .expect("addresses")
            .listen("127.0.0.1", port)
            .secret(secret)
            .bootstrap();
        config.founding_grace = Duration::from_millis(100);
        config.allow("app".parse().expect("a name"))
    })
}

fn start(config: &Config) -> Node {
    Node::start(config.clone()).expect("it starts")
}

fn set(node: &Node, value: &str) {
    until("a write is committed", || node.set("k", value).is_ok());
}

fn voters(node: &Node) -> Vec<String> {
    let members = node.status().expect("it runs").members;
    members
        .iter()
        .filter(|member| member.part == MemberRole::Voter)
        .map(|member| member.node_id.to_string())
        .collect()
}

fn has_obstacle(node: &Node, part: &str) -> bool {
    let discovery = node.status().expect("it runs").discovery.expect("it uses discovery");
    discovery.obstacles.iter().any(|why| why.contains(part))
}

#[test]
fn replicas_of_both_adapters_found_a_cluster_hand_over_and_keep_their_ids() {
    let (dir, secret) = (Scratch::new(), secret());
    let configs = lasting_replicas::<4>(&secret, &dir);
    let other = smol::block_on(diskeyval_smol::Node::start(configs[3].clone())).expect("it starts");
    let nodes = [&configs[0], &configs[1], &configs[2]].map(start);
    nodes.iter().for_each(|node| node.wait_ready(PATIENCE).expect("it is admitted"));
    smol::block_on(other.wait_ready(PATIENCE)).expect("it is admitted");
    set(&nodes[0], "v");

    let place = nodes
        .iter()
        .position(|node| voters(node).contains(&node.id().to_string()))
        .expect("two of them vote");
    let (id, stays) = (nodes[place].id().clone(), &nodes[(place + 1) % 3]);
    nodes[place].end();
    until("the learner has its place", || {
        voters(stays).len() == 3 && !voters(stays).contains(&id.to_string())
    });

    let back = start(&configs[place]);
    assert_eq!(*back.id(), id);
    until("it is admitted again", || back.status().expect("it runs").standing == Standing::Learner);
    let config =
        ClientConfig::new("app").and_then(|config| config.node("127.0.0.1", configs[place].port));
    let client = Client::connect(config.expect("valid").secret(&secret)).expect("it starts");
    until("the client reads", || client.get("k").is_ok_and(|value| value.as_deref() == Some(b"v")));
}

/// Sends a Redis command whose reply has one line.
fn redis(node: &Node, command: &str) -> String {
    let mut stream =
        TcpStream::connect(node.redis_addr().expect("it has the port")).expect("it listens");
    stream.write_all(format!("{command}\r\n").as_bytes()).expect("it reads");
    BufReader::new(stream).lines().next().expect("a reply").expect("text")
}

#[test]
fn a_replica_beyond_the_members_serves_all_calls_and_inherits_a_place() {
    let secret = secret();
    // One voter and seven learners.
    let configs = replicas::<9>(&secret).map(|mut config| {
        config.discovery.iter_mut().for_each(|discovery| discovery.voters = 1);
        config.redis = Redis::listen("127.0.0.1", 0).ok();
        config.proposal_timeout = PATIENCE;
        config
    });
    let nodes = configs.each_ref().map(start);
    nodes.iter().for_each(|node| node.wait_serving(PATIENCE).expect("it serves"));
    let find =
        |standing| nodes.iter().find(|node| node.status().expect("it runs").standing == standing);
    let (observer, learner) =
        (find(Standing::Observer).expect("one"), find(Standing::Learner).expect("one"));

    let (mut events, mirror) =
        (observer.events().expect("room"), observer.mirror("k").expect("a mirror"));
    let lock = observer.lock("job", PATIENCE).expect("it is free");
    assert!(learner.try_lock("job", PATIENCE).expect("an answer").is_none());
    assert_eq!((redis(observer, "INCR k"), redis(learner, "INCR k")), (":1".into(), ":2".into()));
    assert_eq!(observer.add("k", 1).expect("it is written").value(), Some(3));
    until("the mirror follows", || {
        mirror.get("k").is_ok_and(|value| value.as_deref() == Some(b"3"))
    });
    assert!(observer.backup(Read::Linearizable).is_ok() && observer.snapshot().is_ok());
    let config = ClientConfig::new("app")
        .and_then(|config| config.node("127.0.0.1", observer.local_addr().port()));
    let client = Client::connect(config.expect("valid").secret(&secret)).expect("it starts");
    until("the client is sent to a member", || client.counter("k") == Ok(3));

    learner.end();
    until("it has the place", || observer.status().expect("it runs").standing == Standing::Learner);
    assert_eq!(redis(observer, "INCR k"), ":4");
    lock.unlock().expect("it was held all the time");
    let values = events
        .by_ref()
        .filter_map(|notice| notice.change().filter(|change| change.key == "k")?.value.clone());
    assert!(values.take(4).eq(["1", "2", "3", "4"]));
}

#[test]
fn a_replica_with_a_directory_never_forgets_a_cluster() {
    let (dir, secret) = (Scratch::new(), secret());
    let [mut first, mut second] = lasting_replicas::<2>(&secret, &dir);
    // The name lists only the first one, so the second meets the cluster some time before it is
    // admitted.
    for config in [&mut first, &mut second] {
        let discovery = config.discovery.as_mut().expect("it has one");
        (discovery.voters, discovery.names) = (1, discovery.names[..1].to_vec());
    }
    let founder = start(&first);
    founder.wait_serving(PATIENCE).expect("it is alone");
    let other = start(&second);
    let cluster = founder.status().expect("it runs").cluster_id;
    let has_joined = |node: &Node| node.status().expect("it runs").cluster_id == cluster;
    until("it has met the cluster", || {
        has_obstacle(&other, "there is a cluster") || has_joined(&other)
    });
    other.end();
    founder.end();
    second.discovery =
        Config::discover(&format!("127.0.0.1:{}", second.port)).expect("an address").discovery;
    second.discovery.iter_mut().for_each(|discovery| discovery.voters = 1);
    let other = start(&second);
    until("it remembers", || has_obstacle(&other, "has known a cluster") || has_joined(&other));
}

#[test]
fn a_replica_with_another_secret_keeps_the_others_from_founding_and_is_named() {
    let mut configs = replicas::<3>(&secret());
    configs[2] = configs[2].clone().secret(&secret());
    let nodes = configs.each_ref().map(start);
    until("the status says why", || {
        has_obstacle(&nodes[0], "no CA") && has_obstacle(&nodes[0], "the same secret")
    });
    assert!(nodes.iter().all(|node| node.status().expect("it runs").cluster_id.is_none()));
}

#[test]
fn too_few_replicas_say_what_is_missing() {
    let node = start(&replicas::<1>(&secret())[0]);
    until("the status says why", || has_obstacle(&node, "a new cluster takes 3 replicas"));
}

#[test]
fn a_secret_is_rotated_in_three_rounds_and_a_node_leaves() {
    let (dir, ports, old, new) = (Scratch::new(), ports::<3>(), secret(), secret());
    let members = [0, 1, 2].map(|nth| (format!("n{nth}"), format!("127.0.0.1:{}", ports[nth])));
    let nodes = members.each_ref().map(|(id, _)| {
        fs::write(dir.file(id), &old).expect("a file");
        start(
            &Config::new(id)
                .and_then(|config| config.members(members.clone()))
                .expect("valid")
                .secret_file(&dir.file(id))
                .temporary(),
        )
    });
    for lines in [format!("{old}{new}"), format!("\u{feff}{}\r\n{old}", new.trim()), new.clone()] {
        for node in &nodes {
            fs::write(dir.file(node.id().as_str()), &lines).expect("a file");
            node.reload().expect("good secrets");
            nodes.iter().for_each(|node| set(node, "v"));
        }
    }
    fs::write(dir.file("n0"), "changeme").expect("a file");
    let error = nodes[0].reload().expect_err("no secret").to_string();
    assert!(error.contains("line 1") && !error.contains("changeme"), "{error}");

    nodes[2].leave();
    until("two voters are left", || voters(&nodes[0]) == ["n0", "n1"]);
    set(&nodes[0], "w");
}

#[test]
fn certificates_of_a_secret_serve_nodes_with_files_and_restricted_clients() {
    let (dir, ports) = (Scratch::new(), ports::<2>());
    fs::write(dir.file("secret"), secret()).expect("a file");
    let done = run(&[
        "certs",
        "--dir",
        dir.path(),
        "--secret-file",
        &dir.file("secret"),
        "n1",
        "--client",
        "app",
    ]);
    assert!(done.status.success() && !dir.0.join("ca-key.pem").exists(), "{}", text(&done.stderr));
    let members = [0, 1].map(|nth| (format!("n{nth}"), format!("127.0.0.1:{}", ports[nth])));
    let config =
        |id| Config::new(id).and_then(|config| config.members(members.clone())).expect("valid");
    let _nodes = [
        config("n0").secret_file(&dir.file("secret")).allow("app=app/".parse().expect("valid")),
        config("n1")
            .tls_files(&dir.file("n1.pem"), &dir.file("n1-key.pem"), &dir.file("ca.pem"))
            .allow("app=app/".parse().expect("valid")),
    ]
    .map(|config| start(&config.temporary()));
    let config = ClientConfig::new("app")
        .and_then(|config| config.node("127.0.0.1", ports[0]))
        .expect("valid");
    let config = config.tls_files(
        &dir.file("client-app.pem"),
        &dir.file("client-app-key.pem"),
        &dir.file("ca.pem"),
    );
    let client = Client::connect(config).expect("it starts");
    until("the client writes", || client.set("app/k", "v").is_ok());
    assert!(client.set("k", "v").is_err());
}

#[test]
fn a_cluster_with_fixed_members_changes_over_to_discovery() {
    let (dir, secret) = (Scratch::new(), secret());
    let discovering = lasting_replicas::<4>(&secret, &dir);
    let members =
        [0, 1, 2].map(|nth| (format!("n{nth}"), format!("127.0.0.1:{}", discovering[nth].port)));
    let mut nodes = [0, 1, 2].map(|nth| {
        let mut config = Config::new(&members[nth].0)
            .and_then(|config| config.members(members.clone()))
            .expect("valid");
        config.persistence.clone_from(&discovering[nth].persistence);
        start(&config.secret(&secret).bootstrap())
    });
    for nth in 0..3 {
        nodes.iter().for_each(|node| set(node, "v"));
        nodes[nth].end();
        nodes[nth] = start(&discovering[nth]);
        assert_eq!(nodes[nth].id().as_str(), members[nth].0);
    }
    let newcomer = start(&discovering[3]);
    until("it is admitted", || newcomer.get("k").is_ok_and(|value| value.as_deref() == Some(b"v")));
}

#[test]
fn a_secret_in_place_of_its_file_is_not_printed() {
    let secret = secret();
    let error =
        Node::start(Config::new("n1").expect("a name").secret_file(secret.trim()).temporary())
            .map(drop)
            .expect_err("no file");
    assert!(
        matches!(error, StartError::Config(_))
            && !format!("{error} {error:?}").contains(&secret[..8]),
        "{error}"
    );
    assert!(
        !format!("{:?}", Config::new("n1").expect("a name").secret(&secret)).contains(&secret[..8])
    );
}

#[test]
fn an_embedded_replica_opens_its_control_socket_where_that_is_possible() {
    let dir = Scratch::new();
    let [a, b, c] = without_storage::<3>(&secret());
    let _blocking = start(&a.persist(&dir.file("a")));
    let _asynchronous =
        smol::block_on(diskeyval_smol::Node::start(b.persist(&dir.file("b")))).expect("it starts");
    fs::create_dir_all(dir.file("c/control.sock")).expect("something is in the way");
    start(&c.persist(&dir.file("c"))).wait_serving(PATIENCE).expect("it serves without a socket");
    for name in ["a", "b"] {
        let done = run(&["ctl", "--data", &dir.file(name), "status"]);
        assert!(text(&done.stdout).contains("\"discovery\""), "{}", text(&done.stderr));
    }
    let _fixed =
        start(&Config::new("n1").expect("a name").secret(&secret()).persist(&dir.file("d")));
    assert!(!dir.0.join("d/control.sock").exists());
}
