//! Credentials that are stored in plain text, such as the URL of a chat or a password inside a URL.
//!
//! An export has [`HIDDEN`] in their place, and a write that sends such a text back keeps the stored one. Both use the
//! rules of this file, so whatever is hidden can be put back.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{HIDDEN, Object, ObjectKind, WebhookFormat};
use muster_types::bearer;
use muster_types::values::{replace_leaves, texts};
use serde_json::Value;

use crate::merge::Fields;

/// The rest of a URL after one of these is the credential of a chat.
const CHAT_PREFIXES: [&str; 4] = [
    "hooks.slack.com/",
    ".webhook.office.com/",
    "discord.com/api/webhooks/",
    "discordapp.com/api/webhooks/",
];

/// How the names of query parameters end that have a credential. Workflows of Microsoft Teams use `sig`.
const SECRET_PARAMETERS: [&str; 7] = [
    "token",
    "secret",
    "password",
    "sig",
    "signature",
    "apikey",
    "api_key",
];

/// The same for parameters that have a credential only if their value is long.
const AMBIGUOUS_PARAMETERS: [&str; 2] = ["key", "code"];

/// How the expressions of templates and scripts begin.
const EXPRESSIONS: [&str; 3] = ["{{", "{%", "${"];

/// From this length on, such a value, or a user without a password, counts as a token.
const TOKEN_LENGTH_MIN: usize = 20;

/// Puts [`HIDDEN`] in place of the credentials in the fields of an object.
pub fn hide(kind: ObjectKind, fields: &mut Fields) {
    let is_credential = kind != ObjectKind::Webhook || is_chat(fields);
    let whole = credential_field(kind).filter(|_| is_credential);
    for (name, value) in fields {
        if whole == Some(name.as_str()) {
            *value = HIDDEN.into();
        } else if name != kind.key_field() {
            hide_inside(value);
        }
    }
}

/// Whether a text in this value has [`HIDDEN`] in place of a part of a URL or a token.
pub fn has_hidden_part(value: &Value) -> bool {
    texts(value)
        .filter(|text| text.contains(HIDDEN))
        .any(|text| {
            let mut urls = text.split("://").skip(1).map(|rest| split_url(rest).0);
            urls.any(|url| url.contains(HIDDEN)) || bearer::has_masked_token(&text)
        })
}

/// Whether [`hide`] has hidden something in these fields. Nodes up to 0.5.0 would store the placeholder.
pub fn has_hidden(kind: ObjectKind, fields: &Fields) -> bool {
    let whole = credential_field(kind).and_then(|name| fields.get(name));
    whole.is_some_and(|value| *value == HIDDEN) || fields.values().any(has_hidden_part)
}

/// Whether a value is [`HIDDEN`], as a whole or in part.
pub fn is_hidden(value: &Value) -> bool {
    *value == HIDDEN || has_hidden_part(value)
}

/// Puts back what [`hide`] has hidden. Returns whether there was any. A text that was edited stays as it was sent, so a
/// credential never goes to another host.
pub(crate) fn put_back(sent: &mut Fields, stored: &Object) -> bool {
    if !sent.values().any(is_hidden) {
        return false;
    }
    let whole = credential_field(stored.kind());
    let mut is_changed = false;
    for (name, known) in stored.fields() {
        let Some(value) = sent.get_mut(&name) else {
            continue;
        };
        if whole == Some(name.as_str()) && *value == HIDDEN {
            *value = known;
            is_changed = true;
        } else {
            is_changed |= put_back_inside(value, &known);
        }
    }
    is_changed
}

/// The field that can be a credential as a whole.
fn credential_field(kind: ObjectKind) -> Option<&'static str> {
    match kind {
        ObjectKind::Webhook => Some("url"),
        ObjectKind::Provider => Some("public_client_secret"),
        _ => None,
    }
}

/// Whether a webhook posts to a chat. Chats check no signature, so the URL is all that somebody needs.
fn is_chat(webhook: &Fields) -> bool {
    let format = webhook.get("format").cloned().map(serde_json::from_value);
    let url = webhook.get("url").and_then(Value::as_str);
    matches!(
        format,
        Some(Ok(WebhookFormat::Slack | WebhookFormat::Teams))
    ) || url.and_then(split_chat_url).is_some()
}

fn hide_inside(value: &mut Value) {
    replace_leaves(value, &|leaf| leaf.as_str().map(masked));
}

