//! Warnings about objects that are accepted, but probably not what somebody meant.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use muster_input::outdated_advice;
use muster_input::secrets;
use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::bios_passwords::hidden_in;
use muster_storage::model::{BIOS_PARAM, LOCAL, Object, ObjectKind, Reference, Settings, Webhook};
use muster_types::fields;

use super::param_typos::ParamTypos;
use super::size::too_large;
use super::{bootenv, dhcp, install_params, layouts, newer_params, ratcheting, records, steps};
use crate::{view, visible};

/// How many warnings one answer includes.
const TOLD_MAX: usize = 100;

/// So many objects are checked in a few milliseconds.
const OBJECTS_PER_TURN: usize = 64;

/// How many spellings of a name are followed at a time. So many similar names cannot make a write slow.
const SPELLINGS_MAX: usize = 8;

/// A warning about an object that was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// Kind of the object.
    pub kind: ObjectKind,
    /// Its key.
    pub key: String,
    /// The warning.
    pub text: String,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} `{}`: {}", self.kind, self.key, self.text)
    }
}

/// Returns warnings about an object in `state`.
type WarningRule = fn(&State, &Object) -> Vec<String>;

/// A password that is encrypted, or was stored before, is not refused: a task of the site may read it.
fn bios_passwords(state: &State, object: &Object) -> Vec<String> {
    let settings = match object {
        Object::Param(param) if param.name == BIOS_PARAM => param.default.as_ref(),
        _ => object
            .params()
            .and_then(|params| params.plain.get(BIOS_PARAM)),
    };
    let has_plain_password = settings.is_some_and(|settings| {
        let mut shown = settings.clone();
        secrets::hide_inside(BIOS_PARAM, &mut shown);
        shown != *settings && !state.is_secure(BIOS_PARAM)
    });
    let what = if has_plain_password {
        "a password in it is stored unencrypted"
    } else if hidden_in(settings).next().is_some() {
        "has a password, so `bios apply` refuses it"
    } else {
        return Vec::new();
    };
    vec![format!(
        "{BIOS_PARAM}: {what}; remove the password, or move it into a secure param"
    )]
}

fn has_no_erase(state: &State, object: &Object) -> Vec<String> {
    let Object::MachinePool(pool) = object else {
        return Vec::new();
    };
    let why = view::missing_erase(state, pool);
    Vec::from_iter(why.map(|why| format!("no claim gets a machine with disks, because {why}")))
}

/// Rules that look at one object. To add a rule, add it here: then both writes and the doctor report what it
/// finds.
const RULES: &[WarningRule] = &[
    ratcheting::warnings,
    bios_passwords,
    install_params::warnings,
    has_unused_network_parts,
    newer_params::warnings,
    dhcp::warnings,
    steps::warnings,
    is_too_large,
    is_outdated,
];

/// As [`RULES`], but their warnings tell of other objects or of leases.
const SITE_RULES: &[WarningRule] = &[
    dhcp::behind_proxy,
    dhcp::clashes,
    dhcp::unknown_classes,
    has_unused_reservation,
    is_for_removed_nic,
    has_unusable_network,
    has_unfit_media,
    has_no_erase,
];

/// Similar names for names that do not exist. Cached, because many objects may use the same wrong name.
type Meant = BTreeMap<(ObjectKind, String), Option<String>>;

/// Warnings about these stored objects.
pub fn warnings<'a>(state: &State, objects: impl IntoIterator<Item = &'a Object>) -> Vec<Warning> {
    of_each(&Permissions::of_root(), state, objects)
}

/// The warnings for a user who writes these objects.
pub fn warnings_for<'a>(
    permissions: &Permissions,
    state: &State,
    objects: impl IntoIterator<Item = &'a Object>,
) -> Vec<Warning> {
    let objects = Vec::from_iter(objects);
    let mut warnings = of_each(permissions, state, objects.iter().copied());
    warnings.extend(bootenv::without_install(permissions, state, &objects));
    warnings
}

/// As [`warnings_for`], but writes get their turns in between.
pub fn warnings_for_many(
    permissions: &Permissions,
    cluster: &Cluster,
    objects: &[Object],
) -> Vec<Warning> {
    if objects.len() <= OBJECTS_PER_TURN {
        return cluster.read(|state| warnings_for(permissions, state, objects));
    }
    let of_some = |some: &[Object]| cluster.read(|state| of_each(permissions, state, some));
    let mut warnings = Vec::from_iter(objects.chunks(OBJECTS_PER_TURN).flat_map(of_some));
    let copy = cluster.read(State::dry_run);
    warnings.extend(bootenv::without_install(
        permissions,
        copy.state(),
        &Vec::from_iter(objects),
    ));
    warnings
}

