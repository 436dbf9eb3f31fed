//! A node in a program without the feature `redis`.

use std::assert_matches;
use std::future::pending;
use std::net::TcpListener;
use std::time::Duration;

use diskeyval_core::host::adapter::start;
use diskeyval_core::host::{Runtime, Sleep, StartError};
use diskeyval_core::{Config, ConfigError, Redis};

const SECRET: &str = "9f3c51e07ab2d4486c0d17f5be92a3c8d1047e6b5fa83920c7e4b61d08f5a273";

/// The node takes no turn, so it needs no timer.
struct NoTimers;

impl Runtime for NoTimers {
    fn sleep(&self, _: Duration) -> Sleep {
        Box::pin(pending())
    }
}

fn start_with(redis: Option<Redis>) -> Result<(), StartError> {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let mut config =
        Config::new("n1").expect("an id").listen("127.0.0.1", 0).secret(SECRET).temporary();
    config.redis = redis;
    start(&listener, &mut config, NoTimers, || {}).map(drop)
}

#[test]
fn a_node_starts_without_the_port() {
    start_with(None).expect("it needs no Redis server");
}

#[test]
fn a_configured_port_is_refused_with_the_name_of_the_feature() {
    let redis = Redis::listen("127.0.0.1", 0).expect("an address");
    let error =
        start_with(Some(redis)).expect_err("this test needs a build without the feature `redis`");
    assert_matches!(error, StartError::Config(ConfigError::NoRedis));
    assert!(error.to_string().contains("the feature `redis`"), "{error}");
}
