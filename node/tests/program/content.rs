//! `muster content`, with an OS of the user's own.

use std::fs;

use crate::process::said;
use crate::process::workstation::{Workstation, WorkstationSite, until};
use crate::site_files::logged_in;

const FILES: &[(&str, &str)] = &[
    ("content.yaml", "name: ours\nversion: 1.0.0\n"),
    (
        "params.yaml",
        "name: color\nschema: {enum: [red, blue]}\n---\nname: pin\nsecure: true\n",
    ),
    (
        "bootenvs.yaml",
        "name: ours\nsystem: ours\ninstalls: true\nchecks: ours/checks\nkernel_args: 'from={{ medium.name }}'\n\
         files: [{path: answers, template: ours/answers}]\n",
    ),
    (
        "templates/answers",
        "{% include \"ours/greeting\" %} {{ params.color }} {{ params.pin | default(value='') }}\n\
      {% if params.late %}{{ render(template=params.late) }}{% endif %}",
    ),
    ("templates/greeting", "hello"),
    (
        "templates/checks",
        "{% if not params.color %}error: `color` is missing\n{% endif %}\
         {% if params.pin %}warning: pin {{ params.pin }} is sent in clear\n{% endif %}",
    ),
];

const MEDIUM: &str =
    "{kind: medium, name: ours, system: ours, files: {k: vmlinuz}, boot: {kernel: k}}";
const ORDER: &str = "machines install a-1 --bootenv ours";

fn write(user: &Workstation, path: &str, bytes: impl AsRef<[u8]>) {
    let path = user.path(path);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, bytes).unwrap();
}

fn apply(user: &Workstation, documents: &str, code: i32, part: &str) {
    write(user, "site.yaml", documents);
    user.check("apply -f site.yaml", code, part);
}

fn with_folder() -> (Workstation, WorkstationSite) {
    let (user, site) = logged_in();
    for (path, text) in FILES {
        write(&user, &format!("ours/{path}"), text);
    }
    (user, site)
}

fn ready() -> (Workstation, WorkstationSite) {
    let (user, site) = with_folder();
    user.check("content install -f ours", 0, "installed");
    apply(&user, MEDIUM, 0, "");
    user.done("params set color red");
    (user, site)
}

fn next_version(user: &Workstation) {
    write(user, "ours/content.yaml", "name: ours\nversion: 1.1.0\n");
    write(user, "ours/templates/greeting", "welcome");
}

/// Reads the boot script as the machine does, which opens an attempt.
fn boot(user: &Workstation, site: &WorkstationSite) -> String {
    fetch(
        user,
        &format!(
            "http://127.0.0.1:{}/boot.ipxe?mac=52:54:00:00:00:01",
            site.record["boot_port"]
        ),
    )
}

fn fetch(user: &Workstation, url: &str) -> String {
    said(
        &user
            .program("curl")
            .args(["-sfm", "30", url])
            .output()
            .unwrap(),
    )
}

/// Runs the command that a refusal ends with.
fn follow(user: &Workstation, refusal: &str) {
    let (_, command) = refusal.rsplit_once("`muster ").unwrap();
    user.done(command.split('`').next().unwrap());
}

#[test]
fn objects_of_content_are_read_only_and_go_with_it() {
    let (user, _site) = ready();
    user.check("content install -f ours", 0, "unchanged");
    user.check("templates get ours/greeting", 0, "owned_by: ours");
    apply(
        &user,
        "{kind: template, name: ours/greeting, contents: mine}",
        4,
        "read-only",
    );
    user.check("bootenvs delete ours", 4, "read-only");
    user.check("params delete --where name=color --yes", 1, "read-only");
    user.check("params set color green --machine a-1", 1, "machine `a-1`");

    user.done(ORDER);
    user.check("content remove ours", 4, "machine `a-1`");
    user.done("machines cancel a-1");
    user.done("content remove ours");
    user.check("templates get ours/greeting", 3, "");
    user.check("params get color", 3, "");
}

#[test]
fn an_order_says_all_that_is_missing_and_warns_without_secrets() {
    let (user, _site) = with_folder();
    let refusal = user.check(
        "machines install a-1 --bootenv debian-12",
        1,
        "muster media add debian-12",
    );
    assert!(
        refusal.contains("muster params set ssh_authorized_keys"),
        "{refusal}"
    );

    user.done("content install -f ours");
    apply(&user, MEDIUM, 0, "");
    user.check(ORDER, 1, "`color` is missing");
    user.done("params set color red");
    user.done("params set pin sesame");
    user.check(ORDER, 0, "pin <secure> is sent in clear");
    user.check("params unset color", 1, "`color` is missing");
}

