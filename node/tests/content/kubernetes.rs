//! The tasks of `kubernetes` are rendered and linted here. The suite `kubernetes` runs them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Command, Output};
use std::time::SystemTime;

use muster_storage::model::{Content, Task};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::folders::{CATALOG, folder, merged};
use crate::process::said;
use crate::shellcheck;
use crate::site::{ContentTestSite, machine};

/// A text that would break a script in which it was not quoted.
const ODD: &str = "it's \" ` ( #";

/// shellcheck is slow, and in the other tasks the params change only values, or the same lines as in these.
const WITH_CHOICES: [&str; 4] = [
    "kubernetes-runtime",
    "kubernetes-manifests",
    "kubernetes-make-passwords",
    "kubernetes-install-charts",
];

const FOUNDED: &str = "192.0.2.9:6443 10.244.0.0/16 10.96.0.0/12 bridge";

fn kubernetes() -> &'static Content {
    CATALOG.get("kubernetes").unwrap()
}

fn least_params() -> Value {
    json!({
        "kubernetes-version": "1.33.4",
        "kubernetes-address": "192.0.2.9",
        "kubernetes-backup-url": "file:///mnt/backups",
    })
}

/// All params with their examples. The balancer stands in place of the shared address. With a bootenv, the examples
/// would be refused, because they do not describe one cluster.
fn example_params() -> Value {
    let declared = kubernetes().declares.iter();
    let wanted = declared.filter(|it| {
        !it.secure && !["kubernetes-address", "kubernetes-bootenv"].contains(&it.name.as_str())
    });
    Value::from_iter(wanted.map(|it| {
        let example = &it.schema.as_ref().unwrap()["examples"][0];
        (it.name.clone(), example.clone())
    }))
}

/// A site with the artifacts and templates that the params above name.
fn site_with_files() -> ContentTestSite {
    let site = ContentTestSite::start();
    let file = site.home.path().join("file");
    fs::write(&file, "file").unwrap();
    for path in [
        "kubernetes/1.33.4/kubeadm",
        "kubernetes/1.33.4/kubelet",
        "kubernetes/1.33.4/kubectl",
        "kubernetes/1.33.4/images.tar",
        "kubernetes-arm64/helm",
        "kubernetes-arm64/containerd/2.1.9/containerd.tar.gz",
        "kubernetes-arm64/runc/1.3.3/runc",
        "manifests/network.yaml",
        "charts/shop.tgz",
    ] {
        let upload = [
            "artifacts",
            "upload",
            "--path",
            path,
            file.to_str().unwrap(),
        ];
        site.operator().done(&upload);
    }
    for name in ["site-manifest", "shop-values"] {
        let template = json!({"kind": "template", "name": name, "contents": ODD});
        site.operator().apply(&template.to_string());
    }
    site
}

fn set_params(site: &ContentTestSite, params: &Value) {
    let labels = json!({"labels": {"kubernetes": "prod", "kubernetes-role": "control-plane"}});
    site.replace(merged(&machine(params), &labels));
}

/// A machine of the cluster as a script sees it. `record` is what Muster knows of it, and `answer` what it has said.
fn host(number: u8, record: &str, answer: &str) -> Value {
    let role = if number <= 3 { "control-plane" } else { "" };
    let outputs = match answer {
        "" => json!({}),
        _ => json!({
            "member": answer,
            "node": format!("m{number}"),
            "address": format!("192.0.2.1{number}"),
        }),
    };
    json!({
        "name": format!("m{number}"),
        "uuid": format!("u{number}"),
        "labels": {"kubernetes": "prod", "kubernetes-role": role},
        "params": {"kubernetes-member": record},
        "in_job": !answer.is_empty(),
        "outputs": outputs,
    })
}

/// The script of a task in a job with these machines.
fn script(site: &ContentTestSite, task: &Task, machines: &[Value]) -> String {
    let variables = json!({
        "job": {"id": 7, "machines": machines},
        "groups": {"cluster": machines, "control_planes": machines},
        "pools": ["192.0.2.100-192.0.2.199"],
        "reservations": [{"address": "192.0.2.7", "machine": "db1"}],
        "delegate": {"name": "m1"},
        "outputs": {"member": "no", "token": ODD, "authority": ODD, "certificate_key": ODD},
    });
    let mut text = String::new();
    for (name, value) in variables.as_object().unwrap() {
        // On one line, two closing braces would end a tag.
        text += &format!("{{% set {name} = {value:#} %}}");
    }
    site.evaluate(&(text + &task.script))
}

