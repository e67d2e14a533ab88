//! The page that lists a folder of a medium, for people and for `wget -r`. Names are escaped.

use std::fmt::Write as _;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// All but slashes and the unreserved characters of RFC 3986 §2.3.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b'/');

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
    utf8_percent_encode(path, ENCODED).to_string()
}

/// Text between HTML tags.
fn escaped(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
}
