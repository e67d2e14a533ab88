//! A site in directories: what is read, and that a prune never takes "not read" for "removed".

use std::fs;
use std::os::unix::fs::symlink;

use crate::process::workstation::Workstation;
use crate::site_files::{logged_in, machines};

const PRUNE: &str = "apply -f site --set s --prune";

fn write(user: &Workstation, file: &str, text: &str) {
    let path = user.path(file);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

fn members(user: &Workstation) -> usize {
    user.done("sets get s").matches("machine ").count()
}

#[test]
fn a_prune_refuses_what_it_has_not_read() {
    let (user, _site) = logged_in();
    write(&user, "site/a.yaml", &machines(1..=1));
    write(&user, "site/b.yaml", &machines(2..=2));
    user.done(PRUNE);

    fs::remove_file(user.path("site/b.yaml")).unwrap();
    for moved in [
        "site/dc1/rack2/b.yaml",
        "site/dc1/B.JSON",
        "site/dc1/.b.yml",
    ] {
        write(&user, moved, &machines(2..=2));
        user.check(
            PRUNE,
            2,
            &format!("{moved}: files in subdirectories are not read; add -R"),
        );
        user.check("diff -f site --set s --prune", 2, moved);
        user.check("apply -f site --set s", 0, moved);
        user.check(&format!("{PRUNE} -R"), 0, "m2   unchanged");
        user.check(&format!("{PRUNE} -f {moved}"), 0, "m2   unchanged");
        fs::remove_file(user.path(moved)).unwrap();
    }
    for link in ["site/b.yaml", "site/dc2", "site/dc1/rack2/b.yaml"] {
        symlink("../unmounted", user.path(link)).unwrap();
        for flag in ["", "-R"] {
            user.check(
                &format!("{PRUNE} {flag}"),
                2,
                &format!("{link}: this link leads to ../unmounted"),
            );
        }
        fs::remove_file(user.path(link)).unwrap();
    }
    write(
        &user,
        ".gitmodules",
        "[submodule \"rack2\"]\n\tpath = site/dc1/rack2\n",
    );
    user.check(
        &format!("{PRUNE} -R"),
        2,
        "this submodule is not checked out",
    );
    fs::remove_file(user.path(".gitmodules")).unwrap();
    fs::create_dir(user.path("submodule")).unwrap();
    user.check(
        &format!("{PRUNE} -f submodule"),
        2,
        "submodule: there is no YAML or JSON file",
    );
    user.check(
        &format!("{PRUNE} -f -"),
        2,
        "standard input: the file is empty",
    );
    write(&user, "site/.b.yaml", "kind: machine\nname: m2\n  macs: [");
    user.check(PRUNE, 2, "site/.b.yaml:3");
    assert_eq!(members(&user), 2);

    fs::remove_file(user.path("site/.b.yaml")).unwrap();
    user.check(PRUNE, 0, "m2   deleted");
}

#[test]
fn what_is_no_part_of_the_site_is_left_out() {
    let (user, _site) = logged_in();
    write(&user, "site/dc1/a.yaml", &machines(1..=2));
    write(
        &user,
        "site/.gitlab-ci.yml",
        "apply:\n  script: !reference [.setup, script]\n",
    );
    write(&user, "site/.github/workflows/ci.yml", "name: ci\n");
    write(&user, "site/.drone.yml", "kind: pipeline\nname: default\n");
    write(&user, "site/ansible/play.yml", "- hosts: all\n");
    write(&user, "site/renovate.json", "{\"extends\": []}");
    symlink("ana@laptop.1", user.path("site/dc1/.#a.yaml")).unwrap();
    symlink("..", user.path("site/dc1/up")).unwrap();
    symlink("dc1/a.yaml", user.path("site/again.yaml")).unwrap();

    user.check(&format!("{PRUNE} -R"), 1, "renovate.json");
    for flags in [
        "--exclude ansible/ --exclude *.json",
        "--exclude ./site/ansible --exclude site/renovate.json",
    ] {
        user.done(&format!("{PRUNE} -R {flags}"));
    }
    write(
        &user,
        "site/.musterignore",
        "\u{feff}# Not for Muster\r\nansible\r\n/renovate.json\r\n",
    );
    user.done(&format!("{PRUNE} -R"));
    assert_eq!(members(&user), 2);
}

#[test]
fn a_file_that_is_too_large_is_refused_by_its_name() {
    let (user, _site) = logged_in();
    write(&user, "site/a.yaml", &machines(1..=1));
    let dump = fs::File::create(user.path("site/dump.json")).unwrap();
    dump.set_len(300_000_000).unwrap();
    for line in [
        "apply -f site",
        "diff -f site/dump.json",
        "machines create -f site/dump.json",
        "params set timezone -f site/dump.json",
    ] {
        let said = user.check(line, 2, "site/dump.json");
        assert!(said.contains("limit"), "{said}");
    }
    user.check("apply -f /dev/zero", 2, "larger than the limit of 128");
}
