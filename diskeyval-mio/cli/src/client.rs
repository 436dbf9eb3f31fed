//! `client`: commands for a cluster from outside.

use std::fs;
use std::io::{self, IsTerminal};
use std::path::Path;

use diskeyval_host::command::{Command, Operate, update_line};
use diskeyval_host::{client_name, io_error_text, read_pem};
use diskeyval_mio::{Client, ClientConfig, KeyRange, WatchEvent};
use diskeyval_proto::internal::SmallSort;

use crate::args::ClientArgs;
use crate::commands::{self, InProcess, Source};
use crate::config::{explain, secret, text_of};
use crate::exit::Failure;
use crate::prompt::{self, Owner};
use crate::redirect;

pub(crate) fn run(args: &ClientArgs) -> Result<(), Failure> {
    #[cfg(unix)]
    if let Some(job) = crate::locked::Job::of(&args.command)? {
        return with_lock(args, &job);
    }
    let call = commands::read_arguments(&args.command).map_err(commands::reject)?;
    if let Some(done) = call.as_ref().and_then(|call| commands::help(call, true)) {
        return done;
    }
    let client = Client::connect(config(args)?).map_err(explain)?;
    let done = match &call {
        Some(call) if let Some(Command::Watch { range }) = &call.for_node => {
            watch(&client, range.clone())
        }
        Some(call) => commands::run(&mut InProcess::new(&client), call, Source::Arguments),
        None if io::stdin().is_terminal() => {
            prompt::talk(Owner::Client, Operate::id(&client).as_str(), || {
                Ok(InProcess::new(&client))
            })
        }
        None => commands::run_stdin(&mut InProcess::new(&client)),
    };
    client.end();
    done
}

/// Runs a command while this client holds a lock.
#[cfg(unix)]
fn with_lock(args: &ClientArgs, job: &crate::locked::Job<'_>) -> Result<(), Failure> {
    use diskeyval_host::command::COMMAND_LOCK_TTL;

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
    if args.connect.is_empty() {
        return Err(Failure::input("there is no node: give --connect HOST:PORT"));
    }
    let named = |name: &str| ClientConfig::new(name).map_err(Failure::input);
    let with_files = |cert: &Path, key: &Path, ca: &Path| {
        let name = read_name(cert)?;
        if let Some(other) =
            args.name.as_ref().filter(|given| **given != name && args.cert.is_some())
        {
            return Err(Failure::input(format!(
                "--cert names the client {name}, and --name says {other}: leave out --name"
            )));
        }
        Ok::<_, Failure>(named(&name)?.tls_files(&text_of(cert)?, &text_of(key)?, &text_of(ca)?))
    };
    let mut config = match (
        secret(&args.secret_file, &args.secret)?,
        &args.certs,
        &args.cert,
        &args.key,
        &args.ca,
    ) {
        (Some(secret), ..) => {
            let mut config = named(args.name.as_deref().unwrap_or("admin"))?;
            config.secret = Some(secret);
            config
        }
        (None, Some(dir), ..) => {
            let name = args.name.clone().map_or_else(|| only_client(dir), Ok)?;
            let file = |ending: &str| dir.join(format!("client-{name}{ending}.pem"));
            with_files(&file(""), &file("-key"), &dir.join("ca.pem"))?
        }
        (None, None, Some(cert), Some(key), Some(ca)) => with_files(cert, key, ca)?,
        _ => {
            return Err(Failure::input(
                "give --secret-file, or --certs, or --cert, --key and --ca",
            ));
        }
    };
    config.nodes.clone_from(&args.connect);
    if let Some(timeout) = args.timeout_ms {
        config.timeout = timeout;
    }
    config.instance.clone_from(&args.instance);
    Ok(config)
}

/// Returns the name of the only client that has its certificate and its key in a directory.
fn only_client(dir: &Path) -> Result<String, Failure> {
    let bad = |why: &str| Failure::input(format!("--certs {}: {why}", dir.display()));
    let entries = fs::read_dir(dir).map_err(|error| bad(&io_error_text(&error)))?;
    let files = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut names: Vec<String> = files
        .filter_map(|file| Some(file.strip_circumfix("client-", "-key.pem")?.to_owned()))
        .collect();
    names.small_sort();
    match &names[..] {
        [name] => Ok(name.clone()),
        [] => Err(bad(
            "there is no certificate of a client: `diskeyval certs --client NAME` makes one",
        )),
        _ => Err(bad(&format!("choose one of its clients with --name: {}", names.join(", ")))),
    }
}

/// Returns the name in the certificate of a client.
fn read_name(cert: &Path) -> Result<String, Failure> {
    let bad = |why: String| Failure::input(format!("--cert {}: {why}", cert.display()));
    let text = read_pem(cert).map_err(|error| bad(error.to_string()))?;
    client_name(&text).map_err(bad)
}

/// Prints each update until this process ends.
fn watch(client: &Client, range: KeyRange) -> Result<(), Failure> {
    redirect::before_data();
    for event in client.watch(range).map_err(Failure::failed)? {
        let line = match event {
            WatchEvent::Update(update) => update_line(&update),
            _ => r#"{"gap":true}"#.to_owned(),
        };
        commands::print_part(format!("{line}\n").as_bytes())?;
    }
    Err(Failure::failed("the watch has ended, since the client has stopped"))
}
