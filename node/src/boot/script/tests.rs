//! Scripts, word for word.

mod grub;

use super::*;

fn nodes() -> Vec<NodeView> {
    [(1, "a"), (2, "b")]
        .map(|(host, name)| NodeView {
            name: name.to_owned(),
            address: IpAddr::from([10, 77, 0, host]),
            boot_port: 8091,
        })
        .into()
}

fn heading(machine: Option<&str>) -> Heading {
    Heading {
        machine: machine.map(str::to_owned),
        mac: Some(Mac([0x52, 0x54, 0, 0, 0, 0x50])),
        address: IpAddr::from([10, 77, 0, 100]),
        node: "a".to_owned(),
        rule: "bootenv of machine `m1`: `lab`".to_owned(),
        provenance: None,
        revision: Revision(512),
        confirmed: true,
        directory: "bios/".to_owned(),
        chained_ipxe: Vec::new(),
        fitting: None,
    }
}

fn text(heading: &Heading, task: &Task, nodes: &[NodeView]) -> String {
    render(Language::Ipxe, heading, task, nodes)
}

fn line(args: &str) -> KernelLine {
    KernelLine::read(args).unwrap_or_default()
}

fn file(path: &str) -> File {
    File {
        path: path.to_owned(),
        sha256: Sha256([0xab; 32]),
        places: Places::default(),
    }
}

/// Nodes that are known to hold a file, and to lack it.
fn places(holders: &[&str], lacking: &[&str]) -> Places {
    let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    Places {
        holders: owned(holders),
        lacking: owned(lacking),
    }
}

#[test]
fn a_node_that_lacks_a_file_is_not_named_for_it_and_holders_come_first() {
    let script = |holders: &[&str], lacking: &[&str]| {
        let places = places(holders, lacking);
        let mut initrd = file("lab/initrd.img");
        let mut kernel = file("lab/vmlinuz");
        (initrd.places, kernel.places) = (places.clone(), places);
        let task = Task::Kernel {
            kernel,
            initrds: vec![initrd],
            named_initrds: Vec::new(),
            args: vec![line("of=a"), line("of=b")],
        };
        let script = text(&heading(Some("m1")), &task, &nodes());
        let fetches = script.lines().filter(|line| line.contains("/artifacts/"));
        let named = fetches.map(|line| {
            let name = if line.contains("10.77.0.1") { "a" } else { "b" };
            // The command line is that of the node that gives the kernel.
            assert!(!line.starts_with("kernel") || line.contains(&format!("of={name}")));
            name
        });
        named.collect::<String>()
    };
    assert_eq!(script(&["a", "b"], &[]), "abab");
    assert_eq!(script(&["b"], &["a"]), "bb");
    assert_eq!(script(&["a"], &["b", "gone"]), "aa");
    assert_eq!(script(&["b"], &[]), "baba", "a may have it as well");
    assert_eq!(
        script(&["gone"], &["a", "b"]),
        "abab",
        "else nothing is left"
    );
    assert_eq!(script(&[], &[]), "abab");
}

#[test]
fn other_loaders_are_not_sent_to_a_node_that_lacks_a_file() {
    let script = |language: Language, lacking: &[&str]| {
        let mut kernel = file("lab/vmlinuz");
        kernel.places = places(&[], lacking);
        let task = Task::Kernel {
            kernel,
            initrds: vec![file("lab/initrd.img")],
            named_initrds: Vec::new(),
            args: vec![line("of=a"), line("of=b")],
        };
        let script = render(language, &heading(Some("m1")), &task, &nodes());
        let names = script
            .split_whitespace()
            .filter(|word| word.contains("artifacts/"));
        let named = names.map(|name| if name.contains("10.77.0.1") { "a" } else { "b" });
        named.collect::<String>()
    };
    // GRUB tries each node for the kernel, then for the initrd. pxelinux names one node for each.
    assert_eq!(script(Language::Grub, &[]), "abab");
    assert_eq!(script(Language::Grub, &["a"]), "bab");
    assert_eq!(script(Language::Grub, &["b"]), "aab");
    assert_eq!(script(Language::Grub, &["a", "b"]), "abab");
    assert_eq!(script(Language::Pxelinux, &["a"]), "ba");
    assert_eq!(script(Language::Pxelinux, &["b"]), "aa");
}

/// With the digest shortened, for lines that people can read.
fn check(heading: &Heading, task: &Task, expected: &str) {
    let digest = "ab".repeat(32);
    assert_eq!(
        text(heading, task, &nodes()).replace(&digest, "ab…"),
        expected
    );
}

