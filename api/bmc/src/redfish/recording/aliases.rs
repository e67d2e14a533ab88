//! Replaces serials and addresses inside of paths, ids and names. Equal texts get the same alias, so links still work.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use regex::{Captures, Regex};
use serde_json::{Map, Value};

use crate::BmcTarget;

/// Ends of the lower-case names of properties that identify a machine or a part.
const IDENTIFYING: &str =
    "serial serialnumber sku tag uuid guid hostname fqdn servername address nodeid identification";

/// A shorter identifier would be found in many other words.
const LENGTH_MIN: usize = 4;

/// A UUID, a MAC or a WWN, an IPv6 address, an IPv4 address, and a long hexadecimal number.
const ADDRESSES: [&str; 5] = [
    r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}",
    r"[0-9a-f]{2}(?:(?:[:_-]|%3a)[0-9a-f]{2}){5,}",
    r"[0-9a-f]{4}(?::[0-9a-f]{0,4}){2,7}",
    r"[0-9]{1,3}(?:\.[0-9]{1,3}){3,}",
    r"[0-9a-f]{12,}",
];

/// What may be the serial of a part that was not read, if it has a digit.
const SERIAL: &str = "[0-9A-Z]{7,}";

pub struct Aliases {
    known: Regex,
    addresses: Regex,
    serials: Regex,
    numbers: Numbers,
}

/// The number of each text that was replaced.
#[derive(Default)]
struct Numbers(BTreeMap<String, usize>);

impl Numbers {
    fn replace(&mut self, text: &str, pattern: &Regex, applies: fn(&str) -> bool) -> String {
        let alias = |found: &Captures<'_>| {
            if !applies(&found[0]) {
                return found[0].to_owned();
            }
            let next = self.0.len() + 1;
            format!(
                "hidden{}x",
                self.0.entry(found[0].to_lowercase()).or_insert(next)
            )
        };
        pattern.replace_all(text, alias).into_owned()
    }
}

fn has_digit(text: &str) -> bool {
    text.contains(|character: char| character.is_ascii_digit())
}

/// Plain words such as `None` or `Chassis` are placeholders, and Redfish needs them elsewhere.
fn is_distinctive(text: &str) -> bool {
    let is_word = text.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_code = text.len() > LENGTH_MIN && text.bytes().all(|byte| byte.is_ascii_uppercase());
    text.len() >= LENGTH_MIN && (!is_word || is_code)
}

fn collect<'a>(key: &str, value: &'a Value, found: &mut BTreeSet<&'a str>) {
    match value {
        Value::Object(object) => object
            .iter()
            .for_each(|(key, value)| collect(key, value, found)),
        Value::Array(list) => list.iter().for_each(|item| collect(key, item, found)),
        Value::String(text) if is_distinctive(text.trim()) => {
            let key = key.to_ascii_lowercase();
            if IDENTIFYING.split(' ').any(|end| key.ends_with(end)) {
                found.insert(text.trim());
            }
        }
        _ => {}
    }
}

impl Aliases {
    /// None if the BMC reports more identifiers than can be searched for.
    pub fn new(bodies: &Map<String, Value>, target: &BmcTarget) -> Option<Self> {
        let mut known =
            BTreeSet::from([target.host.as_str(), &target.user, target.credentials().1]);
        known.retain(|text| is_distinctive(text));
        bodies
            .values()
            .for_each(|body| collect("", body, &mut known));
        let mut patterns = Vec::from_iter(known.into_iter().map(regex::escape));
        patterns.sort_by_key(|pattern| Reverse(pattern.len()));
        // No version looks like a UUID or a MAC.
        patterns.extend(ADDRESSES.into_iter().take(2).map(str::to_owned));
        let any_case = |pattern: String| Regex::new(&format!("(?i){pattern}")).ok();
        Some(Self {
            known: any_case(patterns.join("|"))?,
            addresses: any_case(ADDRESSES.join("|"))?,
            serials: Regex::new(SERIAL).ok()?,
            numbers: Numbers::default(),
        })
    }

    /// Hides the login, and the identifiers that the BMC has reported anywhere.
    pub fn hide_known(&mut self, text: &str) -> String {
        self.numbers.replace(text, &self.known, |_| true)
    }

    /// Also hides what only looks like an identifier.
    pub fn hide_all(&mut self, text: &str) -> String {
        let text = self.hide_known(text);
        let text = self.numbers.replace(&text, &self.addresses, |_| true);
        self.numbers.replace(&text, &self.serials, has_digit)
    }
}
