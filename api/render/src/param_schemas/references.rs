//! Finds what the references of a JSON schema may name, so that its cost can be measured.
//!
//! What a reference names depends on the draft, on the ids around it and on the way to it. So all candidates count.
//! One without candidates is left to the library, which knows the schemas of the drafts and refuses all others.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use serde_json::Value;

/// The keywords that refer to a schema.
const REFERRING: [&str; 3] = ["$ref", "$dynamicRef", "$recursiveRef"];

/// The most bytes of all pointers that are made for one schema. A long name is in each pointer below it.
const POINTERS_MAX: usize = 64 << 20;

/// How many bytes a pointer takes beside its text.
const POINTER_BYTES: usize = 64;

/// Parts of a schema, as JSON pointers from its top.
type Places = BTreeSet<String>;

/// The candidates of each reference of a schema, by the text of the reference.
pub struct References(BTreeMap<String, Places>);

impl References {
    pub fn of(root: &Value) -> Result<Self, String> {
        let mut survey = Survey {
            named: BTreeMap::from([(String::new(), Places::from([String::new()]))]),
            scopes: vec![String::new()],
            found: BTreeMap::new(),
            budget: Budget(POINTERS_MAX),
        };
        survey.visit(root, "")?;
        for (reference, places) in &mut survey.found {
            let (name, pointer) = name_and_pointer(reference);
            for start in survey.named.get(&name).into_iter().flatten() {
                places.insert(survey.budget.join(start, &pointer)?);
            }
            places.retain(|place| root.pointer(place).is_some());
        }
        Ok(Self(survey.found))
    }

    /// The parts of `root` to which one of its parts may refer.
    pub fn targets<'a>(&self, root: &'a Value, part: &Value) -> Vec<&'a Value> {
        let known = written(part).filter_map(|reference| self.0.get(reference));
        let places = known.flatten();
        places.filter_map(|place| root.pointer(place)).collect()
    }
}

/// The references that a schema has itself.
fn written(schema: &Value) -> impl Iterator<Item = &str> {
    let words = REFERRING.into_iter();
    words.filter_map(move |word| schema[word].as_str())
}

/// The address of a reference or an id, and what stands after its `#`.
fn split(reference: &str) -> (&str, String) {
    let (address, fragment) = reference.rsplit_once('#').unwrap_or((reference, ""));
    let fragment = percent_decode_str(fragment).decode_utf8_lossy();
    (address, fragment.into_owned())
}

/// The end of an address, which is the same whether it is written in full or relative to another.
fn last_segment(address: &str) -> String {
    let last = address.rsplit(['/', '?']).next().unwrap_or_default();
    let last = percent_decode_str(last).decode_utf8_lossy();
    last.trim_matches('.').to_lowercase()
}

/// The name at which a reference starts, as [`Survey::named`] has it, and the pointer from there.
fn name_and_pointer(reference: &str) -> (String, String) {
    let (address, fragment) = split(reference);
    match address.is_empty() || is_anchor(&fragment) {
        true => (format!("#{fragment}"), String::new()),
        false => (last_segment(address), fragment),
    }
}

fn is_anchor(fragment: &str) -> bool {
    !fragment.is_empty() && !fragment.starts_with('/')
}

/// The bytes that are left for pointers.
struct Budget(usize);

impl Budget {
    fn join(&mut self, start: &str, rest: &str) -> Result<String, String> {
        let left = self.0.checked_sub(POINTER_BYTES + start.len() + rest.len());
        self.0 = left.ok_or("it has too many parts, ids and references; make it simpler")?;
        Ok(format!("{start}{rest}"))
    }
}

/// Goes through a schema once.
struct Survey {
    /// The parts with an id by its last segment, and those with an anchor by `#` and its name.
    named: BTreeMap<String, Places>,
    /// The top, and the parts with an id around the present one. A reference without an address starts at one of them.
    scopes: Vec<String>,
    found: BTreeMap<String, Places>,
    budget: Budget,
}

impl Survey {
    fn visit(&mut self, value: &Value, place: &str) -> Result<(), String> {
        let outer_scopes = self.scopes.len();
        self.note_names(value, place);
        self.note_references(value)?;
        for (name, field) in value.as_object().into_iter().flatten() {
            let step = format!("/{}", name.replace('~', "~0").replace('/', "~1"));
            let inner = self.budget.join(place, &step)?;
            self.visit(field, &inner)?;
        }
        for (index, item) in value.as_array().into_iter().flatten().enumerate() {
            let inner = self.budget.join(place, &format!("/{index}"))?;
            self.visit(item, &inner)?;
        }
        self.scopes.truncate(outer_scopes);
        Ok(())
    }

    fn note_names(&mut self, value: &Value, place: &str) {
        let texts = |words: [&str; 2]| words.map(|word| value[word].as_str()).into_iter().flatten();
        let anchors = texts(["$anchor", "$dynamicAnchor"]);
        let mut names: Vec<String> = anchors.map(|anchor| format!("#{anchor}")).collect();
        if value["$recursiveAnchor"] == true {
            names.push("#".to_owned());
        }
        for (address, fragment) in texts(["$id", "id"]).map(split) {
            // Old drafts write an anchor as an id.
            if is_anchor(&fragment) {
                names.push(format!("#{fragment}"));
            }
            if !address.is_empty() {
                names.push(last_segment(address));
                self.scopes.push(place.to_owned());
            }
        }
        for name in names {
            self.named.entry(name).or_default().insert(place.to_owned());
        }
    }

    fn note_references(&mut self, value: &Value) -> Result<(), String> {
        for reference in written(value) {
            let places = self.found.entry(reference.to_owned()).or_default();
            let (address, fragment) = split(reference);
            if address.is_empty() && !is_anchor(&fragment) {
                for scope in &self.scopes {
                    places.insert(self.budget.join(scope, &fragment)?);
                }
            }
        }
        Ok(())
    }
}
