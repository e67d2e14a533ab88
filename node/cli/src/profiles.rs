//! `muster profiles`: the profiles, and their secrets.

use clap::Subcommand;
use muster_model::ObjectKind;
use muster_types::machines::GET_PROFILE_SECRETS;

use super::secret_params;
use crate::resource::Verb;
use crate::{CliError, Context};

/// What can be done with profiles.
#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant)] // Made once, from the command line.
pub enum ProfileVerb {
    /// What can be done with all objects.
    #[command(flatten)]
    Object(Verb),
    /// Print the secure params of a profile with their values. The audit log notes who read them.
    Secrets {
        /// Name of the profile.
        #[arg(value_name = "PROFILE")]
        key: String,
        /// Print only the value of this param.
        param: Option<String>,
    },
}

/// A verb on profiles.
pub async fn run(context: &Context, verb: ProfileVerb) -> Result<(), CliError> {
    match verb {
        ProfileVerb::Object(verb) => crate::resource::run(context, ObjectKind::Profile, verb).await,
        ProfileVerb::Secrets { key, param } => {
            secret_params::print(context, &GET_PROFILE_SECRETS, &key, param).await
        }
    }
}
