//! Warns of a param that nothing declares or uses, and whose name is almost that of a known one. Its value would be
//! ignored without a word: `install_passphrase` gives an install that is not encrypted.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_content::Catalog;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::{
    BIOS_PARAM, Bootenv, MachinePool, Object, ObjectKind, RAID_PARAM, Task, Template, Workflow,
};
use muster_types::nearest::is_misspelling;

/// The params of BMCs, and of the built-in content. People set them before that is installed.
static BUILT_IN: LazyLock<Vec<String>> = LazyLock::new(|| {
    let catalog = Catalog::built_in().ok();
    let declared = catalog
        .iter()
        .flat_map(Catalog::iter)
        .flat_map(|content| &content.declares);
    let of_bmcs = [BIOS_PARAM, RAID_PARAM].map(str::to_owned);
    declared
        .map(|param| param.name.clone())
        .chain(of_bmcs)
        .collect()
});

/// Finds misspelt names. It remembers them, because many machines have the same params.
pub struct ParamTypos<'a> {
    permissions: &'a Permissions,
    state: &'a State,
    meant: BTreeMap<String, Option<&'a str>>,
}

/// The warnings about these names of params.
pub fn misspelt_params<'n>(
    permissions: &Permissions,
    state: &State,
    names: impl Iterator<Item = &'n String>,
) -> Vec<String> {
    let mut typos = ParamTypos::new(permissions, state);
    names.filter_map(|name| typos.of_name(name)).collect()
}

impl<'a> ParamTypos<'a> {
    pub fn new(permissions: &'a Permissions, state: &'a State) -> Self {
        Self {
            permissions,
            state,
            meant: BTreeMap::new(),
        }
    }

    /// The warnings about the params of a machine, a profile, a pool or the steps of a workflow.
    pub fn of_object(&mut self, object: &Object) -> Vec<String> {
        let names: Vec<&String> = match object {
            Object::MachinePool(pool) => return self.of_pool(pool),
            Object::Workflow(workflow) => workflow
                .all_steps()
                .flat_map(|step| step.params.keys())
                .collect(),
            _ => object
                .params()
                .into_iter()
                .flat_map(|params| params.plain.keys())
                .collect(),
        };
        names
            .into_iter()
            .filter_map(|name| self.of_name(name))
            .collect()
    }

    /// A misspelt name in `claim_params` refuses the claims that it was meant to allow.
    fn of_pool(&self, pool: &MachinePool) -> Vec<String> {
        let listed = pool.claim_params.iter().flatten();
        let undeclared = listed.filter(|name| self.state.param(name).is_none());
        let warnings = undeclared.filter_map(|name| {
            let meant = self.look_up(name)?;
            Some(format!(
                "claim_params: nothing declares or uses `{name}`; did you mean `{meant}`?"
            ))
        });
        warnings.collect()
    }

    fn of_name(&mut self, name: &str) -> Option<String> {
        if self.state.param(name).is_some() {
            return None;
        }
        if !self.meant.contains_key(name) {
            self.meant.insert(name.to_owned(), self.look_up(name));
        }
        let meant = self.meant.get(name).copied()??;
        Some(format!(
            "params.{name}: nothing declares or uses this param; did you mean `{meant}`?"
        ))
    }

    fn look_up(&self, name: &str) -> Option<&'a str> {
        if BUILT_IN.iter().any(|known| known == name) {
            return None;
        }
        let declared = self.state.declared().map(|param| &param.name);
        let is_similar = |known: &&String| is_misspelling(name, known);
        let visible = declared.filter(is_similar).find(|known| {
            self.permissions
                .sees(&AccessTarget::named(ObjectKind::Param, known.as_str()))
        });
        let meant = visible.or_else(|| BUILT_IN.iter().find(is_similar))?;
        (!self.is_used(name)).then_some(meant)
    }

    /// Whether a template, a bootenv, a task or a workflow reads a param with this name.
    fn is_used(&self, name: &str) -> bool {
        let state = self.state;
        let forms = [
            format!(".{name}"),
            format!("\"{name}\""),
            format!("'{name}'"),
            format!("${name}"),
        ];
        let reads = |text: &str| {
            let mut found = forms
                .iter()
                .flat_map(|form| text.split(form.as_str()).skip(1));
            found.any(|after| {
                !after.starts_with(|next: char| next.is_ascii_alphanumeric() || "_-".contains(next))
            })
        };
        state
            .all::<Template>()
            .any(|template| reads(&template.contents))
            || state
                .all::<Bootenv>()
                .any(|bootenv| reads(&bootenv.kernel_args))
            || state.all::<Task>().any(|task| {
                reads(&task.script) || task.kept().chain(&task.needs).any(|own| own == name)
            })
            || state
                .all::<Workflow>()
                .flat_map(Workflow::all_steps)
                .any(|step| {
                    let texts = [
                        &step.when,
                        &step.task,
                        &step.workflow,
                        &step.install,
                        &step.boot,
                    ];
                    texts.into_iter().flatten().any(|text| reads(text))
                })
    }
}
