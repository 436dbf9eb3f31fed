//! The model service: a ticket shop on tokio and axum, of which any number of identical replicas
//! can run.
//!
//! ```sh
//! DISKEYVAL_ALONE=true cargo run -p diskeyval-smol --example axum_service
//! id=$(curl -s 127.0.0.1:3000/login -d ada)
//! curl -X POST 127.0.0.1:3000/seats/7 -H "authorization: Bearer $id"   # seat 7 is yours
//! curl 127.0.0.1:3000/revenue                                          # 50
//! # The same code in the simulator:
//! cargo test -p diskeyval-smol --example axum_service --config docs/simulated/config.toml
//! ```
//!
//! In production, set `DISKEYVAL_DISCOVER`, `DISKEYVAL_SECRET_FILE` and `DISKEYVAL_DATA` instead,
//! and `HTTP=0.0.0.0:3000`. Let the platform restart a replica whose `/live` does not answer.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header::AUTHORIZATION};
use axum::response::{IntoResponse, Response};
use axum::{Router, routing::get, routing::post};
use diskeyval_smol::{Config, Error, Limiter, Mirror, Node, Op, Queue, Refusal, Typed};
use serde::{Deserialize, Serialize};
use tokio::{net::TcpListener, time};

type AnyError = Box<dyn std::error::Error + Send + Sync>;

const SESSION: Duration = Duration::from_secs(30 * 60);
/// How long the requests under way may take after SIGTERM.
const DRAIN: Duration = Duration::from_secs(5);
const PRICE: i64 = 50;

#[tokio::main]
async fn main() -> Result<(), AnyError> {
    // A node logs within its turns, so a plain `stderr` would stop it while nobody reads the pipe.
    let (log, _flush) = tracing_appender::non_blocking(std::io::stderr());
    tracing_subscriber::fmt().with_writer(log).init();
    let address = std::env::var("HTTP").unwrap_or_else(|_| "127.0.0.1:3000".into());
    let listener = TcpListener::bind(&address).await?;
    let node = Node::start(Config::from_env()?.persist_by_default("data")).await?;
    run(node, async |routes, signal| {
        axum::serve(listener, routes).with_graceful_shutdown(signal).await
    })
    .await
}

type Signal = std::pin::Pin<Box<dyn Future<Output = ()> + Send>>;

/// Runs one replica until SIGTERM, or until its node halts. All but the socket is in here, so the
/// simulator runs it.
async fn run(
    node: Node,
    serve: impl AsyncFnOnce(Router, Signal) -> std::io::Result<()>,
) -> Result<(), AnyError> {
    let signals = node.end_on_signals()?;
    let shop = Shop {
        sessions: node.typed_json().with_expiry(SESSION),
        flags: Arc::default(),
        logins: node.limiter("logins/", 10, Duration::from_secs(60)),
        // No sale may be given up.
        sales: node.queue("sales/").attempts(u32::MAX),
        node: node.clone(),
    };
    let routes = Router::new()
        .route("/login", post(log_in))
        .route("/seats/{seat}", post(buy))
        .route(
            "/revenue",
            get(async |shop: State<Shop>| {
                Answer::Ok(shop.node.counter("revenue").await?.to_string())
            }),
        )
        // The node renews the claims of a hung executor, so only a restart frees them. This needs
        // no majority: a restart brings none back.
        .route("/live", get(async || ()))
        .route(
            "/ready",
            get(async |shop: State<Shop>| shop.flags().and(Ok(shop.node.readiness().await?))),
        )
        .route("/metrics", get(async |shop: State<Shop>| Answer::Ok(shop.node.prometheus().await?)))
        .with_state(shop.clone());
    let work = async {
        // A replica that starts in an outage waits for a majority.
        let flags =
            node.with_timeout(Duration::from_secs(3600)).typed_json().mirror("flags/").await?;
        shop.flags.get_or_init(|| flags);
        keep_books(&shop.sales).await
    };
    let drained = async {
        signals.wait().await;
        time::sleep(DRAIN).await;
    };
    tokio::select! {
        biased;
        ended = node.ended() => ended?,
        served = serve(routes, Box::pin(signals.wait())) => served?,
        () = drained => {}
        worked = work => worked?,
    }
    // The work has stopped, and its job is dropped. This hands the vote over.
    node.end().await;
    Ok(())
}

#[derive(Clone)]
struct Shop {
    node: Node,
    sessions: Typed<'static, Session>,
    flags: Arc<OnceLock<Mirror<bool>>>,
    logins: Limiter,
    sales: Queue,
}

impl Shop {
    fn flags(&self) -> Answer<&Mirror<bool>> {
        self.flags.get().ok_or(Failure(StatusCode::SERVICE_UNAVAILABLE, "this replica is starting"))
    }
}

/// Give a new field `#[serde(default)]`: old and new replicas then share their sessions during a
/// rollout.
#[derive(Serialize, Deserialize)]
struct Session {
    user: String,
    last_seat: Option<u32>,
}

async fn log_in(shop: State<Shop>, user: String) -> Answer<String> {
    if !shop.logins.try_acquire(user.clone(), 1).await?.is_granted() {
        return Err(Failure(StatusCode::TOO_MANY_REQUESTS, "try again in a minute"));
    }
    // A real service checks a password here.
    let id = format!("{:032x}", shop.node.random_id());
    shop.sessions.set(format!("session/{id}"), &Session { user, last_seat: None }).await?;
    Ok(id)
}

