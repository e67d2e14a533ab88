//! The scripts for pxelinux (Syslinux 5 and 6): a configuration with one entry.
//!
//! pxelinux fetches files by TFTP, from the server in their name, `10.77.0.11::/path`, or from the one that it was
//! loaded from. If it cannot get a file it runs ONERROR, which here reads the configuration again from the next node.

use std::fmt::Write as _;

use muster_render::kernel::{KEPT_AFTER, KernelLine, PXELINUX_NAME_MAX};
use muster_render::template::NodeView;
use muster_storage::model::LocalBoot;

use super::{
    File, HOLD_SECS, Heading, Language, RETRY_SECS, Task, about, named, names, plain, waiting,
};

pub(super) fn text(heading: &Heading, task: &Task, nodes: &[NodeView]) -> String {
    let mut config = about(heading);
    match task {
        Task::Identify => hold(&mut config, heading, nodes, &[], RETRY_SECS),
        Task::Local(how) => local(&mut config, heading, *how),
        Task::Hold { lines, wait_secs } => hold(&mut config, heading, nodes, lines, *wait_secs),
        // pxelinux cannot ask for another address: somebody has to restart the machine.
        Task::Readdress { lines } => hold(&mut config, heading, nodes, lines, HOLD_SECS),
        Task::Kernel {
            kernel,
            initrds,
            args,
            ..
        } => {
            // The first node is this one, whose arguments come first.
            let entry = entry(nodes, kernel, initrds, args.first());
            boot(&mut config, heading, nodes, kernel, &entry);
        }
    }
    config
}

fn line(config: &mut String, line: &str) {
    config.push_str(line);
    config.push('\n');
}

fn say(config: &mut String, words: &str) {
    let _ = writeln!(config, "SAY muster: {}", plain(words));
}

fn local(config: &mut String, heading: &Heading, how: LocalBoot) {
    say(config, &format!("{} boots its local disk", named(heading)));
    line(config, "DEFAULT local");
    line(config, "PROMPT 0");
    line(config, "NOESCAPE 1");
    if how == LocalBoot::Sanboot {
        // If there is no chain.c32, the ROM has to boot the disk.
        line(config, "ONERROR firmware");
        line(config, "LABEL local");
        line(config, "COM32 chain.c32");
        line(config, "APPEND hd0");
        line(config, "LABEL firmware");
    } else {
        line(config, "LABEL local");
    }
    // -1 is interrupt 18: the next boot device by the firmware's own list.
    let kind = if how == LocalBoot::Exit { "-1" } else { "0" };
    line(config, &format!("LOCALBOOT {kind}"));
}

fn hold(
    config: &mut String,
    heading: &Heading,
    nodes: &[NodeView],
    lines: &[String],
    wait_secs: u32,
) {
    say(config, &waiting(heading));
    for line in lines {
        say(config, line);
    }
    line(config, "PROMPT 1");
    again(config, heading, nodes, wait_secs);
}

/// Reads the configuration again, from each node in turn, if no key is pressed in time.
fn again(config: &mut String, heading: &Heading, nodes: &[NodeView], wait_secs: u32) {
    // In tenths of a second.
    let _ = writeln!(config, "TIMEOUT {}", u64::from(wait_secs) * 10);
    line(config, "ONTIMEOUT again");
    line(config, "LABEL again");
    // The next node, because this one may be what failed; its configuration names the one after it.
    let node = nodes.get(1).or(nodes.first());
    let server = node.map(|node| node.address.to_string());
    let directory = format!("{}::{}", server.unwrap_or_default(), directory(heading));
    let _ = writeln!(
        config,
        "CONFIG {directory}pxelinux.cfg/{}",
        own_name(heading)
    );
    // The directory from which pxelinux loads itself again.
    let _ = writeln!(config, "APPEND {directory}");
}

/// The directory that the loader came from; empty if the configuration cannot contain it.
fn directory(heading: &Heading) -> &str {
    let directory = heading.directory.as_str();
    let fits = directory.len() < PXELINUX_NAME_MAX / 2
        && directory.bytes().all(|it| it.is_ascii_graphic());
    if fits { directory } else { "" }
}

/// The name under which this configuration is read again.
fn own_name(heading: &Heading) -> String {
    match heading.mac {
        Some(mac) => format!("01-{}", super::dashed(mac)),
        None => "default".to_owned(),
    }
}

fn boot(config: &mut String, heading: &Heading, nodes: &[NodeView], kernel: &File, entry: &str) {
    say(config, &format!("{} boots {}", named(heading), kernel.path));
    line(config, "DEFAULT boot");
    line(config, "PROMPT 0");
    line(config, "NOESCAPE 1");
    line(config, "ONERROR again");
    line(config, "LABEL boot");
    config.push_str(entry);
    again(config, heading, nodes, RETRY_SECS);
}

/// Kernel, initrds and arguments.
fn entry(nodes: &[NodeView], kernel: &File, initrds: &[File], args: Option<&KernelLine>) -> String {
    let name = |file: &File| {
        let server = file.places.server(nodes, 0);
        let name = server.map(|node| names(Language::Pxelinux, node, std::slice::from_ref(file)));
        name.unwrap_or_default().concat()
    };
    let mut entry = format!("KERNEL {}\n", name(kernel));
    let initrds: Vec<String> = initrds.iter().map(name).collect();
    let initrds = initrds.join(",");
    let word = format!("initrd={initrds}");
    let mut words: Vec<&str> = args
        .into_iter()
        .flat_map(KernelLine::words_without_initrds)
        .collect();
    match words.iter().position(|word| *word == KEPT_AFTER) {
        _ if initrds.is_empty() => {}
        // INITRD would add this word at the end.
        Some(end) => words.insert(end, &word),
        None => line(&mut entry, &format!("INITRD {initrds}")),
    }
    let args = words.join(" ");
    if !args.is_empty() {
        let _ = writeln!(entry, "APPEND {args}");
    }
    entry
}
