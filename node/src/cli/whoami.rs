//! `muster whoami`.

use muster_client::Call;
use reqwest::Method;
use serde_json::Value;

use super::{Context, Error};

/// Prints who the cluster takes the user for.
pub async fn run(context: &Context) -> Result<(), Error> {
    context.printer.object(&ask(context).await?)
}

/// The user, its roles and its token.
pub async fn ask(context: &Context) -> Result<Value, Error> {
    Ok(context
        .client
        .json(Call::new(Method::GET, &["whoami"]).newer())
        .await?)
}
