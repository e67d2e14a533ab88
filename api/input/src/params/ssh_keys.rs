//! Reads public SSH keys as people paste them, and gives each as one line of `authorized_keys` (sshd(8)).
//!
//! No message quotes text that is not known to be public.

use std::collections::VecDeque;

use serde_json::Value;
use ssh_key::PublicKey;

use crate::read::{Content, InputNode};

/// The param that has the keys.
pub const PARAM: &str = "ssh_authorized_keys";

/// Texts that only private keys have: PEM, PuTTY, and the start of OpenSSH's form without its header.
const OF_PRIVATE_KEYS: [&str; 4] = [
    "PRIVATE KEY",
    "PuTTY-User-Key-File",
    "Private-Lines:",
    "b3BlbnNzaC1rZXktdjE",
];

/// Those that end in another one come first.
const TYPES: [&str; 8] = [
    "sk-ssh-ed25519@openssh.com",
    "sk-ecdsa-sha2-nistp256@openssh.com",
    "ssh-ed25519",
    "ssh-rsa",
    "ssh-dss",
    "ecdsa-sha2-nistp256",
    "ecdsa-sha2-nistp384",
    "ecdsa-sha2-nistp521",
];

/// What may stand before a key, also with `no-`.
const OPTIONS: &str = "agent-forwarding cert-authority command environment expiry-time from permitlisten permitopen \
    port-forwarding principals pty restrict touch-required tunnel user-rc verify-required x11-forwarding";

/// The data of every key begins with the zeros of a length.
const DATA: &str = " AAAA";

/// The longest line that sshd(8) promises to read. It has room for an RSA key of 16,384 bits.
const DATA_MAX: usize = 8192;
const RSA_BITS_MIN: u32 = 1024;

/// Where terminals wrap a line.
const COLUMNS: usize = 80;

/// The lines around a key in the form of RFC 4716, which PuTTY saves.
const BEGIN: &str = "---- BEGIN SSH2 PUBLIC KEY ----";
const END: &str = "---- END SSH2 PUBLIC KEY ----";

/// Why a text does not give keys.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The text has a private key.
    #[error(
        "this is a private key; give the public one, from the file that ends in .pub or from PuTTYgen's field for authorized_keys"
    )]
    Private,
    /// A key cannot be used. It has the number of the key, its name if it has one, and the cause.
    #[error("key {0}{1} {2}")]
    Unusable(usize, String, &'static str),
}

const NO_KEY: &str = "is not a public SSH key; write its type, its data and an optional comment on one line, as the .pub file has them";
const FOLDED: &str = "shares its line with a `#` comment that has a key; put each on a line of its own, and in YAML write `|` in place of `>`";
const DAMAGED: &str = "is cut off or damaged; copy all of it again from its .pub file";

/// The keys of a text, without empty lines and comments.
///
/// # Errors
/// If anything else is in it, or a key with which nobody could log in.
pub fn read(text: &str) -> Result<Vec<String>, KeyError> {
    if is_private(text) {
        return Err(KeyError::Private);
    }
    let text = text.replace(['\t', '\u{a0}'], " ").replace('\u{feff}', "");
    let is_used = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with('#');
    let mut lines: VecDeque<&str> = text.split(['\r', '\n']).filter(is_used).collect();
    let mut keys = Vec::new();
    while let Some(line) = lines.pop_front() {
        let key = match line.trim() == BEGIN {
            true => from_block(&mut lines),
            false => from_line(line, &mut lines),
        };
        let number = keys.len() + 1;
        keys.push(key.map_err(|why| KeyError::Unusable(number, named(line), why))?);
    }
    match keys.is_empty() && text.contains(DATA) {
        true => Err(KeyError::Unusable(
            1,
            String::new(),
            "is inside of a `#` comment, and there is no other; in YAML write `|` in place of `>`",
        )),
        false => Ok(keys),
    }
}

/// The public host keys in the files of an SSH server, each as its type and its data. Other lines are left out.
pub fn host_keys(text: &str) -> Vec<String> {
    let key_of = |line: &str| {
        let mut words = line.split_whitespace();
        let (kind, data) = (words.next()?, words.next()?);
        // Anything else would be an option or a marker, which changes the meaning of a line in `known_hosts`.
        let is_plain = ["ssh-", "ecdsa-"]
            .iter()
            .any(|start| kind.starts_with(start));
        let key = format!("{kind} {data}");
        (is_plain && read(&key).is_ok()).then_some(key)
    };
    text.lines().filter_map(key_of).collect()
}