/// A client may repeat this after any error.
async fn buy(shop: State<Shop>, Path(seat): Path<u32>, headers: HeaderMap) -> Answer<String> {
    const LOG_IN: Failure = Failure(StatusCode::UNAUTHORIZED, "log in first");
    if shop.flags()?.get("flags/closed")? == Some(true) {
        return Err(Failure(StatusCode::FORBIDDEN, "the shop is closed"));
    }
    let id =
        headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    let key = format!("session/{}", id.ok_or(LOG_IN)?);
    let purchase = shop.node.transaction(|tx| {
        let session = shop.sessions.get_in(tx, &key)?.ok_or(LOG_IN)?;
        match tx.get(format!("seat/{seat}"))? {
            Some(owner) if owner == session.user => return Ok(()),
            Some(_) => return Err(Failure(StatusCode::CONFLICT, "the seat is sold")),
            None => tx.set(format!("seat/{seat}"), &session.user),
        }
        shop.sales.push_in(tx, seat.to_string());
        Ok(shop.sessions.set_in(tx, &key, &Session { last_seat: Some(seat), ..session })?)
    });
    purchase.await.map(|()| format!("seat {seat} is yours"))
}

/// Books each sale once, at whichever replica takes it.
async fn keep_books(sales: &Queue) -> Result<(), Error> {
    loop {
        if let Err(error) = sales.next().await?.ack([Op::add("revenue", PRICE)]).await {
            tracing::warn!(%error, "the sale is booked, or returns");
        }
    }
}

type Answer<T> = Result<T, Failure>;

struct Failure(StatusCode, &'static str);

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        tracing::info!(%error, "a request has failed");
        match error {
            // If this node has stopped, another replica can serve.
            Error::Refused(ref why) if error.is_retryable() || *why == Refusal::Stopped => {
                Failure(StatusCode::SERVICE_UNAVAILABLE, "nothing was changed: try again")
            }
            Error::Refused(_) => Failure(StatusCode::INTERNAL_SERVER_ERROR, "nothing was changed"),
            // Not 503, which clients and proxies may repeat by themselves.
            Error::Unknown(_) => {
                Failure(StatusCode::INTERNAL_SERVER_ERROR, "it is not known whether this was done")
            }
        }
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (self.0, self.1).into_response()
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, collections::BTreeMap, rc::Rc};

    use axum::{body::Body, body::to_bytes, http::Request};
    use diskeyval_sim::{Sim, testing::Cluster, testing::Test};
    use tower::ServiceExt;

    use super::*;

    /// The job of a replica that has died returns after this time.
    const TTL: Duration = Duration::from_secs(10);

    /// The owners of seats, as the customers were told. It survives crashes.
    type Owners = Rc<RefCell<BTreeMap<u128, String>>>;

    #[test]
    fn each_seat_is_sold_once_and_booked_once() {
        let seeds = std::env::var("SEEDS").map_or(5, |seeds| seeds.parse().unwrap());
        Sim::builder().build().unwrap().assert_clean(0..seeds, || Test::new(sell_seats));
    }

    async fn sell_seats(cluster: Cluster) {
        let owners = Owners::default();
        let shared = (cluster.clone(), owners.clone());
        cluster.supervised().on_each_node(move |node: Node| {
            let (cluster, owners) = shared.clone();
            let replica = run(node.clone(), async move |routes, mut signal| {
                while time::timeout(Duration::from_millis(500), &mut signal).await.is_err() {
                    let too_long = async {
                        cluster.recovered().await;
                        cluster.sleep(2 * TTL).await;
                    };
                    tokio::select! {
                        biased;
                        _ = cluster.request(customer(&node, &routes, &owners)) => {}
                        () = too_long => panic!("a customer gets no answer"),
                    }
                }
                Ok(())
            });
            // Faults halt and stop nodes, so a replica may end with an error. It then starts again.
            async { drop(replica.await) }
        });
        cluster.recovered().await;
        cluster.sleep(Duration::from_secs(3)).await;
        let audit = cluster.on_leader(|node: Node| async move {
            node.set("flags/closed", "true").await?;
            time::sleep(2 * TTL).await;
            Ok::<_, Error>((
                node.count(diskeyval_smol::KeyRange::prefix("seat/")).await?,
                node.counter("revenue").await?,
            ))
        });
        let (sold, revenue) = audit.await.unwrap().unwrap();
        assert!((1..=sold).contains(&(owners.borrow().len() as u64)));
        assert_eq!(revenue, PRICE * sold.cast_signed());
    }

    async fn customer(node: &Node, routes: &Router, owners: &Owners) -> Option<()> {
        let (user, seat) = (format!("user{}", node.random_id() % 1000), node.random_id() % 200);
        let post = async |path: &str, id: &str| {
            let request = Request::post(path).header(AUTHORIZATION, format!("Bearer {id}"));
            let answer = routes
                .clone()
                .oneshot(request.body(Body::from(user.clone())).unwrap())
                .await
                .unwrap();
            let body = answer.status().is_success().then(|| answer.into_body())?;
            String::from_utf8(to_bytes(body, 100).await.unwrap().into()).ok()
        };
        post(&format!("/seats/{seat}"), &post("/login", "").await?).await?;
        assert_eq!(
            *owners.borrow_mut().entry(seat).or_insert(user.clone()),
            user,
            "seat {seat} was sold twice"
        );
        Some(())
    }
}
