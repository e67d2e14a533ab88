//! Decides what a machine boots. DHCP, TFTP and HTTP all use this answer.

use std::collections::BTreeSet;

use super::subnet::BootSubnet;
use crate::state::table::State;
use crate::state::{DISCOVERY, no_medium};
use crate::{
    Bootenv, ClientKey, InitrdSource, Install, KindOfObject as _, LOCAL, Mac, Machine, Object,
    ObjectKind, Reference, Settings,
};

/// A machine that asks what to boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BootClient {
    /// Its hardware address, from its packet or its URL.
    pub mac: Mac,
}

/// The answer to a machine that asks what to boot.
#[derive(Clone, Debug, PartialEq)]
pub struct BootPlan<'a> {
    /// The machine with this MAC, if there is one.
    pub machine: Option<&'a Machine>,
    /// What to boot.
    pub target: BootTarget<'a>,
    /// Why it boots this, for people.
    pub rule: String,
}

/// What to boot.
#[derive(Clone, Debug, PartialEq)]
pub enum BootTarget<'a> {
    /// The local disk.
    Local,
    /// A bootenv. Its kernel, initrds and files all exist.
    Bootenv(&'a Bootenv),
    /// A bootenv that can destroy the data on the disks. It may only be served after an `OpenAttempt`
    /// for this install was committed (invariant 10).
    Install {
        /// The bootenv that installs.
        bootenv: &'a Bootenv,
        /// The install. It has not ended.
        install: &'a Install,
    },
    /// Nothing yet. The machine shows the reason, waits and asks again.
    Hold {
        /// Why it waits and what to do, for the screen of the machine. Can have several lines.
        reason: String,
    },
}

