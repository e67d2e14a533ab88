//! Sites of Cobbler. A real Cobbler says what their machines must get.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;
use serde_json::{Value, json};

use crate::process::workstation::Workstation;

const HASH: &str = "$6$salt$hashhashhashhashhashhashhashhash";

/// What stands between `#(` and `#)` is replaced by the import.
const KICKSTART: &str = r#"
# $name of $profile_name on $distro, from @@http_server@@
url --url=$tree
$yum_repo_stanza
rootpw --iscrypted $default_password_crypted
timezone $zone
bootloader --append="$kernel_options"
#(
$SNIPPET('network_config')
#)
$SNIPPET('disks')
%packages
#if $varExists('extras')
#for $package in $extras.split(',')
$package
#end for
#end if
$SNIPPET('roles/' + $role)
%end
%post
echo $hostname $mac_address_eth0 $getVar('rack', 'no rack') $HOME
#for $card in $interfaces.keys()
echo $card $interfaces[$card]['ip_address']
#end for
#raw
echo ${#names[@]} {{ braces }}
#end raw
$SNIPPET('motd')
$SNIPPET('lost')
#(
$SNIPPET('post_install_network_config')
$SNIPPET('post_anamon')
$SNIPPET('autoinstall_done')
#)
%end
"#;

const WITH_PYTHON: &str = "#import re\nnetwork --hostname=$re.sub('[.].*', '', $hostname)\n\
    rootpw --iscrypted $default_password_crypted\n%post\necho $getVar('db_password', '') {{ braces }}\n\
    #(\n$SNIPPET('autoinstall_done')\n#)\n%end\n";

const SNIPPETS: [(&str, &str); 8] = [
    (
        "disks",
        "clearpart --drives=$disk\n#if $getVar('swap', '') != ''\n$SNIPPET('swap')\n#end if\n",
    ),
    ("swap", "part swap --size=$swap\n"),
    (
        "roles/web",
        "#if $port == '443'\nmod_ssl\n#else\nhttpd\n#end if\n",
    ),
    ("roles/db", "postgresql # $db_password\n"),
    ("motd", "echo welcome\n"),
    ("per_profile/motd/edge", "echo edge $port\n"),
    ("per_system/motd/m2", "echo second\n"),
    ("per_system/motd/m3", "echo third\n"),
];

const DHCPD: &str = "subnet 10.77.0.0 netmask 255.255.255.0 {\n range 10.77.0.200 10.77.0.250;\n next-server 10.77.0.2;\n \
    filename \"pxelinux.0\";\n}\nhost generic1 { hardware ethernet 52:54:00:00:01:00; fixed-address 10.77.0.101; }\n";

fn write(desk: &Workstation, path: &str, text: &str) {
    let path = desk.path(path);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

fn printed(desk: &Workstation, line: &str) -> String {
    let output = desk.command(line).output().unwrap();
    assert!(
        output.status.success(),
        "{line}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

fn get(desk: &Workstation, line: &str) -> Value {
    serde_json::from_str(&printed(desk, &format!("{line} -o json"))).unwrap()
}

/// All that the import has written into `site`.
fn written(desk: &Workstation) -> String {
    let files = fs::read_dir(desk.path("site")).unwrap();
    files
        .map(|it| fs::read_to_string(it.unwrap().path()).unwrap())
        .collect()
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
}

/// Runs the report of an answer file where there is only GNU's wget, as in Debian's installer.
fn assert_reports(desk: &Workstation, answers: &str) {
    let report = answers.lines().find(|it| it.contains("status=done"));
    let script = format!(
        r#"PATH=; sleep() {{ :; }}; wget() {{ echo "$@"; }}; {}"#,
        report.unwrap()
    );
    let output = desk
        .program("/bin/sh")
        .args(["-c", &script])
        .output()
        .unwrap();
    assert_has(
        &String::from_utf8_lossy(&output.stdout),
        &["--header Authorization: Bearer ", "/report?status=done"],
    );
}

fn run_cobbler(desk: &Workstation) {
    let scripts = fs::canonicalize("../chaos-tests/scripts").unwrap();
    let home = || Path::new(&std::env::var_os("HOME").unwrap()).join(".cache");
    let dir = std::env::var_os("XDG_CACHE_HOME")
        .map_or_else(home, PathBuf::from)
        .join("muster/cobbler");
    assert!(
        Command::new(scripts.join("cobbler.sh"))
            .arg(&dir)
            .status()
            .unwrap()
            .success()
    );
    let mut command = desk.program(dir.join("python/bin/python").to_str().unwrap());
    let output = command
        .arg(scripts.join("cobbler-site.py"))
        .arg(".")
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
#[ignore = "needs the lab"]
fn twenty_systems_get_the_kickstarts_that_cobbler_renders() {
    let desk = Workstation::new();
    write(&desk, "root/var/lib/cobbler/templates/site.ks", KICKSTART);
    write(
        &desk,
        "root/var/lib/cobbler/templates/python.ks",
        WITH_PYTHON,
    );
    write(&desk, "root/etc/dhcp/dhcpd.conf", DHCPD);
    for (name, text) in SNIPPETS {
        write(
            &desk,
            &format!("root/var/lib/cobbler/snippets/{name}"),
            text,
        );
    }
    run_cobbler(&desk);

    desk.done("import cobbler root --out site --offline");
    assert_has(
        &written(&desk),
        &["templates/python.ks:2", "--rendered DIR"],
    );
    desk.done("import cobbler root --out site --offline --rendered rendered");
    let all = written(&desk);
    assert_has(
        &all,
        &[
            "machines install m3 --bootenv cobbler-db",
            "--path cobbler/rocky9/vmlinuz",
            "`lost`",
            "`post_anamon`",
            "templates/sample.ks:1",
            "`preseed_late_default`",
            "`ctime`",
        ],
    );
    for part in [
        "seven-green-herons",
        "nine-red-kites",
        "$1$",
        "pxelinux.0",
        "/nopxe/",
    ] {
        assert!(!all.contains(part), "{part} in {all}");
    }

    let site = desk.site("lab");
    desk.done(&site.login);
    desk.done("content install el");
    desk.done("apply -f site --secrets site.secrets.yaml");
    let replaced = Regex::new(r"(?s)#\(.*?#\)").unwrap();
    let render = |number: u8| {
        let template = if number > 18 { "python" } else { "site" };
        printed(
            &desk,
            &format!("render m{number} cobbler/answers/{template}.ks"),
        )
    };
    for number in 1..=20 {
        let (ours, theirs) = (
            render(number),
            fs::read_to_string(desk.path(&format!("rendered/m{number}"))).unwrap(),
        );
        assert_eq!(ours.matches("/report?status=done").count(), 1, "{ours}");
        let ours = ours.split("\n%post --nochroot").next().unwrap();
        // With a tree on NFS, Cobbler adds a comment for koan and a last line end.
        let theirs = theirs.replace("#url --url=nfs://files:/rocky9\n", "");
        assert_eq!(
            replaced.replace_all(ours.trim_end(), ""),
            replaced.replace_all(theirs.trim_end(), ""),
            "m{number}"
        );
    }
    assert_has(
        &render(2),
        &[
            "--bootproto=static --ip=10.77.0.102 --netmask=255.255.255.0 --gateway=10.77.0.1 --nameserver=10.77.0.53",
        ],
    );
    assert_has(
        &render(5),
        &[
            "network --bootproto=dhcp",
            "bond0.nmconnection",
            "802.3ad",
            "10.77.0.105/24",
        ],
    );

    assert_has(
        &render(7),
        &["nfs --server files --dir /rocky9\n", "--device=eth1 "],
    );
    assert_reports(&desk, &render(2));

    let machine = get(&desk, "machines get m6");
    assert_eq!(machine["bootenv"], "local");
    assert_eq!(machine["labels"]["bootenv"], "cobbler-edge");
    assert_eq!(
        machine["profiles"],
        json!(["edge", "web", "base", "distro-rocky9", "cobbler"])
    );
    assert_eq!(machine["bmc"]["user"], "root");
    let arguments = "console=ttyS1 nosmt inst.repo=http://127.0.0.1/cblr/links/rocky9";
    assert_eq!(machine["params"]["cobbler_kernel_args"], arguments);
    desk.check("reservations get 10.77.0.101", 0, "m1.example.org");
    desk.check("reservations get 10.77.0.105", 0, "52:54:00:00:05:01");

    write(&desk, "kernel", "kernel");
    desk.done("artifacts upload kernel --path cobbler/rocky9/vmlinuz");
    desk.done("artifacts upload kernel --path cobbler/rocky9/initrd.img");
    desk.done("machines install m6 --bootenv cobbler-edge");
    desk.done("machines install m19 --bootenv cobbler-db-python.ks");
}

#[test]
fn a_site_of_cobbler_2_is_imported_and_its_faults_are_named() {
    let desk = Workstation::new();
    let seed = format!(
        "d-i passwd/root-password-crypted password {}\nd-i mirror/http/hostname string $server\n# [$interfaces['eth0']['mtu']] $default_password_crypted\n\
        d-i preseed/late_command string echo $room; \\\n  echo last\n",
        HASH.replace('$', "\\$")
    );
    write(&desk, "old/kickstarts/site.seed", &seed);
    write(&desk, "old/kickstarts/round.seed", "\n$SNIPPET('round')\n");
    write(&desk, "old/kickstarts/global.seed", "$SNIPPET('g' + $room)");
    write(&desk, "old/snippets/ghall", "#set global zone = 1\n");
    write(&desk, "old/snippets/round", "$SNIPPET('round')\n");
    desk.check(
        "import cobbler old --out site --offline",
        2,
        "Templates alone",
    );

    write(
        &desk,
        "settings",
        "server: 10.77.0.2\nkernel_options: {text: ~, quiet: ~, vncpassword: nine-red-kites}\ndefault_password_crypted: \\$1\n",
    );
    let template = |name: &str| format!("/var/lib/cobbler/kickstarts/{name}.seed");
    let nics = json!({
        "eth0": {"mac_address": "52:54:00:00:28:01", "interface_type": "bridge_slave", "interface_master": "br0"},
        "br0": {"interface_type": "bridge", "bridge_opts": "stp=no", "static": 1, "ip_address": "10.77.0.9", "netmask": "255.255.255.0"},
        "eth0.20": {"static": 0},
        "ib0": {"interface_type": "infiniband", "static": 1, "ip_address": "10.78.0.9", "netmask": "255.255.255.0"},
        "ipmi": {"mac_address": "52:54:00:00:28:02", "interface_type": "bmc", "ip_address": "127.0.0.2"},
    });
    let objects = [
        (
            "distros",
            json!({"name": "jessie", "breed": "debian", "os_version": "jessie", "kernel": "/srv/linux", "initrd": "/srv/initrd.gz", "owners": ["ana"]}),
        ),
        (
            "profiles",
            json!({"name": "base", "distro": "jessie", "kickstart": template("site"), "kernel_options": {"!text": null, "ip": "$ip_address_br0"},
            "ks_meta": {"room": "hall", "cache": "http://ana:nine-red-kites@cache/"}}),
        ),
        (
            "profiles",
            json!({"name": "jessie", "distro": "jessie", "kickstart": template("global"), "ks_meta": {"room": "hall"}}),
        ),
        (
            "profiles",
            json!({"name": "child", "distro": "jessie", "parent": "jessie", "depth": 2}),
        ),
        (
            "systems",
            json!({"name": "52:54:00:00:28:03", "profile": "child", "power_address": "no address", "power_user": "a", "power_pass": "b",
            "interfaces": {"eth0": {"mac_address": "52:54:00:00:28:03", "mtu": "9000"}, "eth1": {"ip_address": "10.77.0.8"}}}),
        ),
        (
            "profiles",
            json!({"name": "round", "distro": "jessie", "kickstart": template("round")}),
        ),
        (
            "profiles",
            json!({"name": "self", "distro": "<<inherit>>", "parent": "self"}),
        ),
        (
            "systems",
            json!({"name": "one", "profile": "base", "kickstart": "<<inherit>>", "ks_meta": "<<inherit>>", "owners": ["ben"],
            "interfaces": nics, "power_type": "ipmitool", "power_user": "root", "power_pass": "nine-red-kites", "virt_ram": 512}),
        ),
        (
            "systems",
            json!({"name": "bare", "profile": "base", "interfaces": {}}),
        ),
    ];
    for (kind, object) in objects {
        write(
            &desk,
            &format!(
                "old/config/{kind}.d/{}.json",
                object["name"].as_str().unwrap()
            ),
            &object.to_string(),
        );
    }
    desk.check(
        "import cobbler old settings --out site --offline",
        0,
        "circle",
    );
    let all = written(&desk);
    assert_has(
        &all,
        &[
            "round.seed:2",
            "calls itself",
            "no NIC with a MAC",
            "`virt_ram`",
            "`#set global`",
            "A kernel option has a password",
            "`10.77.0.8`",
            "Cobbler has no subnets",
        ],
    );
    assert!(
        !all.contains("hashhash") && !all.contains("nine-red-kites"),
        "{all}"
    );

    let site = desk.site("lab");
    desk.done(&site.login);
    desk.done("content install el");
    desk.done("apply -f site --secrets site.secrets.yaml");
    let machine = get(&desk, "machines get one");
    assert_eq!(machine["macs"], json!(["52:54:00:00:28:01"]));
    assert_eq!(
        machine["labels"],
        json!({"bootenv": "cobbler-base", "owners": "ana,ben"})
    );
    assert_eq!(machine["bmc"]["address"], "127.0.0.2");
    assert_eq!(
        machine["params"]["cobbler_kernel_args"],
        "quiet ip=10.77.0.9 hostname=one domain=local.lan suite=jessie"
    );
    assert_eq!(
        machine["params"]["network"]["bridges"]["br0"]["addresses"],
        json!(["10.77.0.9/24"])
    );
    assert_has(
        &printed(&desk, "render one el/network.sh"),
        &["type=infiniband", "address1=10.78.0.9/24", "ib_ipoib"],
    );
    let two = get(&desk, "machines get host-52-54-00-00-28-03");
    assert_eq!(two["profiles"][1], "jessie");
    assert_eq!(two["params"]["name"], "52:54:00:00:28:03");
    assert_eq!(two["params"]["network"]["ethernets"]["eth0"]["mtu"], 9000);
    let seed = printed(&desk, "render one cobbler/answers/site.seed");
    assert_has(
        &seed,
        &[
            HASH,
            "string 10.77.0.2\n# [] $1\n",
            "late_command string trap '",
            "/report?status=done",
            "' EXIT; echo hall; \\\n  echo last\n",
        ],
    );
}
