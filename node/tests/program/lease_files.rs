//! Leases from the files of other servers, and back into such files.

use std::fs;

use crate::process::Operator;
use crate::process::workstation::Workstation;

#[test]
fn leases_are_tried_imported_once_and_exported() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    let line = |number: u16| {
        let [high, low] = number.to_be_bytes();
        format!("4000000000 52:54:00:01:{high:02x}:{low:02x} 10.77.{high}.{low} h{number} *\n")
    };
    // More than one request takes.
    let text = String::from_iter((256..1456).map(line));
    fs::write(desk.path("old"), &text).unwrap();
    desk.check(
        "leases import old",
        6,
        "1200 left out: no subnet has the address",
    );

    Operator::of(&site.dir).apply(
        "{kind: subnet, name: lab, cidr: 10.77.0.0/16, mode: 'off', pools: [10.77.1.1-10.77.9.0]}",
    );
    desk.check(
        "leases import old --dry-run",
        0,
        "1 will get another address: no pool gives out the address\n  10.77.1.0\n",
    );
    desk.check("leases get 10.77.1.1", 3, "");
    desk.check("leases import old", 0, "1200 new, 0 changed, 0 unchanged");
    desk.check("leases import old", 0, "0 new, 0 changed, 1200 unchanged");
    desk.check("leases get 10.77.1.1", 0, "rule: imported");
    desk.check("audit list --kind lease", 0, "imported");

    let exported = desk
        .command("leases export --format dnsmasq")
        .output()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&exported.stdout), text);
    assert!(String::from_utf8_lossy(&exported.stderr).contains("dhcp-lease-max"));

    fs::write(desk.path("old"), line(1500) + "4000000000 52:54").unwrap();
    let said = desk.check("leases import old", 6, "old:2: a lease has five fields");
    assert!(said.contains("1 new"), "{said}");
}
