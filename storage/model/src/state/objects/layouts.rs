//! Which storage layout a machine has.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::layout::{INSTALL_STORAGE, LAYOUT_FORMAT, StorageLayout, StoragePlan};
use crate::records::ChooseDisks as _;
use crate::{
    Content, DiskChoice, Feature, Hardware, INSTALL_DISK, Machine, Medium, ObjectKind, State,
};

/// The content pack that declares the params of installs.
const COMMON: &str = "common";

/// The oldest version of that pack which knows all params that nodes read.
const COMMON_VERSION_MIN: [u64; 3] = [1, 5, 0];

/// The param with a layout in the installer's own language.
const LAYOUT_HOOK: &str = "install-layout-hook";

/// The fact of a medium that has a root archive.
const ROOT_ARCHIVE: &str = "root";

impl Medium {
    /// Whether it has a root archive, which Muster's own script installs.
    fn has_root_archive(&self) -> bool {
        self.facts.contains_key(ROOT_ARCHIVE)
    }
}

impl Content {
    /// The name that one of its params has in this site, if the site used its own name before.
    pub fn renamed_param(&self, name: &str) -> Option<&str> {
        self.renamed
            .get(&format!("param/{name}"))
            .map(String::as_str)
    }
}

impl State {
    /// The name that a param of installs has in this site. It has another one if the site used its name before.
    pub fn install_param<'a>(&'a self, name: &'a str) -> &'a str {
        let common = self.get::<Content>(COMMON);
        common
            .and_then(|common| common.renamed_param(name))
            .unwrap_or(name)
    }

    /// Whether the site has declared a param itself, and may mean something else by its name than the built-in packs.
    pub fn is_own_param(&self, name: &str) -> bool {
        self.param(name).is_some() && !self.all::<Content>().any(|pack| pack.uses_param(name))
    }

    /// The installed pack `common`, if it is so old that its installers would ignore params which nodes rely on.
    pub fn outdated_common(&self) -> Option<&Content> {
        self.get::<Content>(COMMON).filter(|common| {
            let numbers = common
                .version
                .split(['.', '-', '+'])
                .map_while(|number| number.parse::<u64>().ok());
            numbers.lt(COMMON_VERSION_MIN)
        })
    }

    /// Whether an object belongs to a pack that requires `common`, as the built-in OSes and their copies do.
    pub(in crate::state) fn builds_on_common(&self, kind: ObjectKind, key: &str) -> bool {
        let mut open = Vec::from_iter(self.content_with(kind, key));
        let mut seen = BTreeSet::new();
        while let Some(pack) = open.pop() {
            let new = pack
                .requires
                .iter()
                .filter(|name| seen.insert(name.as_str()));
            open.extend(new.filter_map(|name| self.get::<Content>(name)));
        }
        seen.contains(COMMON)
    }

    /// The param with the storage layout, if the site has declared it as one.
    pub fn layout_param(&self) -> Option<&str> {
        let name = self.install_param(INSTALL_STORAGE);
        let schema = self.param(name)?.schema.as_ref()?;
        (schema["format"] == LAYOUT_FORMAT).then_some(name)
    }

    /// The param whose template divides the disks in place of the installer.
    pub fn layout_hook_param(&self) -> &str {
        self.install_param(LAYOUT_HOOK)
    }

    /// The params from which [`State::storage_plan`] follows.
    pub fn plan_params(&self) -> impl Iterator<Item = &str> {
        [INSTALL_DISK, self.install_param("install-layout")]
            .into_iter()
            .chain(self.layout_param())
    }

    /// The plan for a machine with these params, or all that is wrong with its layout. Without a layout there is
    /// none, unless the medium has a root archive.
    pub fn storage_plan<'a>(
        &self,
        machine: Option<&Machine>,
        param: impl Fn(&str) -> Option<&'a Value>,
        medium: Option<&Medium>,
    ) -> Option<Result<StoragePlan, Vec<String>>> {
        let given = param(self.layout_param()?).map(StorageLayout::read);
        let layout = given.and_then(Result::transpose).or_else(|| {
            medium.filter(|medium| medium.has_root_archive())?;
            let preset = param(self.install_param("install-layout")).and_then(Value::as_str);
            Some(Ok(StorageLayout::of_preset(preset)))
        })?;
        let plan = layout.and_then(|layout| layout.plan(param(INSTALL_DISK)));
        let is_of_vendor = medium.is_some_and(|medium| !medium.has_root_archive());
        let plan = plan.map(|plan| {
            if is_of_vendor {
                plan.for_vendor_installer()
            } else {
                plan
            }
        });
        Some(plan.and_then(|plan| {
            let machine = machine.filter(|_| !self.supports(Feature::DiskGrants));
            let problem = machine.and_then(|machine| self.kept_beyond_release(machine, &plan));
            problem.map_or(Ok(plan), |problem| Err(vec![problem]))
        }))
    }

    /// The disks that an installer erases on a machine that has these params and no layout.
    pub fn disks_without_layout<'a, 'v>(
        &self,
        param: impl Fn(&str) -> Option<&'v Value>,
        hardware: &'a Hardware,
    ) -> DiskChoice<'a> {
        match param(INSTALL_DISK) {
            // A hook may choose disks itself.
            None if param(self.layout_hook_param()).is_some() => DiskChoice::Unknown,
            disk => hardware.choose_disks(disk),
        }
    }
}
