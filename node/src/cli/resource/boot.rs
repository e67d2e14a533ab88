//! Gives a machine a bootenv, which may be one of the built-in content.

use muster_client::{Call, Error as ClientError, Payload};
use muster_storage::model::{Bootenv, ObjectKind};
use reqwest::Method;
use serde_json::json;

use super::super::output::plain;
use super::super::{Context, Error, content};
use super::requests::matching;
use super::{Mode, stored};
use crate::content::Catalog;

/// Installs the built-in content that has this bootenv, if the cluster lacks the bootenv. Only then can the cluster say
/// all that a machine still needs.
pub async fn provide(context: &Context, bootenv: &str, mode: Mode) -> Result<(), Error> {
    if stored::find(context, &["bootenvs", bootenv])
        .await?
        .is_some()
    {
        return Ok(());
    }
    let catalog = Catalog::built_in()?;
    let Some(name) = catalog
        .iter()
        .find(|it| it.has(ObjectKind::Bootenv, bootenv))
        .map(|it| &it.name)
    else {
        return Ok(());
    };
    if mode.dry_run {
        return Err(Error::NotFound(format!(
            "bootenv `{bootenv}` is not installed yet; run `muster content install {name}`"
        )));
    }
    match content::ensure(context, name).await {
        Err(Error::Api(ClientError::OlderNode(_))) => Ok(()),
        done => done,
    }
}

/// `muster machines boot`.
pub async fn boot(
    context: &Context,
    machine: &str,
    bootenv: &str,
    mode: Mode,
) -> Result<(), Error> {
    let get = |resource, key| {
        context
            .client
            .json(Call::new(Method::GET, &[resource, key]))
    };
    let known = get("machines", machine).await?;
    if matches!(known["install"]["phase"].as_str(), Some("armed" | "open")) {
        return Err(Error::Conflict(format!(
            "machine `{machine}` is being installed; run `muster machines cancel {machine}` first"
        )));
    }
    if !Bootenv::is_built_in(bootenv) {
        provide(context, bootenv, mode).await?;
        let wanted = get("bootenvs", bootenv).await?;
        if wanted["installs"] == true {
            return Err(Error::Usage(format!(
                "bootenv `{bootenv}` overwrites disks; run `muster machines install {machine} --bootenv {bootenv}`"
            )));
        }
        if let Some(problem) = wanted["problems"].get(0) {
            return Err(Error::Failed(plain(problem)));
        }
    }
    let call = Call::new(Method::PATCH, &["machines", machine])
        .payload(Payload::Json(json!({"bootenv": bootenv})));
    let call = matching(call, known["revision"].as_u64());
    mode.write_briefly(
        context,
        call,
        &format!("{machine} boots {bootenv} from its next start on"),
    )
    .await
}
