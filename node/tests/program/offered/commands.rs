//! The commands, flags and environment variables of the last release. A line of `commands.txt` has
//! words that the program took, then the variable of the last flag, and that flag's default.

use std::ffi::OsStr;

use clap::error::ErrorKind;
use clap::{Arg, Command, CommandFactory as _};
use muster_cli::Cli;

use super::{is_recorded_now, kept, last_release, read};

/// Of these every argument takes one.
const VALUES: &[&str] = &[
    "a",
    "1",
    "10s",
    "10.77.0.1",
    "https://a:1",
    "a=b",
    "52:54:00:00:00:50",
];

#[test]
#[ignore = "slow"]
fn every_command_and_flag_is_there() {
    let now = Cli::command();
    let path = kept("", "commands.txt");
    if is_recorded_now(last_release()) {
        assert_eq!(now.get_version(), Some(last_release()), "use its checkout");
        let mut lines = Vec::new();
        record(&now, "muster", &mut lines);
        std::fs::write(&path, lines.join("\n") + "\n").unwrap();
    }
    let known = read(&path);
    let lacking = known.lines().filter(|line| {
        let words = line.split('\t').next().unwrap_or_default();
        !takes(words) || told(&now, words) != **line
    });
    let lacking: Vec<&str> = lacking.collect();
    assert!(
        lacking.is_empty(),
        "the last release took these:\n{}",
        lacking.join("\n")
    );
}

/// Whether the program reads these words, whatever else it may need.
fn takes(words: &str) -> bool {
    let read = Cli::command().try_get_matches_from(words.split(' ').chain(["--help"]));
    read.is_err_and(|error| error.kind() == ErrorKind::DisplayHelp)
}

/// The words, and what else is known of the flag at their end.
fn told(root: &Command, words: &str) -> String {
    let mut command = root;
    let mut flag = None;
    for word in words.split(' ').skip(1) {
        let name = word.split('=').next().unwrap_or_default();
        command = command.find_subcommand(name).unwrap_or(command);
        let all = command.get_arguments().chain(root.get_arguments());
        flag = all
            .into_iter()
            .find(|flag| names(flag).any(|own| own == name));
    }
    let text = |value: Option<&OsStr>| {
        value.map_or(String::new(), |value| value.to_string_lossy().into_owned())
    };
    let variable = text(flag.and_then(Arg::get_env));
    let default = text(
        flag.and_then(|flag| flag.get_default_values().first())
            .map(|value| value.as_ref()),
    );
    format!("{words}\t{variable}\t{default}")
}

fn names(flag: &Arg) -> impl Iterator<Item = String> {
    let long = flag.get_long().map(|name| format!("--{name}"));
    let short = flag.get_short().map(|letter| format!("-{letter}"));
    long.into_iter().chain(short)
}

fn record(command: &Command, path: &str, known: &mut Vec<String>) {
    let shown = |flag: &&Arg| !flag.is_hide_set() && (path == "muster" || !flag.is_global_set());
    let mut plain = path.to_owned();
    for _ in command.get_positionals() {
        let longer = VALUES.iter().map(|value| format!("{plain} {value}"));
        plain = longer
            .into_iter()
            .find(|words| takes(words))
            .unwrap_or(plain);
    }
    known.push(told(&Cli::command(), &plain));
    for flag in command.get_arguments().filter(shown) {
        for name in names(flag) {
            let choices = flag.get_possible_values();
            let choices = choices
                .iter()
                .map(|choice| format!("{plain} {name}={}", choice.get_name()));
            let choices: Vec<String> = choices.filter(|words| takes(words)).collect();
            let any = VALUES.iter().map(|value| format!("{plain} {name}={value}"));
            let any = any
                .chain([format!("{plain} {name}")])
                .find(|words| takes(words));
            let all = if choices.is_empty() {
                any.into_iter().collect()
            } else {
                choices
            };
            known.extend(all.iter().map(|words| told(&Cli::command(), words)));
        }
    }
    let inner = command
        .get_subcommands()
        .filter(|inner| !inner.is_hide_set());
    for inner in inner.filter(|inner| inner.get_name() != "help") {
        record(inner, &format!("{path} {}", inner.get_name()), known);
    }
}
