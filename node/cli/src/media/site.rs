//! What the cluster knows about media, and `muster media mirror`, which sets the site's mirrors and keys.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use muster_client::ApiCall;
use muster_model::{Bootenv, Medium};
use muster_types::objects::{
    DELETE_OBJECT, GET_OBJECT, LIST_OBJECTS, ObjectBody, PATCH_OBJECT, PUT_OBJECT, PatchBody,
};
use serde_json::{Value, json};

use super::mirror::Address;
use super::rules::{Fetch, Oses, unknown_os};
use super::{call, keys};
use crate::output::aligned;
use crate::params::write_global;
use crate::requests::forced;
use crate::resource::Mode;
use crate::resource::stored::{all, find, typed};
use crate::{CliError, Context};

/// The profile that has the site's param `mirror`.
const GLOBAL: &[&str] = &["profiles", "global"];

/// What `mirror` takes.
#[derive(Debug, Args)]
pub struct MirrorOptions {
    /// The OS, for example `rocky-9` [default: list the mirrors of all].
    #[arg(id = "system", value_name = "SYSTEM")]
    os: Option<String>,
    /// The URL of its mirror. `media add` and installers use it.
    url: Option<String>,
    /// Store the public keys in this file. `media add` then accepts their signatures for this OS.
    #[arg(long, value_name = "FILE", requires = "system")]
    keyring: Option<PathBuf>,
    /// Forget the mirror and the stored keys of this OS.
    #[arg(long, requires = "system", conflicts_with_all = ["url", "keyring"])]
    unset: bool,
    /// Even if templates no longer render for some machines.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    mode: Mode,
}

pub async fn run_mirror(context: &Context, options: &MirrorOptions) -> Result<(), CliError> {
    let oses = super::oses(context).await?;
    let changes = options.url.is_some() || options.keyring.is_some() || options.unset;
    let Some(name) = options.os.as_ref().filter(|_| changes) else {
        return list_mirrors(context, &oses, options.os.as_deref()).await;
    };
    if !options.unset {
        check_name(context, &oses, name).await?;
    }
    let url = options.url.as_deref().map(storable).transpose()?;
    let keyring = options.keyring.as_deref().map(keys::read).transpose()?;
    let keyring = keyring.map(|keys| keys::armor(&keys));
    let answers = options.store(context, &oses, name, url, keyring).await?;
    match mirrors(context, &oses).await?.remove(name) {
        _ if options.mode.dry_run => options.mode.print_changes(context, answers),
        url if context.printer.for_programs() => {
            context.printer.object(&json!({"system": name, "url": url}))
        }
        _ if options.unset => context
            .printer
            .done(&format!("the site has no mirror for {name}")),
        Some(url) if options.url.is_some() => context
            .printer
            .done(&format!("the mirror for {name} is {url}")),
        _ => context
            .printer
            .done(&format!("the keys for {name} are stored")),
    }
}

async fn list_mirrors(context: &Context, oses: &Oses, only: Option<&str>) -> Result<(), CliError> {
    let all = mirrors(context, oses).await?.into_iter();
    let chosen = all.filter(|(os, _)| only.is_none_or(|it| it == os));
    let chosen = Vec::from_iter(chosen);
    if let Some(name) = only.filter(|_| chosen.is_empty()) {
        check_name(context, oses, name).await?;
    }
    let chosen = chosen.into_iter();
    if context.printer.for_programs() {
        let items = chosen.map(|(os, url)| json!({"system": os, "url": url}));
        return context.printer.object(&items.collect());
    }
    // The usual table would cut long URLs.
    let rows = std::iter::once(("SYSTEM".to_owned(), "URL".to_owned())).chain(chosen);
    context
        .printer
        .text(&aligned(rows.map(|(os, url)| vec![os, url]).collect()))
}

