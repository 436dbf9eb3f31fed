//! The manual's table of what each port answers in each state, against real nodes.

use std::collections::BTreeSet;
use std::io::{Read as _, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{fs, thread};

use diskeyval_mio::{Address, Client, ClientConfig, Config, Error, Node, Redis, Standing};

use crate::common::redis::{ask, connect};
use crate::common::replicas::{replica, scratch};
use crate::common::{PATIENCE, Scratch, ports, run, text, until};
use crate::discovery::replicas;
use crate::durable::{last_segment, spoil_in_the_middle};

const MANUAL: &str = include_str!("../../../../docs/internals/states.md");
const CLOSED: &str = "closed";

/// Returns the cells of each row.
fn rows() -> impl Iterator<Item = Vec<&'static str>> {
    let lines = MANUAL.lines().skip_while(|line| !line.starts_with("| State |")).skip(2);
    lines
        .take_while(|line| !line.is_empty())
        .map(|line| line.trim_matches('|').split('|').map(str::trim).collect())
}

/// A node with all its ports.
struct Subject {
    node: Node,
    control: String,
}

struct Fixture {
    dir: Scratch,
    secret: String,
    /// The rows that were checked.
    checked: Mutex<BTreeSet<&'static str>>,
}

impl Fixture {
    fn new() -> Fixture {
        let dir = scratch();
        let secret = fs::read_to_string(dir.file("secret")).expect("a secret");
        Fixture { dir, secret, checked: Mutex::default() }
    }

    fn start(&self, config: &Config) -> Subject {
        let (control, [redis, monitor]) =
            (self.dir.file(&format!("{}.sock", config.port)), ports());
        let mut config = config.clone().secret(&self.secret).control(&control);
        config = config.allow("app".parse().expect("a name"));
        config.redis = Redis::listen("127.0.0.1", redis).ok();
        config.monitor = Address::new("127.0.0.1", monitor).ok();
        config.proposal_timeout = Duration::from_secs(1);
        Subject { node: Node::start(config).expect("it starts"), control }
    }

    /// Returns the configurations of three fixed members with directories.
    fn members(&self) -> [Config; 3] {
        let ports: [u16; 3] = ports();
        ports.map(|own| {
            let config = Config::new(&format!("n{own}")).expect("a name").listen("127.0.0.1", own);
            let peer = |config: Config, port: &u16| {
                config.peer(&format!("n{port}"), "127.0.0.1", *port).expect("a peer")
            };
            ports
                .iter()
                .filter(|port| **port != own)
                .fold(config, peer)
                .bootstrap()
                .persist(&self.dir.file(&own.to_string()))
        })
    }

    /// Compares the row of a state, which the node has reached and keeps. A busy machine may need
    /// several tries for a cell.
    fn check(&self, state: &str, subject: &Subject) {
        let row = rows().find(|row| row[0].split(", ").any(|name| name == state)).expect(state);
        let Subject { node, control } = subject;
        let monitor = node.monitor_addr().expect("it has the port");
        let columns: [(&str, &dyn Fn() -> String); 6] = [
            ("library", &|| library(node)),
            ("remote client", &|| self.remote_client(node)),
            ("Redis", &|| redis(node)),
            ("/ready", &|| get(monitor, "/ready").map_or(CLOSED.into(), |page| page[9..12].into())),
            ("health", &|| health(control)),
            ("admitted", &|| admitted(monitor)),
        ];
        assert_eq!(row.len(), 1 + columns.len());
        for ((column, observe), cell) in columns.into_iter().zip(&row[1..]) {
            let end = Instant::now() + PATIENCE;
            while let found = observe()
                && cell.split(" or ").all(|expected| expected != found)
            {
                assert!(
                    Instant::now() < end,
                    "{state}, {column}: the manual says {cell}, and the node {found}"
                );
            }
        }
        self.checked.lock().expect("no test has failed").insert(row[0]);
    }

    fn client(&self, name: &str, node: &Node) -> Client {
        let config =
            ClientConfig::new(name).and_then(|it| it.node("127.0.0.1", node.local_addr().port()));
        Client::connect(config.expect("valid").secret(&self.secret)).expect("it starts")
    }

