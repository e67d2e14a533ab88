//! Gives a machine a bootenv, which may be one of the built-in content.

use muster_client::{Call, Error as ClientError};
use muster_model::{Bootenv, ObjectKind};
use muster_types::machines::Phase;
use muster_types::objects::{GET_OBJECT, PATCH_OBJECT, PatchBody};
use serde_json::json;

use super::requests::{forced, matching};
use super::{Mode, stored};
use crate::{Context, Error, content};
use muster_content::Catalog;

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
    force: bool,
    mode: Mode,
) -> Result<(), Error> {
    let get = |resource, key| context.client.ask(Call::to(&GET_OBJECT, &[resource, key]));
    let known = get("machines", machine).await?;
    if known
        .machine
        .install
        .is_some_and(|it| matches!(it.phase, Phase::Armed | Phase::Open))
    {
        return Err(Error::Conflict(format!(
            "machine `{machine}` is being installed; run `muster machines cancel {machine}` first"
        )));
    }
    if !Bootenv::is_built_in(bootenv) {
        provide(context, bootenv, mode).await?;
        let wanted = get("bootenvs", bootenv).await?;
        if wanted.fields.get("installs") == Some(&true.into()) {
            return Err(Error::Usage(format!(
                "bootenv `{bootenv}` overwrites disks; run `muster machines install {machine} --bootenv {bootenv}`"
            )));
        }
        if let Some(problem) = wanted.usable.problems.into_iter().flatten().next() {
            return Err(Error::Failed(problem));
        }
    }
    let call = Call::to(&PATCH_OBJECT, &["machines", machine])
        .body(&PatchBody(json!({"bootenv": bootenv})));
    let call = matching(forced(call, force), Some(known.stored.revision));
    mode.write_briefly(
        context,
        call,
        &format!("{machine} boots {bootenv} from its next start on"),
    )
    .await
}
