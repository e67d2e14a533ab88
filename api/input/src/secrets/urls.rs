//! Credentials inside a text: in URLs, and Muster's own tokens.

use muster_model::HIDDEN;
use muster_types::bearer;

/// The rest of a URL after one of these is the credential of a chat.
const CHAT_PREFIXES: [&str; 5] = [
    "api.telegram.org/bot",
    "hooks.slack.com/",
    ".webhook.office.com/",
    "discord.com/api/webhooks/",
    "discordapp.com/api/webhooks/",
];

/// How the names of query parameters end that have a credential. Workflows of Microsoft Teams use `sig`.
const SECRET_PARAMETERS: [&str; 9] = [
    "token",
    "secret",
    "password",
    "passwd",
    "pwd",
    "sig",
    "signature",
    "apikey",
    "api_key",
];

/// The same for parameters that have a credential only if their value is long.
const AMBIGUOUS_PARAMETERS: [&str; 3] = ["key", "code", "auth"];

/// Follows the scheme in JSON and in the expressions of `sed`.
const ESCAPED_SCHEME_END: &str = r":\/\/";

/// How the expressions of templates and scripts begin.
const EXPRESSIONS: [&str; 3] = ["{{", "{%", "${"];

/// From this length on, such a value, or a user without a password, counts as a token.
const TOKEN_LENGTH_MIN: usize = 20;

/// What kind of text a URL stands in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Syntax {
    /// A value. A password in it may begin with `$`.
    Plain,
    /// A script or a template, in which `$name` is a variable.
    Code,
    /// A URL without its scheme, as proxies are often written.
    BareUrl,
}

/// A text without Muster's tokens, and without the credentials in its URLs.
pub fn masked(text: &str, syntax: Syntax) -> String {
    if syntax == Syntax::BareUrl {
        return bearer::masked(masked_url(text, Syntax::Plain));
    }
    let plain = masked_urls(text, "://", syntax, masked_url);
    bearer::masked(masked_urls(
        &plain,
        ESCAPED_SCHEME_END,
        syntax,
        masked_escaped_url,
    ))
}

/// The URLs in a text, without their schemes.
pub fn urls_in(text: &str) -> impl Iterator<Item = &str> {
    let starts = ["://", ESCAPED_SCHEME_END]
        .into_iter()
        .flat_map(|scheme_end| text.split(scheme_end).skip(1));
    starts.map(|rest| split_url(rest).0)
}

fn masked_urls(
    text: &str,
    scheme_end: &str,
    syntax: Syntax,
    mask: fn(&str, Syntax) -> String,
) -> String {
    let mut pieces = text.split(scheme_end);
    let mut shown = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (url, rest) = split_url(piece);
        // A shell expands nothing in single quotes.
        let is_quoted = shown
            .trim_end_matches(char::is_alphanumeric)
            .ends_with('\'');
        let syntax = if is_quoted && url.contains('$') {
            Syntax::Plain
        } else {
            syntax
        };
        shown.extend([scheme_end, &mask(url, syntax), rest]);
    }
    shown
}

fn masked_escaped_url(url: &str, syntax: Syntax) -> String {
    let plain = url.replace(r"\/", "/");
    match masked_url(&plain, syntax) {
        shown if shown == plain => url.to_owned(),
        shown => shown.replace('/', r"\/"),
    }
}

/// Splits the text after a `://` where the URL ends.
fn split_url(text: &str) -> (&str, &str) {
    let (word, _) = split_before(text, |sign| {
        sign.is_whitespace() || matches!(sign, '"' | '`')
    });
    // A password may have an apostrophe.
    let is_userinfo =
        |before: &&str| before.contains(':') && !before.contains('/') && !before.contains("'$");
    let userinfo = word
        .split_once('@')
        .map(|(before, _)| before)
        .filter(is_userinfo);
    let mut quotes = word.match_indices('\'').map(|(at, _)| at);
    let end = quotes.find(|at| *at >= userinfo.map_or(0, str::len));
    text.split_at(end.unwrap_or(word.len()))
}

fn split_before(text: &str, is_end: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(is_end).unwrap_or(text.len()))
}

/// Splits the URL of a chat before its credential.
pub fn split_chat_url(url: &str) -> Option<(&str, &str)> {
    let end = |prefix: &&str| Some(url.find(prefix)? + prefix.len());
    url.split_at_checked(CHAT_PREFIXES.iter().find_map(end)?)
}

/// Whether a URL names only a server. Anything after that may be a key, as in the hooks of Home Assistant and IFTTT.
pub fn is_only_server(url: &str) -> bool {
    url.split_once("://")
        .is_some_and(|(_, rest)| !rest.trim_end_matches('/').contains(['/', '\\', '?', '#']))
}

/// `url` has no scheme.
fn masked_url(url: &str, syntax: Syntax) -> String {
    let url = masked_properties(url, syntax);
    let (authority, rest) = split_authority(&url, syntax);
    let mut shown = match authority.rsplit_once('@') {
        Some((userinfo, host)) => format!("{}@{host}", masked_userinfo(userinfo, syntax)),
        None => authority.to_owned(),
    };
    for part in rest.split_inclusive(['?', '&']) {
        let (pair, separator) = split_before(part, |sign| matches!(sign, '?' | '&'));
        match pair.split_once('=') {
            Some((name, value)) if is_secret_parameter(name, value) => {
                shown.extend([name, "=", &masked_value(value, syntax), separator]);
            }
            _ => shown.push_str(part),
        }
    }
    match split_chat_url(&shown) {
        Some((public, credential)) => format!("{public}{}", masked_value(credential, syntax)),
        None => shown,
    }
}

