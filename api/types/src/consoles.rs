//! The serial consoles of machines. Answers have text and colours, and never a control code.

use muster_model::access::Verb;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use uuid::Uuid;

use crate::endpoint::Needs::OfKind;
use crate::endpoint::{Endpoint, get, post};
use crate::values::Done;

/// The most bytes of keys in one request.
pub const KEYS_MAX: usize = 4096;

endpoints! {
    /// The screen and the log of a machine's serial console.
    pub const GET_CONSOLE: Endpoint<SerialConsole, (), ConsoleQuery> =
        get("/machines/{key}/console", OfKind(Verb::Console)).refuses(&[409]);
    /// Type on the serial console of a machine. One client can type at a time.
    pub const WRITE_CONSOLE: Endpoint<Done, ConsoleInput> = post("/machines/{key}/console", OfKind(Verb::Console)).refuses(&[409]);
    /// The SSH host key that the BMC of a machine shows. No password is sent.
    pub const GET_CONSOLE_HOST_KEY: Endpoint<BmcHostKey, (), HostKeyQuery> =
        get("/machines/{key}/console/host-key", OfKind(Verb::Power)).refuses(&[409, 422]);
}

queries! {
    /// What to read of a console.
    pub struct ConsoleQuery {
        /// `true`: connect to the BMC, and stay connected for 20 s. Default: only read what is recorded.
        pub connect?: bool,
        /// The `version` of the last answer. The node waits up to a second for another one.
        pub known_version: Option<u64>,
        /// `true`: send the log too.
        pub log?: bool,
    }

    /// Where the SSH server of a BMC listens.
    pub struct HostKeyQuery {
        /// The vendor of the BMC.
        pub vendor: Option<String> = "dell",
        /// The port. Default: the vendor's, or 22.
        pub ssh_port: Option<u64>,
    }
}

/// Keys for a serial console.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"client": crate::machines::UUID, "sequence": 1, "keys": ""}))]
#[serde(deny_unknown_fields)]
pub struct ConsoleInput {
    /// A random id of the terminal that types.
    pub client: Uuid,
    /// A new number for each request. A request with the same number as the one before types nothing.
    pub sequence: u64,
    /// What a terminal would send, at most 4096 bytes. Enter is `\r`.
    pub keys: String,
    /// Take the console from the client that types, and from a program that uses it.
    #[serde(default)]
    pub take_over: bool,
}

answers! {
    /// The serial console of a machine.
    pub struct SerialConsole {
        /// Changes with the screen.
        pub version: u64 = 17,
        /// Whether a node is connected to it.
        pub connected: bool,
        /// Why the last connection has failed.
        pub problem: Option<String> = "the BMC has ended the console",
        /// The user who is typing.
        pub writer: Option<String> = "admin",
        /// The rows of the screen. Empty if nothing is recorded.
        pub screen: Vec<Vec<ScreenSpan>>,
        /// The last output as plain text, if it was asked for.
        pub log?: String = "m1 login: ",
    }

    /// Characters in a row that look alike.
    pub struct ScreenSpan {
        /// The characters.
        pub text: String = "m1 login: ",
        /// Their ANSI colour, from 0 to 15.
        pub foreground?: Option<u8> = 7,
        /// The ANSI colour behind them.
        pub background?: Option<u8> = 4,
        /// Whether they are bold.
        pub bold?: bool,
        /// Whether the two colours are swapped.
        pub inverse?: bool,
        /// Whether the cursor is here.
        pub cursor?: bool,
    }

    /// The SSH host key of a BMC.
    pub struct BmcHostKey {
        /// The public key. Null if no SSH server answers.
        pub host_key: Option<String> = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG",
    }
}

impl SerialConsole {
    /// The screen as plain text.
    pub fn screen_text(&self) -> String {
        let rows = self.screen.iter().map(|row| {
            let text = String::from_iter(row.iter().map(|span| span.text.as_str()));
            text.trim_end().to_owned()
        });
        Vec::from_iter(rows).join("\n").trim_end().to_owned()
    }
}