/// Whether a text has a private key.
pub fn is_private(text: &str) -> bool {
    OF_PRIVATE_KEYS.iter().any(|mark| text.contains(mark))
}

/// The keys of a value of the param, which is a text or a list of texts.
///
/// # Errors
/// As [`read`].
pub fn of_value(value: &Value) -> Result<Vec<String>, KeyError> {
    match text_of(&value.clone().into()) {
        _ if is_private(&value.to_string()) => Err(KeyError::Private),
        Ok(text) => read(&text),
        Err(Some(at)) => Err(KeyError::Unusable(at + 1, String::new(), NO_KEY)),
        Err(None) => Ok(Vec::new()),
    }
}

/// As [`of_value`], for a value that cannot be refused here, such as a stored one. If it cannot be read, these are its
/// lines, so that one bad key does not take the others away.
pub fn keys_or_lines(value: &Value) -> Vec<String> {
    of_value(value).unwrap_or_else(|_| {
        let items = value
            .as_array()
            .map_or(std::slice::from_ref(value), Vec::as_slice);
        let lines = items
            .iter()
            .filter_map(Value::as_str)
            .flat_map(str::lines)
            .map(str::trim);
        lines
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect()
    })
}

/// Rewrites a value of the param, unless it has one clean key on each line or cannot be read.
pub(crate) fn mend(value: &mut InputNode) {
    let Ok(text) = text_of(value) else { return };
    let Ok(keys) = read(&text) else { return };
    let lines = text.lines().map(str::trim);
    let is_clean = lines
        .filter(|it| !it.is_empty() && !it.starts_with('#'))
        .eq(&keys);
    let line = value.line;
    match &mut value.content {
        Content::List(items) if !is_clean || items.iter().any(|it| plain(it).is_none()) => {
            let item = |key| InputNode {
                line,
                content: Content::Text(key),
            };
            *items = keys.into_iter().map(item).collect();
        }
        Content::List(_) => {}
        content if !is_clean => *content = Content::Text(keys.join("\n") + "\n"),
        _ => {}
    }
}

fn plain(node: &InputNode) -> Option<&str> {
    match &node.content {
        Content::Text(text) => Some(text),
        Content::Plain { value, .. } => value.as_str(),
        _ => None,
    }
}

/// A text or a list as lines. The error has the position of an item that is no text.
fn text_of(value: &InputNode) -> Result<String, Option<usize>> {
    let Content::List(items) = &value.content else {
        return plain(value).map(str::to_owned).ok_or(None);
    };
    let line = |item: &InputNode| match &item.content {
        // YAML makes a map of a key whose comment has a colon.
        Content::Map(fields) => match fields.as_slice() {
            [only] if only.name.contains(DATA) => {
                let rest = match &only.value.content {
                    Content::Plain { value, .. } if value.is_null() => "",
                    Content::Plain {
                        typed: Some(typed), ..
                    } => typed,
                    _ => plain(&only.value)?,
                };
                Some(format!("{}: {rest}", only.name))
            }
            _ => None,
        },
        _ if item.is_nothing() => Some(String::new()),
        _ => plain(item).map(str::to_owned),
    };
    let lines = items
        .iter()
        .enumerate()
        .map(|(at, it)| line(it).ok_or(Some(at)));
    Ok(lines.collect::<Result<Vec<_>, _>>()?.join("\n"))
}

/// The first key in a line: what stands before it, its type, and the rest from its data on.
fn split(line: &str) -> Option<(&str, &str, &str)> {
    let (head, rest) = line.split_at(line.find(DATA).unwrap_or(line.len()));
    let head = head.trim_end();
    let known = TYPES.into_iter().find(|it| head.ends_with(it));
    let other = head
        .rsplit(' ')
        .next()
        .filter(|it| it.contains('-') && !rest.is_empty());
    let kind = known.or(other)?;
    Some((head.strip_suffix(kind)?, kind, rest))
}

