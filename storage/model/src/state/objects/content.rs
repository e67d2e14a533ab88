//! The rules for content: its objects come and go with it, nobody else changes them, they never replace an object of the
//! site, and they do not change under a running installer.

use std::collections::{BTreeMap, BTreeSet};

use crate::command::{PutMode, Rejection};
use crate::state::table::{Context, State};
use crate::stored_texts::INSTALL_RUNS;
use crate::{Content, InstallPhase, Machine, Object, ObjectKind, Param, Role, Template};

impl State {
    /// The content that an object belongs to.
    pub fn content_with(&self, kind: ObjectKind, key: &str) -> Option<&Content> {
        if !matches!(
            kind,
            ObjectKind::Param
                | ObjectKind::Template
                | ObjectKind::Bootenv
                | ObjectKind::Task
                | ObjectKind::Workflow
        ) {
            return None;
        }
        self.all::<Content>().find(|content| content.has(kind, key))
    }

    /// The objects of this content whose names are taken, by the site or by other content.
    pub fn clashes<'a>(&self, content: &'a Content) -> Vec<(ObjectKind, &'a str)> {
        let installed = self.get::<Content>(&content.name).into_iter();
        let own: BTreeSet<_> = installed.flat_map(Content::names).collect();
        let new = content.names().filter(|name| !own.contains(name));
        new.filter(|(kind, key)| self.object(*kind, key).is_some())
            .collect()
    }

    pub(crate) fn check_clashes(&self, content: &Content) -> Result<(), Rejection> {
        let clashes = self.clashes(content).into_iter();
        let named: Vec<_> = clashes
            .map(|(kind, key)| format!("{kind} `{key}`"))
            .collect();
        if named.is_empty() {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "the site already has {}, and a content pack replaces nothing; `muster content install` offers other names",
            named.join(", ")
        )))
    }

    /// Refuses to change or delete an object of content, or a built-in role.
    pub(in crate::state) fn check_writable(
        &self,
        kind: ObjectKind,
        key: &str,
    ) -> Result<(), Rejection> {
        if kind == ObjectKind::Role && Role::is_built_in(key) {
            return Err(Rejection::Conflict(format!(
                "role `{key}` is built in and read-only; create one with another name"
            )));
        }
        match self.content_with(kind, key) {
            Some(Content { name, .. }) => Err(Rejection::Conflict(format!(
                "{kind} `{key}` belongs to content pack `{name}` and is read-only; use params or hooks, or make a copy \
                 with `muster content copy {name} DIR`"
            ))),
            None => Ok(()),
        }
    }

    /// Replaces the objects of the installed content with those of a new version, or with none.
    pub(in crate::state) fn unpack(
        &mut self,
        context: Context<'_>,
        name: &str,
        new: Option<&Content>,
    ) -> Result<(), Rejection> {
        let old = self.get::<Content>(name).cloned().unwrap_or_default();
        let objects: Vec<Object> = new.into_iter().flat_map(Content::objects).collect();
        let kept: BTreeSet<_> = new.into_iter().flat_map(Content::names).collect();
        let dropped: Vec<_> = old
            .names()
            .rev()
            .filter(|name| !kept.contains(name))
            .collect();
        let changed = objects
            .iter()
            .filter(|it| self.changes_texts(it))
            .map(Object::key);
        let changed = changed.chain(dropped.iter().map(|(_, key)| (*key).to_owned()));
        if let Some(machine) = self.installed_with(&changed.collect()) {
            return Err(install_runs("content", name, machine));
        }
        for object in &objects {
            self.store_object(context, object, PutMode::Apply)?;
        }
        for (kind, key) in dropped {
            self.remove_object(context, kind, key)?;
        }
        Ok(())
    }

    /// Whether machines may get other texts once this object is written.
    fn changes_texts(&self, object: &Object) -> bool {
        if let Object::Param(Param { name, default, .. }) = object {
            return self.param(name).and_then(|it| it.default.as_ref()) != default.as_ref();
        }
        let known = self.object(object.kind(), &object.key());
        known.is_some_and(|known| known.object != *object)
    }

    /// The machines on which an installer may be running.
    pub(in crate::state) fn being_installed(&self) -> impl Iterator<Item = &Machine> {
        let open = self
            .installs
            .values()
            .filter(|it| it.phase == InstallPhase::Open);
        open.filter_map(|install| self.machine_with_uuid(install.machine))
    }

    /// A machine whose running install may use a bootenv, template or param with one of these names.
    fn installed_with(&self, names: &BTreeSet<String>) -> Option<&Machine> {
        let mut judged = BTreeMap::new();
        self.being_installed().find(|machine| {
            // Hooks are params that name a template.
            let params = self.params(Some(machine)).into_values();
            let hooks = params.filter_map(|it| it.value.plain()?.as_str());
            let hooks: Vec<&str> = hooks
                .filter(|name| self.get::<Template>(name).is_some())
                .collect();
            *judged
                .entry((self.bootenv_of(machine), hooks))
                .or_insert_with_key(|(bootenv, hooks)| {
                    let used = self.names_used(bootenv, hooks);
                    names.iter().any(|name| used.contains(name.as_str()))
                })
        })
    }

    /// All names that a bootenv and these templates may use, also through other templates.
    fn names_used<'a>(&'a self, bootenv: &'a str, templates: &[&'a str]) -> BTreeSet<&'a str> {
        let mut open = templates.to_vec();
        if let Some(bootenv) = self.bootenv(bootenv) {
            open.extend(bootenv.templates().map(String::as_str));
            open.extend(names_in(&bootenv.kernel_args));
        }
        let mut used = BTreeSet::new();
        while let Some(name) = open.pop() {
            if used.insert(name)
                && let Some(template) = self.get::<Template>(name)
            {
                open.extend(names_in(&template.contents));
            }
        }
        used.insert(bootenv);
        used
    }
}

/// What may be the name of a template or a param in a text.
fn names_in(text: &str) -> impl Iterator<Item = &str> {
    let ends = |c: char| !c.is_ascii_alphanumeric() && c != '_';
    let params = text.split("params.").skip(1);
    Template::quoted(text).chain(params.filter_map(move |rest| rest.split(ends).next()))
}

/// The refusal of a change that would reach a running installer.
pub(in crate::state) fn install_runs(kind: &str, key: &str, machine: &Machine) -> Rejection {
    let name = &machine.name;
    Rejection::Conflict(format!(
        "{kind} `{key}` is in use by machine `{name}`, {INSTALL_RUNS}; wait until it has ended, or run \
         `muster machines cancel {name}`"
    ))
}
