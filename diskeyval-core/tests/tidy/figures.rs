//! Counts what makes the core hard to read, in code without comments, strings and tests.

use crate::tidy::code::is_word;

/// Returns the types of some code with the number of their fields.
pub(crate) fn fields(code: &str) -> Vec<(String, usize)> {
    let mut types: Vec<(String, usize)> = Vec::new();
    let mut depth = None;
    for line in code.lines() {
        let words: Vec<&str> = line.split(|c| !is_word(c)).filter(|word| !word.is_empty()).collect();
        let is_type = words.iter().position(|word| *word == "struct").and_then(|at| words.get(at + 1));
        match (depth, is_type) {
            (None, Some(name)) if !line.trim_end().ends_with(';') => {
                types.push(((*name).to_owned(), 0));
                depth = Some(0);
            }
            (Some(1), _) if is_field(line) => types.iter_mut().next_back().into_iter().for_each(|t| t.1 += 1),
            _ => {}
        }
        if let Some(inner) = &mut depth {
            *inner += line.matches('{').count();
            *inner -= line.matches('}').count();
            if *inner == 0 && line.contains('}') {
                depth = None;
            }
        }
    }
    types
}

/// A field begins a line: its name, perhaps after `pub`, and a colon.
fn is_field(line: &str) -> bool {
    let line = line.trim_start();
    let line = match line.strip_prefix("pub") {
        Some(rest) if rest.starts_with('(') => rest.split_once(')').map_or(rest, |(_, rest)| rest),
        Some(rest) if rest.starts_with(' ') => rest,
        _ => line,
    };
    let rest = line.trim_start().trim_start_matches(is_word);
    rest.len() < line.trim_start().len() && rest.starts_with(':') && !rest.starts_with("::")
}

#[test]
fn fields_of_each_type_are_counted() {
    let code = "pub struct A<'a> {\n    a: &'a B,\n    pub(crate) b: Vec<crate::B>,\n    pub c: fn(u8) -> u8,\n}\n\
        struct B(u8);\nstruct C {}\nenum D {\n    E { f: u8 },\n}\nstruct F {\n    g: u8,\n}\nfn h() {\n    i: u8;\n}\n";
    let expected = [("A", 3), ("C", 0), ("F", 1)].map(|(name, count)| (name.to_owned(), count));
    assert_eq!(fields(code), expected);
}
