//! Where an unknown machine shows after it has asked for its script. curl plays its boot loader.

use std::fs;

use crate::process::said;
use crate::process::workstation::{Workstation, until};

const MAC: &str = "52:54:00:00:77:57";

#[test]
fn a_held_machine_is_in_the_list_the_log_and_the_doctor_until_it_is_added() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    let url = format!(
        "http://127.0.0.1:{}/boot.ipxe?mac={MAC}",
        site.record["boot_port"]
    );
    let script = desk.program("curl").args(["-sS", &url]).output().unwrap();
    assert!(script.status.success(), "{script:?}");
    until("the line in the log", || {
        let log = fs::read_to_string(site.dir.with_extension("log")).unwrap();
        log.lines()
            .any(|line| line.contains("an unknown machine") && line.contains(MAC))
    });
    let shown = || {
        ["machines unknown", "doctor"]
            .map(|line| said(&desk.command(line).output().unwrap()).contains(MAC))
    };
    assert_eq!(shown(), [true, true]);
    desk.done(&format!("machines add web1 --mac {MAC}"));
    assert_eq!(shown(), [false, false]);
}
