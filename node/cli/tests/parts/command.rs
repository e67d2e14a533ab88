//! Tests of `command.rs`.

use clap::CommandFactory as _;
use muster_cli::Cli;

#[test]
fn the_command_line_is_sound() {
    Cli::command().debug_assert();
}
