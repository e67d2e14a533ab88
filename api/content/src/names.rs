//! Gives the objects of content other names: where the site has taken a name, and in copies.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{AtOnce, Content, DelegateTo, ObjectKind, On, Template, WorkflowStep};

use super::Catalog;

/// How content avoids the names of the site.
#[derive(Clone, Debug, Default)]
pub struct PackNames {
    /// New names, by `KIND/NAME`.
    pub renamed: BTreeMap<String, String>,
    /// The params for which content uses the site's declarations.
    pub site_params: BTreeSet<String>,
}

impl PackNames {
    /// What was chosen for the installed content.
    pub fn of(installed: &Catalog) -> Self {
        Self {
            renamed: installed.iter().flat_map(|it| it.renamed.clone()).collect(),
            site_params: installed
                .iter()
                .flat_map(|it| it.site_params.clone())
                .collect(),
        }
    }

    /// The content with these names, also where it refers to objects of other content.
    pub fn applied_to(&self, original: &Content) -> Content {
        let mut content = original.clone();
        let own = original
            .names()
            .map(|(kind, name)| format!("{kind}/{name}"));
        content.renamed = own
            .filter_map(|key| Some((key.clone(), self.renamed.get(&key)?.clone())))
            .collect();
        let of_site = content
            .declares
            .extract_if(.., |it| self.site_params.contains(&it.name));
        content.site_params = of_site.map(|it| it.name).collect();
        for param in &mut content.declares {
            self.rename(ObjectKind::Param, &mut param.name);
        }
        for template in &mut content.templates {
            self.rename(ObjectKind::Template, &mut template.name);
            self.rewrite(&mut template.contents);
        }
        for bootenv in &mut content.bootenvs {
            self.rename(ObjectKind::Bootenv, &mut bootenv.name);
            self.rewrite(&mut bootenv.kernel_args);
            let files = bootenv.files.iter_mut().map(|file| &mut file.template);
            for name in files.chain(&mut bootenv.checks) {
                self.rename(ObjectKind::Template, name);
            }
        }
        for task in &mut content.tasks {
            self.rename(ObjectKind::Task, &mut task.name);
            self.rewrite(&mut task.script);
            for text in task.profile.iter_mut().chain(task.groups.values_mut()) {
                self.rewrite_placeholders(text);
            }
            task.needs
                .iter_mut()
                .for_each(|it| self.rename(ObjectKind::Param, it));
        }
        for workflow in &mut content.workflows {
            self.rename(ObjectKind::Workflow, &mut workflow.name);
            for step in workflow.steps.iter_mut().chain(&mut workflow.always) {
                self.apply_to_step(step);
            }
        }
        content
    }

    fn apply_to_step(&self, step: &mut WorkflowStep) {
        let names = [
            (ObjectKind::Task, &mut step.task),
            (ObjectKind::Workflow, &mut step.workflow),
            (ObjectKind::Bootenv, &mut step.install),
            (ObjectKind::Bootenv, &mut step.boot),
        ];
        for (kind, name) in names {
            if let Some(name) = name {
                self.rename(kind, name);
                self.rewrite_placeholders(name);
            }
        }
        let mut texts = Vec::from_iter(&mut step.when);
        if let On::Selector(text) = &mut step.on {
            texts.push(text);
        }
        if let Some(AtOnce::Word(text)) = &mut step.at_once {
            texts.push(text);
        }
        match &mut step.delegate_to {
            Some(DelegateTo::Short(text)) => texts.push(text),
            Some(DelegateTo::Long(long)) => {
                texts.extend(long.when.iter_mut().chain([&mut long.on]))
            }
            None => {}
        }
        for text in texts {
            self.rewrite_placeholders(text);
        }
        for (mut name, value) in std::mem::take(&mut step.params) {
            self.rename(ObjectKind::Param, &mut name);
            step.params.insert(name, value);
        }
    }

    /// As `rewrite`, for a text in which `$NAME` is a param too.
    fn rewrite_placeholders(&self, text: &mut String) {
        self.rewrite(text);
        let is_in_name = |c: char| c.is_alphanumeric() || "_-".contains(c);
        let mut parts = text.split('$');
        let mut rewritten = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let rest = part.trim_start_matches(is_in_name);
            let mut name = part.strip_suffix(rest).unwrap_or_default().to_owned();
            self.rename(ObjectKind::Param, &mut name);
            rewritten.extend(["$", name.as_str(), rest]);
        }
        *text = rewritten;
    }

    fn rename(&self, kind: ObjectKind, name: &mut String) {
        if let Some(new) = self.renamed.get(&format!("{kind}/{name}")) {
            name.clone_from(new);
        }
    }

    fn rewrite(&self, text: &mut String) {
        for (key, new) in &self.renamed {
            let (old, forms): (_, &[&str]) = match key.split_once('/') {
                Some(("template", old)) => (old, &["\"%\"", "'%'"]),
                Some(("param", old)) => {
                    *text = with_field_renamed(text, old, new);
                    (
                        old,
                        &[
                            "params[\"%\"]",
                            "params['%']",
                            "`%`",
                            "params set % ",
                            "params unset % ",
                        ],
                    )
                }
                _ => continue,
            };
            for form in forms {
                *text = text.replace(&form.replace('%', old), &form.replace('%', new));
            }
        }
    }
}

/// Replaces `params.OLD`, but not where a longer name only begins so.
fn with_field_renamed(text: &str, old: &str, new: &str) -> String {
    let (old, new) = (format!("params.{old}"), format!("params[\"{new}\"]"));
    let mut parts = text.split(&old);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| {
        let goes_on = part.starts_with(|c: char| c.is_alphanumeric() || c == '_');
        text + if goes_on { &old } else { &new } + part
    })
}

/// New content with the bootenvs of `original`, and its own copies of all templates that they use.
pub fn copy(original: &Content, name: &str, catalog: &Catalog) -> Content {
    let all = catalog.iter().flat_map(|it| &it.templates);
    let mut unused: BTreeMap<&str, _> = all.map(|it| (it.name.as_str(), it)).collect();
    let mut open: Vec<&str> = original
        .templates
        .iter()
        .map(|it| it.name.as_str())
        .collect();
    let mut names = PackNames::default();
    for bootenv in &original.bootenvs {
        open.extend(bootenv.templates().map(String::as_str));
        open.extend(Template::quoted(&bootenv.kernel_args));
        let new = match original.bootenvs.len() {
            1 => name.to_owned(),
            _ => format!("{name}-{}", bootenv.name),
        };
        names
            .renamed
            .insert(format!("bootenv/{}", bootenv.name), new);
    }
    let mut templates = Vec::new();
    while let Some(old) = open.pop() {
        // The names of components are global, so a second definition would clash with the first.
        if let Some(template) = unused
            .remove(old)
            .filter(|it| !it.contents.contains("endcomponent"))
        {
            open.extend(Template::quoted(&template.contents));
            names
                .renamed
                .insert(format!("template/{old}"), format!("{name}/{old}"));
            templates.push(template.clone());
        }
    }
    let mut copy = names.applied_to(&Content {
        name: name.to_owned(),
        description: Some(format!("A copy of {} {}", original.name, original.version)),
        version: "1.0.0".to_owned(),
        requires: vec![original.name.clone()],
        bootenvs: original.bootenvs.clone(),
        templates,
        ..Content::default()
    });
    copy.renamed.clear();
    copy
}
