//! `muster sets`: which objects each apply is responsible for.

use clap::Subcommand;
use muster_client::ApiCall;
use muster_model::SetName;
use muster_types::apply::{FORGET_SET, GET_SET, LIST_SETS};

use crate::requests::items;
use crate::resource::write::Mode;
use crate::{CliError, Context};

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
pub async fn run(context: &Context, verb: SetVerb) -> Result<(), CliError> {
    let (client, printer) = (&context.client, context.printer);
    match verb {
        SetVerb::List => {
            let sets = client.json(ApiCall::to(&LIST_SETS, &[])).await?;
            printer.list(items(sets), &["name", "objects"])
        }
        SetVerb::Get { set } => {
            let call = ApiCall::to(&GET_SET, &[&set.to_string()]);
            printer.list(items(client.json(call).await?), &["kind", "key"])
        }
        SetVerb::Forget { set, mode } => {
            let call = ApiCall::to(&FORGET_SET, &[&set.to_string()]);
            mode.write(context, call, &format!("set {set} is forgotten"))
                .await
        }
    }
}
