//! `node`: runs one node in this process.

use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use diskeyval_host::CONTROL_SOCKET;
use diskeyval_host::command::{Command, Operator, Reply, max_line_len};
use diskeyval_host::spawn_thread;
use diskeyval_mio::{Address, Config, Driver, Event, Member, Node, NodeId, StartError, Term};
use tracing::{Level, info, warn};

use crate::args::NodeArgs;
use crate::commands::Place;
use crate::exit::Failure;
use crate::notices;
use crate::prompt::Owner;
use crate::session::{self, Ending, Hangups, Session};
use crate::table::{count, size};
use crate::{config, lines, log, prompt, terminal};

/// The time that an answer in progress has at the end.
const LAST_ANSWER: Duration = Duration::from_secs(1);

/// The time at the start in which no command is read, so that `ready` comes before any answer.
/// During a longer start, `status` and `quit` work.
const BEFORE_READY: Duration = Duration::from_millis(500);

/// The time between two log lines about catching up.
const CATCH_UP_INTERVAL: Duration = Duration::from_secs(3);

pub(crate) fn run(args: &NodeArgs) -> Result<(), Failure> {
    let config = config::assemble(args, &config::environment()?)?;
    diskeyval_host::dedicate_process();
    let id = config.node_id.clone();
    let (sender, endings) = mpsc::channel();
    let session = Session::new(sender);
    session::heed_signals(&session).map_err(|error| cannot("heed signals", &error))?;
    let hangups = Hangups::new().map_err(|error| cannot("heed signals", &error))?;

    // A start may wait for a resolver, a long log or a full disk. It can be cancelled all the time.
    let (made, start) = mpsc::channel();
    let starting = Starting { session: session.clone(), made: made.clone() };
    let starter = spawn_thread("start", move || {
        if let Err(failure) = starting.start(config, hangups) {
            // The receiver may be gone: after the end, the result is not needed.
            let _ = made.send(Err(failure));
            starting.session.end(Ending::Node);
        }
    });
    starter.map_err(|error| cannot("start a thread", &error))?;

    // The threads hold the sender, so there is an ending before it is dropped.
    let ended = endings.recv().unwrap_or(Ending::Quit);
    terminal::restore();
    let (mut node, mut failure) = (None, None);
    for step in start.try_iter() {
        match step {
            Ok(made) => node = Some(made),
            Err(why) => failure = Some(why),
        }
    }
    let fault = node.as_ref().and_then(Node::fault);
    let was_asked = node.as_ref().is_some_and(|node| Operator::of(node).is_stopping());
    if let Some(node) = node {
        // If stderr blocks the node, the process ends without it.
        let _ =
            Place::Own(Operator::of(&node)).open().and_then(|mut own| own.ask(&Command::Shutdown));
        node.end();
    }
    session.wait_idle(LAST_ANSWER);
    // The prompt may have changed the terminal just before the end.
    terminal::restore();
    match ended {
        Ending::Quit if !io::stdin().is_terminal() => {
            // The client may have left without waiting for the answer.
            let _ = writeln!(io::stdout(), "{}", Reply::Bye);
            Ok(())
        }
        Ending::Quit | Ending::Signal => Ok(()),
        Ending::Removed => Err(Failure::removed(format!(
            "{id} was removed from its cluster: to use it again, start it and add it (`add \
             {id}=HOST:PORT`, at a member)"
        ))),
        Ending::Node => Err(match (failure, fault) {
            (Some(failure), _) => failure,
            (None, Some(fault)) => Failure::halted(&fault),
            // `shutdown` came from the control socket.
            (None, None) if was_asked => return Ok(()),
            (None, None) => {
                Failure::failed("the node has stopped by itself: its log says why (`--log error`)")
            }
        }),
    }
}

/// The data for the thread that starts the node.
struct Starting {
    session: Arc<Session>,
    /// Receives the node as soon as it can be stopped, or the reason why it does not start.
    made: Sender<Result<Node, Failure>>,
}

