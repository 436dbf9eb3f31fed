//! A node refuses to start with options that would lose or leak data, and starts with those that
//! only resemble them.

use std::assert_matches;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use diskeyval_mio::{ClientAccess, Config, ConfigError, StartError};

use crate::common::{Mounted, Node, Scratch, diskeyval, ports, text, until};
use crate::discovery::secret;

/// Returns `diskeyval node` in a directory. Words that begin with `DISKEYVAL_`, in any case, are
/// variables. Tabs separate the words of a line that has any, and otherwise spaces.
fn command(dir: &Scratch, line: &str) -> Command {
    let mut command = diskeyval();
    command.arg("node").current_dir(dir.path());
    for word in line.split(if line.contains('\t') { '\t' } else { ' ' }) {
        match word.split_once('=').filter(|(name, _)| name.to_uppercase().starts_with("DISKEYVAL_"))
        {
            Some((name, value)) => command.env(name, value),
            None => command.arg(word),
        };
    }
    command
}

/// Returns the paths of all that is below a directory.
fn tree(dir: PathBuf) -> Vec<PathBuf> {
    let entries = fs::read_dir(&dir).into_iter().flatten();
    let mut paths = Vec::from_iter(
        entries.flat_map(|entry| tree(entry.expect("an entry").path())).chain([dir]),
    );
    paths.sort();
    paths
}

/// Checks that a node ends with 2, has created no file, and has an error with all these parts.
/// Returns that error.
#[track_caller]
fn is_refused(dir: &Scratch, line: &str, said: &[&str]) -> String {
    let before = tree(dir.0.clone());
    let mut node = Node::of(&mut command(dir, line));
    let error = node.error("error: ");
    assert_eq!(node.ended().code(), Some(2), "{line}: {error}");
    assert!(said.iter().all(|part| error.contains(part)), "{line}: {error}");
    assert_eq!(tree(dir.0.clone()), before, "{line}");
    error
}

/// Checks that a node starts and takes a write. Returns its log.
#[track_caller]
fn starts(dir: &Scratch, line: &str) -> String {
    let mut node = Node::of(&mut command(dir, line));
    node.set("k", "v");
    node.quits();
    node.all_errors().join("\n")
}

/// Returns the error with which both adapters refuse a configuration.
#[track_caller]
fn error_of_programs(config: Config) -> ConfigError {
    let blocking = diskeyval_mio::Node::start(config.clone()).map(drop);
    let of_smol = smol::block_on(diskeyval_smol::Node::start(config)).map(drop);
    match (blocking, of_smol) {
        (Err(StartError::Config(one)), Err(StartError::Config(other))) if one == other => one,
        results => panic!("{results:?}"),
    }
}

fn alone_with(name: &str, value: &str) -> Config {
    Config::from_variables([("DISKEYVAL_ALONE", "true"), (name, value)]).expect("valid variables")
}

