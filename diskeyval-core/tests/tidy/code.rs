//! Extracts the code from sources: its words, the modules that it uses, and its length.

use std::collections::BTreeSet;

use crate::dependencies::ALL_MAY_NAME;

/// Returns the modules that a file declares only for tests, as paths without `.rs`.
pub(crate) fn test_modules(path: &str, text: &str) -> Vec<String> {
    let stem = path.trim_end_matches(".rs");
    let folder = match stem.rsplit_once('/') {
        Some((folder, "mod" | "lib" | "main")) => folder,
        _ => stem,
    };
    let bare = blank(text);
    let lines: Vec<&str> = bare.lines().map(str::trim).collect();
    lines
        .windows(2)
        .filter(|pair| is_test_attribute(pair[0]))
        .filter_map(|pair| pair[1].trim_start_matches("pub(crate) ").strip_circumfix("mod ", ';'))
        .map(|module| format!("{folder}/{module}"))
        .collect()
}

fn is_test_attribute(line: &str) -> bool {
    line.starts_with("#[cfg(test)]")
        || line.starts_with("#[cfg(all(test")
        || line.starts_with("#[cfg(all(doctest")
}

/// Returns only the code, with the same number of lines: comments, strings and items with
/// `#[cfg(test)]` are blank.
pub(crate) fn code(text: &str) -> String {
    let code: Vec<char> = blank(text).chars().collect();
    let mut out = String::with_capacity(text.len());
    let mut at = 0;
    while at < code.len() {
        let rest = || code[at..code.len().min(at + 24)].iter().collect::<String>();
        if code[at] != '#' || !is_test_attribute(&rest()) {
            out.push(code[at]);
            at += 1;
            continue;
        }
        // Skip to the end of the item: a semicolon outside all braces, or the closing brace.
        let mut depth = 0usize;
        while let Some(c) = code.get(at) {
            match c {
                '{' | '(' | '[' => depth += 1,
                '}' if depth == 1 => break,
                '}' | ')' | ']' => depth = depth.saturating_sub(1),
                ';' if depth == 0 => break,
                '\n' => out.push('\n'),
                _ => {}
            }
            at += 1;
        }
        at += 1;
    }
    out
}

/// Returns the same number of lines, with comments and strings blank.
fn blank(text: &str) -> String {
    let chars: Vec<char> = text.chars().collect();
    let mut out = String::with_capacity(text.len());
    let mut at = 0;
    let keep = |c: char| if c == '\n' { '\n' } else { ' ' };
    while at < chars.len() {
        let next = chars.get(at + 1).copied();
        let end = match (chars[at], next) {
            ('/', Some('/')) => {
                (at..chars.len()).find(|i| chars[*i] == '\n').unwrap_or(chars.len())
            }
            ('/', Some('*')) => {
                let mut depth = 0;
                let mut i = at;
                loop {
                    match (chars.get(i), chars.get(i + 1)) {
                        (Some('/'), Some('*')) => (depth, i) = (depth + 1, i + 2),
                        (Some('*'), Some('/')) => (depth, i) = (depth - 1, i + 2),
                        (Some(_), _) => i += 1,
                        (None, _) => break,
                    }
                    if depth == 0 {
                        break;
                    }
                }
                i
            }
            ('"', _) => end_of_text(&chars, at),
            ('r', Some('"' | '#'))
                if !chars.get(at.wrapping_sub(1)).is_some_and(|c| is_word(*c) && *c != 'b') =>
            {
                let hashes = chars[at + 1..].iter().take_while(|c| **c == '#').count();
                if chars.get(at + 1 + hashes) == Some(&'"') {
                    let close: Vec<char> =
                        std::iter::once('"').chain(std::iter::repeat_n('#', hashes)).collect();
                    let from = at + 2 + hashes;
                    (from..chars.len())
                        .find(|i| chars[*i..].starts_with(&close))
                        .map_or(chars.len(), |i| i + close.len())
                } else {
                    at
                }
            }
            // A character literal, not a lifetime.
            ('\'', Some('\\')) => {
                (at + 3..chars.len()).find(|i| chars[*i] == '\'').map_or(chars.len(), |i| i + 1)
            }
            ('\'', Some(_)) if chars.get(at + 2) == Some(&'\'') => at + 3,
            _ => at,
        };
        if end == at {
            out.push(chars[at]);
            at += 1;
        } else {
            out.extend(chars[at..end].iter().map(|c| keep(*c)));
            at = end;
        }
    }
    out
}

