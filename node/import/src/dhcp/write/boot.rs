//! Boot servers and boot files: which field has the file, and what people must know about them.

use muster_model::{LOCAL, Loader};

use crate::dhcp::{
    BOOT_FILE, Dhcp, OldDhcpService, SERVER_NAME, Scope, ScopeKey, ScopeRule, Subnet, Values,
};
use crate::report::{Field, FindingKind, MigrationReport};
use crate::site::ImportedSite;

pub const FILE_OPTION: ScopeKey = ScopeKey::Option(BOOT_FILE);

/// Says boot files with option 67, which fills the field too, unless the source has values for both.
pub fn prefer_option(dhcp: &mut Dhcp) {
    let has_option =
        |values: &&mut Values| values.get(&FILE_OPTION).is_some_and(|it| !it.is_empty());
    if dhcp.all_values().iter().any(has_option) {
        return;
    }
    // Each subnet says by itself that it has no file. In the settings that would count for others too.
    if dhcp
        .global
        .values
        .get(&ScopeKey::File)
        .is_some_and(Vec::is_empty)
    {
        dhcp.global.values.remove(&ScopeKey::File);
    }
    for values in dhcp.all_values() {
        values.rename(ScopeKey::File, FILE_OPTION);
    }
}

/// What some scopes say about booting.
#[derive(Clone, Copy, Default)]
pub struct BootData {
    /// They set a boot file or a boot server.
    pub is_set: bool,
    /// They name a file that is no URL, and so needs a server.
    needs_server: bool,
    /// They do so without naming the server beside it.
    lacks_server: bool,
    /// They name a server for all their clients.
    has_usual_server: bool,
    /// They set option 66, which may differ from the boot server.
    pub has_server_name: bool,
    loads_ipxe: bool,
    /// They have a rule for clients that are iPXE already.
    knows_ipxe: bool,
}

impl BootData {
    /// Of all that is in no subnet.
    pub fn of_site(dhcp: &Dhcp) -> Self {
        let mut boot = Self::default();
        for host in &dhcp.hosts {
            let loaded_ipxe = boot.loads_ipxe;
            boot.add_values(&host.scope.values);
            boot.add_rules(&host.scope.rules);
            // What a host knows of iPXE holds for that host alone.
            if std::mem::take(&mut boot.knows_ipxe) {
                boot.loads_ipxe = loaded_ipxe;
            }
        }
        boot.add_rules(&dhcp.classes);
        boot.with(&dhcp.global)
    }

    pub fn with(mut self, scope: &Scope) -> Self {
        self.has_usual_server |= has_server(&scope.values);
        self.add_values(&scope.values);
        self.add_rules(&scope.rules);
        self
    }

    fn add_rules(&mut self, rules: &[ScopeRule]) {
        for rule in rules {
            self.add_values(&rule.values);
            self.knows_ipxe |= rule.clients.names_ipxe();
        }
    }

    fn add_values(&mut self, values: &Values) {
        self.is_set |= has_server(values);
        self.has_server_name |= has_server_name(values);
        for file in [ScopeKey::File, FILE_OPTION]
            .iter()
            .filter_map(|key| values.get(key))
        {
            let file = String::from_utf8_lossy(file);
            let needs_server = !file.is_empty() && !file.contains("://");
            self.is_set = true;
            self.needs_server |= needs_server;
            self.lacks_server |= needs_server && !has_server(values);
            self.loads_ipxe |= Loader::is_ipxe(&file);
        }
    }

    /// Says how machines will boot in a subnet, and keeps unknown ones from waiting for Muster.
    pub fn explain(self, subnet: &Subnet, site: &mut ImportedSite, report: &mut MigrationReport) {
        let name = subnet.cidr.to_string();
        if subnet.service == OldDhcpService::Provisioning {
            site.settings.unknown_bootenv = LOCAL.to_owned();
            let text = "Machines that Muster does not know boot their disks: `unknown_bootenv` is `local`.";
            report.differs(&subnet.place, &name, text);
        }
        if keeps_boot_data(subnet) && self.needs_server {
            let text = if self.lacks_server && !self.has_usual_server {
                "There is a boot file but no boot server, so clients will ask Muster for it. Upload the files as artifacts, or set `next_server`."
            } else {
                "Machines boot from the old boot server as before, so it must stay up. Set `next_server: muster` in a machine to move it."
            };
            report.note(
                FindingKind::Check,
                &[Field::NextServer],
                &subnet.place,
                &name,
                text,
            );
        }
        if !self.loads_ipxe || self.knows_ipxe {
            return;
        }
        if keeps_boot_data(subnet) {
            let text = "As before, iPXE is told to load iPXE, and loops unless it has a script of its own. To install such a machine with Muster, set `next_server: muster` in it.";
            report.check(&subnet.place.at(subnet.place.line), &name, text);
        } else {
            site.settings.unknown_bootenv = LOCAL.to_owned();
            let text = "Muster does not tell iPXE to load iPXE again. Unless it has a script of its own, it boots the disk: `unknown_bootenv` is `local`.";
            report.note(
                FindingKind::Differs,
                &[Field::File, FILE_OPTION.field()],
                &subnet.place,
                &name,
                text,
            );
        }
    }
}

/// Whether clients get the boot data of the old server, and none of Muster's own.
pub fn keeps_boot_data(subnet: &Subnet) -> bool {
    matches!(
        subnet.service,
        OldDhcpService::Addresses | OldDhcpService::Proxy
    )
}

fn has_server(values: &Values) -> bool {
    values.contains_key(&ScopeKey::NextServer) || has_server_name(values)
}

fn has_server_name(values: &Values) -> bool {
    values.contains_key(&ScopeKey::Option(SERVER_NAME))
}
