//! Values that no object should have. Older objects may have them, because they were not always checked. A new
//! one is refused, a stored one only causes a warning.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use muster_input::options::{self, code_of};
use muster_input::{lacking, missing_secret, no_value, options6};
use muster_render::template::options_with_token;
use muster_storage::State;
use muster_storage::model::{
    HIDDEN, Listed as _, Mac, Object, ObjectKind, Param, RAID_PARAM, RaidVolume, Settings,
    StoredRecord,
};
use muster_types::{Problem, bearer};
use serde_json::Value;

use super::check::FoundProblem;
use super::install_params;

/// A field, and its problem.
type Violation = (String, String);

/// The stored versions of objects that are written. The value of a param may stay as long as its schema does, even if it does
/// not fit: the schema may have been forced, or an upgrade may read a pattern more strictly.
pub struct Stored {
    records: BTreeMap<(ObjectKind, String), Arc<StoredRecord<Object>>>,
    new_schemas: BTreeSet<String>,
}

impl Stored {
    pub fn of(state: &State, objects: &[Object]) -> Self {
        let records = objects.iter().filter_map(|object| {
            let record = state.object(object.kind(), &object.key())?;
            Some(((object.kind(), object.key()), Arc::clone(record)))
        });
        let params = objects.iter().filter_map(Param::of);
        let changed = params.filter(|param| {
            let known = state.param(&param.name);
            known.is_none_or(|known| known.schema != param.schema)
        });
        Self {
            records: records.collect(),
            new_schemas: changed.map(|param| param.name.clone()).collect(),
        }
    }

    pub fn version_of(&self, object: &Object) -> Option<&Object> {
        let record = self.records.get(&(object.kind(), object.key()))?;
        Some(&record.object)
    }

    pub fn gets_new_schema(&self, param: &str) -> bool {
        self.new_schemas.contains(param)
    }
}

/// Refuses new problems. An object that already has the problem can still be written.
pub fn check(state: &State, objects: &[Object]) -> Vec<FoundProblem> {
    let found = objects.iter().enumerate().flat_map(|(index, object)| {
        let odd = odd(state, object);
        let known = match odd.is_empty() {
            true => None,
            false => state.object(object.kind(), &object.key()),
        };
        let known = known.map(|record| self::odd(state, &record.object));
        let known = known.unwrap_or_default();
        let is_new = move |(_, what): &Violation| known.iter().all(|(_, known)| known != what);
        let new = odd.into_iter().filter(is_new);
        let new = new.map(|(field, what)| {
            if what == no_value() {
                missing_secret(&field, what)
            } else {
                Problem::invalid(&field, what)
            }
        });
        new.chain(lacking(state, object))
            .map(move |problem| (index, problem))
    });
    found.collect()
}

/// Warnings about such values in a stored object.
pub fn warnings(state: &State, object: &Object) -> Vec<String> {
    let odd = odd(state, object).into_iter();
    odd.map(|(field, what)| format!("{field}: {what}"))
        .collect()
}

fn odd(state: &State, object: &Object) -> Vec<Violation> {
    let mut odd = odd_fields(object);
    if bearer::has_token(&object.key()) {
        odd.push((
            object.kind().key_field().to_owned(),
            bearer::NO_NAME.to_owned(),
        ));
    }
    odd.extend(install_params::unusable_key(state, object));
    odd.extend(
        object
            .params()
            .into_iter()
            .flat_map(|params| hidden(params.plain)),
    );
    odd.extend(wrong_raid_volumes(object));
    odd.extend(options_with_token(object));
    let options = options::written(object).into_iter();
    odd.extend(options.filter_map(|(place, key, value)| {
        let problem = options::check(key, value).err()?;
        Some((format!("{place}.{key}"), problem.to_string()))
    }));
    odd
}

fn odd_fields(object: &Object) -> Vec<Violation> {
    match object {
        Object::Machine(machine) => {
            let mut odd = odd_macs(&machine.macs, |index| format!("macs[{index}]"));
            odd.extend(same_options("options", &machine.options));
            odd
        }
        Object::Param(param)
            if param.secure && param.default.as_ref().is_some_and(|it| it == HIDDEN) =>
        {
            vec![("default".to_owned(), no_value())]
        }
        Object::Reservation(reservation) => [
            odd_macs(reservation.mac.as_slice(), |_| "mac".to_owned()),
            odd_macs(&reservation.other_macs, |at| format!("other_macs[{at}]")),
            same_options_in("", &reservation.options, &reservation.classes),
        ]
        .concat(),
        Object::Subnet(subnet) => [
            same_options_in("", &subnet.options, &subnet.classes),
            odd_always_sent(&subnet.always_send),
        ]
        .concat(),
        Object::Subnet6(subnet) => {
            let problems = options6::problems(subnet).into_iter();
            problems
                .map(|(key, problem)| (format!("options.{key}"), problem.to_string()))
                .collect()
        }
        Object::Settings(settings) => [
            same_options_in("dhcp.", &settings.dhcp.options, &settings.dhcp.classes),
            odd_bmc_settings(settings),
        ]
        .concat(),
        Object::Bootenv(bootenv) => {
            let paths = bootenv.files.iter().map(|file| file.path.as_str());
            let twice = repeated(paths).into_iter().map(|(index, path)| {
                let what = format!("two files have the path `{path}`; keep one of them");
                (format!("files[{index}].path"), what)
            });
            twice.collect()
        }
        _ => Vec::new(),
    }
}