    fn remote_client(&self, node: &Node) -> String {
        let client = self.client("app", node).with_timeout(Duration::from_secs(1));
        let answer =
            client.get("k").and_then(|_| diskeyval_host::command::Operator::of(&client).status());
        let said = match answer {
            Ok(status) if status.node_id == *node.id() => return "served".into(),
            Ok(_) => return "redirected".into(),
            Err(error) => error.to_string(),
        };
        let own = format!("{}: ", node.local_addr());
        match said.split("; ").find_map(|part| part.strip_prefix(&own)).unwrap_or_default() {
            why if why.contains("it is an observer") => "redirected".into(),
            why if why.contains("serves no clients") || why.contains("the node is stopping") => {
                "refused".into()
            }
            _ if TcpStream::connect(node.local_addr()).is_err() => CLOSED.into(),
            _ => said,
        }
    }
}

impl Subject {
    fn wait_for(&self, is_it: impl Fn(&Standing) -> bool) {
        until("the node has the state", || {
            self.node.status().is_ok_and(|status| is_it(&status.standing))
        });
    }
}

fn library(node: &Node) -> String {
    match node.get("k") {
        Ok(_) => "served".into(),
        Err(Error::Refused(why)) => {
            format!("`{}`", format!("{why:?}").split([' ', '(']).next().unwrap_or_default())
        }
        Err(other) => other.to_string(),
    }
}

fn redis(node: &Node) -> String {
    let Ok(mut client) = connect(node.redis_addr().expect("it has the port").port()) else {
        return CLOSED.into();
    };
    match ask(&mut client, "EXISTS k") {
        Ok(reply) if reply.starts_with(':') => "served".into(),
        Ok(reply) if reply.starts_with("-TRYAGAIN ") => match ask(&mut client, "PING") {
            Err(_) => "`TRYAGAIN`; closed at once".into(),
            Ok(_) if client.read(&mut [0]).is_ok_and(|count| count == 0) => {
                "`TRYAGAIN`; closed after 5 s".into()
            }
            Ok(_) => "`TRYAGAIN`; stays open".into(),
        },
        other => format!("{other:?}"),
    }
}

fn get(monitor: SocketAddr, path: &str) -> Option<String> {
    let mut stream = TcpStream::connect(monitor).ok()?;
    stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).ok()?;
    std::io::read_to_string(stream).ok().filter(|page| !page.is_empty())
}

fn admitted(monitor: SocketAddr) -> String {
    let Some(page) = get(monitor, "/metrics") else { return CLOSED.into() };
    page.lines().find_map(|line| line.strip_prefix("diskeyval_admitted ")).unwrap_or(&page).into()
}

fn health(control: &str) -> String {
    if std::os::unix::net::UnixStream::connect(control).is_err() {
        return CLOSED.into();
    }
    let line = text(&run(&["ctl", "--control", control, "health"]).stdout);
    format!("`{}`", line.split(':').next().unwrap_or_default())
}

fn from_founding_to_damage(fixture: &Fixture) {
    let configs = fixture.members();
    let first = fixture.start(&configs[0]);
    first.wait_for(|standing| matches!(standing, Standing::Founding(_)));
    fixture.check("founding", &first);

    let others = [&configs[1], &configs[2]].map(|config| fixture.start(config));
    for number in 0..20 {
        until("a write is committed", || {
            first.node.set(format!("k{number}"), "v".repeat(1000)).is_ok()
        });
    }
    fixture.check("member with a leader", &first);

    others.iter().for_each(|other| other.node.end());
    until("it knows no leader", || first.node.leader_id().is_none());
    fixture.check("member without a leader", &first);
    first.node.end();
    fixture.check("stopped", &first);

    let restarted = fixture.start(&configs[0]);
    restarted.wait_for(|standing| *standing == Standing::Member);
    fixture.check("restarted candidate", &restarted);
    restarted.node.end();

    spoil_in_the_middle(&last_segment(&configs[0].persistence.as_ref().expect("a directory").dir));
    let damaged = fixture.start(&configs[0]);
    damaged.wait_for(|standing| matches!(standing, Standing::Damaged(_)));
    fixture.check("damaged", &damaged);
}

fn outside(fixture: &Fixture) {
    let [config, ..] = fixture.members();
    let waiting = fixture.start(&config.join());
    waiting.wait_for(|standing| matches!(standing, Standing::Waiting(_)));
    fixture.check("waiting", &waiting);

    let members = fixture.members().map(|config| fixture.start(&config));
    members.iter().for_each(|member| member.node.wait_ready(PATIENCE).expect("it is admitted"));
    let is_removed = || {
        matches!(members[2].node.status().map(|it| it.standing.clone()), Ok(Standing::Removed(_)))
    };
    until("it is removed", || members[0].node.remove(members[2].node.id()).is_ok() || is_removed());
    until("it knows that", is_removed);
    fixture.check("removed", &members[2]);
}