fn put_back_inside(sent: &mut Value, stored: &Value) -> bool {
    let mut is_changed = false;
    match (sent, stored) {
        (Value::String(text), Value::String(known))
            if text.contains(HIDDEN) && *text == masked(known) =>
        {
            text.clone_from(known);
            is_changed = true;
        }
        // In an edited list, the position does not say which credential an item had.
        (sent @ Value::Array(_), Value::Array(_)) if !is_unedited(sent, stored) => {
            is_changed = put_back_unambiguous(sent, stored);
        }
        (Value::Array(items), Value::Array(known)) => {
            for (item, known) in items.iter_mut().zip(known) {
                is_changed |= put_back_inside(item, known);
            }
        }
        (Value::Object(fields), Value::Object(known)) => {
            for (name, value) in fields {
                is_changed |= known
                    .get(name)
                    .is_some_and(|known| put_back_inside(value, known));
            }
        }
        _ => {}
    }
    is_changed
}

/// Whether a list has the stored items at their positions. Fields without a value may be left out.
fn is_unedited(sent: &Value, stored: &Value) -> bool {
    match (sent, stored) {
        (Value::String(text), Value::String(known)) => text == known || *text == masked(known),
        (Value::Array(items), Value::Array(known)) => {
            let mut pairs = items.iter().zip(known);
            items.len() == known.len() && pairs.all(|(item, known)| is_unedited(item, known))
        }
        (Value::Object(fields), Value::Object(known)) => fields
            .iter()
            .all(|(name, value)| is_unedited(value, known.get(name).unwrap_or(&Value::Null))),
        _ => sent == stored,
    }
}

/// Puts back each text for which there is only one original.
fn put_back_unambiguous(sent: &mut Value, stored: &Value) -> bool {
    let mut originals = BTreeMap::<String, BTreeSet<String>>::new();
    for text in texts(stored).filter(|text| masked(text) != *text) {
        originals.entry(masked(&text)).or_default().insert(text);
    }
    replace_leaves(sent, &|leaf| {
        let only = originals.get(leaf.as_str()?).filter(|all| all.len() == 1);
        only?.first().cloned()
    })
}

/// A text without Muster's tokens, and without the credentials in its URLs.
fn masked(text: &str) -> String {
    let mut pieces = text.split("://");
    let mut shown = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (url, rest) = split_url(piece);
        shown.extend(["://", &masked_url(url), rest]);
    }
    bearer::masked(shown)
}

/// Splits the text after a `://` where the URL ends.
fn split_url(text: &str) -> (&str, &str) {
    split_before(text, |sign| {
        sign.is_whitespace() || matches!(sign, '"' | '\'' | '`')
    })
}

fn split_before(text: &str, is_end: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(is_end).unwrap_or(text.len()))
}

/// Splits the URL of a chat before its credential.
fn split_chat_url(url: &str) -> Option<(&str, &str)> {
    let end = |prefix: &&str| Some(url.find(prefix)? + prefix.len());
    url.split_at_checked(CHAT_PREFIXES.iter().find_map(end)?)
}

/// `url` has no scheme.
fn masked_url(url: &str) -> String {
    let (authority, rest) = split_authority(url);
    let mut shown = match authority.rsplit_once('@') {
        Some((userinfo, host)) => format!("{}@{host}", masked_userinfo(userinfo)),
        None => authority.to_owned(),
    };
    for part in rest.split_inclusive(['?', '&']) {
        let (pair, separator) = split_before(part, |sign| matches!(sign, '?' | '&'));
        match pair.split_once('=') {
            Some((name, value)) if is_secret_parameter(name, value) => {
                shown.extend([name, "=", &masked_value(value), separator]);
            }
            _ => shown.push_str(part),
        }
    }
    match split_chat_url(&shown) {
        Some((public, credential)) => format!("{public}{}", masked_value(credential)),
        None => shown,
    }
}

/// Splits a URL without its scheme before its path. People do not escape a `/` or `#` in a password, so what follows the
/// colon is one if it is no port, and an `@` comes later.
fn split_authority(url: &str) -> (&str, &str) {
    let ends_authority = |sign| matches!(sign, '/' | '?' | '#');
    let (authority, rest) = split_before(url, ends_authority);
    let after_colon = authority.split_once(':').map(|(_, after)| after);
    let is_password = !authority.contains(['@', ']'])
        && after_colon.is_some_and(|text| is_literal(text) && text.parse::<u16>().is_err());
    match rest.split_once('@') {
        Some((_, after)) if is_password => {
            let (_, path) = split_before(after, ends_authority);
            url.split_at(url.len() - path.len())
        }
        _ => (authority, rest),
    }
}

/// Hides a value up to its first expression. A `;` or `|` may be a part of a token, so it does not end the value.
fn masked_value(text: &str) -> String {
    let starts = EXPRESSIONS.iter().filter_map(|start| text.find(start));
    let expression = starts.min();
    let (literal, rest) = text.split_at(expression.unwrap_or(text.len()));
    let is_only_prefix = expression.is_some() && literal.ends_with('/');
    if is_literal(literal) && !is_only_prefix {
        format!("{HIDDEN}{rest}")
    } else {
        text.to_owned()
    }
}

