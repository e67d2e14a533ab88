//! Finds a param that nothing declares or uses, and whose name is almost that of a known one. Its value would be ignored.
//! The near miss of a secret is refused: `install_passphrase` would be stored in plain text, and encrypt no disk.
//! So is that of a param which chooses disks: with `install_disk`, an install would erase the default one.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_content::Catalog;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions};
use muster_storage::model::layout::INSTALL_STORAGE;
use muster_storage::model::{
    BIOS_PARAM, Bootenv, INSTALL_DISK, Listed, MachinePool, Object, ObjectKind, Param, RAID_PARAM,
    Task, Template, Workflow,
};
use muster_storage::state::ERASE_DISKS;
use muster_types::Problem;
use muster_types::nearest::is_misspelling;

/// The params of BMCs, and of the built-in content, each with whether it is secure. People set them before that is installed.
static BUILT_IN: LazyLock<Vec<(String, bool)>> = LazyLock::new(|| {
    let catalog = Catalog::built_in().ok();
    let declared = catalog
        .iter()
        .flat_map(Catalog::iter)
        .flat_map(|content| &content.declares);
    let of_bmcs = [BIOS_PARAM, RAID_PARAM].map(|name| (name.to_owned(), false));
    declared
        .map(|param| (param.name.clone(), param.secure))
        .chain(of_bmcs)
        .collect()
});

/// The names of the secure params of the built-in content.
pub(super) fn built_in_secrets() -> impl Iterator<Item = &'static str> {
    let secure = BUILT_IN.iter().filter(|(_, is_secure)| *is_secure);
    secure.map(|(name, _)| name.as_str())
}

fn is_built_in(name: &str) -> bool {
    BUILT_IN.iter().any(|(known, _)| known == name)
}

/// Refuses a value for the near miss of a secure param, or of one that chooses disks. The objects that are `written` with it
/// may declare or use the name.
pub(super) fn check_near_miss(
    state: &State,
    written: &[Object],
    name: &str,
) -> Result<(), Problem> {
    if state.param(name).is_some() || is_built_in(name) || name == ERASE_DISKS {
        return Ok(());
    }
    let Some(harm) = harm_of_near_miss(state, written, name) else {
        return Ok(());
    };
    if all::<Param>(state, written).any(|param| param.name == name) || is_used(state, written, name)
    {
        return Ok(());
    }
    let why = format!("nothing declares or uses this param, so {harm} If not, declare the param");
    Err(Problem::invalid(&format!("params.{name}"), why))
}

/// What follows if the name is a slip, and which one was meant. None if that is harmless.
fn harm_of_near_miss(state: &State, written: &[Object], name: &str) -> Option<String> {
    const LEAK: &str = "its value would be stored unencrypted";
    let is_near = |known: &str| is_misspelling(name, known);
    if let Some(meant) = [INSTALL_DISK, INSTALL_STORAGE, ERASE_DISKS]
        .into_iter()
        .find(|it| is_near(it))
    {
        return Some(format!(
            "Muster would ignore it, and could erase other disks; did you mean `{meant}`?"
        ));
    }
    if let Some(meant) = built_in_secrets().find(|known| is_near(known)) {
        return Some(format!("{LEAK}; did you mean `{meant}`?"));
    }
    // The user may have no permission to read its name.
    all::<Param>(state, written)
        .any(|param| param.secure && is_near(&param.name))
        .then(|| format!("{LEAK}; did you mean a secure param with almost this name?"))
}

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
        if is_built_in(name) {
            return None;
        }
        let declared = self.state.declared().map(|param| &param.name);
        let is_similar = |known: &&String| is_misspelling(name, known);
        let visible = declared.filter(is_similar).find(|known| {
            self.permissions
                .sees(&AccessTarget::named(ObjectKind::Param, known.as_str()))
        });
        let meant = visible.or_else(|| BUILT_IN.iter().map(|(known, _)| known).find(is_similar))?;
        (!is_used(self.state, &[], name)).then_some(meant)
    }
}

/// The stored objects of a kind, and the written ones.
pub(super) fn all<'a, K: Listed + 'static>(
    state: &'a State,
    written: &'a [Object],
) -> impl Iterator<Item = &'a K> {
    state.all::<K>().chain(written.iter().filter_map(K::of))
}

/// Whether a text has this form of a name, and not only as the start of a longer name.
pub(super) fn mentions(text: &str, form: &str) -> bool {
    let is_in_name = |next: char| next.is_ascii_alphanumeric() || "_-".contains(next);
    let mut found = text.split(form).skip(1);
    found.any(|after| !after.starts_with(is_in_name))
}

/// Whether a template, a bootenv, a task or a workflow reads a param with this name.
fn is_used(state: &State, written: &[Object], name: &str) -> bool {
    let forms = [
        format!(".{name}"),
        format!("\"{name}\""),
        format!("'{name}'"),
        format!("${name}"),
    ];
    let reads = |text: &str| forms.iter().any(|form| mentions(text, form));
    all::<Template>(state, written).any(|template| reads(&template.contents))
        || all::<Bootenv>(state, written).any(|bootenv| reads(&bootenv.kernel_args))
        || all::<Task>(state, written).any(|task| {
            reads(&task.script) || task.kept().chain(&task.needs).any(|own| own == name)
        })
        || all::<Workflow>(state, written)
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