impl State {
    /// What this client boots now, in the subnet of its last lease.
    pub fn boot_plan(&self, client: &BootClient) -> BootPlan<'_> {
        self.boot_plan_in(client, None)
    }

    /// What this client boots now. `subnet` is where it asks from, if the caller knows that.
    pub fn boot_plan_in(
        &self,
        client: &BootClient,
        subnet: Option<BootSubnet<'_>>,
    ) -> BootPlan<'_> {
        let machine = self.machine_with_mac(client.mac);
        let (name, origin) = match machine {
            Some(machine) => (
                self.bootenv_of(machine).to_owned(),
                format!("bootenv of machine `{}`", machine.name),
            ),
            None => self.bootenv_of_unknown(client.mac, subnet),
        };
        let mut rule = format!("{origin}: `{name}`");
        let target = if name == LOCAL {
            BootTarget::Local
        } else if let Some(why) = machine.and_then(|known| self.why_diskless_waits(known)) {
            rule = format!("{rule}; but the machine boots its disk, because {why}");
            BootTarget::Local
        } else if name == Settings::hold() {
            BootTarget::Hold {
                reason: match machine {
                    Some(machine) => format!("machine {} is set to hold", machine.name),
                    None => unowned(client.mac),
                },
            }
        } else {
            let install = machine
                .and_then(|machine| self.active_install(machine.uuid))
                .filter(|install| install.bootenv == name);
            match (self.bootenv(&name), install, machine) {
                (None, ..) if name == DISCOVERY => BootTarget::Hold {
                    reason: no_medium(DISCOVERY, None),
                },
                (None, ..) => BootTarget::Hold {
                    reason: format!("bootenv {name} does not exist; create it or choose another"),
                },
                (Some(bootenv), None, Some(machine)) if bootenv.installs => {
                    rule = format!(
                        "{rule}, which installs; but no install is pending, so the machine boots its disk \
                         (to install it: muster machines install {} --bootenv {name})",
                        machine.name
                    );
                    BootTarget::Local
                }
                (Some(_), Some(install), Some(machine)) if install.is_suspended() => {
                    rule = format!(
                        "{rule}; but its install was requested before the cluster was restored, so the machine boots \
                         its disk (to decide: muster machines cancel {0}, or muster machines install {0} --bootenv {name})",
                        machine.name
                    );
                    BootTarget::Local
                }
                (Some(bootenv), None, None) if bootenv.installs => {
                    rule = format!("{rule}, which installs, so unknown machines do not get it");
                    BootTarget::Hold {
                        reason: unowned(client.mac),
                    }
                }
                (Some(bootenv), install, _) => self.bootenv_target(bootenv, machine, install),
            }
        };
        if let BootTarget::Install { install, .. } = target {
            rule = format!(
                "{rule}, because {} ordered the install; {} of {} attempts used",
                install.ordered_by.0, install.attempt, install.attempts
            );
        }
        BootPlan {
            machine,
            target,
            rule,
        }
    }

    /// The bootenv of a MAC that no machine owns, and what says so.
    fn bootenv_of_unknown(&self, mac: Mac, subnet: Option<BootSubnet<'_>>) -> (String, String) {
        let key = ClientKey::Mac(mac);
        let leased = || {
            let by_mac = self.leases_of(&key).max_by_key(|it| it.updated_at);
            let lease = by_mac
                .map(|it| &it.object)
                .or_else(|| self.identified_lease(mac))?;
            self.subnet(&lease.subnet).map(BootSubnet::from)
        };
        let reported = || self.boot_subnet(self.discovered(mac)?.sighting.address6?.into());
        let subnet = subnet.or_else(leased).or_else(reported);
        let (name, origin) = match subnet.filter(|subnet| subnet.discovery) {
            _ if self.discovered(mac).is_some_and(|it| it.ignored) => {
                (LOCAL.to_owned(), "`muster machines ignore`".to_owned())
            }
            Some(subnet) => (
                DISCOVERY.to_owned(),
                format!("`discovery` of {} `{}`", subnet.kind, subnet.name),
            ),
            None => (
                self.settings().unknown_bootenv.clone(),
                "setting `unknown_bootenv`".to_owned(),
            ),
        };
        (name, format!("{origin}, because no machine owns this MAC"))
    }

    fn bootenv_target<'a>(
        &self,
        bootenv: &'a Bootenv,
        machine: Option<&Machine>,
        install: Option<&'a Install>,
    ) -> BootTarget<'a> {
        let name = &bootenv.name;
        match (self.lacking(bootenv, machine).into_iter().next(), install) {
            (None, _) if bootenv.kernel.is_none() && bootenv.os.is_none() => BootTarget::Hold {
                reason: format!("bootenv {name} has no kernel"),
            },
            (None, Some(install)) => BootTarget::Install { bootenv, install },
            (None, None) => BootTarget::Bootenv(bootenv),
            (Some(problem), _) => BootTarget::Hold {
                reason: format!("bootenv {name} is not available: {problem}"),
            },
        }
    }

    /// The objects that a machine, or an unknown one, lacks to boot a bootenv.
    pub fn lacking(&self, bootenv: &Bootenv, machine: Option<&Machine>) -> Vec<String> {
        let mut lacking = self.broken(bootenv.references());
        let oses = bootenv.os.iter();
        lacking.extend(oses.filter_map(|os| self.medium_for(os, machine).err()));
        lacking.extend(self.unfit_firmware(bootenv, machine));
        lacking.extend(self.lacking_iso(bootenv, machine));
        lacking
    }

    /// The problem if a bootenv loads the ISO of a medium that has none.
    fn lacking_iso(&self, bootenv: &Bootenv, machine: Option<&Machine>) -> Option<String> {
        bootenv.initrds_from(InitrdSource::Iso).next()?;
        let medium = self.medium_for(bootenv.os.as_ref()?, machine).ok()?;
        medium.iso.is_none().then(|| {
            let name = &medium.name;
            format!("medium `{name}` is not an ISO; run `muster media import FILE.iso`")
        })
    }

    /// Why the media of its bootenv do not fit a machine. If there are none, the bootenv itself says so.
    pub fn unfit_media(&self, machine: &Machine) -> Vec<String> {
        let bootenv = self
            .bootenv(self.bootenv_of(machine))
            .filter(|it| it.os.is_some() && it.problems(self).is_empty());
        bootenv.map_or_else(Vec::new, |it| self.lacking(it, Some(machine)))
    }

    /// Those of the references whose objects do not exist.
    pub fn missing<'a>(
        &self,
        references: impl Iterator<Item = Reference<'a>>,
    ) -> impl Iterator<Item = Reference<'a>> {
        references.filter(|reference| match reference.kind {
            // References to machines have the UUID, not the name.
            ObjectKind::Machine => self.machine(&reference.key).is_none(),
            kind => self.object(kind, &reference.key).is_none(),
        })
    }

    /// Why an object does not work now.
    pub fn problems(&self, object: &Object) -> Vec<String> {
        let mut problems = object.problems(self);
        // Several steps or classes may name the same thing.
        let mut told = BTreeSet::new();
        problems.retain(|problem| told.insert(problem.clone()));
        problems
    }

    /// What is wrong with the objects that another one names: they do not exist, or cannot be booted.
    pub(crate) fn broken<'a>(
        &self,
        references: impl Iterator<Item = Reference<'a>>,
    ) -> Vec<String> {
        let mut problems = Vec::new();
        for reference in references {
            if reference.kind == ObjectKind::Bootenv
                && let Some(bootenv) = self.bootenv(&reference.key)
            {
                let inside = |problem| format!("bootenv `{}`: {problem}", bootenv.name);
                problems.extend(bootenv.problems(self).into_iter().map(inside));
            }
            let missing = self.missing(std::iter::once(reference));
            problems.extend(missing.map(|it| match it.loader_of {
                Some(platform) => format!("loader of `{platform}`: {it}"),
                None => it.to_string(),
            }));
        }
        problems
    }
}

/// What to do about a MAC that belongs to no machine, for the screen of that machine.
fn unowned(mac: Mac) -> String {
    format!(
        "no machine owns the MAC {mac}; to provision this machine, run on a node:\n\
         muster machines install NAME --mac {mac} --bootenv OS"
    )
}
