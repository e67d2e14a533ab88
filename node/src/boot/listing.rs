//! The page that lists a folder of a medium, for people and for `wget -r`. Names are escaped.

use std::fmt::Write as _;

/// The page for the folder at `path`. Names of folders end in a slash.
pub(super) fn page(path: &str, names: impl IntoIterator<Item = String>) -> String {
    let path = escaped(path);
    let mut page = format!(
        "<!DOCTYPE html>\n<title>Index of /{path}</title>\n<h1>Index of /{path}</h1>\n<pre>\n"
    );
    for name in names {
        let _ = writeln!(
            page,
            "<a href=\"{}\">{}</a>",
            encoded(&name),
            escaped(&name)
        );
    }
    page + "</pre>\n"
}

/// A path as part of a URL (RFC 3986 §2.1). Colons are encoded too, so that no name is taken for a scheme.
pub(super) fn encoded(path: &str) -> String {
    let mut encoded = String::with_capacity(path.len());
    for byte in path.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~/".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            let _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

/// Text between HTML tags.
fn escaped(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
}
