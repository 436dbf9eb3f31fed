//! The scenarios that the demo of the command lacks.
//!
//! `--reshape`, `--mixed`, `--remote` and `--delay-ms` vary that demo, and can be combined.
//! `--discover` and `failover` run clusters of their own.

mod args;
#[cfg(unix)]
mod discovery;
mod equipment;
mod failover;
mod redis;
mod reshape;

use std::collections::BTreeMap;
use std::time::Duration;

use diskeyval::demo::cluster::{Cluster, Halt};
use diskeyval::demo::messages::Setup;
use diskeyval::demo::scenario::{Findings, Scenario};
use diskeyval::exit::Failure;
use diskeyval_core::MAX_MEMBERS;
use diskeyval_mio::certs::Authority;
use serde_json::json;

pub(crate) use args::{FailoverArgs, ScenarioArgs};
#[cfg(unix)]
pub(crate) use discovery::service;
use equipment::Adapter;
pub(crate) use equipment::Equipped;
pub(crate) use failover::run as failover;
use reshape::{NEWCOMERS, Reshaped, Reshaper};

/// Runs the demo.
pub(crate) fn run(args: &ScenarioArgs) -> Result<(), Failure> {
    if args.discover {
        return cfg_select! {
            unix => discovery::run(args),
            _ => Err(Failure::input(
                "--discover needs Linux with user namespaces: run the demo without it",
            )),
        };
    }
    if args.reshape && usize::from(args.demo.nodes) + NEWCOMERS > MAX_MEMBERS {
        return Err(Failure::input(format!(
            "--reshape adds {NEWCOMERS} nodes to --nodes, and a cluster has at most \
             {MAX_MEMBERS}: use --nodes {} or fewer",
            MAX_MEMBERS - NEWCOMERS
        )));
    }
    diskeyval::demo::run(&args.demo, &mut Variations { args, reshaper: None })
}

/// The demo of the command, as the options vary it.
struct Variations<'a> {
    args: &'a ScenarioArgs,
    /// With `--reshape`, once the load has begun.
    reshaper: Option<Reshaper>,
}

impl Variations<'_> {
    fn adapter(&self, node: usize) -> Adapter {
        if self.args.mixed && node % 2 == 1 { Adapter::Smol } else { Adapter::Mio }
    }
}

impl Scenario for Variations<'_> {
    fn newcomers(&self) -> usize {
        if self.args.reshape { NEWCOMERS } else { 0 }
    }

    fn prepare(&self, setups: &mut [Setup], authority: &Authority) -> Result<(), String> {
        let mut outside = Vec::new();
        if self.args.remote {
            outside = equipment::open_to_clients(setups, authority)?;
        }
        for (node, setup) in setups.iter_mut().enumerate() {
            let outside = outside.get(node).cloned();
            setup.equipment = json!(Equipped { adapter: self.adapter(node), outside });
        }
        Ok(())
    }

    fn begin(&mut self, cluster: &Cluster) {
        cluster.proxies.set_delay(Duration::from_millis(self.args.delay_ms.into()));
        if self.args.reshape {
            self.reshaper = Some(Reshaper::new(cluster));
        }
    }

    fn wants_peace(&self) -> bool {
        self.reshaper.as_ref().is_some_and(Reshaper::wants_peace)
    }

    fn act(&mut self, cluster: &mut Cluster, is_peaceful: bool) -> Result<Option<String>, Halt> {
        self.reshaper.as_mut().map_or(Ok(None), |reshaper| reshaper.act(cluster, is_peaceful))
    }

    fn complete(&mut self, cluster: &mut Cluster, tell: &dyn Fn(&str)) -> Result<(), Halt> {
        self.reshaper.as_mut().map_or(Ok(()), |reshaper| reshaper.complete(cluster, tell))
    }

    fn findings(&self, leaders: &[usize]) -> Findings {
        let mut findings = Findings::default();
        if let Some(reshaper) = &self.reshaper {
            let Reshaped { cycles, changes, leaders_removed, elections_in_peace } = reshaper.done;
            let remark = format!(
                "{cycles} cycles of two added and two removed, {leaders_removed} removed leaders; \
                 {elections_in_peace} elections while removed nodes ran again"
            );
            findings.rows.push(("membership changes", changes, remark));
            for (name, count) in [
                ("member_changes", changes),
                ("grown_and_shrunk", cycles),
                ("leaders_removed", leaders_removed),
                ("elections_in_peace", elections_in_peace),
            ] {
                findings.figures.insert(name.into(), json!(count));
            }
        }
        if self.args.mixed {
            let led =
                |adapter| leaders.iter().filter(|leader| self.adapter(**leader) == adapter).count();
            let terms = BTreeMap::from([("mio", led(Adapter::Mio)), ("smol", led(Adapter::Smol))]);
            let remark = format!("{} on mio, {} on smol", terms["mio"], terms["smol"]);
            findings.rows.push(("terms led", leaders.len(), remark));
            findings.figures.insert("terms_led".into(), json!(terms));
        }
        findings
    }
}
