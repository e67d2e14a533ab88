//! Says which features the BMC of a machine offers.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use muster_bmc::check::{BmcCheckReport, Finding, Support};
use muster_bmc_service::drivers;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::model::{BmcProblem, Machine};
use muster_types::power::{self as api, BmcCheck, BmcFeature};
use muster_types::{Code, Problem};

use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::KeyInPath;
use crate::{App, SharedApp};

/// For the login, and for a check that gives up after a minute.
const CHECK_WAIT: Duration = Duration::from_secs(110);

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::CHECK_BMC, check);
}

async fn check(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<BmcCheck>, Problem> {
    let machine = super::power::machine(&app, &access.permissions, &key)?;
    // The recording has BIOS settings.
    access
        .permissions
        .require(Verb::Firmware, &AccessTarget::machine(&machine))?;
    app.check_may_call_bmcs()?;
    let report = report(&app, &machine)
        .await
        .map_err(|problem| Problem::new(Code::Conflict, problem.detail))?;
    Ok(Json(BmcCheck {
        machine: machine.name,
        features: report.features.into_iter().map(shown).collect(),
        recording: report.recording,
    }))
}

async fn report(app: &App, machine: &Machine) -> Result<BmcCheckReport, BmcProblem> {
    if let Some(report) = drivers::check(&app.cluster, machine).await {
        return Ok(report);
    }
    app.bmc_reader
        .open(&app.cluster, machine, CHECK_WAIT)
        .await?
        .check()
        .await
}

fn shown(finding: Finding) -> BmcFeature {
    BmcFeature {
        feature: finding.feature.to_owned(),
        support: match finding.support {
            Support::Yes => api::Support::Yes,
            Support::No => api::Support::No,
            Support::Unknown => api::Support::Unknown,
        },
        detail: finding.detail,
    }
}
