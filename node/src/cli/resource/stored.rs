//! Reads stored objects for commands that work with them, rather than print them.

use muster_client::{Call, Error as ClientError};
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::super::{Context, Error};
use super::export::writable;
use super::requests::pages;

/// All objects of a list.
pub async fn all<T: DeserializeOwned>(context: &Context, list: Call) -> Result<Vec<T>, Error> {
    let views = pages(context, &list.newer(), None).await?;
    views.into_iter().map(typed).collect()
}

/// An object, if it exists.
pub async fn find(context: &Context, path: &[&str]) -> Result<Option<Value>, Error> {
    match context.client.json(Call::new(Method::GET, path)).await {
        Err(ClientError::Problem { status: 404, .. }) => Ok(None),
        answer => Ok(Some(answer?)),
    }
}

pub fn typed<T: DeserializeOwned>(view: Value) -> Result<T, Error> {
    let mut fields = writable(view);
    fields.remove("kind");
    let newer = |error| {
        Error::Failed(format!(
            "cannot read the node's answer: {error}; use the `muster` of its version"
        ))
    };
    serde_json::from_value(fields.into()).map_err(newer)
}
