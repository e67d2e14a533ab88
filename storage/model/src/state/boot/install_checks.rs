//! What speaks against an install, as far as the node can tell without the bootenv's templates. Each request that installs
//! asks here, through its trial.

use serde_json::Value;

use crate::layout::{INSTALL_STORAGE, StorageLayout};
use crate::state::lifecycle::encryption::{INSTALL_UNLOCK, binds};
use crate::state::table::State;
use crate::{Bootenv, Feature, Machine, Medium, ObjectKind, UnerasedDisks};

/// What the requester of an install is told.
#[derive(Clone, Debug, Default)]
pub struct InstallFindings {
    /// Why it is refused, unless it is forced.
    pub errors: Vec<String>,
    /// What the release of the machine would leave afterwards. That is an error too.
    pub unerased: Option<Box<UnerasedDisks>>,
    /// What may be a mistake.
    pub warnings: Vec<String>,
}

impl State {
    /// Checks an install of a machine that has these params.
    pub fn check_install<'a>(
        &'a self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
    ) -> InstallFindings {
        let mut findings = InstallFindings::default();
        if !bootenv.installs {
            return findings;
        }
        if machine.macs.is_empty() && machine.has_real_bmc() {
            let name = &machine.name;
            findings.errors.push(format!(
                "its MACs are not known yet; run `muster run take-over {name}`"
            ));
        }
        if self.supports(Feature::MinimumCommon) {
            findings
                .errors
                .extend(self.against_outdated_common(bootenv));
        } else {
            findings.errors.extend(self.unread_layout(bootenv, param));
            findings.errors.extend(self.unread_unlock(bootenv, param));
        }
        self.check_layout(machine, bootenv, param, &mut findings);
        if self.supports(Feature::DiskGrants) {
            let pool = self.pool_awaiting_erase(machine.uuid);
            findings.unerased =
                pool.and_then(|pool| self.unerased_after(pool, machine, Some(bootenv), param));
        } else {
            findings
                .errors
                .extend(self.spared_after_install(machine, bootenv, param));
        }
        findings
    }

    /// Whether a bootenv follows a storage layout on this machine. None if it does not say.
    pub fn takes_layout(&self, machine: &Machine, bootenv: &Bootenv) -> Option<bool> {
        let medium = self.medium_of(&bootenv.name, Some(machine));
        let has = |file| medium.is_some_and(|medium| medium.files.contains_key(file));
        // A disk image brings its own partitions.
        let is_disk_image = has(Medium::GZIP_DISK_IMAGE)
            || has(Medium::ZSTD_DISK_IMAGE) && self.supports(Feature::ZstdDiskImages);
        bootenv.takes_layout.map(|takes| takes && !is_disk_image)
    }

    /// The same, where a copy of a built-in pack that does not say it counts as following one.
    pub(in crate::state) fn follows_layout(&self, machine: &Machine, bootenv: &Bootenv) -> bool {
        self.takes_layout(machine, bootenv)
            .unwrap_or_else(|| self.is_like_built_in(bootenv))
    }

    /// Whether an installer does not say if it follows a layout. The copy of a pack from before schema 9
    /// refuses one in its checks.
    pub fn may_ignore_layout(&self, bootenv: &Bootenv) -> bool {
        bootenv.installs && bootenv.takes_layout.is_none() && !self.has_built_in_checks(bootenv)
    }

    /// Whether a bootenv has the checks of a built-in OS, or of a copy of its pack.
    pub(in crate::state) fn has_built_in_checks(&self, bootenv: &Bootenv) -> bool {
        bootenv
            .checks
            .as_ref()
            .is_some_and(|checks| self.builds_on_common(ObjectKind::Template, checks))
    }

    /// Why an installer cannot be trusted to follow the params of a machine.
    fn against_outdated_common(&self, bootenv: &Bootenv) -> Option<String> {
        let common = self.outdated_common()?;
        self.builds_on_common(ObjectKind::Bootenv, &bootenv.name).then(|| {
            format!(
                "content pack `{}` {} is too old, and its installers may ignore params; run `muster content upgrade`",
                common.name, common.version
            )
        })
    }

    /// A pack that does not declare the layout would install as if the machine had none. Only schema 9 asks this.
    fn unread_layout<'a>(
        &self,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value>,
    ) -> Option<String> {
        let is_unread = self.param(self.install_param(INSTALL_STORAGE)).is_none()
            && self.builds_on_common(ObjectKind::Bootenv, &bootenv.name);
        let layout =
            StorageLayout::read(param(self.install_param(INSTALL_STORAGE)).filter(|_| is_unread)?);
        layout.ok()?.map(|_| too_old_for(INSTALL_STORAGE))
    }

    /// A pack that does not declare this param would install a machine that asks for its passphrase. Only schema 9 asks this.
    fn unread_unlock<'a>(
        &self,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value>,
    ) -> Option<String> {
        let name = self.install_param(INSTALL_UNLOCK);
        let is_unread =
            self.param(name).is_none() && self.builds_on_common(ObjectKind::Bootenv, &bootenv.name);
        (is_unread && param(name).is_some_and(binds)).then(|| too_old_for(name))
    }

    fn check_layout<'a>(
        &self,
        machine: &Machine,
        bootenv: &Bootenv,
        param: impl Fn(&str) -> Option<&'a Value> + Copy,
        findings: &mut InstallFindings,
    ) {
        let Some((name, plan)) = self
            .layout_param()
            .zip(self.storage_plan(None, param, None))
        else {
            return;
        };
        let (installer, here) = (&bootenv.name, format!("--machine {}", machine.name));
        match self.takes_layout(machine, bootenv) {
            Some(false) => findings.errors.push(format!(
                "param `{name}` cannot be used: only the RHEL family, Ubuntu and root archives take a layout; run \
                 `muster media add image --root` and install with `--bootenv image`, or run `muster params set {name} '[]' {here}`"
            )),
            None if self.may_ignore_layout(bootenv) => findings.warnings.push(format!(
                "bootenv `{installer}` may ignore param `{name}`, so it counts as erasing all disks; if its templates follow \
                 `storage_plan`, run `muster bootenvs patch {installer} -p 'takes_layout: true'`"
            )),
            Some(true) | None => {}
        }
        let Ok(plan) = plan else {
            return;
        };
        let errors = plan.errors.iter();
        findings.errors.extend(errors.map(|error| {
            format!("param `{name}`: {error}, and run `muster params set {name} -f FILE {here}`")
        }));
    }
}

fn too_old_for(param: &str) -> String {
    format!(
        "the installed content packs are too old for param `{param}`, and would ignore it; run `muster content upgrade`"
    )
}
