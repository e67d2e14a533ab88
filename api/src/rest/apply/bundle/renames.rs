//! Renames the machines that a site file has under a new name. They are recognised by the label `muster/source-id`.
//!
//! A bundle cannot contain a rename, because its permissions are checked against the names before it. So the bundle is
//! written under the current names, all or none. Then each machine is renamed by a write of its own, and joins the set
//! again. If a rename is refused or interrupted, the next apply of the same files tries it again.

use std::collections::{BTreeMap, BTreeSet};

use muster_input::Draft;
use muster_site::machine_references::broken_records;
use muster_site::prepare::{self, Warning};
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::model::{ObjectKind, SetName};
use muster_types::apply::{Applied, Became, Pruning};
use muster_types::{Code, Problem};
use serde_json::Value;

use super::super::problems::Sent;
use super::Bundle;
use super::identity::MachineMatcher;
use crate::rest::machines::rename::RenameRequest;

/// A machine whose name in the file is not the one under which the bundle writes it.
pub struct Rename {
    current: String,
    wanted: String,
    /// A free name, for a machine that swaps its name with another one.
    spare: String,
    /// The machine as the file has it, and its position in the request.
    draft: Draft,
    index: usize,
}

impl Rename {
    /// The kind and the key under which the bundle writes the machine.
    pub fn object(&self) -> (&str, &str) {
        (ObjectKind::Machine.singular(), &self.current)
    }
}

/// Gives the sent machines, and the reservations that name them, their current names. Returns the renames that remain.
pub fn postpone(
    permissions: &Permissions,
    state: &State,
    set: &SetName,
    prunes: bool,
    sent: &mut [Sent],
) -> Vec<Rename> {
    let drafts = sent.iter().filter_map(|item| item.draft.as_ref().ok());
    let matcher = MachineMatcher::new(permissions, state, set, prunes, drafts);
    let current_names = matcher.current_names();
    let spares = current_names.values();
    let mut spares: BTreeMap<&String, String> = spares
        .map(|current| (current, matcher.spare_name(current)))
        .collect();

    let mut renames = Vec::new();
    for item in sent {
        let Ok(draft) = &mut item.draft else { continue };
        let field = match draft.kind {
            ObjectKind::Machine => "name",
            ObjectKind::Reservation => "machine",
            _ => continue,
        };
        let name = draft.fields.get(field).and_then(Value::as_str);
        let Some((wanted, current)) = name.and_then(|name| current_names.get_key_value(name))
        else {
            continue;
        };
        if draft.kind == ObjectKind::Machine {
            renames.push(Rename {
                current: current.clone(),
                wanted: wanted.clone(),
                spare: spares.remove(current).unwrap_or_default(),
                draft: draft.clone(),
                index: item.index,
            });
        }
        draft
            .fields
            .insert(field.to_owned(), current.clone().into());
    }
    renames
}

/// One write that renames a machine.
enum RenameStep<'a> {
    /// It gets its spare name, so that the others of a cycle can get theirs.
    MoveAside(&'a Rename),
    /// It gets the name that the file has.
    Finish(&'a Rename),
}

/// Puts each rename after the one that frees its name.
fn in_order(renames: &[Rename]) -> Vec<RenameStep<'_>> {
    /// The rename that wants a name, then the one that wants the name that this frees, and so on.
    fn chain<'a>(
        waiting: &mut BTreeMap<&str, &'a Rename>,
        mut free: &'a str,
    ) -> Vec<RenameStep<'a>> {
        let mut steps = Vec::new();
        while let Some(rename) = waiting.remove(free) {
            steps.push(RenameStep::Finish(rename));
            free = &rename.current;
        }
        steps
    }

    let by_wanted = renames.iter().map(|rename| (&*rename.wanted, rename));
    let mut waiting: BTreeMap<&str, &Rename> = by_wanted.collect();
    let held: BTreeSet<&String> = renames.iter().map(|rename| &rename.current).collect();
    let mut steps = Vec::new();
    for rename in renames
        .iter()
        .filter(|rename| !held.contains(&rename.wanted))
    {
        steps.extend(chain(&mut waiting, &rename.wanted));
    }
    while let Some((_, rename)) = waiting.pop_first() {
        steps.push(RenameStep::MoveAside(rename));
        steps.extend(chain(&mut waiting, &rename.current));
        steps.push(RenameStep::Finish(rename));
    }
    steps
}

