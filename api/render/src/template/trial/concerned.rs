//! For which machines a write is tried out.

use std::collections::{BTreeMap, BTreeSet};

use muster_storage::model::{
    Bootenv, Listed as _, Machine, Object, ObjectKind, Reference, Subnet, Template,
};
use muster_storage::state::GLOBAL;
use serde_json::Value;

use super::Overlay;
use muster_input::options::is_template;

/// Machines for which a write is tried out at most.
const MACHINES_MAX: usize = 50;

/// Machines that are looked at to find those that a write concerns.
const LOOKED_AT_MAX: usize = 100_000;

/// Of those that it concerns, how many are told apart by their kinds.
const TOLD_APART_MAX: usize = 10_000;

/// Whose texts change.
#[derive(Default)]
struct Whose {
    all: bool,
    /// Those of machines that name one of these.
    names: BTreeMap<ObjectKind, BTreeSet<String>>,
    /// Those of machines that have an address there.
    subnets: BTreeSet<String>,
}

impl Whose {
    fn is_nobody(&self) -> bool {
        !self.all && self.names.is_empty() && self.subnets.is_empty()
    }

    /// Whether an object names one of those.
    fn is_named_by<'a>(&self, mut references: impl Iterator<Item = Reference<'a>>) -> bool {
        references.any(|it| {
            self.names
                .get(&it.kind)
                .is_some_and(|keys| keys.contains(&*it.key))
        })
    }
}

impl<'a> Overlay<'a> {
    /// The machines to try, and how many the change concerns. Only those count for which `counts` holds.
    pub fn concerned(&self, counts: impl Fn(&Machine) -> bool) -> (Vec<&'a Machine>, usize) {
        let mut whose = Whose::default();
        let mut own = BTreeMap::new();
        for ((kind, key), object) in &self.changed {
            match (kind, object) {
                (ObjectKind::Machine, Some(Object::Machine(machine))) => {
                    own.insert(machine.name.as_str(), machine);
                }
                (ObjectKind::Profile, _) if key == GLOBAL => whose.all = true,
                (ObjectKind::Param, _) => whose.all = true,
                (ObjectKind::Profile | ObjectKind::Bootenv | ObjectKind::Template, _) => {
                    whose.names.entry(*kind).or_default().insert(key.clone());
                }
                (ObjectKind::Subnet, Some(Object::Subnet(subnet)))
                    if subnet.options.values().any(|value| is_template(value)) =>
                {
                    whose.subnets.insert(key.clone());
                }
                _ => {}
            }
        }
        let written = own.values().copied();
        let written: Vec<&Machine> = written
            .filter(|it| self.has_texts(it) && counts(it))
            .collect();
        let mut others = match whose.is_nobody() {
            true => Vec::new(),
            false => self.concerned_by(whose),
        };
        others.retain(|machine| !own.contains_key(machine.name.as_str()) && counts(machine));
        let count = written.len() + others.len();
        let mut found = varied_by(written, |it| self.bootenv_of(it).to_owned());
        found.extend(varied_by(others, |it| self.bootenv_of(it).to_owned()));
        found.truncate(MACHINES_MAX);
        (found, count)
    }

