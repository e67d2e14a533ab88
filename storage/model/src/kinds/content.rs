use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    Bootenv, HelpGroup, KindOfObject, Object, ObjectKind, Param, Reference, Task, Template,
    Workflow,
};
use crate::command::Rejection;
use crate::rules::{check_name, invalid};
use crate::state::State;

/// One version of the params, templates and bootenvs that install an OS. The cluster has each of them as a read-only
/// object for as long as this content pack is installed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Content {
    /// Unique name.
    #[schemars(extend("examples" = ["debian-12"]))]
    pub name: String,
    /// A note for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["Installs Debian 12"]))]
    pub description: Option<String>,
    /// Its version: three numbers.
    #[schemars(extend("examples" = ["1.0.0"]))]
    pub version: String,
    /// The names of other content packs that it needs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["common"]]))]
    pub requires: Vec<String>,
    /// How to use it, for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["The installer needs 1 GiB of memory."]))]
    pub readme: Option<String>,
    /// The params that it declares.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "debian-tasks"}]]))]
    pub declares: Vec<Param>,
    /// Its templates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "debian-12/suite", "contents": "bookworm"}]]))]
    pub templates: Vec<Template>,
    /// Its bootenvs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "debian-12", "system": "debian-12"}]]))]
    pub bootenvs: Vec<Bootenv>,
    /// Its tasks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "uptime", "script": "uptime"}]]))]
    pub tasks: Vec<Task>,
    /// Its workflows, each after those that it names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [[{"name": "restart", "steps": [{"reboot": true}]}]]))]
    pub workflows: Vec<Workflow>,
    /// How `muster media` recognises and fetches the media of this OS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [{}]))]
    pub media: Option<Value>,
    /// The public keys of the publisher, in ASCII armor, by file name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"release.asc": "-----BEGIN PGP PUBLIC KEY BLOCK-----"}]))]
    pub keys: BTreeMap<String, String>,
    /// The names that its objects got because the site had their own ones, by `KIND/NAME`. Upgrades keep these names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("examples" = [{"bootenv/debian-12": "muster-debian-12"}]))]
    pub renamed: BTreeMap<String, String>,
    /// The params for which it uses the site's own declarations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("examples" = [["timezone"]]))]
    pub site_params: Vec<String>,
}

impl Content {
    /// Its objects, each after those that it may name.
    pub fn objects(&self) -> impl Iterator<Item = Object> {
        let params = self.declares.iter().cloned().map(Object::Param);
        params
            .chain(self.templates.iter().cloned().map(Object::Template))
            .chain(self.bootenvs.iter().cloned().map(Object::Bootenv))
            .chain(self.tasks.iter().map(|it| Object::Task(it.clone().into())))
            .chain(self.workflows.iter().cloned().map(Object::Workflow))
    }

    /// The kinds and names of its objects, in the same order.
    pub fn names(&self) -> impl DoubleEndedIterator<Item = (ObjectKind, &str)> {
        let params = self.declares.iter();
        let templates = self.templates.iter();
        let bootenvs = self.bootenvs.iter();
        params
            .map(|it| (ObjectKind::Param, it.name.as_str()))
            .chain(templates.map(|it| (ObjectKind::Template, it.name.as_str())))
            .chain(bootenvs.map(|it| (ObjectKind::Bootenv, it.name.as_str())))
            .chain(
                self.tasks
                    .iter()
                    .map(|it| (ObjectKind::Task, it.name.as_str())),
            )
            .chain(
                self.workflows
                    .iter()
                    .map(|it| (ObjectKind::Workflow, it.name.as_str())),
            )
    }

    /// Whether it declares this param, or uses the site's declaration in place of its own.
    pub fn uses_param(&self, name: &str) -> bool {
        self.has(ObjectKind::Param, name) || self.site_params.iter().any(|kept| kept == name)
    }

    /// Whether it has this object.
    pub fn has(&self, kind: ObjectKind, key: &str) -> bool {
        self.names().any(|name| name == (kind, key))
    }
}

impl KindOfObject for Content {
    const ONE: &'static str = "content";
    const MANY: &'static str = "content";
    const GROUP: HelpGroup = HelpGroup::Install;
    const SUMMARY: &'static str =
        "read-only params, templates and bootenvs that install operating systems";
    const COLUMNS: &'static [&'static str] = &["name", "version", "requires", "updated_at"];
    const CAN_BE_NEEDED: bool = true;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        let required = self.requires.iter();
        required.map(|name| Reference::needed(ObjectKind::Content, name))
    }

    fn against(&self, state: &State) -> Vec<Rejection> {
        let names = [("name", &self.name), ("version", &self.version)];
        let names = names.map(|(field, name)| check_name(field, name).err());
        let mut found: Vec<_> = names.into_iter().flatten().collect();
        if self.requires.contains(&self.name) {
            found.push(invalid("requires", "a content pack cannot require itself"));
        }
        let mut seen = BTreeSet::new();
        for (kind, key) in self.names().filter(|name| !seen.insert(*name)) {
            let problem = format!("it has {kind} `{key}` twice");
            found.push(Rejection::Conflict(problem));
        }
        let has_secret =
            |it: &&Param| it.secure && it.default.is_some() || it.default_sealed.is_some();
        for Param { name, .. } in self.declares.iter().filter(has_secret) {
            let problem = format!(
                "the secure param `{name}` must have no default; set its value in a profile"
            );
            found.push(invalid("declares", &problem));
        }
        found.extend(state.check_clashes(self).err());
        found
    }
}