const AGAIN: &str = "\
:again
isset ${netX/mac} || goto closed
chain --replace --autofree --timeout 4000 http://10.77.0.1:8091/boot.ipxe?mac=52:54:00:00:00:50 ||
chain --replace --autofree --timeout 4000 http://10.77.0.2:8091/boot.ipxe?mac=52:54:00:00:00:50 ||
echo muster: no node answers
ifconf -c dhcp ||
chain --replace --autofree --timeout 4000 ${filename} ||
goto wait
:closed
set card:int32 0
:card
isset ${net${card}/mac} || goto any
iseq ${net${card}/mac} 52:54:00:00:00:50 && goto own ||
inc card && goto card || goto any
:own
ifconf -c dhcp net${card} && goto again ||
:any
ifconf -c dhcp && goto again ||
echo muster: no NIC gets an address; the machine restarts
sleep 3 ||
reboot ||
exit 1
";

#[test]
fn kernel_falls_back_over_the_nodes_and_reads_the_script_again() {
    let task = Task::Kernel {
        kernel: file("lab/vmlinuz"),
        initrds: vec![file("lab/initrd.img")],
        named_initrds: Vec::new(),
        args: vec![
            line("quiet url=http://10.77.0.1:8091/x"),
            line("quiet url=http://10.77.0.2:8091/x"),
        ],
    };
    let expected = "\
#!ipxe
# muster: revision 512, confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
echo muster: m1 boots lab/vmlinuz
imgfree
initrd --name initrd.img --timeout 4000 http://10.77.0.1:8091/artifacts/lab/initrd.img?sha256=ab… && goto initrd-0 ||
initrd --name initrd.img --timeout 4000 http://10.77.0.2:8091/artifacts/lab/initrd.img?sha256=ab… && goto initrd-0 ||
goto failed
:initrd-0
kernel --name vmlinuz --timeout 4000 http://10.77.0.1:8091/artifacts/lab/vmlinuz?sha256=ab… quiet url=http://10.77.0.1:8091/x initrd=initrd.img && goto boot ||
kernel --name vmlinuz --timeout 4000 http://10.77.0.2:8091/artifacts/lab/vmlinuz?sha256=ab… quiet url=http://10.77.0.2:8091/x initrd=initrd.img && goto boot ||
goto failed
:boot
boot ||
:failed
imgfree
echo muster: m1 could not boot lab/vmlinuz
:wait
sleep 3 ||
"
    .to_owned()
        + AGAIN;
    check(&heading(Some("m1")), &task, &expected);
}

#[test]
fn local_needs_no_network() {
    check(
        &heading(Some("m1")),
        &Task::Local(LocalBoot::Auto),
        "\
#!ipxe
# muster: revision 512, confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
echo muster: m1 boots its local disk
iseq ${platform} efi && goto firmware ||
sanboot --no-describe --drive 0x80 ||
:firmware
exit 1
",
    );
}

#[test]
fn hold_says_what_to_do_and_asks_again() {
    let task = Task::Hold {
        lines: vec!["run this".to_owned(), "then that".to_owned()],
        wait_secs: 10,
    };
    let expected = "\
#!ipxe
# muster: revision 512, not confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
echo muster: this machine waits. MAC 52:54:00:00:00:50, address 10.77.0.100, node a
echo muster: run this
echo muster: then that
:wait
sleep 10 ||
"
    .to_owned()
        + AGAIN;
    let heading = Heading {
        confirmed: false,
        ..heading(None)
    };
    check(&heading, &task, &expected);
}

#[test]
fn unidentified_client_is_asked_for_its_address() {
    let heading = Heading {
        mac: None,
        ..heading(None)
    };
    let script = text(&heading, &Task::Identify, &nodes());
    assert!(script.contains("\ngoto again\n"), "{script}");
    assert!(
        script.contains("http://10.77.0.2:8091/boot.ipxe?mac=${netX/mac} ||\n"),
        "{script}"
    );
}

#[test]
fn initrds_of_one_name_are_kept_apart() {
    let names = |paths: &[&str]| {
        let files: Vec<File> = paths.iter().map(|path| file(path)).collect();
        names(Language::Ipxe, &nodes()[0], &files)
    };
    assert_eq!(
        names(&["a/initrd.img", "firmware.cpio"]),
        ["initrd.img", "firmware.cpio"]
    );
    assert_eq!(names(&["a/initrd", "b/initrd"]), ["0-initrd", "1-initrd"]);
}

#[test]
fn own_initrd_argument_is_left_alone() {
    let task = Task::Kernel {
        kernel: file("vmlinuz"),
        initrds: vec![file("initrd.img")],
        named_initrds: Vec::new(),
        args: vec![line("initrd=initrd.img quiet"); 2],
    };
    let script = text(&heading(None), &task, &nodes());
    assert!(
        script.contains("initrd=initrd.img quiet && goto boot ||\n"),
        "{script}"
    );
}