#[test]
#[ignore = "needs the lab"]
fn shellcheck_accepts_all_tasks() {
    let site = site_with_files();
    let pod_network = fs::read_to_string(folder("kubernetes/templates/pod-network.sh")).unwrap();
    let mut scripts = BTreeMap::from([(pod_network, "pod-network.sh".to_owned())]);
    for (case, params) in [("least", least_params()), ("examples", example_params())] {
        let secrets = json!({"kubernetes-backup-passphrase": ODD, "kubernetes-backup-curl": ODD});
        set_params(&site, &merged(&params, &secrets));
        for task in &kubernetes().tasks {
            let text = script(&site, task, &[host(1, "prod", "yes"), host(4, "", "")]);
            assert!(text.starts_with("#!/bin/sh\n"), "{text}");
            if case == "examples" && !WITH_CHOICES.contains(&task.name.as_str()) {
                continue;
            }
            scripts.insert(text, format!("{} with {case} params", task.name));
        }
    }
    crate::assert_none(shellcheck::findings(&scripts, shellcheck::UNUSED));
}

/// A script gets the secrets that it names, also by a template.
#[test]
#[ignore = "needs the lab"]
fn only_a_joining_control_plane_names_the_key_of_the_certificates() {
    let content = kubernetes();
    let scripts = content.tasks.iter().map(|it| (&it.name, &it.script));
    let templates = content.templates.iter().map(|it| (&it.name, &it.contents));
    let naming = scripts
        .chain(templates)
        .filter(|(_, text)| text.contains("outputs.certificate_key"));
    let names = Vec::from_iter(naming.map(|(name, _)| name.as_str()));
    assert_eq!(names, ["kubernetes-enter-control-plane"]);
}

/// Runs a script as a step whose folder is `dir`.
fn run_in(dir: &Path, script: &str) -> Output {
    fs::create_dir(dir.join("outputs")).unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-euc", script]).current_dir(dir);
    shell.env("MUSTER_STEP", dir).output().unwrap()
}

/// Runs `kubernetes-check`, which only computes. Returns the founder, or why the job stops.
fn check(site: &ContentTestSite, params: &Value, machines: &[Value]) -> Result<String, String> {
    let usual = merged(&least_params(), &json!({"kubernetes-may-found": true}));
    set_params(site, &merged(&usual, params));
    let mut tasks = kubernetes().tasks.iter();
    let task = tasks.find(|it| it.name == "kubernetes-check").unwrap();
    let dir = TempDir::new().unwrap();
    let output = run_in(dir.path(), &script(site, task, machines));
    match output.status.success() {
        true => Ok(fs::read_to_string(dir.path().join("outputs/founder")).unwrap()),
        false => Err(said(&output)),
    }
}

/// Three control planes and a worker that have said that they are no members, but for one.
fn all_new_but(number: u8, record: &str, answer: &str) -> Vec<Value> {
    let hosts = (1..=4).map(|each| match each == number {
        true => host(each, record, answer),
        false => host(each, "", "no"),
    });
    hosts.collect()
}