impl Starting {
    fn start(&self, config: Config, hangups: Hangups) -> Result<(), Failure> {
        let longest = max_line_len(&config.limits);
        let (host, advertised) = (config.host.clone(), config.advertise.clone());
        let discovers = config.discovery.is_some();
        let refused = |error| config::explain(error);
        let no_thread = |error| cannot("start a thread", &error);
        let (node, driver) = make(config).map_err(refused)?;
        drive(&node, driver)?;
        // The receiver may be gone if the process is already ending.
        let _ = self.made.send(Ok(node.clone()));

        let (ready, is_ready) = mpsc::channel();
        let is_terminal = io::stdin().is_terminal();
        let has_prompt = is_terminal && !terminal::is_in_background();
        let listening = match is_terminal {
            true if has_prompt => talk(&node, &self.session, is_ready),
            true => Ok(()),
            false => listen(&node, longest, &self.session, is_ready),
        };
        listening.map_err(no_thread)?;
        node.wait_open().map_err(|fault| refused(fault.into()))?;
        if self.session.is_ending() {
            return Ok(());
        }
        log::notice(&format!("ready {}", node.local_addr()));
        if let Some(address) = node.monitor_addr() {
            log::notice(&format!("monitor http://{address}/"));
        }
        if let Some(address) = node.redis_addr() {
            log::notice(&format!("redis {address}"));
        }
        if let Some(address) = node.redis_sentinel_addr() {
            log::notice(&format!("sentinel {address}"));
        }
        hangups.reload(&node).map_err(|error| cannot("heed signals", &error))?;
        // The log reports each leader, unless its level hides that.
        let reports_leaders = has_prompt && !tracing::enabled!(Level::INFO);
        watch(&node, &self.session, reports_leaders, discovers).map_err(no_thread)?;
        // After `watch`, which would otherwise miss an admission that follows this advice at once.
        if !discovers {
            say_how_to_join(&node, &host, advertised);
        }
        report_catching_up(&node).map_err(no_thread)?;
        // The thread that reads commands may have ended.
        let _ = ready.send(());
        Ok(())
    }
}

/// Creates the node, with a control socket in its directory unless another one is configured. Some
/// network file systems support no sockets; then there is none.
pub(crate) fn make(mut config: Config) -> Result<(Node, Driver), StartError> {
    let Some(kept) = config.persistence.as_ref().filter(|_| config.control.is_none()) else {
        return Node::with_driver(config);
    };
    let path = Path::new(&kept.dir).join(CONTROL_SOCKET);
    config.control = path.to_str().map(str::to_owned);
    match Node::with_driver(config.clone()) {
        Err(error @ StartError::Control { .. }) => {
            warn!("the command `diskeyval` cannot reach this node: {error}");
            config.control = None;
            Node::with_driver(config)
        }
        made => made,
    }
}

/// Runs a node on a thread of its own.
pub(crate) fn drive(node: &Node, driver: Driver) -> Result<(), Failure> {
    let driving = thread::Builder::new().name(format!("dkv-{}-io", node.id()));
    let started = driving.spawn(move || driver.run());
    started.map(drop).map_err(|error| cannot("start a thread", &error))
}

/// Explains what to do at another member if this node is no member: because it joins a cluster, or
/// was removed.
fn say_how_to_join(node: &Node, host: &str, advertised: Option<Address>) {
    if is_no_member(node) {
        let address = advertised.or_else(|| reached_at(node, host));
        let flag = if address.is_none() { "--no-address " } else { "" };
        let own = Member { node: node.id().clone(), address };
        log::notice(&format!(
            "waiting to be added: type `add {flag}{own}` at a member of the cluster"
        ));
    }
}

/// Returns `true` if the node is no member, as far as it knows.
fn is_no_member(node: &Node) -> bool {
    node.members().is_ok_and(|members| members.iter().all(|one| one.node_id != *node.id()))
}

/// Returns the address for other nodes, if it is the one on which the node listens.
fn reached_at(node: &Node, host: &str) -> Option<Address> {
    let local = node.local_addr();
    Address::new(host, local.port()).ok().filter(|_| !local.ip().is_unspecified())
}

