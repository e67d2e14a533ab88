//! The provider for OpenTofu and Terraform. They start the program without arguments, and call it by gRPC.
//!
//! It logs nothing, because what it prints goes to their logs and its values may be secrets.

mod change;
mod instance;
mod object;
mod protocol;
mod provider;
mod schema;
mod server;
mod site;
mod value;

use std::error::Error;
use std::process::ExitCode;

use provider::Provider;
pub use site::{Connect, Login, PATIENCE};

/// Whether OpenTofu or Terraform has started this process as a provider.
pub fn is_started() -> bool {
    std::env::var_os("TF_PLUGIN_MAGIC_COOKIE").is_some() && std::env::args_os().len() == 1
}

/// Serves the program that has started this process, until it has finished.
pub fn main(connect: Connect) -> ExitCode {
    match run(connect) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("muster: cannot start the provider: {error}");
            ExitCode::FAILURE
        }
    }
}

/// All calls wait for the cluster, so one thread is enough.
fn run(connect: Connect) -> Result<(), Box<dyn Error>> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let tasks = tokio::task::LocalSet::new();
    tasks.block_on(&runtime, server::serve(Provider::new(connect)))
}
