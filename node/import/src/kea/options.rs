//! `option-def` and `option-data`.

use std::collections::BTreeMap;

use super::fields;
use crate::Import;
use crate::dhcp::values::{self, Item, Type};
use crate::dhcp::{ForcedOption, ScopeKey, VENDOR_OPTIONS, Values};
use crate::record::SourceObject;
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};

const USUAL_SPACE: &str = "dhcp4";
const VENDOR_SPACE: &str = "vendor-encapsulated-options-space";

/// The names that Kea does not share with ISC dhcpd.
const OWN_NAMES: [(&str, u8); 12] = [
    ("name-servers", 5),
    ("nwip-domain-name", 62),
    ("nisplus-domain-name", 64),
    ("client-system", 93),
    ("client-ndi", 94),
    ("uuid-guid", 97),
    ("v4-captive-portal", 114),
    ("classless-static-route", 121),
    ("vivco-suboptions", 124),
    ("vivso-suboptions", 125),
    ("sip-ua-cs-domains", 141),
    ("v4-access-domain", 213),
];

/// The code of a standard option.
pub fn code_of(name: &str) -> Option<u8> {
    let own = OWN_NAMES.iter().find(|(own, _)| *own == name);
    own.map(|(_, code)| *code)
        .or_else(|| muster_input::options::number_of(name))
}

/// The types of an option that Kea defines itself. They are empty where Muster reads the value as Kea does.
fn standard_types(code: u8) -> Option<&'static [Type]> {
    Some(match code {
        78 => &[Type::Bool, Type::Address],
        79 => &[Type::Bool, Type::Text],
        88 | 137 | 141 | 213 => &[Type::Domains],
        93 => &[Type::Number(2)],
        112 => &[Type::Address],
        1..=42
        | 44..=62
        | 64..=76
        | 85..=87
        | 89
        | 98
        | 100
        | 101
        | 108
        | 113
        | 114
        | 116..=119
        | 121
        | 124
        | 125
        | 136
        | 138 => &[],
        _ => return None,
    })
}

/// An option that the site has defined.
#[derive(Clone)]
pub struct Definition {
    name: String,
    space: String,
    code: u8,
    types: Vec<Type>,
    /// The space of its sub-options.
    holds: Option<String>,
}

pub fn definitions(owner: &mut SourceObject, report: &mut MigrationReport) -> Vec<Definition> {
    let mut all = Vec::new();
    for mut record in owner.children("option-def", report) {
        // Without a code it stays unmarked, and is reported.
        let Some(code) = record.parsed("code") else {
            continue;
        };
        let kind = record.text("type").filter(|kind| kind != "record");
        let of_record = record.text("record-types");
        let words = kind.or(of_record).unwrap_or_default();
        all.push(Definition {
            name: record.text("name").unwrap_or_default(),
            space: space_of(&mut record),
            code,
            types: words.split(',').filter_map(type_named).collect(),
            holds: record.text("encapsulate"),
        });
        // The number of values in the data says as much.
        record.flag("array");
        report.used(&record.place);
        fields::finish(record, report);
    }
    all
}

fn space_of(record: &mut SourceObject) -> String {
    record
        .text("space")
        .unwrap_or_else(|| USUAL_SPACE.to_owned())
}

fn type_named(word: &str) -> Option<Type> {
    match word.trim() {
        "" | "empty" => None,
        "ipv4-address" => Some(Type::Address),
        "string" => Some(Type::Text),
        "boolean" => Some(Type::Bool),
        "fqdn" => Some(Type::Domains),
        "int8" | "uint8" => Some(Type::Number(1)),
        "int16" | "uint16" => Some(Type::Number(2)),
        "int32" | "uint32" => Some(Type::Number(4)),
        _ => Some(Type::Bytes),
    }
}

/// An item of `option-data`.
struct KeaOptionData {
    place: SourcePlace,
    subject: String,
    space: String,
    code: u8,
    /// The space of its sub-options.
    holds: Option<String>,
    types: Vec<Type>,
    /// Empty if it has no value.
    items: Vec<Item>,
    is_always_sent: bool,
    is_never_sent: bool,
}

/// The options of a subnet, a class or another owner.
pub fn read(owner: &mut SourceObject, defined: &[Definition], import: &mut Import<'_>) -> Values {
    let mut options = Vec::new();
    let mut spaces = BTreeMap::<String, Vec<KeaOptionData>>::new();
    for record in owner.children("option-data", &mut import.report) {
        match KeaOptionData::read(record, defined, &mut import.report) {
            Some(entry) if entry.space == USUAL_SPACE => options.push(entry),
            Some(entry) => spaces.entry(entry.space.clone()).or_default().push(entry),
            None => {}
        }
    }
    let mut values = Values::new();
    for option in &options {
        let parts = option.holds.as_ref().and_then(|space| spaces.remove(space));
        set(&mut values, option, parts.unwrap_or_default(), import);
    }
    for part in spaces.values().flatten() {
        let text = "No option beside this sub-option contains its space, so clients do not get it.";
        let report = &mut import.report;
        report.note(
            FindingKind::LeftOut,
            &[Field::AnyOption],
            &part.place,
            &part.subject,
            text,
        );
    }
    values
}