/// Those [`warnings`] that tell a user nothing hidden.
fn of_each<'a>(
    permissions: &Permissions,
    state: &State,
    objects: impl IntoIterator<Item = &'a Object>,
) -> Vec<Warning> {
    let site_rules = if visible::site(permissions) {
        SITE_RULES
    } else {
        &[]
    };
    let reads_names = visible::site(permissions) && visible::all(permissions, ObjectKind::Zone);
    let mut meant = Meant::new();
    let mut typos = ParamTypos::new(permissions, state);
    let of_one = |object: &Object| {
        let mut texts = names_nothing(permissions, state, object, &mut meant);
        texts.extend(stops_webhooks(permissions, state, object));
        texts.extend(differs_in_case(permissions, state, object));
        texts.extend(typos.of_object(object));
        texts.extend(layouts::warnings(permissions, state, object));
        let conflicts = state.address_conflicts(object).into_iter();
        texts.extend(conflicts.map(|conflict| visible::address_conflict(permissions, &conflict)));
        if let Object::Machine(machine) = object
            && visible::field(permissions, &AccessTarget::machine(machine), fields::IN_USE)
        {
            texts.extend(state.pending_loss_of_purpose(machine));
        }
        if reads_names {
            texts.extend(state.name_warnings(object));
            texts.extend(records::warnings(state, object));
        }
        texts.extend(
            RULES
                .iter()
                .chain(site_rules)
                .flat_map(|rule| rule(state, object)),
        );
        // Several fields may name the same thing.
        let mut told = BTreeSet::new();
        texts.retain(|text| told.insert(text.clone()));
        let warning = |text| Warning {
            kind: object.kind(),
            key: object.key(),
            text,
        };
        texts.into_iter().map(warning).collect::<Vec<_>>()
    };
    let is_readable =
        |object: &&Object| permissions.may(Verb::Read, &AccessTarget::object(state, object));
    objects
        .into_iter()
        .filter(is_readable)
        .flat_map(of_one)
        .collect()
}

fn stops_webhooks(permissions: &Permissions, state: &State, object: &Object) -> Option<String> {
    let Object::User(user) = object else {
        return None;
    };
    let own = state
        .all::<Webhook>()
        .filter(|it| user.disabled && it.owner == user.name);
    let names = own.map(|it| {
        match permissions.sees(&AccessTarget::named(ObjectKind::Webhook, &*it.name)) {
            true => format!("`{}`", it.name),
            false => "one that you may not read".to_owned(),
        }
    });
    let names = Some(Vec::from_iter(names).join(", ")).filter(|it| !it.is_empty())?;
    Some(format!(
        "while it is disabled, its webhooks send nothing: {names}; to let one go on, run `muster webhooks patch NAME -p 'owner: USER'`"
    ))
}

/// Of two objects whose names differ only in letter case, the newer one gets the warning.
fn differs_in_case(permissions: &Permissions, state: &State, object: &Object) -> Option<String> {
    let (kind, name) = (object.kind(), object.key());
    if kind.key_field() != "name" {
        return None;
    }
    let spellings = other_spellings(state, kind, &name);
    let mut others = spellings.iter().filter_map(|it| state.object(kind, it));
    let older = others.find(|other| {
        let own = state.object(kind, &name);
        own.is_none_or(|own| (other.created_at, other.revision) <= (own.created_at, own.revision))
            && permissions.sees(&AccessTarget::object(state, &other.object))
    })?;
    Some(format!(
        "name: it differs from {kind} `{}` only in letter case; if you meant that one, delete this one",
        older.object.key()
    ))
}

/// The other spellings of `name` with which keys of a kind begin. Keys are sorted, so this takes a few lookups for each
/// letter, and does not read all objects.
fn other_spellings(state: &State, kind: ObjectKind, name: &str) -> Vec<String> {
    let begins_a_key = |start: &String| {
        let next = state.objects_after(kind, Some(start)).next();
        next.is_some_and(|it| it.object.key().starts_with(start.as_str()))
            || state.object(kind, start).is_some()
    };
    let (mut own, mut others) = (String::new(), Vec::<String>::new());
    for letter in name.chars() {
        let mut longer = Vec::from_iter(others.iter().map(|start| format!("{start}{letter}")));
        let cases = [letter.to_ascii_lowercase(), letter.to_ascii_uppercase()];
        if let Some(other) = cases.into_iter().find(|it| *it != letter) {
            longer.extend(
                others
                    .iter()
                    .chain([&own])
                    .map(|start| format!("{start}{other}")),
            );
        }
        others = longer
            .into_iter()
            .filter(begins_a_key)
            .take(SPELLINGS_MAX)
            .collect();
        own.push(letter);
    }
    others
}

