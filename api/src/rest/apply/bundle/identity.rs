//! Decides which stored machine a machine of a site file is, if the label `muster/source-id` says more than its name.

use std::collections::{BTreeMap, BTreeSet};

use muster_input::{Draft, SOURCE_ID_LABEL};
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{KindOfObject as _, Mac, Machine, ObjectKind, SetName};
use muster_storage::{Rejection, State};
use serde_json::Value;

/// What a file says about the identity of a machine.
struct FileMachine<'a> {
    name: &'a str,
    id: Option<&'a str>,
    macs: Vec<Mac>,
}

impl<'a> FileMachine<'a> {
    fn of(draft: &'a Draft) -> Option<Self> {
        let labels = draft.fields.get("labels");
        let macs = draft.fields.get("macs").and_then(Value::as_array);
        let macs = macs.into_iter().flatten();
        Some(Self {
            name: draft.key().filter(|_| draft.kind == ObjectKind::Machine)?,
            id: labels.and_then(|labels| labels.get(SOURCE_ID_LABEL)?.as_str()),
            macs: macs.filter_map(|mac| mac.as_str()?.parse().ok()).collect(),
        })
    }

    fn shares_mac(&self, stored: &Machine) -> bool {
        stored.macs.iter().any(|mac| self.macs.contains(mac))
    }
}

/// The value of the label [`SOURCE_ID_LABEL`].
pub fn source_id(machine: &Machine) -> Option<&str> {
    machine.labels.get(SOURCE_ID_LABEL).map(String::as_str)
}

/// Whether a draft is a machine with the label [`SOURCE_ID_LABEL`].
pub fn has_source_id(draft: &Draft) -> bool {
    FileMachine::of(draft).is_some_and(|machine| machine.id.is_some())
}

/// Compares the machines of a bundle with the stored ones.
pub struct MachineMatcher<'a> {
    permissions: &'a Permissions,
    state: &'a State,
    set: &'a SetName,
    prunes: bool,
    in_file: BTreeMap<&'a str, FileMachine<'a>>,
    /// How many machines of the file have each id, and the stored ones that have it.
    by_id: BTreeMap<&'a str, (usize, Vec<&'a Machine>)>,
}

impl<'a> MachineMatcher<'a> {
    /// Reads all stored machines, to find those with the ids of the bundle.
    pub fn new(
        permissions: &'a Permissions,
        state: &'a State,
        set: &'a SetName,
        prunes: bool,
        drafts: impl Iterator<Item = &'a Draft>,
    ) -> Self {
        let machines = drafts.filter_map(FileMachine::of);
        let in_file: BTreeMap<_, _> = machines.map(|machine| (machine.name, machine)).collect();
        let mut by_id = BTreeMap::<&str, (usize, Vec<&Machine>)>::new();
        for id in in_file.values().filter_map(|machine| machine.id) {
            by_id.entry(id).or_default().0 += 1;
        }
        for machine in state.all::<Machine>() {
            if let Some((_, stored)) = source_id(machine).and_then(|id| by_id.get_mut(id))
                && permissions.sees(&AccessTarget::machine(machine))
            {
                stored.push(machine);
            }
        }
        Self {
            permissions,
            state,
            set,
            prunes,
            in_file,
            by_id,
        }
    }

    /// The name under which the bundle must write a machine, by its name in the file. Only those that differ.
    pub fn current_names(&self) -> BTreeMap<String, String> {
        let mut names = BTreeMap::new();
        let mut unmatched = Vec::new();
        for machine in self.in_file.values() {
            let stored = self.with_same_id(machine);
            match stored.or_else(|| self.with_same_hardware(machine)) {
                Some(stored) if stored.name == machine.name => {}
                // With an invalid name it is refused, as any new machine would be.
                Some(stored) if self.is_valid_name(stored, machine.name) => {
                    names.insert(machine.name.to_owned(), stored.name.clone());
                }
                _ => unmatched.push(machine),
            }
        }
        // A new machine can take the name of another one only when that is renamed or deleted.
        let vacated: BTreeSet<String> = names.values().cloned().collect();
        for machine in unmatched {
            if vacated.contains(machine.name) || self.has_other_namesake(machine) {
                names.insert(machine.name.to_owned(), self.waiting_name(machine));
            }
        }
        names
    }