#[test]
fn texts_of_people_cannot_become_commands() {
    let evil = "a\n||\nexit ; && #b ${net0/mac} \\ \u{e9}";
    let task = Task::Hold {
        lines: vec![evil.to_owned()],
        wait_secs: HOLD_SECS,
    };
    let heading = Heading {
        rule: evil.to_owned(),
        ..heading(None)
    };
    let script = text(&heading, &task, &nodes());
    let plain = "a / exit / / b /{net0/mac} / ?";
    assert!(
        script.contains(&format!("\necho muster: {plain}\n")),
        "{script}"
    );
    assert!(script.contains(&format!("\n# {plain}\n")), "{script}");
}

#[test]
fn arguments_that_ipxe_would_act_upon_are_refused_on_screen() {
    for word in ["||", "&&", ";", "#rest"] {
        let task = Task::Kernel {
            kernel: file("vmlinuz"),
            initrds: Vec::new(),
            named_initrds: Vec::new(),
            args: vec![line(&format!("quiet {word} x")); 2],
        };
        let script = text(&heading(None), &task, &nodes());
        assert!(
            script.contains("kernel arguments contain the word"),
            "{script}"
        );
        assert!(!script.contains("\nboot"), "{script}");
    }
}

#[test]
fn arguments_over_several_lines_become_one() {
    let task = Task::Kernel {
        kernel: file("vmlinuz"),
        initrds: Vec::new(),
        named_initrds: Vec::new(),
        args: vec![line("a=1\n  b=\"2 3\"\\\n"); 2],
    };
    let script = text(&heading(None), &task, &nodes());
    assert!(
        script.contains(" a=1 b=\"2 3\"\\ && goto boot ||\n"),
        "{script}"
    );
}

/// Compares what each loader passes to the kernel, without the words that it adds itself.
#[test]
fn one_line_reaches_the_kernel_by_every_loader() {
    let handed = |language: Language, args: &str| {
        let task = Task::Kernel {
            kernel: file("vmlinuz"),
            initrds: Vec::new(),
            named_initrds: Vec::new(),
            args: vec![line(args); 2],
        };
        let script = render(language, &heading(None), &task, &nodes());
        let of = |begin: &str, end: &str| {
            let (_, rest) = script.split_once(begin)?;
            Some(rest.split_once(end)?.0.to_owned())
        };
        let digest = "ab".repeat(32);
        match language {
            Language::Ipxe => of(&format!("{digest} "), " && goto boot ||"),
            Language::Pxelinux => of("\nAPPEND ", "\n"),
            Language::Grub => {
                let words = of(&format!("{digest}' '"), "'; then\n")?;
                let written = |word: &str| match word.contains(' ') {
                    true => format!("\"{word}\""),
                    false => word.to_owned(),
                };
                let words = words.split("' '").map(written);
                Some(words.collect::<Vec<_>>().join(" "))
            }
        }
    };
    for (args, expected) in [
        ("quiet ro", "quiet ro"),
        ("  a=1\n b=\"2  3\" c=\"4\"", "a=1 \"b=2 3\" c=4"),
        ("a=$x{y} `z` (b) <c> *", "a=$x{y} `z` (b) <c> *"),
    ] {
        for language in Language::ALL {
            let handed = handed(language, args);
            assert_eq!(handed.as_deref(), Some(expected), "{language}");
        }
    }
    assert_eq!(handed(Language::Ipxe, "a='b'").as_deref(), Some("a='b'"));
    assert_eq!(handed(Language::Grub, "a='b'"), None);
    let json = r#"a=["b","c d"]"#;
    for language in [Language::Ipxe, Language::Pxelinux] {
        assert_eq!(handed(language, json).as_deref(), Some(json), "{language}");
    }
    assert_eq!(handed(Language::Grub, json), None);
}

#[test]
fn this_node_comes_first_and_the_others_differ_by_machine() {
    let all: Vec<NodeView> = ["c", "a", "b", "d", "e"]
        .map(|name| NodeView {
            name: name.to_owned(),
            address: IpAddr::from([10, 77, 0, 1]),
            boot_port: 8091,
        })
        .into();
    let second = |mac: u8| {
        let mut nodes = all.clone();
        order(&mut nodes[1..], Some(Mac([mac; 6])));
        assert_eq!(nodes[0].name, "c");
        nodes[1].name.clone()
    };
    let mut seconds: Vec<String> = (0..64).map(second).collect();
    seconds.sort_unstable();
    seconds.dedup();
    assert_eq!(seconds, ["a", "b", "d", "e"]);
}