    /// Machines with texts that may change.
    fn concerned_by(&self, mut whose: Whose) -> Vec<&'a Machine> {
        let templates = whose
            .names
            .remove(&ObjectKind::Template)
            .unwrap_or_default();
        let templates = self.sources.mentioning(&templates);
        let names_one = |text: &str| Template::quoted(text).any(|name| templates.contains(name));
        whose.names.insert(ObjectKind::Template, templates.clone());
        let bootenvs = self.those(ObjectKind::Bootenv, |object| {
            let args = Bootenv::of(object).map(|bootenv| &bootenv.kernel_args);
            whose.is_named_by(object.references()) || args.is_some_and(|args| names_one(args))
        });
        whose
            .names
            .entry(ObjectKind::Bootenv)
            .or_default()
            .extend(bootenvs);
        // A hook is a param whose value names a template, or one for each OS family.
        let has_hook = |params: &BTreeMap<String, Value>| {
            let by_family = params
                .values()
                .filter_map(Value::as_object)
                .flat_map(|map| map.values());
            let mut values = params.values().chain(by_family).filter_map(Value::as_str);
            values.any(|name| templates.contains(name))
        };
        // A site may have thousands of profiles, and most writes change no template.
        let profiles = match templates.is_empty() {
            true => BTreeSet::new(),
            false => self.those(ObjectKind::Profile, |it| {
                it.params().is_some_and(|it| has_hook(it.plain))
            }),
        };
        whose.all |= profiles.contains(GLOBAL);
        whose
            .names
            .entry(ObjectKind::Profile)
            .or_default()
            .extend(profiles);
        let by_subnet = self.those(ObjectKind::Subnet, |object| match object {
            Object::Subnet(subnet) => {
                let own = whose.subnets.contains(&subnet.name);
                let mut options = subnet.options.values();
                options.any(|value| (own && is_template(value)) || names_one(value))
            }
            _ => false,
        });
        let is_in = |subnet: &Subnet| by_subnet.contains(&subnet.name);
        let is_concerned = |machine: &Machine| {
            whose.all
                || whose.is_named_by(machine.references_with(self.bootenv_of(machine)))
                || has_hook(&machine.params)
                || machine.options.values().any(|value| names_one(value))
                || (!by_subnet.is_empty() && self.subnets(machine).into_iter().any(is_in))
        };
        // A quick form of `has_texts`: to find the subnets of each machine takes longer than all the rest.
        let with_texts = self.those(ObjectKind::Subnet, |object| {
            Subnet::of(object).is_some_and(|it| it.options.values().any(|value| is_template(value)))
        });
        let may_have_texts = |machine: &Machine| {
            !with_texts.is_empty()
                || !machine.options.is_empty()
                || self.has_bootenv_with_texts(machine)
        };
        let machines = self.state.all::<Machine>().take(LOOKED_AT_MAX);
        machines
            .filter(|machine| {
                may_have_texts(machine) && is_concerned(machine) && self.has_texts(machine)
            })
            .collect()
    }

    /// Names of those objects of a kind, as they will be, that are so.
    fn those(&self, kind: ObjectKind, is_so: impl Fn(&Object) -> bool) -> BTreeSet<String> {
        let keys = self.state.objects_after(kind, None);
        let keys = keys.map(|record| record.object.key());
        let changed = self.changed.keys().filter(|(changed, _)| *changed == kind);
        keys.chain(changed.map(|(_, key)| key.clone()))
            .filter(|key| self.object(kind, key).is_some_and(&is_so))
            .collect()
    }

    pub(super) fn has_texts(&self, machine: &Machine) -> bool {
        self.has_bootenv_with_texts(machine) || self.options(machine).next().is_some()
    }

    fn has_bootenv_with_texts(&self, machine: &Machine) -> bool {
        let bootenv = self.get::<Bootenv>(self.bootenv_of(machine));
        bootenv.is_some_and(|it| it.templates().next().is_some() || it.kernel_args.contains('{'))
    }
}

/// As many as are tried: first one of each kind of machine, because those of one kind get by or fail
/// together for the most part.
pub fn varied(machines: Vec<&Machine>) -> Vec<&Machine> {
    varied_by(machines, |machine| machine.bootenv.clone())
}

fn varied_by(
    mut machines: Vec<&Machine>,
    bootenv_of: impl Fn(&Machine) -> String,
) -> Vec<&Machine> {
    machines.truncate(TOLD_APART_MAX);
    if machines.len() <= MACHINES_MAX {
        return machines;
    }
    let mut kinds = BTreeSet::new();
    let (mut varied, others): (Vec<_>, Vec<_>) = machines.into_iter().partition(|machine| {
        let params = machine.params.keys().chain(machine.sealed.keys());
        kinds.insert((
            bootenv_of(machine),
            &machine.profiles,
            params.collect::<Vec<_>>(),
            machine.labels.keys().collect::<Vec<_>>(),
            &machine.options,
        ))
    });
    varied.extend(others);
    varied.truncate(MACHINES_MAX);
    varied
}
