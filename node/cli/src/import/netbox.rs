//! `muster import netbox`: its flags, and which lists it reads.

mod api;

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use muster_import::Imported;
use muster_import::netbox::{self, Device, Inventory, Listed as _, Prefix, Translation};
use muster_model::SubnetMode;

use crate::{CliError, file_text};
use api::{Filter, NetBox};

/// The variable with the token, as NetBox's other clients name it.
const TOKEN_VARIABLE: &str = "NETBOX_TOKEN";

/// The value by which a filter of NetBox chooses the objects that lack a field.
const NO_VALUE: &str = "null";

/// What only `import netbox` takes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub struct NetBoxOptions {
    /// With netbox: read only the devices and prefixes of this site. Repeat it for more sites.
    #[arg(long, value_name = "SLUG", value_delimiter = ',', value_parser = slug)]
    site: Vec<String>,
    /// With netbox: read only the devices, prefixes and IP ranges with this tag. If you repeat it, they need all tags.
    #[arg(long, value_name = "SLUG", value_delimiter = ',', value_parser = slug)]
    tag: Vec<String>,
    /// With netbox: read only the devices with this role. Repeat it for more roles.
    #[arg(long, value_name = "SLUG", value_delimiter = ',', value_parser = slug)]
    role: Vec<String>,
    /// With netbox: make pools only of the IP ranges with this role. Repeat it for more roles.
    #[arg(long, value_name = "SLUG", value_delimiter = ',', value_parser = slug)]
    range_role: Vec<String>,
    /// With netbox: also make pools of the unassigned IP addresses that have the status DHCP.
    #[arg(long)]
    dhcp_addresses: bool,
    /// With netbox and --site: also read the prefixes that have no site, if their VLAN has that site. The token must be
    /// allowed to view VLANs.
    #[arg(long, requires = "site")]
    vlan_prefixes: bool,
    /// With netbox: give this mode to all subnets [default: off].
    #[arg(long, value_name = "MODE")]
    mode: Option<Mode>,
    /// With netbox: accept that it lists no prefix, IP range or IP address, although the last import had some.
    #[arg(long)]
    allow_empty: bool,
    /// With netbox: read its API token from this file, or - for standard input [default: the variable NETBOX_TOKEN].
    #[arg(long, value_name = "FILE")]
    netbox_token_file: Option<PathBuf>,
    /// With netbox: verify it with the CA certificate in this file [default: the CAs that this host trusts].
    #[arg(long, value_name = "FILE")]
    netbox_ca_file: Option<PathBuf>,
}

/// NetBox ignores a filter without a value, so an unset variable in a script would choose everything.
fn slug(text: &str) -> Result<String, &'static str> {
    let slug = Some(text.trim()).filter(|slug| !slug.is_empty());
    slug.map(str::to_owned)
        .ok_or("it is empty; write the slug that NetBox shows")
}

/// The `mode` of a subnet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Mode {
    Off,
    Full,
    ReservedOnly,
    Proxy,
}

impl NetBoxOptions {
    /// Reads NetBox. `dir` has the files of the last import.
    pub async fn import(&self, url: &str, dir: &Path) -> Result<Imported, CliError> {
        let ca = self.netbox_ca_file.as_deref().map(file_text::text);
        let server = NetBox::new(url, self.token()?.as_deref(), ca.transpose()?.as_deref())?;
        let mode = match self.mode {
            None | Some(Mode::Off) => SubnetMode::Off,
            Some(Mode::Full) => SubnetMode::Full,
            Some(Mode::ReservedOnly) => SubnetMode::ReservedOnly,
            Some(Mode::Proxy) => SubnetMode::Proxy,
        };
        let how = Translation {
            mode,
            allow_empty: self.allow_empty,
            dhcp_addresses: self.dhcp_addresses,
        };
        Ok(netbox::import(&self.read(&server).await?, dir, how)?)
    }

    fn token(&self) -> Result<Option<String>, CliError> {
        match &self.netbox_token_file {
            Some(path) => file_text::secret(path).map(Some),
            None => Ok(std::env::var(TOKEN_VARIABLE).ok()),
        }
    }

    async fn read(&self, server: &NetBox) -> Result<Inventory, CliError> {
        let sites = filters("site", &self.site);
        let tags = filters("tag", &self.tag);
        let of_devices = [&*sites, &*tags, &*filters("role", &self.role)].concat();
        let of_ranges = [&*tags, &*filters("role", &self.range_role)].concat();

        let mut inventory = Inventory {
            url: server.url().to_owned(),
            devices: server.list(&of_devices).await?,
            prefixes: server.list(&[&*sites, &*tags].concat()).await?,
            ..Inventory::default()
        };
        if !sites.is_empty() {
            let without_site = [&*filters("site_id", [NO_VALUE]), &*tags].concat();
            let vlans = match self.vlan_prefixes {
                true => server.list(&sites).await?,
                false => Vec::new(),
            };
            inventory.add_prefixes_without_site(server.list(&without_site).await?, &vlans);
        }
        let by_device = filters("device_id", inventory.devices.iter().map(Device::id));
        let by_prefix = filters(
            "parent",
            inventory.prefixes.iter().filter_map(Prefix::network),
        );
        Ok(Inventory {
            interfaces: server.list_any(&[], &[&by_device]).await?,
            addresses: server.list_any(&[], &[&by_device, &by_prefix]).await?,
            ranges: server.list_any(&of_ranges, &[&by_prefix]).await?,
            unfiltered_ranges: match of_ranges.is_empty() {
                true => Vec::new(),
                false => server.list_any(&[], &[&by_prefix]).await?,
            },
            ..inventory
        })
    }
}

fn filters(name: &'static str, values: impl IntoIterator<Item: ToString>) -> Vec<Filter> {
    let values = values.into_iter();
    values.map(|value| (name, value.to_string())).collect()
}
