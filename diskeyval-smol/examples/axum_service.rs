//! An axum service: three instances share their sessions, and one of them at a time runs a job.
//!
//! `cargo run -p diskeyval-smol --features dev-certs --example axum_service`, and in another terminal:
//! ```sh
//! id=$(curl -s 127.0.0.1:3001/login -d ada)
//! curl 127.0.0.1:3002/me -H "authorization: Bearer $id"              # another instance knows the session
//! curl -X POST 127.0.0.1:3003/logout -H "authorization: Bearer $id"  # ends it on all instances
//! curl 127.0.0.1:3001/job                                            # says which instance runs the job
//! ```
#![expect(clippy::print_stdout, reason = "it shows what it does")]

use axum::http::{HeaderMap, StatusCode, header::AUTHORIZATION};
use axum::{Router, extract::State, routing::get, routing::post};
use diskeyval_smol::{Cluster, Error, Lock, Node, Typed};
use serde::{Deserialize, Serialize};
use tokio::{net::TcpListener, signal::ctrl_c, task::JoinSet, time, time::Duration};

type Failure = Box<dyn std::error::Error + Send + Sync>;
type Answer<T> = Result<T, (StatusCode, &'static str)>;

/// If the instance that runs the job dies, another one continues after this time.
const TTL: Duration = Duration::from_secs(4);
/// A user who does nothing for this long has to log in again.
const SESSION: Duration = Duration::from_secs(30 * 60);

#[derive(Clone)]
struct App {
    node: Node,
    sessions: Typed<'static, Session>,
}

/// Give a new field `#[serde(default)]`: old and new instances then share their sessions during an upgrade.
#[derive(Serialize, Deserialize)]
struct Session {
    user: String,
}

/// Runs three instances in one process, for development. In production each is a process of its own: it starts one node by `Node::start(config)`,
/// with certificates from files (`Config::tls_files`) and a directory (`Config::persist`), and calls `serve` once.
#[tokio::main]
async fn main() -> Result<(), Failure> {
    let cluster = Cluster::dev(3).await?;
    let mut instances = JoinSet::new();
    for (node, port) in cluster.nodes().iter().zip(3001..) {
        let listener = TcpListener::bind(("127.0.0.1", port)).await?;
        println!("{} serves http://127.0.0.1:{port}", node.id());
        instances.spawn(serve(node.clone(), listener, async { drop(ctrl_c().await) }));
    }
    ctrl_c().await?;
    // A client that never completes its request must not keep the service running.
    for ended in time::timeout(Duration::from_secs(10), instances.join_all()).await? {
        ended?;
    }
    Ok(())
}

/// Serves requests, and runs the job whenever this instance has the lock, until `stop` completes.
pub(crate) async fn serve(
    node: Node,
    listener: TcpListener,
    stop: impl Future<Output = ()> + Send + 'static,
) -> Result<(), Failure> {
    let app = App { sessions: node.typed_json(), node: node.clone() };
    let routes = Router::new()
        .route("/login", post(log_in))
        .route("/me", get(who_am_i))
        .route("/logout", post(log_out))
        .route("/job", get(who_runs_the_job));
    let server = axum::serve(listener, routes.with_state(app)).with_graceful_shutdown(stop);
    tokio::select! {
        served = server.into_future() => served?,
        ended = run_job_on_one_instance(&node) => ended?,
    }
    node.end().await;
    Ok(())
}

async fn log_in(State(app): State<App>, user: String) -> Answer<String> {
    // A real service checks a password here.
    let mut id = [0; 16];
    getrandom::fill(&mut id).map_err(|_| (StatusCode::INTERNAL_SERVER_ERROR, "no random numbers"))?;
    let id = format!("{:032x}", u128::from_ne_bytes(id));
    app.sessions.set_with(format!("session/{id}"), &Session { user }, SESSION).await.map_err(answer)?;
    Ok(id)
}

async fn who_am_i(State(app): State<App>, headers: HeaderMap) -> Answer<String> {
    let session = app.sessions.get_and_expire(session_key(&headers)?, SESSION).await.map_err(answer)?;
    Ok(session.ok_or((StatusCode::UNAUTHORIZED, "log in first"))?.user)
}

async fn log_out(State(app): State<App>, headers: HeaderMap) -> Answer<&'static str> {
    app.sessions.delete(session_key(&headers)?).await.map_err(answer)?;
    Ok("logged out")
}

async fn who_runs_the_job(State(app): State<App>) -> Answer<String> {
    Ok(app.node.holder("job").await.map_err(answer)?.ok_or((StatusCode::NOT_FOUND, "nobody yet"))?.name)
}

fn session_key(headers: &HeaderMap) -> Answer<String> {
    let id = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    id.map(|id| format!("session/{id}")).ok_or((StatusCode::UNAUTHORIZED, "log in first"))
}

fn answer(error: Error) -> (StatusCode, &'static str) {
    println!("{error}");
    match error {
        Error::Refused(_) => (StatusCode::SERVICE_UNAVAILABLE, "nothing was changed: try again"),
        // Not 503, which clients and proxies may repeat by themselves.
        Error::Unknown(_) => (StatusCode::INTERNAL_SERVER_ERROR, "it is not known whether this was done"),
    }
}

async fn run_job_on_one_instance(node: &Node) -> Result<(), Error> {
    let mut campaign = node.campaign("job", TTL);
    while let Some(leadership) = campaign.next().await.transpose()? {
        tokio::select! {
            () = leadership.lost() => println!("{} no longer runs the job", node.id()),
            () = run_job(node, &leadership) => {}
        }
    }
    Ok(())
}

async fn run_job(node: &Node, leadership: &Lock) {
    loop {
        // Systems that it writes to should refuse a token lower than the highest they have seen.
        println!("{} runs the job, with token {}", node.id(), leadership.token());
        time::sleep(Duration::from_secs(1)).await;
    }
}
