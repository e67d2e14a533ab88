//! No command about something that does not exist ends as if it was done, and none acts on somebody else by default.

use std::fs;

use clap::{Command, CommandFactory as _};
use muster_cli::Cli;

use crate::process::said;
use crate::site_files::logged_in;

/// Commands whose argument is no name of something that must exist, or that wait until it does.
const OF_NEW_NAMES: [&str; 13] = [
    "add",
    "backup",
    "completion",
    "export",
    "import",
    "labelled",
    "login",
    "restore",
    "set",
    "upload",
    "wait",
    "why",
    "bundle",
];

/// The exit code for something that does not exist.
const NOT_FOUND: i32 = 3;

/// An address without a lease.
const ADDRESS: &str = "192.0.2.9";

/// Commands that need other arguments, or that refuse in another way: the line, the exit code, and a part of the message.
const BY_HAND: [(&str, i32, &str); 15] = [
    ("cluster replace typo typo", 4, "`typo` has not joined"),
    ("context remove typo", 2, "there is no context `typo`"),
    ("context use typo", 2, "there is no context `typo`"),
    ("dhcp compare typo", 2, "cannot read typo"),
    ("exec typo -- true", NOT_FOUND, "typo"),
    ("explain typo", 2, "`typo` is not a kind of object"),
    ("leases at 2h 192.0.2.9", NOT_FOUND, ADDRESS),
    (
        "machines bmc ssh typo --vendor dell --password-file /proc/version",
        NOT_FOUND,
        "typo",
    ),
    ("machines label typo a=b", NOT_FOUND, "typo"),
    ("machines rebuild --holder typo", NOT_FOUND, "typo"),
    ("media mirror typo", 2, "no OS `typo`"),
    ("params unset a --profile typo", NOT_FOUND, "typo"),
    ("run typo a-1", NOT_FOUND, "typo"),
    ("users can typo read machines", NOT_FOUND, "typo"),
    ("zones hand-back typo --to isc", NOT_FOUND, "typo"),
];

/// Further lines, in which a flag names the thing or changes what is done with it.
const WITH_FLAGS: [&str; 4] = [
    "users token typo --revoke",
    "params set a b --machine typo",
    "params set a b --profile typo",
    "params unset a --machine typo",
];

/// Each command with the names that it takes, all mistyped.
fn lines(command: &Command, before: &str, found: &mut Vec<String>) {
    let line = format!("{before} {}", command.get_name());
    for inner in command.get_subcommands() {
        lines(inner, &line, found);
    }
    let names = command.get_positionals().enumerate();
    let names = names.filter(|(at, it)| it.is_required_set() || *at == 0);
    let names = Vec::from_iter(names.map(|(_, it)| match it.get_id().as_str() {
        "kind" => "machines",
        "verb" => "read",
        "thing" => "machines",
        _ if line.contains("leases") => ADDRESS,
        _ => "typo",
    }));
    let start = format!("{} ", line.trim_start());
    let is_by_hand = BY_HAND.iter().any(|(own, ..)| own.starts_with(&start));
    if names.is_empty()
        || is_by_hand
        || command.is_hide_set()
        || OF_NEW_NAMES.contains(&command.get_name())
    {
        return;
    }
    let flags = command
        .get_arguments()
        .filter_map(|it| match it.get_long()? {
            "patch" => Some("--patch {}".to_owned()),
            "yes" if !command.get_arguments().any(|it| it.get_id() == "selector") => {
                Some("--yes".to_owned())
            }
            long => it.is_required_set().then(|| format!("--{long} 1")),
        });
    found.push(format!(
        "{line} {} {}",
        names.join(" "),
        Vec::from_iter(flags).join(" ")
    ));
}

#[test]
fn every_command_with_a_name_refuses_one_that_does_not_exist() {
    let (user, _site) = logged_in();
    let mut all = Vec::new();
    for command in Cli::command().get_subcommands() {
        lines(command, "", &mut all);
    }
    assert!(all.len() > 70, "{all:?}");
    let usual = all.iter().map(|line| {
        let name = if line.contains(ADDRESS) {
            ADDRESS
        } else {
            "typo"
        };
        (line.as_str(), NOT_FOUND, name)
    });
    let mut wrong = Vec::new();
    for (line, code, part) in usual
        .chain(BY_HAND)
        .chain(WITH_FLAGS.map(|line| (line, NOT_FOUND, "typo")))
    {
        let output = user.command(line).output().unwrap();
        let text = said(&output);
        if output.status.code() != Some(code) || !text.contains("muster: ") || !text.contains(part)
        {
            wrong.push(format!("{line}: {}: {text}", output.status));
        }
    }
    assert_eq!(wrong, [""; 0]);
}

#[test]
fn a_second_administrator_sets_the_own_password_and_is_told_of_webhooks() {
    let (user, _site) = logged_in();
    fs::write(user.path("new"), "a long new password").unwrap();
    user.done("users add eve --roles admin --robot");
    user.done("users add ci --roles viewer --robot");
    let token = user.done("users token eve");
    let as_eve = format!(
        "MUSTER_TOKEN={} users passwd --password-file new",
        token.trim()
    );
    user.check(&as_eve, 0, "the password of eve is set");

    let hook = "{kind: webhook, name: cmdb, url: 'https://192.0.2.1/', secret: s, owner: ci}";
    fs::write(user.path("hook.yaml"), hook).unwrap();
    user.done("apply -f hook.yaml");
    user.check(
        r#"users patch ci -p {"disabled":true}"#,
        0,
        "its webhooks send nothing: `cmdb`",
    );
    user.check("users delete ci", 0, "so are its webhooks: cmdb");
}
