//! The commands of the tutorial take a machine from nothing to `ssh`, beside a router that runs dnsmasq. Each must print
//! what the page shows. Numbers may differ, and `…` stands for any text.

use std::fs::{self, File};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{self, Host, Lab, node, payload, wait_until};

use crate::TIMEOUT;

const PAGE: &str = include_str!("../../../../docs/start/tutorial.md");

const MAC: &str = "52:54:00:00:00:51";

/// The address that the router gives to the machine.
const ADDRESS: &str = "10.77.0.142";

/// How long an emulated machine may take for one boot on a busy host.
const BOOT: Duration = Duration::from_secs(900);

/// `ssh` would read the files of the real user, and ask about the host key.
const SSH: &str = "ssh -q -F none -i ~/.ssh/id_ed25519 -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=known";

#[test]
#[ignore = "needs the lab"]
fn a_machine_is_installed_beside_a_router_and_reached_by_ssh() -> Result<()> {
    let lab = Lab::new()?;
    let _router = Daemon::router(&lab, &[&format!("--dhcp-host={MAC},{ADDRESS}")])?;
    let host = lab.host("n1", Some([10, 77, 0, 11].into()))?;
    fs::create_dir(lab.dir().join(".ssh"))?;
    let mut steps = steps();
    let _node = serve(&host, steps.next().context("the page has no commands")?)?;
    let mut machine = None;
    for (command, expected) in steps {
        let output = match command.strip_prefix("ssh ") {
            Some(rest) => on_terminal(&host, &format!("{SSH} {rest}"))?,
            None if command == "muster media add image" => add_small_image(&host, command)?,
            None if command.ends_with("--wait") => {
                let (output, booted) = install(&host, command)?;
                machine = Some(booted);
                output
            }
            None => on_terminal(&host, command)?,
        };
        println!("$ {command}\n{output}");
        check_output(&output, expected)?;
    }
    ensure!(machine.is_some(), "the page installs no machine");
    check_output(
        &on_terminal(&host, "muster ansible-inventory --host web1")?,
        ADDRESS,
    )?;
    Ok(())
}

/// The commands of the page, each with its output.
fn steps() -> impl Iterator<Item = (&'static str, &'static str)> {
    let blocks = PAGE
        .split("```console")
        .skip(1)
        .filter_map(|rest| rest.split("```").next());
    let steps = blocks.flat_map(|block| block.split("\n$ ").skip(1));
    steps.map(|step| step.split_once('\n').unwrap_or((step, "")))
}

/// A shell of root on the node's host, whose home is the folder of the lab.
fn shell(host: &Host, script: &str) -> Result<Command> {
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

fn serve(host: &Host, (command, expected): (&str, &str)) -> Result<Daemon> {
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

fn on_terminal(host: &Host, command: &str) -> Result<String> {
    lab::run(&mut typed(host, command)?)
}

/// A command on a terminal, whose questions are answered with Enter.
fn typed(host: &Host, command: &str) -> Result<Command> {
    let enter = if command == "muster init" {
        r"\n\n\n\n\n"
    } else {
        ""
    };
    let script = format!(
        r#"printf '{enter}' | timeout 1200 script --quiet --return --command "$TYPED" /dev/null"#
    );
    let mut shell = shell(host, &script)?;
    shell.env("TYPED", command);
    Ok(shell)
}

/// The build needs Debian's mirror, so it runs outside the lab's network, and reaches the node by its socket.
fn add_small_image(host: &Host, command: &str) -> Result<String> {
    let mut muster = Command::new(node::binary()?);
    node::clean(&mut muster).env("MUSTER_DATA_DIR", host.lab().dir().join("data"));
    lab::run(
        muster
            .args(command.split(' ').skip(1))
            .arg("--disk")
            .arg(payload::small_image()?),
    )
}

/// Runs the command that waits for the install, and boots the machine meanwhile.
fn install(host: &Host, command: &str) -> Result<(String, Machine)> {
    // For an emulated machine without a screen.
    on_terminal(
        host,
        "muster params set kernel-args no_timer_check && muster params set console ttyS0,115200n8",
    )?;
    let mut waiting = typed(host, command)?;
    let waiting = std::thread::spawn(move || lab::run(&mut waiting));
    on_terminal(host, "muster machines wait web1 --for exists --timeout 2m")?;
    let machine = install_and_boot(host)?;
    Ok((
        waiting.join().ok().context("the command has panicked")??,
        machine,
    ))
}

/// What the reader does at the machine. QEMU ends when the installer restarts it.
fn install_and_boot(host: &Host) -> Result<Machine> {
    let disk = host.lab().dir().join("disk");
    File::create(&disk)?.set_len(256 << 20)?;
    let drive = format!("file={},format=raw,if=none,id=disk", disk.display());
    let hardware = [
        "-m",
        "1024",
        "-drive",
        &drive,
        "-device",
        "virtio-blk-pci,drive=disk,bootindex=2",
    ];
    Machine::start(host.lab(), Firmware::Bios, MAC, &hardware)?.wait_off(BOOT)?;
    let mut machine = Machine::start(host.lab(), Firmware::Bios, MAC, &hardware)?;
    machine.wait_for("MUSTER-SSH", BOOT)?;
    Ok(machine)
}

/// Checks that the output has the expected lines, in their order.
fn check_output(output: &str, expected: &str) -> Result<()> {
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
        if word.contains("10.77.") {
            word.to_owned()
        } else {
            word.replace(|letter: char| letter.is_ascii_digit(), "")
        }
    });
    words.collect::<Vec<_>>().join(" ")
}
