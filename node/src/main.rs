//! The `muster` program.

use std::process::ExitCode;

use muster_node::cli::{self, Cli, Command};
use muster_node::serve;

/// A write makes many small allocations that other threads free. With the C library's allocator, a busy leader spends a
/// fifth of its time on them.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // One provider for TLS in the whole program; an error means that it is installed already.
    let _ = muster_raft::crypto().install_default();
    let arguments = Cli::read();
    let code = match arguments.command {
        Command::Serve(options) => serve::main(&arguments.connection.data_dir, &options),
        command => cli::main(arguments.connection, command),
    };
    ExitCode::from(code)
}
