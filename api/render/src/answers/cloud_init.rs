//! Checks a cloud-config, and the answers that Ubuntu's installer takes from one. Cloud-init discards all of a config
//! that it cannot read, with the SSH keys in it, and the machine boots anyway.

use super::AnswerFault;
use super::yaml::{self, Dialect, YamlNode};

pub const HEADER: &str = "#cloud-config";
pub const AUTOINSTALL: &str = "autoinstall";

/// The keys in the schema of Subiquity: those that must be maps, those that must be lists, and the others.
const MAPS: &str = "active-directory apt codecs drivers identity kernel kernel-crash-dumps keyboard oem refresh-installer \
    reporting source ssh storage ubuntu-advantage ubuntu-pro user-data";
const LISTS: &str =
    "early-commands error-commands interactive-sections late-commands packages snaps zdevs";
const OTHERS: &str = "debconf-selections locale network proxy shutdown timezone updates version <<";

/// The map of a cloud-config. None if it is empty, or a template that cloud-init itself renders first.
pub fn read(text: &str) -> Result<Option<YamlNode>, AnswerFault> {
    let first_line = text
        .trim_start()
        .lines()
        .next()
        .unwrap_or_default()
        .to_lowercase();
    if first_line.starts_with("## template:") {
        return Ok(None);
    }
    let documents = yaml::documents(text, Dialect::PyYaml)?;
    match documents.as_slice() {
        [_, second, ..] => Err(AnswerFault::fatal(
            second.line,
            "cloud-init reads only one YAML document; remove the `---` before this line",
        )),
        [root] if root.items().is_some() => Err(AnswerFault::fatal(
            root.line,
            "a cloud-config must be `key: value`, and not a list",
        )),
        [_] if !first_line.starts_with(HEADER) => Err(AnswerFault::doubt(
            1,
            format!("cloud-init ignores user data that does not begin with `{HEADER}`"),
        )),
        _ => Ok(documents.into_iter().next()),
    }
}

pub fn check_autoinstall(text: &str) -> Result<Vec<AnswerFault>, AnswerFault> {
    let Some(root) = read(text)? else {
        return Ok(Vec::new());
    };
    let answers = root
        .get(AUTOINSTALL)
        .ok_or_else(|| AnswerFault::fatal(root.line, "the key `autoinstall` is missing"))?;
    let merged = super::merge::repeated_keys(answers);
    let pairs = merged.as_ref().unwrap_or(answers).pairs();
    let pairs = pairs.ok_or_else(|| {
        AnswerFault::fatal(answers.line, "`autoinstall` must be a map; indent its keys")
    })?;
    Ok(pairs
        .iter()
        .filter_map(|(key, value)| check_answer(key, value))
        .collect())
}

fn check_answer(key: &YamlNode, value: &YamlNode) -> Option<AnswerFault> {
    let among = |names: &'static str| {
        names
            .split_whitespace()
            .find(|name| Some(*name) == key.text())
    };
    let (name, shape) = match (among(MAPS), among(LISTS), among(OTHERS)) {
        (None, None, None) => {
            return Some(AnswerFault::doubt(
                key.line,
                "Ubuntu's installer may not know this key; those of cloud-init go below `user-data`",
            ));
        }
        _ if value.is_null() => return None,
        (Some(name), ..) if value.get(name).is_some() => {
            return Some(AnswerFault::doubt(
                value.line,
                format!(
                    "`{name}` stands within itself, so the installer may ignore it; remove the inner one"
                ),
            ));
        }
        (Some(name), ..) if value.pairs().is_none() => (name, "a map"),
        (_, Some(name), _) if value.items().is_none() => (name, "a list"),
        _ => return None,
    };
    Some(AnswerFault::fatal(
        value.line,
        format!("`{name}` must be {shape} in YAML"),
    ))
}
