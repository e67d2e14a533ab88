//! Decides which medium a machine boots, and keeps the files of a medium together while machines need them.

use serde_json::Value;

use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::DISCOVERY;
use crate::state::table::State;
use crate::{
    Arch, Artifact, Bootenv, InstallPhase, KindOfObject as _, Machine, Medium, ObjectKind, Template,
};

/// The param that chooses among several media of an OS.
pub const INSTALL_MEDIUM: &str = "install-medium";

const HOW_TO_ADD: &str = ", which fetches it or says how to import it";

impl State {
    /// The medium from which a machine, or an unknown one, boots an OS. It has boot files, and they all exist.
    pub fn medium_for(&self, os: &str, machine: Option<&Machine>) -> Result<&Medium, String> {
        let running = machine.and_then(|it| self.running_medium(it));
        // Params do not take its medium from a running installer. Only the firmware can show that it is the wrong one.
        let seen = machine.and_then(|it| self.seen_arch(it));
        match self
            .media_of(os)
            .filter(|it| seen.is_none_or(|arch| arch == it.arch))
            .find(|it| Some(it.name.as_str()) == running)
        {
            Some(medium) => Ok(medium),
            None => self.medium_for_arch(os, machine, self.arch_of(machine)),
        }
    }

    /// As [`State::medium_for`], if the caller knows the architecture. Without one, x86_64 is preferred.
    pub fn medium_for_arch(
        &self,
        os: &str,
        machine: Option<&Machine>,
        arch: Option<Arch>,
    ) -> Result<&Medium, String> {
        let named = self
            .plain_param(machine, INSTALL_MEDIUM)
            .and_then(Value::as_str);
        named
            .and_then(|name| self.unknown_medium(name))
            .map_or(Ok(()), Err)?;
        let running = machine.and_then(|it| self.running_medium(it));
        // Otherwise a new medium could become the OS of diskless machines unasked.
        let last_boot = machine.and_then(|it| self.last_diskless_os(it.uuid));
        let booted = last_boot
            .filter(|boot| !boot.is_outdated)
            .and_then(|boot| boot.report.medium.as_deref());
        let fitting = self
            .media_of(os)
            .filter(|it| arch.is_none_or(|arch| arch == it.arch));
        let medium = fitting.min_by_key(|it| {
            let name = Some(it.name.as_str());
            let is_default = it.name == Medium::default_name(os, it.arch);
            (
                name != running,
                name != named,
                name != booted,
                it.arch,
                !is_default,
            )
        });
        let medium = medium.ok_or_else(|| no_medium(os, arch))?;
        match medium.problems(self).first() {
            Some(problem) => Err(format!(
                "medium `{}`: {problem}; add or import it again",
                medium.name
            )),
            None => Ok(medium),
        }
    }

    /// Why no machine boots with this value of [`INSTALL_MEDIUM`]. A medium of another OS is no mistake, because a
    /// machine also boots others, such as the rescue system.
    pub fn unknown_medium(&self, name: &str) -> Option<String> {
        let medium = self.get::<Medium>(name);
        medium.is_none_or(|it| it.os.is_none()).then(|| {
            format!("param `{INSTALL_MEDIUM}` names medium `{name}`, which does not exist or has no system; see `muster media list`")
        })
    }

    /// The medium from which a machine, or an unknown one, boots this bootenv, if there is one.
    pub fn medium_of(&self, bootenv: &str, machine: Option<&Machine>) -> Option<&Medium> {
        let os = self.bootenv(bootenv)?.os.as_ref()?;
        self.medium_for(os, machine).ok()
    }

    /// The medium for the boot script that a machine is about to get. It is another one than before only if the
    /// machine has turned out to have another architecture.
    pub(in crate::state) fn next_medium(&self, machine: &Machine) -> Option<String> {
        let os = self.bootenv(self.bootenv_of(machine))?.os.as_ref()?;
        let medium = self.medium_for_arch(os, Some(machine), self.arch_of(Some(machine)));
        Some(medium.ok()?.name.clone())
    }

    /// The media that can boot an OS.
    pub(crate) fn media_of(&self, os: &str) -> impl Iterator<Item = &Medium> {
        let all = self.all::<Medium>();
        all.filter(move |it| it.os.as_deref() == Some(os) && it.boot.is_some())
    }

    /// The medium from which the open install attempt of a machine has booted.
    fn running_medium(&self, machine: &Machine) -> Option<&str> {
        let install = self.install(machine.uuid)?;
        install
            .medium
            .as_deref()
            .filter(|_| install.phase == InstallPhase::Open)
    }

