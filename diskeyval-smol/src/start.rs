//! Creates a running node from a configuration.

#[cfg(all(test, feature = "dev-certs"))]
mod tests;

use std::net::TcpListener;
use std::sync::Arc;

use diskeyval_core::host::adapter::{Started, start_client};
use diskeyval_core::host::store::{Adapter, Store};
use diskeyval_core::host::{StartError, bind};
use diskeyval_core::{ClientConfig, Config};
use diskeyval_host::adapter::hooks::{assemble, serve_ports};
use diskeyval_host::{Directory, DiskBackend, Files, PortWait};
use smol::unblock;

use crate::driver::{Driver, Parts};
use crate::executor::{self, check_process};
use crate::net::Net;
use crate::store::kind::Smol;
use crate::store::{Client, Node};
use crate::timer::{DriverTimer, Timers};
use crate::waker::DriverWaker;

impl Adapter for Smol {
    type Driver = Driver;

    async fn node(
        listener: Option<TcpListener>,
        config: Config,
    ) -> Result<(Node, Driver), StartError> {
        start_with(listener, config, Files::new).await
    }

    async fn client(config: ClientConfig) -> Result<(Client, Driver), StartError> {
        check_process()?;
        let waker = Arc::new(DriverWaker::default());
        let wake = wake(&waker);
        with_sockets(unblock(move || start_client(&config, Timers, wake)).await?, None, waker)
    }

    fn spawn(driver: Driver) -> Result<(), StartError> {
        executor::spawn(driver)
    }
}

/// Creates a node and its driver, with a chosen implementation of the disk.
async fn start_with<P: DiskBackend>(
    listener: Option<TcpListener>,
    mut config: Config,
    on: impl FnOnce(Directory) -> P + Send + 'static,
) -> Result<(Node, Driver), StartError> {
    check_process()?;
    #[cfg(windows)]
    let listener = match listener {
        None => Some(bind_when_free(&config).await?),
        given => given,
    };
    let waker = Arc::new(DriverWaker::default());
    let wake = wake(&waker);
    // Resolving names and opening directories may block.
    let (listener, started) = unblock(move || {
        let listener = listener.map_or_else(|| bind(&config), Ok)?;
        let (started, _) = assemble(&listener, &mut config, Timers, wake, on)?;
        serve_ports(&started, PortWait::block)?;
        Ok::<_, StartError>((listener, started))
    })
    .await?;
    with_sockets(started, Some(listener), waker)
}

fn wake(waker: &Arc<DriverWaker>) -> impl Fn() + Send + Sync + use<> {
    let waker = waker.clone();
    move || waker.notify()
}

fn with_sockets<K>(
    started: Started,
    listener: Option<TcpListener>,
    waker: Arc<DriverWaker>,
) -> Result<(Store<K>, Driver), StartError> {
    let net = Net::new(listener, waker.clone())
        .map_err(|source| StartError::io("watch sockets", source))?;
    let (store, driver) = started.into_store();
    let parts = Parts { net, waker, timer: DriverTimer::default(), driver };
    Ok((store, Driver::of(parts.run())))
}

/// Binds the configured address, and waits up to a second while the address is in use.
///
/// A closed listener can keep its port until smol's reactor has seen the cancellation of its poll.
/// Without the wait, a node could fail to start directly after another has ended.
#[cfg(windows)]
async fn bind_when_free(config: &Config) -> Result<TcpListener, StartError> {
    let attempt = || {
        let config = config.clone();
        unblock(move || bind(&config))
    };
    for _ in 0..50 {
        match attempt().await {
            Err(StartError::Bind { source, .. })
                if source.kind() == std::io::ErrorKind::AddrInUse => {}
            result => return result,
        }
        smol::Timer::after(std::time::Duration::from_millis(20)).await;
    }
    attempt().await
}