#[test]
fn alone_is_refused_beside_a_cluster() {
    let dir = Scratch::new();
    fs::write(dir.file("alone.json"), r#"{"alone": true}"#).expect("a file");
    for (line, option) in [
        ("DISKEYVAL_ALONE=true DISKEYVAL_DISCOVER=127.0.0.1:1", "DISKEYVAL_DISCOVER"),
        ("DISKEYVAL_ALONE=false --config alone.json --discover 127.0.0.1:1", "--discover"),
        ("--alone --id n1 --peer n2=127.0.0.1:1", "--peer"),
        ("--alone --id n1 --join n2=127.0.0.1:1", "--join"),
    ] {
        is_refused(
            &dir,
            &format!("{line} --data data"),
            &["remove `alone`", "DISKEYVAL_ALONE", option],
        );
    }
    let error = error_of_programs(
        alone_with("DISKEYVAL_DISCOVER", "127.0.0.1:1").persist(&dir.file("data")),
    );
    assert_matches!(error, ConfigError::AloneInCluster { .. }, "{error}");
    assert!(!dir.0.join("data").exists());

    starts(
        &dir,
        "DISKEYVAL_ALONE=true DISKEYVAL_VOTERS=5 DISKEYVAL_ZONE=a DISKEYVAL_SECRET_FILE=none \
         --data data",
    );
}

#[test]
fn a_new_node_does_not_leave_out_a_directory_that_waits_for_it() {
    let dir = Scratch::new();
    fs::create_dir(dir.file("volume")).expect("a directory");
    fs::create_dir_all(dir.file("data/lost+found")).expect("a directory");
    fs::write(dir.file("node.json"), r#"{"alone": true, "persistence": {"dir": "volume"}}"#)
        .expect("a file");
    let remedy = "Mount any volume at data";
    is_refused(
        &dir,
        "--config node.json --data data",
        &["`persistence.dir`", "names volume", remedy],
    );
    is_refused(&dir, "--config node.json DISKEYVAL_DATA=data", &["`persistence.dir`", remedy]);
    is_refused(
        &dir,
        "--alone DISKEYVAL_DATA=volume --data data",
        &["DISKEYVAL_DATA names volume", remedy],
    );
    let of_program =
        || alone_with("DISKEYVAL_DATA", &dir.file("volume")).persist(&dir.file("data"));
    assert!(error_of_programs(of_program()).to_string().contains("`persist_by_default`"));

    // The systemd unit names a directory below that of the file.
    assert!(starts(&dir, "--config node.json --data volume/n1").contains("has no effect"));
    assert!(starts(&dir, "--alone DISKEYVAL_DATA=absent --data data").contains("has no effect"));
    // Now the node has its data.
    let mut node = Node::of(&mut command(&dir, "--config node.json --data data"));
    node.error_with("the data is in data, not in volume");
    until("it has its data", || node.ask("get k") == "value v");
    node.quits();
    diskeyval_mio::Node::start(of_program()).expect("it has its data").end();
}

#[test]
fn a_new_node_does_not_leave_out_a_volume_above_its_directory() {
    let dir = Scratch::new();
    let Some(_volume) = Mounted::new(dir.file("volume"), "16m") else { return };
    is_refused(&dir, "--alone DISKEYVAL_DATA=volume/app/n1 --data data", &["names volume/app/n1"]);
    starts(&dir, "--alone DISKEYVAL_DATA=volume/app/n1 --data volume/n1 --compact-every 64Ki");
}

#[test]
fn a_directory_is_created_only_with_a_plain_name() {
    let dir = Scratch::new();
    fs::create_dir(dir.file("volume")).expect("a directory");
    for (path, odd) in [
        ("${VOLUME}/n1", '$'),
        ("$VOLUME/n1", '$'),
        ("$(VOLUME)/n1", '$'),
        ("%S/n1", '%'),
        ("volume # the volume", '#'),
        ("volume/n1\u{a0}a", '\u{a0}'),
        ("\"data\"", '"'),
        ("'data'", '\''),
    ] {
        let said = ["DISKEYVAL_DATA", &format!("{odd:?}"), "create the directory first"];
        let line = format!("--alone\tDISKEYVAL_DATA={path}");
        is_refused(&dir, &line, &said);
        // It may be meant, or an earlier release may have put the data there.
        fs::create_dir_all(dir.file(path)).expect("a directory");
        starts(&dir, &line);
    }
    starts(&dir, "--alone --data $VOLUME/new/n2");
    starts(&dir, "--alone\t--data\tmy data/größe_1.0-a+b@c:d,e=f");

    // The command expands the tilde, and a program does not.
    let file = format!(r#"{{"dir": "{}"}}"#, dir.file("${DATA_DIR}"));
    let mut of_file = Config::new("n1").expect("an id").alone();
    of_file.persistence = Some(serde_json::from_str(&file).expect("valid"));
    for (config, odd) in [(alone_with("DISKEYVAL_DATA", "~/data"), "'~'"), (of_file, "'$'")] {
        let error = error_of_programs(config);
        assert_matches!(&error, ConfigError::BadDirectory { why } if why.contains(odd), "{error}");
    }
}

#[test]
fn a_node_of_a_cluster_does_not_create_its_default_directory() {
    let (dir, secret) = (Scratch::new(), secret());
    let address = format!("127.0.0.1:{}", ports::<1>()[0]);
    let has_data_in = |config: Config, name: &str| {
        diskeyval_mio::Node::start(config).expect("it starts").end();
        assert!(dir.0.join(name).join("lock").exists(), "{name}");
        fs::remove_dir_all(dir.file(name)).expect("it is there");
    };
    for cluster in [("DISKEYVAL_DISCOVER", &address[..]), ("DISKEYVAL_PEER", "n2=127.0.0.1:1")] {
        let with = |more: (&str, &str)| {
            let own = [("DISKEYVAL_ID", "n1"), ("DISKEYVAL_LISTEN", &address)];
            let all = own.into_iter().chain([cluster, ("DISKEYVAL_SECRET", &secret), more]);
            Config::from_variables(all).expect("valid").persist_by_default(&dir.file("data"))
        };
        let unset = with(("DISKEYVAL_DATA", ""));
        let error = error_of_programs(unset.clone()).to_string();
        assert!(error.contains("set DISKEYVAL_DATA") && !dir.0.join("data").exists(), "{error}");

        has_data_in(with(("DISKEYVAL_DATA", &dir.file("volume"))), "volume");
        has_data_in(with(("DISKEYVAL_TEMPORARY", "true")), "data");
        has_data_in(unset.clone().persist(&dir.file("data")), "data");
        // A new volume is mounted there.
        fs::create_dir(dir.file("data")).expect("a directory");
        has_data_in(unset, "data");
    }
}

#[test]
fn a_node_refuses_an_unknown_variable_and_its_callers_do_not() {
    let dir = Scratch::new();
    let node = "--alone --data data --redis 127.0.0.1:0";
    for (name, meant) in [
        ("DISKEYVAL_DATA_DIR", "DISKEYVAL_DATA?"),
        ("DISKEYVAL_REDIS_TSL", "DISKEYVAL_REDIS_TLS?"),
        ("DISKEYVAL_REDIS_tls", "DISKEYVAL_REDIS_TLS?"),
        ("DISKEYVAL_REDIS_PASSWORD", "DISKEYVAL_REDIS_PASSWORD_FILE?"),
        ("DISKEYVAL_REDIS_CLIENTCA", "DISKEYVAL_REDIS_CLIENT_CA?"),
    ] {
        let error = is_refused(&dir, &format!("{node} {name}=hidden"), &[name, meant]);
        assert!(!error.contains("hidden"), "{error}");
        let error = Config::from_variables([("DISKEYVAL_ALONE", "true"), (name, "hidden")]);
        assert_matches!(error, Err(ConfigError::BadVariable { name: named, .. }) if named == name);
    }

    let of_others = "DISKEYVAL_REDIS_TLS_SERVICE_HOST=10.0.0.1 DISKEYVAL_LOCK_TOKEN=7 \
                     DISKEYVAL_REDIS_TLS_PORT=tcp://10.0.0.1:6379 DISKEYVAL_DB_ENV_PATH=/bin \
                     DISKEYVAL_DB_NAME=/web/diskeyval-db DISKEYVAL_TIMEOUT_MS=5s";
    let mut running = Node::of(&mut command(&dir, &format!("{node} {of_others}")));
    running.set("k", "v");
    let mut probe = diskeyval();
    probe.args(["ctl", "--data", &dir.file("data"), "get", "k"]).env("DISKEYVAL_DATA_DIR", "x");
    let done = probe.output().expect("it runs");
    assert!(done.status.success() && text(&done.stderr).contains("did you mean"), "{done:?}");
}

#[test]
fn a_program_leaves_no_redis_port_without_the_protection_of_a_variable() {
    let with_port = |name: &str, value: &str| {
        let mut config = alone_with(name, value);
        config.redis = Some(diskeyval_mio::Redis::listen("127.0.0.1", 0).expect("an address"));
        config
    };
    for (name, value, remedy) in [
        ("DISKEYVAL_REDIS_TLS", "true", "give that port TLS"),
        ("DISKEYVAL_REDIS_PASSWORD_FILE", "file", "give that port passwords"),
    ] {
        let error = error_of_programs(with_port(name, value)).to_string();
        assert!(error.contains(name) && error.contains(remedy), "{error}");
    }
    diskeyval_mio::Node::start(with_port("DISKEYVAL_REDIS_TLS", "false")).expect("it starts").end();
}

#[test]
fn a_switch_that_is_off_in_vain_is_refused_if_it_can_lose_data() {
    let dir = Scratch::with_certs(&["n1"]);
    let file = r#"{"nodeId": "n1", "bootstrap": true, "temporary": true}"#;
    fs::write(dir.file("node.json"), file).expect("a file");
    let node = "--config node.json --certs .";
    is_refused(
        &dir,
        &format!("{node} --data data DISKEYVAL_BOOTSTRAP=false"),
        &["DISKEYVAL_BOOTSTRAP", "empty cluster"],
    );
    is_refused(
        &dir,
        &format!("{node} DISKEYVAL_TEMPORARY=false"),
        &["DISKEYVAL_TEMPORARY", "would be lost"],
    );
    starts(&dir, &format!("{node} --data data DISKEYVAL_TEMPORARY=false"));

    let variables =
        [("DISKEYVAL_ID", "n1"), ("DISKEYVAL_BOOTSTRAP", "false"), ("DISKEYVAL_TEMPORARY", "true")];
    let config = Config::from_variables(variables).expect("valid").bootstrap();
    assert!(error_of_programs(config).to_string().contains("DISKEYVAL_BOOTSTRAP"));
}

#[test]
fn an_empty_prefix_is_refused() {
    let dir = Scratch::new();
    for (rule, name) in [
        ("--allow-client web=", "--allow-client"),
        ("--allow-reader web=", "--allow-reader"),
        ("DISKEYVAL_ALLOW_READER=jobs=app/,web=", "DISKEYVAL_ALLOW_READER"),
    ] {
        is_refused(
            &dir,
            &format!("--alone --data data {rule}"),
            &[name, "`web=` is empty", "give `web`"],
        );
    }
    let file = |rule: &str| {
        fs::write(dir.file("node.json"), format!(r#"{{"alone": true, "clients": [{rule}]}}"#))
    };
    file(r#"{"name": "web", "prefix": ""}"#).expect("a file");
    is_refused(&dir, "--config node.json --data data", &["clients", "leave `prefix` out"]);
    assert_matches!("*=".parse::<ClientAccess>(), Err(ConfigError::EmptyPrefix { .. }));
    let variables = [("DISKEYVAL_ALONE", "true"), ("DISKEYVAL_ALLOW_CLIENT", "web=")];
    assert_matches!(Config::from_variables(variables), Err(ConfigError::BadVariable { .. }));

    file(r#"{"name": "web"}, {"name": "jobs", "prefix": "app/"}"#).expect("a file");
    starts(&dir, "--config node.json --allow-client admin --allow-reader *=public/");
}
