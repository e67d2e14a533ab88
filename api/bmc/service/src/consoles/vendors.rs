//! The SSH shells of BMCs, and how the user of a console is kept out of them.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use muster_storage::model::BmcSsh;
use serde::Deserialize;

static VENDORS: LazyLock<BTreeMap<String, Vendor>> =
    LazyLock::new(|| serde_saphyr::from_str(include_str!("vendors.yaml")).unwrap_or_default());

/// Longer than any prompt or escape.
const TAIL_MAX: usize = 32;

/// An entry of `vendors.yaml`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Vendor {
    /// The usual SSH port.
    pub port: u16,
    commands: Commands,
    prompts: Vec<String>,
    escapes: Vec<String>,
}

/// What is typed into the shell of a BMC. `vendors.yaml` explains the fields.
#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Commands {
    pub prepare: Vec<String>,
    pub start: Vec<String>,
    pub kill: Vec<String>,
}

impl Vendor {
    /// The vendor with this name in `vendors.yaml`.
    pub fn named(name: &str) -> Result<&'static Self, String> {
        VENDORS.get(name).ok_or_else(|| {
            let known = Vec::from_iter(VENDORS.keys().map(String::as_str)).join(", ");
            format!("`{name}` is not a known vendor; use one of {known}")
        })
    }

    pub(super) fn has_shell(&self) -> bool {
        !self.prompts.is_empty()
    }

    /// The vendor's commands, except where the site has set its own.
    pub(super) fn commands_for(&self, ssh: &BmcSsh) -> Result<Commands, String> {
        // Without a known prompt, nothing would keep users out of the shell.
        if !self.has_shell() && (ssh.start_command.is_some() || ssh.kill_command.is_some()) {
            return Err(format!(
                "the console of `{}` has no shell; remove `start_command` and `kill_command` from `bmc.ssh`",
                ssh.vendor
            ));
        }
        let mut commands = self.commands.clone();
        if let Some(start) = &ssh.start_command {
            commands.prepare.clear();
            commands.start = vec![start.clone()];
        }
        if let Some(kill) = &ssh.kill_command {
            commands.kill = vec![kill.clone()];
        }
        Ok(commands)
    }
}

/// Watches both directions of a connection, across the borders of packets.
pub struct ShellGuard {
    vendor: &'static Vendor,
    typed: Vec<u8>,
    printed: Vec<u8>,
}

impl ShellGuard {
    pub fn new(vendor: &'static Vendor) -> Self {
        Self {
            vendor,
            typed: Vec::new(),
            printed: Vec::new(),
        }
    }

    /// Drops each key that would complete an escape.
    pub fn without_escapes(&mut self, mut keys: Vec<u8>) -> Vec<u8> {
        keys.retain(|key| !completes(&mut self.typed, *key, &self.vendor.escapes));
        keys
    }

    /// Whether this output completes a prompt of the BMC's shell.
    pub fn sees_prompt(&mut self, output: &[u8]) -> bool {
        let mut bytes = output
            .iter()
            .map(|byte| if *byte == b'\r' { b'\n' } else { *byte });
        let is_seen = bytes.any(|byte| completes(&mut self.printed, byte, &self.vendor.prompts));
        if is_seen {
            self.printed.clear();
        }
        is_seen
    }
}

/// Whether a byte after `tail` completes a pattern. If not, it is added to the tail.
fn completes(tail: &mut Vec<u8>, byte: u8, patterns: &[String]) -> bool {
    tail.push(byte);
    let is_complete = patterns
        .iter()
        .any(|pattern| tail.ends_with(pattern.as_bytes()));
    if is_complete {
        tail.pop();
    } else if tail.len() > TAIL_MAX {
        tail.remove(0);
    }
    is_complete
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_escape_reaches_the_bmc_however_it_is_split() {
        for (vendor, typed, sent) in [
            ("dell", "a\x1cb", "ab"),
            ("hpe", "(\x1b((x(", "(\x1bx("),
            ("lenovo", "\x1b\x1b((\x1b[A", "\x1b\x1b\x1b[A"),
            ("supermicro", "\r\x1btT", "\r\x1b"),
            ("openbmc", "\x1c\x1b(", "\x1c\x1b("),
        ] {
            let mut guard = ShellGuard::new(Vendor::named(vendor).unwrap());
            let passed = typed
                .bytes()
                .flat_map(|key| guard.without_escapes(vec![key]));
            assert_eq!(Vec::from_iter(passed), sent.as_bytes(), "{vendor}");
        }
    }

    #[test]
    fn the_prompts_of_old_and_new_bmcs_are_known() {
        for (vendor, output) in [
            ("dell", "\r\n/admin1-> "),
            ("dell", "\r\nracadm>>"),
            ("hpe", "\r\n</>hpiLO-> "),
            ("hpe", "\r\n</>hpeiLO-> "),
            ("supermicro", "/system1/sol1\r\n\r\n-> "),
        ] {
            let mut guard = ShellGuard::new(Vendor::named(vendor).unwrap());
            assert!(guard.sees_prompt(output.as_bytes()), "{output:?}");
        }
    }

    #[test]
    fn a_prompt_is_seen_across_packets_at_the_start_of_a_line() {
        let mut guard = ShellGuard::new(Vendor::named("lenovo").unwrap());
        assert!(!guard.sees_prompt(b"# <file system>\r\nsys"));
        assert!(guard.sees_prompt(b"tem> "));
    }
}
