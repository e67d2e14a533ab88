//! Turns the values of options into bytes, by the types that a source gives them.

use muster_input::options;

use super::clients::{Clients, PARTS_MAX};
use super::comparisons::NoCondition;
use crate::Import;
use crate::report::{Field, FindingKind, SourcePlace};

/// Options whose encoding stands for that of a type: a flag, and a list of domains.
const IP_FORWARDING: u8 = 19;
const DOMAIN_SEARCH: u8 = 119;

/// The type of a value, or of a field of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    Address,
    Text,
    /// Text in quotes, or else hexadecimal.
    Bytes,
    Bool,
    /// With so many bytes.
    Number(usize),
    Domains,
}

/// A field of a value, as it is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    Word(String),
    Quoted(Vec<u8>),
}

impl Item {
    pub fn text(&self) -> String {
        match self {
            Self::Word(word) => word.clone(),
            Self::Quoted(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        }
    }
}

/// Reads `1:a:FF`, `01 0a ff` or `0x010aff`.
pub fn bytes(text: &str) -> Option<Vec<u8>> {
    let text = text
        .trim()
        .trim_start_matches("0x")
        .trim_start_matches("0X");
    if !text.contains([':', ' ', '-']) {
        return hex::decode(format!("{}{text}", "0".repeat(text.len() % 2))).ok();
    }
    text.split([':', ' ', '-'])
        .map(|it| u8::from_str_radix(it, 16).ok())
        .collect()
}

/// A number that fits into so many bytes, with or without a sign.
pub fn number(text: &str, width: usize) -> Option<Vec<u8>> {
    let number = text
        .strip_prefix("0x")
        .map_or_else(|| text.parse().ok(), |it| i64::from_str_radix(it, 16).ok())?;
    let range = -(1 << (8 * width - 1))..1 << (8 * width);
    range
        .contains(&number)
        .then(|| number.to_be_bytes().split_at(8 - width).1.to_vec())
}

/// The sub-options of an option.
pub fn encapsulated<'a>(parts: impl Iterator<Item = (u8, &'a Vec<u8>)>) -> Vec<u8> {
    parts
        .flat_map(|(code, value)| {
            value
                .chunks(255)
                .flat_map(move |it| [&[code, it.len() as u8], it].concat())
        })
        .collect()
}

impl Import<'_> {
    /// The bytes of a value. `types` repeat; without any, the option has its usual type. If the value does not fit, the
    /// report says so.
    pub fn option_value(
        &mut self,
        code: u8,
        types: &[Type],
        items: &[Item],
        place: &SourcePlace,
        subject: &str,
    ) -> Option<Vec<u8>> {
        let types = match (types, items) {
            ([], _) if options::has_addresses(code) => &[Type::Address],
            ([], _) if options::has_text(code) => &[Type::Text],
            ([], [Item::Quoted(_)]) if code != DOMAIN_SEARCH => &[Type::Text],
            _ => types,
        };
        let joined = || Vec::from_iter(items.iter().map(Item::text)).join(", ");
        let value = match types {
            [] => options::encode(code, &joined()).ok(),
            [Type::Domains] => options::encode(DOMAIN_SEARCH, &joined().replace(' ', ",")).ok(),
            [Type::Text | Type::Bytes] if items.len() > 1 => None,
            // The lookup reports each name that has no address.
            [Type::Address] if !items.is_empty() => {
                let all = Vec::from_iter(
                    items
                        .iter()
                        .flat_map(|item| self.address_bytes(item, place)),
                );
                return (!all.is_empty()).then_some(all);
            }
            _ => self.record_bytes(types, items, place),
        };
        if value.is_none() {
            let text = "The value does not fit the type of the option, and is left out. A separator may be missing, or Muster needs it in hexadecimal.";
            self.report.note(
                FindingKind::LeftOut,
                &[Field::Option(code)],
                place,
                subject,
                text,
            );
        }
        value
    }

    /// All addresses that an item stands for.
    fn address_bytes(&mut self, item: &Item, place: &SourcePlace) -> Vec<u8> {
        let found = self
            .lookup
            .addresses(item.text().trim(), place, &mut self.report);
        found.iter().flat_map(|address| address.octets()).collect()
    }

    /// The fields of a record, or of a list of records.
    fn record_bytes(
        &mut self,
        types: &[Type],
        items: &[Item],
        place: &SourcePlace,
    ) -> Option<Vec<u8>> {
        let mut value = Vec::new();
        for (item, of) in items.iter().zip(types.iter().cycle()) {
            let field = match (of, item) {
                (Type::Address, _) => {
                    Some(self.address_bytes(item, place)).filter(|it| it.len() == 4)
                }
                (Type::Text | Type::Bytes, Item::Quoted(bytes)) => Some(bytes.clone()),
                (Type::Text, Item::Word(word)) => Some(word.clone().into_bytes()),
                (Type::Bytes, Item::Word(word)) => bytes(word),
                (Type::Bool, _) => options::encode(IP_FORWARDING, &item.text().to_lowercase()).ok(),
                (Type::Number(width), _) => number(item.text().trim(), *width),
                (Type::Domains, _) => options::encode(DOMAIN_SEARCH, &item.text()).ok(),
            };
            value.extend(field?);
        }
        Some(value)
    }

    /// The clients that meet a condition. If Muster cannot tell them, it is nobody, and the report says so.
    pub fn clients_or_nobody(
        &mut self,
        clients: Result<Clients, NoCondition>,
        place: &SourcePlace,
        subject: &str,
    ) -> Clients {
        match clients {
            Ok(clients) if clients.parts() <= PARTS_MAX => {
                if subject.contains(" ~~ ") {
                    self.report.differs(
                        place,
                        subject,
                        "In Muster the letter case must match too.",
                    );
                }
                return clients;
            }
            Err(NoCondition::Wrong) => {
                let text =
                    "This compares values that are never equal. No client meets it, as before.";
                self.report.check(place, subject, text);
                self.report.used(place);
            }
            Ok(_) | Err(NoCondition::Unknown) => {
                let text = "No class of Muster can say this condition, so no client meets it.";
                self.report.left_out(place, subject, text);
            }
        }
        Clients::NOBODY
    }

    /// Whether a site can set an option in Muster. If not, the report says so.
    pub fn may_set(&mut self, code: u8, place: &SourcePlace, subject: &str) -> bool {
        let may = options::code_of(&code.to_string()).is_ok();
        if !may {
            let text = "Muster sets this option itself. Clients renew after half of the lease, and get the options that they ask for.";
            self.report.note(
                FindingKind::LeftOut,
                &[Field::Option(code)],
                place,
                subject,
                text,
            );
        }
        may
    }
}