/// Lets the other replicas end soon.
fn short_lived(mut config: Config) -> Config {
    config.discovery.iter_mut().for_each(|discovery| discovery.handover = config.election_timeout);
    config
}

fn handing_over(fixture: &Fixture) {
    let ([mut first, second, third], [port]) =
        (replicas::<3>(&fixture.secret).map(short_lived), ports());
    let successor = second.clone().listen("127.0.0.1", port).join();
    first.discovery.iter_mut().for_each(|discovery| discovery.handover = Duration::from_secs(3600));
    let voters = [first, second, third].map(|config| fixture.start(&config));
    voters.iter().for_each(|voter| voter.wait_for(|standing| *standing == Standing::Member));
    let mut idle =
        connect(voters[0].node.redis_addr().expect("it has the port").port()).expect("it listens");
    assert_eq!(ask(&mut idle, "PING").expect("a reply"), "+PONG");

    voters[0].node.stop();
    voters[0].wait_for(|standing| *standing == Standing::Stopping);
    assert_eq!(idle.read(&mut [0]).expect("the end of the connection"), 0);
    let again = connect(voters[0].node.redis_addr().expect("it has the port").port());
    assert!(again.is_err(), "the port closes before the client is disconnected");
    fixture.check("handing over", &voters[0]);
    let client = fixture.client("app", &voters[0].node);
    until("the client reads that its node serves, and ends", || {
        let Ok(status) = diskeyval_host::command::Operator::of(&client).status() else {
            return false;
        };
        let obstacles = status.discovery.iter().flat_map(|discovery| &discovery.obstacles);
        status.standing == Standing::Member
            && obstacles.eq([&format!("{} is ending", voters[0].node.id())])
    });
    client.end();
    let _successor = fixture.start(&successor);
    voters[0].node.end();
}

fn observing(fixture: &Fixture) {
    let [port] = ports();
    let options = ["--voters", "1", "--allow-client", "app", "--replace-after-ms", "600000"];
    let mut voter = replica(&fixture.dir, &[port], port, &options);
    voter.set("k", "v");
    let joiner = || {
        let [own] = ports();
        let mut config = Config::discover(&format!("127.0.0.1:{port}")).expect("an address").join();
        config.discovery.iter_mut().for_each(|discovery| discovery.voters = 1);
        short_lived(config.listen("127.0.0.1", own).temporary())
    };
    let learners = [(); 7].map(|()| fixture.start(&joiner()));
    learners.iter().for_each(|learner| learner.wait_for(|standing| *standing == Standing::Learner));
    let observer = fixture.start(&joiner().allow("other".parse().expect("a name")));
    observer.wait_for(|standing| *standing == Standing::Observer);
    fixture.check("observer with a leader", &observer);

    // Only the observer allows this client.
    let stranger = fixture.client("other", &observer.node).with_timeout(Duration::from_secs(1));
    until("it reads that it is not allowed", || {
        stranger.get("k").is_err_and(|error| error.to_string().contains("access denied"))
    });
    stranger.end();

    drop(voter);
    observer.wait_for(|standing| matches!(standing, Standing::Waiting(_)));
    fixture.check("observer without a leader", &observer);
}

#[test]
fn each_port_answers_as_the_manual_says() {
    let fixture = Fixture::new();
    thread::scope(|scope| {
        for scenario in [from_founding_to_damage, outside, handing_over, observing] {
            let fixture = &fixture;
            scope.spawn(move || scenario(fixture));
        }
    });
    let all: BTreeSet<&str> = rows().map(|row| row[0]).collect();
    assert_eq!((all.len(), &*fixture.checked.lock().expect("no test has failed")), (9, &all));
}

#[test]
fn a_remote_client_learns_of_a_majority_on_one_machine() {
    let fixture = Fixture::new();
    let mut configs = replicas::<3>(&fixture.secret).map(short_lived);
    for (config, machine) in configs.iter_mut().zip(["a", "a", "b"]) {
        config.discovery.iter_mut().for_each(|discovery| discovery.machine = Some(machine.into()));
    }
    let voters = configs.map(|config| fixture.start(&config));
    let client = fixture.client("app", &voters[2].node);
    until("the client's status names the machine", || {
        let Ok(status) = diskeyval_host::command::Operator::of(&client).status() else {
            return false;
        };
        let mut obstacles = status.discovery.iter().flat_map(|discovery| &discovery.obstacles);
        obstacles.any(|text| text.starts_with("the machine a has 2 of 3 voters"))
    });
    client.end();
}
