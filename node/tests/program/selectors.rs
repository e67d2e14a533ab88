//! Lists, changes of many objects, and what tables look like.

use std::fs;

use serde_json::Value;

use crate::site_files::{logged_in, machines};

#[test]
#[ignore = "needs script, for a terminal"]
fn many_machines_are_listed_and_changed() {
    let (user, _site) = logged_in();
    fs::write(user.path("site.yaml"), machines(1..=1100)).unwrap();
    user.done("apply -f site.yaml");
    let json: Vec<Value> = serde_json::from_str(&user.done("machines list -o json")).unwrap();
    let yaml: Vec<Value> = serde_saphyr::from_str(&user.done("machines list -o yaml")).unwrap();
    assert_eq!((json.len(), json == yaml), (1101, true));
    assert_eq!(user.done("machines list -o json -l none"), "[]\n");
    let table = user
        .done("machines list -l rack=r0 --where name>m7 --sort -name --fields name,labels.rack");
    assert_eq!(table, "NAME  LABELS.RACK\nm9    r0\nm8    r0\n");

    user.done("machines lock m1");
    let patch = r#"machines patch -l rack -p {"description":"new"}"#;
    user.check(patch, 2, "--yes");
    user.check(&format!("{patch} --dry-run"), 6, "+description: new");
    user.check(
        &format!("{patch} --yes"),
        6,
        "1099 done, 0 unchanged, 1 refused, 0 left",
    );
    user.check(
        "machines delete --where locked --yes",
        1,
        "refused: machine `m1` is locked",
    );
    user.done("machines install -l rack=r1 --bootenv deb --yes");
    assert_eq!(
        user.done("machines list --where phase=armed --count"),
        "10\n"
    );
    user.check(
        "machines wait m10 --for phase=installed --timeout 1s",
        7,
        "pending",
    );
    user.check(
        r#"machines patch m2 -p [{"op":"add","path":"/labels/a","value":"b"}]"#,
        0,
        "a: b",
    );

    // A machine that begins to match while the question is open was not agreed to.
    let mut terminal = user.terminal("muster machines delete -l rack=r2");
    terminal.shows("delete 10 machines");
    user.done("machines label m2 rack=r2");
    terminal.press("y\n");
    assert_eq!(terminal.exit_code(), 0);
    assert_eq!(
        user.done("machines list -l rack=r2 --fields name"),
        "NAME\nm2\n"
    );
}

#[test]
#[ignore = "needs script, for a terminal"]
fn tables_are_for_people() {
    let (user, _site) = logged_in();
    user.done("machines install a-1 --bootenv deb");
    let table = user.check("TERM=xterm machines list", 0, " pending ");
    for heading in ["ADDRESS", "STATUS", "OS", "POWER", "SEEN"] {
        assert!(table.contains(heading), "{table}");
    }
    user.terminal("env TERM=xterm muster machines list")
        .shows("\x1b[33mpending");
    user.terminal("env TERM=xterm NO_COLOR=1 muster machines list")
        .shows(" pending ");
    user.check("TZ=IST-5:30 users list -o wide", 0, "+05:30");
    user.check("TZ=IST-5:30 users list -o json", 0, "Z\"");
    for resource in muster_types::resource::Resource::all() {
        user.done(&format!("{} list", resource.plural()));
    }
}

#[test]
fn a_typo_is_answered_with_the_nearest_name() {
    let (user, _site) = logged_in();
    fs::write(user.path("typo.yaml"), "kind: machnie\nname: m1").unwrap();
    fs::write(user.path("site.yaml"), machines(1..=2000)).unwrap();
    user.done("apply -f site.yaml");
    for (line, code, meant) in [
        ("machnies list", 2, "'machines'"),
        ("apply -f typo.yaml", 1, "`machine`?"),
        ("machines list --sort nmae", 1, "`name`?"),
        ("machines get n1999", 3, "`m1999`?"),
        ("machines install m1 --bootenv dbe", 3, "`deb`?"),
        ("nodes get m1", 3, "`n1`?"),
        ("sets get defualt", 3, "`default`?"),
        ("users token admni", 3, "`admin`?"),
        ("events watch --kind stpe", 1, "`step`?"),
    ] {
        user.check(line, code, meant);
    }
}

#[test]
fn labels_are_chosen_as_with_other_tools() {
    let (user, _site) = logged_in();
    fs::write(user.path("site.yaml"), machines(1..=39)).unwrap();
    user.done("apply -f site.yaml");
    for (selector, count) in [
        ("!rack", "1\n"),
        ("rack in (r1,r2)", "20\n"),
        ("rack notin (r1, r2),rack", "19\n"),
        ("rack==r1", "10\n"),
        ("rack = r1", "10\n"),
        ("rack=r[1,3]", "20\n"),
        ("rack!=r{1..3},rack", "9\n"),
        ("rack~r?", "39\n"),
    ] {
        let output = user
            .command("machines list --count -l")
            .arg(selector)
            .output()
            .unwrap();
        assert_eq!(crate::process::said(&output), count, "{selector}");
    }
    user.check("machines list -l rack=r1 -l rack=r2", 2, "rack in (r1, r2)");
    user.check(
        "machines delete -l rack=r* --yes",
        1,
        "if you mean a pattern",
    );
    user.check("machines list -l rack:r1", 1, "-l NAME=VALUE");
}
