//! The scripts for GRUB 2.
//!
//! GRUB fetches files by TFTP, from the server in their name, `(tftp,10.77.0.11)/path`. For a medium it tries HTTP
//! first, which is faster; a GRUB that has no HTTP fails at once.
//!
//! A failed command does not end a script, so every path through a script ends in `boot`, or in a loop that reads the
//! script again from all nodes. A script that was read by that loop does not start another loop.

use std::fmt::Write as _;
use std::net::{IpAddr, SocketAddr};

use muster_render::kernel::{KernelLine, pinned};
use muster_render::template::NodeView;
use muster_storage::model::LocalBoot;

use super::{
    Build, FOR, File, Heading, Language, NamedFile, RETRY_SECS, Task, about, named, plain, waiting,
};

/// What GRUB replaces with the name of its build.
const BUILD: &str = "${grub_cpu}-${grub_platform}";

/// Where operating systems put their loader on the EFI system partition of a disk, with the name of the
/// processor in it. The fall-back name (UEFI 2.10 §3.5.1.1) comes last.
const EFI_LOADERS: [&str; 12] = [
    "debian/shim$cpu.efi",
    "ubuntu/shim$cpu.efi",
    "redhat/shim$cpu.efi",
    "fedora/shim$cpu.efi",
    "centos/shim$cpu.efi",
    "rocky/shim$cpu.efi",
    "almalinux/shim$cpu.efi",
    "sles/shim.efi",
    "opensuse/shim.efi",
    "debian/grub$cpu.efi",
    "Microsoft/Boot/bootmgfw.efi",
    "BOOT/BOOT$cpu.EFI",
];

pub(super) fn text(heading: &Heading, task: &Task, nodes: &[NodeView]) -> String {
    let mut script = about(heading);
    line(&mut script, "set muster_read=yes");
    match task {
        Task::Identify => again(&mut script, heading, nodes, RETRY_SECS),
        Task::Local(how) => local(&mut script, heading, *how),
        Task::Hold { lines, wait_secs } => {
            say(&mut script, heading, lines);
            line(&mut script, "set muster_held=yes");
            again(&mut script, heading, nodes, *wait_secs);
        }
        Task::Readdress { lines } => {
            say(&mut script, heading, lines);
            // Only some builds of GRUB can use DHCPv6, under different names.
            if !heading.is_ipv6() {
                line(&mut script, "net_dhcp");
            }
            again(&mut script, heading, nodes, RETRY_SECS);
        }
        Task::Kernel {
            kernel,
            initrds,
            named_initrds,
            args,
        } => {
            let mut body = String::new();
            let machine = named(heading);
            let ways: &[Way] = match heading.fitting {
                Some(_) => &[by_http, by_tftp],
                None => &[by_tftp],
            };
            echo(&mut body, &format!("{machine} boots {}", kernel.path));
            boot(
                &mut body,
                (nodes, ways),
                kernel,
                initrds,
                named_initrds,
                args,
            );
            echo(
                &mut body,
                &format!("{machine} could not boot {}", kernel.path),
            );
            match heading.fitting {
                Some(builds) => only_for(&mut script, heading, nodes, builds, &body),
                None => script.push_str(&body),
            }
            again(&mut script, heading, nodes, RETRY_SECS);
        }
    }
    script
}

fn line(script: &mut String, line: &str) {
    script.push_str(line);
    script.push('\n');
}

fn echo(script: &mut String, words: &str) {
    let words = quoted(&format!("muster: {}", plain(words)));
    let _ = writeln!(script, "echo {words}");
}

fn say(script: &mut String, heading: &Heading, lines: &[String]) {
    echo(script, &waiting(heading));
    for line in lines {
        echo(script, line);
    }
}

/// Quoted, so that GRUB takes it as one word.
fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

fn by_tftp(node: &NodeView, path: &str) -> String {
    let server = match node.address {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => format!("[{address}]"),
    };
    format!("(tftp,{server})/{path}")
}

/// Runs `body` in these builds, and makes all others read a script of their own.
fn only_for(
    script: &mut String,
    heading: &Heading,
    nodes: &[NodeView],
    builds: &[Build],
    body: &str,
) {
    // A machine that has waited may run the shim of another distribution, which would refuse the kernel.
    line(
        script,
        "if [ \"$muster_held\" = yes -a \"$shim_lock\" = y ]; then",
    );
    line(
        script,
        "  echo 'muster: the machine restarts to load the shim of its installer image'",
    );
    line(script, "  reboot");
    line(script, "fi");
    let names = builds.iter().flat_map(|it| it.names(Language::Grub));
    let tests: Vec<String> = names.map(|name| format!("\"{BUILD}\" = {name}")).collect();
    let _ = writeln!(script, "if [ {} ]; then", tests.join(" -o "));
    for text in body.lines() {
        let _ = writeln!(script, "    {text}");
    }
    line(script, "else");
    read_again(script, heading, nodes, true);
    line(script, "fi");
}

/// Gives the name by which GRUB fetches a path from a node.
type Way = fn(&NodeView, &str) -> String;

fn by_http(node: &NodeView, path: &str) -> String {
    let server = SocketAddr::new(node.address, node.boot_port);
    format!("(http,{server})/{path}")
}

