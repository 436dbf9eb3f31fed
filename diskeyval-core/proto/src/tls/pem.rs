//! Parser of PEM text as it occurs in practice: saved on Windows, indented by a template, joined by
//! `cat`, with comments in between.
//!
//! The parser of rustls finds markers only at the start of a line, silently skips everything else,
//! and quotes lines in its errors, possibly of a private key. So this module finds the sections and
//! passes each to rustls in the standard form. Its own errors quote only the labels of sections.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const BEGIN: &str = "-----BEGIN ";
const DASHES: &str = "-----";

const CERTIFICATE: &str = "CERTIFICATE";
const PRIVATE_KEY: &str = "PRIVATE KEY";

/// Command that converts an ECDSA key which ring refuses: without the public key, as Java writes
/// it; with a leading zero in the private key, as GnuTLS writes half of them; or with explicit
/// curve parameters. `openssl ec` computes the public key; `openssl pkey` would omit it.
const CONVERT: &str = "`openssl ec -in OLD.pem -param_enc named_curve -conv_form uncompressed | \
                       openssl pkcs8 -topk8 -nocrypt -out NEW.pem`";

/// Returns all certificates of a text, each with the number of its first line.
///
/// # Errors
/// What is wrong, on which line, and what to do.
pub fn certificates(text: &str) -> Result<Vec<(usize, CertificateDer<'static>)>, String> {
    let sections = sections(text)?;
    let mut found = Vec::new();
    for section in &sections {
        let line = section.line;
        match section.label {
            // Old programs use the second label for the same content.
            CERTIFICATE | "X509 CERTIFICATE" => found.push((line, section.decode(CERTIFICATE)?)),
            // Skipping it would silently lose a certificate.
            "TRUSTED CERTIFICATE" => {
                return Err(format!(
                    "line {line}: a TRUSTED CERTIFICATE is read by OpenSSL alone: `openssl x509 \
                     -in OLD.pem -out NEW.pem` makes a CERTIFICATE of it"
                ));
            }
            label @ ("PKCS7" | "PKCS #7 SIGNED DATA" | "CMS") => {
                return Err(format!(
                    "line {line}: certificates in the form {label} are not read: `openssl pkcs7 \
                     -print_certs -in OLD.pem -out NEW.pem` writes each as a CERTIFICATE"
                ));
            }
            _ => {}
        }
    }
    if found.is_empty() { Err(what_is_there(text, &sections, CERTIFICATE)) } else { Ok(found) }
}

/// Returns the first private key of a text.
///
/// # Errors
/// What is wrong, on which line, and what to do.
pub fn private_key(text: &str) -> Result<PrivateKeyDer<'static>, String> {
    let sections = sections(text)?;
    for section in &sections {
        match section.label {
            label @ (PRIVATE_KEY | "EC PRIVATE KEY" | "RSA PRIVATE KEY") => {
                return section.decode(label);
            }
            "ENCRYPTED PRIVATE KEY" => return Err(encrypted(section.line)),
            _ => {}
        }
    }
    Err(what_is_there(text, &sections, PRIVATE_KEY))
}

/// Explains what to do about a private key that the cryptography provider refuses.
pub fn unusable(key: &PrivateKeyDer<'_>) -> String {
    /// Object identifiers of P-256, P-384, and explicit curve parameters.
    const CURVES: [&[u8]; 3] = [
        &[6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7],
        &[6, 5, 0x2b, 0x81, 4, 0, 0x22],
        &[6, 7, 0x2a, 0x86, 0x48, 0xce, 0x3d, 1, 1],
    ];
    let der = key.secret_der();
    if CURVES.iter().any(|curve| der.windows(curve.len()).any(|part| part == *curve)) {
        format!(
            "its kind is supported, but not the form that it is written in: {CONVERT} converts it"
        )
    } else {
        "it is of a kind that is not supported, or damaged: make a key of the kind ECDSA P-256"
            .to_string()
    }
}

/// Section of a PEM text.
struct Section<'t> {
    label: &'t str,
    line: usize,
    /// Text between the BEGIN and END markers.
    body: &'t str,
}