/// Hides the secrets among the `;name=value` that JDBC puts after the host.
fn masked_properties(url: &str, syntax: Syntax) -> String {
    let is_name = |name: &str| name.chars().all(char::is_alphanumeric);
    let masked = |part: &str| match part.split_once('=') {
        Some((name, value)) if is_name(name) && is_secret_parameter(name, value) => {
            format!("{name}={}", masked_value(value, syntax))
        }
        _ => part.to_owned(),
    };
    Vec::from_iter(url.split(';').map(masked)).join(";")
}

/// Splits a URL without its scheme before its path. People do not escape a `/` or `#` in a password, so what follows the
/// colon is one if it is no port, and an `@` comes later.
fn split_authority(url: &str, syntax: Syntax) -> (&str, &str) {
    let ends_authority = |sign| matches!(sign, '/' | '?' | '#');
    let (authority, rest) = split_before(url, ends_authority);
    let after_colon = authority.split_once(':').map(|(_, after)| after);
    let is_password = !authority.contains(['@', ']'])
        && after_colon.is_some_and(|text| is_literal(text, syntax) && text.parse::<u16>().is_err());
    match rest.split_once('@') {
        Some((_, after)) if is_password => {
            let (_, path) = split_before(after, ends_authority);
            url.split_at(url.len() - path.len())
        }
        _ => (authority, rest),
    }
}

/// Hides a value up to its first expression. A `;` or `|` may be a part of a token, so it does not end the value.
fn masked_value(text: &str, syntax: Syntax) -> String {
    let starts = EXPRESSIONS.iter().filter_map(|start| text.find(start));
    let mut segments = text.match_indices('/').map(|(at, _)| at + 1);
    let variable = segments.find(|at| {
        syntax == Syntax::Code
            && text
                .get(*at..)
                .is_some_and(|rest| !rest.is_empty() && begins_with_variable(rest))
    });
    let expression = starts.chain(variable).min();
    let (literal, rest) = text.split_at(expression.unwrap_or(text.len()));
    let is_only_prefix = expression.is_some() && literal.ends_with('/');
    if is_literal(literal, syntax) && !is_only_prefix {
        format!("{HIDDEN}{rest}")
    } else {
        masked_default(text, syntax)
    }
}

/// Hides the value in a shell's `${NAME:-value}` or `${NAME:=value}`.
fn masked_default(text: &str, syntax: Syntax) -> String {
    let (expansion, rest) = split_before(text, |sign| sign == '}');
    let (name, _) = split_before(expansion, |sign| {
        matches!(sign, '-' | '=' | '?' | '+' | '#' | '%' | '/')
    });
    match expansion.split_at_checked(name.len() + 1) {
        Some((head, value))
            if head.starts_with("${")
                && head.ends_with(['-', '='])
                && is_literal(value, syntax) =>
        {
            format!("{head}{HIDDEN}{rest}")
        }
        _ => text.to_owned(),
    }
}

/// Splits it into user and password. The user may be `${NAME:-value}`.
fn split_userinfo(userinfo: &str) -> Option<(&str, &str)> {
    let expansion_end = userinfo.find('}').filter(|_| userinfo.starts_with("${"));
    let (_, password) = userinfo
        .get(expansion_end.unwrap_or(0)..)?
        .split_once(':')?;
    Some((
        userinfo.strip_suffix(password)?.strip_suffix(':')?,
        password,
    ))
}

fn masked_userinfo(userinfo: &str, syntax: Syntax) -> String {
    let is_token = |user: &str| user.len() >= TOKEN_LENGTH_MIN && is_literal(user, syntax);
    match split_userinfo(userinfo) {
        // Some servers take a token as the user, with any password.
        Some((user, _)) if is_token(user) => HIDDEN.to_owned(),
        Some((user, password)) if is_literal(password, syntax) => format!("{user}:{HIDDEN}"),
        Some((user, password)) => format!("{user}:{}", masked_default(password, syntax)),
        None if is_token(userinfo) => HIDDEN.to_owned(),
        None => userinfo.to_owned(),
    }
}

fn is_secret_parameter(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let ends_with = |endings: &[&str]| endings.iter().any(|ending| name.ends_with(ending));
    let is_long = value.len() >= TOKEN_LENGTH_MIN;
    name == "pass" || ends_with(&SECRET_PARAMETERS) || is_long && ends_with(&AMBIGUOUS_PARAMETERS)
}

/// Whether a text is a value, and not an expression of a template or a variable of a script.
fn is_literal(text: &str, syntax: Syntax) -> bool {
    if syntax == Syntax::Code && begins_with_variable(text) {
        return false;
    }
    // Elsewhere only a name in capitals is taken for a variable.
    let is_variable = text.strip_prefix('$').is_some_and(|name| {
        name.starts_with('(') || !name.contains(|sign: char| sign.is_ascii_lowercase())
    });
    !text.is_empty() && !is_variable && !EXPRESSIONS.iter().any(|start| text.contains(start))
}

/// As shells, batch files, `printf` and Python's strings write one. A here-document has a backslash before the `$`.
fn begins_with_variable(text: &str) -> bool {
    let text = text.trim_start_matches('\\');
    let is_batch = text.starts_with('%') && text.ends_with('%');
    text.starts_with(['$', '{']) || matches!(text, "" | "%s") || is_batch
}
