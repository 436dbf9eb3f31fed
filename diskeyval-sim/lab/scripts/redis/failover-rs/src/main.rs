//! redis-rs goes on at another node when its own is killed, frozen or cut off.

use std::time::Duration;
use std::{env, io};

use redis::aio::MultiplexedConnection;
use redis::sentinel::{SentinelClient, SentinelServerType};
use redis::{AsyncTypedCommands, InfoDict, RedisResult};

fn tell(line: &str) {
    println!("{line}");
    io::stdin().read_line(&mut String::new()).expect("an answer");
}

async fn write(store: &mut MultiplexedConnection) -> RedisResult<u16> {
    store.set("k", "v").await?;
    let info: InfoDict = redis::cmd("INFO").arg("server").query_async(store).await?;
    Ok(info.get("tcp_port").expect("a port"))
}

/// Writes, and asks the sentinels again after each error.
async fn serving_port(client: &mut SentinelClient, store: &mut MultiplexedConnection) -> u16 {
    loop {
        if let Ok(port) = write(store).await {
            return port;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
        if let Ok(connection) = client.get_async_connection().await {
            *store = connection;
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> RedisResult<()> {
    let ports = env::var("SENTINEL_PORTS").expect("`redis_libraries.py` sets it");
    let sentinels = ports.split(' ').map(|port| format!("redis://127.0.0.1:{port}")).collect();
    let mut client =
        SentinelClient::build(sentinels, "diskeyval".into(), None, SentinelServerType::Master)?;
    let mut store = client.get_async_connection().await?;
    for fault in ["kill", "freeze", "cut"] {
        let port = serving_port(&mut client, &mut store).await;
        tell(&format!("{fault} {port}"));
        assert_ne!(serving_port(&mut client, &mut store).await, port);
        tell("went-on redis-rs");
    }
    Ok(())
}