fn wrong_raid_volumes(object: &Object) -> Option<Violation> {
    let (field, value) = match object {
        Object::Param(param) if param.name == RAID_PARAM => {
            ("default".to_owned(), param.default.as_ref()?)
        }
        _ => (
            format!("params.{RAID_PARAM}"),
            object.params()?.plain.get(RAID_PARAM)?,
        ),
    };
    let why = RaidVolume::read_all(value)
        .err()
        .filter(|_| !value.is_null())?;
    Some((field, why))
}

fn odd_bmc_settings(settings: &Settings) -> Vec<Violation> {
    let is_base = |text: &str| {
        let has_scheme = text.starts_with("http://") || text.starts_with("https://");
        has_scheme
            && reqwest::Url::parse(text).is_ok()
            && text
                .chars()
                .all(|sign| sign.is_ascii_graphic() && !"?#@".contains(sign))
    };
    let mut odd = Vec::new();
    if !settings.bmc_base_url.as_deref().is_none_or(is_base) {
        let what = "must be a URL without a login or a query, such as http://10.77.1.2:8091";
        odd.push(("bmc_base_url".to_owned(), what.to_owned()));
    }
    if let Err(what) = muster_bmc::check_quirks(&settings.bmc_quirks) {
        odd.push(("bmc_quirks".to_owned(), what));
    }
    odd
}

/// Items of `always_send` that are no options, or that need a request.
fn odd_always_sent(keys: &[String]) -> Vec<Violation> {
    let odd = keys.iter().enumerate().filter_map(|(index, key)| {
        let problem = options::always_sent_code(key).err()?;
        Some((format!("always_send[{index}]"), problem.to_string()))
    });
    odd.collect()
}

/// Hidden secrets that were copied as they are shown, for example from another cluster.
fn hidden(params: &BTreeMap<String, Value>) -> Vec<Violation> {
    let hidden = params.iter().filter(|(_, value)| **value == HIDDEN);
    hidden
        .map(|(name, _)| (format!("params.{name}"), no_value()))
        .collect()
}

/// MACs that no NIC has, and repeated ones.
fn odd_macs(macs: &[Mac], field: impl Fn(usize) -> String) -> Vec<Violation> {
    let of_no_nic = macs.iter().enumerate().filter_map(|(index, mac)| {
        let why = match mac.0 {
            [0, 0, 0, 0, 0, 0] => "has only zeros",
            [0xff, 0xff, 0xff, 0xff, 0xff, 0xff] => "is the broadcast address",
            [first, ..] if first & 1 == 1 => "is a multicast address",
            _ => return None,
        };
        let what = format!("`{mac}` {why}; write the MAC of the NIC");
        Some((field(index), what))
    });
    let twice = repeated(macs).into_iter().map(|(index, mac)| {
        let what = format!("`{mac}` is listed twice; keep one of them");
        (field(index), what)
    });
    of_no_nic.chain(twice).collect()
}

fn same_options_in(
    field: &str,
    own: &BTreeMap<String, String>,
    classes: &[muster_storage::model::Class],
) -> Vec<Violation> {
    let classes = classes.iter().enumerate();
    let classes = classes.flat_map(|(at, class)| {
        same_options(&format!("{field}classes[{at}].options"), &class.options)
    });
    same_options(&format!("{field}options"), own)
        .into_iter()
        .chain(classes)
        .collect()
}

/// Options that are set twice, under different names.
fn same_options(field: &str, options: &BTreeMap<String, String>) -> Vec<Violation> {
    let mut known: BTreeMap<u8, &str> = BTreeMap::new();
    let same = options.keys().filter_map(|name| {
        let code = code_of(name).ok()?;
        let first = known.insert(code, name)?;
        let what = format!("`{first}` and `{name}` are both option {code}; keep one of them");
        Some((format!("{field}.{name}"), what))
    });
    same.collect()
}

/// Repeated items of a list, with their positions.
fn repeated<T: Ord + Copy>(items: impl IntoIterator<Item = T>) -> Vec<(usize, T)> {
    let mut known = BTreeSet::new();
    let items = items.into_iter().enumerate();
    items.filter(|(_, item)| !known.insert(*item)).collect()
}
