//! Takes secrets out of what a script prints: each line of a secret, and its base64 wherever it stands in a longer text.

use std::ops::Range;

use aho_corasick::AhoCorasick;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use muster_model::HIDDEN;

/// Shorter lines of a secret with several lines would match all over a log.
const SHORTEST: usize = 4;

/// Base64 is masked in pieces of this length that overlap, because programs break its lines.
const PIECE: usize = 8;

/// A longer line is passed on before its end has come.
const LINE_MAX: usize = 64 << 10;

#[derive(Default)]
pub struct Mask {
    finder: Option<AhoCorasick>,
    /// The beginning of a line. A secret may go on in the next write.
    held: Vec<u8>,
}

impl Mask {
    pub fn hide<'a>(&mut self, secrets: impl Iterator<Item = &'a String>) {
        let patterns = Vec::from_iter(secrets.flat_map(|it| patterns(it)));
        self.finder = AhoCorasick::new(&patterns)
            .ok()
            .filter(|_| !patterns.is_empty());
    }

    pub fn finds(&self, text: &str) -> bool {
        self.finder.as_ref().is_some_and(|it| it.is_match(text))
    }

    /// Where secrets are. Those that overlap or touch count as one.
    fn places(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let mut places = Vec::<Range<usize>>::new();
        for found in self
            .finder
            .iter()
            .flat_map(|it| it.find_overlapping_iter(bytes))
        {
            let mut start = found.start();
            while let Some(last) = places.pop_if(|last| last.end >= start) {
                start = start.min(last.start);
            }
            places.push(start..found.end());
        }
        places
    }

    pub fn whole(&self, bytes: &[u8]) -> Vec<u8> {
        let (mut masked, mut from) = (Vec::new(), 0);
        for place in self.places(bytes) {
            masked.extend(bytes.get(from..place.start).unwrap_or_default());
            masked.extend(HIDDEN.as_bytes());
            from = place.end;
        }
        masked.extend(bytes.get(from..).unwrap_or_default());
        masked
    }

    /// As much of all that has come as can be passed on now.
    pub fn add(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.held.extend(bytes);
        let mut end = self
            .held
            .iter()
            .rposition(|it| b"\n\r".contains(it))
            .map_or(0, |at| at + 1);
        if self.held.len() - end > LINE_MAX {
            end = end.max(
                self.held
                    .len()
                    .saturating_sub(self.finder.as_ref().map_or(0, AhoCorasick::max_pattern_len)),
            );
            // A line that is one endless secret is not held for ever.
            let across = self
                .places(&self.held)
                .into_iter()
                .find(|it| it.end > end && it.len() <= 2 * LINE_MAX);
            end = across.map_or(end, |it| it.start.min(end));
        }
        let rest = self.held.split_off(end);
        let ready = std::mem::replace(&mut self.held, rest);
        self.whole(&ready)
    }

    pub fn finish(&mut self) -> Vec<u8> {
        let rest = std::mem::take(&mut self.held);
        self.whole(&rest)
    }
}

fn patterns(secret: &str) -> Vec<String> {
    let lines = secret
        .split(['\n', '\r'])
        .map(str::trim)
        .filter(|it| it.len() >= SHORTEST.min(secret.trim().len()).max(1));
    // `set -x` and the filter `shell` write a quote as '\''.
    let mut patterns =
        Vec::from_iter(lines.flat_map(|it| [it.to_owned(), it.replace('\'', r"'\''")]));
    let json = serde_json::to_string(secret).unwrap_or_default();
    patterns.extend(
        json.get(1..json.len().saturating_sub(1))
            .filter(|it| it.len() >= SHORTEST)
            .map(str::to_owned),
    );
    // A short secret has no whole piece.
    if (SHORTEST..PIECE).contains(&secret.len()) {
        patterns.extend(
            [secret.to_owned(), format!("{secret}\n")].map(|it| BASE64_STANDARD.encode(it)),
        );
    }
    for skipped in 0..3 {
        let rest = secret.as_bytes().get(skipped..).unwrap_or_default();
        let encoded = BASE64_STANDARD.encode(rest.get(..rest.len() / 3 * 3).unwrap_or_default());
        let pieces = (0..encoded.len())
            .step_by(4)
            .filter_map(|at| encoded.get(at..at + PIECE));
        patterns.extend(pieces.map(str::to_owned));
    }
    patterns
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(secret: &str, writes: &[&[u8]]) -> String {
        let mut mask = Mask::default();
        mask.hide([secret.to_owned()].iter());
        let mut all = Vec::from_iter(writes.iter().flat_map(|it| mask.add(it)));
        all.extend(mask.finish());
        String::from_utf8(all).unwrap()
    }

    #[test]
    fn a_secret_is_masked_wherever_a_write_ends() {
        for before in [0, LINE_MAX + 1] {
            let text = format!("{} seven-green-herons b", "a".repeat(before));
            for cut in before..text.len() {
                let (first, rest) = text.as_bytes().split_at(cut);
                assert!(
                    masked("seven-green-herons", &[first, rest])
                        == text.replace("seven-green-herons", HIDDEN),
                    "{cut}"
                );
            }
        }
    }

    #[test]
    fn wrapped_base64_and_json_of_a_secret_are_masked() {
        let secret = String::from_iter((0..114).map(|it| char::from(b'!' + it % 90)));
        let encoded = BASE64_STANDARD.encode(&secret);
        let wrapped = format!("{}\n{}\n", &encoded[..76], &encoded[76..]);
        assert_eq!(
            masked(&secret, &[wrapped.as_bytes()]),
            "<secure>\n<secure>\n"
        );
        assert_eq!(masked("a\"b\\c", &[br#""a\"b\\c""#]), "\"<secure>\"");
    }

    #[test]
    fn lines_and_base64_of_a_secret_are_masked() {
        assert_eq!(
            masked("first line\nsecond line\n", &[b"  second line\r\n"]),
            "  <secure>\r\n"
        );
        assert_eq!(masked("pin5", &[b"cGluNQ== cGluNQo="]), "<secure> <secure>");
        for before in ["", "a", "ab", "user:"] {
            let encoded = BASE64_STANDARD.encode(format!("{before}seven-green-herons\n"));
            let left = masked("seven-green-herons", &[encoded.as_bytes()]).replace(HIDDEN, "");
            assert!(left.len() <= before.len() * 2 + 8, "{left}");
        }
    }
}
