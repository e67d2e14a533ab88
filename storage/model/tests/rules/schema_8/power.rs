//! The clean-up after power actions, power drivers, and new fields of BMCs.

use serde_json::{Value, json};

use crate::rules::cases::{delete, mac, put};
use crate::rules::schema_5::blanks::CLEANUP;
use crate::rules::schema_5::power::{address, bmc, cancel, holder, order, report, take};
use crate::rules::schema_5::{SceneLog, sealed, with};
use crate::rules::schema_6::claims::{claim, lab};
use crate::rules::schema_6::permissions::role;
use crate::rules::schema_7::bmc::{change, note, update};
use crate::rules::schema_7::machines::{edit, install};

/// The node that cleans up.
fn cleaner(machine: u8) -> Value {
    with(holder(machine), json!({"order": CLEANUP}))
}

pub fn take_for_cleanup(machine: u8, step: &str) -> Value {
    json!({"power": {"take_for_cleanup": {"by": cleaner(machine), "step": step}}})
}

pub fn end_cleanup(machine: u8, failure: Option<&str>) -> Value {
    json!({"power": {"end_cleanup": {"by": cleaner(machine), "failure": failure}}})
}

fn set_bios(machine: u8) -> Value {
    change(machine, json!({"bios": {"Sriov": true}}))
}

/// A cancelled BIOS change is withdrawn, and its machine is started again.
pub fn cleanups(log: &mut SceneLog) {
    log.send([
        take_for_cleanup(4, "configure"),
        set_bios(4),
        take(4, "configure"),
        note(4, json!({"task": "/tasks/1"})),
        take(4, "shutdown"),
        cancel(4),
    ]);
    log.send(["off", "configure", "on"].map(|step| take_for_cleanup(4, step)));
    log.send([end_cleanup(4, None)]);
}

/// BIOS values that could not be withdrawn fail the next action, until one sets them all.
pub fn failed_cleanups(log: &mut SceneLog) {
    log.send([
        set_bios(1),
        take(1, "configure"),
        report(1, "failed"),
        end_cleanup(1, Some("no answer")),
        order(1, "on"),
        end_cleanup(1, Some("no answer")),
        set_bios(1),
        take(1, "configure"),
        report(1, "done"),
    ]);
}

/// A new action takes over the start that a clean-up owes. A cancelled boot into an install owes none, only its ISO.
pub fn owed_starts(log: &mut SceneLog) {
    for (machine, next) in [(1, "cycle"), (2, "off")] {
        log.send([
            order(machine, "cycle"),
            take(machine, "off"),
            cancel(machine),
            order(machine, next),
            cancel(machine),
            take_for_cleanup(machine, "on"),
        ]);
    }
    log.send([
        install(3, "deb"),
        change(3, json!("virtual_media")),
        take(3, "configure"),
        take(3, "off"),
        cancel(3),
        take_for_cleanup(3, "on"),
        take_for_cleanup(3, "configure"),
        end_cleanup(3, None),
    ]);
}

/// A firmware update remembers the version that it replaces.
pub fn former_versions(log: &mut SceneLog) {
    log.send([
        update(3, "k"),
        take(3, "flash"),
        note(3, json!({"former_version": "1"})),
        note(3, json!("flash_ended")),
        report(3, "done"),
    ]);
}

/// Which drivers can be written, and what their machines can do.
pub fn drivers(log: &mut SceneLog) {
    let hook = json!({"name": "plugs", "protocol": "hook", "ids": ["1"], "secret_sealed": sealed(),
        "on_url": "https://h.invalid/on", "off_url": "https://h.invalid/off", "query_url": "https://h.invalid/"});
    let proxmox = |user: &str| json!({"name": "pve", "protocol": "proxmox", "url": "https://h.invalid:8006", "user": user});
    let drivers = [
        json!({"name": "plugs", "protocol": "hook"}),
        with(hook.clone(), json!({"broadcast": "10.77.0.255"})),
        hook,
        proxmox("root"),
        proxmox("muster@pve!power"),
        json!({"name": "wake", "protocol": "wol"}),
    ];
    let uses = |machine: u8, driver: &str, id: &str| {
        edit(machine, json!({"bmc": {"driver": driver, "address": id}}))
    };
    log.send(drivers.map(|driver| put("power_driver", driver)));
    log.send([
        role("plugs", json!({"verbs": ["write"], "kinds": ["drivers"]})),
        uses(1, "plugs", "2"),
        uses(1, "plugs", "1"),
        order(1, "shutdown"),
        set_bios(1),
        order(1, "cycle"),
        uses(2, "wake", &mac(3)),
        uses(2, "wake", &mac(2)),
        order(2, "off"),
        order(2, "on"),
        uses(3, "none", "1"),
        order(3, "on"),
        delete("power_driver", "plugs"),
    ]);
}

/// The settings and fields about BMCs, and a BIOS password that is encrypted.
pub fn new_fields(log: &mut SceneLog) {
    let bmc = with(
        bmc(&address(1)),
        json!({"virtual_media": true, "no_polling": true,
            "ssh": {"vendor": "dell", "host_key": "ssh-ed25519 AAAA", "start_command": "a", "kill_command": "b"}}),
    );
    let with_password = json!({"params": {"bios-settings": {"AdminPassword": "<secure>"}},
        "sealed": {"bios-settings AdminPassword": sealed()}});
    lab(log);
    log.send([
        put("settings", json!({"bmc_base_url": "no URL"})),
        put(
            "settings",
            json!({"bmc_base_url": "http://10.77.1.9", "no_bmc_polling": true,
                "bmc_quirks": [{"vendor": "Acme", "cd_target": "UsbCd"}]}),
        ),
        edit(1, json!({"bmc": bmc})),
        claim("ci", 1, json!({"bootenv": "deb", "power": true})),
        edit(2, with_password),
        delete("machine", "m2"),
    ]);
}
