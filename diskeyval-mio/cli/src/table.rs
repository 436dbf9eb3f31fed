//! Tables, sizes and times for people.

use std::io;

use comfy_table::presets::NOTHING;
use comfy_table::{ColumnConstraint, ContentArrangement, Row, Table};
use diskeyval_host::command::text;

/// A column that is no wider is never broken or cut.
const NARROW: u16 = 20;

/// Returns rows with their columns aligned. Long cells take several lines, so that the table fits
/// its terminal. A column that is empty in all rows is left out.
pub(crate) fn table<const N: usize>(
    head: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    arrange(head, rows, terminal_width(), usize::MAX)
}

/// Works like [`table`], but cuts long cells: a value may have megabytes.
pub(crate) fn cut_table<const N: usize>(
    head: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    arrange(head, rows, terminal_width(), 1)
}

fn terminal_width() -> Option<u16> {
    terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| width.0)
}

fn arrange<const N: usize>(
    head: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
    width: Option<u16>,
    max_lines: usize,
) -> String {
    let longest =
        width.map_or(usize::MAX, |width| max_lines.saturating_mul(4 * usize::from(width)));
    // Cells have keys, and texts of other machines.
    let clean = |cell: String| text::one_line(&cell[..cell.floor_char_boundary(longest)]);
    let rows = Vec::from_iter(rows.into_iter().map(|row| row.map(clean)));
    let shown = Vec::from_iter((0..N).filter(|at| rows.iter().any(|row| !row[*at].is_empty())));
    let mut table = Table::new();
    table.load_style(NOTHING).set_truncation_indicator("…");
    table.set_header(shown.iter().map(|at| head[*at]).collect::<Vec<_>>());
    for row in &rows {
        let mut row = Row::from(shown.iter().map(|at| &row[*at]));
        row.max_height(max_lines);
        table.add_row(row);
    }
    let widths = table.column_max_content_widths();
    let is_narrow = |content: &u16| *content <= NARROW;
    let needed = widths
        .iter()
        .map(|content| usize::from(if is_narrow(content) { *content } else { 10 }) + 2);
    let has_room = width.is_none_or(|width| needed.sum::<usize>() <= width.into());
    for (column, content) in table.column_iter_mut().zip(&widths) {
        column.set_padding((0, 2));
        if max_lines == 1 {
            // No cell has this character, so none is cut early, at a space.
            column.set_delimiter('\0');
        }
        if has_room && is_narrow(content) {
            column.set_constraint(ColumnConstraint::ContentWidth);
        }
    }
    if let Some(width) = width {
        table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
    }
    table.trim_fmt() + "\n"
}

/// Returns a number of bytes in the largest unit that fits.
pub(crate) fn size(bytes: u64) -> String {
    bytesize::ByteSize(bytes).to_string()
}

/// Returns a time in a unit in which it has few digits.
pub(crate) fn age(seconds: u64) -> String {
    match seconds {
        ..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds / 60),
        7200..172_800 => format!("{} h", seconds / 3600),
        _ => format!("{} days", seconds / 86_400),
    }
}

/// Returns a number with the noun that fits it.
pub(crate) fn count(number: u64, one: &str, several: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { several })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_fits_its_terminal_also_with_wide_characters() {
        let rows = || {
            [["\u{9375}", "7", &"\u{5024} ".repeat(99)], ["k", "8", "v"]]
                .map(|row| row.map(String::from))
        };
        let columns =
            |line: &str| line.chars().map(|char| 1 + usize::from(char > '\u{3000}')).sum::<usize>();
        for (max_lines, lines) in [(1, 3..=3), (usize::MAX, 4..=20)] {
            let shown = arrange(["KEY", "REVISION", "VALUE"], rows(), Some(80), max_lines);
            assert!(shown.lines().all(|line| columns(line) <= 80), "{shown}");
            assert!(lines.contains(&shown.lines().count()), "{shown}");
            assert!(shown.contains("\n\u{9375}   7  ") && shown.contains("\nk    8  "), "{shown}");
        }
    }

    #[test]
    fn columns_are_aligned_and_control_characters_are_escaped() {
        let rows =
            [["n1", "", "a\u{1b}[2J"], ["\u{fc}ber-long", "", ""]].map(|row| row.map(String::from));
        assert_eq!(
            table(["NODE", "TROUBLE", "X"], rows),
            "NODE       X\nn1         a\\x1b[2J\n\u{fc}ber-long\n"
        );
        assert_eq!(text::one_line("a\u{202e}b"), r"a\xe2\x80\xaeb");
        assert_eq!(
            [size(1023), size(1536), age(119), age(7199), age(200_000)],
            ["1023 B", "1.5 KiB", "119 s", "119 min", "2 days"]
        );
    }
}
