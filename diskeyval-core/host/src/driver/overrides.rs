//! Finds options that were given, but that the code of a program or a file has overridden.

use std::collections::BTreeSet;
use std::slice;

use diskeyval_proto::internal::ConfigExt;
use diskeyval_proto::internal::options::{Given, apply, values, variables::name_of};
use diskeyval_proto::{Config, ConfigError, Discovery};
use serde_json::Value;

/// Returns the names of the variables that had an effect when they were read, and no longer have
/// it.
pub(super) fn overridden_variables(config: &Config) -> BTreeSet<String> {
    let given = config.variables().given();
    let mut as_read = Config::new(Discovery::DRAWN_ID).expect("the id is valid");
    apply(&mut as_read, &given);
    let overridden =
        given.iter().filter(|one| is_in_force(one, &as_read) && !is_in_force(one, config));
    overridden.map(|one| name_of(one.option.name())).collect()
}

fn is_in_force(option: &Given, config: &Config) -> bool {
    is_applied(option, config) && !is_off_in_vain(option, config)
}

/// Returns `true` for a switch that is given as `false`, but is on in a configuration. Such a value
/// never turns anything off.
pub fn is_off_in_vain(option: &Given, config: &Config) -> bool {
    let is_off = option.option.value().is_none() && values::switch(&option.value) == Ok(false);
    match option.option.name() {
        _ if !is_off => false,
        // Applying this switch also changes the id.
        "alone" => config.alone,
        _ => is_applied(&Given { value: "true".into(), ..option.clone() }, config),
    }
}

/// Refuses a switch that is given as `false` but stays on, if it can then lose data.
///
/// # Errors
/// [`ConfigError::BadVariable`], which names the switch.
pub fn check_switches(given: &[Given], config: &Config) -> Result<(), ConfigError> {
    for one in given.iter().filter(|one| !config.alone && is_off_in_vain(one, config)) {
        let danger = match one.option.name() {
            "bootstrap" => "nodes whose volumes are missing would start an empty cluster",
            "temporary" if config.persistence.is_none() => {
                "the data would be lost when this node stops"
            }
            _ => continue,
        };
        let why = format!(
            "it is false, but the file or the program turns it on, so {danger}: remove one of the \
             two"
        );
        return Err(ConfigError::BadVariable { name: one.spell(one.option.name()), why });
    }
    Ok(())
}

/// Returns `true` if applying an option again adds nothing to a configuration.
fn is_applied(option: &Given, config: &Config) -> bool {
    let json = |config: &Config| serde_json::to_value(config).unwrap_or_default();
    let mut again = config.clone();
    apply(&mut again, slice::from_ref(option)).is_empty() && contains(&json(config), &json(&again))
}

fn contains(whole: &Value, part: &Value) -> bool {
    match (whole, part) {
        (Value::Object(_), Value::Object(fields)) => {
            fields.iter().all(|(name, field)| contains(&whole[name], field))
        }
        (Value::Array(all), Value::Array(items)) => items.iter().all(|item| all.contains(item)),
        _ => whole == part,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_variable_that_the_code_contradicts_is_named() {
        let overridden = |code: fn(Config) -> Config| {
            let variables = [
                ("DISKEYVAL_DISCOVER", "app:8050"),
                ("DISKEYVAL_DATA", "/volume"),
                ("DISKEYVAL_SECRET", "one"),
                ("DISKEYVAL_ALLOW_CLIENT", "web,jobs"),
                ("DISKEYVAL_HEARTBEAT_MS", "50"),
                ("DISKEYVAL_REDIS_TLS", "true"),
                ("DISKEYVAL_TEMPORARY", "false"),
            ];
            Vec::from_iter(overridden_variables(&code(
                Config::from_variables(variables).expect("valid"),
            )))
        };
        assert_eq!(
            overridden(|config| config.persist_by_default("data").control("socket")),
            [""; 0]
        );
        assert_eq!(overridden(|config| config.persist("/volume")), [""; 0]);
        assert_eq!(
            overridden(|config| config.persist("data").secret("two")),
            ["DISKEYVAL_DATA", "DISKEYVAL_SECRET"]
        );
        assert_eq!(overridden(Config::temporary), ["DISKEYVAL_TEMPORARY"]);
        let by_fields = |mut config: Config| {
            config.heartbeat *= 2;
            config.clients.pop();
            config
        };
        assert_eq!(overridden(by_fields), ["DISKEYVAL_ALLOW_CLIENT", "DISKEYVAL_HEARTBEAT_MS"]);
    }
}
