//! The boot file and the boot server that a site has set for a client. DHCP's replies and their explanations follow from it.

use std::net::Ipv4Addr;

use muster_model::state::{Layer, LayerSource};
use muster_model::{Loader, Subnet};

/// The option with the name of the boot server.
pub const SERVER_NAME: u8 = 66;
/// The option with the boot file.
pub const BOOT_FILE: u8 = 67;

/// What the site has set. It overrides Muster's own boot data.
#[derive(Clone, Debug, Default)]
pub struct BootSettings {
    /// `next_server`.
    pub next_server: Option<Ipv4Addr>,
    /// Option 66.
    pub server_name: Option<String>,
    /// `boot_file`, or else option 67.
    pub file: Option<String>,
    /// Option 67, if there is a `boot_file` too.
    pub file_option: Option<String>,
    /// Whether the subnet's `exact_boot_data` holds for the client.
    pub is_exact: bool,
}

impl BootSettings {
    /// Takes each value from the first layer that has it. `render` fills in templates.
    pub fn of(
        subnet: &Subnet,
        layers: &[Layer<'_>],
        render: impl Fn(u8, &str) -> Option<String>,
    ) -> Self {
        let layers = deciding(layers);
        let text = |code| {
            let text = render(code, option(layers, code)?.1)?;
            String::from_utf8(super::encode(code, &text).ok()?).ok()
        };
        let (file, file_option) = match layers.iter().find_map(|layer| layer.boot_file) {
            Some(file) => (Some(file.to_owned()), text(BOOT_FILE)),
            None => (text(BOOT_FILE), None),
        };
        Self {
            next_server: layers.iter().find_map(|layer| layer.next_server),
            server_name: text(SERVER_NAME).filter(|name| !name.is_empty()),
            file,
            file_option: file_option.filter(|file| !file.is_empty()),
            is_exact: subnet.exact_boot_data && !boots_from_muster(layers),
        }
    }

    /// For an iPXE that can run Muster's script. If iPXE is set for all clients, it would load itself in a loop.
    pub fn for_ipxe(mut self) -> Self {
        if !self.is_exact {
            self.file.take_if(|file| Loader::is_ipxe(file));
            self.file_option.take_if(|file| Loader::is_ipxe(file));
        }
        self
    }

    /// Option 66, if it is an address. Firmware looks up no name.
    pub fn named_server(&self) -> Option<Ipv4Addr> {
        self.server_name.as_deref()?.parse().ok()
    }

    /// The server of the file.
    pub fn server(&self) -> Option<Ipv4Addr> {
        self.next_server.or(self.named_server())
    }
}

/// Whether the client is a machine with `next_server: muster`.
pub fn boots_from_muster(layers: &[Layer<'_>]) -> bool {
    let first = layers.first().map(|layer| layer.source);
    matches!(first, Some(LayerSource::Machine(machine)) if machine.boots_from_muster())
}

/// The layers that count for boot data.
pub fn deciding<'a, 'b>(layers: &'a [Layer<'b>]) -> &'a [Layer<'b>] {
    let own = layers.get(..1).filter(|_| boots_from_muster(layers));
    own.unwrap_or(layers)
}

/// The name and the value of an option, from the first layer that has it.
pub fn option<'a>(
    layers: impl IntoIterator<Item = &'a Layer<'a>>,
    code: u8,
) -> Option<(&'a String, &'a String)> {
    let mut all = layers
        .into_iter()
        .flat_map(|layer| layer.options.iter().rev());
    all.find(|(key, _)| super::code_of(key) == Ok(code))
}
