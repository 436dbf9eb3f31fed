//! Nodes and remote clients on tokio. One task takes the turns of the driver, and each connection
//! is a task of its own.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::adapter::{self, Driver, Io, Report, Started};
use diskeyval_core::host::store::{Adapter, Store, kind};
use diskeyval_core::host::{self, Runtime, Sleep, StartError};
use diskeyval_core::tls::{self, Policy};
use diskeyval_core::{ClientConfig, Config, ConnId};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, mpsc};
use tokio::task::{AbortHandle, JoinSet, spawn_blocking};
use tokio_rustls::rustls::server::Acceptor;
use tokio_rustls::{LazyConfigAcceptor, TlsConnector, TlsStream};

/// The most reports that wait for the driver. Each has one TLS record at most, so this bounds what
/// peers can make a node hold.
const MAX_REPORTS: usize = 256;

/// The largest plaintext of a TLS record.
const RECORD: usize = 16 << 10;

/// A node on tokio, with all calls: `start`, `set`, `lock`, `watch`, `end` and so on.
pub(crate) type Node = Store<kind::Node<Tokio>>;

/// A remote client on tokio.
pub(crate) type Client = Store<kind::Client<Tokio>>;

/// This adapter. Its nodes and clients run on the runtime that starts them.
pub(crate) enum Tokio {}

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

impl Adapter for Tokio {
    type Driver = Task;

    async fn node(
        listener: Option<std::net::TcpListener>,
        mut config: Config,
    ) -> Result<(Node, Task), StartError> {
        let wakeup = Arc::new(Wakeup::default());
        let waker = Waker::from(wakeup.clone());
        let start = move || -> Result<_, StartError> {
            let listener = listener.map_or_else(|| host::bind(&config), Ok)?;
            let started =
                adapter::start(&listener, &mut config, Timers::new(), move || waker.wake_by_ref())?;
            let listener =
                listener.set_nonblocking(true).and_then(|()| TcpListener::from_std(listener));
            Ok((started, listener.map_err(|error| StartError::io("watch the listener", error))?))
        };
        let (started, listener) = spawn_blocking(start).await.expect("the start does not panic")?;
        Ok(with_sockets(started, Some(listener), wakeup))
    }

    async fn client(config: ClientConfig) -> Result<(Client, Task), StartError> {
        let wakeup = Arc::new(Wakeup::default());
        let waker = Waker::from(wakeup.clone());
        let start =
            move || adapter::start_client(&config, Timers::new(), move || waker.wake_by_ref());
        Ok(with_sockets(
            spawn_blocking(start).await.expect("the start does not panic")?,
            None,
            wakeup,
        ))
    }

    fn spawn(driver: Task) -> Result<(), StartError> {
        tokio::spawn(driver);
        Ok(())
    }
}

fn with_sockets<K>(
    started: Started,
    listener: Option<TcpListener>,
    wakeup: Arc<Wakeup>,
) -> (Store<K>, Task) {
    let (sender, reports) = mpsc::channel(MAX_REPORTS);
    let sockets = Sockets {
        listener,
        wakeup,
        sender,
        reports,
        tasks: JoinSet::new(),
        connections: HashMap::new(),
    };
    let (store, driver) = started.into_store();
    (store, Box::pin(drive(driver, sockets)))
}

/// Takes turns until the node has ended.
async fn drive(mut driver: Driver, mut sockets: Sockets) {
    while driver.turn(&mut sockets).is_none() {
        // The tasks of the connections get their turn, even if the driver has more to do.
        tokio::task::yield_now().await;
        let span = driver.max_wait();
        if !span.is_zero() {
            let _ = tokio::time::timeout(span, sockets.wakeup.0.notified()).await;
        }
    }
    sockets.tasks.shutdown().await;
    let _ = spawn_blocking(|| driver.finish()).await;
}

/// The timers of calls. Threads outside of the runtime make calls, too, such as those of the ports.
struct Timers(tokio::runtime::Handle);

impl Timers {
    fn new() -> Timers {
        Timers(tokio::runtime::Handle::current())
    }
}

impl Runtime for Timers {
    fn sleep(&self, span: Duration) -> Sleep {
        let _entered = self.0.enter();
        Box::pin(tokio::time::sleep(span))
    }
}

/// Ends the driver's present wait, or its next one.
#[derive(Default)]
struct Wakeup(Notify);

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

struct Sockets {
    listener: Option<TcpListener>,
    wakeup: Arc<Wakeup>,
    sender: mpsc::Sender<Report>,
    reports: mpsc::Receiver<Report>,
    tasks: JoinSet<()>,
    /// The task of each connection, and its queue. Dropping the queue closes the connection.
    connections: HashMap<ConnId, (AbortHandle, Option<mpsc::UnboundedSender<Bytes>>)>,
}

impl Sockets {
    fn spawn<F>(&mut self, conn: ConnId, handshake: impl FnOnce(Reporter) -> F)
    where
        F: Future<Output = Result<TlsStream<TcpStream>, Failed>> + Send + 'static,
    {
        let reporter = Reporter { conn, sender: self.sender.clone(), wakeup: self.wakeup.clone() };
        let (handshake, (queue, queued)) = (handshake(reporter.clone()), mpsc::unbounded_channel());
        let task = self.tasks.spawn(async move {
            match handshake.await {
                Ok(stream) => run(stream, queued, &reporter).await,
                Err((error, socket)) => {
                    reporter.report(Report::ended(conn, Err(error))).await;
                    if let Some(mut socket) = socket {
                        let _ = socket.shutdown().await;
                        discard(socket).await;
                    }
                }
            }
            reporter.report(Report::gone(conn)).await;
        });
        self.connections.insert(conn, (task, Some(queue)));
    }
}

