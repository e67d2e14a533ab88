//! What `--help` shows besides the texts of the commands: groups, examples, and the connection flags at the end.
//! The man pages and the reference show the same.

pub mod examples;

use std::fmt::Write as _;

use clap::builder::Styles;
use clap::{Arg, Command, CommandFactory as _};
use muster_model::{HelpGroup, ObjectKind};

use crate::{Cli, CliConnection};

/// The groups in their order, each with the commands that it begins with. Its other kinds of objects follow these.
#[rustfmt::skip]
const FIRST: &[(HelpGroup, &[&str])] = &[
    (HelpGroup::GetStarted, &["serve", "init", "status", "login", "context", "whoami", "explain", "completion"]),
    (HelpGroup::SiteFiles, &["apply", "diff", "export", "sets", "terraform"]),
    (HelpGroup::MoveIn, &["import", "dhcp"]),
    (HelpGroup::AddMachines, &["machines"]),
    (HelpGroup::Install, &["media"]),
    (HelpGroup::Boot, &["bootenvs", "templates", "artifacts", "render", "boot"]),
    (HelpGroup::Jobs, &["exec", "run", "jobs", "tasks", "workflows", "agent", "ansible-inventory"]),
    (HelpGroup::Addresses, &["subnets", "subnets6", "reservations", "leases"]),
    (HelpGroup::Access, &["users", "roles", "tokens"]),
    (HelpGroup::Changes, &["events", "webhooks", "audit", "history", "revert", "undelete"]),
    (HelpGroup::Cluster, &["cluster", "nodes", "settings", "backup", "restore"]),
    (HelpGroup::Faults, &["doctor", "support", "node"]),
];

/// The commands of `muster machines` under their headings.
#[rustfmt::skip]
const OF_MACHINES: &[(&str, &[&str])] = &[
    ("Look", &["list", "describe", "get", "hardware", "interfaces", "storage", "params", "secrets", "passphrases", "known-hosts", "labelled", "watch", "wait"]),
    ("Add and change", &["add", "import", "create", "apply", "edit", "patch", "label", "rename", "enroll"]),
    ("Install and boot", &["install", "cancel", "boot", "timeline", "report", "boots"]),
    ("Use the BMC", &["power", "console", "health", "locate", "bios", "raid", "firmware", "bmc"]),
    ("Find new machines", &["unknown", "discovered", "accept", "ignore", "forget", "marks", "forget-marks"]),
    ("Share in pools", &["pools", "claims", "offer", "withdraw", "claim", "extend", "transfer", "rebuild", "release"]),
    ("Protect and retire", &["lock", "unlock", "maintenance", "retire", "delete", "deleted", "purge-secrets"]),
];

/// The commands that most people need most days, with what they do.
#[rustfmt::skip]
const EVERY_DAY: [(&str, &str); 10] = [
    ("status", "Show the site, and what to do next"),
    ("doctor", "Find out what is wrong"),
    ("apply -f FILE", "Apply a site file"),
    ("media add OS", "Add an OS to install"),
    ("params set NAME VALUE", "Set a param for installs"),
    ("machines list", "List the machines"),
    ("machines describe NAME", "Sum up a machine"),
    ("machines install NAME --bootenv OS --wait", "Install a machine"),
    ("machines power on NAME", "Power it on through its BMC"),
    ("machines console NAME", "Open its serial console"),
];

/// The columns of the short help.
const SHORT_WIDTH: usize = 80;

fn every_day() -> String {
    let width = EVERY_DAY
        .iter()
        .map(|(command, _)| command.len())
        .max()
        .unwrap_or(0);
    let lines = EVERY_DAY.map(|(command, about)| format!("  {command:width$}  {about}\n"));
    format!("{}\n{}", heading("Every day"), lines.concat())
}

/// The command line with the help of `muster -h`, which fits on one screen: it only names the other commands.
pub fn short_command() -> Command {
    let groups = groups();
    let indent = groups
        .iter()
        .map(|(title, _)| title.len())
        .max()
        .unwrap_or(0)
        + 3;
    let mut names = String::new();
    for (title, commands) in groups {
        let mut line = format!("{:indent$}", format!("  {title}"));
        for command in commands {
            if line.len() + 1 + command.len() > SHORT_WIDTH {
                let _ = writeln!(
                    names,
                    "{}",
                    std::mem::replace(&mut line, " ".repeat(indent))
                );
            }
            let _ = write!(line, " {command}");
        }
        let _ = writeln!(names, "{line}");
    }
    command(None).help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{}\n{}\n{names}\n\
         `muster --help` describes all commands and flags, and `muster COMMAND -h` one.\n",
        every_day(),
        heading("All commands")
    ))
}

