use std::collections::BTreeSet;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Map, Value, json};

use super::AnswerFormat::{Autoinstall, CloudConfig, Json, Kickstart, Preseed, Toml, Yaml};
use super::yaml::{Dialect, YamlNode, documents};
use super::*;

fn whole(format: AnswerFormat, rest: &str) -> String {
    match format {
        CloudConfig => format!("#cloud-config\n{rest}"),
        Autoinstall => format!(
            "#cloud-config\nautoinstall:\n  {}",
            rest.replace('\n', "\n  ")
        ),
        _ => rest.to_owned(),
    }
}

#[test]
fn what_certainly_fails_is_refused_at_its_line_and_not_quoted() {
    for (format, text, line) in [
        (CloudConfig, "mounts: [[hush, /data\nlocale: C", 2),
        (CloudConfig, "a: '1'\npart / --hush\nb: 2", 3),
        (CloudConfig, "a:\n    b: '1'\n  hush: 2", 4),
        (CloudConfig, "a: 1\nb:\thush", 3),
        (CloudConfig, "a: [curl, http://host/?hush]", 2),
        (CloudConfig, "a: *hush", 2),
        (CloudConfig, "a: !hush", 2),
        (CloudConfig, "a: 1\n---\nb: hush", 4),
        (Autoinstall, "storage:\n  part / --hush", 4),
        (Yaml, "network --hush", 1),
        (Json, "{\n\"hush\": 1,}", 2),
        (Toml, "hush = 1\nhush = 2", 2),
        (Kickstart, "%packages\nrepo --name=hush\n%end", 2),
        (Kickstart, "text\nhush: [1]", 2),
        (Kickstart, "text\n%post\nhush", 2),
        (Preseed, "d-i a/b string \\\n  c\nmounts: [hush]", 3),
        (Preseed, "# a\n  # hush", 2),
    ] {
        let faults = format.check(&whole(format, text));
        assert!(
            matches!(faults.as_slice(), [fault] if fault.is_fatal && fault.line == line && !fault.problem.contains("hush")),
            "{text}: {faults:?}"
        );
    }
}

#[test]
fn what_installers_take_passes_unchanged() {
    for (format, text) in [
        (CloudConfig, "a: [1,\n2] #\tnote\r\nb: \"\t\"\nc: |\n  x\ty"),
        (CloudConfig, "a: &x {b: !!binary eA==}\nc: {<<: *x}"),
        (
            CloudConfig,
            "runcmd: [[tar, xf, -], [wget, -O, -, a]]\nb: 'c'# note",
        ),
        (Autoinstall, "kernel: {flavor: hwe}\nsnaps:"),
        (
            Preseed,
            "# note\nd-i a/b note\r\nd-i a/c \\\n string \\\n x\n\nd-i a/b seen true",
        ),
        (
            Kickstart,
            "%packages\n@Server with GUI\n-iwl* # no radio\n%end\nrepo --name=a\n%addon kdump\n%end\n%packages\n%end",
        ),
        (
            Kickstart,
            "%post\ncat >f <<E\n%wheel ALL=(ALL) ALL\nkey: value\nE\n%end",
        ),
    ] {
        let text = whole(format, text);
        assert_eq!(
            (format.check(&text), format.merged(&text)),
            (Vec::new(), None),
            "{text}"
        );
    }
}

#[test]
fn a_line_that_may_be_a_mistake_gets_a_warning() {
    for (format, text) in [
        (Kickstart, "text\nselinx --permissive"),
        (Preseed, "d-i a/b note\npart / --size=1000"),
    ] {
        let faults = format.check(text);
        assert!(
            matches!(faults.as_slice(), [fault] if !fault.is_fatal && fault.line == 2),
            "{text}: {faults:?}"
        );
    }
}

#[test]
fn a_key_that_a_loop_repeats_keeps_all_its_values() {
    let lines = (0..20_000).map(|number| format!("runcmd: [{number}]\napt: {{k{number}: 1}}\n"));
    let text = whole(CloudConfig, &lines.collect::<String>());
    let merged = documents(&CloudConfig.merged(&text).unwrap(), Dialect::PyYaml).unwrap();
    assert_eq!(
        merged[0].get("runcmd").unwrap().items().unwrap().len(),
        20_000
    );
    assert_eq!(merged[0].get("apt").unwrap().pairs().unwrap().len(), 20_000);
}

#[test]
fn aliases_that_would_fill_the_memory_get_a_warning() {
    let levels = (1..40).map(|level| format!("a: &n{level} [*n{0}, *n{0}]\n", level - 1));
    let text = whole(
        CloudConfig,
        &format!("a: &n0 x\n{}", levels.collect::<String>()),
    );
    assert!(matches!(CloudConfig.check(&text).as_slice(), [fault] if !fault.is_fatal));
    assert_eq!(CloudConfig.merged(&text), None);
}

