//! What the agent on a machine and a node say to each other. It is no part of the API for users, and needs no login.
//!
//! Both sides ignore fields that they do not know, because an agent may be of another version than its node.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{Hardware, Sha256, printable};

/// Where an agent posts its [`AgentReport`], on the TLS port of any node.
pub const REPORT_PATH: &str = "/agent/v1/report";

/// The longest report, in bytes.
pub const REPORT_MAX: usize = 128 << 10;

/// What an agent says, again and again while it waits. Only changes are stored.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AgentReport {
    /// The NIC that has its address.
    pub mac: String,
    /// A random text that it chose at its start. By this a node knows it again after its machine was accepted.
    pub secret: String,
    /// The token of its boot, if the machine was known then.
    pub token: String,
    /// What its machine is made of.
    pub hardware: Hardware,
}

/// What an agent is to do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AgentReply {
    /// Whether to restart the machine, because it is to boot something else.
    pub restart: bool,
    /// When to report again.
    pub again_secs: u64,
    /// A line for the screen of the machine.
    pub say: String,
    /// The CAs to trust from now on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authorities: Option<Authorities>,
}

/// The seconds between two reports of an agent, while so many may be waiting. A cluster should get 100 in a second.
pub fn report_pause_secs(agents: usize) -> u64 {
    u64::try_from(agents / 100)
        .unwrap_or(u64::MAX)
        .clamp(2, 120)
}

/// The CAs that an agent trusts, by the SHA-256 of their PEM. It fetches the one in use from `/ca.pem`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Authorities {
    /// The CA of the cluster.
    pub ca_sha256: String,
    /// The one that is to replace it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_ca_sha256: Option<String>,
}

/// Where an agent posts an [`Enrollment`], a [`AgentCall`] and an [`ScriptEnding`].
pub const ENROLL_PATH: &str = "/agent/v1/enroll";
/// See [`ENROLL_PATH`].
pub const CALL_PATH: &str = "/agent/v1/call";
/// See [`ENROLL_PATH`].
pub const ENDING_PATH: &str = "/agent/v1/ending";

/// Where an agent posts the bytes of [`AgentAnswer::wanted_file`]. The start of the script and the name of the file follow.
pub const FILE_PATH: &str = "/agent/v1/file";

/// Marks the tokens of `machines enroll`, so that scanners find leaked ones.
pub const INVITATION: &str = "men_";

/// For how long a node holds the call of an agent that has nothing to do, in seconds. It answers at once and ends TLS, but
/// closes the connection only when the agent is to call again.
pub const HOLD_SECS: u64 = 50;

/// The most bytes of a log in one [`ScriptProgress`].
pub const PIECE_MAX: u64 = 256 << 10;

/// How many bytes are kept of the beginning of a log.
pub const LOG_HEAD: u64 = 1 << 20;

/// How many bytes are kept of its end.
pub const LOG_TAIL: u64 = 3 << 20;

/// The most outputs of one step.
pub const OUTPUTS_MAX: usize = 64;

/// The most bytes in all outputs of one step.
pub const OUTPUT_OCTETS_MAX: usize = 64 << 10;

/// The longest [`ScriptEnding`], and the longest [`AgentAnswer`], in bytes.
pub const MESSAGE_MAX: usize = 8 << 20;

/// Who an agent is. It sends this as `Authorization: Bearer MACHINE:SECRET`, so that a node reads no body of a stranger.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Login {
    /// The UUID of its machine.
    pub machine: String,
    /// A random text that it has chosen.
    pub secret: String,
}

/// Trades a token for the acceptance of the secret in the [`Login`].
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Enrollment {
    /// The token of `machines enroll`, of an install, or of a boot.
    pub token: String,
    /// Where the agent runs.
    pub host: HostIdentity,
}

/// What tells a host from one with a copy of its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HostIdentity {
    /// The UUID that its firmware says.
    pub uuid: String,
    /// The serial that its firmware says.
    pub serial: String,
    /// The MACs of its NICs.
    pub macs: Vec<String>,
}

/// An agent asks what to do.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AgentCall {
    /// The id of this boot of its machine, as a UUID.
    pub boot: String,
    /// A random UUID that it chose at its start.
    pub process: String,
    /// The architecture of its program.
    pub arch: String,
    /// The digests of its program, and of one that it could not become.
    pub builds: Vec<String>,
    /// Where it runs. It says so when it asks for work.
    pub host: HostIdentity,
    /// The CAs that it has saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authorities: Option<Authorities>,
    /// The script that it is running.
    pub running: Option<ScriptProgress>,
}

/// Names one attempt of a step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ticket {
    /// The job.
    pub job: u64,
    /// The revision of the start.
    pub start: u64,
}

/// A script that is running, with a piece of its log.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScriptProgress {
    /// The script.
    pub ticket: Ticket,
    /// How many bytes it had printed before the piece.
    pub offset: u64,
    /// The piece, in base64.
    pub log: String,
}

