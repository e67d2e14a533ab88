//! Types the commands of a page of the manual, and checks that each prints what the page shows. Numbers may differ, and `…`
//! stands for any text.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::{self, LabHost, node, wait_until};

use crate::TIMEOUT;

/// The commands of a page, each with its output.
pub fn steps(page: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    let blocks = page
        .split("```console")
        .skip(1)
        .filter_map(|rest| rest.split("```").next());
    let steps = blocks.flat_map(|block| block.split("\n$ ").skip(1));
    steps.map(|step| step.split_once('\n').unwrap_or((step, "")))
}

/// A shell of root on the node's host, whose home is the folder of the lab.
fn shell(host: &LabHost, script: &str) -> Result<Command> {
    let home = host.lab().dir();
    let binary = node::binary()?;
    let programs = binary
        .parent()
        .context("the binary has no folder")?
        .display();
    let mut shell = host.command("sh");
    node::clean(&mut shell)
        .current_dir(home)
        .args(["-ec", script]);
    shell.env("PATH", format!("{programs}:{}", std::env::var("PATH")?));
    shell.env("HOME", home).env("NO_COLOR", "1");
    shell
        .env("MUSTER_DATA_DIR", home.join("data"))
        .env("MUSTER_NODE_NAME", "n1");
    Ok(shell)
}

pub fn serve(host: &LabHost, (command, expected): (&str, &str)) -> Result<Daemon> {
    let path = host.lab().dir().join("serve.log");
    let log = File::create(&path)?;
    let node = Daemon::start(
        shell(host, &format!("exec {command}"))?
            .stdout(log.try_clone()?)
            .stderr(log),
    )?;
    let started = wait_until("the node to start", TIMEOUT, || {
        Ok(check_output(&fs::read_to_string(&path)?, expected).ok())
    });
    println!("$ {command}\n{}", fs::read_to_string(&path)?);
    started.map(|()| node)
}

pub fn on_terminal(host: &LabHost, command: &str) -> Result<String> {
    lab::run(&mut typed(host, command)?)
}

/// A command on a terminal, whose questions are answered with Enter.
pub fn typed(host: &LabHost, command: &str) -> Result<Command> {
    let enter = if command.starts_with("muster init") {
        r"\n\n\n\n\n"
    } else {
        ""
    };
    let script = format!(
        r#"printf '{enter}' | timeout 3600 script --quiet --return --command "$TYPED" /dev/null"#
    );
    let mut shell = shell(host, &script)?;
    shell.env("TYPED", command);
    Ok(shell)
}

/// Checks that the output has the expected lines, in their order.
pub fn check_output(output: &str, expected: &str) -> Result<()> {
    let whole = comparable(output);
    let mut rest = whole.as_str();
    for part in expected.split(['\n', '…']) {
        let found = rest.split_once(&comparable(part));
        rest = found
            .with_context(|| format!("no {part:?} in:\n{output}"))?
            .1;
    }
    Ok(())
}

/// A text with single spaces, and without the digits of times and counts. Addresses stay.
fn comparable(text: &str) -> String {
    let words = text.split_whitespace().map(|word| {
        if word.contains("10.77.") || word.contains("192.168.") {
            word.to_owned()
        } else {
            word.replace(|letter: char| letter.is_ascii_digit(), "")
        }
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Runs `muster media add image` with this file. The build needs Debian's mirror, so it runs outside the lab's network, and
/// reaches the node by its socket.
pub fn add_image(host: &LabHost, flag: &str, file: &Path) -> Result<String> {
    let mut muster = Command::new(node::binary()?);
    node::clean(&mut muster).env("MUSTER_DATA_DIR", host.lab().dir().join("data"));
    lab::run(
        muster
            .args(["media", "add", "image", "--title", "Debian 12", flag])
            .arg(file),
    )
}

/// Runs a command that waits for the install of `web1`, and lets `boot` play the reader at the machine meanwhile.
pub fn install<T>(
    host: &LabHost,
    command: &str,
    boot: impl FnOnce() -> Result<T>,
) -> Result<(String, T)> {
    // For an emulated machine without a screen.
    on_terminal(
        host,
        "muster params set kernel-args no_timer_check && muster params set console ttyS0,115200n8",
    )?;
    let mut waiting = typed(host, command)?;
    let waiting = std::thread::spawn(move || lab::run(&mut waiting));
    on_terminal(host, "muster machines wait web1 --for exists --timeout 2m")?;
    let booted = boot()?;
    Ok((
        waiting.join().ok().context("the command has panicked")??,
        booted,
    ))
}
