//! Options as flags, as variables, in a file and in a program.

use std::collections::BTreeMap;

use clap::Parser;
use diskeyval_host::options::NodeOption;
use diskeyval_host::options::variables::name_of;
use serde_json::Value;

use super::*;
use crate::args::{Args, Operation, Subcommand};

fn combined(flags: &str, variables: &[(String, String)]) -> Result<Config, String> {
    let words = format!("diskeyval node {flags}");
    let Subcommand::Operation(Operation::Node(args)) =
        Args::parse_from(words.split_whitespace()).command
    else {
        panic!("{words}")
    };
    let given = given(&args, &Variables::of(variables.iter().cloned()));
    given
        .and_then(|given| combine(args.config.as_deref(), &given))
        .map_err(|failure| format!("{failure:?}"))
}

fn assembled(flags: &str) -> Result<Config, String> {
    combined(flags, &[])
}

/// Returns the configuration that options give, after checking that they do so as flags, as
/// variables, and in a program.
fn in_all_ways(options: &BTreeMap<&str, &str>) -> Config {
    let flags: String = options.iter().map(|(name, value)| format!(" --{name}={value}")).collect();
    let variables: Vec<_> =
        options.iter().map(|(name, value)| (name_of(name), (*value).to_owned())).collect();
    let of_program = Config::from_variables(variables.clone()).map_err(|error| error.to_string());
    let [first, second, third] = [combined(&flags, &[]), combined("", &variables), of_program]
        .map(|config| config.expect(&flags));
    assert_eq!([json(&first), json(&first)], [json(&second), json(&third)], "{flags}");
    first
}

fn json(config: &Config) -> Value {
    serde_json::to_value(config).expect("JSON")
}

/// Returns what the command makes of a file and flags.
fn with_file(text: &str, flags: &str) -> Result<Config, String> {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, text).expect("a file");
    assembled(&format!("--config {} {flags}", file.path().display()))
}

/// Returns the settings of the engine, or why a node would not start.
fn settings(config: &Config) -> String {
    format!("{:?}", config.validate())
}

/// Returns the file that a person would write for a configuration. It lacks the limits that follow
/// from others.
fn as_written(config: &Config, option: &str) -> String {
    let mut file = json(config);
    let limits = file["limits"].as_object_mut().expect("limits");
    for (limit, own_option) in [("appendWindow", "append-window"), ("sendBuffer", "send-buffer")] {
        if option != own_option {
            limits.remove(limit);
        }
    }
    file.to_string()
}

#[test]
fn each_option_has_an_effect_and_the_same_one_in_all_ways() {
    for option in NodeOption::all() {
        let mut options = BTreeMap::from([
            ("discover", "a:1"),
            ("id", "a"),
            ("listen", "a:1"),
            ("data", "a"),
            ("redis", "a:2"),
            ("max-clock-drift-permille", "1"),
        ]);
        options.retain(|name, _| option.alternatives().all(|other| other != *name));
        options.extend((option.name() == "look-every-ms").then_some(("certs", "a")));
        let without = json(&in_all_ways(&options));
        let value = match option.value() {
            None => {
                options.insert(option.name(), "false");
                assert_eq!(json(&in_all_ways(&options)), without);
                "True"
            }
            Some("SIZE") if option.name() == "max-value" => "8Mi",
            Some("SIZE") => "512Mi",
            Some("TIME") => "7s",
            Some("HOST:PORT") => "b:3",
            Some("ID=HOST:PORT") => "b=b:3,c=c:3",
            Some(_) => "5",
        };
        options.insert(option.name(), value);
        let config = in_all_ways(&options);
        assert_ne!(json(&config), without, "{option:?}");
        let text = as_written(&config, option.name());
        let of_file = with_file(&text, "").expect(&text);
        assert_eq!(settings(&of_file), settings(&config), "{option:?}");
        assert_eq!(as_written(&of_file, option.name()), text);
        if option.name() == "bootstrap" {
            assert!(
                with_file(&text, "--bootstrap=false")
                    .is_err_and(|why| why.contains("--bootstrap: it is false"))
            );
        } else if option.value().is_none() {
            let [warning] = &warnings(&text, &format!("--{}=false", option.name()))[..] else {
                panic!("{option:?}")
            };
            assert!(warning.contains("=false has no effect"), "{warning}");
        }
    }
}

#[test]
fn a_flag_overrides_its_variable_and_those_that_it_excludes() {
    let variables = [("peer", "b=b:1"), ("certs", "c"), ("data", "d"), ("join", "True")]
        .map(|(name, value)| (name_of(name), value.into()));
    let config = combined("--discover a:1 --secret-file s --data e", &variables).expect("valid");
    assert!(config.peers.is_empty() && config.tls_files.is_none() && config.join);
    assert_eq!(config.persistence.expect("a directory").dir, "e");
}

