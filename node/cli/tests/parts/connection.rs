//! Tests of `connection.rs`.

use clap::{Arg, Command, CommandFactory as _};
use muster_cli::test_support::duration::Timeout;

/// All that an argument is known by.
fn names(argument: &Arg) -> Vec<String> {
    let id = Some(argument.get_id().to_string());
    let long = argument.get_long().map(|it| format!("--{it}"));
    let short = argument.get_short().map(|it| format!("-{it}"));
    [id, long, short].into_iter().flatten().collect()
}

fn check_below(command: &Command, path: &str, global: &[String]) {
    for inner in command.get_subcommands() {
        let path = format!("{path} {}", inner.get_name());
        let is_aware = |it: &&Arg| {
            it.get_help()
                .is_some_and(|help| help.to_string() == Timeout::HELP)
        };
        for name in inner
            .get_arguments()
            .filter(|it| !is_aware(it))
            .flat_map(names)
        {
            assert!(!global.contains(&name), "`{path}` has its own `{name}`");
        }
        check_below(inner, &path, global);
    }
}

/// It would get the default and the variable of the global flag, and that flag would get its value. Only
/// [`Timeout`] copes with that.
#[test]
fn no_command_has_an_argument_with_the_name_of_a_global_flag() {
    let root = muster_cli::Cli::command();
    let global = Vec::from_iter(root.get_arguments().flat_map(names));
    assert!(global.contains(&"--timeout".to_owned()));
    check_below(&root, "muster", &global);
}
