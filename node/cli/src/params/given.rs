//! The value that `params set` is given, as the param wants it.

use std::path::{Path, PathBuf};

use clap::Args;
use muster_input::params::{self, Fitted, is_hash, ssh_keys, takes};
use muster_input::read::{self, Content, InputNode};
use muster_input::user_data::UserData;
use muster_model::MachineClaim;
use serde_json::Value;
use sha_crypt::{PasswordHasher as _, ShaCrypt};

use crate::{CliError, confirm, file_text, files};

/// The types of single values that are not texts.
const OTHER_THAN_TEXT: [&str; 3] = ["boolean", "integer", "number"];

/// Where a value comes from.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub struct Given {
    /// The value: a text, or YAML as in '[vim, git]' or '{serial: S123}'.
    pub value: Option<String>,
    /// Read the value from this file; `-` for standard input. A list may have one item a line.
    #[arg(short, long, value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// Ask for a secret without showing it. For a password hash, type the password.
    #[arg(long)]
    pub ask: bool,
}

impl Given {
    /// A value that is in this file. Without one, it is asked for.
    pub fn file_or_prompt(file: Option<PathBuf>) -> Self {
        Self {
            value: None,
            ask: file.is_none(),
            file,
        }
    }

    /// The value for the param of this name and schema.
    pub fn read(self, name: &str, schema: &Value) -> Result<Value, CliError> {
        let is_list = takes(schema, "array");
        if name == MachineClaim::USER_DATA && !self.ask {
            return self.user_data();
        }
        let text = match (self.value, self.file) {
            (Some(value), _) if value.ends_with(".pub") && !value.contains(' ') && is_list => {
                return Err(CliError::Usage(format!(
                    "this looks like a file; to read it, write `-f {value}`"
                )));
            }
            (Some(value), _) => value,
            (None, Some(file)) => {
                let text = files::text(&file)?;
                check_not_empty(name, &file, &text)?;
                text.trim_end_matches(['\r', '\n']).to_owned()
            }
            (None, None) => match ask()? {
                secret if schema["format"] != "crypt" => secret,
                hash if is_hash(hash.trim()) => {
                    eprintln!("muster: this is a hash already, so it is taken as it is");
                    hash.trim().to_owned()
                }
                password => crypt(&password)?,
            },
        };
        if schema["format"] == "pem-certificates" && !is_yaml(&text) && !text.trim().is_empty() {
            return certificates(&text);
        }
        let refused = |error: ssh_keys::KeyError| CliError::Usage(error.to_string());
        if ssh_keys::is_private(&text) && is_list {
            return Err(refused(ssh_keys::KeyError::Private));
        }
        // A site may declare this name for something else.
        if name == ssh_keys::PARAM && is_list && takes(schema, "string") && !is_yaml(&text) {
            return match ssh_keys::read(&text).map_err(refused)? {
                keys if keys.is_empty() => Err(CliError::Usage(format!(
                    "there is no key in this; to remove all keys, run `muster params unset {name}`, or give '[]'"
                ))),
                keys => Ok(keys.into()),
            };
        }
        typed(&text, schema)
    }

    /// User data is read and checked as that of an install. An argument in no known format may be a map.
    fn user_data(self) -> Result<Value, CliError> {
        let given: Value = match (self.file, self.value.unwrap_or_default()) {
            (Some(file), _) => {
                let text = file_text::user_data(&file)?;
                check_not_empty(MachineClaim::USER_DATA, &file, &text)?;
                text.into()
            }
            (None, text) if UserData::is_recognised(&text) => text.into(),
            (None, text) => typed(&text, &Value::Null)?,
        };
        let data = UserData::of_value(&given)
            .map_err(|error| CliError::Usage(format!("user data: {error}")))?;
        for warning in data.warnings {
            eprintln!("muster: warning: user data: {warning}");
        }
        // Blank lines before `#cloud-config` move behind it, so that the node's refusals name the lines of the file.
        let alone = data.parts.first().filter(|part| part.number.is_none());
        let config = alone.and_then(|part| part.config.as_ref());
        let lines = config.into_iter().flat_map(|config| config.text.lines());
        let blank = lines.take_while(|line| line.trim().is_empty()).count();
        Ok(data.text.replacen('\n', &"\n".repeat(blank + 1), 1).into())
    }
}

