//! `certs`: makes a CA, and issues certificates.

use std::io::{self, Write};

use diskeyval_core::identity::Identity;
use diskeyval_mio::certs::{self, CertsError, Files, Written};

use crate::args::CertsArgs;
use crate::config::secret;
use crate::exit::Failure;
use crate::terminal::for_shell;

pub(crate) fn run(args: &CertsArgs) -> Result<(), Failure> {
    let secret = secret(&args.secret_file, &None)?;
    let written =
        certs::write_for_hosts(&args.dir, secret.as_ref(), &args.nodes, &args.client, &args.host)
            .map_err(failure)?;
    report(&written, args.secret_file.is_some(), &mut io::stdout().lock()).map_err(|error| {
        Failure::failed(format!("the certificates are written, but not reported: {error}"))
    })
}

fn failure(error: CertsError) -> Failure {
    match error {
        CertsError::BadName { .. }
        | CertsError::BadHost { .. }
        | CertsError::Collision { .. }
        | CertsError::BadAuthority { .. } => Failure::input(error),
        _ => Failure::failed(error),
    }
}

fn report(written: &Written, is_derived: bool, out: &mut impl Write) -> io::Result<()> {
    let ca = written.ca.display();
    if is_derived {
        writeln!(out, "CA: {ca} (of the secret)")?;
    } else if written.new_ca {
        let key = written.ca.with_file_name("ca-key.pem");
        writeln!(
            out,
            "CA: {ca}, {} (new; keep the key away from the nodes' machines)",
            key.display()
        )?;
    } else {
        writeln!(out, "CA: {ca} (was there, and signed these)")?;
    }
    for files in &written.issued {
        writeln!(out, "{}: {}, {}", files.identity, files.cert.display(), files.key.display())?;
    }
    let is_client = |files: &&Files| matches!(files.identity, Identity::Client(_));
    if let Some(files) = written.issued.iter().find(is_client) {
        let [cert, key, ca] =
            [&files.cert, &files.key, &written.ca].map(|path| for_shell(&path.to_string_lossy()));
        let name = files.identity.to_string().replacen("client/", "", 1);
        writeln!(out, "start the nodes with `--allow-client {name}`, and use them:")?;
        writeln!(
            out,
            "  diskeyval --connect HOST:PORT --cert {cert} --key {key} --ca {ca} get KEY"
        )?;
    }
    out.flush()
}
