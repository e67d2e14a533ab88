//! `muster machines add`.

use std::collections::BTreeMap;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_model::Mac;
use muster_types::Code;
use muster_types::objects::{CREATE_OBJECT, ObjectBody};
use serde_json::json;

use crate::resource::Mode;
use crate::{CliError, Context};

/// What `add` takes.
#[derive(Debug, Args)]
pub struct AddOptions {
    /// Its name, which becomes its host name.
    name: String,
    /// The MAC of the NIC from which it boots. Repeat the flag for further NICs.
    #[arg(
        long = "mac",
        value_name = "MAC",
        required = true,
        value_delimiter = ',',
        value_parser = muster_input::macs::typed
    )]
    macs: Vec<Mac>,
    /// Give it this profile. Can be given several times.
    #[arg(long = "profile", value_name = "NAME")]
    profiles: Vec<String>,
    /// Give it this label. Can be given several times.
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    #[command(flatten)]
    mode: Mode,
}

fn label(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

pub async fn run(context: &Context, options: AddOptions) -> Result<(), CliError> {
    let AddOptions {
        name,
        macs,
        profiles,
        labels,
        mode,
    } = options;
    let labels: BTreeMap<String, String> = labels.into_iter().collect();
    let machine = json!({"name": name, "macs": macs, "profiles": profiles, "labels": labels});
    let call = ApiCall::to(&CREATE_OBJECT, &["machines"]).body(&ObjectBody(machine));
    let done = format!(
        "{name} is added; to install it, run `muster machines install {name} --bootenv OS`"
    );
    match mode.write_briefly(context, call, &done).await {
        Err(CliError::Api(ClientError::Problem { code, .. })) if code == Code::Exists.word() => {
            Err(CliError::Conflict(format!(
                "machine `{name}` exists already; choose another name, or change it with `muster machines edit {name}`"
            )))
        }
        result => result,
    }
}