    /// A name that no machine has, for one that waits for `name` or leaves it.
    pub fn spare_name(&self, name: &str) -> String {
        let mut names = (1..u32::MAX).map(|number| format!("{}{number}", spare_prefix(name)));
        let is_free = |spare: &String| {
            !self.in_file.contains_key(spare.as_str()) && self.state.machine(spare).is_none()
        };
        names.find(is_free).unwrap_or_default()
    }

    /// A machine without an id may wait since an earlier apply.
    fn waiting_name(&self, machine: &FileMachine<'_>) -> String {
        let prefix = spare_prefix(machine.name);
        let mut owners = self.owners(machine);
        let waiting = owners.find(|owner| owner.name.starts_with(&prefix));
        waiting.map_or_else(|| self.spare_name(machine.name), |owner| owner.name.clone())
    }

    /// Two inventories can use the same ids. So an id counts only together with the name, a MAC or the set.
    fn with_same_id(&self, machine: &FileMachine<'_>) -> Option<&'a Machine> {
        let (in_file, stored) = self.by_id.get(machine.id?)?;
        let find = |fits: &dyn Fn(&Machine) -> bool| stored.iter().copied().find(|one| fits(one));
        let namesake = find(&|stored| stored.name == machine.name);
        if namesake.is_some() || *in_file > 1 {
            return namesake;
        }
        find(&|stored| machine.shares_mac(stored))
            .or_else(|| find(&|stored| self.is_in_set(stored)))
    }

    /// The machine that a prune would delete because its id is gone, if a new id has all its MACs.
    fn with_same_hardware(&self, machine: &FileMachine<'_>) -> Option<&'a Machine> {
        machine.id.filter(|_| self.prunes)?;
        self.owners(machine).find(|stored| {
            source_id(stored).is_some_and(|id| !self.by_id.contains_key(id))
                && self.is_in_set(stored)
                && stored.macs.iter().all(|mac| machine.macs.contains(mac))
        })
    }

    /// Whether other hardware has the name of a machine. It must not inherit the BMC, secrets and claim of that one.
    fn has_other_namesake(&self, machine: &FileMachine<'_>) -> bool {
        let namesake = self.state.get::<Machine>(machine.name);
        namesake.is_some_and(|stored| {
            machine.id.is_some()
                && !machine.macs.is_empty()
                && !machine.shares_mac(stored)
                && (source_id(stored).is_some() || !self.is_in_set(stored))
        })
    }

    /// The visible machines that have one of its MACs.
    fn owners(&self, machine: &FileMachine<'_>) -> impl Iterator<Item = &'a Machine> {
        let macs = machine.macs.iter();
        let owners = macs.filter_map(|mac| self.state.machine_with_mac(*mac));
        owners.filter(|owner| self.permissions.sees(&AccessTarget::machine(owner)))
    }

    fn is_in_set(&self, machine: &Machine) -> bool {
        let applied = self
            .state
            .applied(ObjectKind::Machine, &machine.name, self.set);
        applied.is_some()
    }

    fn is_valid_name(&self, stored: &Machine, name: &str) -> bool {
        let renamed = Machine {
            name: name.to_owned(),
            ..stored.clone()
        };
        let mut violations = renamed.against(self.state).into_iter();
        !violations.any(
            |violation| matches!(violation, Rejection::Invalid { field, .. } if field == "name"),
        )
    }
}

fn spare_prefix(name: &str) -> String {
    format!("{name}-renaming-")
}
