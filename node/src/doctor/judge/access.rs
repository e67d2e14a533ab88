//! What lets in too many, or will soon let in too few.

use muster_storage::Timestamp;
use muster_storage::access::ADMIN;
use muster_storage::model::{ObjectKind, Settings};

use super::super::access::Access;
use super::cluster::MANY;
use super::{Finding, Severity, found};

const DAY_SECS: u64 = 86_400;

/// How many days before its end a certificate is reported. Some authorities take weeks.
const CERTIFICATE_DAYS: u64 = 30;

/// How many days before its end a token is reported.
const TOKEN_DAYS: u64 = 14;

/// All findings about settings, certificates, providers and tokens.
pub fn findings(access: &Access) -> Vec<Finding> {
    let mut findings = settings(access);
    findings.extend(ending_certificates(access).take(MANY));
    findings.extend(unused_certificates(access).take(MANY));
    findings.extend(providers(access).take(MANY));
    findings.extend(tokens(access).take(MANY));
    findings
}

fn settings(access: &Access) -> Vec<Finding> {
    let (settings, mut findings) = (&access.settings, Vec::new());
    if settings
        .default_roles
        .iter()
        .flatten()
        .any(|it| it == ADMIN)
    {
        findings.push(found(
            Severity::Warning,
            "roles",
            "`default_roles` in the settings has `admin`",
            "a user that is created with a password and without `roles` is refused, because it would become an administrator",
            "let your scripts give `roles`, then run `muster settings patch cluster -p 'default_roles: []'`",
        ));
    }
    let usual = Settings::PASSWORD_MIN_LENGTH;
    if let Some(length) = settings.password_min_length.filter(|it| *it < usual) {
        findings.push(found(
            Severity::Warning,
            "passwords",
            format!("`password_min_length` in the settings is only {length}"),
            "users can choose passwords that are easy to guess",
            format!("run `muster settings patch cluster -p 'password_min_length: {usual}'`; existing passwords keep working"),
        ));
    }
    findings
}

/// What has a short life is usually renewed by a program when a third of it is left. So only the last quarter counts.
fn ends_soon(now: Timestamp, from: Timestamp, until: Timestamp, days: u64) -> bool {
    until.secs_since(now) <= (days * DAY_SECS).min(until.secs_since(from) / 4)
}

fn ending_certificates(access: &Access) -> impl Iterator<Item = Finding> {
    let ending = access
        .covered
        .iter()
        .filter(|it| ends_soon(access.now, it.from, it.until, CERTIFICATE_DAYS));
    ending.map(|it| {
        let key = &it.certificate;
        let (severity, ends) = match it.until < access.now {
            true => (Severity::Error, "expired"),
            false => (Severity::Warning, "expires"),
        };
        found(
            severity,
            "certificate",
            format!("certificate `{key}` for {} {ends} at {}", it.name, it.until),
            "after that time, clients that trust only the company's CA cannot connect by this name",
            format!(
                "get a new one, then run `muster certificates set {key} --chain FILE --key FILE`"
            ),
        )
        .about(ObjectKind::Certificate.singular(), key)
    })
}

fn unused_certificates(access: &Access) -> impl Iterator<Item = Finding> {
    let is_needed = |key: &String| access.covered.iter().any(|it| it.certificate == *key);
    let unused = access
        .unused_certificates
        .iter()
        .filter(move |(key, _)| !is_needed(key));
    unused.map(|(key, why)| {
        found(
            Severity::Warning,
            "certificate",
            format!("certificate `{key}`: {why}"),
            "no client is shown this certificate",
            format!("see `muster certificates get {key}`; delete it if you no longer need it"),
        )
        .about(ObjectKind::Certificate.singular(), key)
    })
}

fn providers(access: &Access) -> impl Iterator<Item = Finding> {
    access.keyless_providers.iter().map(|key| {
        found(
            Severity::Warning,
            "providers",
            format!("no node has fetched the keys of provider `{key}`"),
            "nobody can log in with this provider",
            format!("check `issuer` and `ca` in `muster providers get {key}`, and that a node reaches it; their logs have the cause"),
        )
        .about(ObjectKind::Provider.singular(), key)
    })
}

fn tokens(access: &Access) -> impl Iterator<Item = Finding> {
    let ending = access.service_account_tokens.iter().filter(|it| {
        let (from, until) = (it.created_at.unwrap_or_default(), it.expires_at);
        // A token for one job is meant to end.
        until.secs_since(from) > DAY_SECS && ends_soon(access.now, from, until, TOKEN_DAYS)
    });
    ending.map(|token| {
        let (user, name) = (&token.user, token.name.clone().unwrap_or_else(|| token.id()));
        found(
            Severity::Warning,
            "tokens",
            format!("token `{name}` of service account `{user}` is in use, and expires at {}", token.expires_at),
            "after that time, the program that uses it is refused",
            format!("give the program a new one from `muster tokens create`, then run `muster tokens revoke {}`", token.id()),
        )
        .about(ObjectKind::User.singular(), user)
    })
}
