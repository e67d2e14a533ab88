//! The scripts for iPXE.
//!
//! The scripts work with iPXE of 2019 and later. It splits lines at white space only and has no quotes.
//! It goes on after a failed command only if `||` follows. Without `--timeout` it waits for a silent
//! server for ever. It does not run a script again that has ended, so every path through a script ends
//! in `boot`, in `exit`, or in a jump to the part that reads the script again from all nodes.

use std::fmt::Write as _;

use muster_render::kernel::{KEPT_AFTER, KernelLine, pinned};
use muster_render::template::NodeView;
use muster_storage::model::{LocalBoot, Platform};

use super::{
    Build, FOR, File, Heading, Language, NamedFile, RETRY_SECS, Task, about, named, names, plain,
    waiting,
};

/// How long a server may be silent, in milliseconds, before iPXE turns to the next.
const SILENCE_MS: u32 = 4000;

/// What iPXE replaces with the name of its build.
const BUILD: &str = "${buildarch}-${platform}";

/// The file in which iPXE offers all its images to an EFI kernel, with the cpio headers of named ones. Since May 2021.
pub(super) const ALL_INITRDS: &str = "initrd.magic";

/// The script for iPXE.
pub(super) fn text(heading: &Heading, task: &Task, nodes: &[NodeView]) -> String {
    let mut script = Script::new(heading, nodes);
    match task {
        Task::Identify => script.identify(heading),
        Task::Local(how) => script.local(heading, *how),
        Task::Hold { lines, wait_secs } => script.hold(heading, lines, *wait_secs),
        Task::Readdress { lines } => script.readdress(heading, lines),
        Task::Kernel {
            kernel,
            initrds,
            named_initrds,
            args,
        } => script.kernel(heading, kernel, initrds, named_initrds, args),
    }
    script.text
}

struct Script<'a> {
    text: String,
    nodes: &'a [NodeView],
    /// The MAC, for URLs of scripts.
    mac: String,
    /// The command that gets an address of the family by which the machine boots.
    configure: &'static str,
}

impl<'a> Script<'a> {
    fn new(heading: &Heading, nodes: &'a [NodeView]) -> Self {
        let mut script = Self {
            text: "#!ipxe\n".to_owned(),
            nodes,
            mac: match heading.mac {
                Some(mac) => mac.to_string(),
                // netX is the NIC that iPXE opened last: the one that it boots from.
                None => "${netX/mac}".to_owned(),
            },
            configure: if heading.is_ipv6() {
                "ifconf -c ipv6"
            } else {
                "ifconf -c dhcp"
            },
        };
        script.text.push_str(&about(heading));
        script
    }

    fn line(&mut self, line: &str) {
        self.text.push_str(line);
        self.text.push('\n');
    }

    fn echo(&mut self, words: &str) {
        let words = plain(words);
        let _ = writeln!(self.text, "echo muster: {words}");
    }

    fn identify(&mut self, heading: &Heading) {
        self.line("goto again");
        self.again(heading, RETRY_SECS);
    }

    /// On BIOS, iPXE boots the disk itself, because many ROMs cannot go on after iPXE has exited. UEFI
    /// goes on with its next entry only after an error; after a success it stops at its menu.
    fn local(&mut self, heading: &Heading, how: LocalBoot) {
        let machine = named(heading);
        self.echo(&format!("{machine} boots its local disk"));
        if how == LocalBoot::Auto {
            self.line("iseq ${platform} efi && goto firmware ||");
        }
        if matches!(how, LocalBoot::Auto | LocalBoot::Sanboot) {
            self.line("sanboot --no-describe --drive 0x80 ||");
        }
        if how == LocalBoot::Auto {
            self.line(":firmware");
        }
        self.line("exit 1");
    }

