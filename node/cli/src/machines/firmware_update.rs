//! `muster machines firmware update`.

use clap::Args;
use muster_client::ApiCall;
use muster_model::FirmwareUpdate;
use muster_types::bulk::{BULK_FIRMWARE_MACHINES, FirmwareAll};
use muster_types::power::UPDATE_FIRMWARE;

use super::power::PowerTargets;
use crate::{CliError, Context};

/// What `firmware update` takes.
#[derive(Debug, Args)]
pub struct UpdateOptions {
    /// The artifact with the vendor's image. The BMC fetches it from the boot port.
    #[arg(long, value_name = "PATH")]
    artifact: String,
    /// What the image is for: `bios`, `bmc`, or an id or a name from `firmware list`.
    #[arg(long, value_name = "NAME")]
    component: String,
    /// The version that the BMC reports afterwards. Machines that have it already are left alone.
    #[arg(long, value_name = "VERSION")]
    to: String,
    #[command(flatten)]
    targets: PowerTargets,
}

pub async fn run(context: &Context, options: UpdateOptions) -> Result<(), CliError> {
    let UpdateOptions {
        artifact,
        component,
        to,
        targets,
    } = options;
    let update = FirmwareUpdate {
        artifact,
        component,
        version: to,
    };
    let for_one = |machine: &str| ApiCall::to(&UPDATE_FIRMWARE, &[machine]).body(&update);
    let for_all = |at_once, batch| {
        let order = FirmwareAll {
            update: update.clone(),
            at_once,
            batch,
        };
        (ApiCall::to(&BULK_FIRMWARE_MACHINES, &[]), order)
    };
    targets
        .request(context, "flash and possibly restart", for_one, for_all)
        .await
}