/// What a node says to any request of an enrolled agent.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AgentAnswer {
    /// The script to run.
    pub script: Option<Script>,
    /// Whether to reboot the machine.
    pub reboot: bool,
    /// The ticket of that reboot. If the machine refuses it, the agent says why in an [`ScriptEnding`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reboot_ticket: Option<Ticket>,
    /// A file that this node needs before it takes the [`ScriptEnding`]. The agent sends it, and then the ending again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wanted_file: Option<String>,
    /// Whether to stop the script that is running.
    pub stop: bool,
    /// Up to which offset the node has the log of that script.
    pub logged: u64,
    /// The shortest time until the next call about that script.
    pub pause_millis: u64,
    /// The TLS ports of all nodes, as URLs.
    pub nodes: Vec<String>,
    /// The CAs to trust from now on, if the agent has saved others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authorities: Option<Authorities>,
    /// The program that the agent is to become, if it has no work in any job.
    pub program: Option<Program>,
}

/// A script, rendered for one machine.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Script {
    /// Its attempt.
    pub ticket: Ticket,
    /// Its text.
    pub text: String,
    /// The texts that must not get into its log.
    pub secrets: Vec<String>,
    /// After how many seconds it is stopped.
    pub timeout_secs: u64,
    /// Whether it is never stopped.
    pub unstoppable: bool,
    /// Always true. Without it, an agent of 0.8.0 fails a step that returns files.
    pub takes_files: bool,
    /// The proxy that it is to use.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy: Option<Proxy>,
}

/// The way of a script to the outside.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Proxy {
    /// Its URL.
    pub url: String,
    /// The hosts that are reached without it.
    pub except: Vec<String>,
}

/// A build of the agent.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Program {
    /// Where it is, by plain HTTP.
    pub url: String,
    /// Its digest.
    pub sha256: String,
}

/// How a script has ended. The agent repeats this until a node has committed it.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScriptEnding {
    /// The script.
    pub ticket: Ticket,
    /// Whether it has succeeded.
    pub done: bool,
    /// Whether it asks for a reboot.
    pub reboot: bool,
    /// Whether it asks to run again.
    pub again: bool,
    /// What it has said, or why it has failed.
    pub message: String,
    /// The beginning and the end of what it has printed, in base64.
    pub log: String,
    /// How many bytes are missing between them.
    pub left_out: u64,
    /// What it leaves for later steps.
    pub outputs: BTreeMap<String, String>,
    /// As `outputs`, but secret.
    pub secrets: BTreeMap<String, String>,
    /// The files that it sends back.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<LeftFile>,
}

impl ScriptEnding {
    /// Makes it a failure, because its files cannot come back.
    pub fn lose_files(&mut self, why: &str) {
        self.done = false;
        self.files.clear();
        self.message = format!("the script has succeeded, but its files are not stored: {why}");
    }
}

/// Stored rows have the exit code only as a part of their message, so this must not be reworded.
const EXIT_CODE: &str = "exit code ";

/// How an agent begins the message of a script that has failed with this exit code.
pub fn exit_message(code: i32) -> String {
    format!("{EXIT_CODE}{code}")
}

/// The exit code in the message of a failed script.
pub fn exit_code_in(message: &str) -> Option<u8> {
    let rest = message.strip_prefix(EXIT_CODE)?;
    let digits = rest.split(|letter: char| !letter.is_ascii_digit()).next()?;
    digits.parse().ok()
}

/// A file that a script has left in `returns/`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LeftFile {
    /// Its name.
    pub name: String,
    /// Its digest.
    pub sha256: Sha256,
    /// Its length.
    pub size: u64,
}

impl LeftFile {
    /// The most files of one step. Each takes room in the state.
    pub const COUNT_MAX: usize = 16;

    /// The most bytes in all files of one step. That is the usual quota of etcd, and each node keeps a copy.
    pub const OCTETS_MAX: u64 = 2 << 30;

    /// The longest name.
    const NAME_MAX: usize = 100;

    /// Whether a file can have this name. It is then harmless in a URL, and in the folder of whoever fetches it.
    pub fn is_name(name: &str) -> bool {
        let is_plain = |it: char| it.is_ascii_alphanumeric() || ".-_".contains(it);
        (1..=Self::NAME_MAX).contains(&name.len())
            && !name.starts_with(['.', '-'])
            && name.chars().all(is_plain)
    }

    /// Checks the names and sizes of the files of one step. The error says what to do.
    pub fn check(files: &[Self]) -> Result<(), String> {
        if files.len() > Self::COUNT_MAX {
            let most = Self::COUNT_MAX;
            return Err(format!(
                "there are more than {most}; put them into one archive"
            ));
        }
        let mut names = BTreeSet::new();
        for Self { name, .. } in files {
            if !Self::is_name(name) || !names.insert(name) {
                return Err(format!(
                    "a file cannot be called `{}`; use at most {} letters, digits, `.`, `-` and `_`, and begin with neither `.` nor `-`",
                    printable(name),
                    Self::NAME_MAX
                ));
            }
        }
        let octets = files.iter().map(|it| it.size).fold(0, u64::saturating_add);
        if octets > Self::OCTETS_MAX {
            return Err(format!(
                "they have {octets} bytes, and the limit is {} GiB; compress them, or copy them elsewhere",
                Self::OCTETS_MAX >> 30
            ));
        }
        Ok(())
    }
}
