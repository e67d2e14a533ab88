//! Which boots count as under way when their steps are written in another order than they happened.

use muster_model::command::PutMode;
use muster_model::{Command, NodeId, Object, Revision, Seen, TimelineStep, Timestamp, schema};
use serde_json::json;
use uuid::Uuid;

use crate::site::{ModelSite, member};

const HOUR: u64 = 3_600_000;
const MACHINE: Uuid = Uuid::from_u128(0x11);

/// Facts by node, second and step, in the order in which they are written; how many boots are under way
/// after them.
fn under_way(facts: &[(u64, u64, TimelineStep)]) -> usize {
    let mut site = ModelSite::founded(member(1, schema::CURRENT), HOUR);
    let machine = json!({"uuid": MACHINE, "name": "m1", "macs": ["52:54:00:00:00:50"],
        "bootenv": "live"});
    site.run(Command::Put {
        object: Object::Machine(serde_json::from_value(machine).expect("a machine")),
        mode: PutMode::Create,
    });
    for (node, second, step) in facts {
        site.run(Command::Saw {
            node: NodeId(*node),
            seen: vec![Seen {
                machine: MACHINE,
                at: Timestamp(second * 1000),
                step: step.clone(),
            }],
        });
    }
    let far = Timestamp(1_000_000 + 1000 * HOUR);
    site.state.stalled_boots(far).count()
}

fn bound() -> TimelineStep {
    TimelineStep::Bound {
        address: [10, 77, 0, 50].into(),
    }
}

fn script(boots: &str) -> TimelineStep {
    TimelineStep::Script {
        boots: boots.into(),
        revision: Revision(0),
        attempt: None,
        why: String::new(),
    }
}

#[test]
fn boots_are_watched_from_their_beginning_and_by_nothing_late() {
    let kernel = || TimelineStep::Kernel { path: "k".into() };
    for (why, facts, expected) in [
        (
            "in time",
            vec![(1, 10, script("live")), (2, 20, script("local"))],
            0,
        ),
        (
            "a disk's boot before",
            vec![(1, 30, script("live")), (2, 20, script("local"))],
            1,
        ),
        (
            "another before",
            vec![(1, 30, script("live")), (2, 20, script("other"))],
            1,
        ),
        (
            "a kernel before",
            vec![(1, 30, script("live")), (2, 20, kernel())],
            1,
        ),
        (
            "a kernel by a slower clock",
            vec![(1, 30, script("live")), (2, 29, kernel())],
            0,
        ),
        (
            "a script after its kernel",
            vec![(1, 30, kernel()), (2, 29, script("live"))],
            0,
        ),
        (
            "the next boot",
            vec![(1, 30, kernel()), (2, 40, script("live"))],
            1,
        ),
        ("no script yet", vec![(1, 1 << 30, bound())], 1),
        // Seconds of days to come.
        (
            "a clock that was wrong",
            vec![(1, 1 << 30, script("live")), (2, 1 << 31, script("local"))],
            0,
        ),
    ] {
        assert_eq!(under_way(&facts), expected, "{why}");
    }
}