impl Section<'_> {
    /// Decodes the section with the parser of rustls.
    fn decode<T: PemObject>(&self, label: &str) -> Result<T, String> {
        // Large enough for all, so that no copy of a private key stays in memory that was outgrown.
        let mut plain =
            String::with_capacity(self.body.len() + 2 * (BEGIN.len() + label.len() + 8));
        plain.extend([BEGIN, label, DASHES, "\n"]);
        let begin = plain.len();
        for (line, text) in (self.line..).zip(self.body.split('\n')) {
            if text.contains("\\n") {
                return Err(format!(
                    "line {line}: the whole text is on one line: are the line ends the two \
                     characters `\\n`? `printf '%b' \"$(cat OLD.pem)\" > NEW.pem` makes line \
                     breaks of them"
                ));
            }
            // Skip headers as in RFC 1421.
            if plain.len() == begin && text.contains(':') {
                if text.contains("ENCRYPTED") {
                    return Err(encrypted(self.line));
                }
                continue;
            }
            for character in text.chars().filter(|character| !character.is_whitespace()) {
                if !character.is_ascii_alphanumeric() && !"+/=".contains(character) {
                    return Err(format!(
                        "line {line}: a character that is not base64 stands in the {}: copy the \
                         text again",
                        self.label
                    ));
                }
                plain.push(character);
            }
        }
        plain.extend(["\n-----END ", label, DASHES, "\n"]);
        T::from_pem_slice(plain.as_bytes()).map_err(|_| {
            let last = self.line + self.body.matches('\n').count();
            format!(
                "lines {} to {last}: the base64 of the {} is damaged or not complete: copy the \
                 text again",
                self.line, self.label
            )
        })
    }
}

fn encrypted(line: usize) -> String {
    format!(
        "line {line}: the key is encrypted with a passphrase, and nobody is asked for one: \
         `openssl pkey -in OLD.pem -out NEW.pem` writes it in the clear"
    )
}

/// Returns all sections in their order. Text outside them is ignored.
fn sections(text: &str) -> Result<Vec<Section<'_>>, String> {
    let mut found = Vec::new();
    let mut rest = text;
    while let Some(begin) = next(text, rest)? {
        let at = |place: &str| line_of(text, place);
        let line = at(begin);
        let (label, after) = begin[BEGIN.len()..]
            .split_once(DASHES)
            .filter(|(label, _)| is_label(label))
            .ok_or_else(|| {
                format!(
                    "line {line}: this BEGIN marker does not end with five hyphens: copy the text \
                     again"
                )
            })?;
        let (body, end) = after.split_once(DASHES).ok_or_else(|| {
            format!(
                "line {line}: the {label} that begins here has no end: was the text cut off? Copy \
                 it again"
            )
        })?;
        let is_end = |end: &'_ str| {
            end.strip_prefix("END ")?.strip_prefix(label)?.strip_prefix(DASHES).map(str::len)
        };
        let left = is_end(end).ok_or_else(|| {
            format!(
                "line {}: `-----END {label}-----` is wanted here, for the {label} that begins on \
                 line {line}: copy the text anew",
                at(end)
            )
        })?;
        rest = &text[text.len() - left..];
        found.push(Section { label, line, body });
    }
    Ok(found)
}

/// Returns the text from the next BEGIN marker on. Lines that begin with `#` are comments: a
/// section can be commented out.
fn next<'t>(text: &'t str, rest: &'t str) -> Result<Option<&'t str>, String> {
    let mut at = text.len() - rest.len();
    for line in rest.split_inclusive(['\n', '\r']) {
        let is_comment = line
            .trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}')
            .starts_with('#');
        if !is_comment {
            let begin = line.find(BEGIN);
            if was_marker(&line[..begin.unwrap_or(line.len())]) {
                return Err(format!(
                    "line {}: this is no whole marker, or the one before it is missing: each \
                     BEGIN has its END, with five hyphens on both sides: copy the text again",
                    line_of(text, &text[at..])
                ));
            }
            if let Some(begin) = begin {
                return Ok(Some(&text[at + begin..]));
            }
        }
        at += line.len();
    }
    Ok(None)
}

/// Returns `true` if a text looks like a damaged marker, for example with a dash that an editor
/// made of several hyphens, or with a missing start. Treating it as a comment would silently lose a
/// certificate.
fn was_marker(text: &str) -> bool {
    let is_dash = |c: char| matches!(c, '-' | '\u{2010}'..='\u{2015}' | '\u{2212}');
    ["BEGIN ", "END "].iter().filter_map(|word| text.split_once(word)).any(|(before, after)| {
        let label = after.split(is_dash).next().unwrap_or_default().trim();
        before.trim_end().ends_with(is_dash)
            && (label.ends_with(CERTIFICATE) || label.ends_with(PRIVATE_KEY))
    })
}

/// Returns `true` if a label can be quoted in errors: it is short and in capitals.
fn is_label(text: &str) -> bool {
    text.len() <= 40
        && text.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit() || b" .#".contains(&b))
}

/// Returns the line number at which `rest`, the end of `text`, begins.
fn line_of(text: &str, rest: &str) -> usize {
    text[..text.len() - rest.len()].matches('\n').count() + 1
}

