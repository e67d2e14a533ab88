//! Checks one document for cloud-init: the whole user data, or one part of a MIME message.

use crate::read::{self, CloudConfig, Content, Field, InputFault, Room};

use super::{Part, UserData, archive};

pub const CLOUD_CONFIG: &str = "text/cloud-config";
pub const SCRIPT: &str = "text/x-shellscript";
const JINJA: &str = "text/jinja2";
pub const HANDLER: &str = "text/part-handler";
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
    ("#part-handler", HANDLER),
];

/// The other types that cloud-init handles.
const OTHER_TYPES: [&str; 4] = [
    "text/x-include-once-url",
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

fn is_known(mime_type: &str) -> bool {
    OTHER_TYPES.contains(&mime_type) || FIRST_LINES.iter().any(|(_, known)| *known == mime_type)
}

/// Why cloud-init would not do what is meant with one of several parts, if it takes that for the type `used`.
pub fn skipped(text: &str, used: Option<&str>, has_handler: bool) -> Option<InputFault> {
    let is_template = type_of(text) == Some(JINJA) && (text.contains("{{") || text.contains("{%"));
    let problem = match used {
        _ if is_template && used != Some(JINJA) => {
            "cloud-init will not render this template; give it the type `text/jinja2`"
        }
        _ if has_handler || text.trim().is_empty() => return None,
        None => "cloud-init will not use this part; begin it with `#cloud-config` or `#!`",
        Some(mime_type) if is_known(mime_type) => return None,
        Some(_) => "cloud-init skips a part of this type; check its spelling",
    };
    Some(InputFault::new(1, problem))
}

pub fn read(text: &str, mime_type: Option<&str>, room: &Room) -> Result<UserData, InputFault> {
    let mut data = UserData::unchanged(text);
    match mime_type {
        Some(CLOUD_CONFIG) => data = cloud_config(text, room)?,
        Some(ARCHIVE) => data.parts = archive::parts(text, room)?,
        Some(JSON_PATCH) => {
            let faults = read::only_document(text, room)?.repeated;
            data.parts.push(Part::with_faults(faults));
        }
        _ => {}
    }
    // A script does not run, and a template is not rendered, if anything comes before the first line.
    if type_of(text).is_some() {
        data.text = data.text.trim_start().to_owned();
    }
    Ok(data)
}

/// A cloud-config as it is written.
pub fn config_part(text: &str, room: &Room) -> Result<Part, InputFault> {
    let document = read::only_document(text, room)?;
    let Some(root) = document.root else {
        return Ok(Part::default());
    };
    let Content::Map(fields) = root.content else {
        return Err(InputFault::new(
            root.line,
            "write a cloud-config as `key: value`",
        ));
    };
    Ok(Part {
        config: Some(CloudConfig {
            text: text.to_owned(),
            fields,
            anchor_holders: document.anchor_holders,
        }),
        ..Part::with_faults(document.repeated)
    })
}

fn cloud_config(text: &str, room: &Room) -> Result<UserData, InputFault> {
    let mut part = config_part(text, room)?;
    let mut data = UserData::unchanged(text);
    if let Some(CloudConfig { fields, .. }) = &mut part.config {
        if part.faults.is_empty() {
            data.text = without_empty_lists(text, fields);
            // This costs no more than the first reading, which was counted.
            read::only_document(&data.text, &Room::new(read::SMALL_ROOM))?;
        }
        data.warnings.extend(users_warning(fields));
        data.warnings.extend(lockout_warning(fields));
    }
    data.parts.push(part);
    Ok(data)
}

/// Removes shared lists without a value. A loop over nothing in a Terraform template leaves such a key.
fn without_empty_lists(text: &str, fields: &mut Vec<Field>) -> String {
    let mut lines = Vec::from_iter(text.split('\n'));
    fields.retain(|Field { name, line, value }| {
        let is_empty = SHARED_LISTS.contains(&name.as_str()) && value.is_nothing();
        match lines.get_mut(line.saturating_sub(1)) {
            Some(written) if is_empty && written.trim() == format!("{name}:") => {
                *written = "";
                false
            }
            _ => true,
        }
    });
    lines.join("\n")
}

/// Of the shared lists, the schema lets only this one be something else.
fn users_warning(fields: &[Field]) -> Option<String> {
    let field = fields.iter().find(|field| field.name == "users")?;
    (!matches!(field.value.content, Content::List(_))).then(|| {
        format!(
            "line {}: `users` is not a list, so Muster cannot add its own entries; write it as a list",
            field.line
        )
    })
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
