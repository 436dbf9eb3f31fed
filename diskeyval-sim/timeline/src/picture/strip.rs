//! The strip above a picture: a row for each node, with its roles and faults from left to right.

use core::time::Duration;

use diskeyval_proto::internal::{SmallMap, SmallSet};

use super::escape::html;
use crate::notes::{Note, What, name};

/// The axis has a label at each of so many equal parts.
const TICKS: u32 = 4;

pub(crate) struct Strip<'s> {
    pub(crate) length: Duration,
    /// The name of the axis, and how it shows a time.
    pub(crate) unit: &'static str,
    pub(crate) time: &'s dyn Fn(Duration) -> String,
}

impl Strip<'_> {
    pub(crate) fn bar(&self, from: Duration, to: Duration, class: &str, label: &str) -> String {
        let percent = |time: Duration| {
            let hundredths = time.as_micros() * 10_000 / self.length.as_micros().max(1);
            format!("{}.{:02}%", hundredths / 100, hundredths % 100)
        };
        if to <= from {
            return String::new();
        }
        format!(
            "<i class=\"{class}\" style=\"left:{};width:{}\" \
             title=\"{label}: {} to {} {}\">{label}</i>",
            percent(from),
            percent(to - from),
            (self.time)(from),
            (self.time)(to),
            self.unit,
        )
    }

    /// Returns the strip with the name and the bars of each node. The picture opens at `opening`.
    pub(crate) fn html(
        &self,
        lanes: impl Iterator<Item = (String, String)>,
        opening: Option<Duration>,
    ) -> String {
        let lanes: String = lanes
            .map(|(name, bars)| format!("<b>{}</b><div class=\"lane\">{bars}</div>\n", html(&name)))
            .collect();
        let tick = |tick| {
            let time = (self.time)(self.length * tick / TICKS);
            // The milliseconds would only take room.
            format!(
                "<span>{}</span>",
                &time[..time.len() - if self.length.as_secs() < 60 { 2 } else { 4 }]
            )
        };
        let ticks: String = (0..=TICKS).map(tick).collect();
        let opening = opening.map_or_default(|at| format!(r#" data-open="{}""#, at.as_nanos()));
        let (length, unit) = (self.length.as_nanos(), self.unit);
        format!(
            "<div id=\"overview\" data-length=\"{length}\"{opening}>\n{lanes}<b>{unit}</b><div \
             class=\"axis\">{ticks}</div>\n</div>\n"
        )
    }
}

/// What a node is at the moment, and its bars so far.
#[derive(Default)]
struct Lane {
    role: Option<String>,
    is_down: bool,
    is_paused: bool,
    blocked: SmallSet<(usize, usize)>,
    /// When each bar of a role begins, and each bar of a fault.
    layers: [Vec<(Duration, Option<String>)>; 2],
}

/// Returns the strip of a simulated run.
pub(super) fn of_run(notes: &[Note]) -> String {
    let mut lanes = SmallMap::<usize, Lane>::new();
    for note in notes {
        let mut change = |node: usize, change: &dyn Fn(&mut Lane)| {
            let lane = lanes.entry(node).or_default();
            change(lane);
            let faults = [
                (lane.is_down, "down"),
                (lane.is_paused, "paused"),
                (!lane.blocked.is_empty(), "cut"),
            ];
            let fault =
                faults.into_iter().find_map(|(has_it, label)| has_it.then(|| label.to_owned()));
            for (layer, label) in lane.layers.iter_mut().zip([lane.role.clone(), fault]) {
                if layer.last().is_none_or(|(_, last)| *last != label) {
                    layer.push((Duration::from_nanos(note.at.0), label));
                }
            }
        };
        match note.what {
            What::Start { node, .. } => {
                change(node, &|lane| (lane.is_down, lane.is_paused) = (false, false))
            }
            What::Crash { node, .. } => {
                change(node, &|lane| (lane.is_down, lane.role) = (true, None))
            }
            What::Role { node, role, .. } => {
                change(node, &|lane| lane.role = Some(role.to_string()))
            }
            What::Freeze { node } => change(node, &|lane| lane.is_paused = true),
            What::Thaw { node } => change(node, &|lane| lane.is_paused = false),
            What::Block { from, to } => change(to, &|lane| _ = lane.blocked.insert((from, to))),
            What::Unblock { from, to } => change(to, &|lane| _ = lane.blocked.remove(&(from, to))),
            _ => {}
        }
    }
    let length = Duration::from_nanos(notes.last().map_or(0, |note| note.at.0));
    let strip = Strip {
        length,
        unit: "s",
        time: &|at| format!("{}.{:03}", at.as_secs(), at.subsec_millis()),
    };
    let bars = |layer: &Vec<(Duration, Option<String>)>| -> String {
        let ends = layer.iter().skip(1).map(|(at, _)| *at).chain([length]);
        let bar = |((from, label), to): (&(Duration, Option<String>), Duration)| {
            let label = label.as_deref()?;
            let class = match label {
                "down" => "fault down",
                "paused" => "fault paused",
                "cut" => "cut",
                role => role,
            };
            Some(strip.bar(*from, to, class, label))
        };
        layer.iter().zip(ends).filter_map(bar).collect()
    };
    strip.html(
        lanes.iter().map(|(node, lane)| (name(*node), lane.layers.iter().map(bars).collect())),
        None,
    )
}
