//! Reads text files as they occur in practice: with a byte order mark, in UTF-16 from a Windows shell, with
//! comments in an old code page.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Certificates and configurations are never larger.
const MAX_FILE: u64 = 1 << 20;

/// Reads a text file of at most 1 MiB, in UTF-8 or UTF-16. Removes a byte order mark.
///
/// # Errors
/// Those of the operating system; [`io::ErrorKind::InvalidData`] if the file is too large, or has a line in
/// another encoding.
pub fn read_text(path: &Path) -> io::Result<String> {
    decode(read(path)?).map_err(|bytes| {
        let valid = String::from_utf8_lossy(&bytes);
        let line = valid.split('\u{fffd}').next().unwrap_or_default().matches('\n').count() + 1;
        invalid(format!("line {line} is not UTF-8: save the file in that encoding"))
    })
}

/// Reads a file of PEM text, like [`read_text`]. Comments may be in any encoding.
///
/// # Errors
/// Those of [`read_text`]; also [`io::ErrorKind::InvalidData`] if the file has a binary format (DER,
/// PKCS#12).
pub fn read_pem(path: &Path) -> io::Result<String> {
    let bytes = read(path)?;
    // The file begins with an ASN.1 sequence, and has no marker. A short one can be valid UTF-8 by chance.
    if bytes.starts_with(b"0") && !bytes.windows(11).any(|part| part == b"-----BEGIN ") {
        let why = "it is binary, and PEM text is wanted: `openssl x509 -inform der -in OLD -out NEW.pem` converts a \
                   certificate, `openssl pkey -inform der -in OLD -out NEW.pem` a key, and `openssl pkcs12 -in OLD -nodes \
                   -out NEW.pem` both of PKCS#12 (.p12, .pfx)";
        return Err(invalid(why.to_owned()));
    }
    Ok(decode(bytes).unwrap_or_else(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
}

/// Names a character that web pages and word processors put in the place of one that can be typed.
pub fn describe_lookalike(char: char) -> Option<&'static str> {
    Some(match char {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => "a non-breaking space, which looks like a space: type one",
        '\u{2000}'..='\u{200a}' | '\u{205f}' | '\u{3000}' => "a space of another width: type a normal one",
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' | '\u{ad}' => "an invisible character: delete it",
        '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => {
            "a typographic quotation mark: type a straight one (\" or ')"
        }
        '\u{2010}'..='\u{2015}' | '\u{2212}' => "a dash that is no hyphen: type \"-\"",
        _ => return None,
    })
}

/// Returns the name of a file for a message. If someone has passed the content instead of the name, it is not
/// shown, since it may be a private key.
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
    File::open(path)?.take(MAX_FILE + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_FILE {
        return Err(invalid(format!("it has more than {MAX_FILE} bytes")));
    }
    Ok(bytes)
}

/// Decodes a text. Returns the bytes if they have neither encoding.
fn decode(bytes: Vec<u8>) -> Result<String, Vec<u8>> {
    let units = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.chunks_exact(2).map(|two| unit([two[0], two[1]])).collect();
        String::from_utf16_lossy(&units)
    };
    let text = match bytes[..] {
        // These files begin with ASCII, so without a byte order mark the zeros show the encoding.
        [0xff, 0xfe, ..] | [1..=0xff, 0, ..] => units(u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=0xff, ..] => units(u16::from_be_bytes),
        _ => String::from_utf8(bytes).map_err(std::string::FromUtf8Error::into_bytes)?,
    };
    Ok(text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text))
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
    fn text_is_read_in_the_encodings_of_windows() {
        let text = "{\"a\": \"Z\u{fc}rich\"}\r\n";
        let marked = format!("\u{feff}{text}");
        let utf_16 =
            |text: &str, unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
        for bytes in [
            text.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            utf_16(&marked, u16::to_le_bytes),
            utf_16(&marked, u16::to_be_bytes),
            utf_16(text, u16::to_le_bytes),
            utf_16(text, u16::to_be_bytes),
        ] {
            assert_eq!(with_file("encodings", &bytes, read_text).expect("text"), text, "{bytes:?}");
        }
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
        let error = with_file("der", &[0x30, 0x82, 1, 0x0a, 0x30], read_pem).expect_err("it is no PEM");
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