/// The renames of one apply, while they are written.
struct Renaming<'a> {
    bundle: &'a Bundle<'a>,
    /// The name that each renamed machine has now, by the name under which the bundle has written it.
    names: BTreeMap<&'a str, &'a str>,
    /// The names that the files give to renamed machines.
    wanted: BTreeSet<&'a str>,
    warnings: Vec<String>,
    /// Why a machine is not renamed, by the same name.
    refusals: BTreeMap<&'a str, Warning>,
    /// The kinds and keys of those among them that `skip_protected` reports.
    skipped: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Renaming<'a> {
    fn name_of(&self, rename: &'a Rename) -> &'a str {
        let changed = self.names.get(&*rename.current).copied();
        changed.unwrap_or(&rename.current)
    }

    async fn run(&mut self, step: RenameStep<'a>) {
        let (rename, name) = match step {
            RenameStep::MoveAside(rename) => (rename, &rename.spare),
            RenameStep::Finish(rename) => (rename, &rename.wanted),
        };
        if self.refusals.contains_key(&*rename.current) {
            return;
        }
        let Err(problem) = self.write(rename, name).await else {
            return;
        };
        if self.names.contains_key(&*rename.current) {
            // If the old name is taken by now, the machine keeps its spare name until the next apply.
            let _ = self.write(rename, &rename.current).await;
        }
        if problem.code == Code::Protected && self.bundle.options.skip_protected {
            self.skipped.insert(rename.object());
        }
        let refusal = Warning {
            kind: ObjectKind::Machine,
            key: self.name_of(rename).to_owned(),
            text: format!(
                "it is not renamed to `{}` yet, and the next apply tries again: {}",
                rename.wanted, problem.detail
            ),
        };
        self.refusals.insert(&rename.current, refusal);
    }

    async fn write(&mut self, rename: &'a Rename, name: &'a str) -> Result<(), Problem> {
        let Bundle {
            app, caller, set, ..
        } = self.bundle;
        let key = self.name_of(rename);
        caller.read_written(app, |state| check_renamable(state, set, key, name))?;
        // Permissions are checked against the real state, which lacks a machine that a dry run has created.
        let is_stored = |state: &State| state.machine(&rename.current).is_some();
        if caller.dry_run.is_none() || app.cluster.read(is_stored) {
            let request = RenameRequest {
                key,
                name,
                if_match: None,
                by_set: Some(set),
                passes_name_on: self.wanted.contains(key),
            };
            let renamed = request.write(app, &caller.clone().without_key()).await?;
            self.warnings.extend(renamed.warnings);
        }
        self.names.insert(&rename.current, name);
        Ok(())
    }

    /// A renamed machine has left its sets. This applies it under its new name. Returns the revision of that write.
    async fn join_set(&self, renames: &[Rename]) -> Result<u64, Problem> {
        let sent = renames.iter().filter_map(|rename| {
            let name = self.names.get(&*rename.current)?;
            let mut draft = rename.draft.clone();
            draft.fields.insert("name".to_owned(), (*name).into());
            draft.read_at = None;
            Some(Sent::new(rename.index, Ok(draft), None))
        });
        let bundle = Bundle {
            app: self.bundle.app,
            caller: self.bundle.caller.for_object("renamed").without_key(),
            set: self.bundle.set.clone(),
            options: Pruning::default(),
            force: self.bundle.force,
            sources: self.bundle.sources.clone(),
            sent: sent.collect(),
        };
        Ok(bundle.apply_with_retries(&[]).await?.revision)
    }
}

