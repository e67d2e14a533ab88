//! Reads stored objects for commands that work with them, rather than print them.

use muster_client::{ApiCall, ClientError};
use muster_model::ObjectKind;
use muster_types::objects::GET_OBJECT;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::export::writable;
use crate::requests::pages;
use crate::{CliError, Context};

/// All objects of a list.
pub async fn all<T: DeserializeOwned, A, Q>(
    context: &Context,
    list: ApiCall<A, (), Q>,
) -> Result<Vec<T>, CliError> {
    let views = pages(context, list, None).await?;
    views.into_iter().map(typed).collect()
}

/// An object, if it exists. `path` is the plural of its kind, and its key.
pub async fn find(context: &Context, path: &[&str]) -> Result<Option<Value>, CliError> {
    match context.client.json(ApiCall::to(&GET_OBJECT, path)).await {
        Err(ClientError::Problem { status: 404, .. }) => Ok(None),
        answer => Ok(Some(answer?)),
    }
}

/// An object without the fields that only a newer node knows.
pub fn typed<T: DeserializeOwned>(view: Value) -> Result<T, CliError> {
    let kind = view["kind"].as_str().and_then(|kind| kind.parse().ok());
    let mut fields = writable(view);
    if let Some(kind) = kind {
        muster_input::retain_known(muster_input::shapes(kind), &mut fields);
    }
    crate::requests::read(&fields.into())
}

/// Refuses to go on if [`typed`] drops a field of this object.
pub async fn check_fully_known(
    context: &Context,
    kind: ObjectKind,
    key: &str,
) -> Result<(), CliError> {
    let view = find(context, &[kind.plural(), key])
        .await?
        .unwrap_or_default();
    let mut whole = writable(view.clone());
    whole.remove("kind");
    if typed::<Value>(view)? == Value::Object(whole) {
        return Ok(());
    }
    Err(CliError::Failed(format!(
        "{kind} `{key}` has fields that this command line does not know; upgrade it to the version of the nodes"
    )))
}
