//! `muster sets`: which objects each apply is responsible for.

use clap::Subcommand;
use muster_client::Call;
use muster_storage::model::SetName;
use reqwest::Method;

use super::super::{Context, Error};
use super::requests::items;
use super::write::Mode;

/// What can be done with sets.
#[derive(Debug, Subcommand)]
pub enum SetVerb {
    /// List the sets, with the number of their objects.
    List,
    /// List the objects of a set.
    Get {
        /// Name of the set.
        #[arg(value_parser = SetName::new)]
        set: SetName,
    },
    /// Forget a set that is no longer applied. Its objects stay as they are.
    Forget {
        /// Name of the set.
        #[arg(value_parser = SetName::new)]
        set: SetName,
        #[command(flatten)]
        mode: Mode,
    },
}

/// A verb on sets.
pub async fn run(context: &Context, verb: SetVerb) -> Result<(), Error> {
    let of = |method, set: &SetName| Call::new(method, &["sets", &set.to_string()]).newer();
    let (call, columns) = match verb {
        SetVerb::List => (
            Call::new(Method::GET, &["sets"]).newer(),
            ["name", "objects"],
        ),
        SetVerb::Get { set } => (of(Method::GET, &set), ["kind", "key"]),
        SetVerb::Forget { set, mode } => {
            return mode
                .write(
                    context,
                    of(Method::DELETE, &set),
                    &format!("set {set} is forgotten"),
                )
                .await;
        }
    };
    context
        .printer
        .list(items(context.client.json(call).await?), &columns)
}
