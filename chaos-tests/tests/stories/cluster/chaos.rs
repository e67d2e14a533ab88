//! A minute of chaos: one fault of each kind that a cluster of three gets over in seconds, under mixed
//! load, and then everything that was seen is checked. `make chaos` does it for longer, by a seed.

use std::time::Duration;

use anyhow::{Result, ensure};
use muster_chaos::chaos::plan::{ChaosStep, FaultKind, FaultSpec, FaultTarget};
use muster_chaos::chaos::{self, ChaosOptions};

/// Kind, targets, variant, seconds.
const STEPS: [(FaultKind, &[FaultTarget], u8, u64); 14] = [
    (FaultKind::Kill, &[FaultTarget::Leader], 0, 3),
    (FaultKind::Pause, &[FaultTarget::Leader], 0, 3),
    (FaultKind::Split, &[FaultTarget::Leader], 0, 4),
    (FaultKind::OneWay, &[FaultTarget::Leader], 0, 3),
    (
        FaultKind::Partial,
        &[FaultTarget::Follower(0), FaultTarget::Leader],
        0,
        3,
    ),
    (
        FaultKind::Kill,
        &[FaultTarget::Leader, FaultTarget::Follower(1)],
        0,
        3,
    ),
    (FaultKind::DiskSlow, &[FaultTarget::Leader], 0, 3),
    (FaultKind::Clock, &[FaultTarget::Leader], 0, 4),
    (
        FaultKind::Power,
        &[
            FaultTarget::Leader,
            FaultTarget::Follower(0),
            FaultTarget::Follower(1),
        ],
        0,
        1,
    ),
    (FaultKind::Rollback, &[FaultTarget::Leader], 0, 2),
    (FaultKind::Mtu, &[FaultTarget::Leader], 0, 12),
    (FaultKind::BlockedPort, &[FaultTarget::Leader], 0, 12),
    (FaultKind::Storm, &[FaultTarget::Follower(0)], 1, 0),
    (FaultKind::Member, &[FaultTarget::Follower(1)], 0, 0),
];

#[test]
#[ignore = "needs the lab"]
fn a_minute_of_chaos_breaks_no_promise() -> Result<()> {
    let steps = STEPS.map(|(kind, who, way, seconds)| ChaosStep {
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
    let report = chaos::run(&ChaosOptions {
        seed: 1,
        nodes: 3,
        is_slow: false,
        steps: steps.to_vec(),
        other: None,
        virtual_ip: false,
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