/// The type and the comment of a key, for a message.
fn named(line: &str) -> String {
    split(line).map_or_else(String::new, |(_, kind, rest)| {
        let comment = rest
            .split_whitespace()
            .nth(1)
            .filter(|it| !is_data(it) || it.len() < 20);
        format!(
            " (`{}`)",
            format!("{kind} … {}", comment.unwrap_or_default()).trim_end()
        )
    })
}

fn is_data(word: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/=".contains(c);
    !word.is_empty() && word.chars().all(is_base64)
}

fn is_option(word: &str) -> bool {
    let name = word
        .split([',', '=', ' '])
        .next()
        .unwrap_or_default()
        .to_lowercase();
    let name = name.strip_prefix("no-").unwrap_or(&name);
    OPTIONS.split(' ').any(|it| it == name)
}

fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(' ').unwrap_or((text, ""))
}

/// Reads the key at the start of a line. It takes more lines if the key is wrapped, and gives back a second key.
fn from_line<'a>(mut line: &'a str, lines: &mut VecDeque<&'a str>) -> Result<String, &'static str> {
    let (options, kind, mut rest) = split(line).ok_or(NO_KEY)?;
    let options = options.trim();
    if kind.contains("-cert-") {
        return Err(
            "is a certificate, which sshd does not take in place of a key; give the .pub file without `-cert`, or the key of its CA after `cert-authority`",
        );
    }
    if !options.is_empty() && !is_option(options) {
        return Err("has text before its type that is no option of sshd; remove that text");
    }
    let (mut data, mut is_wrapped) = (String::new(), false);
    let key = loop {
        if rest.trim().is_empty() {
            line = lines.pop_front().ok_or(DAMAGED)?;
            (rest, is_wrapped) = (line, true);
        }
        let word;
        (word, rest) = first_word(rest);
        data.push_str(word);
        if !is_data(word) || data.len() > DATA_MAX {
            return Err(DAMAGED);
        }
        if let Ok(key) = PublicKey::from_openssh(&format!("{kind} {data}")) {
            break key;
        }
    };
    check(&key)?;
    let mut comment = rest.to_owned();
    if let Some((own, ..)) = split(rest).filter(|(.., data)| !data.is_empty()) {
        // Its options would become part of this comment, and limit nothing.
        if own.contains('#') {
            return Err(FOLDED);
        }
        if own.split(' ').any(is_option) {
            return Err(
                "is followed by a key with options on the same line; put each key on a line of its own",
            );
        }
        lines.push_front(rest.strip_prefix(own).unwrap_or_default());
        own.clone_into(&mut comment);
    } else if let Some(next) = lines.front().copied().filter(|next| {
        let is_cut =
            line.chars().count() == COLUMNS && (next.starts_with(' ') || next.contains('@'));
        (is_cut || is_wrapped && next.contains('@')) && split(next).is_none()
    }) {
        comment.push_str(next);
        lines.pop_front();
    }
    let parts = [options, kind, &data, comment.trim()];
    Ok(Vec::from_iter(parts.into_iter().filter(|it| !it.is_empty())).join(" "))
}

/// Reads the lines after [`BEGIN`].
fn from_block(lines: &mut VecDeque<&str>) -> Result<String, &'static str> {
    let (mut headers, mut data, mut goes_on) = (String::new(), String::new(), false);
    loop {
        let line = lines.pop_front().ok_or(DAMAGED)?.trim();
        if line == END {
            break;
        }
        if goes_on || line.contains(':') {
            goes_on = line.ends_with('\\');
            headers.push_str(line.trim_end_matches('\\'));
            headers.extend((!goes_on).then_some('\n'));
        } else {
            data.push_str(line);
        }
    }
    let typed = |kind| {
        Some((
            kind,
            PublicKey::from_openssh(&format!("{kind} {data}")).ok()?,
        ))
    };
    let (kind, key) = TYPES.into_iter().find_map(typed).ok_or(DAMAGED)?;
    check(&key)?;
    let mut headers = headers.lines().filter_map(|it| it.split_once(':'));
    let comment = headers.find(|(name, _)| name.eq_ignore_ascii_case("comment"));
    let comment = comment.map_or("", |(_, text)| text.trim().trim_matches('"'));
    Ok(format!("{kind} {data} {comment}").trim_end().to_owned())
}

