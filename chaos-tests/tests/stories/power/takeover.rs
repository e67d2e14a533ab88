//! The node in charge fails in the middle of orders. Another one ends them, and repeats nothing.

use anyhow::{Result, ensure};
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::wait_until;

use super::{ended, has_done, machines, with_bmcs};
use crate::TIMEOUT;

const NETBOOT: &str = "install MACHINE --bootenv installer --power";

/// An order, the request at which the node fails, how the order ends, and what the BMC has done then.
const STEPS: [(&str, &str, &str, &[&str]); 6] = [
    ("power cycle MACHINE", "read", "done", &["off", "on"]),
    ("power cycle MACHINE", "off", "done", &["off", "on"]),
    ("power cycle MACHINE", "on", "done", &["off", "on"]),
    // To ask twice for the same next boot does no harm.
    (NETBOOT, "pxe", "done", &["off", "pxe", "pxe", "on"]),
    (NETBOOT, "on", "done", &["off", "pxe", "on"]),
    ("power reset MACHINE", "reset", "unknown", &["reset"]),
];

cases! {
    the_node_in_charge_dies_at_each_step: fails_at_each_step(|cluster| cluster.node(2).kill());
    the_node_in_charge_is_cut_off_at_each_step: fails_at_each_step(|cluster| network::cut(cluster.node(2).host()));
}

fn fails_at_each_step<T>(fail: impl FnOnce(&LabCluster) -> Result<T>) -> Result<()> {
    with_bmcs(3, STEPS.len(), |cluster, bmcs| {
        cluster.transfer(2)?;
        cluster.apply(&bmcs.machines())?;
        // So that no poll takes the request that is meant for an order.
        wait_until("the first polls", TIMEOUT, || {
            let off = machines(cluster, "list --where power.state=off")?
                .json::<Vec<serde_json::Value>>()?;
            Ok((off.len() == STEPS.len()).then_some(()))
        })?;
        for (number, (order, request, ..)) in STEPS.into_iter().enumerate() {
            let mut bmc = bmcs.get(number);
            (bmc.is_on, bmc.hangs_at) = (true, Some(request));
            drop(bmc);
            machines(
                cluster,
                &format!(
                    "{} --no-wait",
                    order.replace("MACHINE", &format!("p{number}"))
                ),
            )?
            .ok()?;
        }
        wait_until("each order to be at its step", TIMEOUT, || {
            Ok((0..STEPS.len())
                .all(|it| bmcs.get(it).hangs_at.is_none())
                .then_some(()))
        })?;
        let _fault = fail(cluster)?;
        for (number, (_, _, phase, done)) in STEPS.into_iter().enumerate() {
            let order = ended(cluster, &format!("p{number}"))?;
            ensure!(order["phase"] == phase, "p{number}: {order}");
            has_done(bmcs, number, done)?;
        }
        Ok(())
    })
}
