//! The forms in which shells, logs and common programs print a secret. None has a line end.

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE, Engine as _};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use super::SHORTEST;

/// Base64 is masked in pieces of this length that overlap, because programs break its lines.
const PIECE: usize = 8;

/// A secret that is longer is a file. Nobody puts that into a URL or prints it as one number.
const WORD_MAX: usize = 1024;

/// The characters before which `printf %q` writes a backslash.
const SPECIAL_IN_SHELLS: &str = " !\"$&'()*,;<>?[\\]^`{|}";

/// All but the unreserved characters of RFC 3986 §2.3.
const RESERVED_IN_URLS: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// A field of a JSON secret is a secret by itself if its name has one of these.
const SECRET_FIELDS: [&str; 4] = ["pass", "secret", "token", "key"];

pub(super) fn of(secret: &str) -> Vec<String> {
    let mut forms = of_text(secret);
    let mut fields = Vec::new();
    if let Ok(value) = serde_json::from_str::<Value>(secret) {
        add_secret_fields(&value, &mut fields);
    }
    forms.extend(fields.iter().flat_map(|it| of_text(it)));
    forms
}

fn add_secret_fields(value: &Value, found: &mut Vec<String>) {
    for (name, field) in value.as_object().into_iter().flatten() {
        let name = name.to_ascii_lowercase();
        let is_secret = SECRET_FIELDS.iter().any(|word| name.contains(word));
        match field.as_str() {
            Some(text) if is_secret && text.len() >= SHORTEST => found.push(text.to_owned()),
            _ => add_secret_fields(field, found),
        }
    }
}

fn of_text(secret: &str) -> Vec<String> {
    let word = secret.trim();
    let shortest = word.len().clamp(1, SHORTEST);
    let lines = secret.split(['\n', '\r']).map(str::trim);
    // All keys and certificates begin and end alike.
    let is_frame = |line: &str| {
        line != word
            && ["-----BEGIN ", "-----END "]
                .iter()
                .any(|it| line.starts_with(it))
    };
    let lines = lines.filter(|line| line.len() >= shortest && !is_frame(line));
    let mut forms = Vec::from_iter(lines.flat_map(quoted));
    if word.len() >= SHORTEST {
        forms.push(in_json(secret));
        forms.extend(in_base64(secret));
    }
    if (SHORTEST..=WORD_MAX).contains(&word.len()) {
        forms.extend(encoded(word));
    }
    forms
}

/// A line as it is, and between the quotes of shells, YAML, SQL, Python, JSON and XML.
fn quoted(line: &str) -> Vec<String> {
    let json = in_json(line);
    let xml = line
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;");
    let xml_attribute = xml.replace('"', "&quot;");
    vec![
        line.to_owned(),
        line.replace('\'', r"'\''"),
        line.replace('\'', r#"'"'"'"#),
        line.replace('\'', "''"),
        with_backslashes(line, SPECIAL_IN_SHELLS),
        with_backslashes(line, "\"$\\`"),
        with_backslashes(line, "'\\"),
        json.replace('/', r"\/"),
        with_unicode_escapes(&json, |letter| !letter.is_ascii()),
        with_unicode_escapes(&json, |letter| "<>&".contains(letter)),
        json,
        xml_attribute.replace('\'', "&#39;"),
        xml_attribute.replace('\'', "&apos;"),
        xml_attribute,
        xml,
    ]
}

fn in_json(text: &str) -> String {
    let json = Value::from(text).to_string();
    let inner = json.get(1..json.len().saturating_sub(1));
    inner.unwrap_or(&json).to_owned()
}

fn with_backslashes(text: &str, special: &str) -> String {
    let mut escaped = String::new();
    for letter in text.chars() {
        if special.contains(letter) {
            escaped.push('\\');
        }
        escaped.push(letter);
    }
    escaped
}

fn with_unicode_escapes(text: &str, is_escaped: fn(char) -> bool) -> String {
    let mut escaped = String::new();
    for letter in text.chars() {
        if is_escaped(letter) {
            let mut units = [0; 2];
            let units = letter.encode_utf16(&mut units);
            escaped.extend(units.iter().map(|unit| format!("\\u{unit:04x}")));
        } else {
            escaped.push(letter);
        }
    }
    escaped
}

/// In URLs and forms, and as hexadecimal digits.
fn encoded(word: &str) -> Vec<String> {
    let url = utf8_percent_encode(word, RESERVED_IN_URLS).to_string();
    let hex = hex::encode(word);
    vec![
        url.replace("%20", "+"),
        url.replace("%2F", "/"),
        url,
        hex.to_ascii_uppercase(),
        hex,
    ]
}

/// Its Base64, wherever it stands in a longer text.
fn in_base64(secret: &str) -> Vec<String> {
    let mut forms = Vec::new();
    for alphabet in [&BASE64_STANDARD, &BASE64_URL_SAFE] {
        // The pieces leave out the last bytes, and a short secret has no whole piece.
        if secret.len() <= WORD_MAX {
            forms.push(alphabet.encode(secret));
            forms.push(alphabet.encode(format!("{secret}\n")));
        }
        for skipped in 0..3 {
            let rest = secret.as_bytes().get(skipped..).unwrap_or_default();
            let encoded = alphabet.encode(rest.get(..rest.len() / 3 * 3).unwrap_or_default());
            let starts = (0..encoded.len()).step_by(4);
            let pieces = starts.filter_map(|at| encoded.get(at..at + PIECE));
            forms.extend(pieces.map(str::to_owned));
        }
    }
    forms
}
