//! How nodes reach the serial console of a BMC by SSH.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::command::Rejection;
use crate::compat::kept_by_put;
use crate::rules::invalid;

/// An RSA key of 8192 bits is shorter.
const HOST_KEY_MAX: usize = 2048;
const VENDOR_MAX: usize = 32;
const COMMAND_MAX: usize = 255;

/// The SSH server of a BMC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct BmcSsh {
    /// Whose commands open the console: dell, hpe, lenovo, supermicro or openbmc.
    #[schemars(extend("examples" = ["dell"]))]
    pub vendor: String,
    /// The port. Default: the vendor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [22]))]
    pub port: Option<u16>,
    /// Its public host key, as `TYPE BASE64`. The password goes to no server with another one.
    #[schemars(extend("examples" = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG"]))]
    pub host_key: String,
    /// The command of the BMC's shell that opens the console. Default: the vendor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["console com1"]), transform = kept_by_put)]
    pub start_command: Option<String>,
    /// The command that frees the console if another session has it. Default: the vendor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["console kill 1"]), transform = kept_by_put)]
    pub kill_command: Option<String>,
}

impl BmcSsh {
    /// The reason not to write it, if there is one.
    pub(super) fn against(&self) -> Option<Rejection> {
        let is_word =
            |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_graphic());
        if !is_word(&self.vendor) || self.vendor.len() > VENDOR_MAX {
            return Some(invalid("bmc.ssh.vendor", "must be a word such as `dell`"));
        }
        for (field, command) in [
            ("bmc.ssh.start_command", &self.start_command),
            ("bmc.ssh.kill_command", &self.kill_command),
        ] {
            if !command.as_deref().is_none_or(is_command) {
                let problem = format!("must have 1 to {COMMAND_MAX} bytes, on one line");
                return Some(invalid(field, &problem));
            }
        }
        let (kind, key) = self.host_key.split_once(' ').unwrap_or_default();
        let is_key = is_word(kind) && is_word(key) && self.host_key.len() <= HOST_KEY_MAX;
        let problem = "must be a public key without a comment, as in `ssh-ed25519 AAAA…`";
        (!is_key).then(|| invalid("bmc.ssh.host_key", problem))
    }
}

fn is_command(text: &str) -> bool {
    !text.trim().is_empty() && text.len() <= COMMAND_MAX && !text.contains(char::is_control)
}
