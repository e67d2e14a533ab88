//! User data as a `#cloud-config-archive`: a YAML list of texts, or of maps with `content` and perhaps `type`.

use std::collections::HashSet;

use crate::read::{self, Content, InputFault, InputNode, Room};

use super::Part;
use super::part::{self, CLOUD_CONFIG, HANDLER};

/// What there is to check of an archive: first the list itself, then its entries.
pub fn parts(text: &str, room: &Room) -> Result<Vec<Part>, InputFault> {
    let document = read::only_document(text, room)?;
    let mut faults = document.repeated;
    let items = match document.root.map(|root| (root.line, root.content)) {
        Some((_, Content::List(items))) => items,
        Some((line, _)) => {
            faults.push(InputFault::new(line, "write an archive as a list"));
            Vec::new()
        }
        None => Vec::new(),
    };
    let mut entries = Vec::new();
    // Aliases can repeat a long entry very often.
    let mut seen = HashSet::new();
    for (number, item) in (1..).zip(&items) {
        match content_and_type(item) {
            Some(entry) if seen.insert(entry) => entries.push((number, entry)),
            Some(_) => {}
            None if item.is_nothing() => {}
            None => faults.push(InputFault::new(
                item.line,
                "this entry has no text; write it below `content: |`",
            )),
        }
    }
    let has_handler = entries.iter().any(|(_, (_, used))| *used == HANDLER);
    let checked = entries.into_iter().map(|(number, (content, used))| Part {
        entry: Some(number),
        ..entry_part(content, used, has_handler, room)
    });
    let list = Part::with_faults(faults);
    Ok(std::iter::once(list).chain(checked).collect())
}

/// An entry without a type has that of its first line, or else is a cloud-config.
fn content_and_type(item: &InputNode) -> Option<(&str, &str)> {
    let content = text_of(field(item, "content").unwrap_or(item))?;
    let declared = field(item, "type").and_then(text_of);
    let used = declared.filter(|it| !it.is_empty());
    Some((
        content,
        used.or(part::type_of(content)).unwrap_or(CLOUD_CONFIG),
    ))
}

fn entry_part(content: &str, used: &str, has_handler: bool, room: &Room) -> Part {
    let checked = match part::skipped(content, Some(used), has_handler) {
        Some(fault) => Err(fault),
        None if used == CLOUD_CONFIG => part::config_part(content, room),
        None => Ok(Part::default()),
    };
    checked.unwrap_or_else(|fault| Part::with_faults(vec![fault]))
}

fn field<'a>(node: &'a InputNode, name: &str) -> Option<&'a InputNode> {
    let Content::Map(fields) = &node.content else {
        return None;
    };
    let found = fields.iter().find(|field| field.name == name);
    found.map(|field| &field.value)
}

fn text_of(node: &InputNode) -> Option<&str> {
    match &node.content {
        Content::Text(text) => Some(text),
        Content::Plain { value, .. } => value.as_str(),
        Content::List(_) | Content::Map(_) => None,
    }
}
