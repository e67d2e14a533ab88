//! `muster tokens`, `muster whoami`, `muster users add` and `muster users can`.

use crate::process::said;
use crate::process::workstation::Workstation;

/// What a script gets from `$(muster …)`.
fn printed(desk: &Workstation, line: &str) -> String {
    let output = desk.command(line).output().unwrap();
    assert!(output.status.success(), "{line}: {}", said(&output));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_service_account_gets_tokens_and_loses_them_one_by_one() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    desk.check(
        "users add deploy --robot --roles operater",
        1,
        "`operater` does not exist",
    );
    desk.check(
        "users add deploy --robot --roles operator",
        0,
        "tokens create deploy",
    );
    let old = printed(&desk, "tokens create deploy --name pipeline");
    let new = printed(
        &desk,
        "tokens create deploy --name pipeline --roles viewer --ttl 1h",
    );
    for (line, code, part) in [
        (format!("--token {old} whoami").as_str(), 0, "robot: true"),
        (
            &format!("--token {new} machines delete lab-1"),
            1,
            "this token of user `deploy`",
        ),
        ("users can deploy install machines/lab-1", 0, "yes: "),
        ("users can deploy write users", 1, "no: "),
        (
            "users can deploy instal machines",
            1,
            "did you mean `install`",
        ),
        ("users can delpoy read leases", 3, "did you mean `deploy`"),
        ("tokens list --user deploy", 0, "pipeline"),
        ("tokens revoke pipeline", 4, "give the id of one"),
        (&format!("tokens revoke {old}"), 0, "of deploy is revoked"),
        (&format!("--token {old} whoami"), 1, "revoked"),
        ("tokens revoke pipeline --dry-run", 0, "token"),
        (&format!("--token {new} machines list"), 0, "lab-1"),
        ("tokens revoke pipeline", 0, "is revoked"),
        ("tokens revoke pipeline", 3, "no valid token"),
    ] {
        desk.check(line, code, part);
    }
}

#[test]
fn a_new_person_logs_in_with_the_printed_password() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    let password = printed(&desk, "--data-dir lab users add eve --roles viewer");
    desk.check("--data-dir lab users add eve --roles admin", 4, "exists");
    std::fs::write(desk.path("password"), password).unwrap();
    desk.done(&format!("{} --username eve", site.login));
    desk.check("whoami", 0, "session: password");
    desk.check("tokens create --name cron", 0, "of eve is valid until");
    desk.check("tokens create admin --name mine", 1, "lacks the permission");
}

#[test]
fn root_is_known_by_the_login_behind_sudo() {
    let desk = Workstation::new();
    let _site = desk.site("lab");
    let uid = std::fs::read_to_string("/proc/self/loginuid")
        .ok()
        .and_then(|it| it.parse::<u32>().ok());
    let person = uid
        .filter(|uid| *uid != 0)
        .and_then(|uid| nix::unistd::User::from_uid(uid.into()).ok()?);
    let login = person.map_or("carol".to_owned(), |it| it.name);
    desk.check(
        "SUDO_USER=carol --data-dir lab whoami",
        0,
        &format!("login: {login}"),
    );
}
