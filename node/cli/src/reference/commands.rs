//! The pages about commands, written from their help. A verb or a flag that many commands share is described once.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use clap::Command;

use super::NOTE;
use crate::help::{self, examples};

/// Width of the help texts in columns. It does not depend on the terminal.
const WIDTH: usize = 100;

/// A verb or a flag is shared if this many commands have the same. With fewer, a link saves too little reading.
const MANY: usize = 4;

/// What clap puts before each line of the description of a flag.
const INDENT: &str = "          ";

const VERBS_PAGE: &str = "shared-verbs.md";
const FLAGS_PAGE: &str = "shared-flags.md";

/// The list of commands, a page for each, and the pages of what they share, by their paths.
pub fn pages() -> Vec<(String, String)> {
    let mut root = help::command(Some(WIDTH));
    root.build();
    let mut commands = Vec::new();
    for command in help::commands_below(&root) {
        commands.push(Help::of(command));
    }
    let verbs = share_verbs(&mut commands);
    let flags = shared_flags(&commands, &verbs);

    let mut index = format!(
        "# Commands\n\n{NOTE}\nA flag with `[env: NAME]` can also be set in the environment.\n\n\
         - [Shared verbs](commands/{VERBS_PAGE})\n- [Shared flags](commands/{FLAGS_PAGE})\n"
    );
    let mut pages = vec![
        (format!("commands/{VERBS_PAGE}"), verbs_page(&verbs, &flags)),
        (format!("commands/{FLAGS_PAGE}"), flags_page(&flags)),
    ];
    for command in &commands {
        let name = command.last_word();
        let _ = writeln!(index, "- [`muster {name}`](commands/{name}.md)");
        let mut page = format!(
            "# Command `{name}`\n\n{NOTE}\n[Commands](../commands.md#muster) has the flags that all commands take.\n"
        );
        for section in command.sections() {
            section.write(&mut page, &flags);
        }
        pages.push((format!("commands/{name}.md"), page));
    }
    let help = long_help(&root);
    let _ = write!(index, "\n## `muster`\n\n```text\n{help}\n```\n");
    pages.push(("commands.md".to_owned(), index));
    pages
}

fn verbs_page(verbs: &BTreeMap<String, Help>, flags: &BTreeMap<String, String>) -> String {
    let mut page = format!(
        "# Shared verbs\n\n{NOTE}\nThese verbs work in the same way for most kinds of [objects](../objects.md). \
         Replace `KINDS` with the command of a kind, as in `muster subnets list`. \
         The page of each [command](../commands.md) says which verbs it has.\n"
    );
    for verb in verbs.values() {
        verb.write(&mut page, flags);
    }
    page
}

fn flags_page(flags: &BTreeMap<String, String>) -> String {
    let mut page = format!(
        "# Shared flags\n\n{NOTE}\nMany [commands](../commands.md) take these flags, and link to them here. \
         If a command gives one of these flags another meaning, its own page describes the flag.\n"
    );
    for (name, flag) in flags {
        let _ = write!(page, "\n## `{name}`\n\n```text\n{flag}\n```\n");
    }
    page
}

/// Marks the verbs that many commands share, and returns them by their names.
fn share_verbs(commands: &mut [Help]) -> BTreeMap<String, Help> {
    let mut all = Vec::new();
    for verb in commands.iter().flat_map(|command| &command.below) {
        if let Some(general) = verb.for_all_kinds() {
            all.push((general.name.clone(), general));
        }
    }
    let shared = most_common(all);
    for verb in commands.iter_mut().flat_map(|command| &mut command.below) {
        if let Some(general) = verb.for_all_kinds() {
            verb.is_shared = shared.get(&general.name) == Some(&general);
        }
    }
    shared
}

/// The descriptions of the flags that many commands share, by their long names.
fn shared_flags(commands: &[Help], verbs: &BTreeMap<String, Help>) -> BTreeMap<String, String> {
    let mut sections: Vec<&Help> = verbs.values().collect();
    for command in commands {
        sections.extend(command.sections());
    }
    let mut all = Vec::new();
    for section in sections {
        for flag in &section.flags {
            all.push((long_name(flag).to_owned(), flag.clone()));
        }
    }
    most_common(all)
}

/// The most common value of each name, if it occurs [`MANY`] times or more.
fn most_common<T: Ord>(all: Vec<(String, T)>) -> BTreeMap<String, T> {
    let mut counts: BTreeMap<(String, T), usize> = BTreeMap::new();
    for pair in all {
        *counts.entry(pair).or_default() += 1;
    }
    let mut counts: Vec<((String, T), usize)> = counts.into_iter().collect();
    counts.sort_by_key(|(_, count)| *count);
    let mut common = BTreeMap::new();
    for ((name, value), count) in counts {
        if count >= MANY {
            common.insert(name, value);
        }
    }
    common
}

/// `--label`, for the description that begins with `-l, --label <LABEL>`.
fn long_name(flag: &str) -> &str {
    let mut words = flag.split([' ', '\n', '[', '=', '.']);
    words.find(|word| word.starts_with("--")).unwrap_or(flag)
}

