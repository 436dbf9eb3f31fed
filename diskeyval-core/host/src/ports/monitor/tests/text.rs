//! The text for Prometheus, and its grammar.

use std::collections::BTreeSet;

use diskeyval_proto::internal::{Measured, StatusExt};

use super::*;
use crate::ports::monitor::openmetrics::Format;

/// Splits an escaped string from the rest after its closing quote.
fn quoted(text: &str) -> (&str, &str) {
    let mut escaped = false;
    let end = text.find(|char| {
        let ends = char == '"' && !escaped;
        assert!(!escaped || matches!(char, 'n' | '"' | '\\'), "an unknown escape: {text}");
        escaped = char == '\\' && !escaped;
        ends
    });
    let (value, rest) = text.split_at(end.expect("a closing quote"));
    (value, &rest[1..])
}

fn is_name(name: &str) -> bool {
    name.starts_with(|char: char| char.is_ascii_alphabetic() || char == '_')
        && name.chars().all(|char| char.is_ascii_alphanumeric() || char == '_')
}

/// Checks the rules of the OpenMetrics specification, and returns the types of the families.
fn checked(text: &str) -> Vec<(&str, &str)> {
    let lines = text.strip_suffix("# EOF\n").expect("it ends with EOF").lines();
    let (mut families, mut series, mut has_help) = (Vec::new(), BTreeSet::new(), true);
    for line in lines {
        if let Some(described) = line.strip_prefix("# TYPE ") {
            assert!(has_help, "every family has a description: {line}");
            let (name, kind) = described.split_once(' ').expect(line);
            assert!(is_name(name) && matches!(kind, "counter" | "gauge" | "histogram"), "{line}");
            assert!(
                families.iter().all(|(other, _)| *other != name),
                "a family is described once: {line}"
            );
            families.push((name, kind));
            has_help = false;
            continue;
        }
        let (family, kind) = *families.last().expect("the type comes first");
        if let Some(unit) = line.strip_prefix(&format!("# UNIT {family} ")) {
            assert!(!has_help && family.ends_with(&format!("_{unit}")), "{line}");
        } else if let Some(help) = line.strip_prefix(&format!("# HELP {family} ")) {
            assert!(!has_help && !help.is_empty() && !help.contains(['\\', '"']), "{line}");
            has_help = true;
        } else {
            let sample = line.strip_prefix(family).expect(line);
            let sample =
                if kind == "counter" { sample.strip_prefix("_total").expect(line) } else { sample };
            let parts: &[&str] =
                if kind == "histogram" { &["_bucket", "_count", "_sum"] } else { &[""] };
            let (part, sample) = parts
                .iter()
                .find_map(|part| Some((*part, sample.strip_prefix(part)?)))
                .expect(line);
            let mut rest = sample;
            while let Some(label) = rest.strip_prefix(['{', ',']) {
                let (name, value) = label.split_once("=\"").expect(line);
                assert!(is_name(name), "{line}");
                rest = quoted(value).1;
            }
            let labels = &sample[..sample.len() - rest.len()];
            let value = rest.strip_prefix(if labels.is_empty() { " " } else { "} " }).expect(line);
            let number = value.trim_prefix('-');
            let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
            assert!([whole, fraction].iter().all(|digits| digits.parse::<u64>().is_ok()), "{line}");
            assert!(series.insert((family, part, labels)), "a series has one value: {line}");
        }
    }
    families
}

#[test]
fn the_text_follows_the_grammar_and_has_every_counter() {
    let metrics = metrics();
    let (mut status, start) = (status(), Instant::ZERO);
    status.latencies_mut().end(
        &Measured::Read.begin("set", b"k", start),
        1,
        start + Duration::from_millis(700),
        &mut Default::default(),
        String::new,
    );
    let text = openmetrics(&status, &metrics);
    let families = checked(&text);
    let json = serde_json::to_value(metrics).expect("JSON");
    let counters = families.iter().filter(|(_, kind)| *kind == "counter").count();
    assert_eq!(counters, json.as_object().expect("an object").len());
    for part in [
        "# TYPE diskeyval_elections_started counter\n# HELP diskeyval_elections_started Elections \
         that this node started, without pre-votes.\ndiskeyval_elections_started_total 7\n",
        "# TYPE diskeyval_log_bytes gauge\n# UNIT diskeyval_log_bytes bytes\n",
        "\ndiskeyval_log_bytes 1000\n",
        "\ndiskeyval_keys 3\n",
        "{le=\"0.5\"} 0\ndiskeyval_read_duration_seconds_bucket{le=\"1.0\"} 1\n",
        "{le=\"+Inf\"} 1\ndiskeyval_read_duration_seconds_count \
         1\ndiskeyval_read_duration_seconds_sum 0.7\n",
        "\ndiskeyval_leader 1\n",
        "\ndiskeyval_member_lag{member=\"n2\"} 2000\n",
    ] {
        assert!(text.contains(part), "{part}");
    }
}

#[test]
fn names_are_escaped_and_a_repeated_one_has_the_first_expiry() {
    let mut status = hostile();
    status.members[1].heard = Some(Duration::from_millis(12_034));
    status.members[1].round_trip = Some(Duration::from_micros(70_250));
    let text = openmetrics(&status, &Metrics::default());
    checked(&text);
    for part in [
        "{kind=\"ca\",name=\"</main><script>alert(\\\"1\\\")</script>\\n'{content}\\\\\"} \
         1000000000\n",
        "{kind=\"own\",name=\"n1\"} 3000000000\n",
        "\ndiskeyval_member_silent_seconds{member=\"n2\"} 12.034\n",
        "\ndiskeyval_member_round_trip_seconds{member=\"n2\"} 0.070250\n",
        "\ndiskeyval_member_linked{member=\"n2\"} 0\n",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn the_older_format_has_the_suffix_in_the_name_and_no_other_lines() {
    let text = openmetrics::text(&status(), &Metrics::default(), Format::Prometheus);
    assert!(text.contains("# TYPE diskeyval_elections_started_total counter\n"));
    assert!(!text.contains("# EOF") && !text.contains("# UNIT"));
}
