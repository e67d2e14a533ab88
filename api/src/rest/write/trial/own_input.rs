//! Which lines of a bootenv's checks are about a tenant's own input. This is a documented contract with content: a line
//! is about the first param that it names. Checks get placeholders for the site's secrets, so no line can have one.

use std::collections::BTreeMap;

use muster_storage::model::MachineClaim;
use serde_json::Value;

/// The line as a user who has given these params may see it. None if it is about something else.
pub fn shown(line: &str, given: &BTreeMap<String, Value>) -> Option<String> {
    let name = subject(line)?;
    // Whoever has forgotten the keys must learn that.
    if name != MachineClaim::SSH_KEYS && !given.contains_key(name) {
        return None;
    }
    Some(match line.split_once("; ") {
        // Tenants may not run these commands.
        Some((finding, advice)) if advice.contains("`muster params ") => {
            format!("{finding}; change `{name}`")
        }
        _ => line.to_owned(),
    })
}

fn subject(line: &str) -> Option<&str> {
    let (before, after) = line.split_once("param `").unwrap_or((line, ""));
    if before.contains("the user data") {
        return Some(MachineClaim::USER_DATA);
    }
    after.split_once('`').map(|(name, _)| name)
}
