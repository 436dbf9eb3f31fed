//! Draws a run as a self-contained HTML page, which needs no network.
//!
//! Time goes down, each node has a lane, and messages are arrows between them. This module only
//! embeds the events as data. The scripts in the folder `picture`, which run in the browser, draw
//! them.

mod data;
pub(crate) mod escape;
pub(crate) mod strip;

use core::fmt;

use crate::notes::{Note, name};

/// The heading of a picture.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Title {
    /// The command that repeats the run.
    pub command: String,
    /// The seed of the run.
    pub seed: u64,
    /// The settings of the run, line by line.
    pub settings: Vec<String>,
    /// The result of the run.
    pub verdict: Verdict,
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// No violation was found.
    Passed,
    /// A violation was found, here as text: a `Violation`, for example.
    Failed(String),
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Passed => f.write_str("passed"),
            Verdict::Failed(why) => f.write_str(why),
        }
    }
}

const PAGE: &str = include_str!("picture/page.html");
const HEADER: &str = include_str!("picture/header.html");
const STYLE: &str = include_str!("picture/style.css");

/// The parts of the script, in the order in which the page has them. They share one scope.
const SCRIPTS: &[&str] = &[
    include_str!("picture/model.js"),
    include_str!("picture/layout.js"),
    include_str!("picture/paint.js"),
    include_str!("picture/labels.js"),
    include_str!("picture/map.js"),
    include_str!("picture/list.js"),
    include_str!("picture/main.js"),
];

/// Returns the page that shows a run. The same notes give the same bytes.
///
/// `nodes` is the number of nodes. Nodes that only the notes mention get a lane, too.
pub fn draw(title: &Title, nodes: usize, notes: &[Note]) -> String {
    let (class, word) = match title.verdict {
        Verdict::Passed => ("passed", "passed"),
        Verdict::Failed(_) => ("failed", "FAILED"),
    };
    let why = match &title.verdict {
        Verdict::Passed => "no invariant was violated",
        Verdict::Failed(why) => why,
    };
    let header = fill(
        HEADER,
        &[
            ("seed", title.seed.to_string()),
            ("class", class.to_owned()),
            ("verdict", word.to_owned()),
            ("why", escape::html(why)),
            ("command", escape::html(&title.command)),
            ("settings", escape::html(&title.settings.join("\n"))),
        ],
    );
    let names: Vec<String> = (0..nodes).map(name).collect();
    let data = data::json(title.verdict != Verdict::Passed, &names, notes, &Note::to_string);
    page(format!("{word}: seed {}", title.seed), header + &strip::of_run(notes), data)
}

/// Returns a page with any heading. `title` and `header` are HTML, and `line` describes a note.
pub(crate) fn draw_named(
    title: String,
    header: String,
    names: &[String],
    notes: &[Note],
    line: &dyn Fn(&Note) -> String,
) -> String {
    page(title, header, data::json(false, names, notes, line))
}

fn page(title: String, header: String, data: String) -> String {
    fill(
        PAGE,
        &[
            ("title", title),
            ("header", header),
            ("style", STYLE.to_owned()),
            ("data", data),
            ("script", SCRIPTS.concat()),
        ],
    )
}

/// Fills the placeholders of the template. Inserted text is not searched for placeholders, since
/// keys may look like them.
fn fill(template: &str, parts: &[(&str, String)]) -> String {
    let mut page = String::with_capacity(
        template.len() + parts.iter().map(|(_, part)| part.len()).sum::<usize>(),
    );
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("{{") {
        let (name, after) = after.split_once("}}").expect("a place in the template ends");
        let (_, part) = parts
            .iter()
            .find(|(known, _)| *known == name)
            .expect("a place in the template has a part");
        page.push_str(before);
        page.push_str(part);
        rest = after;
    }
    page.push_str(rest);
    page
}