/// An empty file is what a failed command leaves behind, and would replace a value that may have no other copy.
fn check_not_empty(name: &str, file: &Path, text: &str) -> Result<(), CliError> {
    if !text.trim().is_empty() {
        return Ok(());
    }
    Err(CliError::Usage(format!(
        "{} is empty, so nothing was done; if param `{name}` should have an empty value, give that without a file",
        files::name(file)
    )))
}

/// The certificates in a PEM file, without the comments, attributes and keys around them.
fn certificates(text: &str) -> Result<Value, CliError> {
    const HEADER: &str = "-----BEGIN CERTIFICATE-----";
    const FOOTER: &str = "-----END CERTIFICATE-----";
    let blocks = text.split(HEADER).skip(1).map(|block| {
        let (body, _) = block.split_once(FOOTER)?;
        let body: Vec<&str> = body.split_whitespace().collect();
        Some(format!("{HEADER}\n{}\n{FOOTER}\n", body.join("\n")))
    });
    let found: Option<Vec<String>> = blocks.collect();
    found.filter(|found| !found.is_empty()).map(Value::from).ok_or_else(|| {
        CliError::Usage("this has no certificate in PEM, or one that is cut off; name the whole file with `-f FILE`".to_owned())
    })
}

/// The lines of a text, without empty ones and comments.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#'))
}

/// Whether a text is a list or a map of YAML, and not one item on each line.
fn is_yaml(text: &str) -> bool {
    lines(text).next().is_some_and(|line| {
        line.starts_with(['[', '{']) || matches!(line.split(' ').next(), Some("-" | "---"))
    })
}

/// A text as the value that the schema of its param asks for.
pub fn typed(text: &str, schema: &Value) -> Result<Value, CliError> {
    if schema["type"] == "string" {
        return Ok(text.into());
    }
    let is_list = takes(schema, "array") && !takes(schema, "object");
    if is_list && !is_yaml(text) {
        return Ok(lines(text).collect());
    }
    let documents = match read::documents(text.as_bytes()) {
        Ok(documents) => documents,
        Err(faults) => {
            // YAML wants quotes around an item such as `@Development Tools`.
            let inside = text
                .trim()
                .strip_prefix('[')
                .and_then(|it| it.strip_suffix(']'));
            let is_plain = |it: &&str| is_list && !it.contains(['\'', '"', '[', '{', '#']);
            if let Some(items) = inside.filter(is_plain) {
                return Ok(items
                    .split(',')
                    .map(str::trim)
                    .filter(|it| !it.is_empty())
                    .collect());
            }
            let why = faults
                .into_iter()
                .next()
                .map(|it| it.problem)
                .unwrap_or_default();
            return Err(CliError::Usage(format!(
                "the value is not valid YAML: {why}"
            )));
        }
    };
    let Some(mut value) = documents.into_iter().find(|it| !it.is_nothing()) else {
        return Ok(text.into());
    };
    if is_part_of(text, &value) && !OTHER_THAN_TEXT.iter().any(|it| takes(schema, it)) {
        return Ok(text.into());
    }
    params::fit(&mut value, schema, Fitted::Typed);
    Ok(value.into())
}

/// Whether YAML has read a single value without quotes, and has left something out: the end of `a #1`, or line ends.
fn is_part_of(text: &str, value: &InputNode) -> bool {
    matches!(&value.content, Content::Plain { typed: Some(typed), .. } if typed != text.trim())
}

/// A secret from the terminal, or else from standard input.
fn ask() -> Result<String, CliError> {
    let secret = match confirm::can_ask() {
        true => rpassword::prompt_password("Secret: ")?,
        false => files::secret("-".as_ref())?,
    };
    if secret.is_empty() {
        return Err(CliError::Usage(
            "the secret is empty; nothing was done".to_owned(),
        ));
    }
    if confirm::can_ask() && rpassword::prompt_password("Once more: ")? != secret {
        return Err(CliError::Usage(
            "the two entries differ; nothing was done".to_owned(),
        ));
    }
    Ok(secret)
}

/// The hash of a password in the form that all OSes read, SHA-512 crypt.
fn crypt(password: &str) -> Result<String, CliError> {
    // Twelve bytes give the 16 characters that a salt may have.
    let salt: [u8; 12] = rand::random();
    let hash = ShaCrypt::default().hash_password_with_salt(password.as_bytes(), &salt);
    let hash =
        hash.map_err(|error| CliError::Failed(format!("cannot hash the password: {error}")))?;
    Ok(hash.as_str().to_owned())
}
