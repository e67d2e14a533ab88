//! Takes secrets out of what a script prints. The agent does so for those that it was given, and a node for all others.
//!
//! A secret is also found with escape sequences inside it, as `grep --color` prints it: readers would see it whole.

mod forms;

use std::collections::BTreeSet;
use std::ops::Range;

use aho_corasick::AhoCorasick;

use crate::escapes::{self, EscapeAudience};

/// What is shown in place of a secret.
pub const HIDDEN: &str = "<secure>";

/// Shorter texts would match all over a log.
pub const SHORTEST: usize = 4;

/// Usual words and the keys of YAML files are shorter.
const BEYOND_CHANCE: usize = 12;

/// A longer line is passed on before its end has come.
pub const LINE_MAX: usize = 64 << 10;

/// The most bytes of escape sequences that are held back with the beginning of a secret in such a line.
const ESCAPES_MAX: usize = 4 * LINE_MAX;

/// Finds secrets, in the forms in which they get printed by accident.
#[derive(Default)]
pub struct Mask {
    finder: Option<AhoCorasick>,
    /// The beginning of a line. A secret may go on in the next write.
    held: Vec<u8>,
}

impl Mask {
    /// One that hides these secrets.
    pub fn of<T: AsRef<str>>(secrets: impl IntoIterator<Item = T>) -> Self {
        let mut mask = Self::default();
        mask.hide(secrets);
        mask
    }

    /// Hides these secrets from now on, and no others.
    pub fn hide<T: AsRef<str>>(&mut self, secrets: impl IntoIterator<Item = T>) {
        let patterns =
            BTreeSet::from_iter(secrets.into_iter().flat_map(|it| forms::of(it.as_ref())));
        self.finder = AhoCorasick::new(&patterns)
            .ok()
            .filter(|_| !patterns.is_empty());
    }

    /// Whether a text has a secret.
    pub fn finds(&self, text: &str) -> bool {
        !self.places(text.as_bytes()).is_empty()
    }

    /// Whether a text has so much of a secret that it cannot be chance. A password such as `admin` is in many texts.
    pub fn finds_surely(&self, text: &str) -> bool {
        let places = self.places(text.as_bytes());
        let mut secrets = places
            .into_iter()
            .filter_map(|place| text.as_bytes().get(place));
        secrets.any(|secret| EscapeAudience::Terminal.shown(secret).count() >= BEYOND_CHANCE)
    }

    /// Where secrets are, with the escape sequences inside them.
    fn places(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let Some(finder) = &self.finder else {
            return Vec::new();
        };
        let find = |text: &[u8]| {
            merged(
                finder
                    .find_overlapping_iter(text)
                    .map(|found| found.range()),
            )
        };
        let mut places = find(bytes);
        for reader in [EscapeAudience::Terminal, EscapeAudience::Log] {
            let text = reader.text(bytes);
            if text.len() == bytes.len() {
                break;
            }
            let positions = Vec::from_iter(reader.shown(bytes));
            places.extend(find(&text).into_iter().filter_map(|place| {
                let positions = positions.get(place)?;
                Some(*positions.first()?..positions.last()? + 1)
            }));
        }
        places.sort_by_key(|place| place.end);
        merged(places)
    }

    /// The changes of colour inside a secret. They are kept, because they also hold for the text after it.
    fn styles_in(&self, place: &[u8]) -> Vec<u8> {
        let styles = escapes::styles(place).filter_map(|style| place.get(style));
        let is_secret = |style: &[u8]| {
            self.finder
                .as_ref()
                .is_some_and(|finder| finder.is_match(style))
        };
        styles
            .filter(|style| !is_secret(style))
            .flatten()
            .copied()
            .collect()
    }

    /// The bytes with [`HIDDEN`] for each secret.
    pub fn whole(&self, bytes: &[u8]) -> Vec<u8> {
        let (mut masked, mut from) = (Vec::new(), 0);
        for place in self.places(bytes) {
            masked.extend(bytes.get(from..place.start).unwrap_or_default());
            masked.extend(HIDDEN.as_bytes());
            from = place.end;
            masked.extend(self.styles_in(bytes.get(place).unwrap_or_default()));
        }
        masked.extend(bytes.get(from..).unwrap_or_default());
        masked
    }

    /// As [`Mask::whole`], for a text.
    pub fn text(&self, text: &str) -> String {
        String::from_utf8_lossy(&self.whole(text.as_bytes())).into_owned()
    }

    /// Masks without moving a byte, because agents and readers count the bytes of a log. What is left of the place of a
    /// secret is filled with zeros, which readers are not shown.
    pub fn cover(&self, bytes: &mut [u8]) {
        for place in self.places(bytes) {
            let place = bytes.get_mut(place).unwrap_or_default();
            let styles = self.styles_in(place);
            // They are a part of the place, so they fit.
            let (place, end) = place.split_at_mut(place.len() - styles.len());
            end.copy_from_slice(&styles);
            match place.split_at_mut_checked(HIDDEN.len()) {
                Some((word, rest)) => {
                    word.copy_from_slice(HIDDEN.as_bytes());
                    rest.fill(0);
                }
                None => place.fill(b'*'),
            }
        }
    }

    /// How many bytes at the end may be the beginning of a secret that was cut in two.
    pub fn in_doubt_at_end(&self, bytes: &[u8]) -> usize {
        let line = bytes.rsplit(is_line_end).next().unwrap_or_default();
        let shown = Vec::from_iter(EscapeAudience::Terminal.shown(line));
        let start = match shown.len().checked_sub(self.longest()) {
            Some(first) => shown.get(first).copied().unwrap_or(line.len()),
            None => 0,
        };
        line.len() - start
    }

    /// How many bytes at the start may be the rest of a secret that was cut in two.
    pub fn in_doubt_at_start(&self, bytes: &[u8]) -> usize {
        let Some(last) = self.longest().checked_sub(1) else {
            return 0;
        };
        let line = bytes.split(is_line_end).next().unwrap_or_default();
        let skipped = escapes::cut_off_length(line);
        let mut shown = EscapeAudience::Terminal.shown(line.get(skipped..).unwrap_or_default());
        shown.nth(last).map_or(line.len(), |at| skipped + at + 1)
    }

    fn longest(&self) -> usize {
        self.finder.as_ref().map_or(0, AhoCorasick::max_pattern_len)
    }

    /// As much of all that has come as can be passed on now.
    pub fn add(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.held.extend(bytes);
        let mut end = self
            .held
            .iter()
            .rposition(is_line_end)
            .map_or(0, |at| at + 1);
        if self.held.len() - end > LINE_MAX {
            let in_doubt = self.in_doubt_at_end(&self.held);
            end = self.held.len() - in_doubt.min(self.longest() + ESCAPES_MAX);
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

    /// What [`Mask::add`] has held back.
    pub fn finish(&mut self) -> Vec<u8> {
        let rest = std::mem::take(&mut self.held);
        self.whole(&rest)
    }
}

fn is_line_end(byte: &u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

/// Places that overlap or touch count as one. They must come in the order of their ends.
fn merged(found: impl IntoIterator<Item = Range<usize>>) -> Vec<Range<usize>> {
    let mut places = Vec::<Range<usize>>::new();
    for Range { mut start, end } in found {
        while let Some(last) = places.pop_if(|last| last.end >= start) {
            start = start.min(last.start);
        }
        places.push(start..end);
    }
    places
}
