//! The objects of an import. Each is checked as a cluster would check it, so that `muster apply` takes them all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use muster_content::Catalog;
use muster_input::macs::{CUT_OFF, is_cut_off};
use muster_model::state::DryRunState;
use muster_model::{Mac, Object, ObjectKind, Param, Settings, State, SubnetMode};
use regex::Regex;
use serde_json::Value;

use super::report::{MigrationReport, SourcePlace};

/// A hash of a password, as crypt(5) has it.
pub static HASH: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"\$(1|5|6|7|y|gy|2[abxy])\$[A-Za-z0-9./=$]*\$[A-Za-z0-9./]{20,}|grub\.pbkdf2\.sha512\.[0-9A-Fa-f.]+").ok()
});

/// The params that Muster's own content declares.
static DECLARED: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let catalog = Catalog::built_in().ok();
    let packs = catalog.iter().flat_map(Catalog::iter);
    let params = packs.flat_map(|pack| &pack.declares);
    params.map(|param| param.name.clone()).collect()
});

pub struct ImportedSite {
    /// The name of the source, as on the command line.
    source: String,
    checked: DryRunState,
    objects: Vec<Object>,
    secure: BTreeSet<String>,
    /// Only what differs from the default is written.
    pub settings: Settings,
    /// The subnets that the old server served, with the mode that they get at the switch.
    pub modes: BTreeMap<String, SubnetMode>,
}

impl ImportedSite {
    pub fn new(source: String) -> Self {
        Self {
            source,
            checked: State::default().dry_run(),
            objects: Vec::new(),
            secure: BTreeSet::new(),
            settings: Settings::default(),
            modes: BTreeMap::new(),
        }
    }

    /// The objects so far.
    pub fn state(&self) -> &State {
        self.checked.state()
    }

    /// Adds an object with its secrets in clear, or reports why a cluster would refuse it. Returns whether it was added.
    /// Either way its place is marked in the ledger.
    pub fn add(
        &mut self,
        object: Object,
        place: &SourcePlace,
        report: &mut MigrationReport,
    ) -> bool {
        let (kind, key) = (object.kind(), object.key());
        let problems = match self.state().object(kind, &key) {
            Some(_) => vec![format!(
                "there is already a {kind} with this {}",
                kind.key_field()
            )],
            None => Vec::from_iter(
                self.checked
                    .write(object.clone())
                    .iter()
                    .map(ToString::to_string),
            ),
        };
        if !problems.is_empty() {
            report.left_out(
                place,
                &format!("{kind} {key}"),
                format!("It is left out: {}.", problems.join("; ")),
            );
            return false;
        }
        let params = object.params().into_iter().flat_map(|it| it.plain);
        self.secure.extend(
            params
                .filter(|(name, value)| is_secret(name, value))
                .map(|(name, _)| name.clone()),
        );
        self.objects.push(object);
        report.used(place);
        true
    }

    /// A name that is valid and free, and as close to the old one as possible.
    pub fn free_name(&self, kind: ObjectKind, old: &str) -> String {
        let name = plain_name(old);
        let is_free = |name: &String| {
            self.state().object(kind, name).is_none()
                && !["global", "local", "hold"].contains(&name.as_str())
        };
        let others = (2..).map(|number| format!("{name}-{number}"));
        std::iter::once(name.clone())
            .chain(others)
            .find(is_free)
            .unwrap_or(name)
    }

    /// The name of a param for a variable of the source. It is none that Muster's own content gives a meaning.
    pub fn param_name(&self, variable: &str) -> String {
        let name = Vec::from_iter(variable.split('/').map(plain_name)).join("/");
        if DECLARED.contains(&name) {
            format!("{}_{name}", self.source)
        } else {
            name
        }
    }

    /// Makes the values of a param secrets, whatever its name is.
    pub fn make_secure(&mut self, param: &str) {
        self.secure.insert(param.to_owned());
    }

    /// The params whose values are secrets.
    pub fn secure_params(&self) -> &BTreeSet<String> {
        &self.secure
    }

    /// All objects: the settings if they say something, the others as they were added, and the secure params.
    pub fn finish(self) -> Vec<Object> {
        let mut objects = Vec::new();
        if self.settings != Settings::default() {
            objects.push(Object::Settings(Box::new(self.settings)));
        }
        objects.extend(self.objects);
        for name in self.secure {
            objects.push(Object::Param(Param {
                name,
                secure: true,
                ..Param::default()
            }));
        }
        objects
    }
}

/// A text with `-` for all that a name cannot have.
pub fn plain_name(text: &str) -> String {
    let words = text
        .split(|c: char| !c.is_ascii_alphanumeric() && !"._-+:@".contains(c))
        .filter(|it| !it.is_empty());
    let name = String::from_iter(Vec::from_iter(words).join("-").chars().take(200));
    if name.trim_matches('.').is_empty() {
        "unnamed".to_owned()
    } else {
        name
    }
}

/// The MAC of a NIC. If the text is none, the report says so.
pub fn mac(text: &str, place: &SourcePlace, report: &mut MigrationReport) -> Option<Mac> {
    if is_cut_off(text) {
        report.left_out(place, text, format!("This MAC {CUT_OFF}. It is left out."));
        return None;
    }
    let mac = text
        .parse::<Mac>()
        .ok()
        .filter(|mac| mac.0 != [0; 6] && mac.0[0] & 1 == 0);
    if mac.is_none() {
        let problem =
            "No Ethernet NIC has this MAC: it is malformed, zero or multicast. It is left out.";
        report.left_out(place, text, problem);
    }
    mac
}

/// Whether a value is or contains a secret, by its name or by its form.
pub fn is_secret(name: &str, value: &Value) -> bool {
    let is_named = muster_input::secrets::names::is_likely_secret(name);
    match value {
        Value::String(text) => {
            is_named && !text.is_empty() || HASH.as_ref().is_some_and(|it| it.is_match(text))
        }
        Value::Number(_) => is_named,
        Value::Array(items) => items.iter().any(|it| is_secret(name, it)),
        Value::Object(fields) => fields
            .iter()
            .any(|(inner, it)| is_secret(inner, it) || is_named && is_secret(name, it)),
        Value::Null | Value::Bool(_) => false,
    }
}
