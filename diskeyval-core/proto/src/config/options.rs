//! The named options of a node. Flags of the command, its variables and `Config::from_env` are all
//! applied by [`apply`].

#[cfg(feature = "paths")]
mod of_clients;
mod table;
pub mod values;
pub mod variables;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::Display;

use super::Config;
pub use table::{OPTIONS, use_certificates};

/// An option of a node.
#[derive(Debug)]
pub struct NodeOption {
    /// The flag without its dashes, and after a space the form of its value. A switch has no value,
    /// and a list ends with `...`.
    form: &'static str,
    /// What the option does.
    pub help: &'static str,
    /// Changes a configuration: once for each item of a list, and for a switch only if it is on.
    set: fn(&mut Config, &str) -> Result<(), Unusable>,
}

/// Why an option cannot be applied.
#[derive(Debug)]
pub enum Unusable {
    /// What is wrong with the value.
    Value(String),
    /// The option means nothing without this one.
    Needs(&'static str),
    /// The option cannot stand beside this one.
    Excludes(&'static str),
}

impl<E: Display> From<E> for Unusable {
    fn from(why: E) -> Unusable {
        Unusable::Value(why.to_string())
    }
}

/// The ways to find the other nodes, and the kinds of credentials. A node has one of each.
const MEMBERS: [&str; 3] = ["discover", "peer", "join"];
const CREDENTIALS: [&str; 3] = ["secret", "secret-file", "certs"];

impl NodeOption {
    /// Returns all options, in the order in which they are applied.
    pub fn all() -> impl Iterator<Item = &'static NodeOption> {
        OPTIONS.iter().flat_map(|(_, options)| *options)
    }

    /// Returns the flag without its dashes.
    pub fn name(&self) -> &'static str {
        self.form.split(' ').next().unwrap_or_default()
    }

    /// Returns the form of the value, or `None` for a switch.
    pub fn value(&self) -> Option<&'static str> {
        Some(self.form.split_once(' ')?.1.trim_end_matches("..."))
    }

    /// Returns `true` if the option can have several values.
    pub fn is_list(&self) -> bool {
        self.form.ends_with("...")
    }

    /// Returns the options that take the place of this one.
    pub fn alternatives(&self) -> impl Iterator<Item = &'static str> {
        let own = [MEMBERS, CREDENTIALS].into_iter().filter(|set| set.contains(&self.name()));
        own.flatten().filter(|other| *other != self.name())
    }
}

/// An option with a value, or with one item of its list. It has no `Debug`, since the value may be
/// a secret.
#[derive(Clone)]
pub struct Given {
    /// The option.
    pub option: &'static NodeOption,
    /// Its value.
    pub value: String,
    /// Whether a variable has given the value, and no flag.
    pub is_variable: bool,
}

impl Given {
    /// Returns the name of an option in the way in which this one was given: as a flag, or as a
    /// variable.
    pub fn spell(&self, name: &str) -> String {
        if self.is_variable { variables::name_of(name) } else { format!("--{name}") }
    }

    /// Says why this option cannot be applied.
    pub fn explain(&self, why: &Unusable) -> String {
        match why {
            Unusable::Value(why) => why.clone(),
            Unusable::Needs(other) => format!("it needs {}", self.spell(other)),
            Unusable::Excludes(other) => {
                format!("{} is set, too: remove one of them", self.spell(other))
            }
        }
    }

    fn apply(&self, config: &mut Config, all: &[Given]) -> Result<(), Unusable> {
        let is_rival = |name: &&str| {
            CREDENTIALS.contains(name) && all.iter().any(|other| other.option.name() == *name)
        };
        if let Some(other) = self.option.alternatives().find(is_rival) {
            return Err(Unusable::Excludes(other));
        }
        let is_off = self.option.value().is_none() && !values::switch(&self.value)?;
        if is_off { Ok(()) } else { (self.option.set)(config, &self.value) }
    }
}

/// Applies options to a configuration. Returns those that cannot be applied.
pub fn apply<'g>(config: &mut Config, given: &'g [Given]) -> Vec<(&'g Given, Unusable)> {
    let in_order = NodeOption::all()
        .flat_map(|option| given.iter().filter(|one| one.option.form == option.form));
    let mut unusable: Vec<_> =
        in_order.filter_map(|one| Some((one, one.apply(config, given).err()?))).collect();
    // A program that runs alone keeps the other options of its cluster.
    unusable.retain(|(_, why)| {
        !(config.alone && matches!(why, Unusable::Needs("discover") | Unusable::Excludes(_)))
    });
    unusable
}
