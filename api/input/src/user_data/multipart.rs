//! User data as a MIME message (RFC 2046 §5.1). It stays as it was given, unless cloud-init would misread a part.

use crate::read::{InputFault, Room};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use mailparse::ParsedMail;

use super::part::{self, CLOUD_CONFIG, SCRIPT};
use super::{Part, UserData, UserDataError, encoding};

/// Each part is parsed, and can have warnings.
const PARTS_MAX: usize = 100;

const BOUNDARY: &str = "user-part";
const TRANSFER_ENCODING: &str = "Content-Transfer-Encoding";
const PLAIN: &str = "text/plain";
const NOT_MULTIPART: &str = "text/x-not-multipart";

pub fn is_mime(text: &str) -> bool {
    part::begins_with(text, "content-type:") || part::begins_with(text, "mime-version:")
}

/// Python can write the `From ` line of a mailbox before a message.
pub fn without_envelope(text: &str) -> &str {
    match text.split_once('\n') {
        Some((first, rest)) if first.starts_with("From ") && is_mime(rest) => rest,
        _ => text,
    }
}

pub fn read(text: &str, room: &Room) -> Result<UserData, UserDataError> {
    let message = mailparse::parse_mail(text.as_bytes())?;
    let parts = Vec::from_iter(message.parts().filter(|part| part.subparts.is_empty()));
    if parts.len() > PARTS_MAX {
        return Err(UserDataError::TooManyParts(PARTS_MAX));
    }
    let mut data = UserData::unchanged(text);
    // Cloud-init garbles all but ASCII unless it is in base64, and Terraform does not encode it.
    let mut needs_repair = !text.is_ascii();
    let mut repaired = String::new();
    let has_handler = parts.iter().any(|part| is_handler(part));
    for (number, part) in (1..).zip(parts) {
        if part.ctype.mimetype.starts_with("multipart/") {
            return Err(UserDataError::NoParts);
        }
        let mut body = part.get_body_raw()?;
        let checked = read_body(&part.ctype.mimetype, &body, has_handler, room);
        if let Some(checked) = checked.map_err(|fault| UserDataError::Part(number, fault))? {
            for warning in checked.warnings {
                data.warnings.push(format!("part {number}, {warning}"));
            }
            let numbered = |found: Part| Part {
                number: Some(number),
                ..found
            };
            data.parts.extend(checked.parts.into_iter().map(numbered));
            needs_repair |= checked.text.as_bytes() != body.as_slice();
            body = checked.text.into_bytes();
        }
        repaired.push_str(&in_base64(part, &body));
    }
    if needs_repair {
        data.text = format!(
            "Content-Type: multipart/mixed; boundary=\"{BOUNDARY}\"\nMIME-Version: 1.0\n\n{repaired}--{BOUNDARY}--\n"
        );
    }
    Ok(data)
}

/// A part handler can take parts of any type.
fn is_handler(mail: &ParsedMail<'_>) -> bool {
    mail.ctype.mimetype == part::HANDLER
        || (mail.get_body()).is_ok_and(|text| part::type_of(&text) == Some(part::HANDLER))
}

/// None for a part that is not text.
fn read_body(
    declared: &str,
    body: &[u8],
    has_handler: bool,
    room: &Room,
) -> Result<Option<UserData>, InputFault> {
    let text = match encoding::linux_text(body) {
        Ok(text) if declared.starts_with("text/") => text,
        Err(fault) if declared == CLOUD_CONFIG => return Err(fault),
        _ => return Ok(None),
    };
    // Cloud-init looks at the first line only for these types.
    let used = match declared {
        PLAIN | SCRIPT | NOT_MULTIPART => part::type_of(&text),
        other => Some(other),
    };
    let mut data = part::read(&text, used, room)?;
    let skipped = part::skipped(&text, used, has_handler);
    data.parts
        .extend(skipped.map(|fault| Part::with_faults(vec![fault])));
    Ok(Some(data))
}

/// A part with its headers and a new body.
fn in_base64(part: &ParsedMail<'_>, body: &[u8]) -> String {
    let mut lines = vec![format!("--{BOUNDARY}")];
    for header in &part.headers {
        let name = header.get_key();
        if !name.eq_ignore_ascii_case(TRANSFER_ENCODING) {
            let value = String::from_utf8_lossy(header.get_value_raw());
            lines.push(format!("{name}: {}", value.trim_end()));
        }
    }
    let body = BASE64_STANDARD.encode(body);
    lines.push(format!("{TRANSFER_ENCODING}: base64\n\n{body}\n"));
    lines.join("\n")
}
