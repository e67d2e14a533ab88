//! Unpacks and checks user data when it is given. On the machine, cloud-init would skip what is broken and tell nobody.
//!
//! Formats that are not known here, such as a Talos config, pass. The checks of a bootenv decide what its OS can read.

mod encoding;
mod multipart;
mod part;

use muster_input::read::Fault;
use serde_json::Value;

/// User data as a machine can read it.
#[derive(Debug)]
pub struct UserData {
    /// Without base64, gzip, and what editors on Windows add.
    pub text: String,
    /// What may not work as the user expects.
    pub warnings: Vec<String>,
}

/// Why user data is refused.
#[derive(Debug, thiserror::Error)]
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
    Syntax(#[from] Fault),
    #[error("part {0}, {1}")]
    Part(usize, Fault),
    #[error("the Ignition config is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("`ignition.version` must be 3.x; create the config with a current `butane`")]
    IgnitionVersion,
}

impl UserData {
    /// Reads what a user has sent. Compressed data may grow to `limit` bytes.
    pub fn read(given: &str, limit: usize) -> Result<Self, UserDataError> {
        let text = encoding::unpack(given, limit)?;
        let start = text.trim_start();
        if multipart::is_mime(start) {
            return multipart::read(start);
        }
        if start.starts_with('{') && start.contains("\"ignition\"") {
            check_ignition(&text)?;
            return Ok(Self::unchanged(start));
        }
        Ok(part::read(&text, part::type_of(&text))?)
    }

    fn unchanged(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            warnings: Vec::new(),
        }
    }
}

fn check_ignition(text: &str) -> Result<(), UserDataError> {
    let config: Value = serde_json::from_str(text)?;
    match config["ignition"]["version"].as_str() {
        Some(version) if version.starts_with("3.") => Ok(()),
        _ => Err(UserDataError::IgnitionVersion),
    }
}