fn check(key: &PublicKey) -> Result<(), &'static str> {
    let is_short = key
        .key_data()
        .rsa()
        .is_some_and(|it| it.key_size() < RSA_BITS_MIN);
    match is_short || key.algorithm().is_dsa() {
        true => {
            Err("is too weak, and sshd refuses it; make a new one with `ssh-keygen -t ed25519`")
        }
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use serde_json::json;

    use super::*;

    const A: &str =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG";
    const B: &str = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBAYIW8ccu9UVV610ePqXTZOcioNVJEs0KLAAuDQUyEBH6kgyaS15UjgWUKSdqisNlSsJTHKfuxJaI5iwUfftVR8=";

    fn wrapped(line: &str, width: usize) -> String {
        let parts = line.as_bytes().chunks(width).map(String::from_utf8_lossy);
        Vec::from_iter(parts).join("\r\n")
    }

    #[test]
    fn what_has_one_meaning_is_read() {
        let (a, b) = (format!("{A} ana@desk"), format!("{B} ben@desk"));
        let limited = format!(r#"from="192.0.2.1",command="echo  a" {a}"#);
        let data = wrapped(first_word(B).1, 64);
        for (text, expected) in [
            (
                format!("\u{feff}# ours\r\n{a}\r\n\r\n  {b}  \r\n"),
                vec![&a, &b],
            ),
            (wrapped(&a, 80) + "\n" + &wrapped(&b, 80), vec![&a, &b]),
            (wrapped(&b, 72).replace("\r\n", " "), vec![&b]),
            (b.replacen(' ', "\n", 2), vec![&b]),
            (a.replace(' ', "\t"), vec![&a]),
            (format!("{a} {b}"), vec![&a, &b]),
            (format!("{a}{b}"), vec![&a, &b]),
            (limited.clone(), vec![&limited]),
            (
                format!("{BEGIN}\nComment: \"ben@\\\ndesk\"\n{data}\n{END}\n{a}"),
                vec![&b, &a],
            ),
        ] {
            assert_eq!(Vec::from_iter(&read(&text).unwrap()), expected, "{text}");
        }
    }

    #[test]
    fn the_rest_is_refused_with_key_and_cause() {
        for (text, expected) in [
            (
                format!("{A}\n{} ben", &B[..90]),
                "key 2 (`ecdsa-sha2-nistp256 … ben`) is cut off",
            ),
            (
                format!("{}\n{A}", &B[..80]),
                "key 1 (`ecdsa-sha2-nistp256 …`) is cut off",
            ),
            (A.replace("ssh-ed25519", "ssh-rsa"), "damaged"),
            (
                A.replace("ssh-ed25519", "ssh-ed25519-cert-v01@openssh.com"),
                "is a certificate",
            ),
            (format!("web1 {A}"), "no option of sshd"),
            (format!("{A} a restrict {B}"), "a line of its own"),
            (format!("{A} ana # {B} left"), "a `#` comment"),
            (format!("# ours {A} ana"), "a `#` comment"),
            (format!("{A}\ngh:ben"), "key 2 is not a public SSH key"),
            (
                "SHA256:abc ana (ED25519)".to_owned(),
                "key 1 is not a public SSH key",
            ),
            (
                "PuTTY-User-Key-File-3: ssh-ed25519".to_owned(),
                "private key",
            ),
            (
                format!("{A}\n-----BEGIN RSA PRIVATE KEY-----"),
                "private key",
            ),
            ("b3BlbnNzaC1rZXktdjEAAAAA".to_owned(), "private key"),
        ] {
            let said = read(&text).unwrap_err().to_string();
            assert!(said.contains(expected), "{text}: {said}");
        }
    }

    #[test]
    fn keys_survive_yaml() {
        for (yaml, expected) in [
            (
                format!("- {A} ssh:\n- {B} of: ben\n-"),
                json!([format!("{A} ssh:"), format!("{B} of: ben")]),
            ),
            (
                format!(">\n  {A} a\n  {B} b\n"),
                json!(format!("{A} a\n{B} b\n")),
            ),
            (
                format!("|\n  # ours\n  {A}\n"),
                json!(format!("# ours\n{A}\n")),
            ),
        ] {
            let mut value = crate::read::documents(yaml.as_bytes()).unwrap().remove(0);
            mend(&mut value);
            assert_eq!(Value::from(value), expected);
            assert!(of_value(&expected).is_ok());
        }
        assert!(of_value(&json!([A, {"key": B}])).is_err());
    }
}
