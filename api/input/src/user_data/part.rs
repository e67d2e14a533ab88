//! Checks one document for cloud-init: the whole user data, or one part of a MIME message.

use crate::read::{self, Content, Field, InputFault, InputNode, Room};
use serde_json::Value;
use serde_saphyr::{DuplicateKeyPolicy, TagPolicy};

use super::UserData;

pub const CLOUD_CONFIG: &str = "text/cloud-config";
pub const SCRIPT: &str = "text/x-shellscript";
pub const JINJA: &str = "text/jinja2";
const ARCHIVE: &str = "text/cloud-config-archive";
const JSON_PATCH: &str = "text/cloud-config-jsonp";

/// How cloud-init recognises a type. The first match counts.
const FIRST_LINES: [(&str, &str); 8] = [
    ("#cloud-config-archive", ARCHIVE),
    ("#cloud-config-jsonp", JSON_PATCH),
    ("#cloud-config", CLOUD_CONFIG),
    ("#!", SCRIPT),
    ("## template: jinja", JINJA),
    ("#include", "text/x-include-url"),
    ("#cloud-boothook", "text/cloud-boothook"),
    ("#part-handler", "text/part-handler"),
];

/// The other types that cloud-init handles.
const OTHER_TYPES: [&str; 5] = [
    "text/x-include-once-url",
    "text/x-not-multipart",
    "text/x-shellscript-per-boot",
    "text/x-shellscript-per-instance",
    "text/x-shellscript-per-once",
];

/// The lists to which Muster adds. Cloud-init drops the additions if the user's value is not a list.
const SHARED_LISTS: [&str; 5] = [
    "bootcmd",
    "packages",
    "ssh_authorized_keys",
    "users",
    "write_files",
];

pub fn begins_with(text: &str, prefix: &str) -> bool {
    let start = text.trim_start().get(..prefix.len());
    start.is_some_and(|start| start.eq_ignore_ascii_case(prefix))
}

/// The MIME type that the first line stands for.
pub fn type_of(text: &str) -> Option<&'static str> {
    FIRST_LINES
        .into_iter()
        .find_map(|(prefix, mime_type)| begins_with(text, prefix).then_some(mime_type))
}

pub fn is_known(mime_type: &str) -> bool {
    OTHER_TYPES.contains(&mime_type) || FIRST_LINES.iter().any(|(_, known)| *known == mime_type)
}

pub fn read(text: &str, mime_type: Option<&str>, room: &Room) -> Result<UserData, InputFault> {
    let checked = match mime_type {
        Some(CLOUD_CONFIG) => cloud_config(text, room),
        Some(ARCHIVE | JSON_PATCH) => document(text, room).map(|_| UserData::unchanged(text)),
        _ => Ok(UserData::unchanged(text)),
    };
    let mut data = match checked {
        Err(fault) if is_tolerated(text) => UserData {
            text: text.to_owned(),
            warnings: vec![fault.to_string()],
        },
        other => other?,
    };
    // A script does not run, and a template is not rendered, if anything comes before the first line.
    if type_of(text).is_some() {
        data.text = data.text.trim_start().to_owned();
    }
    Ok(data)
}

/// Whether cloud-init can read a cloud-config that Muster's reader refuses, for example for a repeated key.
fn is_tolerated(text: &str) -> bool {
    let options = serde_saphyr::options! {
        duplicate_keys: DuplicateKeyPolicy::LastWins,
        tag_policy: TagPolicy::RejectUnsupported,
        // Aliases could expand to gigabytes.
        budget: serde_saphyr::budget! { max_aliases: 0 },
    };
    let mended = read::mended_for_cloud_init(text);
    !text.contains(is_forbidden)
        && serde_saphyr::from_str_with_options::<Value>(&mended, options)
            .is_ok_and(|config| config.is_object())
}

fn is_forbidden(letter: char) -> bool {
    letter.is_control() && !letter.is_ascii_whitespace()
}

fn cloud_config(text: &str, room: &Room) -> Result<UserData, InputFault> {
    let Some(root) = document(text, room)? else {
        return Ok(UserData::unchanged(text));
    };
    let Content::Map(fields) = root.content else {
        return Err(InputFault::new(
            root.line,
            "write a cloud-config as `key: value`",
        ));
    };
    let mut lines = Vec::from_iter(text.split('\n'));
    let mut warnings = Vec::new();
    for Field { name, line, value } in &fields {
        if !SHARED_LISTS.contains(&name.as_str()) || matches!(value.content, Content::List(_)) {
            continue;
        }
        match lines.get_mut(line.saturating_sub(1)) {
            // A loop over nothing in a Terraform template leaves such a key.
            Some(written) if value.is_nothing() && written.trim() == format!("{name}:") => *written = "",
            _ => warnings.push(format!(
                "line {line}: `{name}` is not a list, so Muster cannot add its own entries; write it as a list"
            )),
        }
    }
    warnings.extend(lockout_warning(&fields));
    let text = lines.join("\n");
    // This costs no more than the first reading, which was counted.
    document(&text, &Room::new(read::SMALL_ROOM))?;
    Ok(UserData { text, warnings })
}

fn lockout_warning(fields: &[Field]) -> Option<String> {
    let named = |name: &str| fields.iter().find(|field| field.name == name);
    let field = named("disable_root")?;
    let is_on = matches!(&field.value.content, Content::Plain { value, .. } if value.as_bool() == Some(true));
    (is_on && named("users").or(named("user")).is_none()).then(|| {
        format!(
            "line {}: `disable_root` locks you out unless there is another user; add `users: [default]`",
            field.line
        )
    })
}

/// The only YAML document of a text. None if it is empty.
fn document(text: &str, room: &Room) -> Result<Option<InputNode>, InputFault> {
    if let Some(index) = text.lines().position(|line| line.contains(is_forbidden)) {
        return Err(InputFault::new(
            index + 1,
            "YAML cannot have control characters; remove them",
        ));
    }
    let mut documents = match read::documents_sharing(text.as_bytes(), room) {
        Ok(documents) => documents,
        Err(faults) => return faults.into_iter().next().map_or(Ok(None), Err),
    };
    if let Some(second) = documents.get(1) {
        return Err(InputFault::new(
            second.line,
            "cloud-init reads only one YAML document; merge this one into the first, with each key once",
        ));
    }
    Ok(documents.pop().filter(|root| !root.is_nothing()))
}
