//! What destructive commands do in a cluster with a fault. A stand-in plays the node.

use std::io::Write as _;
use std::os::unix::net::UnixListener;

use serde_json::{Value, json};

use crate::process::workstation::Workstation;
use crate::stand_in::request;

const SOCKET: &str = "MUSTER_SOCKET=node.sock";

/// Its node gives this answer to requests that have `part` in their first line. All others succeed.
fn desk_with_node(part: &'static str, status: u16, body: Value) -> Workstation {
    let desk = Workstation::new();
    let listener = UnixListener::bind(desk.path("node.sock")).unwrap();
    std::thread::spawn(move || {
        for mut client in listener.incoming().map_while(Result::ok) {
            let (status, body) = match request(&client).0.first() {
                Some(line) if line.contains(part) => (status, body.clone()),
                _ => (200, json!({})),
            };
            let headers = "muster-node: n1\r\nconnection: close";
            write!(client, "HTTP/1.1 {status} Any\r\n{headers}\r\n\r\n{body}").unwrap();
        }
    });
    desk
}

#[test]
fn a_machine_that_cannot_be_read_is_not_installed_as_a_new_one() {
    let problem = json!({"code": "internal", "detail": "the search has failed"});
    let desk = desk_with_node("/search/machines", 500, problem);
    let install = format!("{SOCKET} machines install web1 --bootenv os");
    desk.check(
        &format!("{install} --mac 52:54:00:00:01:01"),
        1,
        "the search has failed",
    );
    desk.done(&install);
}

#[test]
#[ignore = "needs script, for a terminal"]
fn the_loss_of_files_with_a_node_is_confirmed_by_a_person_or_by_yes() {
    let impact = json!({"live": false, "last_copies": [{"name": "base.img"}]});
    let desk = desk_with_node("/impact", 200, impact);
    let warning = "no live node has `base.img`";
    desk.check(&format!("{SOCKET} nodes delete n2"), 0, warning);
    let delete = format!("env {SOCKET} muster nodes delete n2");
    let mut asked = desk.terminal(&delete);
    assert!(asked.shows("[y/N]").contains(warning));
    asked.press("n\n");
    assert_eq!(asked.exit_code(), 1);
    let confirmed = desk.terminal(&format!("{delete} --yes"));
    assert!(confirmed.shows("is deleted").contains(warning));
    assert_eq!(confirmed.exit_code(), 0);
}