impl Io for Sockets {
    fn collect(&mut self, reports: &mut Vec<Report>) {
        reports.extend((0..MAX_REPORTS).map_while(|_| self.reports.try_recv().ok()));
        while self.tasks.try_join_next().is_some() {}
    }

    fn accept(&mut self) -> Option<io::Result<(std::net::TcpStream, SocketAddr)>> {
        let waker = Waker::from(self.wakeup.clone());
        let Poll::Ready(accepted) =
            self.listener.as_ref()?.poll_accept(&mut Context::from_waker(&waker))
        else {
            return None;
        };
        Some(accepted.and_then(|(socket, remote)| Ok((socket.into_std()?, remote))))
    }

    fn serve(&mut self, conn: ConnId, socket: std::net::TcpStream, tls: &Policy) {
        let config = tls.server_config();
        self.spawn(conn, |reporter| async move {
            let socket = TcpStream::from_std(socket).map_err(|error| (error, None))?;
            let _ = socket.set_nodelay(true);
            let mut acceptor = LazyConfigAcceptor::new(Acceptor::default(), socket);
            let hello = (&mut acceptor).await.map_err(|error| (error, acceptor.take_io()))?;
            reporter.report(Report::handshaking(conn)).await;
            hello
                .into_stream(config)
                .into_fallible()
                .await
                .map(TlsStream::from)
                .map_err(|(error, socket)| (error, Some(socket)))
        });
    }

    fn connect(&mut self, conn: ConnId, to: SocketAddr, tls: &Policy) {
        let connector = TlsConnector::from(tls.client_config());
        self.spawn(conn, |reporter| async move {
            let socket = TcpStream::connect(to).await.map_err(|error| (error, None))?;
            let _ = socket.set_nodelay(true);
            reporter.report(Report::handshaking(conn)).await;
            let handshake = connector.connect(tls::server_name(), socket).into_fallible();
            handshake.await.map(TlsStream::from).map_err(|(error, socket)| (error, Some(socket)))
        });
    }

    fn send(&mut self, conn: ConnId, bytes: Bytes) {
        if let Some((_, Some(queue))) = self.connections.get(&conn) {
            let _ = queue.send(bytes);
        }
    }

    fn close(&mut self, conn: ConnId) {
        if let Some((_, queue)) = self.connections.get_mut(&conn) {
            *queue = None;
        }
    }

    fn remove(&mut self, conn: ConnId) {
        if let Some((task, _)) = self.connections.remove(&conn) {
            task.abort();
        }
    }

    fn close_listener(&mut self) {
        self.listener = None;
    }
}

/// Why a handshake has failed, and its socket, which may still carry an alert to the peer.
type Failed = (io::Error, Option<TcpStream>);

/// The way from the task of a connection to the driver.
#[derive(Clone)]
struct Reporter {
    conn: ConnId,
    sender: mpsc::Sender<Report>,
    wakeup: Arc<Wakeup>,
}

impl Reporter {
    async fn report(&self, report: Report) {
        let _ = self.sender.send(report).await;
        self.wakeup.0.notify_one();
    }
}

/// Moves bytes in both directions, until both ends have closed.
async fn run(
    stream: TlsStream<TcpStream>,
    queued: mpsc::UnboundedReceiver<Bytes>,
    reporter: &Reporter,
) {
    reporter.report(Report::secured(reporter.conn, stream.get_ref().1)).await;
    let (mut reader, mut writer) = tokio::io::split(stream);
    let end = {
        let mut reading = std::pin::pin!(read(&mut reader, reporter));
        tokio::select! {
            end = &mut reading => end,
            // After a close or a failed write, the read finds the end, and the reason if the peer
            // has sent one.
            _ = write(&mut writer, queued, reporter) => reading.await,
        }
    };
    reporter.report(Report::ended(reporter.conn, end)).await;
    let mut stream = reader.unsplit(writer);
    let _ = stream.shutdown().await;
    discard(stream.get_mut().0).await;
}

async fn read(mut reader: impl AsyncRead + Unpin, reporter: &Reporter) -> io::Result<()> {
    let mut buffer = vec![0; RECORD];
    while let count @ 1.. = reader.read(&mut buffer).await? {
        reporter
            .report(Report::received(reporter.conn, Bytes::copy_from_slice(&buffer[..count])))
            .await;
    }
    Ok(())
}

async fn write(
    mut writer: impl AsyncWrite + Unpin,
    mut queued: mpsc::UnboundedReceiver<Bytes>,
    reporter: &Reporter,
) -> io::Result<()> {
    while let Some(bytes) = queued.recv().await {
        // Progress on a large message is reported, too. Otherwise the engine would take a slow link
        // for a stalled one.
        for part in bytes.chunks(RECORD) {
            writer.write_all(part).await?;
            writer.flush().await?;
            reporter.report(Report::drained(reporter.conn, part.len())).await;
        }
    }
    writer.shutdown().await
}

/// Reads until the peer has closed. Unread bytes would reset the connection, and the peer could
/// lose its last bytes.
async fn discard(mut socket: impl AsyncRead + Unpin) {
    let _ = tokio::io::copy(&mut socket, &mut tokio::io::sink()).await;
}
