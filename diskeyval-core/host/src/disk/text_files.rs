//! Reads text as it occurs in practice: with a byte order mark, in UTF-16 from a Windows shell,
//! with comments in an old code page.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;

/// Certificates and configurations are never larger.
const MAX_FILE: u64 = 1 << 20;

/// `>>` of PowerShell appends UTF-16 to any file.
const MIXED: &str = "only a part of it is UTF-16: save each part as UTF-8, and join them again";

/// Returns the input without its byte order mark, and in UTF-8 if that mark says UTF-16. All other
/// bytes pass as they are.
pub fn decoded(input: impl Read) -> impl Read {
    let input = DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(input);
    WholeCharacters { input, last: [0; 3] }
}

/// Fails at the end of an input that was cut within a character. The decoder replaces that, which
/// would complete the last value.
struct WholeCharacters<R> {
    input: R,
    last: [u8; 3],
}

impl<R: Read> Read for WholeCharacters<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.input.read(into)?;
        for byte in &into[read.saturating_sub(3)..read] {
            self.last = [self.last[1], self.last[2], *byte];
        }
        if read == 0 && self.last == "\u{fffd}".as_bytes() {
            return Err(invalid(
                "it ends in the middle of a character, as UTF-16 does that was cut or appended \
                 to: save it as UTF-8"
                    .into(),
            ));
        }
        Ok(read)
    }
}

/// Refuses the beginning of a [`decoded`] text if it is UTF-16 that had no byte order mark. Our
/// texts begin with ASCII.
///
/// # Errors
/// [`io::ErrorKind::InvalidData`], with the remedy.
pub fn check_start_of_text(start: &[u8]) -> io::Result<()> {
    if start.iter().take(2).any(|byte| *byte == 0) {
        return Err(invalid(
            "it is UTF-16 without a byte order mark, or no text: save it as UTF-8".into(),
        ));
    }
    Ok(())
}

/// Reads a text file of at most 1 MiB, in UTF-8 or UTF-16. Removes byte order marks, and ends all
/// lines with a line feed.
///
/// # Errors
/// Those of the operating system; [`io::ErrorKind::InvalidData`] if the file is too large, or has a
/// line in another encoding.
pub fn read_text(path: &Path) -> io::Result<String> {
    let bytes = read(path)?;
    if bytes.contains(&0) {
        return Err(invalid(MIXED.into()));
    }
    let text = str::from_utf8(&bytes).map_err(|error| {
        let line = plain_lines(&String::from_utf8_lossy(&bytes[..error.valid_up_to()]))
            .matches('\n')
            .count()
            + 1;
        invalid(format!("line {line} is not UTF-8: save the file in that encoding"))
    })?;
    Ok(plain_lines(text))
}

/// Reads a file of PEM text, like [`read_text`]. Comments may be in any encoding.
///
/// # Errors
/// Those of [`read_text`]; also [`io::ErrorKind::InvalidData`] if the file has a binary format
/// (DER, PKCS#12).
pub fn read_pem(path: &Path) -> io::Result<String> {
    let bytes = read(path)?;
    // The file begins with an ASN.1 sequence, and has no marker. A short one can be valid UTF-8 by
    // chance.
    if bytes.starts_with(b"0") && !bytes.windows(11).any(|part| part == b"-----BEGIN ") {
        let why = "it is binary, and PEM text is wanted: `openssl x509 -inform der -in OLD -out \
                   NEW.pem` converts a certificate, `openssl pkey -inform der -in OLD -out \
                   NEW.pem` a key, and `openssl pkcs12 -in OLD -nodes -out NEW.pem` both of \
                   PKCS#12 (.p12, .pfx)";
        return Err(invalid(why.to_owned()));
    }
    let text = String::from_utf8_lossy(&bytes);
    // These are the hyphens of a marker in the other encoding, whose certificate would pass for a
    // comment.
    if text.contains("-\0-\0") || text.contains("\u{2d2d}\u{2d2d}") {
        return Err(invalid(MIXED.into()));
    }
    Ok(plain_lines(&text))
}

/// Names a character that web pages and word processors put in the place of one that can be typed.
pub fn describe_lookalike(char: char) -> Option<&'static str> {
    Some(match char {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => {
            "a non-breaking space, which looks like a space: type one"
        }
        '\u{2000}'..='\u{200a}' | '\u{205f}' | '\u{3000}' => {
            "a space of another width: type a normal one"
        }
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' | '\u{ad}' => {
            "an invisible character: delete it"
        }
        '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => {
            "a typographic quotation mark: type a straight one (\" or ')"
        }
        '\u{2010}'..='\u{2015}' | '\u{2212}' => "a dash that is no hyphen: type \"-\"",
        _ => return None,
    })
}

