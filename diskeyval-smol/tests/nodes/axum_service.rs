//! The example with axum does what it says: its instances share sessions, and one at a time runs the job.

#[path = "../../examples/axum_service.rs"]
#[expect(dead_code, reason = "its `main` has fixed ports, and waits for Ctrl-C")]
mod example;

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use diskeyval_smol::{Cluster, Node};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::common::AGES;
use example::serve;

/// One instance of the service, on a port that was free.
struct Instance {
    node: Node,
    address: SocketAddr,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Instance {
    async fn start(node: &Node) -> Instance {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let (stop, stopped) = oneshot::channel();
        let serving = serve(node.clone(), listener, async { drop(stopped.await) });
        let task = tokio::spawn(async { serving.await.expect("it ends in order") });
        Instance { node: node.clone(), address, stop, task }
    }

    /// The status and the body of the answer to a request.
    fn ask(&self, request: &str, session: &str, body: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(self.address).expect("it listens");
        stream.set_read_timeout(Some(AGES)).expect("a time limit");
        let length = body.len();
        let head =
            format!("{request} HTTP/1.1\r\nhost: test\r\nconnection: close\r\ncontent-length: {length}");
        write!(stream, "{head}\r\nauthorization: Bearer {session}\r\n\r\n{body}").expect("it reads");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("it answers");
        let (head, body) = answer.split_once("\r\n\r\n").expect("a head and a body");
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok());
        (status.expect("a status"), body.to_owned())
    }

    async fn end(self) {
        self.stop.send(()).expect("it still runs");
        timeout(AGES, self.task).await.expect("it ends in time").expect("without a panic");
    }
}

/// The instance that runs the job, and is not `other`.
async fn runs_the_job(node: &Node, other: &str) -> String {
    let mut holders = node.watch_holder("job").await.expect("it answers");
    let mut holder = holders.current();
    loop {
        match holder {
            Some(holder) if holder.name != other => return holder.name,
            _ => holder = holders.changed().await.expect("the node runs"),
        }
    }
}

#[test]
fn instances_share_sessions_and_one_runs_the_job() {
    let runtime = Runtime::new().expect("a runtime");
    // Calls have as long as the test has: on a busy machine they are slow, not refused.
    let cluster = Cluster::dev_with(3, |mut config| {
        config.proposal_timeout = AGES;
        config
    });
    let cluster = runtime.block_on(cluster).expect("three nodes");
    let mut instances: Vec<_> =
        cluster.nodes().iter().map(|node| runtime.block_on(Instance::start(node))).collect();

    let (status, session) = instances[0].ask("POST /login", "", "ada");
    assert_eq!((status, session.len()), (200, 32), "{session}");
    assert_eq!(instances[1].ask("GET /me", &session, ""), (200, "ada".into()));
    assert_eq!(instances[1].ask("GET /me", "another", "").0, 401);
    assert_eq!(instances[2].ask("POST /logout", &session, "").0, 200);
    assert_eq!(instances[0].ask("GET /me", &session, "").0, 401);

    let (_, session) = instances[0].ask("POST /login", "", "ada");
    let runs_the_job = |instance: &Instance, other: &str| {
        let name = runtime.block_on(async { timeout(AGES, runs_the_job(&instance.node, other)).await });
        name.expect("one instance has the job")
    };
    let first = runs_the_job(&instances[0], "");
    assert_eq!(instances[1].ask("GET /job", "", ""), (200, first.clone()));
    let place = instances.iter().position(|instance| instance.node.id().as_str() == first);
    runtime.block_on(instances.remove(place.expect("one of the three")).end());

    let second = runs_the_job(&instances[0], &first);
    assert_ne!(second, first);
    assert_eq!(
        instances[1].ask("GET /me", &session, ""),
        (200, "ada".into()),
        "sessions outlive an instance"
    );

    for instance in instances {
        runtime.block_on(instance.end());
    }
}
