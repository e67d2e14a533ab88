//! The switch keeps the passphrases that may open disks.

use muster_model::InstallStatus;
use serde_json::json;

use super::unfinalized;
use crate::machines::jobs::claims::secret;

#[test]
fn installed_machines_keep_their_present_passphrase() {
    let mut world = unfinalized(3);
    world.put(
        "param",
        json!({"name": "install-passphrase", "secure": true}),
    );
    world.put(
        "profile",
        json!({"name": "global", "sealed": {"install-passphrase": secret(1)}}),
    );
    let machines = ["m1", "m2", "m3"].map(|name| world.uuid(name));
    world.run(world.install_order("m1"));
    let attempt = world.begin_install(machines[0]);
    world.end_install(machines[0], attempt, InstallStatus::Done);
    world.run(world.install_order("m2"));
    world.begin_install(machines[1]);
    assert_eq!(world.state.passphrases_below(2).count(), 0);

    world.finalize();
    let counts = machines.map(|machine| world.state.lifecycle(machine).passphrases.len());
    assert_eq!(counts, [1, 1, 0]);
}