    /// Loads the iPXE that was chosen, unless it is the one that runs. Both ask for this script in the
    /// same way, but the name of the NIC's driver differs. If the chosen one cannot be loaded,
    /// the script goes on without it.
    fn chained_ipxe(&mut self, heading: &Heading) {
        for (position, chained) in heading.chained_ipxe.iter().enumerate() {
            let loader = &chained.loader;
            let (Some(architecture), Some(chips)) =
                (architecture(chained.platform), loader.ipxe_chips())
            else {
                continue;
            };
            let next = format!("own-{position}");
            self.line(&format!("{architecture} || goto {next}"));
            for chip in chips {
                self.line(&format!("iseq ${{netX/chip}} {chip} && goto {next} ||"));
            }
            let urls: Vec<String> = match loader.is_url() {
                true => vec![loader.as_str().to_owned()],
                false => chained
                    .places
                    .servers(self.nodes)
                    .into_iter()
                    .map(|(_, node)| format!("{}/{}", node.url(), loader.as_str()))
                    .collect(),
            };
            for url in urls {
                self.line(&format!("chain --autofree --timeout {SILENCE_MS} {url} ||"));
            }
            self.line(&format!(":{next}"));
        }
    }

    fn hold(&mut self, heading: &Heading, lines: &[String], wait_secs: u32) {
        self.say(heading, lines);
        self.again(heading, wait_secs);
    }

    fn readdress(&mut self, heading: &Heading, lines: &[String]) {
        self.say(heading, lines);
        self.line(&format!("{} ||", self.configure));
        self.again(heading, RETRY_SECS);
    }

    fn say(&mut self, heading: &Heading, lines: &[String]) {
        self.echo(&waiting(heading));
        for line in lines {
            self.echo(line);
        }
    }

    /// Makes all other builds read a script of their own.
    fn only_for(&mut self, builds: &[Build]) {
        for name in builds.iter().flat_map(|it| it.names(Language::Ipxe)) {
            self.line(&format!("iseq {BUILD} {name} && goto fits ||"));
        }
        self.read_again(true);
        self.line("goto wait");
        self.line(":fits");
    }

    /// Goes on with the script of the first node that sends one.
    fn read_again(&mut self, names_build: bool) {
        let path = match names_build {
            true => format!("{FOR}{BUILD}/boot.ipxe-01-{}", self.mac),
            false => format!("boot.ipxe?mac={}", self.mac),
        };
        for url in self.nodes.iter().map(NodeView::url) {
            self.line(&format!(
                "chain --replace --autofree --timeout {SILENCE_MS} {url}/{path} ||"
            ));
        }
    }

    /// The kernel comes last, because its command line may name a node: this node has just answered
    /// then.
    fn kernel(
        &mut self,
        heading: &Heading,
        kernel: &File,
        initrds: &[File],
        named_initrds: &[NamedFile],
        args: &[KernelLine],
    ) {
        let machine = named(heading);
        self.chained_ipxe(heading);
        if let Some(builds) = heading.fitting {
            self.only_for(builds);
        }
        self.echo(&format!("{machine} boots {}", kernel.path));
        self.line("imgfree");
        let mut names = match self.nodes.first() {
            Some(node) => names(Language::Ipxe, node, initrds),
            None => Vec::new(),
        };
        for (position, (initrd, name)) in initrds.iter().zip(&names).enumerate() {
            let next = format!("initrd-{position}");
            for (_, node) in initrd.servers(self.nodes) {
                let url = artifact_url(node, initrd);
                self.line(&format!(
                    "initrd --name {name} --timeout {SILENCE_MS} {url} && goto {next} ||"
                ));
            }
            self.line("goto failed");
            self.line(&format!(":{next}"));
        }
        if !named_initrds.is_empty() {
            self.named_initrds(named_initrds);
            names = vec![ALL_INITRDS.to_owned()];
        }
        for (position, node) in kernel.servers(self.nodes) {
            let Some(args) = args.get(position) else {
                continue;
            };
            let url = artifact_url(node, kernel);
            let mut words: Vec<&str> = args.words().collect();
            // EFI kernels look for these files; others ignore the names.
            let added: Vec<String> = names.iter().map(|name| format!("initrd={name}")).collect();
            if !words.iter().any(|word| word.starts_with("initrd=")) {
                let end = words.iter().take_while(|word| **word != KEPT_AFTER).count();
                words.splice(end..end, added.iter().map(String::as_str));
            }
            let line = format!(
                "kernel --name vmlinuz --timeout {SILENCE_MS} {url} {} && goto boot ||",
                words.join(" ")
            );
            self.line(&line);
        }
        self.line("goto failed");
        self.line(":boot");
        self.line("boot ||");
        if !named_initrds.is_empty() {
            self.echo("under UEFI, this bootenv needs an iPXE of June 2021 or later");
        }
        self.line(":failed");
        self.line("imgfree");
        self.echo(&format!("{machine} could not boot {}", kernel.path));
        self.again(heading, RETRY_SECS);
    }

