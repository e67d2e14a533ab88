//! Systems become machines.

use muster_model::ObjectKind;
use serde_json::{Map, Value};

use super::blend::{Blend, Variables, field_text};
use super::nics::{self, Nic};
use super::{CobblerReader, Install, SETTINGS, network, translated};
use crate::machines::{self, Draft};
use crate::record::SourceObject;
use crate::report::MigrationReport;

/// A system with all that it inherits.
pub(super) struct System {
    /// That of its profile, or of the settings if it has none.
    pub level: usize,
    pub blend: Blend,
    pub variables: Variables,
}

impl CobblerReader<'_, '_> {
    /// Of its NICs, the variable `interfaces` has the keys for which `keeps` holds.
    pub(super) fn blend_system(
        &self,
        name: &str,
        record: &SourceObject,
        nics: &[Nic],
        keeps: impl Fn(&str) -> bool,
    ) -> System {
        let profile = field_text(record, "profile");
        let level = self
            .profiles
            .get(profile.as_str())
            .copied()
            .unwrap_or(SETTINGS);
        let above = self.levels.get(level);
        let mut blend = above
            .map(|it| it.blend.child(record, &self.wanted))
            .unwrap_or_default();
        blend.set("name", name);
        blend.set("system_name", name);
        let mut interfaces = Map::new();
        for nic in nics {
            let mut kept = nic.values();
            // Templates also see each field as a variable such as `mac_address_eth0`.
            for (key, value) in &kept {
                let flat = format!("{key}_{}", nic.name);
                if self.wanted.contains(&flat) {
                    blend.set(&flat, value.clone());
                }
            }
            kept.retain(|key, _| keeps(key));
            interfaces.insert(nic.name.clone(), kept.into());
        }
        let mut variables = blend.variables(self.source);
        variables.insert("interfaces".to_owned(), interfaces.into());
        // A map in Muster loses its order.
        let names = nics.iter().map(|it| it.name.as_str());
        variables.insert("interface_names".to_owned(), names.collect());
        System {
            level,
            blend,
            variables,
        }
    }

    pub(super) fn machine_name(&self, old: &str) -> String {
        let site = &self.texts.import.site;
        site.free_name(ObjectKind::Machine, &machines::name_of(old))
    }

    pub(super) fn write_machine(&mut self, old: &str, record: &SourceObject) {
        let nics = Nic::all_of(record);
        let system = self.blend_system(old, record, &nics, |key| self.texts.words.contains(key));
        let mut record = record.clone();
        let is_ordered = record.flag("netboot_enabled") == Some(true);
        let earlier_hosts = self.texts.import.dhcp.hosts.len();
        let Some(mut draft) = self.draft(old, &record, &nics, &system, is_ordered) else {
            return;
        };
        let report = &mut self.texts.import.report;
        nics::bmc(&mut draft, &mut record, &nics, report);
        let network = network::param(old, &nics, &system.blend, report);
        draft.machine.profiles = self.profiles_of(Some(system.level));
        draft.machine.params = self
            .params(&system.variables, Some(system.level), true, &record.place)
            .into();
        if let Some(network) = &network {
            draft
                .machine
                .params
                .insert("network".to_owned(), network.clone());
        }
        let bootenv = self.bootenv_for(old, &system, &mut draft);
        let report = &mut self.texts.import.report;
        if is_ordered {
            note_order(&draft, bootenv.as_deref(), report);
        }
        for label in ["status", "owners", "mgmt_classes"] {
            let value = system.blend.list(label).join(",");
            draft.label(label, Some(value).filter(|it| !it.is_empty()), report);
        }
        draft.label("bootenv", bootenv, report);
        draft.add(self.texts.import);
        record.take("interfaces");
        let network = network.unwrap_or_default();
        let hosts = self.texts.import.dhcp.hosts.get(earlier_hosts..);
        let fields = translated::of_system(&system.blend, &network, hosts.unwrap_or_default());
        self.finish(record, old, &fields);
        for nic in nics {
            self.finish_nic(old, nic, &network);
        }
    }

    /// A machine with its name and its MACs, unless the system can be none.
    fn draft(
        &mut self,
        old: &str,
        record: &SourceObject,
        nics: &[Nic],
        system: &System,
        is_ordered: bool,
    ) -> Option<Draft> {
        let place = &record.place;
        let name = self.machine_name(old);
        let import = &mut *self.texts.import;
        if old == "default" {
            let text = "Cobbler installs unknown machines with this system. In Muster, write a rule of discovery for that.";
            import.report.left_out(place, old, text);
            return None;
        }
        let macs = nics::macs(import, old, nics, &system.blend);
        let report = &mut import.report;
        if macs.is_empty() {
            let order = if is_ordered {
                ", with netboot_enabled"
            } else {
                ""
            };
            let text = "The system has no NIC with a MAC, and a machine needs one.";
            report.left_out(place, &format!("{old}{order}"), text);
            return None;
        }
        if system.level == SETTINGS {
            let text =
                "Its profile is missing, or it boots an image. The machine has no label `bootenv`.";
            report.left_out(place, old, text);
        }
        if name != old {
            let text = "The machine has another name. Templates get the old one.";
            report.differs(place, &format!("{old} is {name}"), text);
        }
        let comment = record.peek("comment").filter(|it| !it.is_empty());
        let mut draft = Draft::new(&name, comment, place);
        draft.machine.macs = macs;
        Some(draft)
    }

    /// The bootenv that would install a machine. If that takes frozen texts, the machine gets its own.
    fn bootenv_for(&mut self, old: &str, system: &System, draft: &mut Draft) -> Option<String> {
        let install = Install::of(system.level, &system.blend);
        let installer = self.installers.get(&install)?.clone()?;
        if self.texts.frozen.contains(&installer.answers) {
            let secrets =
                self.texts
                    .freeze(old, &draft.machine.name, &system.variables, &draft.place)?;
            draft.machine.params.extend(secrets);
        }
        Some(installer.bootenv)
    }

    fn finish_nic(&mut self, system: &str, mut nic: Nic, network: &Value) {
        let fields = translated::of_nic(&nic, network);
        let texts = &self.texts;
        let is_kept = |key: &str| {
            texts.used.contains(&format!("{key}_{}", nic.name))
                || texts.used.contains("interfaces") && texts.words.contains(key)
        };
        nic.record.fields.retain(|field| !is_kept(&field.name));
        self.finish(nic.record, &format!("{system} {}", nic.name), &fields);
    }
}

fn note_order(draft: &Draft, bootenv: Option<&str>, report: &mut MigrationReport) {
    let name = &draft.machine.name;
    let order = match bootenv {
        Some(bootenv) => format!("muster machines install {name} --bootenv {bootenv}"),
        None => name.clone(),
    };
    let text = "These have `netboot_enabled`, so Cobbler would install them at their next boot. They boot their disks until you request the install.";
    report.check(&draft.place, &order, text);
}