fn end_of_text(chars: &[char], start: usize) -> usize {
    let mut at = start + 1;
    while at < chars.len() {
        match chars[at] {
            '\\' => at += 2,
            '"' => return at + 1,
            _ => at += 1,
        }
    }
    chars.len()
}

pub(crate) fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Returns which of the words occur in the code, with their line numbers. A word matches only as a
/// whole; text that begins or ends with another character matches anywhere.
pub(crate) fn found<'w>(code: &str, words: &[&'w str]) -> Vec<(usize, &'w str)> {
    let mut hits = Vec::new();
    for (number, line) in code.lines().enumerate() {
        for word in words {
            let whole = |at: usize| {
                let before = line[..at].chars().next_back();
                let after = line[at + word.len()..].chars().next();
                let apart = |inner: Option<char>, outer: Option<char>| {
                    !(inner.is_some_and(is_word) && outer.is_some_and(is_word))
                };
                apart(word.chars().next(), before) && apart(word.chars().next_back(), after)
            };
            if line.match_indices(word).any(|(at, _)| whole(at)) {
                hits.push((number + 1, *word));
            }
        }
    }
    hits
}

/// Returns the modules of the crate that the code uses without permission. It may always use its
/// own.
pub(crate) fn strangers(code: &str, may_name: &[&str], part: &str) -> BTreeSet<String> {
    let own = part.trim_end_matches('/').trim_end_matches(".rs");
    let name = |rest: &str| rest.chars().take_while(|c| is_word(*c)).collect::<String>();
    code.match_indices("crate::")
        // A list in braces would hide its names from this check.
        .map(|(at, found)| name(&code[at + found.len()..]))
        .map(|name| if name.is_empty() { "{…}".to_owned() } else { name })
        .filter(|name| name != own && !may_name.contains(&name.as_str()))
        .filter(|name| !ALL_MAY_NAME.contains(&name.as_str()))
        .filter(|name| name.starts_with(|c: char| c.is_lowercase() || c == '{'))
        .collect()
}

#[test]
fn comments_strings_and_tests_are_ignored() {
    let text = "a(); // std\n/* std /* std */ std */ b(\"std \\\" std\", r#\"std \" std\"#, '\"', \
                'x');\nfn f<'std_>() {}\n";
    let code = code(text);
    assert!(found(&code, &["std"]).is_empty(), "{code}");
    assert!(
        code.contains("a();") && code.contains("b(") && code.contains("fn f<'std_>() {}"),
        "{code}"
    );
    assert_eq!(code.lines().count(), text.lines().count());
}

#[test]
fn the_end_of_a_test_item_is_found() {
    let text = "#[cfg(test)]\nextern crate std;\nfn kept() {}\n#[cfg(test)]\nmod tests {\n    fn \
                std() { if x { } }\n}\nuse std::x;\n";
    assert_eq!(found(&code(text), &["std"]), [(8, "std")]);
    assert!(code(text).contains("fn kept() {}"));
}

#[test]
fn modules_for_tests_are_found_where_they_are_declared() {
    let text =
        "mod a;\n#[cfg(test)]\nmod b;\n#[cfg(all(test, feature = \"x\"))]\npub(crate) mod c;\n";
    assert_eq!(test_modules("p/src/lib.rs", text), ["p/src/b", "p/src/c"]);
    assert_eq!(test_modules("p/src/tls.rs", text), ["p/src/tls/b", "p/src/tls/c"]);
}

#[test]
fn words_match_as_a_whole_and_other_code_anywhere() {
    assert_eq!(found("use std::fmt;", &["std"]), [(1, "std")]);
    assert!(found("my_std stdx", &["std"]).is_empty());
    assert_eq!(found("ok\nx.unwrap()?;", &[".unwrap()"]), [(2, ".unwrap()")]);
    assert!(found("x.unwrap_or(y)", &[".unwrap()"]).is_empty());
}

#[test]
fn a_forbidden_module_is_found() {
    let code = "use crate::mesh::Frame;\nuse crate::raft::Raft;\nlet x: crate::Limits = y;\n";
    assert_eq!(strangers(code, &["id"], "raft/"), BTreeSet::from(["mesh".to_owned()]));
    assert!(strangers(code, &["mesh"], "raft/").is_empty());
    assert!(strangers("use crate::mutants::is;", &[], "raft/").is_empty(), "what all may name");
    assert_eq!(
        strangers("use crate::{mesh, kv};", &["mesh"], "raft/").len(),
        1,
        "a list hides its names"
    );
}
