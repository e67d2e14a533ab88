//! What a secret is, apart from those that are stored encrypted. Every output that leaves a site asks here.
//!
//! [`hide`] takes out what is certainly one. Exports, diffs, events, the history, the audit log, webhooks and syslog use
//! it, and so does every answer for a reader without the permission `secrets`. A write that sends such a text back keeps
//! the stored one. Support bundles also [`scrub`] what only may be one.

pub mod names;
mod put_back;
pub mod scrub;
mod urls;

pub(crate) use put_back::put_back;

use muster_model::{BIOS_PARAM, HIDDEN, ObjectKind, PowerDriver, WebhookFormat};
use muster_types::bearer;
use serde_json::Value;

use crate::merge::MergedFields;
use urls::{Syntax, masked, split_chat_url, urls_in};

/// How the names of the fields and params end that have scripts or templates, without a final `s`.
const CODE_NAMES: [&str; 7] = [
    "script",
    "content",
    "kernel_arg",
    "kernel-arg",
    "hook",
    "command",
    "cmd",
];

/// A text with one of these is a script, whatever its name.
const CODE_MARKS: [&str; 5] = ["#!/", "#cloud-config", "curl ", "wget ", "git clone "];

/// Puts [`HIDDEN`] in place of the secrets in the fields of an object.
pub fn hide(kind: ObjectKind, fields: &mut MergedFields) {
    for &name in credential_fields(kind) {
        let is_credential = match kind {
            ObjectKind::Webhook => is_chat(fields),
            ObjectKind::PowerDriver => fields
                .get(name)
                .and_then(Value::as_str)
                .is_some_and(|url| !urls::is_only_server(url)),
            _ => true,
        };
        if let Some(value) = fields.get_mut(name).filter(|_| is_credential) {
            *value = HIDDEN.into();
        }
    }
    let key = fields.get(kind.key_field()).cloned();
    hide_fields(fields);
    fields.extend(key.map(|key| (kind.key_field().to_owned(), key)));
}

