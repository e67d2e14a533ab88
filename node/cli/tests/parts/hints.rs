//! Tests of `hints.rs`.

use clap::CommandFactory as _;
use muster_cli::test_support::hints::Hints;

#[test]
fn only_flags_of_the_command_that_runs_are_named() {
    let install = "muster machines install m1 --bootenv b";
    for (words, sent, shown) in [
        (
            install,
            "repeat the request with force",
            "repeat the request with --force",
        ),
        (
            install,
            "with force\nor with force; or",
            "with --force\nor with --force; or",
        ),
        (install, "try it with `dry_run`.", "try it with --dry-run."),
        (
            install,
            "add `force=true` or `attempts=5`",
            "add --force or --attempts 5",
        ),
        (
            install,
            "add `reinstall=true` and `give_up=S1,S2`",
            "add --reinstall and --give-up S1,S2",
        ),
        (install, "a machine with bootenv", "a machine with bootenv"),
        (
            install,
            "a param with force in it",
            "a param with force in it",
        ),
        (install, "repeat it with prune", "repeat it with prune"),
        (
            "muster apply -f x",
            "repeat it with prune",
            "repeat it with --prune",
        ),
    ] {
        let command = muster_cli::Cli::command();
        let matches = command.clone().get_matches_from(words.split(' '));
        assert_eq!(Hints::of(&command, &matches).with_flags(sent), shown);
    }
}