    /// iPXE adds a cpio header to an image that has arguments. The files are executable, as with GRUB.
    fn named_initrds(&mut self, files: &[NamedFile]) {
        for (position, file) in files.iter().enumerate() {
            let (name, next) = (&file.name, format!("named-{position}"));
            for (_, node) in file.places.servers(self.nodes) {
                let url = format!("{}/{}", node.url(), file.location);
                self.line(&format!(
                    "initrd --name {name} --timeout {SILENCE_MS} {url} {name} mode=755 && goto {next} ||"
                ));
            }
            self.line("goto failed");
            self.line(&format!(":{next}"));
        }
    }

    /// Waits, then tries to read the script again from one node after the other. If none answers, all
    /// nodes that are known here may be gone: it asks for an address again, and reads the script that
    /// DHCP names.
    fn again(&mut self, heading: &Heading, wait_secs: u32) {
        self.line(":wait");
        self.line(&format!("sleep {wait_secs} ||"));
        self.line(":again");
        self.line("isset ${netX/mac} || goto closed");
        self.read_again(heading.names_build());
        self.echo("no node answers");
        self.line(&format!("{} ||", self.configure));
        self.line(&format!(
            "chain --replace --autofree --timeout {SILENCE_MS} ${{filename}} ||"
        ));
        self.line("goto wait");
        self.open(heading);
    }

    /// Opens a NIC if none is open: the one that the firmware booted from, or else any
    /// that gets an address. UEFI builds since 2022 run their first script before they have opened
    /// one.
    ///
    /// When this iPXE has loaded another one and that one gave up, the NIC cannot be used
    /// any more: the PXE stack is unloaded and does not come back. Then only a restart helps. If
    /// this iPXE has no command for that, it exits, and the firmware tries its next entry.
    fn open(&mut self, heading: &Heading) {
        self.line(":closed");
        self.line("set card:int32 0");
        self.line(":card");
        self.line("isset ${net${card}/mac} || goto any");
        self.line(&match heading.mac {
            Some(mac) => format!("iseq ${{net${{card}}/mac}} {mac} && goto own ||"),
            // The NIC that the firmware booted from has an address already.
            None => "isset ${net${card}/ip} && goto own ||".to_owned(),
        });
        self.line("inc card && goto card || goto any");
        self.line(":own");
        self.line(&format!("{} net${{card}} && goto again ||", self.configure));
        self.line(":any");
        self.line(&format!("{} && goto again ||", self.configure));
        self.echo("no NIC gets an address; the machine restarts");
        self.line(&format!("sleep {RETRY_SECS} ||"));
        self.line("reboot ||");
        self.line("exit 1");
    }
}

/// A command that succeeds in iPXE on a platform, and nowhere else.
fn architecture(platform: Platform) -> Option<&'static str> {
    Some(match platform {
        Platform::IpxeBios => "iseq ${platform} pcbios",
        Platform::IpxeX64 => "iseq ${platform}-${buildarch} efi-x86_64",
        Platform::IpxeIa32 => "iseq ${platform}-${buildarch} efi-i386",
        Platform::IpxeArm64 => "iseq ${platform}-${buildarch} efi-arm64",
        _ => return None,
    })
}

fn artifact_url(node: &NodeView, file: &File) -> String {
    format!("{}/{}", node.url(), pinned(&file.path, &file.sha256))
}