/// Returns the name of a file for a message. If someone has passed the content instead of the name,
/// it is not shown, since it may be a private key.
pub(crate) fn shown(path: &Path) -> String {
    if is_text(path) { "(a text, not shown)".to_owned() } else { path.display().to_string() }
}

fn is_text(path: &Path) -> bool {
    let path = path.to_string_lossy();
    path.contains('\n') || path.contains("-----BEGIN")
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    if is_text(path) {
        return Err(invalid("the name of a file is wanted here, not its text".to_owned()));
    }
    let mut bytes = Vec::new();
    decoded(File::open(path)?).take(MAX_FILE + 1).read_to_end(&mut bytes)?;
    check_start_of_text(&bytes)?;
    if bytes.len() as u64 > MAX_FILE {
        return Err(invalid(format!("it has more than {MAX_FILE} bytes")));
    }
    Ok(bytes)
}

/// A file that was joined from several has a byte order mark where each began.
fn plain_lines(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n").replace("\n\u{feff}", "\n")
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn with_file<T>(name: &str, bytes: &[u8], read: impl Fn(&Path) -> T) -> T {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join(name);
        fs::write(&path, bytes).expect("a file");
        read(&path)
    }

    #[test]
    fn text_is_read_as_editors_and_shells_save_it() {
        let text = "# Z\u{fc}rich \u{1f511}\nkey\n";
        let utf_16 = |text: &str, unit: fn(u16) -> [u8; 2]| {
            text.encode_utf16().flat_map(unit).collect::<Vec<u8>>()
        };
        for end in ["\n", "\r\n", "\r", "\r\n\u{feff}"] {
            let (plain, marked) =
                (text.replace('\n', end), format!("\u{feff}{}", text.replace('\n', end)));
            for read in [read_text, read_pem] {
                for bytes in [
                    plain.as_bytes().to_vec(),
                    marked.as_bytes().to_vec(),
                    utf_16(&marked, u16::to_le_bytes),
                    utf_16(&marked, u16::to_be_bytes),
                ] {
                    assert_eq!(
                        with_file("encodings", &bytes, read).expect("text"),
                        text,
                        "{bytes:?}"
                    );
                }
                for bytes in [utf_16(&plain, u16::to_le_bytes), utf_16(&plain, u16::to_be_bytes)] {
                    let error = with_file("unmarked", &bytes, read).expect_err("it has no mark");
                    assert!(
                        error.to_string().contains("UTF-16 without a byte order mark"),
                        "{error}"
                    );
                }
            }
        }
    }

    #[test]
    fn parts_in_different_encodings_are_refused() {
        let plain = b"-----BEGIN X-----\n".to_vec();
        let utf_16 =
            Vec::from_iter("\u{feff}-----BEGIN X-----\n".encode_utf16().flat_map(u16::to_le_bytes));
        let refusal = |first: &[u8], second: &[u8], read: fn(&Path) -> io::Result<String>| {
            with_file("mixed", &[first, second].concat(), read)
                .expect_err("it is mixed")
                .to_string()
        };
        assert_eq!(refusal(&plain, &utf_16, read_text), MIXED);
        assert_eq!(refusal(&plain, &utf_16, read_pem), MIXED);
        assert_eq!(refusal(&utf_16, &plain, read_pem), MIXED);
        assert!(refusal(&utf_16, b"\n", read_text).contains("middle of a character"));
    }

    #[test]
    fn an_old_code_page_is_refused_with_the_line_but_ignored_in_pem_comments() {
        let bytes = b"{\n\"a\": \"Z\xfcrich\"}";
        let error = with_file("code-page", bytes, read_text).expect_err("it is not UTF-8");
        assert!(error.to_string().contains("line 2"), "{error}");
        assert!(with_file("code-page", bytes, read_pem).expect("a comment").ends_with("rich\"}"));
    }

    #[test]
    fn a_binary_certificate_is_reported_as_such() {
        let error =
            with_file("der", &[0x30, 0x82, 1, 0x0a, 0x30], read_pem).expect_err("it is no PEM");
        assert!(error.to_string().contains("-inform der"), "{error}");
    }

    #[test]
    fn a_text_passed_as_a_file_name_is_not_shown() {
        for text in ["-----BEGIN PRIVATE KEY-----\\nsecret", "{\n\"key\": \"secret\"}"] {
            let error = read_text(Path::new(text)).expect_err("it is no name");
            assert!(error.to_string().contains("name of a file"), "{error}");
            assert!(!shown(Path::new(text)).contains("secret"));
        }
    }
}
