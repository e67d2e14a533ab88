//! Cobbler 2.8 and 3. Its settings, distros and profiles become profiles, each with what differs from its parent.
//!
//! The systems are blended twice. First the templates must know which words are variables; then the machines get those
//! that the templates use.

mod blend;
mod bootenvs;
mod cheetah;
mod infiniband;
mod network;
mod nics;
mod own;
mod source;
mod systems;
#[cfg(test)]
mod tests;
mod texts;
mod translated;

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{Object, ObjectKind, Profile};
use serde_json::Value;

use super::machines::{self, PASSWORD};
use super::record::{Idle, SourceObject};
use super::report::{FindingKind, MigrationReport, SourcePlace};
use super::site::HASH;
use super::{Import, isc};
use crate::ImportError;
use blend::{Blend, INHERIT, KERNEL_ARGS, Variables, field_text};
use nics::Nic;
use source::CobblerSource;
use texts::Texts;

/// How deeply profiles may be nested.
const DEPTH_MAX: usize = 32;

/// Cobbler writes the defaults for virtual machines into each object, whether or not koan makes any.
const IDLE: Idle = Idle {
    books: "uid ctime mtime depth children is_subobject tree_build_time",
    defaults: "arch=x86_64 dhcp_tag=default enable_menu=true enable_menu=1 virt_auto_boot=true virt_auto_boot=1 virt_bridge=xenbr0 \
               virt_bridge=virbr0 virt_cpus=1 virt_disk_driver=raw virt_file_size=5 virt_file_size=5.0 virt_ram=512 virt_type=xenpv \
               virt_type=auto",
};

/// What any field has that is not set.
const UNSET: [&str; 4] = [INHERIT, "false", "0", "-1"];

/// The position of the settings among the levels.
const SETTINGS: usize = 0;

/// The settings, a distro or a profile.
struct Level<'a> {
    name: String,
    record: Option<&'a SourceObject>,
    parent: Option<usize>,
    blend: Blend,
    variables: Variables,
    /// Its profile in Muster and those above it, the innermost first.
    profiles: Vec<String>,
}

/// A level with the template that it or one of its systems names. Each has its own bootenv.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Install {
    level: usize,
    template: String,
}

impl Install {
    fn of(level: usize, blend: &Blend) -> Self {
        Self {
            level,
            template: blend.text("autoinstall"),
        }
    }
}

/// The names of a bootenv and of its answer file.
#[derive(Clone)]
struct Installer {
    bootenv: String,
    answers: String,
}

struct CobblerReader<'a, 'b> {
    source: &'a CobblerSource,
    texts: Texts<'a, 'b>,
    /// The fields that the import or a template may read.
    wanted: BTreeSet<String>,
    /// Parents come before their children.
    levels: Vec<Level<'a>>,
    profiles: BTreeMap<&'a str, usize>,
    /// The variables that some child removes. A param cannot be removed, so only machines have these.
    removed: BTreeSet<String>,
    /// None if it cannot be translated.
    installers: BTreeMap<Install, Option<Installer>>,
    /// The fields that keep the books, or that nobody reads and that have their defaults.
    idle: BTreeSet<String>,
}