fn is_outdated(_: &State, object: &Object) -> Vec<String> {
    let Object::Medium(medium) = object else {
        return Vec::new();
    };
    let reasons = medium.outdated.iter();
    reasons
        .map(|why| format!("it {}", outdated_advice(medium, why)))
        .collect()
}

/// Warnings for an answer: the first ones, and how many more there are.
pub fn told(warnings: &[Warning]) -> Vec<String> {
    let texts = warnings.iter().take(TOLD_MAX).map(ToString::to_string);
    let more = warnings.len().saturating_sub(TOLD_MAX);
    let more = (more > 0).then(|| format!("{more} more warnings; run `muster doctor` to see them"));
    texts.chain(more).collect()
}

fn names_nothing(
    permissions: &Permissions,
    state: &State,
    object: &Object,
    meant: &mut Meant,
) -> Vec<String> {
    let missing = state.missing(object.references());
    let missing = missing.filter(|it| permissions.sees(&AccessTarget::named(it.kind, &*it.key)));
    let mut told = BTreeSet::new();
    let missing = missing.filter(|it| told.insert((it.kind, it.key.to_string())));
    let texts = missing.map(|named| {
        let name = (named.kind, named.key.to_string());
        let near = meant
            .entry(name)
            .or_insert_with(|| nearest(permissions, state, &named));
        match near {
            Some(near) => format!("{named}; did you mean `{near}`?"),
            None => named.to_string(),
        }
    });
    texts.collect()
}

/// The reservation still decides about the machine's address in lists and DNS, because its OS may have it as a static one.
fn has_unused_reservation(state: &State, object: &Object) -> Vec<String> {
    let Object::Machine(machine) = object else {
        return Vec::new();
    };
    let taken: Vec<_> = state
        .external_leases(machine)
        .map(|lease| lease.address)
        .collect();
    let Some(first) = taken.first() else {
        return Vec::new();
    };
    let unused = state
        .kept_for(machine)
        .filter(|address| state.is_proxied(*address) && !taken.contains(address));
    let warning = |address| {
        format!(
            "it has taken {first} from another DHCP server, but its reservation says {address}; reserve that address on \
             the other server too, or run `muster reservations delete {address}`"
        )
    };
    unused.map(warning).collect()
}

/// Discovery replaces a MAC without anybody reading a warning, so `doctor` has to find this.
fn is_for_removed_nic(state: &State, object: &Object) -> Vec<String> {
    let warning = || {
        let Object::Reservation(reservation) = object else {
            return None;
        };
        let lease = &state.lease(reservation.address)?.object;
        let mac = reservation.mac.filter(|mac| lease.mac == Some(*mac))?;
        let machine = state.machine_with_uuid(lease.machine?)?;
        state.machine_with_mac(mac).is_none().then(|| {
            format!(
                "mac: machine `{}` no longer has {mac}, so it does not get this address; set the MAC of its new NIC",
                machine.name
            )
        })
    };
    warning().into_iter().collect()
}

fn has_unused_network_parts(state: &State, object: &Object) -> Vec<String> {
    let omissions = state.network_omissions_in(object);
    omissions.iter().map(visible::network_omission).collect()
}

/// These can come from a profile or a claim, and depend on the machine's inventory.
fn has_unusable_network(state: &State, object: &Object) -> Vec<String> {
    let Object::Machine(written) = object else {
        return Vec::new();
    };
    let machine = state.machine(&written.name);
    machine.map_or_else(Vec::new, |machine| {
        visible::network_warnings(state, machine)
    })
}

fn has_unfit_media(state: &State, object: &Object) -> Vec<String> {
    match object {
        Object::Machine(machine) => state.unfit_media(machine),
        _ => Vec::new(),
    }
}

/// An object may be too large if it was written before there was a limit.
fn is_too_large(_: &State, object: &Object) -> Vec<String> {
    let found = too_large(object).into_iter();
    found
        .map(|(field, text)| format!("{field}: {text}"))
        .collect()
}

/// The existing key that is most similar to a missing one, if there is a similar one.
fn nearest(permissions: &Permissions, state: &State, named: &Reference<'_>) -> Option<String> {
    if named.kind == ObjectKind::Machine {
        return None;
    }
    let built_in = match named.kind {
        ObjectKind::Bootenv => vec![LOCAL.to_owned(), Settings::hold()],
        _ => Vec::new(),
    };
    let known = state.objects_after(named.kind, None);
    let known =
        known.filter(|record| permissions.sees(&AccessTarget::object(state, &record.object)));
    let known = known.map(|record| record.object.key()).chain(built_in);
    muster_types::nearest::nearest(&named.key, known)
}