/// Ends the process if the node halts or is removed. Reports when a joining node is admitted, and
/// each new leader if asked to.
fn watch(
    node: &Node,
    session: &Arc<Session>,
    reports_leaders: bool,
    discovers: bool,
) -> io::Result<()> {
    let (events, session) =
        (node.events_without_changes().map_err(io::Error::other)?, session.clone());
    // There are no events for what happened before the subscription.
    let mut known = node.status().map_or((None, Term(0)), |status| (status.leader, status.term));
    let own = node.id().clone();
    let mut serves = node.ready();
    let joins = !discovers && is_no_member(node);
    spawn_thread("notices-of-node", move || {
        if reports_leaders && known.0.is_some() {
            notices::print(&leadership(&known, &own));
        }
        for notice in events {
            match notice.event() {
                Some(Event::Admitted) => serves = true,
                // The process ends. If the node starts again from its disk, it waits to be admitted
                // again.
                Some(Event::Removed) if serves => drop(session.end(Ending::Removed)),
                Some(Event::Removed) => {
                    let anew = format!(
                        "it waits until it is added again: type `add {own}=HOST:PORT` at a member"
                    );
                    log::notice(&format!("this node was removed from its cluster; {anew}"));
                }
                _ => {}
            }
            if joins && notice.event() == Some(&Event::Admitted) {
                let promote = format!("`promote {own}`, at a member, has it vote");
                log::notice(&format!("added: this node catches up; {promote}"));
            }
            let Some(Event::Leader { leader, term }) = notice.event() else { continue };
            let news = (leader.clone(), *term);
            if reports_leaders && news != known {
                notices::print(&leadership(&news, &own));
            }
            known = news;
        }
        session.end(Ending::Node);
    })?;
    Ok(())
}

/// Logs every few seconds how far this node is, while it catches up with the leader.
fn report_catching_up(node: &Node) -> io::Result<()> {
    let node = node.clone();
    let report = move || {
        let mut was_behind = false;
        loop {
            thread::sleep(CATCH_UP_INTERVAL);
            let Ok(status) = node.status() else { return };
            let own = status.members.iter().find(|member| member.node_id == status.node_id);
            let behind = own.and_then(|own| match (own.snapshot_bytes, own.lag) {
                (Some(bytes), _) => Some(format!("{} of a snapshot are received", size(bytes))),
                (None, Some(lag @ 1..)) => {
                    Some(format!("it lacks {}", count(lag, "entry", "entries")))
                }
                (None, _) => None,
            });
            match behind.as_ref().filter(|_| status.leader.is_some()) {
                Some(how_far) => info!(node = %status.node_id, "this node catches up: {how_far}"),
                None if was_behind && behind.is_none() => {
                    info!(node = %status.node_id, "this node has caught up")
                }
                None => {}
            }
            was_behind = behind.is_some();
        }
    };
    spawn_thread("catching-up", report).map(drop)
}

fn leadership((leader, term): &(Option<NodeId>, Term), own: &NodeId) -> String {
    match leader {
        Some(leader) if leader == own => format!("this node leads (term {term})\n"),
        Some(leader) => format!("{leader} leads (term {term})\n"),
        None => format!("no leader is known (term {term})\n"),
    }
}

/// Reads commands from a person, once the node is ready or the start takes long.
fn talk(node: &Node, session: &Arc<Session>, is_ready: Receiver<()>) -> io::Result<()> {
    let (node, session) = (node.clone(), session.clone());
    spawn_thread("prompt", move || {
        match is_ready.recv_timeout(BEFORE_READY) {
            Ok(()) => {}
            Err(RecvTimeoutError::Timeout) => {
                log::notice("the node is still starting: `status` says what it waits for");
            }
            // The node does not start.
            Err(RecvTimeoutError::Disconnected) => return,
        }
        let served = prompt::serve(
            Owner::Node,
            node.id().as_str(),
            &Place::Own(Operator::of(&node)),
            &session,
        );
        if let Err(error) = served {
            log::notice(&format!("the terminal fails: {error}"));
        }
        session.end(Ending::Quit);
    })?;
    Ok(())
}

/// Reads commands from a program. The end of the input does not stop the node, because a service
/// has no stdin.
fn listen(
    node: &Node,
    longest: usize,
    session: &Arc<Session>,
    is_ready: Receiver<()>,
) -> io::Result<()> {
    let (node, session) = (node.clone(), session.clone());
    spawn_thread("lines", move || {
        if is_ready.recv_timeout(BEFORE_READY) == Err(RecvTimeoutError::Disconnected) {
            return;
        }
        let Ok(mut own) = Place::Own(Operator::of(&node)).open() else { return };
        let served = lines::decoded(io::stdin())
            .and_then(|mut input| lines::serve(&mut *own, longest, &mut input, &session));
        match served {
            Ok(true) => drop(session.end(Ending::Quit)),
            Ok(false) => {}
            Err(error) => warn!(%error, "no more commands are taken: stdin or stdout fails"),
        }
    })?;
    Ok(())
}

fn cannot(what: &str, error: &io::Error) -> Failure {
    Failure::failed(format!("cannot {what}: {error}"))
}
