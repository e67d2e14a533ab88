//! No single writer fills the budget of former marks, and an administrator can make room in it.

use std::ops::Range;

use muster_model::command::DiscoveryCommand;
use muster_model::state::Budget;
use muster_model::{Command, Mac, MarkSelection, ObjectKind, Rejection};
use serde_json::json;

use super::{World, has, mac, put, server, server_with};

/// How many MACs one write replaces.
const BATCH: u32 = 500;

/// More writes than fill the budget.
const WRITES: u32 = 1200;

/// A long name makes each mark costly, and so the tests short.
fn flooded() -> String {
    "x".repeat(63)
}

fn with_macs(numbers: Range<u32>) -> Command {
    let made_up = |number: u32| {
        let [a, b, c, d] = number.to_be_bytes();
        Mac([2, 0, a, b, c, d])
    };
    let macs = Vec::from_iter(numbers.map(made_up));
    put("machine", json!({"name": flooded(), "macs": macs}))
}

fn forget(machine: &str, removed_by: Option<&str>, resume_rules: bool) -> DiscoveryCommand {
    let selection = MarkSelection {
        machine: machine.to_owned(),
        removed_by: removed_by.map(str::to_owned),
    };
    DiscoveryCommand::ForgetMarks {
        selection,
        resume_rules,
    }
}

impl World {
    /// Gives one machine new MACs again and again. `user` names who makes each write.
    fn flood(&mut self, user: impl Fn(u32) -> String) -> Result<(), Rejection> {
        for write in 0..WRITES {
            self.try_as(&user(write), with_macs(write * BATCH..(write + 1) * BATCH))?;
            self.state.take_rows().unwrap();
        }
        Ok(())
    }

    fn add_and_delete(&mut self, name: &str, number: u16) {
        self.put("machine", json!({"name": name, "macs": [mac(number)]}));
        self.delete_machine(name);
    }
}

#[test]
fn one_writer_is_refused_before_the_budget_is_full_and_no_mark_is_lost() {
    let mut world = World::new();
    world.put("rule", json!({"name": "all", "bootenv": "deb"}));
    has(
        world.flood(|_| "eve".to_owned()).unwrap_err(),
        "`eve` cannot remove more",
    );
    assert!(world.state.spent(Budget::Marks) <= Budget::Marks.size() / 2 + 1024);
    let delete = Command::Delete {
        kind: ObjectKind::Machine,
        key: flooded(),
    };
    has(
        world.try_as("eve", delete.clone()).unwrap_err(),
        "forget-marks",
    );

    world.add_and_delete("m1", 1);
    world.waits(&server(1), "has known it as `m1`");
    world.boot(&server(2)).unwrap();
    assert!(world.installs(mac(2)));

    world.run(forget("*", Some("eve"), false));
    world.try_as("eve", delete).unwrap();
    world.waits(&server(1), "has known it as `m1`");
}

#[test]
#[ignore = "slow"]
fn a_budget_that_is_full_gets_room_only_with_consent() {
    let mut world = World::new();
    world.put("rule", json!({"name": "all"}));
    world.add_and_delete("m1", 1);
    world.flood(|write| format!("user{write}")).unwrap();
    world.waits(&server(2), "more parts than it can remember");

    world.refuses(forget("x*", None, false), "are not remembered");
    world.run(forget("x*", None, true));
    world.boot(&server(2)).unwrap();
    world.waits(&server(1), "has known it as `m1`");
}

#[test]
fn a_mark_counts_for_who_has_first_removed_it_and_all_agents_count_as_one() {
    let mut world = World::new();
    world.add_and_delete("m1", 1);
    for macs in [[mac(1)], [mac(2)], [mac(3)]] {
        let machine = put("machine", json!({"name": "own", "macs": macs}));
        world.try_as("eve", machine).unwrap();
    }
    let machine = world.uuid("own");
    for sighting in [server(3), server_with(3, |hardware| hardware.disks.clear())] {
        world.run(DiscoveryCommand::Inventory { machine, sighting });
    }
    world.reload();
    world.run(forget("own", Some("eve"), false));
    has(
        format!("{:?}", world.newest_record()),
        "those removed by eve",
    );
    let kept = world.state.former_marks();
    let kept = kept.map(|former| (former.mark.0.as_str(), former.removed_by.as_deref()));
    assert_eq!(
        Vec::from_iter(kept),
        [
            ("MAC 52:54:00:00:00:01", Some("test")),
            ("disk DISK3", Some("machine:*"))
        ]
    );
}

#[test]
fn a_mark_that_two_machines_had_is_not_forgotten_by_one_name() {
    let mut world = World::new();
    world.add_and_delete("db1", 1);
    world.add_and_delete("test-1", 1);
    world.add_and_delete("test-2", 2);
    let count = |machine: &str| {
        let selection = MarkSelection {
            machine: machine.to_owned(),
            removed_by: None,
        };
        world.state.selected_marks(&selection).count()
    };
    assert_eq!(["test-*", "db1", "*"].map(count), [1, 0, 2]);
}
