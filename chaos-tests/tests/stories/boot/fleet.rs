//! Machines of every firmware boot at once while the leader is killed: all come up, and none asks more
//! often or gives up more than its firmware would for one death.

use std::time::Duration;

use anyhow::{Result, ensure};
use muster_chaos::checks::invariant;
use muster_chaos::clients::fleet::{self, FleetPlan};
use muster_chaos::lab::cluster::LabCluster;

use crate::with_logs;

#[test]
#[ignore = "needs the lab"]
fn all_machines_come_up_while_the_leader_dies() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        // First among those that boot from BIOS, all for the first time; then, when the same machines
        // boot again, among those of UEFI, which wait for four seconds before they take an offer.
        for kill_at in [0.2, 0.6] {
            let plan = FleetPlan {
                machines: 200,
                spread: Duration::ZERO,
                kill_at: Some(kill_at),
                timeout: Duration::from_secs(300),
            };
            let report = fleet::boot(&cluster, &plan)?;
            println!("{report}");
            ensure!(report.good() && report.within_limits(), "{report}");
        }
        invariant::same_everywhere(&cluster)
    })
}
