//! JSON as people write it: with comments, and with a comma after the last item.

/// The same text as JSON has it: what is more than that becomes spaces, so that all stays on its line.
pub fn strict(text: &str) -> String {
    let mut octets = text.as_bytes().to_vec();
    let mut at = 0;
    let mut comma = None;
    while let Some(rest) = octets.get(at..).filter(|rest| !rest.is_empty()) {
        let length = match rest {
            [b'"', after @ ..] => {
                comma = None;
                1 + text_length(after)
            }
            [b'/', b'/', ..] | [b'#', ..] => {
                let length = rest.iter().position(|octet| b"\r\n".contains(octet));
                blank(&mut octets, at, length)
            }
            [b'/', b'*', after @ ..] => {
                let length = after.windows(2).position(|octets| octets == b"*/");
                blank(&mut octets, at, length.map(|length| length + 4))
            }
            [b',', ..] => {
                comma = Some(at);
                1
            }
            [b']' | b'}', ..] => {
                if let Some(comma) = comma.take() {
                    blank(&mut octets, comma, Some(1));
                }
                1
            }
            [octet, ..] => {
                if !octet.is_ascii_whitespace() {
                    comma = None;
                }
                1
            }
            [] => 1,
        };
        at += length;
    }
    // Nothing but whole characters was taken out.
    String::from_utf8(octets).unwrap_or_else(|_| text.to_owned())
}

/// Octets up to the quote that ends a text, with it.
fn text_length(text: &[u8]) -> usize {
    let mut escaped = false;
    let end = text.iter().position(|octet| {
        let ends = *octet == b'"' && !escaped;
        escaped = *octet == b'\\' && !escaped;
        ends
    });
    end.map_or(text.len(), |end| end + 1)
}

/// Takes out so many octets, or all that follow, but no line end; how many these were.
fn blank(octets: &mut [u8], from: usize, length: Option<usize>) -> usize {
    let rest = octets.get_mut(from..).unwrap_or_default();
    let length = length.unwrap_or(rest.len()).min(rest.len());
    for octet in rest.iter_mut().take(length) {
        if !b"\r\n".contains(octet) {
            *octet = b' ';
        }
    }
    length
}