/// Sets an option with its sub-options. Kea takes only those that stand in the same list.
fn set(
    values: &mut Values,
    option: &KeaOptionData,
    mut parts: Vec<KeaOptionData>,
    import: &mut Import<'_>,
) {
    let key = ScopeKey::Option(option.code);
    for entry in parts.iter().chain([option]) {
        import.report.decides(&entry.place, &[key.field()]);
    }
    if !import.may_set(option.code, &option.place, &option.subject) {
        return;
    }
    option.note_flags(&parts, import);
    if values.contains_key(&key) {
        let text = "The list has this option more than once. Muster sends the last value.";
        import.report.differs(&option.place, &option.subject, text);
    }
    let Some(mut bytes) = option.bytes(option.code, import) else {
        return;
    };
    parts.sort_by_key(|part| part.code);
    for part in parts.iter().filter(|part| !part.is_never_sent) {
        if let Some(value) = part.bytes(option.code, import) {
            bytes.extend(values::encapsulated([(part.code, &value)].into_iter()));
            values.add_source(key, &part.place);
        }
    }
    if option.is_never_sent {
        bytes.clear();
    }
    values.set(key, bytes, &option.place);
}

impl KeaOptionData {
    fn read(
        mut record: SourceObject,
        defined: &[Definition],
        report: &mut MigrationReport,
    ) -> Option<Self> {
        let name = record.text("name").unwrap_or_default();
        let number = record.parsed::<u8>("code");
        let space = space_of(&mut record);
        let subject = match number {
            Some(number) if name.is_empty() => format!("option {number}"),
            _ => format!("option {name}"),
        };
        // The definitions of a class come last, and override those of the server.
        let mut of_space = defined.iter().rev().filter(|own| own.space == space);
        let own = of_space.find(|own| number.map_or(own.name == name, |code| code == own.code));
        let standard = code_of(&name).filter(|_| space == USUAL_SPACE);
        let Some(code) = number.or(own.map(|own| own.code)).or(standard) else {
            let text =
                "Muster does not know this option, and clients do not get it. Give it a `code`.";
            report.note(
                FindingKind::LeftOut,
                &[Field::AnyOption],
                &record.place,
                &subject,
                text,
            );
            record.discard(report);
            return None;
        };
        let (types, holds) = match own {
            Some(own) => (Some(own.types.as_slice()), own.holds.clone()),
            None if space != USUAL_SPACE => (None, None),
            None if code == VENDOR_OPTIONS => (None, Some(VENDOR_SPACE.to_owned())),
            None => (standard_types(code), None),
        };
        let (types, items) = data_of(&mut record, types);
        if let Some((place, _)) = record.take("client-classes") {
            let text = "Clients of other classes get this option too. Move it into a class.";
            report.note(
                FindingKind::LeftOut,
                &[Field::Option(code)],
                &place,
                &subject,
                text,
            );
        }
        let entry = Self {
            place: record.place.clone(),
            subject,
            space,
            code,
            holds,
            types,
            items,
            is_always_sent: record.flag("always-send") == Some(true),
            is_never_sent: record.flag("never-send") == Some(true),
        };
        fields::finish(record, report);
        Some(entry)
    }

    /// Its own value. `outer` is the option in which clients get it.
    fn bytes(&self, outer: u8, import: &mut Import<'_>) -> Option<Vec<u8>> {
        if self.items.is_empty() {
            return Some(Vec::new());
        }
        import.option_value(outer, &self.types, &self.items, &self.place, &self.subject)
    }

    fn note_flags(&self, parts: &[Self], import: &mut Import<'_>) {
        if self.is_never_sent {
            let text = "A stronger scope that sets this option overrides `never-send`. In Kea it does not.";
            import.report.differs(&self.place, &self.subject, text);
        } else if self.is_always_sent {
            // Its sub-options are sent with it.
            let entries = std::iter::once(self).chain(parts);
            import.dhcp.forced.extend(entries.map(|entry| ForcedOption {
                code: self.code,
                place: entry.place.clone(),
                subject: entry.subject.clone(),
            }));
        }
    }
}

/// The values in `data`, and their types. Without a definition, and so without `types`, it is hexadecimal.
fn data_of(record: &mut SourceObject, types: Option<&[Type]>) -> (Vec<Type>, Vec<Item>) {
    let data = record.text("data");
    let is_list = record.flag("csv-format") != Some(false);
    let Some(data) = data else {
        return (Vec::new(), Vec::new());
    };
    let Some(types) = types.filter(|_| is_list) else {
        let item = match unquoted(data.trim()) {
            Some(text) => Item::Quoted(text.into()),
            None => Item::Word(data.clone()),
        };
        return (vec![Type::Bytes], vec![item]);
    };
    let items = items_of(&data);
    let mut all = types.to_vec();
    // In a record only the last field repeats.
    if let [_, .., last] = types {
        all.resize(items.len().max(types.len()), *last);
    }
    (all, items)
}

/// The text in `'text'`, which Kea takes where bytes belong.
pub fn unquoted(text: &str) -> Option<&str> {
    text.strip_prefix('\'')?.strip_suffix('\'')
}

/// The fields of a value. `\,` is a comma in one.
fn items_of(data: &str) -> Vec<Item> {
    data.replace("\\,", "\0")
        .split(',')
        .map(|field| Item::Word(field.trim().replace('\0', ",")))
        .collect()
}