/// The arguments of `initrd` when it is the turn of the node at `position`.
fn initrd_arguments(
    nodes: &[NodeView],
    position: usize,
    way: Way,
    initrds: &[File],
    named_initrds: &[NamedFile],
) -> String {
    let archives = initrds.iter().filter_map(|file| {
        let node = file.places.server(nodes, position)?;
        Some(way(node, &pinned(&file.path, &file.sha256)))
    });
    let wrapped = named_initrds.iter().filter_map(|file| {
        let node = file.places.server(nodes, position)?;
        Some(format!("newc:{}:{}", file.name, way(node, &file.location)))
    });
    let words: Vec<String> = archives.chain(wrapped).map(|word| quoted(&word)).collect();
    words.join(" ")
}

/// The kernel from the first node that sends it, then the initrds. Once a kernel is loaded, the
/// script does not try another one: that would get no arguments (`linux` of 2.06 frees those of the
/// first too late).
fn boot(
    script: &mut String,
    (nodes, ways): (&[NodeView], &[Way]),
    kernel: &File,
    initrds: &[File],
    named_initrds: &[NamedFile],
    args: &[KernelLine],
) {
    let mut condition = "if";
    let servers = |way| {
        kernel
            .servers(nodes)
            .into_iter()
            .map(move |server| (way, server))
    };
    for (way, (position, node)) in ways.iter().flat_map(servers) {
        let Some(args) = args.get(position) else {
            continue;
        };
        let path = way(node, &pinned(&kernel.path, &kernel.sha256));
        let mut words = vec!["linux".to_owned(), quoted(&path)];
        // GRUB itself puts quotes around words with a space, and would escape quotes that are there.
        let args = args.words_without_initrds();
        words.extend(args.map(|word| quoted(word.trim_matches('"'))));
        let _ = writeln!(script, "{condition} {}; then", words.join(" "));
        line(script, "  set muster_kernel=yes");
        condition = "elif";
    }
    if condition == "if" {
        return;
    }
    line(script, "fi");
    line(script, "if [ \"$muster_kernel\" = yes ]; then");
    if initrds.is_empty() && named_initrds.is_empty() {
        line(script, "  boot");
    } else {
        let turns = |way| (0..nodes.len()).map(move |position| (way, position));
        for (way, position) in ways.iter().flat_map(turns) {
            let arguments = initrd_arguments(nodes, position, *way, initrds, named_initrds);
            let _ = writeln!(script, "  if initrd {arguments}; then");
            line(script, "    boot");
            line(script, "  fi");
        }
    }
    line(
        script,
        "  echo 'muster: booting failed; the machine restarts'",
    );
    let _ = writeln!(script, "  sleep {RETRY_SECS}");
    line(script, "  reboot");
    line(script, "fi");
}

/// GRUB exits without an error. UEFI takes that for a success and stops at its menu. So GRUB itself
/// looks for a loader on the disk.
fn local(script: &mut String, heading: &Heading, how: LocalBoot) {
    echo(script, &format!("{} boots its local disk", named(heading)));
    if matches!(how, LocalBoot::Auto | LocalBoot::Sanboot) {
        line(script, "if [ \"$grub_platform\" = efi ]; then");
        line(script, "  set cpu=x64");
        for (cpu, name) in [("arm64", "aa64"), ("i386", "ia32")] {
            let _ = writeln!(
                script,
                "  if [ \"$grub_cpu\" = {cpu} ]; then set cpu={name}; fi"
            );
        }
        let _ = writeln!(script, "  for file in {}; do", EFI_LOADERS.join(" "));
        line(
            script,
            "    if search --no-floppy --file --set=disk /EFI/$file; then",
        );
        // An unpatched `chainloader` tells the loader that it came from `root`, and fails if that is no disk or NIC.
        line(script, "      set root=$disk");
        line(script, "      chainloader ($disk)/EFI/$file");
        line(script, "      boot");
        line(script, "    fi");
        line(script, "  done");
        line(script, "else");
        line(script, "  set root=hd0");
        line(script, "  chainloader +1");
        line(script, "  boot");
        line(script, "fi");
    }
    line(script, "exit");
}

/// Waits, then reads the script again from the first node that sends it.
fn again(script: &mut String, heading: &Heading, nodes: &[NodeView], wait_secs: u32) {
    let _ = writeln!(script, "set muster_wait={wait_secs}");
    line(script, "if [ \"$muster_loop\" != yes ]; then");
    line(script, "  set muster_loop=yes");
    // The signed GRUB of the RHEL family has no command `true`.
    line(script, "  while [ 1 = 1 ]; do");
    line(script, "    sleep $muster_wait");
    read_again(script, heading, nodes, heading.names_build());
    line(script, "  done");
    line(script, "fi");
}

/// Runs the script of the first node that sends one.
fn read_again(script: &mut String, heading: &Heading, nodes: &[NodeView], names_build: bool) {
    let mac = match heading.mac {
        Some(mac) => super::dashed(mac),
        // GRUB writes it with colons.
        None => "$net_default_mac".to_owned(),
    };
    let name = match names_build {
        true => format!("{FOR}{BUILD}/grub.cfg-01-{mac}"),
        false => format!("grub/grub.cfg-01-{mac}"),
    };
    line(script, "    set muster_read=no");
    for node in nodes {
        line(script, "    if [ \"$muster_read\" = no ]; then");
        let _ = writeln!(script, "      source \"{}\"", by_tftp(node, &name));
        line(script, "    fi");
    }
}
