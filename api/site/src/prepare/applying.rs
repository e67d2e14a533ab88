//! Applies the objects of a file. Each result is merged from the file, the stored object, and what the last
//! apply wrote.

use std::borrow::Cow;
use std::sync::Arc;

use muster_input::merge::{Before, Digest, MergedFields, changes, edited, left, merge, remembered};
use muster_input::{Draft, PASSWORD, PASSWORD_HASH, required};
use muster_input::{options, options6};
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{
    Applied, AppliedBootenv, AppliedFields, BIOS_PARAM, Bmc, LOCAL, Object, ObjectKind, SetName,
    Settings, SharedParams, StoredRecord, bios_passwords,
};
use muster_storage::{Command, Revision, State};
use muster_types::apply::{AppliedObject, Became};
use muster_types::headers::Files;
use muster_types::{Code, Problem};
use serde_json::Value;

use super::digests::Digests;
use super::sets::{Versions, contested, subtract};
use super::{Warning, bootenv, dhcp};
use crate::{view, visible};

/// How many fields of one object an answer names.
const NAMED_MAX: usize = 100;

/// Fields that name the owner of a reservation. A reservation has only one owner.
const OWNERS: [&str; 6] = [
    "mac",
    "client_id",
    "machine",
    "uuid",
    "circuit_id",
    "remote_id",
];

const BOOTENV: &str = "bootenv";
const PARAMS: &str = "params";

/// The advice when two files of one set have the same object.
const KEEP_BOTH: &str = "to keep both, put them into one file, or give each file its own set with `muster apply --set NAME`";

/// An object of a file, with the stored object.
pub struct Applying {
    /// What the file says.
    file: MergedFields,
    /// The name of the file, if the client has said it.
    file_name: Option<String>,
    known: Option<Arc<StoredRecord<Object>>>,
    set: SetName,
    last: Option<Arc<Applied>>,
    /// What other sets have written into it.
    others: Vec<Arc<Applied>>,
    /// Whether the set remembers what is applied. It does not for a change by hand.
    remembers: bool,
    /// Whether it was read from the cluster and edited. Then it has a revision.
    was_read: bool,
    /// Whether the user may write only some of its fields, or the file says that it has only some.
    is_limited: bool,
    /// Whether the user may read its secrets.
    reads_secrets: bool,
    /// What the next apply must know about the bootenv of a machine.
    bootenv: Option<AppliedBootenv>,
    /// Whether the machine has its bootenv from an install or a job.
    by_install: bool,
    /// Whether it keeps that, because the file asks for nothing new.
    keeps_bootenv: bool,
    /// A warning about that.
    warning: Option<Warning>,
}

/// The result for an object, without its fields.
pub fn became(kind: ObjectKind, key: String, result: Became) -> AppliedObject {
    AppliedObject {
        kind: kind.singular().to_owned(),
        key,
        result,
        ..AppliedObject::default()
    }
}

/// What to propose for an object.
pub struct ApplyStep {
    /// A condition that must hold. All conditions come before the writes.
    pub guard: Option<Command>,
    /// The write, if there is something to write.
    pub write: Option<Command>,
    /// The result for the object.
    pub became: AppliedObject,
    /// A warning about it.
    pub warning: Option<Warning>,
    /// What it removes that another file has set.
    pub undoes: Option<Warning>,
}