/// What `--help` prints. The flags that all commands take are shown only with the top command.
fn long_help(command: &Command) -> String {
    // The values of environment variables on this host do not belong in the reference.
    let mut shown = command
        .clone()
        .term_width(WIDTH)
        .mut_args(|argument| argument.hide_env_values(true));
    let help = shown.render_long_help().to_string();
    let ending = format!("{}: (see", crate::CliConnection::HEADING);
    let help = help.lines().take_while(|line| !line.starts_with(&ending));
    let help: Vec<&str> = help.map(str::trim_end).collect();
    help.join("\n").trim().to_owned()
}

/// The help of a command, in parts.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Help {
    /// As in `muster machines list`.
    name: String,
    /// What the command does, its usage, its arguments and its aliases.
    text: String,
    /// The description of each flag but `--help`.
    flags: Vec<String>,
    /// The lines of its examples, without those that a command below it has.
    examples: Vec<String>,
    below: Vec<Help>,
    /// Whether the page of shared verbs describes it.
    is_shared: bool,
}

impl Help {
    fn of(command: &Command) -> Self {
        let name = command.get_bin_name().unwrap_or(command.get_name());
        let mut found = Self {
            name: name.to_owned(),
            ..Self::default()
        };
        for inner in help::commands_below(command) {
            found.below.push(Self::of(inner));
        }
        let whole = long_help(command);
        let mut heading = "";
        for line in whole.lines() {
            match line {
                "Commands:" | "Options:" | "Examples:" => heading = line,
                "Arguments:" => {
                    heading = "";
                    found.add_line(heading, line);
                }
                _ => found.add_line(heading, line),
            }
        }
        for alias in command.get_visible_aliases() {
            let _ = writeln!(found.text, "Alias: {alias}");
        }
        for flag in &mut found.flags {
            let length = flag.trim_end().len();
            flag.truncate(length);
        }
        found.flags.retain(|flag| long_name(flag) != "--help");
        found
    }

    fn add_line(&mut self, heading: &str, line: &str) {
        match heading {
            // Links take the place of this list.
            "Commands:" => {}
            "Options:" => {
                if !line.is_empty() && !line.starts_with(INDENT) {
                    self.flags.push(String::new());
                }
                if let Some(flag) = self.flags.last_mut() {
                    let _ = writeln!(flag, "{line}");
                }
            }
            "Examples:" => {
                let line = line.strip_prefix("  ").unwrap_or(line);
                if !self.is_example_below(line) {
                    self.examples.push(line.to_owned());
                }
            }
            _ => {
                let _ = writeln!(self.text, "{line}");
            }
        }
    }

    fn is_example_below(&self, line: &str) -> bool {
        self.below
            .iter()
            .any(|inner| inner.examples.iter().any(|it| it == line) || inner.is_example_below(line))
    }

    fn last_word(&self) -> &str {
        self.name.rsplit(' ').next().unwrap_or_default()
    }

    /// The help of a verb with `KINDS` in place of its kind. A verb with examples or commands of its own has none.
    fn for_all_kinds(&self) -> Option<Self> {
        if !self.below.is_empty() || examples::ALL.contains(self.name.as_str()) {
            return None;
        }
        let path = format!("KINDS {}", self.last_word());
        let name = format!("muster {path}");
        let lines = examples::of(&path);
        Some(Self {
            text: self.text.replace(self.name.as_str(), &name),
            name,
            flags: self.flags.clone(),
            examples: lines.lines().map(str::to_owned).collect(),
            ..Self::default()
        })
    }

    /// This command and all below it, without the shared verbs.
    fn sections(&self) -> Vec<&Self> {
        let mut sections = vec![self];
        for inner in self.below.iter().filter(|inner| !inner.is_shared) {
            sections.extend(inner.sections());
        }
        sections
    }

    fn link(&self) -> String {
        let word = self.last_word();
        if self.is_shared {
            format!("[`{word}`]({VERBS_PAGE}#muster-kinds-{word})")
        } else {
            format!("[`{word}`](#{})", self.name.replace(' ', "-"))
        }
    }

    fn write(&self, page: &mut String, shared: &BTreeMap<String, String>) {
        let mut own: Vec<&str> = Vec::new();
        let mut links: Vec<String> = Vec::new();
        for flag in &self.flags {
            let name = long_name(flag);
            if shared.get(name) == Some(flag) {
                links.push(format!("[`{name}`]({FLAGS_PAGE}#{name})"));
            } else {
                own.push(flag.as_str());
            }
        }
        let (name, text) = (&self.name, self.text.trim_end());
        let _ = write!(page, "\n## `{name}`\n\n```text\n{text}\n");
        if !own.is_empty() {
            let _ = write!(page, "\nOptions:\n{}\n", own.join("\n\n"));
        }
        page.push_str("```\n");
        if !links.is_empty() {
            let _ = write!(page, "\nShared flags: {}\n", links.join(", "));
        }
        if !self.below.is_empty() {
            let links: Vec<String> = self.below.iter().map(Self::link).collect();
            let _ = write!(page, "\nCommands: {}\n", links.join(", "));
        }
        if !self.examples.is_empty() {
            let _ = write!(page, "\n```sh\n{}\n```\n", self.examples.join("\n"));
        }
    }
}
