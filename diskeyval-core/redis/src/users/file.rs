//! Reads the file of users. What people write out of habit from a shell or from the ACL of Redis
//! works, or is refused.
//!
//! An error quotes nothing of the file: any word may be a password.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::{User, Users};

const WORDS: &str = "`read`, `write`, `read=PREFIX`, `write=PREFIX` and `password=TEXT`";

impl Users {
    /// Reads a file of users. It must have one: an empty file would open the port to everybody.
    pub fn parse(text: &str) -> Result<Users, String> {
        let mut users = Users::default();
        for (number, line) in (1..).zip(text.lines().flat_map(|line| line.split('\r'))) {
            if let [name, words @ ..] = &split(line)[..] {
                user(name, words)
                    .and_then(|user| users.add(user))
                    .map_err(|why| format!("line {number}: {why}"))?;
            }
        }
        if users.is_empty() {
            Err("it has no user: add a line such as `web write password=TEXT`".into())
        } else {
            Ok(users)
        }
    }
}

/// Splits a line into words, up to a comment. A text in quotes after `=` may contain spaces.
fn split(line: &str) -> Vec<&str> {
    let (mut words, mut rest) = (Vec::new(), line.trim());
    while !rest.is_empty() && !rest.starts_with('#') {
        let mut ends =
            rest.match_indices(char::is_whitespace).map(|(at, _)| at).chain([rest.len()]);
        let first = ends.clone().next().unwrap_or(rest.len());
        let is_quoted = |end: &usize| {
            rest[..first].find('=').is_some_and(|at| unquoted(&rest[at + 1..*end]).is_some())
        };
        let (word, after) = rest.split_at(ends.find(is_quoted).unwrap_or(first));
        words.push(word);
        rest = after.trim_start();
    }
    words
}

/// Returns the text between a pair of quotes.
fn unquoted(text: &str) -> Option<&str> {
    ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote))
}

fn user(name: &str, words: &[&str]) -> Result<User, String> {
    if name.contains('=') {
        return Err("begin with the name of the user".into());
    }
    let mut user = User { name: unquoted(name).unwrap_or(name).to_string(), ..User::default() };
    for (nth, word) in (2..).zip(words) {
        add_word(&mut user, word).map_err(|why| format!("word {nth} {why}"))?;
    }
    match (user.passwords.is_empty(), user.rights.is_empty()) {
        (true, _) => Err("the user has no password: add `password=TEXT`".into()),
        (_, true) => Err("the user may do nothing: add `read` or `write`".into()),
        _ => Ok(user),
    }
}

fn add_word(user: &mut User, word: &str) -> Result<(), String> {
    let Some((what, given)) = word.split_once('=') else {
        return match word {
            "read" | "write" => {
                user.rights.push((String::new(), word == "write"));
                Ok(())
            }
            _ => Err(format!("is none of {WORDS}. This is not the format of an ACL file")),
        };
    };
    let text = unquoted(given).unwrap_or(given);
    if text.trim().is_empty() {
        return Err("has nothing after `=`: write the text there, without a space before it".into());
    }
    if is_variable(text) && !given.starts_with('\'') {
        return Err("looks like a variable, and none is expanded: write its value, or put the \
                    text in single quotes"
            .into());
    }
    match what {
        "password" => user.passwords.push(text.into()),
        "read" | "write" => {
            check_prefix(text, given)?;
            user.rights.push((text.to_string(), what == "write"));
        }
        _ => return Err(format!("is none of {WORDS}")),
    }
    Ok(())
}

/// Returns `true` for `$NAME`, `${…}` and `$(…)`.
fn is_variable(text: &str) -> bool {
    let is_name = |name: &str| {
        name.starts_with(|first: char| first.is_ascii_uppercase())
            && name
                .bytes()
                .all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_')
    };
    let encloses = |start, end| text.split_once(start).is_some_and(|(_, rest)| rest.contains(end));
    text.strip_prefix('$').is_some_and(is_name) || encloses("${", '}') || encloses("$(", ')')
}

/// Refuses a prefix that was meant as a pattern or a list. It would match no key.
fn check_prefix(text: &str, given: &str) -> Result<(), &'static str> {
    if text.contains('*') {
        Err("has a pattern: give a prefix without `*`, or only `read` or `write` for all keys")
    } else if given.starts_with(['~', '&', '"', '\'']) && text == given {
        Err("has a prefix that begins with `~`, `&` or one quote: remove that sign, or put the \
             prefix in quotes")
    } else if text == given && text.contains(',') {
        Err("has a comma: write one word for each prefix, or put the prefix in quotes")
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_named_and_no_secret_is_quoted() {
        for (text, why) in [
            ("# none\n", "has no user"),
            ("\r\nweb write secret", "line 2: word 3 is none of"),
            ("web write= app/ password=secret", "word 2 has nothing after"),
            ("password=secret write", "begin with the name"),
            ("user web on >secret ~app:* +@all", "line 1: word 2 is none of"),
            ("web write=app:* password=secret", "word 2 has a pattern"),
            ("web write='*' password=secret", "word 2 has a pattern"),
            ("web write=~app: password=secret", "word 2 has a prefix that begins with"),
            ("web read=a:,b: password=secret", "word 2 has a comma"),
            ("web read password=\"\"", "word 3 has nothing after"),
            ("web read password=$SECRET", "word 3 looks like a variable"),
            ("web read password=\"${secret}\"", "word 3 looks like a variable"),
            ("secret", "no password"),
            ("web password=secret", "may do nothing"),
            (
                "a read password=secret\ra write password=secret",
                "line 2: the user is defined twice",
            ),
        ] {
            let error = Users::parse(text).expect_err(text);
            assert!(error.contains(why) && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn quotes_and_comments_work_as_in_a_shell() {
        let text = "'web' write=\"a b:\" read='c,d' password=\"two words\" password='$X' \
                    password=a#\"b password='\"in quotes\"' # read";
        let users = Users::parse(text).expect("a good line");
        for password in ["two words", "$X", "a#\"b", "\"in quotes\""] {
            assert!(users.find(b"web", password.as_bytes()).is_some(), "{password}");
        }
        for password in ["\"two words\"", "'$X'", "in quotes"] {
            assert!(users.find(b"web", password.as_bytes()).is_none(), "{password}");
        }
        assert_eq!(
            users.get("web").map(|user| user.prefixes(false)),
            Some(alloc::vec![&b"a b:"[..], b"c,d"])
        );
    }
}