impl Applying {
    /// Merges the object of a file into the stored one. The second value is what to write.
    pub fn new(
        permissions: &Permissions,
        state: &State,
        set: &SetName,
        draft: Draft,
    ) -> Result<(Self, Draft), Problem> {
        let Draft {
            kind,
            fields: mut file,
            read_at,
            is_partial,
            ..
        } = draft;
        let key = match kind {
            ObjectKind::Settings => Settings::name(),
            kind => text(&file, kind.key_field()).unwrap_or_default().to_owned(),
        };
        let known = state.object(kind, &key).cloned();
        let may = |verb| {
            known
                .as_ref()
                .is_none_or(|it| permissions.may(verb, &AccessTarget::object(state, &it.object)))
        };
        let reads_secrets = may(Verb::Secrets);
        let is_limited = is_partial || !may(Verb::Write);
        // Then the file is a patch. It takes nothing back, and is not remembered.
        let last = state
            .applied(kind, &key, set)
            .filter(|_| !is_limited)
            .cloned();
        let others = state.sets_of(kind, &key).filter(|it| it.set != *set);
        let others: Vec<_> = others.cloned().collect();
        let mut own = last
            .as_ref()
            .map(|last| Cow::Borrowed(&last.fields))
            .unwrap_or_default();
        for other in &others {
            // The other set needs an object that is complete.
            let left = subtract(own.into_owned(), &other.fields)
                .into_iter()
                .filter(|(name, _)| !required(kind).contains(name) && name != PASSWORD_HASH);
            own = Cow::Owned(left.collect());
        }
        // Params are most of a machine, and most applies change those of few machines.
        let same_params = known
            .as_deref()
            .and_then(|known| same_params(&known.object, &file));
        let params_aside = same_params.as_ref().and_then(|_| file.remove_entry(PARAMS));
        let mut fields = match &known {
            Some(record) if same_params.is_some() => {
                editable(permissions, state, &record.object.without_machine_params())
            }
            Some(record) => editable(permissions, state, &record.object),
            None => MergedFields::new(),
        };
        let names = |owner: &&str| file.get(*owner).is_some_and(|value| !value.is_null());
        // A part of a reservation may name only one of the two ids of its switch port.
        if kind == ObjectKind::Reservation && !is_partial && OWNERS.iter().any(names) {
            fields.retain(|name, _| !OWNERS.contains(&name.as_str()));
        }
        name_options_alike(kind, &mut file, &fields);
        merge(&mut fields, &file, Some(&own));
        file.extend(params_aside);
        // An edited copy is a change by hand. It must not bring its object into a set, which could then prune it.
        let is_by_hand = is_limited
            || read_at.is_some() && known.is_some() && last.is_none() && set.is_default();
        let said = text(&file, BOOTENV).filter(|_| kind == ObjectKind::Machine);
        let mut applying = Self {
            bootenv: said.map(|said| AppliedBootenv {
                said: said.to_owned(),
                after: None,
            }),
            file,
            file_name: None,
            known,
            set: set.clone(),
            last,
            others: if is_by_hand { Vec::new() } else { others },
            remembers: !is_by_hand,
            was_read: read_at.is_some(),
            is_limited,
            reads_secrets,
            by_install: false,
            keeps_bootenv: false,
            warning: None,
        };
        applying.settle_machine(state, &mut fields)?;
        applying.settle_urls(&mut fields);
        let mut merged = Draft::of_fields(kind, fields)?;
        merged.read_at = read_at;
        merged.same_params = same_params;
        Ok((applying, merged))
    }

    /// Whether the object stays as it is, and only other sets have it.
    pub fn keeps_object_of_other_sets(&self, object: &Object) -> bool {
        let is_unchanged = self.known.as_ref().is_some_and(|it| it.object == *object);
        is_unchanged && self.last.is_none() && !self.others.is_empty()
    }

    /// Says which file the object comes from.
    pub fn comes_from(&mut self, file_name: Option<&str>) {
        self.file_name = file_name.map(str::to_owned);
    }

    /// Says that the object comes from an export. That only describes what an install or a job has decided, so the
    /// bootenv in the unchanged site file must not look new afterwards.
    pub fn comes_from_export(&mut self) {
        let last = self.last.as_deref().and_then(|last| last.bootenv.as_ref());
        if self.keeps_bootenv && last.is_some() {
            self.bootenv = last.cloned();
        }
    }

    /// The name of the file for the next apply. An edited copy does not take the place of the site file.
    fn remembered_name(&self) -> Option<String> {
        if self.was_read {
            return self.last.as_ref()?.file.clone();
        }
        let name = self.file_name.clone();
        name.filter(|name| name != Files::NAMELESS)
    }

    /// The last apply of this set and words for its file, if that was another file. If its name is not known, it counts as
    /// another one if the two have no field in common.
    fn other_file(&self) -> Option<(&Applied, String)> {
        let last = self.last.as_deref().filter(|_| !self.was_read)?;
        let name = self.file_name.as_ref()?;
        let other = match &last.file {
            Some(other) if other != name => format!("file `{other}`"),
            None if !last.fields.keys().any(|it| self.file.contains_key(it)) => {
                "an earlier file".to_owned()
            }
            _ => return None,
        };
        Some((last, other))
    }