#[test]
fn a_template_that_lacks_its_medium_says_how_to_add_it() {
    let (user, _site) = logged_in();
    user.done("content install debian-12");
    let render = "render a-1 debian/preseed.cfg";
    user.check(render, 1, "muster media add debian-12");
    write(&user, "draft", "{{ medium.name }}");
    user.check(
        &format!("{render} -f draft"),
        1,
        "needs an installer image: there is no medium for `debian-12`",
    );
    write(&user, "draft", "{{ machine.name }}");
    user.check(&format!("{render} -f draft"), 0, "a-1");
}

#[test]
fn a_dry_run_foresees_the_content_that_an_order_would_install() {
    let (user, _site) = logged_in();
    let order = "machines install a-1 --bootenv debian-12 --dry-run";
    user.check(order, 1, "muster media add debian-12");
    user.check(
        &format!("{order} --force"),
        0,
        "this would install the content pack",
    );
    user.check(&order.replace("a-1", "none"), 3, "`none`");
    user.check(
        "machines boot a-1 --bootenv memtest --dry-run",
        1,
        "muster media add memtest",
    );

    apply(&user, &MEDIUM.replace("ours", "debian-12"), 0, "");
    for order in ["a-1", "--where name=a-1"].map(|it| order.replace("a-1", it)) {
        user.check(&order, 0, "a-1 would be installed with debian-12");
    }
    user.done("machines lock a-1");
    user.check(order, 4, "locked");
    user.check("bootenvs get debian-12", 3, "");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn an_order_and_a_lock_are_sentences_on_a_terminal_and_records_elsewhere() {
    let (user, _site) = logged_in();
    for (line, sentence, field, undo) in [
        (
            "machines install a-1 --bootenv deb",
            "a-1: install of deb requested",
            "attempts",
            "machines cancel a-1",
        ),
        (
            "machines lock a-1",
            "a-1 is locked",
            "uuid",
            "machines unlock a-1",
        ),
    ] {
        let json = format!("\"{field}\":");
        for (flag, shown) in [("", sentence), ("-o json", json.as_str())] {
            let terminal = user.terminal(&format!("muster {line} {flag}"));
            terminal.shows(shown);
            assert_eq!(terminal.exit_code(), 0, "{line} {flag}");
            user.done(undo);
        }
        let piped = user.check(line, 0, &format!("{field}: "));
        assert!(!piped.contains(sentence), "{piped}");
        user.done(undo);
    }
}

#[test]
fn an_upgrade_shows_what_machines_would_get_and_spares_running_installs() {
    let (user, site) = ready();
    user.done("params set pin sesame");
    user.done(ORDER);
    assert!(boot(&user, &site).contains("from=ours"));
    next_version(&user);
    user.check("content install -f ours", 4, "content upgrade");
    user.check(
        "content upgrade -f ours --dry-run",
        0,
        "+welcome red <secure>",
    );
    user.check("content upgrade -f ours --yes", 4, "machine `a-1`");
    user.check(
        "content upgrade -f ours --yes --force --wait 1s",
        7,
        "machine `a-1`",
    );
    user.check("render a-1 ours/answers", 0, "hello red sesame");
    user.done("content install debian-12");

    user.done("machines cancel a-1");
    user.check("content upgrade -f ours", 2, "--yes");
    user.check(
        "content upgrade -f ours --yes",
        0,
        "machine a-1, files.answers",
    );
    user.check("render a-1 ours/answers --bootenv ours", 0, "welcome red");
    user.check("content upgrade -f ours", 0, "up to date");
    user.check("content upgrade", 0, "up to date");

    write(&user, "ours/content.yaml", "name: ours\nversion: 1.0.5\n");
    user.check("content upgrade -f ours --yes", 4, "--downgrade");
    user.done("content upgrade -f ours --yes --downgrade");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn an_upgrade_does_not_replace_one_that_came_while_it_asked() {
    let (user, _site) = ready();
    next_version(&user);
    let mut terminal = user.terminal("muster content upgrade -f ours");
    assert!(terminal.shows("[y/N]").contains("this will upgrade ours"));
    write(&user, "ours/content.yaml", "name: ours\nversion: 1.2.0\n");
    user.done("content upgrade -f ours --yes");
    terminal.press("y\n");
    terminal.shows("in the meantime");
    assert_eq!(terminal.exit_code(), 4);
    user.check("content list", 0, "1.2.0");
}

#[test]
fn a_running_install_keeps_its_medium() {
    let (user, site) = ready();
    user.done(ORDER);
    boot(&user, &site);
    user.done("artifacts upload site.yaml --path newer");
    let newer = MEDIUM.replace("vmlinuz", "newer");
    apply(&user, &newer, 4, "machine `a-1`");
    user.check(
        "artifacts upload site.yaml --path vmlinuz",
        1,
        "part of medium `ours`",
    );
    apply(&user, &newer.replace("name: ours", "name: newer"), 0, "");
    user.done("params set install-medium typo");
    assert!(boot(&user, &site).contains("from=ours"));
    user.done("params set install-medium newer");
    assert!(boot(&user, &site).contains("from=ours"));
    user.done("machines cancel a-1");
    user.done(ORDER);
    assert!(boot(&user, &site).contains("from=newer"));
}

#[test]
fn content_takes_other_names_where_the_site_has_its_own() {
    let (user, _site) = with_folder();
    let own = "{kind: bootenv, name: ours}\n---\n{kind: template, name: ours/greeting, contents: mine}\n---\n\
               {kind: param, name: color, default: 7}";
    apply(&user, own, 0, "");
    let refusal = user.check("content install -f ours", 4, "--keep-param color");
    user.check("templates get ours/answers", 3, "");
    follow(&user, &refusal);
    apply(&user, MEDIUM, 0, "");
    user.check(
        "machines install a-1 --bootenv muster-ours",
        1,
        "`muster-color` is missing",
    );
    user.done("params set muster-color blue");

    next_version(&user);
    user.done("content upgrade -f ours --yes");
    user.check("render a-1 ours/answers", 0, "welcome blue");
    user.done("content remove ours");
    user.check("render a-1 ours/greeting", 0, "mine");
    user.check("params get color", 0, "default: 7");
    apply(
        &user,
        "{kind: content, name: c, version: 1.0.0, bootenvs: [{name: ours}]}",
        4,
        "replaces nothing",
    );
}

#[test]
fn values_that_the_site_already_has_are_kept() {
    let (user, _site) = with_folder();
    apply(
        &user,
        "{kind: profile, name: global, params: {color: 7, pin: sesame}}",
        0,
        "",
    );
    follow(
        &user,
        &user.check("content install -f ours", 4, "profile `global`"),
    );
    let profile = user.check("profiles get global", 0, "color: 7");
    assert!(!profile.contains("sesame"), "{profile}");
}

#[test]
fn a_hook_is_rendered_and_cannot_be_broken_unnoticed() {
    let (user, _site) = ready();
    let hook = |text: &str| format!("kind: template\nname: late\ncontents: |\n  {text}");
    apply(
        &user,
        &hook(
            "echo {{ \"it's\" | shell }} {{ '10.0.0.5/23' | netmask }} {{ machine.name | base64 }}",
        ),
        0,
        "",
    );
    user.done("params set late late --force");
    user.done(ORDER);
    user.check(
        "render a-1 ours/answers",
        0,
        r"echo 'it'\''s' 255.255.254.0 YS0x",
    );
    apply(
        &user,
        &hook("{{ render(template='late') }}"),
        1,
        "nested at most",
    );
    user.check("templates delete late", 1, "machine `a-1`");
}

#[test]
fn a_copy_is_independent_of_its_original() {
    let (user, _site) = ready();
    user.done("content copy ours mine");
    write(&user, "mine/templates/ours/greeting", "howdy");
    user.done("content install -f mine");
    user.done("machines install a-1 --bootenv mine");
    user.check("render a-1 mine/ours/answers", 0, "howdy red");
    user.check("render a-1 ours/answers", 0, "hello red");
    for os in ["debian-12", "rocky-9", "ubuntu-24.04", "image"] {
        user.done(&format!("content copy {os} my-{os}"));
        user.done(&format!("content install -f my-{os}"));
    }
}

#[test]
fn an_archive_from_windows_is_the_same_content() {
    let (user, _site) = ready();
    for (path, text) in FILES {
        let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        write(
            &user,
            &format!("saved/{path}"),
            Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)),
        );
    }
    assert!(
        user.program("tar")
            .args(["czf", "ours.tgz", "./saved"])
            .status()
            .unwrap()
            .success()
    );
    user.check("content upgrade -f ours.tgz", 0, "up to date");
    user.check("content install -f site.yaml", 2, "no .tar");
    write(&user, "ours/bootenvs.yaml", "name: ours\nkernal: x");
    user.check("content upgrade -f ours", 2, "ours/bootenvs.yaml");
}

