//! The man pages, one for each command. They are written from the same texts as `--help`.

use std::io;
use std::path::Path;

use clap::{Arg, Command, CommandFactory as _};
use clap_mangen::Man;

use super::Cli;

/// The end of the page of `muster` itself.
const FILES: &str = r".SH FILES
.TP
.I ~/.config/muster/
The contexts of \fBmuster\-login\fR(1). MUSTER_CONFIG_DIR or XDG_CONFIG_HOME choose another directory.
.TP
.I /etc/muster/muster.env
The settings of the node on this host.
.TP
.I /var/lib/muster/
The data of the node on this host.
";

/// The end of all other pages.
const SEE_ALSO: &str = r".SH SEE ALSO
\fBmuster\fR(1) has the options that all commands take.
";

/// Writes the pages into a directory.
pub fn write(dir: &Path) -> io::Result<()> {
    std::fs::create_dir_all(dir)?;
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();
    write_pages(dir, &root, true)
}

fn write_pages(dir: &Path, command: &Command, is_root: bool) -> io::Result<()> {
    let shown = command
        .clone()
        .mut_args(|argument| match argument.is_global_set() && !is_root {
            true => argument.hide(true),
            false => with_variable(argument),
        });
    let title = command.get_display_name().unwrap_or(command.get_name());
    let page = Man::new(shown)
        .title(title.to_uppercase())
        // No date, so that builds can be repeated. Without the quotes the next fields would move up.
        .date("\"\"")
        .source(concat!("Muster ", env!("CARGO_PKG_VERSION")))
        .manual("Muster Manual");
    let mut text = Vec::new();
    page.render(&mut text)?;
    text.extend(if is_root { FILES } else { SEE_ALSO }.bytes());
    std::fs::write(dir.join(page.get_filename()), text)?;
    let mut inner = command
        .get_subcommands()
        .filter(|inner| !inner.is_hide_set());
    inner.try_for_each(|inner| write_pages(dir, inner, false))
}

/// Names the environment variable of a flag in its text.
fn with_variable(argument: Arg) -> Arg {
    let help = argument.get_long_help().or(argument.get_help());
    let (Some(help), Some(variable)) = (help, argument.get_env()) else {
        return argument;
    };
    let help = format!("{help} [env: {}]", variable.display());
    argument.long_help(help)
}
