//! Power without a BMC: HTTP hooks, Proxmox VE and Wake-on-LAN. Their steps take turns as those of a BMC do (invariant 15).

mod hook;
mod http;
mod proxmox;
mod service;
mod validation;
pub mod wake;

use muster_bmc::check::{BmcCheckReport, Finding, Support};
use muster_bmc::order::{self, BmcControl as _, BmcStatus, Fence, Firmware, OrderEnding};
use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::model::{
    Bmc, BmcProblem, Cleanup, DriverProtocol, Machine, Power, PowerAction, PowerOrder,
};
use muster_storage::state::PAUSED;
use serde_json::json;

use crate::problem::failed;
use hook::Hook;
use http::Http;
use proxmox::Proxmox;
use service::DriverService;
pub use validation::validate;
use wake::Waker;

/// The features of a check that no driver has.
const ONLY_OF_BMCS: [&str; 9] = [
    "health",
    "events",
    "locator",
    "firmware_list",
    "firmware_update",
    "bios",
    "virtual_media",
    "console",
    "password",
];

enum Driver {
    Service(Box<DriverService>),
    Waker(Waker),
}

/// Sends nothing yet.
async fn open(cluster: &Cluster, machine: &Machine) -> Result<Driver, BmcProblem> {
    let copy = |state: &State| -> Result<_, String> {
        if state.is_paused() {
            return Err(PAUSED.to_owned());
        }
        if let Some(why) = state.foreign_bmc(machine) {
            return Err(why);
        }
        let (driver, id) = state
            .driver_of(machine)
            .ok_or("the machine has no driver")??;
        Ok((driver.clone(), id.to_owned()))
    };
    let (driver, id) = cluster.read(copy).map_err(failed)?;
    let service = match driver.protocol {
        DriverProtocol::Wol => {
            let macs = cluster.read(|state| state.woken_macs(machine, &driver, &id));
            return Ok(Driver::Waker(Waker::new(&driver, macs)));
        }
        DriverProtocol::Hook => {
            let http = Http::open(cluster, &driver).await?;
            Hook::new(http, &driver, id).map(DriverService::Hook)
        }
        DriverProtocol::Proxmox => {
            let http = Http::open(cluster, &driver).await?;
            Proxmox::new(http, &driver, id, cluster.clone(), machine.uuid)
                .map(DriverService::Proxmox)
        }
    };
    Ok(Driver::Service(Box::new(service.map_err(failed)?)))
}

/// The state of a machine. None if its driver cannot tell.
pub(crate) async fn status(
    cluster: &Cluster,
    machine: &Machine,
) -> Result<Option<BmcStatus>, BmcProblem> {
    match open(cluster, machine).await? {
        Driver::Service(mut service) => service.status().await.map(Some),
        Driver::Waker(_) => Ok(None),
    }
}

/// See [`order::carry_out`].
pub(crate) async fn carry_out(
    cluster: &Cluster,
    machine: &Machine,
    fence: &mut impl Fence,
    (power, order): (&Power, &PowerOrder),
) -> Option<OrderEnding> {
    // The driver may have been changed since the request.
    if let Some(why) = cluster.read(|state| state.driver_refusal(machine, order.action)) {
        return Some(OrderEnding::unstarted(power, why));
    }
    match open(cluster, machine).await {
        Ok(Driver::Service(mut service)) => {
            if let DriverService::Proxmox(proxmox) = &mut *service {
                proxmox.must_boot =
                    matches!(order.action, PowerAction::Cycle | PowerAction::Netboot);
            }
            order::carry_out(&mut *service, fence, (power, order), Firmware::Unknown).await
        }
        Ok(Driver::Waker(waker)) => waker.wake(cluster, fence).await,
        Err(problem) => Some(OrderEnding::unstarted(power, problem.detail)),
    }
}

/// See [`order::power_on_again`].
pub(crate) async fn clean_up(
    cluster: &Cluster,
    machine: &Machine,
    fence: &mut impl Fence,
    (power, cleanup): (&Power, &Cleanup),
) -> Option<OrderEnding> {
    let why = match open(cluster, machine).await {
        Ok(Driver::Service(mut service)) => {
            return order::power_on_again(&mut *service, fence, power, cleanup).await;
        }
        Ok(Driver::Waker(_)) => "Wake-on-LAN cannot tell whether the machine is off".to_owned(),
        Err(problem) => problem.detail,
    };
    Some(OrderEnding::unstarted(power, why))
}

/// Says what the driver of a machine can do. It only reads. None if the machine has no driver.
pub async fn check(cluster: &Cluster, machine: &Machine) -> Option<BmcCheckReport> {
    let name = machine.driver()?;
    let finding = |feature, support, detail: &str| Finding {
        feature,
        support,
        detail: detail.to_owned(),
    };
    let (support, detail) = match status(cluster, machine).await {
        Ok(Some(status)) => (
            Support::Yes,
            format!("driver `{name}` says that the machine is {}", status.state),
        ),
        Ok(None) => (
            Support::Unknown,
            "Wake-on-LAN can only power on, and gets no answer".to_owned(),
        ),
        Err(problem) => (Support::No, problem.detail),
    };
    let shutdown = match cluster.read(|state| state.driver_refusal(machine, PowerAction::Shutdown))
    {
        Some(why) => finding("shutdown", Support::No, &why),
        None => finding("shutdown", support, &detail),
    };
    let mut features = vec![
        finding("power", support, &detail),
        shutdown,
        finding("netboot", Support::No, service::NO_BOOT_DEVICE),
    ];
    features.extend(ONLY_OF_BMCS.map(|feature| finding(feature, Support::No, Bmc::ONLY_POWER)));
    Some(BmcCheckReport {
        features,
        recording: json!({"format": 1, "resources": {}}),
    })
}