#[test]
fn an_export_brings_content_to_an_empty_cluster() {
    let (user, _site) = ready();
    user.done("content install rocky-9");
    user.done("export out");
    let _other = user.site("b");
    user.done("--data-dir b machines delete b-1");
    user.done("--data-dir b artifacts upload base.yaml --path vmlinuz");
    user.done("--data-dir b apply -f out");
    user.check("--data-dir b render a-1 ours/answers", 0, "hello red");
    user.check("--data-dir b content upgrade", 0, "up to date");
    user.done("--data-dir b diff -f out");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn params_are_set_as_people_type_them() {
    let (user, _site) = logged_in();
    let mut terminal = user.terminal("muster params set root-password-hash --ask");
    for prompt in ["Secret: ", "Once more: "] {
        terminal.shows(prompt);
        terminal.enter_hidden("sesame");
    }
    assert_eq!(terminal.exit_code(), 0);
    user.check(
        "params set admin-password-hash sesame",
        1,
        "admin-password-hash",
    );
    write(
        &user,
        "keys",
        "\u{feff}# ours\r\nssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG a: b\r\n\r\nssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG c\r\n",
    );
    user.done("params set ssh_authorized_keys -f keys");
    user.check(
        "params set install_passphrase sesame",
        2,
        "did you mean `install-passphrase`",
    );
    user.check("params set ssh_authorized_keys id.pub", 2, "-f id.pub");
    user.done("params set keyboard no");
    user.check("params unset keyboard --machine a-1", 0, "profile global");
    user.done(r#"params set install-disk {"size":"largest"}"#);
    user.done(r#"params set install-disk {"serial":"S1"}"#);

    apply(
        &user,
        "{kind: template, name: all, contents: '{{ params | json }}'}",
        0,
        "",
    );
    let params: serde_json::Value = serde_json::from_str(&user.done("render a-1 all")).unwrap();
    let hash = params["root-password-hash"].as_str().unwrap();
    let salt = hash
        .strip_prefix("$6$")
        .unwrap()
        .rsplit_once('$')
        .unwrap()
        .0;
    let openssl = user
        .program("openssl")
        .args(["passwd", "-6", "-salt", salt, "sesame"])
        .output();
    let expected = serde_json::json!({
        "root-password-hash": said(&openssl.unwrap()).trim(),
        "ssh_authorized_keys": ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG a: b", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG c"],
        "keyboard": "no",
        "install-disk": {"serial": "S1"},
    });
    assert_eq!(params, expected);
}

#[test]
fn booting_something_else_neither_starts_nor_ends_an_install() {
    let (user, _site) = ready();
    user.check("machines boot a-1 --bootenv ours", 2, ORDER);
    user.check(
        "machines boot a-1 --bootenv memtest",
        1,
        "muster media add memtest",
    );
    user.done("machines boot a-1 --bootenv hold");
    user.check("machines get a-1", 0, "bootenv: hold");
    user.done(ORDER);
    user.check(
        "machines boot a-1 --bootenv local",
        4,
        "machines cancel a-1",
    );
}

#[test]
fn a_site_with_undeclared_params_of_the_common_names_keeps_working() {
    let (user, _site) = logged_in();
    let own = "{kind: profile, name: global, params: {mirror: deb, packages: 3, root-password-hash: x}}\n---\n\
               {kind: template, name: pre, contents: '{{ params[\"root-password-hash\"] }} {{ params.mirror }}'}";
    apply(&user, own, 0, "");
    let set = "media mirror rocky-9 http://mirror.example.org/rocky";
    user.check(set, 4, "for something else");
    let rename = "--rename param/root-password-hash=muster-root-password-hash";
    user.check("content install rocky-9", 4, rename);
    follow(
        &user,
        &user.check(
            &format!("content install rocky-9 {rename}"),
            4,
            "muster-packages",
        ),
    );
    user.done(set);
    user.check("machines params a-1", 0, "muster-mirror");
    user.check(
        "params set root-password-hash $6$a$b",
        2,
        "`muster-root-password-hash`",
    );
    user.check("render a-1 pre", 0, "x deb");
    user.check("profiles get global", 0, "root-password-hash: x");
}

#[test]
fn content_uses_a_declaration_of_the_site_only_if_that_takes_no_other_types() {
    let (user, _site) = with_folder();
    let install = "content install common --keep-param timezone";
    for schema in ["{}", "{type: [string, array]}"] {
        apply(
            &user,
            &format!("{{kind: param, name: timezone, schema: {schema}}}"),
            0,
            "",
        );
        user.check(install, 4, "`timezone` to have the type string");
    }
    apply(
        &user,
        "{kind: param, name: timezone, schema: {type: string}}",
        0,
        "",
    );
    user.done(install);
    user.done("content install memtest");
}

#[test]
fn secrets_of_content_are_not_in_the_params_that_go_by_http() {
    check_pin_is_withheld(ready());
}

#[test]
fn secrets_that_the_site_declares_for_content_are_not_there_either() {
    let (user, site) = with_folder();
    apply(&user, "{kind: param, name: pin, secure: true}", 0, "");
    user.done("content install -f ours --keep-param pin");
    user.done("params set color red");
    check_pin_is_withheld((user, site));
}

fn check_pin_is_withheld((user, site): (Workstation, WorkstationSite)) {
    user.done("params set pin sesame");
    apply(
        &user,
        "{kind: bootenv, name: live, kernel: vmlinuz, kernel_args: 'at={{ machine.url }}/t/{{ machine.token }}'}",
        0,
        "",
    );
    user.done("machines boot a-1 --bootenv live");
    let script = boot(&user, &site);
    let base = script
        .split(' ')
        .find_map(|it| it.strip_prefix("at="))
        .unwrap();
    let params = fetch(&user, &format!("{base}/params.json"));
    assert!(
        params.contains("red") && !params.contains("sesame"),
        "{params}"
    );

    apply(
        &user,
        "{kind: param, name: own, secure: true, default: given}",
        0,
        "",
    );
    assert!(fetch(&user, &format!("{base}/params.json")).contains("given"));
    until("the entry of the secret", || {
        let record = user.done("audit list --kind secret --key a-1 -o json");
        record.contains("can have own\"") && record.contains("127.0.0.1")
    });
}

#[test]
fn a_machine_that_its_medium_does_not_fit_is_told_so_when_it_is_written() {
    let (user, _site) = ready();
    user.done(ORDER);
    user.check(
        "params set architecture arm64 --machine a-1",
        0,
        "media add ours --arch arm64",
    );
    user.check("machines get a-1", 0, "available: false");
}

#[test]
fn a_medium_stays_while_a_template_has_its_url() {
    let (user, _site) = ready();
    for (path, code) in [
        ("ours.iso", 4),
        ("ours/BaseOS", 4),
        ("ours", 4),
        ("ours-2/k", 0),
    ] {
        apply(
            &user,
            &format!("{{kind: template, name: t, contents: 'url --url=http://n1/media/{path}'}}"),
            0,
            "",
        );
        user.check("media remove ours", code, "");
    }
}

/// Installs a version of the built-in pack `common` that has nothing in it.
pub fn install_old_common(user: &Workstation) {
    apply(user, "{kind: content, name: common, version: 1.0.0}", 0, "");
}

#[test]
fn a_new_built_in_name_leaves_the_param_of_the_site_alone() {
    for declaration in ["", "{kind: param, name: install-interface}\n---\n"] {
        let (user, _site) = logged_in();
        install_old_common(&user);
        let site = format!(
            "{declaration}{{kind: machine, name: a-1, macs: ['52:54:00:00:00:01'], params: {{install-interface: eno1}}}}\n---\n\
            {{kind: medium, name: rocky-9, system: rocky-9, mirror: 'http://mirror.example.org/9', files: {{k: vmlinuz}}, boot: {{kernel: k}}}}"
        );
        apply(&user, &site, 0, "");
        user.check(
            "content upgrade --yes",
            0,
            "is called `muster-install-interface`",
        );
        user.check("content upgrade --yes", 0, "up to date");
        write(
            &user,
            "key.pub",
            "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana",
        );
        user.done("params set ssh_authorized_keys -f key.pub");
        user.done("machines install a-1 --bootenv rocky-9");
        user.check("machines get a-1", 0, " install-interface: eno1");
    }
}

#[test]
fn a_new_built_in_workflow_leaves_that_of_the_site_alone() {
    let (user, _site) = logged_in();
    let site = "{kind: content, name: operations, version: 1.0.0, workflows: [{name: retire, steps: [{approve: old}]}]}\n---\n\
        {kind: workflow, name: rolling-reboot, steps: [{approve: ours}]}";
    apply(&user, site, 0, "");
    user.check(
        "content upgrade --yes",
        0,
        "is called `muster-rolling-reboot`",
    );
    user.check("workflows get rolling-reboot", 0, "ours");
    user.check("workflows get retire", 0, "erase");
}

#[test]
fn a_mere_word_in_an_old_pack_does_not_give_it_the_param_of_the_site() {
    let (user, _site) = logged_in();
    let site = "{kind: content, name: common, version: 1.0.0, description: Uses no repositories}\n---\n\
        {kind: machine, name: a-1, macs: ['52:54:00:00:00:01'], params: {repositories: epel}}";
    apply(&user, site, 0, "");
    user.check(
        "content upgrade --yes",
        0,
        "is called `muster-repositories`",
    );
}
