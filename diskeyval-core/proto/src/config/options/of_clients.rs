//! The configuration of a client from variables of the environment.

use alloc::format;
use alloc::string::{String, ToString};

use super::values;
use super::variables::{Variables, environment, name_of};
use crate::config::ClientConfig;
use crate::types::ConfigError;

impl ClientConfig {
    /// Reads the options of `diskeyval client` from variables. Empty variables are ignored.
    ///
    /// | Variable | Value |
    /// |---|---|
    /// | `DISKEYVAL_CONNECT` | `HOST:PORT` of nodes, with commas between them |
    /// | `DISKEYVAL_NAME` | The name of the client. With a secret, the default is `admin` |
    /// | `DISKEYVAL_CERTS` | The directory with `ca.pem`, `client-NAME.pem` and `client-NAME-key.pem` |
    /// | `DISKEYVAL_CERT`, `DISKEYVAL_KEY`, `DISKEYVAL_CA` | The same three files, one by one |
    /// | `DISKEYVAL_SECRET_FILE`, `DISKEYVAL_SECRET` | The secret of the cluster, in place of certificates |
    /// | `DISKEYVAL_TIMEOUT_MS` | [`timeout`](ClientConfig::timeout), with or without a unit |
    /// | `DISKEYVAL_INSTANCE` | [`instance`](ClientConfig::instance). **Replicas must not share one**: each would end the session of the others |
    ///
    /// # Errors
    /// [`ConfigError::BadVariable`], which names the variable.
    pub fn from_env() -> Result<ClientConfig, ConfigError> {
        of_variables(&Variables::of(environment()))
    }
}

fn bad(option: &str, why: impl ToString) -> ConfigError {
    ConfigError::BadVariable { name: name_of(option), why: why.to_string() }
}

fn of_variables(variables: &Variables) -> Result<ClientConfig, ConfigError> {
    let required = |option, what: &str| {
        variables.get(option).ok_or_else(|| bad(option, format!("set it to {what}")))
    };
    let nodes = required("connect", "HOST:PORT of a node")?;
    let sources = ["secret-file", "secret", "certs", "cert"];
    let mut given = sources.into_iter().filter_map(|option| Some((option, variables.get(option)?)));
    let (source, value) = given.next().ok_or_else(|| {
        let others =
            "or set DISKEYVAL_CERT, DISKEYVAL_KEY and DISKEYVAL_CA, or DISKEYVAL_SECRET_FILE";
        bad(
            "certs",
            format!("set it to the directory with the certificate of this client, {others}"),
        )
    })?;
    if let Some((second, _)) = given.next() {
        return Err(bad(second, format!("{} is set, too: remove one of them", name_of(source))));
    }
    let name = match source {
        "secret-file" | "secret" => variables.get("name").unwrap_or("admin"),
        _ => required("name", "the name in the certificate of this client")?,
    };
    let config = ClientConfig::new(name).map_err(|error| bad("name", error))?;
    let file = |name: String| format!("{value}/{name}.pem");
    let mut config = match source {
        "secret-file" => config.secret_file(value),
        "secret" => config.secret(value),
        "certs" => config.tls_files(
            &file(format!("client-{name}")),
            &file(format!("client-{name}-key")),
            &file("ca".into()),
        ),
        _ => config.tls_files(
            value,
            required("key", "the file of the private key")?,
            required("ca", "the file of the CA")?,
        ),
    };
    for node in values::items(nodes) {
        config.nodes.push(node.parse().map_err(|error: ConfigError| bad("connect", error))?);
    }
    if let Some(timeout) = variables.get("timeout-ms") {
        config.timeout = values::time(timeout).map_err(|why| bad("timeout-ms", why))?;
    }
    match variables.get("instance") {
        Some(instance) => config.instance(instance).map_err(|error| bad("instance", error)),
        None => Ok(config),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<ClientConfig, ConfigError> {
        let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
        of_variables(&Variables::of(
            pairs.map(|(name, value)| (format!("DISKEYVAL_{name}"), value)),
        ))
    }

    #[test]
    fn variables_give_the_options_of_the_command() {
        let json =
            |text| serde_json::to_string(&read(text).expect("good variables")).expect("JSON");
        let all = json("CONNECT=a:1,[::1]:2 NAME=web CERTS=c TIMEOUT_MS=3s INSTANCE=pod-1 SECRET=");
        for part in [
            r#""web","nodes":["a:1","[::1]:2"]"#,
            "c/client-web-key.pem",
            "c/ca.pem",
            ":3000",
            "pod-1",
        ] {
            assert!(all.contains(part), "{all}");
        }
        assert!(
            json("CONNECT=a:1 SECRET_FILE=s")
                .starts_with(r#"{"name":"admin","nodes":["a:1"],"secret":{"file":"s"}"#)
        );
        assert!(
            json("CONNECT=a:1 NAME=web CERT=one KEY=two CA=three")
                .contains(r#""cert":"one","key":"two","ca":"three""#)
        );
    }

    #[test]
    fn an_error_names_its_variable_and_quotes_no_secret() {
        for (text, variable) in [
            ("SECRET=hidden", "CONNECT"),
            ("CONNECT=a SECRET=hidden", "CONNECT"),
            ("CONNECT=a:1", "CERTS"),
            ("CONNECT=a:1 CERTS=c", "NAME"),
            ("CONNECT=a:1 NAME=web CERT=c KEY=k", "CA"),
            ("CONNECT=a:1 SECRET=hidden SECRET_FILE=s", "SECRET"),
            ("CONNECT=a:1 SECRET=hidden TIMEOUT_MS=soon", "TIMEOUT_MS"),
            ("CONNECT=a:1 SECRET=hidden INSTANCE=a/b", "INSTANCE"),
        ] {
            let Err(ConfigError::BadVariable { name, why }) = read(text) else { panic!("{text}") };
            assert!(
                name == format!("DISKEYVAL_{variable}") && !why.contains("hidden"),
                "{text}: {name} {why}"
            );
        }
    }
}
