//! Unpacks and checks user data when it is given. On the machine, cloud-init would skip what is broken and tell nobody.
//!
//! Before new user data is stored, a node also checks its [`Part`]s, against the schema of cloud-init.
//! Formats that are not known here pass. The checks of a bootenv decide what its OS can read.

mod archive;
mod encoding;
mod multipart;
mod part;

use crate::read::{self, CloudConfig, InputFault, Room};
use crate::yaml::yaml;
use muster_model::HIDDEN;
use serde_json::Value;

/// The most bytes of user data, with the keys and the params that come with it. Clouds allow 16 to 256 KiB.
pub const SIZE_MAX: usize = 256 << 10;

/// User data as a machine can read it.
#[derive(Debug)]
pub struct UserData {
    /// Without base64, gzip, and what editors on Windows add.
    pub text: String,
    /// What may not work as the user expects.
    pub warnings: Vec<String>,
    /// What is left to check if it is new. Stored user data is never refused for these.
    pub parts: Vec<Part>,
}

/// One document for cloud-init.
#[derive(Debug, Default)]
pub struct Part {
    /// Its place in a MIME message, counted from 1.
    pub number: Option<usize>,
    /// Its place in a `#cloud-config-archive`, counted from 1. Its lines then count from the start of its content.
    pub entry: Option<usize>,
    /// What cloud-init would drop.
    pub faults: Vec<InputFault>,
    /// Its contents, if it is a cloud-config.
    pub config: Option<CloudConfig>,
}

impl Part {
    fn with_faults(faults: Vec<InputFault>) -> Self {
        Self {
            faults,
            ..Self::default()
        }
    }
}

/// Why user data is refused.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum UserDataError {
    #[error("has more than {0} bytes when it is unpacked; let the machine download large files")]
    TooLarge(usize),
    #[error("the gzip data is damaged ({0}); check that it is complete")]
    Gzip(#[from] std::io::Error),
    #[error("the MIME message is damaged ({0}); create it with `cloud-init devel make-mime`")]
    Mime(#[from] mailparse::MailParseError),
    #[error("the MIME message has no parts; check its `boundary`")]
    NoParts,
    #[error("the MIME message has more than {0} parts; join some of them")]
    TooManyParts(usize),
    #[error(transparent)]
    Syntax(#[from] InputFault),
    #[error("part {0}, {1}")]
    Part(usize, InputFault),
    #[error("the Ignition config is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("`ignition.version` must be 3.x; create the config with a current `butane`")]
    IgnitionVersion,
    #[error("must be a text, or a map with the keys of a cloud-config")]
    NoText,
}

impl UserData {
    /// Reads the value of the param `user-data`. A map stands for a cloud-config.
    pub fn of_value(value: &Value) -> Result<Self, UserDataError> {
        match value {
            Value::String(text) => Self::read(text, SIZE_MAX),
            Value::Object(_) => Self::read(&format!("#cloud-config\n{}", yaml(value)), SIZE_MAX),
            // It overrides the user data of a profile.
            Value::Null => Self::read("", SIZE_MAX),
            Value::Bool(_) | Value::Number(_) | Value::Array(_) => Err(UserDataError::NoText),
        }
    }

    /// A text in the format of this user data, but with nothing of its contents. With it, the checks of a bootenv can
    /// refuse what its OS cannot read.
    pub fn placeholder(text: &str) -> String {
        let start = text.trim_start();
        if start.is_empty() {
            String::new()
        } else if part::type_of(start).is_some() || multipart::is_mime(start) {
            format!("#cloud-config\n# {HIDDEN}\n")
        } else if is_ignition(start) {
            format!(r#"{{"ignition": "{HIDDEN}"}}"#)
        } else if text.contains("v1alpha1") {
            format!("version: v1alpha1\nmachine: {{token: \"{HIDDEN}\"}}\n")
        } else {
            format!("# {HIDDEN}\n")
        }
    }

    /// Reads what a user has sent. Compressed data may grow to `limit` bytes.
    pub fn read(given: &str, limit: usize) -> Result<Self, UserDataError> {
        let text = encoding::unpack(given, limit)?;
        let start = multipart::without_envelope(text.trim_start());
        if start.is_empty() {
            let warnings = vec!["it is empty, so the OS gets none; check the file".to_owned()];
            return Ok(Self {
                text,
                warnings,
                parts: Vec::new(),
            });
        }
        // One limit for all parts, or each could expand its aliases up to it.
        let room = &Room::new(read::SMALL_ROOM);
        if multipart::is_mime(start) {
            return multipart::read(start, room);
        }
        if is_ignition(start) {
            check_ignition(&text)?;
            return Ok(Self::unchanged(start));
        }
        if is_talos(&text) {
            check_yaml(&text)?;
        }
        Ok(part::read(&text, part::type_of(&text), room)?)
    }

    /// Whether a text is in one of the known formats, so that it must not be taken for a YAML value.
    pub fn is_recognised(given: &str) -> bool {
        let Ok(text) = encoding::unpack(given, SIZE_MAX) else {
            // It is compressed, or too large. Reading it will say what is wrong.
            return true;
        };
        let start = multipart::without_envelope(text.trim_start());
        part::type_of(start).is_some()
            || multipart::is_mime(start)
            || is_ignition(start)
            || is_talos(&text)
    }

    fn unchanged(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            warnings: Vec::new(),
            parts: Vec::new(),
        }
    }
}

fn is_ignition(text: &str) -> bool {
    text.starts_with('{') && text.contains("\"ignition\"")
}

fn is_talos(text: &str) -> bool {
    part::type_of(text).is_none()
        && text
            .lines()
            .any(|line| line.starts_with("version: v1alpha1"))
}

fn check_yaml(text: &str) -> Result<(), InputFault> {
    let faults = read::documents_within(text.as_bytes(), read::SMALL_ROOM).err();
    faults.into_iter().flatten().next().map_or(Ok(()), Err)
}

fn check_ignition(text: &str) -> Result<(), UserDataError> {
    let config: Value = serde_json::from_str(text)?;
    match config["ignition"]["version"].as_str() {
        Some(version) if version.starts_with("3.") => Ok(()),
        _ => Err(UserDataError::IgnitionVersion),
    }
}
