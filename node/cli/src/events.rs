//! `muster events`.

use clap::Subcommand;
use muster_client::ApiCall;
use muster_types::events::GET_EVENTS;
use muster_types::resource::event_kind;

use crate::requests::{columns, pages};
use crate::resource::watch::{self, WatchOptions};
use crate::{CliError, Context};

/// What can be done with events.
#[derive(Debug, Subcommand)]
pub enum EventVerb {
    /// List past changes, as far back as the cluster keeps them.
    List {
        /// Start after this revision.
        #[arg(long, value_name = "REVISION")]
        after: Option<u64>,
        /// Show only changes of this kind, for example `machine`.
        #[arg(long)]
        kind: Option<String>,
    },
    /// Print changes as they happen, until you interrupt the command.
    Watch {
        /// Show only changes of these kinds, as in `machine,install`. Steps of boots are `step`.
        #[arg(long)]
        kind: Option<String>,
        #[command(flatten)]
        options: WatchOptions,
    },
}

/// A verb on events.
pub async fn run(context: &Context, verb: EventVerb) -> Result<(), CliError> {
    match verb {
        EventVerb::Watch { kind, options } => watch::run(context, kind.as_deref(), options).await,
        EventVerb::List { after, kind } => {
            let mut call = ApiCall::to(&GET_EVENTS, &[]);
            if let Some(kind) = kind {
                if let Err(unknown) = event_kind(&kind) {
                    eprintln!("muster: {unknown}");
                }
                call = call.query("kind", kind);
            }
            let mut items = pages(context, call, after.map(|after| after.to_string())).await?;
            crate::actors::name_machines(context, &mut items).await;
            context.printer.list(items, columns("events"))
        }
    }
}
