//! A client that orders cycles and resets. Each machine gets one order, so all that its BMC did is of that order.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::Value;

use super::endpoints::Endpoints;
use super::history::{History, HistoryRecord, Switch};
use super::site::TIMEOUT;
use crate::lab::bmcs::{Health, LabBmcs};
use crate::lab::cluster::LabCluster;
use crate::lab::socket::SocketCall;
use crate::lab::wait_until;

/// The time between two orders, and the most orders of a run.
const PACE: (Duration, usize) = (Duration::from_secs(1), 1000);
/// How long a BMC takes for each request, so that faults meet orders on their way.
const SLOW: Duration = Duration::from_millis(400);
/// How long the client waits for the answer to an order.
const PATIENCE: Duration = Duration::from_secs(2);

/// The machines, which are on.
pub struct Switches {
    bmcs: LabBmcs,
    count: usize,
    pause: Duration,
}

impl Switches {
    /// Creates enough machines for a run of this length.
    pub fn install(cluster: &LabCluster, length: Duration) -> Result<Self> {
        let count = (length.div_duration_f64(PACE.0) as usize).clamp(1, PACE.1);
        let bmcs = LabBmcs::start(cluster.lab(), count)?;
        for number in 0..count {
            let mut bmc = bmcs.get(number);
            (bmc.is_on, bmc.health) = (true, Health::Slow(SLOW));
        }
        cluster.apply(&bmcs.machines())?;
        Ok(Self {
            bmcs,
            count,
            pause: length.div_f64(count as f64),
        })
    }

    /// Sends each order once, until `over`. Returns them with the answers.
    pub fn run(&self, endpoints: &Endpoints, history: &History, over: &AtomicBool) -> Vec<Switch> {
        let numbers = (0..self.count).take_while(|_| !over.load(Ordering::Relaxed));
        let order = |number: usize| {
            std::thread::sleep(self.pause);
            let (action, start) = (["cycle", "reset"][number / 5 % 2], history.now());
            let call = SocketCall {
                method: "POST",
                path: &format!("/api/v1/machines/p{number}/power"),
                body: Some(format!(r#"{{"action": "{action}"}}"#)),
                ..SocketCall::default()
            };
            let answer = endpoints
                .pick(number as u64)
                .and_then(|it| call.ask(&it.socket, PATIENCE).ok());
            Switch {
                start,
                machine: format!("p{number}"),
                action: action.to_owned(),
                status: answer.map(|it| it.status),
                phase: None,
                done: Vec::new(),
            }
        };
        numbers.map(order).collect()
    }

    /// Waits until the orders have ended, and records them with what their BMCs did.
    pub fn record(
        &self,
        cluster: &LabCluster,
        orders: Vec<Switch>,
        history: &History,
    ) -> Result<()> {
        let powers = wait_until("all power orders to end", 2 * TIMEOUT, || {
            let powers: Vec<Value> = cluster
                .cli(&["machines", "power", "status", "--cached"])?
                .json()?;
            let open = powers
                .iter()
                .find(|it| it["order"].is_object() && it["order"]["ended_at"].is_null());
            ensure!(open.is_none(), "{open:?}");
            Ok(Some(powers))
        })?;
        for (number, order) in orders.into_iter().enumerate() {
            let power = powers.iter().find(|it| it["machine"] == order.machine);
            history.add(HistoryRecord::Switch(Switch {
                phase: power
                    .and_then(|it| it["order"]["phase"].as_str())
                    .map(str::to_owned),
                done: self
                    .bmcs
                    .get(number)
                    .done
                    .iter()
                    .map(|it| (*it).to_owned())
                    .collect(),
                ..order
            }));
        }
        Ok(())
    }
}
