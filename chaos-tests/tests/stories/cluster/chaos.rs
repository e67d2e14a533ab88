//! A minute of chaos: one fault of each kind that a cluster of three gets over in seconds, under mixed
//! load, and then everything that was seen is checked. `make chaos` does it for longer, by a seed.

use std::time::Duration;

use anyhow::{Result, ensure};
use muster_chaos::chaos::plan::{FaultSpec, Kind, Step, Target};
use muster_chaos::chaos::{self, Options};

/// Kind, targets, variant, seconds.
const STEPS: [(Kind, &[Target], u8, u64); 14] = [
    (Kind::Kill, &[Target::Leader], 0, 3),
    (Kind::Pause, &[Target::Leader], 0, 3),
    (Kind::Split, &[Target::Leader], 0, 4),
    (Kind::OneWay, &[Target::Leader], 0, 3),
    (Kind::Partial, &[Target::Follower(0), Target::Leader], 0, 3),
    (Kind::Kill, &[Target::Leader, Target::Follower(1)], 0, 3),
    (Kind::DiskSlow, &[Target::Leader], 0, 3),
    (Kind::Clock, &[Target::Leader], 0, 4),
    (
        Kind::Power,
        &[Target::Leader, Target::Follower(0), Target::Follower(1)],
        0,
        1,
    ),
    (Kind::Rollback, &[Target::Leader], 0, 2),
    (Kind::Mtu, &[Target::Leader], 0, 12),
    (Kind::BlockedPort, &[Target::Leader], 0, 12),
    (Kind::Storm, &[Target::Follower(0)], 1, 0),
    (Kind::Member, &[Target::Follower(1)], 0, 0),
];

#[test]
#[ignore = "needs the lab"]
fn a_minute_of_chaos_breaks_no_promise() -> Result<()> {
    let steps = STEPS.map(|(kind, who, way, seconds)| Step {
        rest: Duration::from_millis(500),
        blow: FaultSpec {
            kind,
            who: who.to_vec(),
            way,
            jump: -600_000,
        },
        beside: None,
        lasts: Duration::from_secs(seconds),
    });
    let scratch = tempfile::tempdir()?;
    let report = chaos::run(&Options {
        seed: 1,
        nodes: 3,
        is_slow: false,
        steps: steps.to_vec(),
        other: None,
        service_address: false,
        report: scratch.path().to_owned(),
    })?;
    println!("{report}");
    ensure!(report.good(), "{report}");
    for what in [
        "DHCP: bind",
        "DHCP, relayed: bind",
        "API: change",
        "API: get",
        "power: cycle",
        "power: reset",
    ] {
        ensure!(report.operations.contains_key(what), "no {what}\n{report}");
    }
    Ok(())
}
