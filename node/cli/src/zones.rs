//! `muster zones`: the zones, and the names in them.

use clap::Subcommand;
use muster_client::Call;
use muster_model::ObjectKind;
use muster_types::zones::LIST_ZONE_NAMES;

use crate::requests::pages;
use crate::resource::Verb;
use crate::{Context, Error};

const COLUMNS: [&str; 6] = ["name", "type", "values", "source", "key", "note"];

/// What can be done with zones.
#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant)] // Made once, from the command line.
pub enum ZoneVerb {
    /// What can be done with all objects.
    #[command(flatten)]
    Object(Verb),
    /// List the names that nodes serve, each with its source, and say why a host has none.
    Names {
        /// Name of the zone.
        #[arg(value_name = "ZONE")]
        key: String,
    },
}

/// A verb on zones.
pub async fn run(context: &Context, verb: ZoneVerb) -> Result<(), Error> {
    match verb {
        ZoneVerb::Object(verb) => crate::resource::run(context, ObjectKind::Zone, verb).await,
        ZoneVerb::Names { key } => {
            let call = Call::to(&LIST_ZONE_NAMES, &[key.as_str()]).newer();
            let names = pages(context, call, None).await?;
            context.printer.list(names, &COLUMNS)
        }
    }
}
