//! Tests of `help/examples.rs`.

use clap::{Command, CommandFactory as _, Parser as _};
use muster_cli::Cli;
use muster_cli::test_support::completion_line::CompletionLine;
use muster_cli::test_support::help::commands_below;
use muster_cli::test_support::help_examples::{ALL, of};

fn leaves(command: &Command, path: &str) -> Vec<String> {
    let below = commands_below(command);
    if below.is_empty() {
        return vec![path.trim().to_owned()];
    }
    let of = |it: &&Command| leaves(it, &format!("{path} {}", it.get_name()));
    below.iter().flat_map(of).collect()
}

#[test]
fn every_command_has_examples_that_the_program_takes() {
    let mut shown = String::new();
    for path in leaves(&Cli::command(), "") {
        let examples = of(&path);
        assert!(!examples.is_empty(), "add `muster {path}` to examples.txt");
        for line in examples.lines().filter(|line| !line.starts_with('#')) {
            let words = CompletionLine::read(&format!("{line} ")).before.into_iter();
            let read = Cli::try_parse_from(words.take_while(|word| word != ">"));
            assert!(read.is_ok(), "{line}: {read:?}");
        }
        shown += &examples;
    }
    for line in ALL.lines().filter(|line| !line.contains("KINDS")) {
        assert!(shown.contains(line), "no help shows `{line}`");
        assert!(line.len() <= 78, "`{line}` is too long for 80 columns");
    }
}