    /// Refuses other files for a medium while an installer runs from it: its next stage would be of another build.
    pub(crate) fn check_medium_change(&self, medium: &Medium) -> Result<(), Rejection> {
        let name = medium.name.as_str();
        if self
            .get::<Medium>(name)
            .is_none_or(|known| known.is_same_build(medium))
        {
            return Ok(());
        }
        let mut running = self.being_installed();
        match running.find(|machine| self.running_medium(machine) == Some(name)) {
            Some(machine) => Err(crate::state::objects::content::install_runs(
                "medium", name, machine,
            )),
            None => Ok(()),
        }
    }

    /// Refuses other bytes for one file of a medium.
    pub(crate) fn check_not_in_medium(&self, artifact: &Artifact) -> Result<(), Rejection> {
        let mut media = self.all::<Medium>();
        match media.find(|medium| medium.artifacts().any(|path| *path == artifact.path)) {
            Some(Medium { name, .. }) => Err(invalid(
                "path",
                &format!(
                    "artifact `{}` is part of medium `{name}`, whose files belong together; add or import the medium again",
                    artifact.path
                ),
            )),
            None => Ok(()),
        }
    }

    /// What needs a medium, so that it cannot be removed. A bootenv of content does not count while nobody boots it.
    pub(in crate::state) fn user_of_medium(&self, medium: &Medium) -> Option<String> {
        let name = &medium.name;
        let boots_it = |bootenv, machine| self.medium_of(bootenv, machine) == Some(medium);
        // It is the way back from an update that is under way.
        let runs_it = |machine: &Machine| {
            let boot = self.running_diskless(machine.uuid);
            boot.is_some_and(|boot| boot.report.medium.as_ref() == Some(name))
        };
        if let Some(machine) = self
            .all::<Machine>()
            .find(|it| boots_it(self.bootenv_of(it), Some(*it)) || runs_it(it))
        {
            return Some(format!("machine `{}`", machine.name));
        }
        if self.medium_of(&self.settings().unknown_bootenv, None) == Some(medium) {
            return Some("the setting `unknown_bootenv`".to_owned());
        }
        let discovering = self.boot_subnets().find(|subnet| subnet.discovery);
        if let Some(subnet) =
            discovering.filter(|_| self.medium_of(DISCOVERY, None) == Some(medium))
        {
            return Some(format!("`discovery` of {} `{}`", subnet.kind, subnet.name));
        }
        let mut holders = self.holders(INSTALL_MEDIUM).map(|record| &record.object);
        let value = Value::from(name.as_str());
        if let Some(it) = holders
            .find(|it| it.params().and_then(|it| it.plain.get(INSTALL_MEDIUM)) == Some(&value))
        {
            return Some(format!(
                "param `{INSTALL_MEDIUM}` of {} `{}`",
                it.kind(),
                it.key()
            ));
        }
        let is_last = |os: &String| self.media_of(os).eq([medium]);
        let is_own = |it: &Bootenv| self.content_with(ObjectKind::Bootenv, &it.name).is_none();
        let needs_it = |it: &&Bootenv| {
            is_own(it) && it.os.as_ref().is_some_and(is_last) || has_url(&it.kernel_args, name)
        };
        if let Some(bootenv) = self.all::<Bootenv>().find(needs_it) {
            return Some(format!("bootenv `{}`", bootenv.name));
        }
        let template = self
            .all::<Template>()
            .find(|it| has_url(&it.contents, name))?;
        Some(format!("template `{}`", template.name))
    }
}

/// Whether a text has a URL of this medium.
fn has_url(text: &str, medium: &str) -> bool {
    let in_name = |c: char| c.is_ascii_alphanumeric() || "._-+".contains(c);
    let mut rests = text
        .split("/media/")
        .skip(1)
        .filter_map(|rest| rest.strip_prefix(medium));
    rests.any(|rest| !rest.trim_start_matches(".iso").starts_with(in_name))
}

/// Says that an OS has no medium, and how to add one. It does not suggest an ISO, because that of Debian cannot boot
/// over the network. Jobs store this text, so it changes only with a schema.
pub fn no_medium(os: &str, arch: Option<Arch>) -> String {
    let (of, flag) = match arch {
        Some(arch) => (format!(" on {arch}"), format!(" --arch {arch}")),
        None => Default::default(),
    };
    format!("there is no medium for `{os}`{of}; run `muster media add {os}{flag}`{HOW_TO_ADD}")
}
