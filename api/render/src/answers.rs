//! Answer files as data (ADR 44): finds what their readers would reject, and merges what hooks have added to them.
//!
//! The texts have secrets, so no message quotes them.

mod cloud_init;
mod kickstart;
mod merge;
mod preseed;
#[cfg(test)]
mod tests;
mod yaml;

use muster_input::read::InputFault;

/// The language of a rendered text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnswerFormat {
    Autoinstall,
    CloudConfig,
    Json,
    Kickstart,
    Preseed,
    Toml,
    Yaml,
}

const NAMES: [(&str, AnswerFormat); 7] = [
    ("autoinstall", AnswerFormat::Autoinstall),
    ("cloud-config", AnswerFormat::CloudConfig),
    ("json", AnswerFormat::Json),
    ("kickstart", AnswerFormat::Kickstart),
    ("preseed", AnswerFormat::Preseed),
    ("toml", AnswerFormat::Toml),
    ("yaml", AnswerFormat::Yaml),
];

/// Something that is wrong in an answer file. Lines count from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnswerFault {
    pub line: usize,
    pub problem: String,
    /// Whether the install certainly fails.
    pub is_fatal: bool,
}

impl AnswerFault {
    fn fatal(line: usize, problem: impl Into<String>) -> Self {
        Self {
            line,
            problem: problem.into(),
            is_fatal: true,
        }
    }

    pub fn doubt(line: usize, problem: impl Into<String>) -> Self {
        Self {
            line,
            problem: problem.into(),
            is_fatal: false,
        }
    }
}

impl AnswerFormat {
    /// A format of a later version is only a doubt, so that its content still installs.
    pub fn named(name: &str) -> Result<Self, AnswerFault> {
        let found = NAMES
            .into_iter()
            .find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.map(|(_, format)| format).ok_or_else(|| {
            let known = NAMES.map(|(name, _)| name).join(", ");
            AnswerFault::doubt(
                1,
                format!("it is not checked, because its format is not one of {known}"),
            )
        })
    }

    /// What the reader of such a text would reject or misread.
    pub fn check(self, text: &str) -> Vec<AnswerFault> {
        let checked = match self {
            Self::Kickstart => Ok(kickstart::check(text)),
            Self::Preseed => Ok(preseed::check(text)),
            Self::Autoinstall => cloud_init::check_autoinstall(text),
            Self::CloudConfig => cloud_init::read(text).map(|_| Vec::new()),
            Self::Yaml => yaml::documents(text, yaml::Dialect::Common).map(|_| Vec::new()),
            Self::Json => check_json(text).map(|()| Vec::new()),
            Self::Toml => check_toml(text).map(|()| Vec::new()),
        };
        checked.unwrap_or_else(|fault| vec![fault])
    }

    /// The text with its repeated keys merged. None if it has none, or cannot be read.
    pub fn merged(self, text: &str) -> Option<String> {
        let root = match self {
            Self::CloudConfig => merge::repeated_keys(&cloud_init::read(text).ok()??)?,
            Self::Autoinstall => {
                merge::repeated_keys_below(&cloud_init::read(text).ok()??, cloud_init::AUTOINSTALL)?
            }
            Self::Json | Self::Kickstart | Self::Preseed | Self::Toml | Self::Yaml => return None,
        };
        Some(format!("{}\n{}", cloud_init::HEADER, yaml::write(&root)?))
    }
}

/// Why the YAML parser of cloud-init would discard all of a cloud-config.
pub fn unreadable_cloud_config(text: &str) -> Option<InputFault> {
    let fault = yaml::documents(text, yaml::Dialect::PyYaml).err()?;
    fault.is_fatal.then_some(InputFault {
        line: fault.line,
        problem: fault.problem,
    })
}

/// The name of the format that a template declares in a comment at its start: `{# muster: format=NAME #}`.
pub fn declared_format(template: &str) -> Option<&str> {
    let (comment, _) = template.trim_start().strip_prefix("{#")?.split_once("#}")?;
    let setting = comment.trim_matches('-').trim().strip_prefix("muster:")?;
    Some(
        setting
            .trim()
            .strip_prefix("format")?
            .trim_matches([' ', '=', ':', '"']),
    )
}

/// Whether a text without a declared format is a kickstart file.
pub fn looks_like_kickstart(text: &str) -> bool {
    text.lines().any(|line| line.trim() == kickstart::END) || kickstart::has_typical_commands(text)
}

fn check_json(text: &str) -> Result<(), AnswerFault> {
    let parsed = serde_json::from_str::<serde_json::Value>(text);
    parsed
        .map(drop)
        .map_err(|error| AnswerFault::fatal(error.line().max(1), "this is not valid JSON"))
}

fn check_toml(text: &str) -> Result<(), AnswerFault> {
    toml::de::DeTable::parse(text).map(drop).map_err(|error| {
        let start = error.span().map_or(0, |span| span.start);
        let line = text
            .bytes()
            .take(start)
            .filter(|byte| *byte == b'\n')
            .count()
            + 1;
        AnswerFault::fatal(line, "this is not valid TOML, or repeats a key")
    })
}
