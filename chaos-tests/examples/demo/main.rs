//! `make demo`: three nodes provision machines, lose their leader in the middle, and go on.
//!
//! The nodes are real `muster` processes in network namespaces, and all times are measured. The machines are
//! [`emulated`] or [`simulated`]; `chaos-tests/scripts/demo-form.sh` says which of the two a host can run.

mod emulated;
mod install;
mod keep;
mod simulated;
mod story;
mod user_namespace;

use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Context, Result};
use clap::{Parser, ValueEnum};
use muster_chaos::lab;
use muster_chaos::lab::cluster::LabCluster;
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::geteuid;

use keep::Keeper;
use story::{Story, show_status};

/// What the machines of the demo are.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Form {
    /// Virtual machines in QEMU. Needs root and Debian.
    Emulated,
    /// Programs that send what firmware sends.
    Simulated,
}

#[derive(Parser)]
struct Arguments {
    form: Form,
    /// Leave the nodes running.
    #[arg(long)]
    keep: bool,
    /// Be the process that keeps them running.
    #[arg(long, hide = true)]
    keeper: bool,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let done = match arguments.keep && !arguments.keeper {
        true => keep::start(),
        false => run_demo(&arguments),
    };
    done.unwrap_or_else(|error| {
        eprintln!("\nThe demo failed: {error:?}");
        eprintln!("(MUSTER_KEEP=1 keeps the nodes' directories and logs.)");
        ExitCode::FAILURE
    })
}

/// Runs the demo. The keeper goes on until it gets a signal.
fn run_demo(arguments: &Arguments) -> Result<ExitCode> {
    let Arguments {
        form,
        keeper: is_keeper,
        ..
    } = *arguments;
    let keeper = is_keeper.then(Keeper::new).transpose()?;
    let is_root = geteuid().is_root();
    if !is_root {
        user_namespace::enter()?;
    }
    when_interrupted(move || {
        lab::sweep(|pid| pid == std::process::id());
        if is_keeper {
            keep::remove();
        }
        std::process::exit(130);
    });

    let mut story = Story::begin();
    story.chapter("Three nodes");
    let began = Instant::now();
    let cluster = LabCluster::found(3)?;
    story.measure(
        "three nodes: founded, joined, voters, serving",
        began.elapsed(),
    );
    show_status(&story, &cluster)?;
    let outcome = match form {
        Form::Emulated => emulated::provision(&mut story, &cluster),
        Form::Simulated => simulated::provision(&mut story, &cluster),
    };
    outcome.with_context(|| cluster.logs())?;
    story.sum_up();
    say_form(form, is_root);
    if let Some(keeper) = keeper {
        keeper.keep(&cluster, form)?;
    }
    drop(cluster);
    println!("\nThe demo went through; everything it made is removed.");
    Ok(ExitCode::SUCCESS)
}

fn say_form(form: Form, is_root: bool) {
    let machines = match form {
        Form::Emulated => "virtual machines in QEMU",
        Form::Simulated => "simulated machines",
    };
    let place = match is_root {
        true => "as root, in network namespaces",
        false => "without root, in a user namespace",
    };
    println!("\nThis demo ran {place}, with three real nodes and {machines}.");
}

/// Calls `f` on Ctrl-C, SIGTERM and when the terminal is closed, which would end the program without dropping
/// anything.
fn when_interrupted(f: impl FnOnce() + Send + 'static) {
    let signals = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP]);
    // Blocked before any thread is made, so that only the one below takes them.
    if signals.thread_block().is_err() {
        return;
    }
    std::thread::spawn(move || {
        let _ = signals.wait();
        f();
    });
}