#[test]
#[ignore = "needs the lab"]
fn a_cluster_is_founded_only_without_a_record_and_with_all_answers() {
    let site = ContentTestSite::start();
    let none = json!({});
    let claimed = json!({"kubernetes-founder": "u2"});
    let founded = json!({"kubernetes-founder": "u2", "kubernetes-founded": FOUNDED});
    let claimed_by_stranger = json!({"kubernetes-founder": "u9"});
    let joining = json!({"kubernetes-may-found": false});
    let in_pool = json!({"kubernetes-address": "192.0.2.150"});
    let moved = merged(&founded, &json!({"kubernetes-address": "192.0.2.8"}));
    let reserved = json!({"kubernetes-address": "192.0.2.7"});
    let overlapping = json!({"kubernetes-pods": "10.0.0.0/8"});
    let in_range = json!({"kubernetes-services": "192.0.0.0/16"});
    let restoring = merged(&founded, &json!({"kubernetes-may-restore": true}));
    for (params, (number, record, answer), expected) in [
        (&none, (1, "", "no"), Ok("m1")),
        (&none, (4, "", ""), Err("these have not: m4")),
        (&none, (4, "", "yes"), Err("its members: m4")),
        (&none, (1, "", "yes"), Err("its members: m1")),
        (&none, (3, "prod", "no"), Err("its members: m3")),
        (&claimed, (2, "", "no"), Ok("m2")),
        (&claimed, (2, "", "yes"), Ok("m2")),
        (&claimed, (1, "", "yes"), Err("its members: m1")),
        (&claimed_by_stranger, (1, "", "no"), Err("u9 has begun")),
        (&founded, (2, "prod", "yes"), Ok("")),
        (&founded, (2, "prod", ""), Ok("")),
        (&founded, (2, "prod", "no"), Err("not founded again")),
        (&joining, (1, "", "no"), Err("There is no cluster")),
        (&in_pool, (1, "", "no"), Err("out of the pool")),
        (&reserved, (1, "", "no"), Err("reserved for db1")),
        (&overlapping, (1, "", "no"), Err("overlaps")),
        (&in_range, (1, "", "no"), Err("is in 192.0.0.0/16")),
        (&restoring, (4, "prod", "yes"), Ok("m1")),
        (&restoring, (2, "prod", "no"), Ok("m1")),
        (&restoring, (2, "prod", "yes"), Err("m2 still answers")),
        (&restoring, (2, "prod", ""), Err("m2 is not in the job")),
        (&moved, (2, "prod", "yes"), Err("cannot change")),
    ] {
        let result = check(&site, params, &all_new_but(number, record, answer));
        let is_right = match (&result, expected) {
            (Ok(founder), Ok(expected)) => founder == expected,
            (Err(why), Err(expected)) => why.contains(expected),
            _ => false,
        };
        assert!(
            is_right,
            "{params}, m{number} with `{record}` and `{answer}`: {result:?}"
        );
    }
}

/// The cluster `a` has two control planes, `b` has one and a worker, and `c1` is in no cluster.
const TWO_CLUSTERS: &str = "\
- {kind: bootenv, name: deb, installs: true, kernel: made-up}
- {kind: bootenv, name: rocky-own, installs: true, kernel: made-up}
- {kind: machine, name: a1, macs: ['52:54:00:00:01:01'], bootenv: local, labels: {kubernetes: a, kubernetes-role: control-plane}}
- {kind: machine, name: a2, macs: ['52:54:00:00:01:02'], bootenv: local, labels: {kubernetes: a, kubernetes-role: control-plane}}
- {kind: machine, name: b1, macs: ['52:54:00:00:01:03'], bootenv: local, labels: {kubernetes: b, kubernetes-role: control-plane}}
- {kind: machine, name: b2, macs: ['52:54:00:00:01:04'], bootenv: local, labels: {kubernetes: b}}
- {kind: machine, name: c1, macs: ['52:54:00:00:01:05'], bootenv: local}
- kind: profile
  name: global
  params:
    install-agent: true
    kubernetes-version: 1.33.4
    kubernetes-address: 192.0.2.9
    kubernetes-mirror: http://mirror.example.org
    kubernetes-backup-url: file:///mnt/backups
    kubernetes-backup-passphrase: twelve characters
";

fn site_with_two_clusters() -> ContentTestSite {
    let site = ContentTestSite::start();
    site.add_agent();
    site.operator().apply(TWO_CLUSTERS);
    site
}

/// What the dry run of `kubernetes-LINE` says, or why the job is refused.
fn request(site: &ContentTestSite, line: &str) -> Result<String, String> {
    let line = format!("run kubernetes-{line} --dry-run");
    let output = site.operator().run(&Vec::from_iter(line.split(' ')));
    match output.status.success() {
        true => Ok(said(&output)),
        false => Err(said(&output)),
    }
}