    /// A problem for each secret of another file that would be removed only because this file lacks it. The history has no
    /// secrets, so no revert could bring it back.
    pub fn lost_secrets(&self, object: &Object, digests: &Digests) -> Vec<Problem> {
        let Some((known, (_, other))) = self.known.as_deref().zip(self.other_file()) else {
            return Vec::new();
        };
        let names = known.object.sealed().map(|(name, _)| name);
        let gone = names.filter(|name| object.sealed().all(|(own, _)| own != *name));
        let mut lost = Vec::from_iter(gone.map(field_of_secret));
        if lost.is_empty() {
            return Vec::new();
        }
        let became = self.became(object, &digests.look_into(object), digests);
        lost.retain(|path| {
            let field = path.split('.').next().unwrap_or_default();
            let is_asked_for = self.file.get(field).is_some_and(Value::is_null);
            let has_it = |taken: &String| path == taken || path.starts_with(&format!("{taken}."));
            !is_asked_for && became.taken_back.iter().any(has_it)
        });
        let problem = |path: &String| {
            let detail = format!(
                "{path}: this would delete the secret that {other} has set; {KEEP_BOTH}. If it should go, remove it first with a patch"
            );
            Problem::of_field(Code::Conflict, path, detail)
        };
        lost.iter().map(problem).collect()
    }

    /// Says which of the fields that are taken back another file of this set has set.
    fn undoes(&self, taken_back: &[String]) -> Option<String> {
        let (last, other) = self.other_file()?;
        let was_set = |path: &&str| {
            let field = path.split('.').next().unwrap_or_default();
            last.fields.contains_key(field)
        };
        let removed = Vec::from_iter(taken_back.iter().map(String::as_str).filter(was_set));
        (!removed.is_empty()).then(|| {
            format!(
                "this removes {}, which {other} has set; {KEEP_BOTH}",
                removed.join(", ")
            )
        })
    }

    /// An existing machine keeps what a file cannot change: its UUID, and what an install or a job makes it boot.
    fn settle_machine(&mut self, state: &State, fields: &mut MergedFields) -> Result<(), Problem> {
        let Some(Object::Machine(machine)) = self.known.as_deref().map(|known| &known.object)
        else {
            return Ok(());
        };
        // It never changes, even if the file no longer has it.
        let uuid = || machine.uuid.to_string().into();
        fields.entry("uuid").or_insert_with(uuid);
        // A value that is not a string is refused later.
        let Some(meant) = fields.get(BOOTENV).map_or(Some(LOCAL), Value::as_str) else {
            return Ok(());
        };
        let last = self.last.as_deref().and_then(|last| last.bootenv.as_ref());
        let booted = state.bootenv_of(machine);
        let decided = bootenv::Decided::of(state, machine, last);
        self.by_install = decided.is_some();
        let standing = decided.filter(|decided| decided.stands_against(meant));
        self.keeps_bootenv = standing.is_some();
        if standing.is_none() {
            state.check_bootenv_change(machine, meant)?;
        }
        // An edited copy in which the bootenv is unchanged makes no statement about it.
        let said = match self.bootenv.take() {
            Some(said) if self.was_read && said.said == booted => last.cloned(),
            said => said,
        };
        let after = match standing {
            Some(_) => last.and_then(|last| last.after),
            None => bootenv::overruled_install(state, machine, meant),
        };
        self.bootenv = said.map(|said| AppliedBootenv { after, ..said });
        if let Some(decided) = standing {
            self.warning = decided.warning(meant).filter(|_| self.last.is_some());
            fields.insert(BOOTENV.to_owned(), machine.bootenv.clone().into());
        }
        Ok(())
    }

    /// An existing webhook or driver keeps a URL if the file has it as a reader sees it, without its path.
    fn settle_urls(&self, fields: &mut MergedFields) {
        let Some(known) = self.known.as_deref() else {
            return;
        };
        for &name in muster_input::secrets::called_urls(known.object.kind()) {
            if let Some(url) = text(&known.object.fields(), name)
                && text(fields, name) == Some(visible::url_without_path(url).as_str())
            {
                fields.insert(name.to_owned(), url.into());
            }
        }
    }