/// As [`hide`], for the value of a field or a param with this name.
pub fn hide_inside(name: &str, value: &mut Value) {
    match value {
        Value::String(text) if name == BIOS_PARAM && names::has_password_setting(text) => {
            HIDDEN.clone_into(text)
        }
        Value::String(text) if may_have_credential(name, text) => {
            *text = masked(text, syntax_of(name, text))
        }
        Value::Array(items) => items.iter_mut().for_each(|item| hide_inside(name, item)),
        Value::Object(settings) if name == BIOS_PARAM => {
            for (setting, value) in settings {
                if names::is_password_setting(setting, value) {
                    *value = HIDDEN.into();
                } else {
                    hide_inside(name, value);
                }
            }
        }
        Value::Object(fields) => hide_fields(fields),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// A quick test, because a list has a million texts. A credential is a token or a part of a URL.
fn may_have_credential(name: &str, text: &str) -> bool {
    text.contains(":/") || text.contains(r":\") || bearer::has_token(text) || names_proxy(name)
}

fn names_proxy(name: &str) -> bool {
    name.as_bytes()
        .array_windows::<5>()
        .any(|part| part.eq_ignore_ascii_case(b"proxy"))
}

/// Whether [`hide_inside`] would take something out of this value.
pub fn has_credential(name: &str, value: &Value) -> bool {
    let mut shown = value.clone();
    hide_inside(name, &mut shown);
    shown != *value
}

/// As [`hide`], for a rendered file or kernel arguments.
pub fn hidden_code(text: &str) -> String {
    masked(text, Syntax::Code)
}

/// As [`hide`], for a message.
pub fn hidden_text(text: &str) -> String {
    masked(text, Syntax::Plain)
}

fn hide_fields(fields: &mut MergedFields) {
    let own_name = fields.get("name").cloned();
    for (name, value) in fields {
        hide_inside(subject(name, own_name.as_ref()), value);
    }
}

/// What the value of a field is a value of. In the declaration of a param, `default` is one of that param.
fn subject<'a>(name: &'a str, own_name: Option<&'a Value>) -> &'a str {
    let param = own_name
        .and_then(Value::as_str)
        .filter(|_| name == "default");
    param.unwrap_or(name)
}

fn syntax_of(name: &str, text: &str) -> Syntax {
    if CODE_NAMES
        .iter()
        .any(|ending| name.trim_end_matches('s').ends_with(ending))
        || CODE_MARKS.iter().any(|mark| text.contains(mark))
    {
        Syntax::Code
    } else if names_proxy(name) && !text.contains("://") && !text.contains(char::is_whitespace) {
        Syntax::BareUrl
    } else {
        Syntax::Plain
    }
}

/// Whether [`hide_inside`] has left [`HIDDEN`] in a part of this value.
pub fn has_hidden_part(name: &str, value: &Value) -> bool {
    match value {
        Value::String(text) if text.contains(HIDDEN) => {
            let mut urls = urls_in(text);
            let is_bare_url = text != HIDDEN && syntax_of(name, text) == Syntax::BareUrl;
            is_bare_url || urls.any(|url| url.contains(HIDDEN)) || bearer::has_masked_token(text)
        }
        Value::Array(items) => items.iter().any(|item| has_hidden_part(name, item)),
        Value::Object(settings) if name == BIOS_PARAM => settings
            .values()
            .any(|value| value == HIDDEN || has_hidden_part(name, value)),
        Value::Object(fields) => with_hidden_parts(fields).next().is_some(),
        _ => false,
    }
}

/// The names of the fields that have a hidden part.
pub fn with_hidden_parts(fields: &MergedFields) -> impl Iterator<Item = &String> {
    let hidden = fields
        .iter()
        .filter(move |(name, value)| has_hidden_part(subject(name, fields.get("name")), value));
    hidden.map(|(name, _)| name)
}

/// Whether a field of this map is [`HIDDEN`], as a whole or in part.
pub fn is_hidden(fields: &MergedFields, name: &str) -> bool {
    let is_hidden = |value: &Value| {
        value == HIDDEN || has_hidden_part(subject(name, fields.get("name")), value)
    };
    fields.get(name).is_some_and(is_hidden)
}

/// The fields with URLs that nodes call. Their paths may be credentials, so only who may change them sees these.
pub fn called_urls(kind: ObjectKind) -> &'static [&'static str] {
    match kind {
        ObjectKind::Webhook => &["url"],
        ObjectKind::PowerDriver => &PowerDriver::URL_FIELDS,
        _ => &[],
    }
}

/// The fields that can be a credential as a whole.
fn credential_fields(kind: ObjectKind) -> &'static [&'static str] {
    match kind {
        ObjectKind::Provider => &["public_client_secret"],
        _ => called_urls(kind),
    }
}

/// Whether a webhook posts to a chat. Chats check no signature, so the URL is all that somebody needs.
fn is_chat(webhook: &MergedFields) -> bool {
    let format = webhook.get("format").cloned().map(serde_json::from_value);
    let url = webhook.get("url").and_then(Value::as_str);
    matches!(
        format,
        Some(Ok(WebhookFormat::Slack | WebhookFormat::Teams))
    ) || url.and_then(split_chat_url).is_some()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::put_back::put_back_inside;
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
            (
                "http://u:it's@proxy/?pass=a&pwd=b&bypass=1",
                "http://u:<secure>@proxy/?pass=<secure>&pwd=<secure>&bypass=1",
            ),
            ("postgres://u:a/b+c#d@db/x", "postgres://u:<secure>@db/x"),
            (
                "jdbc:sqlserver://db:1433;user=sa;Password=p@w;a=b",
                "jdbc:sqlserver://db:1433;user=sa;Password=<secure>;a=b",
            ),
            ("http://ana:$ecret@proxy", "http://ana:<secure>@proxy"),
            (
                "https://discordapp.com/api/webhooks/1/x{% endif %}",
                "https://discordapp.com/api/webhooks/<secure>{% endif %}",
            ),
            (r"https:\/\/ana:pw@ci\/x", r"https:\/\/ana:<secure>@ci\/x"),
            (
                "https://${U:-ana}:${P:-pw}@ci/?token=${T:=abc}&sig=${S:?is-unset}",
                "https://${U:-ana}:${P:-<secure>}@ci/?token=${T:=<secure>}&sig=${S:?is-unset}",
            ),
            ("https://ci/?token=12|abc", "https://ci/?token=<secure>"),
            ("T=mst_aB3456789012345678901234567890", "T=mst_<secure>"),
        ] {
            let mut sent = Value::from(hidden_text(text));
            assert_eq!(sent, shown);
            assert!(has_hidden_part("", &sent), "{text}");
            assert!(put_back_inside("", &mut sent, &text.into()), "{text}");
            assert_eq!(sent, text);
        }
    }

    #[test]
    fn an_item_of_an_edited_list_never_gets_the_credential_of_another() {
        let [one, other] = ["1", "2"].map(|path| format!("https://hooks.slack.com/{path}"));
        let stored = json!([one, other, "http://ana:pw@proxy"]);
        let mut unedited = stored.clone();
        hide_inside("", &mut unedited);
        let mut edited = json!([unedited[1], unedited[2]]);
        put_back_inside("", &mut unedited, &stored);
        assert_eq!(unedited, stored);
        put_back_inside("", &mut edited, &stored);
        let expected = ["https://hooks.slack.com/<secure>", "http://ana:pw@proxy"];
        assert_eq!(edited, json!(expected));
    }

    #[test]
    fn a_variable_is_no_secret_in_a_script_but_a_value_is() {
        for (text, shown) in [
            ("curl https://ci/?token=$tok;", None),
            ("curl https://$user:$pass@host/", None),
            ("curl https://$host:$port/a@b?sig=\\$sig", None),
            ("curl https://hooks.slack.com/services/$hook", None),
            (
                "https://ci/?token=\\${tok} https://ci/?token=\\$(cat f) https://ci/?token=\\\"$tok\\\"",
                None,
            ),
            (
                "https://ci/?token=$1;echo https://ci/?token={} https://ci/?token=%TOK% 'https://u:'$pw'@host'",
                None,
            ),
            (
                "curl 'https://u:$ecret@host/'",
                Some("curl 'https://u:<secure>@host/'"),
            ),
            ("get(f'https://ci/?token={token}')", None),
            (
                "curl https://$user:pa$s@host/",
                Some("curl https://$user:<secure>@host/"),
            ),
        ] {
            let mut script = Value::from(text);
            hide_inside("script", &mut script);
            assert_eq!(script, shown.unwrap_or(text));
            // As 0.6.0 has exported it.
            let mut exported = Value::from(hidden_text(text));
            put_back_inside("script", &mut exported, &text.into());
            assert_eq!(exported, text);
        }
    }

    #[test]
    fn bios_passwords_are_hidden_at_any_depth() {
        let nested = |password| json!({"Attributes": {"AdminPass": password, "PasswordCheck": "Setup", "Mode": "Password"}});
        for (stored, shown) in [
            (nested("x"), nested(HIDDEN)),
            (json!("AdminPassword: x"), json!(HIDDEN)),
        ] {
            let mut sent = stored.clone();
            hide_inside(BIOS_PARAM, &mut sent);
            assert_eq!(sent, shown);
            put_back_inside(BIOS_PARAM, &mut sent, &stored);
            assert_eq!(sent, stored);
        }
    }

    #[test]
    fn the_password_of_a_proxy_without_a_scheme_is_hidden() {
        let stored = json!("ana:pw@proxy:3128");
        let mut sent = stored.clone();
        hide_inside("HTTPS_PROXY", &mut sent);
        assert_eq!(sent, "ana:<secure>@proxy:3128");
        assert!(has_hidden_part("HTTPS_PROXY", &sent));
        put_back_inside("HTTPS_PROXY", &mut sent, &stored);
        assert_eq!(sent, stored);
    }

    #[test]
    fn an_older_export_that_hides_less_is_put_back_unless_it_was_edited() {
        let stored = json!("http://ana:pw@proxy/?pwd=one");
        let mut exported = json!("http://ana:<secure>@proxy/?pwd=one");
        assert!(put_back_inside("", &mut exported, &stored));
        assert_eq!(exported, stored);
        for edited in [
            "http://ana:<secure>@proxy/?pwd=on",
            "http://<secure>/?pwd=one",
        ] {
            assert!(
                !put_back_inside("", &mut json!(edited), &stored),
                "{edited}"
            );
        }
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
            assert_eq!(hidden_text(text), text);
            assert!(!has_hidden_part("", &text.into()), "{text}");
        }
    }
}
