//! The reference pages about commands and objects.

mod objects;

use std::fmt::Write as _;

use clap::Command;

use crate::help;

/// Width of the help texts in columns. It does not depend on the terminal.
const WIDTH: usize = 100;

/// The line below the title of each page.
pub const NOTE: &str =
    "<!-- Written by `muster reference --dir docs/reference`; do not edit. -->\n";

/// The list of commands, and a page for each, by their paths.
pub fn commands() -> Vec<(String, String)> {
    let mut root = help::command(Some(WIDTH));
    root.build();
    let mut index = format!(
        "# Commands\n\n{NOTE}\nA flag with `[env: NAME]` can also be set in the environment.\n\n"
    );
    let mut pages = Vec::new();
    for command in help::commands_below(&root) {
        let name = command.get_name();
        let _ = writeln!(index, "- [`muster {name}`](commands/{name}.md)");
        let mut page = format!(
            "# Command `{name}`\n\n{NOTE}\n[Commands](../commands.md#muster) has the flags that all commands take.\n"
        );
        write_with_subcommands(&mut page, command);
        pages.push((format!("commands/{name}.md"), page));
    }
    write_help(&mut index, &root);
    pages.push(("commands.md".to_owned(), index));
    pages
}

fn write_with_subcommands(text: &mut String, command: &Command) {
    write_help(text, command);
    for inner in help::commands_below(command) {
        write_with_subcommands(text, inner);
    }
}

fn write_help(text: &mut String, found: &Command) {
    // The values of environment variables on this host do not belong in the reference.
    let mut shown = found
        .clone()
        .term_width(WIDTH)
        .mut_args(|argument| argument.hide_env_values(true));
    let name = shown.get_bin_name().unwrap_or(shown.get_name()).to_owned();
    let help = shown.render_long_help().to_string();
    // The flags that all commands take are shown only with the top command.
    let ending = format!("{}: (see", crate::CliConnection::HEADING);
    let help = help.lines().take_while(|line| !line.starts_with(&ending));
    let help: Vec<&str> = help.map(str::trim_end).collect();
    let _ = write!(
        text,
        "\n## `{name}`\n\n```text\n{}\n```\n",
        help.join("\n").trim()
    );
}

/// The page about objects.
pub fn objects() -> String {
    format!(
        "# Objects\n\n{NOTE}\nAn object is an item of the configuration, for example a machine or a subnet. \
         This page lists the kinds of objects and their fields. [Apply site files](../guides/automation/apply.md) \
         says how to write objects into a file, and how to create them in the cluster.\n{}",
        objects::text()
    )
}