#[test]
fn a_merge_keeps_spellings_and_never_mixes_two_layouts() {
    let text = whole(
        Autoinstall,
        "apt: {geoip: no, primary: [a]}\napt: {primary: ['no', 0644]}\nstorage: {layout: x}\nstorage: {config: y}",
    );
    let expected = whole(
        Autoinstall,
        "apt:\n  geoip: no\n  primary:\n  - 'no'\n  - 0644\nstorage:\n  config: y",
    );
    assert_eq!(Autoinstall.merged(&text), Some(expected + "\n"));
}

#[test]
fn a_merge_keeps_blocks_tags_and_what_only_cloud_init_takes() {
    let text = whole(
        CloudConfig,
        "runcmd: [[tar, xf, -]]# note\nruncmd:\n- |\n  a\n\n   b\n- \"c\\n\"\nx: [{y: !!binary eA==, z: }, !!set {k}, []]",
    );
    let expected = whole(
        CloudConfig,
        "runcmd:\n- - tar\n  - xf\n  - '-'\n- |\n  a\n\n   b\n- \"c\\n\"\nx:\n- y: !!binary eA==\n  z:\n- !!set\n  k:\n- []\n",
    );
    assert_eq!(CloudConfig.merged(&text), Some(expected));
}

#[test]
fn a_hook_with_its_own_mirror_or_ssh_keeps_the_defaults_of_the_installer() {
    let text = whole(
        Autoinstall,
        "ssh: {allow-pw: false}\napt: {fallback: abort}\nssh: {install-server: true}\napt: {primary: [b]}",
    );
    let expected = whole(
        Autoinstall,
        "ssh:\n  install-server: true\napt:\n  primary:\n  - b",
    );
    assert_eq!(Autoinstall.merged(&text), Some(expected + "\n"));
}

#[test]
fn a_second_hook_keeps_the_ssh_settings_of_the_first() {
    let text = whole(
        Autoinstall,
        "ssh: {allow-pw: true}\nssh: {allow-pw: false}\nssh: {install-server: true}",
    );
    assert!(
        Autoinstall
            .merged(&text)
            .unwrap()
            .contains("allow-pw: false")
    );
}

#[test]
fn a_user_whom_both_sides_name_gets_the_keys_of_both() {
    let text = whole(
        CloudConfig,
        "users: [default, {name: root, ssh_authorized_keys: [a]}]\nusers: [{name: root, ssh_authorized_keys: [b]}]",
    );
    let merged = documents(&CloudConfig.merged(&text).unwrap(), Dialect::PyYaml).unwrap();
    assert_eq!(
        as_json(&merged[0])["users"],
        json!(["default", {"name": "root", "ssh_authorized_keys": ["a", "b"]}])
    );
}

fn random_map(random: &mut StdRng, depth: u8) -> Map<String, Value> {
    let mut map = Map::new();
    for key in ["runcmd", "late-commands", "apt", "ssh", "locale", "proxy"] {
        let text = format!("echo '{}': #\n\"é\"", random.random::<u64>());
        let value = match key {
            _ if random.random_bool(0.3) => continue,
            "runcmd" | "late-commands" => json!([text, ["sh", "-c", text]]),
            "apt" | "ssh" if depth > 0 => random_map(random, depth - 1).into(),
            _ => text.into(),
        };
        map.insert(key.to_owned(), value);
    }
    map
}

/// What a reader gets that takes the last of equal keys.
fn as_json(node: &YamlNode) -> Value {
    match (node.pairs(), node.items()) {
        (Some(pairs), _) => pairs
            .iter()
            .map(|(key, value)| (key.text().unwrap(), as_json(value)))
            .collect(),
        (_, Some(items)) => items.iter().map(as_json).collect(),
        _ => node.text().into(),
    }
}

fn assert_merged(earlier: &Value, later: &Value, merged: &Value) {
    match (earlier, later) {
        (Value::Object(one), Value::Object(other)) => {
            let keys: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
            keys.into_iter()
                .for_each(|key| assert_merged(&earlier[key], &later[key], &merged[key]));
        }
        (Value::Array(one), Value::Array(other)) => {
            assert_eq!(*merged, json!([one.clone(), other.clone()].concat()))
        }
        (only, Value::Null) | (_, only) => assert_eq!(merged, only),
    }
}

#[test]
fn a_merge_loses_no_command_and_no_key_that_only_one_side_has() {
    for seed in 0..200 {
        let random = &mut StdRng::seed_from_u64(seed);
        let (own, hook) = (random_map(random, 2), random_map(random, 2));
        let lines = own
            .iter()
            .chain(&hook)
            .map(|(key, value)| format!("{key}: {value}\n"));
        let text = whole(CloudConfig, &lines.collect::<String>());
        let merged = CloudConfig.merged(&text).unwrap_or(text);
        assert_merged(
            &own.into(),
            &hook.into(),
            &as_json(&documents(&merged, Dialect::PyYaml).unwrap()[0]),
        );
    }
}