pub fn read(import: &mut Import<'_>) -> Result<(), ImportError> {
    let source = CobblerSource::read(import)?;
    if source.settings.is_none() {
        let text = "The settings are missing, so `$server`, `$default_password_crypted` and the like stay as text. Name \
                    /etc/cobbler too, or give --root.";
        import.report.left_out(&source.place, "settings", text);
    }
    if source.dhcpd.is_empty() {
        let text = "Cobbler has no subnets. Name the dhcpd.conf that it has generated too, or write the subnets yourself.";
        import.report.check(&source.place, "dhcpd.conf", text);
    } else {
        isc::read(import, &source.dhcpd)?;
        machines::take_over_booting(import);
    }
    let mut reader = CobblerReader {
        source: &source,
        texts: Texts::new(import, &source),
        wanted: wanted_fields(&source),
        levels: Vec::new(),
        profiles: BTreeMap::new(),
        removed: BTreeSet::new(),
        installers: BTreeMap::new(),
        idle: BTreeSet::new(),
    };
    reader.blend_levels();
    reader.translate();
    for level in 0..reader.levels.len() {
        reader.write_profile(level);
    }
    for (name, system) in &source.systems {
        reader.write_machine(name, system);
    }
    for (name, repo) in &source.repos {
        reader.finish(repo.clone(), name, &translated::OF_REPO);
    }
    reader.texts.name_unused();
    let idle = Vec::from_iter(reader.idle).join("`, `");
    if !idle.is_empty() {
        let text = format!(
            "These fields keep Cobbler's books, or are unused and have their defaults: `{idle}`."
        );
        import.report.note(
            FindingKind::NoEffect,
            &[],
            &source.place,
            "all objects",
            text,
        );
    }
    explain_repos(&source, &mut import.report);
    Ok(())
}

/// Each word that could name a field, also as the default that the settings have for it.
fn wanted_fields(source: &CobblerSource) -> BTreeSet<String> {
    let kinds = [&source.distros, &source.profiles, &source.systems];
    let objects = kinds
        .into_iter()
        .flat_map(BTreeMap::values)
        .chain(&source.settings);
    let values = String::from_iter(objects.flat_map(blend::with_variables));
    let mut words = BTreeSet::from_iter(blend::READ.split_whitespace());
    words.extend(texts::words_of(&values));
    for template in source.templates.values() {
        words.extend(texts::words_of(&template.text));
    }
    for (name, snippet) in &source.snippets {
        if own::replacement(name).is_none() {
            words.extend(texts::words_of(&snippet.text));
        }
    }
    let names = |word: &str| [word.to_owned(), format!("default_{word}")];
    words.into_iter().flat_map(names).collect()
}

fn explain_repos(source: &CobblerSource, report: &mut MigrationReport) {
    for profile in source.profiles.values() {
        for name in blend::field_texts(profile, "repos") {
            if name != INHERIT && !source.repos.contains_key(&name) {
                report.left_out(
                    &profile.place,
                    &name,
                    "The repo is missing, and is left out.",
                );
            }
        }
    }
    for (name, repo) in &source.repos {
        let text = "Only its URL and its options are kept, in the params `yum_repo_stanza` and `yum_config_stanza`. Muster mirrors no packages.";
        report.differs(&repo.place, name, text);
        report.used(&repo.place);
    }
}

/// The profile that a profile inherits from. Some versions name the distro here, and a profile can have the name of its
/// distro, so the depth must tell.
fn parent_of(profile: &SourceObject) -> Option<String> {
    let parent = field_text(profile, "parent");
    let is_deep = field_text(profile, "depth")
        .parse::<u32>()
        .is_ok_and(|it| it > 1);
    let is_profile = !parent.is_empty() && (is_deep || parent != field_text(profile, "distro"));
    is_profile.then_some(parent)
}

/// How many profiles are above one, up to [`DEPTH_MAX`].
fn depth_of(profile: &SourceObject, source: &CobblerSource) -> usize {
    let above = |name: &String| parent_of(source.profiles.get(name)?);
    std::iter::successors(parent_of(profile), above)
        .take(DEPTH_MAX)
        .count()
}

/// The value of a param for a variable. The report says what will not work in it.
fn checked(name: &str, value: &Value, place: &SourcePlace, report: &mut MigrationReport) -> Value {
    let text = value.as_str().unwrap_or_default();
    if text.contains("@@") || name == KERNEL_ARGS && text.contains('$') {
        let said =
            "The value has a variable that is secret, or that this object lacks. It stays as text.";
        report.check(place, name, said);
    }
    // A secure param cannot stand in kernel arguments.
    let is_open = |word: &&str| !PASSWORD.iter().chain(&*HASH).any(|it| it.is_match(word));
    if name != KERNEL_ARGS || is_open(&text) {
        return value.clone();
    }
    let said =
        "A kernel option has a password. It is left out, because kernel arguments get no secrets.";
    report.left_out(place, name, said);
    Vec::from_iter(text.split(' ').filter(is_open))
        .join(" ")
        .into()
}