fn masked_userinfo(userinfo: &str) -> String {
    let is_token = |user: &str| user.len() >= TOKEN_LENGTH_MIN && is_literal(user);
    match userinfo.split_once(':') {
        // Some servers take a token as the user, with any password.
        Some((user, _)) if is_token(user) => HIDDEN.to_owned(),
        Some((user, password)) if is_literal(password) => format!("{user}:{HIDDEN}"),
        None if is_token(userinfo) => HIDDEN.to_owned(),
        _ => userinfo.to_owned(),
    }
}

fn is_secret_parameter(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let ends_with = |endings: &[&str]| endings.iter().any(|ending| name.ends_with(ending));
    let is_long = value.len() >= TOKEN_LENGTH_MIN;
    ends_with(&SECRET_PARAMETERS) || is_long && ends_with(&AMBIGUOUS_PARAMETERS)
}

/// Whether a text is a value, and not an expression of a template or a variable of a script.
fn is_literal(text: &str) -> bool {
    // Scripts write their variables in capitals, and a password may begin with `$` too.
    let is_variable = text.strip_prefix('$').is_some_and(|name| {
        name.starts_with('(') || !name.contains(|sign: char| sign.is_ascii_lowercase())
    });
    !text.is_empty() && !is_variable && !EXPRESSIONS.iter().any(|start| text.contains(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_in_urls_are_hidden_and_can_be_put_back() {
        for (text, shown) in [
            ("http://ana:p@$$@proxy:80", "http://ana:<secure>@proxy:80"),
            (
                "git clone 'https://0123456789abcdef0123@git/a' && ls",
                "git clone 'https://<secure>@git/a' && ls",
            ),
            (
                "a=ftp://u:p@one/,b=http://two/?x=1&Private_Token=t&y=2 quiet",
                "a=ftp://u:<secure>@one/,b=http://two/?x=1&Private_Token=<secure>&y=2 quiet",
            ),
            (
                "https://flow:443/invoke?sv=1.0&sig=é",
                "https://flow:443/invoke?sv=1.0&sig=<secure>",
            ),
            (
                "https://api/?key=0123456789abcdef0123",
                "https://api/?key=<secure>",
            ),
            (
                "curl https://hooks.slack.com/services/T/B/x\n",
                "curl https://hooks.slack.com/<secure>\n",
            ),
            ("postgres://u:a/b+c#d@db/x", "postgres://u:<secure>@db/x"),
            ("http://ana:$ecret@proxy", "http://ana:<secure>@proxy"),
            (
                "https://discordapp.com/api/webhooks/1/x{% endif %}",
                "https://discordapp.com/api/webhooks/<secure>{% endif %}",
            ),
            ("https://ci/?token=12|abc", "https://ci/?token=<secure>"),
            ("T=mst_aB3456789012345678901234567890", "T=mst_<secure>"),
        ] {
            let mut sent = Value::from(masked(text));
            assert_eq!(sent, shown);
            assert!(has_hidden_part(&sent), "{text}");
            assert!(put_back_inside(&mut sent, &text.into()), "{text}");
            assert_eq!(sent, text);
        }
    }

    #[test]
    fn an_item_of_an_edited_list_never_gets_the_credential_of_another() {
        let [one, other] = ["1", "2"].map(|path| format!("https://hooks.slack.com/{path}"));
        let stored = serde_json::json!([one, other, "http://ana:pw@proxy"]);
        let mut unedited = stored.clone();
        hide_inside(&mut unedited);
        let mut edited = serde_json::json!([unedited[1], unedited[2]]);
        put_back_inside(&mut unedited, &stored);
        assert_eq!(unedited, stored);
        put_back_inside(&mut edited, &stored);
        let expected = ["https://hooks.slack.com/<secure>", "http://ana:pw@proxy"];
        assert_eq!(edited, serde_json::json!(expected));
    }

    #[test]
    fn other_texts_stay_as_they_are() {
        for text in [
            "https://cmdb.example.org:8443/a@b:c?key=rack&code=de",
            "ssh://git@git.example.org/site",
            "http://{{ user }}:{{ password }}@proxy/?token={{token}}",
            "http://ana:{{password}}@proxy http://$USER:$PASSWORD@proxy/?token=${T}",
            "https://hooks.slack.com/{{ params.hook }}",
            "https://hooks.slack.com/services/{{ params.hook }}",
            "{% if data != \"<secure>\" %}://",
        ] {
            assert_eq!(masked(text), text);
            assert!(!has_hidden_part(&text.into()), "{text}");
        }
    }
}