/// The commands by task, under their headings.
pub fn groups() -> Vec<(&'static str, Vec<&'static str>)> {
    let mut groups = Vec::new();
    for (group, first) in FIRST {
        let mut names = first.to_vec();
        for kind in ObjectKind::ALL {
            if kind.help_group() == *group && !first.contains(&kind.plural()) {
                names.push(kind.plural());
            }
        }
        groups.push((group.title(), names));
    }
    groups
}

/// The command line with its whole help. `width` is for text that goes to no terminal.
pub fn command(width: Option<usize>) -> Command {
    let root = Cli::command();
    let globals: Vec<Arg> = root.get_arguments().cloned().collect();
    let names = globals.iter().filter_map(Arg::get_long);
    let names: Vec<String> = names.map(|name| format!("--{name}")).collect();
    let ending = format!(
        "{} (see `muster --help`)\n  {}",
        heading(CliConnection::HEADING),
        names.join(", ")
    );
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{}{}\n{{all-args}}",
        every_day(),
        listing(&root, &groups(), width)
    );
    let root = root
        .help_template(template)
        .override_usage("muster [OPTIONS] <COMMAND>")
        .disable_help_subcommand(false)
        .mut_subcommands(|inner| {
            // The template lists it. Its own copies of the global flags replace those that it would inherit.
            let path = inner.get_name().to_owned();
            with_ending(inner, &path, &ending)
                .hide(true)
                .args(globals.iter().map(|flag| flag.clone().hide(true)))
        })
        .mut_subcommand("machines", |machines| with_groups(machines, width));
    match width {
        Some(width) => root.term_width(width),
        None => root,
    }
}

fn with_groups(machines: Command, width: Option<usize>) -> Command {
    let groups: Vec<_> = OF_MACHINES
        .iter()
        .map(|(title, names)| (*title, names.to_vec()))
        .collect();
    let listing = listing(&machines, &groups, width);
    machines.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{}{{after-help}}",
        listing.trim_end()
    ))
}

/// The visible commands below one, in the order of its help.
pub fn commands_below(command: &Command) -> Vec<&Command> {
    if command.get_name() == "muster" {
        let names = groups().into_iter().flat_map(|(_, names)| names);
        return names.filter_map(|it| command.find_subcommand(it)).collect();
    }
    let all = command.get_subcommands();
    all.filter(|it| !it.is_hide_set() && it.get_name() != "help")
        .collect()
}

fn heading(text: &str) -> String {
    let style = *Styles::default().get_header();
    format!("{style}{text}:{style:#}")
}

/// All commands under their headings. Clap has no headings for commands, so they are put into the list that it writes.
fn listing(root: &Command, groups: &[(&str, Vec<&'static str>)], width: Option<usize>) -> String {
    let names = groups.iter().flat_map(|(_, names)| names);
    let rows = names.filter_map(|&name| {
        Some(Command::new(name).about(root.find_subcommand(name)?.get_about()?.clone()))
    });
    let mut list = Command::new("muster")
        .help_template("{subcommands}")
        .disable_help_subcommand(true)
        .max_term_width(100)
        .subcommands(rows);
    if let Some(width) = width {
        list = list.term_width(width);
    }
    let list = list.render_help();
    let mut text = String::new();
    for (plain, styled) in list
        .to_string()
        .lines()
        .zip(list.ansi().to_string().lines())
    {
        let name = plain.strip_prefix("  ").and_then(|it| it.split(' ').next());
        if let Some((title, _)) = groups.iter().find(|(_, it)| it.first().copied() == name) {
            let _ = write!(text, "\n{}\n", heading(title));
        }
        let _ = writeln!(text, "{styled}");
    }
    text
}

/// Adds the examples and `ending` to a command and all below it. `path` is what is typed after `muster`.
fn with_ending(command: Command, path: &str, ending: &str) -> Command {
    let examples = examples::of(path);
    let lines = examples.lines().map(|line| format!("  {line}\n"));
    let text = match lines.collect::<String>() {
        lines if lines.is_empty() => ending.to_owned(),
        lines => format!("{}\n{lines}\n{ending}", heading("Examples")),
    };
    command.after_help(text).mut_subcommands(|inner| {
        let path = format!("{path} {}", inner.get_name());
        with_ending(inner, &path, ending)
    })
}
