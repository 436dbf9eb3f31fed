//! The way to a cluster on other machines: as its client.

use std::fs;
use std::path::Path;

use diskeyval_host::command::{Failed, Operator};
use diskeyval_host::{client_name, io_error_text, read_pem};
use diskeyval_mio::{Address, Client, ClientConfig, MemberRole, MemberStatus};
use diskeyval_proto::internal::SmallSort;

use crate::args::Options;
use crate::args::Program;
use crate::config::{explain, secret, text_of};
use crate::exit::Failure;

/// A client of this process.
#[derive(Clone)]
pub(crate) struct Remote {
    client: Client,
    pub(crate) operator: Operator,
    config: ClientConfig,
    /// The words by which a shell reaches the cluster.
    program: Program,
}

impl Remote {
    /// Connects to the cluster, or to the member that --node names.
    pub(crate) fn connect(options: &Options, program: &Program) -> Result<Remote, Failure> {
        let any = Remote::start(config(options)?, program)?;
        let Some(id) = &options.member_id else { return Ok(any) };
        let chosen = any.members().and_then(|members| {
            let is_it = |one: &&MemberStatus| one.node_id == *id;
            let Some(member) = members.iter().find(is_it) else {
                let names =
                    Vec::from_iter(members.iter().map(|one| one.node_id.as_str())).join(", ");
                return Err(Failure::input(format!("{id} is no member: the members are {names}")));
            };
            any.at(member).map_err(|failed| Failure::of(&failed))
        });
        any.end();
        chosen
    }

    fn start(config: ClientConfig, program: &Program) -> Result<Remote, Failure> {
        let client = Client::connect(config.clone()).map_err(explain)?;
        Ok(Remote { operator: Operator::of(&client), client, config, program: program.clone() })
    }

    pub(crate) fn members(&self) -> Result<Vec<MemberStatus>, Failure> {
        let mut members = self.operator.status().map_err(Failure::failed)?.members;
        members.retain(|member| member.part != MemberRole::Stranger);
        Ok(members)
    }

    /// Returns another client, which uses only this member.
    pub(crate) fn at(&self, member: &MemberStatus) -> Result<Remote, Failed> {
        let id = &member.node_id;
        let mut failed = Failed::refused(format!("{id} has no address: give one as --connect"));
        // From outside, a member may have another address than its peers know.
        let given = self.config.nodes.iter().cloned();
        let known = member.address.parse::<Address>().ok();
        for address in known.clone().into_iter().chain(given) {
            let mut config = self.config.clone();
            (config.nodes, config.has_only_given_nodes) = (vec![address.clone()], true);
            let one = Remote::start(config, &self.program).map_err(Failure::into_failed)?;
            match one.operator.status() {
                Ok(status) if status.node_id == *id => return Ok(one),
                Err(error) if known == Some(address) => failed = error.into(),
                _ => {}
            }
            one.end();
        }
        Err(failed)
    }

    pub(crate) fn is_at_one_node(&self) -> bool {
        self.config.has_only_given_nodes
    }

    /// Returns the words by which a shell reaches the node that serves this client now.
    pub(crate) fn program_for_its_node(&self) -> Program {
        let node = self.operator.status().map(|status| format!(" --node {}", status.node_id));
        self.program.with(&node.unwrap_or_default())
    }

    pub(crate) fn end(&self) {
        self.client.end();
    }
}

fn config(args: &Options) -> Result<ClientConfig, Failure> {
    if args.connect.is_empty() {
        return Err(Failure::input("there is no node: give --connect HOST[:PORT]"));
    }
    let named = |name: &str| ClientConfig::new(name).map_err(Failure::input);
    let with_files = |cert: &Path, key: &Path, ca: &Path| {
        let name = read_name(cert)?;
        if let Some(other) =
            args.client_name.as_ref().filter(|given| **given != name && args.cert.is_some())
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
        &args.key_file,
        &args.ca,
    ) {
        (Some(secret), ..) => {
            let mut config = named(args.client_name.as_deref().unwrap_or("admin"))?;
            config.secret = Some(secret);
            config
        }
        (None, Some(dir), ..) => {
            let name = args.client_name.clone().map_or_else(|| only_client(dir), Ok)?;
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
    if let Some(timeout) = args.timeout() {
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