fn template(name: &str) -> String {
    fs::read_to_string(folder(&format!("kubernetes/templates/{name}"))).unwrap()
}

#[test]
#[ignore = "slow"]
fn a_workflow_serves_every_cluster_of_its_job_or_is_refused() {
    let site = site_with_two_clusters();
    for workflow in ["create", "join", "replace", "upgrade", "charts"] {
        let line = format!("{workflow} a1 b1 --param kubernetes-bootenv=deb");
        let why = request(&site, &line).unwrap_err();
        assert!(why.contains("of the clusters a, b"), "{workflow}: {why}");
    }
    for (workflow, task) in [
        ("backup", "kubernetes-save-backup-others"),
        ("status", "kubernetes-report-others"),
    ] {
        let plan = request(&site, &format!("{workflow} a1 b1 c1")).unwrap();
        assert!(plan.contains(task), "{workflow}: {plan}");
    }
    // These cannot be requested without agents.
    for name in ["kubernetes-leave", "kubernetes-patch", "kubernetes-renew"] {
        let mut workflows = kubernetes().workflows.iter();
        let steps = &workflows.find(|it| it.name == name).unwrap().steps;
        let from_one = steps.iter().skip_while(|it| !it.one);
        let tasks = Vec::from_iter(from_one.map(|it| json!(it)["task"].clone()));
        assert_eq!(
            tasks,
            ["kubernetes-verify", "kubernetes-verify-others"],
            "{name}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_cluster_is_served_once_in_each_round() {
    let site = ContentTestSite::start();
    set_params(&site, &least_params());
    for (cluster, outputs, is_due) in [
        ("prod", json!({}), true),
        ("prod", json!({"served_round": "this"}), false),
        ("prod", json!({"served_round": "earlier"}), true),
        ("test", json!({"served_round": "this"}), true),
    ] {
        let other = json!({"name": "m0", "labels": {"kubernetes": cluster}, "outputs": outputs});
        let text = format!("{{% set followers = [{other:#}] %}}")
            + r#"{% set purpose = "backup" %}{% set outputs = {"backup_round": "this"} %}"#
            + r#"{% include "kubernetes/start.sh" %}{% include "kubernetes/each-cluster.sh" %}conclude served"#;
        let dir = TempDir::new().unwrap();
        let output = run_in(dir.path(), &site.evaluate(&text));
        assert!(output.status.success(), "{}", said(&output));
        let has_served = dir.path().join("outputs/served_round").exists();
        assert_eq!(has_served, is_due, "{other}");
    }
}

#[test]
#[ignore = "slow"]
fn a_job_that_would_fail_after_its_installs_is_refused() {
    let site = site_with_two_clusters();
    let install = |line: &str| request(&site, &format!("{line} --param kubernetes-bootenv=deb"));
    install("create b1 b2").unwrap();
    for (line, expected) in [
        ("create a1 a2", "one, three or five"),
        ("create b1", "these are not: b2"),
        (
            "create b1 b2 --param kubernetes-pods=10.0.0.0/8",
            "overlaps",
        ),
        ("create b1 b2 --param kubernetes-founder=u9", "u9 has begun"),
        ("join b2", "There is no cluster b"),
        ("replace b2", "There is no cluster b"),
        ("join b2 --param kubernetes-founded=other", "cannot change"),
    ] {
        let why = install(line).unwrap_err();
        assert!(why.contains(expected), "{line}: {why}");
    }
    let why = request(&site, "create b1 b2 --param kubernetes-bootenv=rocky-own").unwrap_err();
    assert!(why.contains("neither Debian nor Ubuntu"), "{why}");

    let with_storage = |address: &str| {
        let network = json!({
            "ethernets": {"eno1": {"dhcp4": true}},
            "vlans": {"storage": {"id": 20, "link": "eno1", "addresses": [address, "2001:db8::10/64"]}},
        });
        let network = network.to_string();
        site.operator()
            .done(&["params", "set", "network", &network, "--machine", "b2"]);
        install("create b1 b2")
    };
    for address in ["10.244.7.10/24", "10.100.0.10/24", "10.0.0.10/8"] {
        let why = with_storage(address).unwrap_err();
        assert!(why.contains(&format!("b2 has {address}")), "{why}");
    }
    with_storage("10.245.0.10/16").unwrap();

    let operator = site.operator();
    for (record, expected) in [("a", "has not left"), ("b", "its members: b1")] {
        operator.done(&[
            "params",
            "set",
            "kubernetes-member",
            record,
            "--machine",
            "b1",
            "--override-in-use",
            "b1",
        ]);
        let why = install("create b1 b2").unwrap_err();
        assert!(why.contains(expected), "{record}: {why}");
    }

    // A cluster that exists may have two control planes.
    operator.done(&["params", "set", "kubernetes-founded", FOUNDED]);
    for line in ["create a1 a2", "join b2", "replace b2"] {
        install(line).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn a_machine_that_leaves_loses_only_the_cni_files_of_its_cluster() {
    // The files from before the join, those from after it, and those that stay.
    for (before, after, expected) in [
        (
            "87-podman.conflist.cilium_bak",
            "05-cilium.conflist 10-flannel.conflist.cilium_bak",
            "87-podman.conflist",
        ),
        (
            "10-calico.conflist",
            "calico-kubeconfig web.conflist",
            "web.conflist",
        ),
        (
            "",
            "00-multus.conf 10-unknown.conflist 50-own.conf",
            "50-own.conf",
        ),
        ("", "10-muster.conflist 50-own.conf", "50-own.conf"),
        ("", "87-podman.conflist", "87-podman.conflist"),
        ("10-own.conf", "", "10-own.conf"),
        ("", "", ""),
    ] {
        let dir = TempDir::new().unwrap();
        let configurations = dir.path().join("net.d");
        fs::create_dir(&configurations).unwrap();
        let create_old = |path: &Path| {
            let file = fs::File::create(path).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        };
        create_old(&dir.path().join("cluster"));
        for name in before.split_whitespace() {
            create_old(&configurations.join(name));
        }
        for name in after.split_whitespace() {
            fs::write(configurations.join(name), name).unwrap();
        }
        let call = r#"state=$PWD; remove_cni_files net.d "$PWD/lib"; ls net.d"#;
        let output = run_in(dir.path(), &(template("cni.sh") + call));
        assert!(output.status.success(), "{}", said(&output));
        assert_eq!(said(&output).trim(), expected, "{before}, {after}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_range_may_cover_the_bridge_of_former_pods_but_no_network_of_the_machine() {
    let site = ContentTestSite::start();
    set_params(&site, &least_params());
    let mut tasks = kubernetes().tasks.iter();
    let look = tasks.find(|it| it.name == "kubernetes-look").unwrap();
    let look = script(&site, look, &[host(1, "", "no")]);
    let links = "ip link add lan type veth peer name storage
        ip link add pod type veth peer name in-pod
        ip link add pods0 type bridge
        ip link set pod master pods0
        for link in lan storage pod in-pod pods0; do ip link set $link up; done
        ip address add 192.0.2.11/24 dev lan
        ip route add default via 192.0.2.1
        ip address add 10.244.1.1/24 dev pods0
        ip address add $1 dev storage
        exec sh -c \"$0\"";
    for (address, expected) in [
        (
            "10.244.7.11/24",
            vec!["10.244.7.0/24 overlaps kubernetes-pods"],
        ),
        (
            "10.100.0.11/16",
            vec!["10.100.0.0/16 overlaps kubernetes-services"],
        ),
        ("198.51.100.11/24", vec![]),
    ] {
        let dir = TempDir::new().unwrap();
        fs::create_dir(dir.path().join("outputs")).unwrap();
        let mut shell = Command::new("unshare");
        shell.args([
            "--net",
            "--map-root-user",
            "sh",
            "-ec",
            links,
            &look,
            address,
        ]);
        let text = said(&shell.env("MUSTER_STEP", dir.path()).output().unwrap());
        let faults = text
            .lines()
            .filter_map(|line| line.strip_prefix("Its network "));
        let overlaps = Vec::from_iter(faults.filter_map(|fault| fault.split(',').next()));
        assert_eq!(overlaps, expected, "{text}");
    }
}
