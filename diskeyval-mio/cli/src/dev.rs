//! `dev`: three nodes in this process, to try the store and to develop against it.

use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::Duration;
use std::{env, fs, io, thread};

use diskeyval_host::io_error_text;
use diskeyval_host::spawn_thread;
use diskeyval_mio::{Address, Config, ConfigError, Node, NodeId, Redis, StartError, certs};

use crate::commands::print;
use crate::config::{explain, text_of};
use crate::exit::Failure;
use crate::session::{self, Ending, Session};
use crate::table::table;
use crate::terminal::for_shell;
use crate::{log, node};

/// Run a cluster of three nodes on this machine, to try it
///
/// Starts three nodes with Redis and monitor ports on 127.0.0.1, and prints what to type next. They
/// use the ports 8051, 6381 and 9101 and the two after each, or free ones if one of these is taken.
/// Ctrl-C stops the nodes.
///
/// Every user of this machine can read and write the keys through the Redis ports.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub struct DevArgs {
    /// Keep data and certificates in this directory, and go on with them the next time [default:
    /// they are deleted at the end]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
}

const HOST: &str = "127.0.0.1";
const NAMES: [&str; 3] = ["n1", "n2", "n3"];
const CLIENT: &str = "dev";

/// For each node, the ports for peers, Redis clients and the monitor.
type Ports = [[u16; 3]; 3];
const USUAL_PORTS: Ports = [[8051, 6381, 9101], [8052, 6382, 9102], [8053, 6383, 9103]];

/// How often to start with other ports if another process was faster.
const ATTEMPTS: usize = 5;

/// How long the nodes may take to read their data and elect a leader.
const SERVES_WITHIN: Duration = Duration::from_secs(600);

pub(crate) fn run(args: &DevArgs) -> Result<(), Failure> {
    let (sender, endings) = mpsc::channel();
    let session = Session::new(sender);
    session::heed_signals(&session)
        .and_then(|()| session::heed_hangup(&session))
        .map_err(Failure::failed)?;
    let no_directory =
        |error| Failure::failed(format!("cannot make a directory: {}", io_error_text(&error)));
    let (dir, _deleted_at_the_end) = match &args.data {
        Some(dir) => (std::path::absolute(dir).map_err(no_directory)?, None),
        None => {
            let dir = tempfile::Builder::new()
                .prefix("diskeyval-dev-")
                .tempdir()
                .map_err(no_directory)?;
            (dir.path().to_owned(), Some(dir))
        }
    };
    make_certificates(&dir)?;
    let nodes = start(&dir)?;
    let served = wait_until_serving(&nodes, &session);
    if served.is_ok() && !session.is_ending() {
        print(welcome(&nodes, &dir, args.data.is_some()).as_bytes());
        let (watched, session) = (nodes.clone(), session.clone());
        let watch = move || {
            // Events end with their node, which `shutdown` can stop.
            watched.iter().flat_map(Node::events_without_changes).flatten().for_each(drop);
            session.end(Ending::Node);
        };
        spawn_thread("dev", watch).map_err(Failure::failed)?;
        let _ = endings.recv();
    }
    // Nodes that stop together would report each other.
    log::silence_events();
    let fault = nodes.iter().find_map(Node::fault);
    end(nodes);
    fault.map_or(served, |fault| Err(Failure::halted(&fault)))
}

fn make_certificates(dir: &Path) -> Result<(), Failure> {
    let certificates = dir.join("certs");
    if certificates.join(format!("client-{CLIENT}.pem")).exists() {
        return Ok(());
    }
    // A mistyped path must not put three nodes among other files, such as those of a real node.
    let is_foreign = |entry: io::Result<fs::DirEntry>| {
        !entry.is_ok_and(|entry| entry.file_name() == "lost+found")
    };
    if fs::read_dir(dir).is_ok_and(|mut entries| entries.any(is_foreign)) {
        return Err(Failure::input(format!(
            "{} has files that `dev` has not made: name a new directory",
            dir.display()
        )));
    }
    let nodes: Result<Vec<NodeId>, _> = NAMES.into_iter().map(NodeId::new).collect();
    let hosts = [HOST, "localhost"].map(String::from);
    let written = certs::write_for_hosts(
        &certificates,
        None,
        &nodes.map_err(Failure::input)?,
        &[CLIENT.into()],
        &hosts,
    );
    written.map(drop).map_err(Failure::failed)
}