/// Explains what the text contains instead of the expected section, and what to do.
fn what_is_there(text: &str, sections: &[Section<'_>], wanted: &str) -> String {
    let labels: Vec<&str> = sections.iter().map(|section| section.label).collect();
    if text.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}').is_empty() {
        format!("it is empty: PEM text with a {wanted} is wanted")
    } else if labels.is_empty() {
        format!(
            "it is no PEM text: give the text itself, from BEGIN {wanted} on, not the name of a \
             file"
        )
    } else {
        format!("it holds {}, and {wanted} is wanted: were two parts swapped?", labels.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    const ONE: &str = "-----BEGIN CERTIFICATE-----\nAQID\nBAUG\n-----END CERTIFICATE-----\n";
    const TWO: &str = "-----BEGIN CERTIFICATE-----\nBwgJ\n-----END CERTIFICATE-----\n";
    const KEY: &str = "-----BEGIN EC PRIVATE KEY-----\nAQID\n-----END EC PRIVATE KEY-----\n";

    #[track_caller]
    fn refused<T>(result: Result<T, String>, said: &[&str]) {
        let why = result.err().expect("a refusal");
        assert!(said.iter().all(|part| why.contains(part)), "{why}");
        assert!(!why.contains("AQID"), "{why}");
    }

    #[test]
    fn all_certificates_are_read_from_texts_in_common_forms() {
        let both = format!("{ONE}{TWO}");
        for text in [
            both.clone(),
            format!("\u{feff}{}", both.replace('\n', "\r\n")),
            both.replace('\n', "\r"),
            both.replace('\n', " "),
            both.replace('\n', "\n    "),
            both.replace("-\n", "-"),
            both.replace("-\n-", "--"),
            format!("{ONE}\u{feff}{TWO}"),
            format!("Issuer: CN=Z\u{fffd}rich\n -- END OF LIST --\n{ONE}subject=a\n{KEY}\"{TWO}\""),
            both.replace("CERTIFICATE", "X509 CERTIFICATE"),
        ] {
            let found = certificates(&text).unwrap_or_else(|why| panic!("{text:?}: {why}"));
            let found: Vec<&[u8]> =
                found.iter().map(|(_, certificate)| certificate.as_ref()).collect();
            assert_eq!(found, [&[1, 2, 3, 4, 5, 6][..], &[7, 8, 9]], "{text:?}");
        }
        let lines: Vec<usize> =
            certificates(&both).expect("two").iter().map(|(line, _)| *line).collect();
        assert_eq!(lines, [1, 5]);
        let without = format!("{TWO}# {}\n{ONE}", ONE.trim_end().replace('\n', "\n# "));
        assert_eq!(certificates(&without).expect("a comment is none").len(), 2);
    }

    #[test]
    fn damaged_pem_text_is_refused_with_the_line() {
        for (second, line) in [
            ("-----BEGIN CERTIFICATE-----\nAQID\n", "line 5"),
            ("-----BEGIN CERTIFICATE\nAQID\n-----END CERTIFICATE-----\n", "line 5"),
            ("----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n", "line 5"),
            (
                "\u{2014}-BEGIN CERTIFICATE\u{2014}-\nAQID\n\u{2014}-END CERTIFICATE\u{2014}-\n",
                "line 5",
            ),
            ("# -----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n", "line 7"),
            ("-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE----\n", "line 7"),
            ("-----BEGIN CERTIFICATE-----\nAQID\n-----BEGIN CERTIFICATE-----\n", "line 7"),
            ("-----BEGIN CERTIFICATE-----\n> AQID\n-----END CERTIFICATE-----\n", "line 6"),
            ("-----BEGIN CERTIFICATE-----\nAQIDB\n-----END CERTIFICATE-----\n", "lines 5 to 7"),
            (
                "-----BEGIN TRUSTED CERTIFICATE-----\nAQID\n-----END TRUSTED CERTIFICATE-----\n",
                "line 5",
            ),
            ("-----BEGIN PKCS7-----\nAQID\n-----END PKCS7-----\n", "line 5"),
        ] {
            refused(certificates(&format!("{ONE}{second}")), &[line]);
        }
        let one_line = format!("{ONE}{KEY}").replace('\n', "\\n");
        refused(certificates(&one_line), &["line 1", "one line", "`\\n`"]);
        refused(private_key(&one_line), &["line 1", "one line", "`\\n`"]);
    }

    #[test]
    fn encrypted_keys_are_refused_in_both_formats() {
        let new = KEY.replace("EC ", "ENCRYPTED ");
        let old = KEY.replace("AQID", "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAQID");
        for text in [new, old.replace('\n', "\r\n"), old] {
            refused(private_key(&text), &["line 1", "passphrase", "openssl pkey"]);
        }
    }

    #[test]
    fn unsupported_key_formats_are_refused_with_a_conversion_command() {
        let secret = [7; 32];
        // PKCS#8 without the public key, as Java writes it.
        let java = [
            &[0x30, 0x41, 2, 1, 0, 0x30, 0x13, 6, 7, 0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1][..],
            &[6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7, 4, 0x27, 0x30, 0x25, 2, 1, 1, 4, 0x20],
            &secret,
        ];
        assert!(unusable(&PrivateKeyDer::Pkcs8(java.concat().into())).contains("openssl ec"));
        assert!(unusable(&PrivateKeyDer::Pkcs8(vec![0x30, 0].into())).contains("make a key"));
    }
}
