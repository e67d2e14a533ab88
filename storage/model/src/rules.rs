//! Checks that several kinds of objects and several commands use.

use std::collections::BTreeMap;

use crate::ObjectKind;
use crate::command::Rejection;
use crate::values::Revision;

/// The longest name or path, in bytes. Names have to fit into a URL and on a screen.
const NAME_MAX: usize = 255;

/// The most attempts of an install.
const ATTEMPTS_MAX: u32 = 100;

/// The most labels of one machine.
const LABELS_MAX: usize = 64;

/// The longest name of a label, in bytes.
const LABEL_NAME_MAX: usize = 63;

/// The longest value of a label, in bytes.
const LABEL_VALUE_MAX: usize = 255;

/// Checks a name or a path. It may have only characters that need no escaping in a URL, a TFTP path and a shell.
pub fn check_name(field: &str, name: &str) -> Result<(), Rejection> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "._-+:@/".contains(c);
    let segments_hold = name
        .split('/')
        .all(|segment| !segment.is_empty() && segment != "." && segment != "..");
    if name.is_empty() || name.len() > NAME_MAX {
        Err(invalid(
            field,
            &format!("must have 1 to {NAME_MAX} characters"),
        ))
    } else if !name.chars().all(plain) || !segments_hold || name.trim() != name {
        Err(invalid(
            field,
            &format!(
                "`{name}` is not valid; use letters, digits, . _ - + : @, and single / between parts"
            ),
        ))
    } else {
        Ok(())
    }
}

pub fn invalid(field: &str, problem: &str) -> Rejection {
    Rejection::Invalid {
        field: field.to_owned(),
        problem: problem.to_owned(),
    }
}

pub fn not_found(kind: ObjectKind, key: &str) -> Rejection {
    Rejection::NotFound {
        kind: kind.to_string(),
        key: key.to_owned(),
    }
}

pub fn is_at(current: Revision, expected: Revision) -> Result<(), Rejection> {
    if current == expected {
        Ok(())
    } else {
        Err(Rejection::Stale { current })
    }
}

pub fn check_attempts(field: &str, attempts: u32) -> Result<(), Rejection> {
    if (1..=ATTEMPTS_MAX).contains(&attempts) {
        Ok(())
    } else {
        Err(invalid(field, &format!("must be 1 to {ATTEMPTS_MAX}")))
    }
}

/// All reasons why these labels are not valid. Labels have to fit into a URL and on a screen.
pub fn against_labels(labels: &BTreeMap<String, String>) -> Vec<Rejection> {
    let mut found = Vec::new();
    if labels.len() > LABELS_MAX {
        let problem = format!("a machine can have at most {LABELS_MAX} labels");
        found.push(invalid("labels", &problem));
    }
    for (name, value) in labels {
        let at = |problem: &str| invalid(&format!("labels.{name}"), problem);
        let good = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '/');
        if name.is_empty() || name.len() > LABEL_NAME_MAX || !name.chars().all(good) {
            let problem = format!(
                "a name must have 1 to {LABEL_NAME_MAX} ASCII letters, digits, `-`, `_`, `.` or `/`"
            );
            found.push(at(&problem));
        }
        if value.len() > LABEL_VALUE_MAX || value.chars().any(char::is_control) {
            let problem = format!("a value can have at most {LABEL_VALUE_MAX} bytes, on one line");
            found.push(at(&problem));
        }
    }
    found
}

/// Whether a text is a host name (RFC 1123 §2.1) or an IP address.
pub fn is_host(text: &str) -> bool {
    let is_label = |it: &str| {
        (1..=63).contains(&it.len())
            && it.trim_matches('-') == it
            && it.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    text.parse::<std::net::IpAddr>().is_ok() || text.len() <= 253 && text.split('.').all(is_label)
}

/// Checks a time-out. A burn-in takes days.
pub fn check_timeout(field: &str, secs: Option<u32>) -> Result<(), Rejection> {
    const SECS_MAX: u32 = 30 * 24 * 3600;
    match secs.is_none_or(|it| (1..=SECS_MAX).contains(&it)) {
        true => Ok(()),
        false => Err(invalid(
            field,
            &format!("must be 1 to {SECS_MAX} (30 days)"),
        )),
    }
}

/// Whether a name is a valid host name (RFC 952, RFC 1123): parts between dots, each with 1 to 63 letters,
/// digits, and hyphens that are not at its ends. Underscores are not part of the standard, but they are
/// common and clients accept them. An IP address is not a host name.
pub fn is_host_name(name: &str) -> bool {
    let inner = |octet: &u8| octet.is_ascii_alphanumeric() || matches!(octet, b'-' | b'_');
    let part = |part: &str| {
        let octets = part.as_bytes();
        let ends = [octets.first(), octets.last()];
        octets.len() <= 63
            && octets.iter().all(inner)
            && ends
                .iter()
                .all(|end| end.is_some_and(u8::is_ascii_alphanumeric))
    };
    let digits = |part: &str| part.bytes().all(|octet| octet.is_ascii_digit());
    let address = name.contains('.') && name.split('.').all(digits);
    name.len() <= 253 && name.split('.').all(part) && !address
}

/// Checks the reason of a lock, a maintenance or a retirement.
pub(crate) fn check_reason(reason: &str) -> Result<(), Rejection> {
    const BYTES_MAX: usize = 255;
    if reason.len() > BYTES_MAX || reason.chars().any(char::is_control) {
        let problem = format!("can have at most {BYTES_MAX} bytes, on one line");
        return Err(invalid("reason", &problem));
    }
    Ok(())
}