fn check_in(language: Language, heading: &Heading, task: &Task, expected: &str) {
    let digest = "ab".repeat(32);
    let text = render(language, heading, task, &nodes());
    assert_eq!(text.replace(&digest, "ab…"), expected);
}

fn lab() -> Task {
    Task::Kernel {
        kernel: file("lab/vmlinuz"),
        initrds: vec![file("lab/initrd.img"), file("firmware.cpio")],
        named_initrds: Vec::new(),
        args: vec![
            line("quiet  it=\"two words\" node=a"),
            line("quiet  it=\"two words\" node=b"),
        ],
    }
}

#[test]
fn pxelinux_boots_and_reads_the_next_nodes_configuration_when_it_cannot() {
    check_in(
        Language::Pxelinux,
        &heading(Some("m1")),
        &lab(),
        "\
# muster: revision 512, confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
SAY muster: m1 boots lab/vmlinuz
DEFAULT boot
PROMPT 0
NOESCAPE 1
ONERROR again
LABEL boot
KERNEL 10.77.0.1::/artifacts/lab/vmlinuz?sha256=ab…
INITRD 10.77.0.1::/artifacts/lab/initrd.img?sha256=ab…,10.77.0.1::/artifacts/firmware.cpio?sha256=ab…
APPEND quiet \"it=two words\" node=a
TIMEOUT 30
ONTIMEOUT again
LABEL again
CONFIG 10.77.0.2::bios/pxelinux.cfg/01-52-54-00-00-00-50
APPEND 10.77.0.2::bios/
",
    );
}

#[test]
fn pxelinux_holds() {
    let task = Task::Hold {
        lines: vec!["run this".to_owned()],
        wait_secs: 10,
    };
    check_in(
        Language::Pxelinux,
        &heading(None),
        &task,
        "\
# muster: revision 512, confirmed by a quorum, by node a
# bootenv of machine `m1`: `lab`
SAY muster: this machine waits. MAC 52:54:00:00:00:50, address 10.77.0.100, node a
SAY muster: run this
PROMPT 1
TIMEOUT 100
ONTIMEOUT again
LABEL again
CONFIG 10.77.0.2::bios/pxelinux.cfg/01-52-54-00-00-00-50
APPEND 10.77.0.2::bios/
",
    );
}

#[test]
fn what_pxelinux_cannot_load_is_said_on_screen() {
    let with = |path: &str, args: &str| Task::Kernel {
        kernel: file(path),
        initrds: Vec::new(),
        named_initrds: Vec::new(),
        args: vec![line(args); 2],
    };
    let long = "x".repeat(170);
    for (task, expected) in [
        (
            with(&long, ""),
            "pxelinux cannot load 10.77.0.1::/artifacts/xx",
        ),
        (
            with("vmlinuz", &"y".repeat(2000)),
            "are 2000 bytes long, and pxelinux takes at most 19",
        ),
    ] {
        let text = render(Language::Pxelinux, &heading(None), &task, &nodes());
        assert!(text.contains(expected), "{text}");
        assert!(
            text.contains("PROMPT 1\n") && !text.contains("KERNEL"),
            "{text}"
        );
    }
}

#[test]
fn texts_of_people_are_commands_in_no_language() {
    let evil = "a\n'; halt; '\n\\' $x `y`\nLABEL z";
    let heading = Heading {
        machine: Some("m1".to_owned()),
        rule: evil.to_owned(),
        ..heading(None)
    };
    let hold = Task::Hold {
        lines: vec![evil.to_owned()],
        wait_secs: HOLD_SECS,
    };
    let kernel = Task::Kernel {
        kernel: file("it's/vmlinuz"),
        initrds: Vec::new(),
        named_initrds: Vec::new(),
        args: vec![line(evil); 2],
    };
    for task in [hold, kernel] {
        let grub = render(Language::Grub, &heading, &task, &nodes());
        // None of the text appears outside of single quotes.
        let outside: String = grub
            .lines()
            .filter(|line| !line.starts_with('#'))
            .flat_map(|line| {
                line.replace(r"'\''", "")
                    .split('\'')
                    .step_by(2)
                    .map(str::to_owned)
                    .collect::<Vec<_>>()
            })
            .collect();
        for word in ["halt", "$x", "`y`", "LABEL"] {
            assert!(!outside.contains(word), "{word}: {grub}");
        }
        let pxelinux = render(Language::Pxelinux, &heading, &task, &nodes());
        let labels = pxelinux.lines().filter(|line| line.starts_with("LABEL"));
        assert!(labels.clone().all(|label| label != "LABEL z"), "{pxelinux}");
    }
}