impl MirrorOptions {
    /// Makes the writes, and returns their answers.
    async fn store(
        &self,
        context: &Context,
        oses: &Oses,
        name: &str,
        url: Option<String>,
        keyring: Option<String>,
    ) -> Result<Vec<Value>, CliError> {
        let send = async |call: ApiCall| {
            let call = self.mode.of(forced(call, self.force));
            Ok(context.client.json(call).await?)
        };
        let mut answers = Vec::new();
        if url.is_some() || self.unset && mirrors(context, oses).await?.contains_key(name) {
            let (global, param) = (find(context, GLOBAL).await?, oses.mirror_param());
            if global
                .as_ref()
                .and_then(|it| it["params"].get(param))
                .is_some_and(|it| !it.is_object())
            {
                return Err(CliError::Conflict(format!(
                    "the site uses the param `{param}` for something else; run `muster content install {name}` first, \
                     which offers another name"
                )));
            }
            let params = json!({param: {name: url}});
            let patch =
                ApiCall::to(&PATCH_OBJECT, GLOBAL).body(&PatchBody(json!({"params": params})));
            answers.push(write_global(patch, params, async |call| send(call.cast()).await).await?);
        }
        let template = keys_template(name);
        let path = ["templates", &template];
        if let Some(keyring) = keyring {
            let object = ObjectBody(json!({"name": template, "contents": keyring}));
            answers.push(send(ApiCall::to(&PUT_OBJECT, &path).body(&object).cast()).await?);
        } else if self.unset && stored_keys(context, name).await?.is_some() {
            answers.push(send(ApiCall::to(&DELETE_OBJECT, &path).cast()).await?);
        }
        Ok(answers)
    }
}

/// Refuses a name under which nobody would look for a mirror.
async fn check_name(context: &Context, oses: &Oses, name: &str) -> Result<(), CliError> {
    let (rules, bootenvs) = (oses.all_rules(super::warn), bootenvs(context).await?);
    let mut known = oses.names();
    known.extend(bootenvs.iter().filter_map(|it| it.os.as_deref()));
    known.extend(rules.iter().filter_map(|it| match it.fetch.as_ref()? {
        Fetch::Listed(listed) => listed.mirror.as_deref(),
        Fetch::Apt(_) | Fetch::Build(_) => None,
    }));
    match known.contains(&name) {
        true => Ok(()),
        false => Err(unknown_os(name, known).into()),
    }
}

fn storable(url: &str) -> Result<String, CliError> {
    let address = Address::parse(url)?;
    if address.has_credentials() {
        let why = "the site's mirror must have no user or password, because machines get it in clear text; give \
                   such a URL only to `muster media add --mirror`";
        return Err(CliError::Usage(why.to_owned()));
    }
    Ok(address.to_string())
}

/// The site's mirrors, by OS.
pub async fn mirrors(context: &Context, oses: &Oses) -> Result<BTreeMap<String, String>, CliError> {
    let global = find(context, GLOBAL).await?.unwrap_or_default();
    let all = global["params"][oses.mirror_param()]
        .as_object()
        .into_iter()
        .flatten();
    Ok(all
        .filter_map(|(name, url)| Some((name.clone(), url.as_str()?.to_owned())))
        .collect())
}

fn keys_template(name: &str) -> String {
    format!("media-keys/{name}")
}

/// The keys that the site has stored for a mirror.
pub async fn stored_keys(context: &Context, name: &str) -> Result<Option<String>, CliError> {
    let template = find(context, &["templates", &keys_template(name)]).await?;
    Ok(template.and_then(|it| it["contents"].as_str().map(str::to_owned)))
}

pub async fn media(context: &Context) -> Result<Vec<Medium>, CliError> {
    all(context, ApiCall::to(&LIST_OBJECTS, &["media"])).await
}

pub async fn medium(context: &Context, name: &str) -> Result<Medium, CliError> {
    typed(context.client.json(call(&GET_OBJECT, name)).await?)
}

pub async fn bootenvs(context: &Context) -> Result<Vec<Bootenv>, CliError> {
    all(context, ApiCall::to(&LIST_OBJECTS, &["bootenvs"])).await
}

/// Whether the nodes know a disk image with zstd for one. None if the user may not ask.
pub async fn takes_zstd_images(context: &Context) -> Option<bool> {
    let call = muster_client::ApiCall::to(&muster_types::cluster::GET_CLUSTER, &[]);
    let schema = context.client.ask(call).await.ok()?.schema;
    Some(schema >= muster_model::Feature::ZstdDiskImages.schema())
}
