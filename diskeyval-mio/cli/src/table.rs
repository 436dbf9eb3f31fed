//! Tables, sizes and times for people.

use diskeyval_host::command::text;

/// Returns rows with their columns aligned. A column that is empty in all rows is left out.
pub(crate) fn table<const N: usize>(
    head: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    // Cells have keys, and texts of other machines.
    let rows: Vec<[String; N]> =
        rows.into_iter().map(|row| row.map(|cell| text::one_line(&cell))).collect();
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let shown = (0..N).map(|column| (column, width(column))).filter(|(_, width)| *width > 0);
    let shown: Vec<(usize, usize)> =
        shown.map(|(column, width)| (column, width.max(head[column].len()))).collect();
    let line = |row: &[String; N]| {
        let cells = shown
            .iter()
            .map(|(column, width)| format!("{:1$}  ", row[*column], (*width).min(WIDEST)));
        format!("{}\n", cells.collect::<String>().trim_end())
    };
    std::iter::once(&head.map(String::from)).chain(&rows).map(line).collect()
}

/// A longer cell moves the rest of its own row only.
const WIDEST: usize = 60;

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
