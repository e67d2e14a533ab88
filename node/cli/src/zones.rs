//! `muster zones`: the zones, and the names in them.

mod handover;

use clap::Subcommand;
use muster_client::ApiCall;
use muster_model::ObjectKind;
use muster_types::zones::LIST_ZONE_NAMES;

use crate::requests::pages;
use crate::resource::Verb;
use crate::{CliError, Context};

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
    /// Take over the names that dhcpd or Kea has made on the zone's DNS server. No name is absent meanwhile.
    ///
    /// This sets `adopt_names` in the zone, and waits if the zone publishes. The exit code is 1 if its key lacks a right,
    /// and 7 if no name has moved for two minutes.
    Adopt(handover::HandoverArgs),
    /// Give the names of DHCP clients back to dhcpd or Kea. No name is absent meanwhile.
    ///
    /// This sets `publish` in the zone, turns `adopt_names` off, and waits. The exit codes are those of `adopt`.
    HandBack {
        #[command(flatten)]
        args: handover::HandoverArgs,
        /// The server that gets the names.
        #[arg(long, value_name = "SERVER")]
        to: handover::OldServer,
    },
}

/// A verb on zones.
pub async fn run(context: &Context, verb: ZoneVerb) -> Result<(), CliError> {
    match verb {
        ZoneVerb::Object(verb) => crate::resource::run(context, ObjectKind::Zone, verb).await,
        ZoneVerb::Adopt(args) => handover::adopt(context, &args).await,
        ZoneVerb::HandBack { args, to } => handover::hand_back(context, &args, to).await,
        ZoneVerb::Names { key } => {
            let call = ApiCall::to(&LIST_ZONE_NAMES, &[key.as_str()]);
            let names = pages(context, call, None).await?;
            context.printer.list(names, &COLUMNS)
        }
    }
}