#[test]
fn options_of_discovery_override_the_file_and_need_a_name() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let json = r#"{"nodeId": "auto",
        "discovery": {"names": ["app:1"], "zone": "a", "temporary": true, "handoverMs": 4000}}"#;
    std::fs::write(&file, json).expect("a file");
    let from_file = format!("--config {}", file.path().display());
    for (options, zone, temporary, seconds) in [
        ("--discover app:1", None, false, 10),
        ("--discover app:1 --zone b --temporary --handover-ms 20000", Some("b"), true, 20),
        (&from_file, Some("a"), true, 4),
        (&format!("{from_file} --zone b"), Some("b"), true, 4),
    ] {
        let found = assembled(options).expect(options).discovery.expect(options);
        assert_eq!(
            (found.zone.as_deref(), found.temporary, found.handover.as_secs()),
            (zone, temporary, seconds)
        );
    }
    let error = assembled("--id n1 --listen 127.0.0.1:1 --zone a").expect_err("no discovery");
    assert!(error.contains("--zone needs --discover"), "{error}");
}

fn warnings(file: &str, flags: &str) -> Vec<String> {
    with_file(file, flags).expect(file).warnings_mut().clone()
}

#[test]
fn a_file_without_an_id_works_like_the_flag() {
    for (file, flags) in [
        (r#"{"alone": true}"#, "--alone"),
        (r#"{"alone": "true"}"#, "--alone"),
        (r#"{"discovery": {"names": ["app:1"]}}"#, "--discover app:1"),
        (r#"{"discovery": {"names": ["app:1"]}, "host": "a"}"#, "--discover app:1 --listen a:1"),
        (r#"{"discovery": {"names": ["app:1"]}, "port": 2}"#, "--discover app:1 --listen [::]:2"),
    ] {
        assert_eq!(
            settings(&with_file(file, "").expect(file)),
            settings(&assembled(flags).expect(flags))
        );
        assert_eq!(warnings(file, ""), [""; 0]);
    }
    for file in [r#"{"alone": false}"#, r#"{"port": 1, "discovery": null}"#] {
        assert!(with_file(file, "").expect_err("a fixed member needs its id").contains("nodeId"));
    }
}

#[test]
fn a_file_that_has_started_earlier_releases_keeps_its_meaning() {
    let no_port = r#"{"nodeId": "auto", "discovery": {"names": ["app:1"]}}"#;
    let config = with_file(no_port, "").expect("valid");
    assert_eq!((&config.host[..], config.port), ("127.0.0.1", 0));
    assert!(warnings(no_port, "")[0].contains("no `port`"));
    assert!(
        warnings(r#"{"host": "10.0.0.1"}"#, "--discover app:1")[0]
            .contains("`host` of the file has no effect")
    );
    assert_eq!(warnings("{}", "--discover app:1 --temporary=false --redis-tls=false"), [""; 0]);
    assert_eq!(warnings("{}", "--alone --temporary=false"), [""; 0]);
    // The flag also raises limits that the file has set.
    let narrow = r#"{"nodeId": "a", "limits": {"appendWindow": 3000000, "sendBuffer": 12000000}}"#;
    assert!(with_file(narrow, "--max-value 8Mi").expect("valid").validate().is_ok());
}

#[test]
fn a_replaced_directory_stays_replaced_and_gets_a_warning() {
    let file = r#"{"alone": true, "persistence": {"dir": "/volume"}}"#;
    assert_eq!(
        with_file(file, "--data /data").expect("valid").persistence.expect("a directory").dir,
        "/data"
    );
    let [warning] = &warnings(file, "--data /data")[..] else { panic!("one warning") };
    assert!(warning.contains("the data is in /data, not in /volume"), "{warning}");
    for same in ["", "--data /volume", "--data /volume/", "--data //volume/."] {
        assert_eq!(warnings(file, same), [""; 0], "{same}");
    }
    for (variable, count) in [("/volume", 1), ("/data/", 0)] {
        let Subcommand::Operation(Operation::Node(args)) =
            Args::parse_from(["diskeyval", "node", "--alone", "--data", "/data"]).command
        else {
            panic!("it is `node`")
        };
        let mut config =
            assemble(&args, &Variables::of([("DISKEYVAL_DATA", variable)])).expect("valid");
        assert_eq!(config.warnings_mut().len(), count);
        assert_eq!(config.persistence.expect("a directory").dir, "/data");
    }
}