impl<'a> CobblerReader<'a, '_> {
    fn blend_levels(&mut self) {
        let source = self.source;
        self.add_level("cobbler", "", source.settings.as_ref(), None);
        let mut distros = BTreeMap::new();
        for (name, record) in &source.distros {
            let level = self.add_level(name, "distro", Some(record), Some(SETTINGS));
            distros.insert(name.as_str(), level);
        }
        let mut profiles = Vec::from_iter(&source.profiles);
        profiles.sort_by_cached_key(|(_, record)| depth_of(record, source));
        for (name, record) in profiles {
            let parent = match parent_of(record) {
                Some(parent) => self.profiles.get(parent.as_str()).copied(),
                None => distros.get(field_text(record, "distro").as_str()).copied(),
            };
            let report = &mut self.texts.import.report;
            if depth_of(record, source) == DEPTH_MAX {
                // Cobbler cannot blend a circle either.
                let text = "Its parents form a circle or are nested too deeply, so it is left out.";
                report.old_server_refuses(&record.place, name, text);
            } else if parent.is_none() {
                let text = "Its parent or its distro is missing, so it is left out.";
                report.left_out(&record.place, name, text);
            } else {
                let level = self.add_level(name, "profile", Some(record), parent);
                self.profiles.insert(name, level);
            }
        }
    }

    /// `kind` is empty for the settings. Returns its position.
    fn add_level(
        &mut self,
        name: &str,
        kind: &str,
        record: Option<&'a SourceObject>,
        parent: Option<usize>,
    ) -> usize {
        let above = parent.and_then(|it| self.levels.get(it));
        let mut blend = above.map(|it| it.blend.clone()).unwrap_or_default();
        if let Some(record) = record {
            blend = blend.child(record, &self.wanted);
        }
        if !kind.is_empty() {
            blend.set(&format!("{kind}_name"), name);
        }
        let variables = blend.variables(self.source);
        self.count(&blend, &variables, parent, false);
        // A profile often has the name of its distro.
        let prefix = if kind == "distro" { "distro-" } else { "" };
        self.levels.push(Level {
            name: format!("{prefix}{name}"),
            record,
            parent,
            blend,
            variables,
            profiles: Vec::new(),
        });
        self.levels.len() - 1
    }

    /// Learns which variables an object has, and which of its parent's it has lost.
    fn count(
        &mut self,
        blend: &Blend,
        variables: &Variables,
        parent: Option<usize>,
        is_system: bool,
    ) {
        self.texts.count(variables, is_system);
        for (name, _) in blend.meta() {
            self.texts.used.insert(name.clone());
        }
        if let Some(above) = parent.and_then(|it| self.levels.get(it)) {
            let lost = above
                .variables
                .keys()
                .filter(|it| !variables.contains_key(*it));
            self.removed.extend(lost.cloned());
        }
    }

    /// Makes the templates and the bootenvs.
    fn translate(&mut self) {
        let source = self.source;
        let mut needed = Vec::new();
        for position in self.profiles.values() {
            if let Some(level) = self.levels.get(*position)
                && let Some(record) = level.record
            {
                needed.push((Install::of(*position, &level.blend), &record.place));
            }
        }
        for (name, record) in &source.systems {
            let nics = Nic::all_of(record);
            let system = self.blend_system(name, record, &nics, |key| self.wanted.contains(key));
            let has_profile = system.level != SETTINGS;
            self.count(
                &system.blend,
                &system.variables,
                Some(system.level),
                has_profile,
            );
            if has_profile {
                needed.push((Install::of(system.level, &system.blend), &record.place));
            }
        }
        self.texts.used.insert(KERNEL_ARGS.to_owned());
        // Templates must still get the old name of a machine that has another.
        if source
            .systems
            .keys()
            .any(|old| self.machine_name(old) != *old)
        {
            self.texts
                .used
                .extend(["name", "system_name"].map(String::from));
        }
        for (install, place) in needed {
            if !self.installers.contains_key(&install) {
                let installer = self.write_bootenv(&install, place);
                self.installers.insert(install, installer);
            }
        }
    }

    /// The params of an object that its parent does not give it.
    fn params(
        &mut self,
        variables: &Variables,
        parent: Option<usize>,
        is_machine: bool,
        place: &SourcePlace,
    ) -> Variables {
        let above = parent.and_then(|it| self.levels.get(it));
        let mut params = Variables::new();
        for (name, value) in variables {
            let is_inherited = above.is_some_and(|it| it.variables.get(name) == Some(value));
            let is_own = if self.removed.contains(name) {
                is_machine
            } else {
                !is_inherited
            };
            if !is_own || !self.texts.used.contains(name) {
                continue;
            }
            let Import { site, report, .. } = &mut *self.texts.import;
            if !is_inherited && value.as_str().is_some_and(texts::has_url) {
                report.check(place, name, texts::URL_NOTE);
            }
            let value = checked(name, value, place, report);
            let param = site.param_name(name);
            if param != *name {
                let subject = format!("{name} is {param}");
                report.differs(&self.source.place, &subject, "The param has another name.");
            }
            machines::protect(site, &param, &value);
            params.insert(param, value);
        }
        params
    }

    /// The profiles of a level and of those above it.
    fn profiles_of(&self, level: Option<usize>) -> Vec<String> {
        let level = level.and_then(|it| self.levels.get(it));
        level.map(|it| it.profiles.clone()).unwrap_or_default()
    }

    fn write_profile(&mut self, position: usize) {
        let Some(level) = self.levels.get(position) else {
            return;
        };
        let old = level.name.clone();
        let record = level.record;
        let parent = level.parent;
        let variables = level.variables.clone();
        let translated = translated::of_level(&level.blend);
        let place = record.map_or(&self.source.place, |it| &it.place).clone();
        let mut params = self.params(&variables, parent, false, &place);
        // The first profile takes the secrets of the templates, so that all machines have them.
        params.append(&mut self.texts.secrets);
        let mut profiles = self.profiles_of(parent);
        let Import { site, report, .. } = &mut *self.texts.import;
        let name = site.free_name(ObjectKind::Profile, &old);
        let comment = record.map(|it| field_text(it, "comment"));
        let profile = Profile {
            name: name.clone(),
            description: comment.filter(|it| !it.is_empty()),
            params,
            ..Profile::default()
        };
        if site.add(Object::Profile(profile), &place, report) {
            profiles.insert(0, name);
        }
        if let Some(level) = self.levels.get_mut(position) {
            level.profiles = profiles;
        }
        if let Some(record) = record {
            self.finish(record.clone(), &old, &translated);
        }
    }

    /// Reports the fields that say something, and that are neither `translated` nor read by a template. Only now is it known
    /// which those are, so the ledger has Cobbler's objects, but not their fields.
    fn finish(&mut self, mut record: SourceObject, subject: &str, translated: &[&str]) {
        let is_read = |name: &str| {
            name == "comment" || translated.contains(&name) || self.texts.used.contains(name)
        };
        record.fields.retain(|field| !is_read(&field.name));
        let idle = record.fields.extract_if(.., |field| {
            let text = super::record::text_of(&field.value).unwrap_or_default();
            IDLE.has(field) || UNSET.contains(&text.as_str())
        });
        self.idle.extend(idle.map(|field| field.name));
        record.finish(subject, &mut self.texts.import.report);
    }
}