    /// A problem for each field to which another set gives a different value.
    pub fn conflicts(&self, object: &Object, digests: &Digests) -> Vec<Problem> {
        let Some(known) = self.known.as_deref().filter(|_| !self.others.is_empty()) else {
            return Vec::new();
        };
        let stored = digests.look_into(&known.object);
        let mut written = match self.reads_secrets {
            true => digests.look_into(object),
            false => digests.look_into_change(&known.object, object),
        };
        if let Some(bootenv) = self.bootenv.as_ref().filter(|_| !self.was_read) {
            // An install may have changed it.
            written.insert(BOOTENV.to_owned(), bootenv.said.clone().into());
        }
        let versions = Versions {
            // An edited copy names all fields, but only those count that were changed.
            file: (!self.was_read).then_some(&self.file),
            stored: Some(&stored),
            written: Some(&written),
        };
        let mut problems = Vec::new();
        for other in &self.others {
            let digest = digests.of(other.kind, &other.key, other.digested_by);
            let digest = digest.as_ref().map(|digest| digest as Digest<'_>);
            let (own, theirs) = (&self.set, &other.set);
            for field in contested(&other.fields, digest, versions, "") {
                let field = if field == PASSWORD_HASH {
                    PASSWORD
                } else {
                    &field
                };
                let detail = format!(
                    "{field}: set `{own}` and set `{theirs}` give this field different values; remove it from \
                     one of them, or run `muster sets forget {theirs}` if that set is no longer used"
                );
                let sets = [own.to_string(), theirs.to_string()];
                problems.push(Problem::of_field(Code::Conflict, field, detail).with("sets", sets));
            }
        }
        problems
    }

    /// What to propose, now that the object is checked and its secrets are encrypted.
    pub fn step(self, object: Object, digests: &Digests) -> ApplyStep {
        let (kind, key) = (object.kind(), object.key());
        let written = digests.look_into(&object);
        let became = self.became(&object, &written, digests);
        let read = self.known.as_ref();
        let read = read.map_or_else(Revision::default, |record| record.revision);
        let stays = became.result == Became::Unchanged;
        // Said once, because most sites mean it so.
        let told_before = self
            .known
            .as_ref()
            .and_then(|it| dhcp::withheld(&it.object));
        let withheld = dhcp::withheld(&object).filter(|text| Some(text) != told_before.as_ref());
        let warning = self.warning.clone().or(withheld.map(|text| Warning {
            kind,
            key: key.clone(),
            text,
        }));
        let undoes = self.undoes(&became.taken_back).map(|text| Warning {
            kind,
            key: key.clone(),
            text,
        });
        let (mut guard, mut write) = (None, None);
        if self.remembers {
            let digested_by = digests.newest();
            let fields = self.remembered(kind, &key, written, digests);
            let file = self.remembered_name();
            let is_known = match self.last.as_deref() {
                // Another name of the file is no reason to write.
                Some(last) => {
                    !last.is_pruned && last.fields == fields && last.bootenv == self.bootenv
                }
                None => self.was_read && fields.is_empty(),
            };
            // If others change an unchanged object meanwhile, their change counts as later than this apply.
            write = (!stays || !is_known).then_some(Command::Apply {
                object,
                read,
                digested_by,
                fields,
                bootenv: self.bootenv,
                set: self.set,
                file,
            });
        } else if self.known.is_none() {
            let mode = PutMode::Create;
            write = Some(Command::Put { object, mode });
        } else if !stays {
            guard = Some(Command::Expect {
                kind,
                key,
                revision: read,
            });
            let mode = PutMode::Apply;
            write = Some(Command::Put { object, mode });
        }
        ApplyStep {
            guard,
            write,
            became,
            warning,
            undoes,
        }
    }

    fn became(&self, object: &Object, written: &MergedFields, digests: &Digests) -> AppliedObject {
        let (kind, key) = (object.kind(), object.key());
        let mut became = became(kind, key, Became::Created);
        let Some(known) = self.known.as_deref().map(|record| &record.object) else {
            return became;
        };
        became.result = match known == object {
            true => Became::Unchanged,
            false => Became::Changed,
        };
        let blank = digests.look_into_blank(kind);
        let digest = self.last.as_deref().and_then(|last| {
            let digest = digests.of(kind, &became.key, last.digested_by)?;
            Some((&last.fields, digest))
        });
        if became.result == Became::Changed {
            let before = Before {
                file: &self.file,
                last: digest.as_ref().map(|(fields, _)| *fields),
                blank: &blank,
                digest: &|path, value| digest.as_ref().map_or(0, |(_, digest)| digest(path, value)),
            };
            let has_same_params = known
                .params()
                .zip(object.params())
                .is_some_and(|(old, new)| {
                    std::ptr::eq(old.plain, new.plain)
                        && old.sealed.is_empty()
                        && new.sealed.is_empty()
                });
            let [known, object] = [known, object].map(|it| match has_same_params {
                true => it.without_machine_params(),
                false => it.clone(),
            });
            let (old, new) = (
                digests.look_into(&known),
                digests.look_into_change(&known, &object),
            );
            for change in changes(&old, &new, &before) {
                if change.over_others && !(self.by_install && change.field == BOOTENV) {
                    became.over.push(change.field.clone());
                }
                if change.taken_back {
                    became.taken_back.push(change.field.clone());
                }
                became.fields.push(change.field);
            }
        }
        if !self.is_limited && (self.last.is_none() && self.others.is_empty() || self.was_read) {
            let usual = match kind {
                ObjectKind::Settings => {
                    digests.look_into(&Object::Settings(Box::new(Settings::with_roles())))
                }
                _ => blank,
            };
            became.left = left(written, &self.file, &usual);
            // Nobody keeps these in a file.
            became.left.retain(|name| {
                name != PASSWORD_HASH && name != "owner" && !name.starts_with("identity.")
            });
        }
        for names in [
            &mut became.fields,
            &mut became.over,
            &mut became.taken_back,
            &mut became.left,
        ] {
            names.truncate(NAMED_MAX);
            // The name of the field as people write it.
            for name in names.iter_mut().filter(|name| *name == "password_hash") {
                "password".clone_into(name);
            }
        }
        became
    }

    /// What the next apply must know about this one.
    fn remembered(
        &self,
        kind: ObjectKind,
        key: &str,
        mut written: MergedFields,
        digests: &Digests,
    ) -> AppliedFields {
        if let Some(bootenv) = &self.bootenv {
            // An install may have changed it.
            written.insert(BOOTENV.to_owned(), bootenv.said.clone().into());
        }
        let named = match digests.of(kind, key, digests.newest()) {
            Some(digest) => remembered(&self.file, &written, &digest),
            None => remembered(&self.file, &written, &|_, _| 0),
        };
        let named = AppliedFields::from_iter(
            named
                .into_iter()
                .filter(|(name, _)| name != kind.key_field()),
        );
        match self.known.as_deref().filter(|_| self.was_read) {
            Some(known) => {
                let last = self.last.as_deref();
                let by_same = last.is_some_and(|last| last.digested_by == digests.newest());
                let last = last.map(|last| &last.fields);
                let known = digests.look_into(&known.object);
                edited(named, last, by_same, &known, &written)
            }
            None => named,
        }
    }
}

/// The params of a stored machine, if the file has exactly these. Then a merge would not change them.
fn same_params(known: &Object, file: &MergedFields) -> Option<SharedParams> {
    let Object::Machine(machine) = known else {
        return None;
    };
    let said = file.get(PARAMS)?.as_object()?;
    let is_same = said.len() == machine.params.len()
        && said
            .iter()
            .all(|(name, value)| machine.params.get(name) == Some(value));
    (is_same && machine.sealed.is_empty()).then(|| machine.params.clone())
}

/// The fields of a stored object that changes are merged into. A hidden machine is given by its UUID.
pub fn editable(permissions: &Permissions, state: &State, object: &Object) -> MergedFields {
    let mut fields = view::public_fields(state, object);
    if let Object::Reservation(reservation) = object
        && let Some(machine) = reservation
            .machine
            .and_then(|uuid| state.machine_with_uuid(uuid))
        && !permissions.sees(&AccessTarget::machine(machine))
    {
        fields.insert("machine".to_owned(), machine.uuid.to_string().into());
    }
    fields
}

/// Gives the options of a file the same names as the stored ones. An option by number and by name is the same.
fn name_options_alike(kind: ObjectKind, file: &mut MergedFields, known: &MergedFields) {
    if let (Some(Value::Object(file)), Some(Value::Object(known))) =
        (file.get_mut("dhcp"), known.get("dhcp"))
    {
        name_options_alike(kind, file, known);
    }
    let known = known.get("options").and_then(Value::as_object);
    let file = file.get_mut("options").and_then(Value::as_object_mut);
    let Some((known, file)) = known.zip(file) else {
        return;
    };
    let code_of = |key: &str| match kind {
        ObjectKind::Subnet6 => options6::code_of(key).ok(),
        _ => options::code_of(key).ok().map(u16::from),
    };
    for name in known.keys().filter(|name| code_of(name).is_some()) {
        let same = |other: &&String| code_of(other) == code_of(name);
        if !file.contains_key(name)
            && let Some(other) = file.keys().find(same).cloned()
            && let Some(value) = file.remove(&other)
        {
            file.insert(name.clone(), value);
        }
    }
}

/// Where a file has the secret of a machine or a profile that is stored under this name.
fn field_of_secret(sealed_name: &str) -> String {
    match bios_passwords::setting_of(sealed_name) {
        Some(setting) => format!("params.{BIOS_PARAM}.{setting}"),
        None if sealed_name == Bmc::SEALED_NAME => "bmc.password".to_owned(),
        None => format!("params.{sealed_name}"),
    }
}

fn text<'a>(fields: &'a MergedFields, name: &str) -> Option<&'a str> {
    fields.get(name)?.as_str()
}
