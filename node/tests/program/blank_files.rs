//! Files that are empty, or have blank lines around a password.

use std::fs;

use serde_json::json;

use crate::export::apply;
use crate::site_files::logged_in;

#[test]
fn blank_lines_are_no_part_of_a_password() {
    let (user, _site) = logged_in();
    let saved = "correct-horse-staple\n   ";
    fs::write(user.path("saved"), format!("{saved}\n")).unwrap();
    // A password that was stored before 0.7.0 has the blank lines of its file.
    apply(
        &user,
        &[json!({"kind": "user", "name": "eve", "roles": ["admin"], "password": saved})],
    );
    user.done("login --username eve --password-file saved");

    user.done("--data-dir a users passwd eve --password-file saved");
    user.done("MUSTER_PASSWORD=correct-horse-staple login --username eve");
    user.done("login --username eve --password-file saved");
}

#[test]
fn an_empty_file_is_refused_as_a_param_and_warned_of_as_user_data() {
    let (user, _site) = logged_in();
    fs::write(user.path("empty"), "").unwrap();
    user.check(
        "params set bios-settings -f empty --machine a-1",
        2,
        "empty is empty",
    );
    apply(
        &user,
        &[
            json!({"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]}),
            json!({"kind": "pool", "name": "ci", "allow_unerased_disks": true}),
        ],
    );
    user.done("machines offer a-1 --pool ci");
    user.check(
        "machines claim --pool ci --holder db --user-data-file empty",
        0,
        "it is empty",
    );
}
