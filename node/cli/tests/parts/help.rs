//! Tests of `help.rs`.

use clap::{Command, CommandFactory as _};
use muster_cli::Cli;
use muster_cli::test_support::connection::CliConnection;
use muster_cli::test_support::help::{command, commands_below, groups};

fn help(words: &str) -> String {
    let read = command(Some(100)).try_get_matches_from(words.split(' '));
    read.unwrap_err().to_string()
}

#[test]
fn every_visible_command_is_in_exactly_one_group() {
    let root = Cli::command();
    let visible = root.get_subcommands().filter(|it| !it.is_hide_set());
    let mut visible: Vec<&str> = visible.map(Command::get_name).collect();
    let mut grouped: Vec<&str> = groups().into_iter().flat_map(|it| it.1).collect();
    visible.sort_unstable();
    grouped.sort_unstable();
    assert_eq!(grouped, visible);

    let text = help("muster --help");
    for (title, names) in groups() {
        let (_, rest) = text.split_once(&format!("\n\n{title}:\n")).expect(title);
        let rows = rest.lines().take_while(|line| !line.is_empty());
        let listed = rows.filter_map(|line| line.get(2..)?.split(' ').next());
        let listed: Vec<&str> = listed.filter(|name| !name.is_empty()).collect();
        assert_eq!(listed, names, "{text}");
    }
}

#[test]
fn the_help_of_machines_has_each_command_once_and_a_few_examples() {
    let (root, text) = (Cli::command(), help("muster machines --help"));
    for command in commands_below(root.find_subcommand("machines").unwrap()) {
        assert_eq!(
            text.matches(&format!("\n  {} ", command.get_name()))
                .count(),
            1,
            "{command}: {text}"
        );
    }
    assert!(text.contains("\nInstall and boot:\n  install "), "{text}");
    assert_eq!(text.matches("\n  muster machines ").count(), 5, "{text}");
}

#[test]
fn own_flags_come_first_then_examples_then_the_connection_flags_once() {
    command(None).debug_assert();
    for words in [
        "muster machines install --help",
        "muster machines install -h",
        "muster help machines install",
    ] {
        let text = help(words);
        let parts = [
            "--dry-run",
            "Examples:",
            CliConnection::HEADING,
            "--endpoint",
        ];
        let places = parts.map(|part| text.find(part).expect(part));
        assert!(places.is_sorted(), "{text}");
        assert_eq!(text.matches("--endpoint").count(), 1, "{text}");
    }
}