/// The new names of the renames that no DNS record stops. One that is stopped takes no name, which may stop the next.
fn taken_names<'a>(state: &State, renames: &'a [Rename]) -> BTreeSet<&'a str> {
    let mut taken = BTreeSet::from_iter(renames.iter().map(|rename| &*rename.wanted));
    let has_records = |it: &&Rename| !broken_records(state, &it.current, &it.wanted).is_empty();
    let mut at_risk = Vec::from_iter(renames.iter().filter(has_records));
    while let Some(stopped) = at_risk.iter().position(|it| !taken.contains(&*it.current)) {
        taken.remove(&*at_risk.swap_remove(stopped).wanted);
    }
    taken
}

/// Refuses a name that is taken, and a machine that another set would no longer find, or would take for another one.
fn check_renamable(state: &State, set: &SetName, old: &str, new: &str) -> Result<(), Problem> {
    let mut sets = state.sets_of(ObjectKind::Machine, old);
    let detail = if let Some(other) = sets.find(|applied| applied.set != *set) {
        format!(
            "set `{}` has it under its old name; change the name in those files, and run `muster machines rename`",
            other.set
        )
    } else if state.machine(new).is_some() {
        "another machine has this name".to_owned()
    } else {
        return Ok(());
    };
    Err(Problem::new(Code::Conflict, detail))
}

/// Renames the machines after their bundle is written, and says so in its answer. What fails now is only a warning.
pub async fn finish(bundle: &Bundle<'_>, mut renames: Vec<Rename>, answer: &mut Applied) {
    let skipped = answer.items.iter().filter(|item| item.skipped.is_some());
    let skipped = BTreeSet::from_iter(skipped.map(|item| (item.kind.as_str(), item.key.as_str())));
    renames.retain(|rename| !skipped.contains(&rename.object()));
    let mut renaming = Renaming {
        bundle,
        names: BTreeMap::new(),
        wanted: bundle
            .caller
            .read_written(bundle.app, |state| taken_names(state, &renames)),
        warnings: Vec::new(),
        refusals: BTreeMap::new(),
        skipped: BTreeSet::new(),
    };
    for step in in_order(&renames) {
        renaming.run(step).await;
    }
    if !renaming.names.is_empty() && bundle.caller.dry_run.is_none() {
        match renaming.join_set(&renames).await {
            Ok(revision) => answer.revision = revision,
            Err(problem) => renaming.warnings.push(format!(
                "the renamed machines are in no set until you apply the files again: {}",
                problem.detail
            )),
        }
    }
    for item in &mut answer.items {
        if renaming
            .skipped
            .contains(&(item.kind.as_str(), item.key.as_str()))
        {
            item.skipped = Some(true);
        }
    }
    show_names(answer, &renaming.names);
    let hurts = bundle.caller.use_warnings.take();
    let warnings = answer.told.warnings.get_or_insert_default();
    warnings.extend(hurts.iter().cloned());
    let refusals: Vec<Warning> = renaming.refusals.into_values().collect();
    warnings.extend(prepare::told(&refusals));
    warnings.extend(renaming.warnings);
    answer.hurts.extend(hurts);
}

/// Puts the new names of machines into the answer of the bundle, which has the old ones.
fn show_names(answer: &mut Applied, names: &BTreeMap<&str, &str>) {
    let items = answer.items.iter_mut();
    for item in items.filter(|item| item.kind == ObjectKind::Machine.singular()) {
        let Some(name) = names.get(&*item.key).filter(|name| **name != item.key) else {
            continue;
        };
        let old = std::mem::replace(&mut item.key, (*name).to_owned());
        let after = item.sides.as_mut().and_then(|sides| sides.after.as_mut());
        if let Some(fields) = after.and_then(|after| after.0.as_object_mut()) {
            fields.insert("name".to_owned(), (*name).into());
        }
        if item.result != Became::Created {
            item.result = Became::Changed;
            item.fields.insert(0, "name".to_owned());
            item.renamed_from = Some(old);
        }
    }
}