/// Returns the ports if all are free. The system chooses a free one for each 0.
fn if_free(wanted: Ports) -> io::Result<Ports> {
    let (mut ports, mut listeners) = (wanted, Vec::new());
    for port in ports.as_flattened_mut() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, *port))?;
        *port = listener.local_addr()?.port();
        listeners.push(listener);
    }
    Ok(ports)
}

fn start(dir: &Path) -> Result<Vec<Node>, Failure> {
    let (dir, mut attempt) = (text_of(dir)?, 0);
    loop {
        let usual = if_free(USUAL_PORTS).ok().filter(|_| attempt == 0);
        let ports = usual.map_or_else(|| if_free([[0; 3]; 3]), Ok).map_err(Failure::failed)?;
        attempt += 1;
        // No node connects to another before all have their ports.
        let made = (0..NAMES.len()).map(|own| node::make(config(&dir, own, ports)?));
        match made.collect::<Result<Vec<_>, StartError>>() {
            Ok(made) => {
                return made
                    .into_iter()
                    .map(|(node, driver)| node::drive(&node, driver).map(|()| node))
                    .collect();
            }
            Err(StartError::Bind { .. }) if attempt < ATTEMPTS => {}
            Err(error) => return Err(explain(error)),
        }
    }
}

fn config(dir: &str, own: usize, ports: Ports) -> Result<Config, ConfigError> {
    let (name, [_, redis, monitor]) = (NAMES[own], ports[own]);
    let members =
        NAMES.into_iter().zip(ports).map(|(name, [port, ..])| (name, format!("{HOST}:{port}")));
    let file = |name: &str| format!("{dir}/certs/{name}.pem");
    let mut config = Config::new(name)?
        .bootstrap()
        .members(members)?
        .tls_files(&file(name), &file(&format!("{name}-key")), &file("ca"))
        .persist(&format!("{dir}/{name}"));
    (config.redis, config.monitor) =
        (Some(Redis::listen(HOST, redis)?), Some(Address::new(HOST, monitor)?));
    config.clients.push(CLIENT.parse()?);
    Ok(config)
}

fn wait_until_serving(nodes: &[Node], session: &Session) -> Result<(), Failure> {
    const STEP: Duration = Duration::from_millis(200);
    for node in nodes {
        node.wait_open().map_err(|fault| explain(fault.into()))?;
        let mut left = SERVES_WITHIN;
        while let Err(error) = node.wait_ready(STEP).and_then(|()| node.wait_serving(STEP)) {
            left = left.saturating_sub(STEP);
            if session.is_ending() {
                return Ok(());
            } else if left.is_zero() || !error.is_retryable() {
                return Err(Failure::failed(format!("{} does not serve: {error}", node.id())));
            }
        }
    }
    Ok(())
}

fn end(nodes: Vec<Node>) {
    thread::scope(|scope| nodes.into_iter().for_each(|node| drop(scope.spawn(move || node.end()))));
}

/// Says where the nodes are, and what to type next.
fn welcome(nodes: &[Node], dir: &Path, is_kept: bool) -> String {
    let row = |node: &Node| {
        let monitor = node.monitor_addr().map(|address| format!("http://{address}/"));
        let redis = node.redis_addr().map(|address| address.to_string());
        [
            node.id().to_string(),
            node.local_addr().to_string(),
            redis.unwrap_or_default(),
            monitor.unwrap_or_default(),
        ]
    };
    let table = table(["NODE", "ADDRESS", "REDIS", "STATUS PAGE"], nodes.iter().map(row));
    let end = if is_kept {
        format!("their data stays in {}", dir.display())
    } else {
        "deletes their data".to_owned()
    };
    let program = for_shell(&env::args().next().unwrap_or_else(|| "diskeyval".to_owned()));
    // PowerShell takes a quoted word at the start of a line for a string.
    let program = if program.starts_with('"') { format!("& {program}") } else { program };
    let path = |name: &str| for_shell(&dir.join(name).to_string_lossy());
    let (address, redis) =
        (nodes[0].local_addr(), nodes[1].redis_addr().map_or(0, |address| address.port()));
    let client = format!("{program} client --connect {address} --certs {}", path("certs"));
    let next = match cfg!(unix) {
        true => format!(
            "export DISKEYVAL_DATA={}\n  {program} set greeting hello\n  {program} status",
            path(NAMES[0])
        ),
        false => format!("{client} set greeting hello\n  {client} status"),
    };
    format!(
        "Three nodes are running. Ctrl-C stops them, and {end}.\n\n{table}\nType in another \
         terminal:\n\n  {next}\n  redis-cli -p {redis} get greeting\n  {client} get greeting\n"
    )
}
