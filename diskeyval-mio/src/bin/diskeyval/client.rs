//! `client`: commands for a cluster from outside.

use std::io::{self, BufReader, IsTerminal, Write};
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use diskeyval_host::command::line::{Line, read_line};
use diskeyval_host::command::request::Request;
use diskeyval_host::command::{Reply, reply, update_line};
use diskeyval_host::{client_name, read_pem};
use diskeyval_mio::{Client, ClientConfig, KeyRange, WatchEvent};

use crate::args::ClientArgs;
use crate::commands::{line_of, print};
use crate::config::{explain, text_of};
use crate::exit::Failure;
use crate::session::Session;
use crate::{lines, prompt};

/// The longest accepted line. No node accepts a longer one, whatever its limits are.
const LONGEST: usize = 64 << 20;

pub(crate) fn run(args: &ClientArgs) -> Result<(), Failure> {
    #[cfg(unix)]
    if let Some(job) = crate::locked::Job::of(&args.command)? {
        return with_lock(args, &job);
    }
    let command = line_of(&args.command)?;
    if let Ok(Some(Request::Lock { .. })) = Request::parse(&command) {
        return Err(Failure::input(
            "a lock ends with its client, here at once: give the command that needs the lock (`lock K SECONDS COMMAND...`), or all commands on the standard input of one client",
        ));
    }
    let client = Client::connect(config(args)?).map_err(explain)?;
    let done = match Request::parse(&command) {
        Ok(Some(Request::Watch { range })) => watch(&client, range),
        Ok(None) if io::stdin().is_terminal() => talk(&client),
        Ok(None) => serve(&client),
        _ => ask(&client, &Line::Whole(command)),
    };
    client.end();
    done
}

/// Runs a command while this client holds a lock.
#[cfg(unix)]
fn with_lock(args: &ClientArgs, job: &crate::locked::Job<'_>) -> Result<(), Failure> {
    use diskeyval_host::command::{COMMAND_LOCK_TTL, Operate};

    let client = config(args).and_then(|config| Client::connect(config).map_err(explain));
    let client = client.map_err(Failure::without_lock)?;
    let taken = client.hold(&job.name, COMMAND_LOCK_TTL, job.wait, &|| true);
    let done = match taken {
        Ok(Some(lock)) => job.run(lock.token(), Box::new(lock)),
        Ok(None) => Err(Failure::not_free(job.not_free())),
        Err(error) => Err(Failure::failed(error).without_lock()),
    };
    client.end();
    done
}

fn config(args: &ClientArgs) -> Result<ClientConfig, Failure> {
    let named = |name: &str| ClientConfig::new(name).map_err(Failure::input);
    let mut config = match (&args.secret_file, &args.cert, &args.key, &args.ca) {
        (Some(file), ..) => named(args.name.as_deref().unwrap_or("admin"))?.secret_file(&text_of(file)?),
        (None, Some(cert), Some(key), Some(ca)) => {
            named(&read_name(cert)?)?.tls_files(&text_of(cert)?, &text_of(key)?, &text_of(ca)?)
        }
        _ => return Err(Failure::input("give --secret-file, or --cert, --key and --ca")),
    };
    config.nodes.clone_from(&args.connect);
    if let Some(timeout) = args.timeout_ms {
        config.timeout = Duration::from_millis(timeout);
    }
    config.instance.clone_from(&args.instance);
    Ok(config)
}

/// Returns the name in the certificate of a client.
fn read_name(cert: &Path) -> Result<String, Failure> {
    let bad = |why: String| Failure::input(format!("--cert {}: {why}", cert.display()));
    let text = read_pem(cert).map_err(|error| bad(error.to_string()))?;
    client_name(&text).map_err(bad)
}

/// Prints each update until this process ends.
fn watch(client: &Client, range: KeyRange) -> Result<(), Failure> {
    let mut out = io::stdout();
    for event in client.watch(range).map_err(Failure::failed)? {
        let line = match event {
            WatchEvent::Update(update) => update_line(&update),
            _ => r#"{"gap":true}"#.to_owned(),
        };
        // Stdout is closed.
        if writeln!(out, "{line}").is_err() {
            break;
        }
    }
    Ok(())
}

/// Reads commands at a terminal.
fn talk(client: &Client) -> Result<(), Failure> {
    let (endings, _is_over) = mpsc::channel();
    let session = Session::new(endings);
    let editor = prompt::open().map_err(Failure::failed)?;
    let watch = |range| client.watch(range);
    prompt::serve(client, watch, editor, &session).map_err(Failure::failed)
}

/// Reads commands line by line. All are run, and the first one that fails determines the exit code.
fn serve(client: &Client) -> Result<(), Failure> {
    let mut outcome = Ok(());
    let mut input = lines::decoded(BufReader::new(io::stdin())).map_err(Failure::failed)?;
    loop {
        match read_line(&mut input, LONGEST).map_err(Failure::failed)? {
            Line::End => return outcome,
            line => outcome = outcome.and(ask(client, &line)),
        }
    }
}

fn ask(client: &Client, line: &Line) -> Result<(), Failure> {
    match reply(client, line, LONGEST) {
        Reply::Answer(answer) => print(format!("{answer}\n").as_bytes()),
        Reply::None | Reply::Quit | Reply::End => Ok(()),
    }
}
