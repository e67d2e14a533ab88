//! Keeps the keys of providers in the state. Every node tries, because not every node may have a way out. The old keys
//! stay until new ones are there, and nothing is written while they are the same.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use muster_client::oidc::remote::Remote;
use muster_raft::Cluster;
use muster_site::commit;
use muster_storage::Command;
use muster_storage::model::{Provider, ProviderKeys};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::signature;
use crate::App;

/// How often a node fetches keys by itself. Tokens with unknown keys cause at most one more fetch in this time.
const PERIOD: Duration = Duration::from_secs(60);

/// How often a node looks for new and changed providers.
const LOOK: Duration = Duration::from_secs(1);

/// How long a provider may take to answer. A client waits for two such answers.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

/// The last fetch that a token has caused, by the name of the provider.
#[derive(Default)]
pub struct KeyFetches(parking_lot::Mutex<BTreeMap<String, Arc<Mutex<Option<Fetch>>>>>);

struct Fetch {
    provider: Provider,
    at: Instant,
    result: Result<(), String>,
}

impl Fetch {
    fn new(provider: &Provider, result: Result<(), String>) -> Self {
        Self {
            provider: provider.clone(),
            at: Instant::now(),
            result,
        }
    }

    fn is_recent(&self, provider: &Provider) -> bool {
        self.provider == *provider && self.at.elapsed() < PERIOD
    }
}

/// Fetches the keys of all providers, again and again.
pub async fn run(app: &App) {
    let mut last: BTreeMap<String, Fetch> = BTreeMap::new();
    loop {
        let providers: Vec<Provider> = app
            .cluster
            .read(|state| state.all::<Provider>().cloned().collect());
        let exists = |name: &String| providers.iter().any(|it| it.name == *name);
        last.retain(|name, _| exists(name));
        app.oidc.0.lock().retain(|name, _| exists(name));
        let mut fetches = Vec::new();
        for provider in &providers {
            if app.cluster.has_quorum()
                && !last
                    .get(&provider.name)
                    .is_some_and(|it| it.is_recent(provider))
            {
                fetches
                    .push(async move { Fetch::new(provider, fetch(&app.cluster, provider).await) });
            }
        }
        for done in join_all(fetches).await {
            let name = done.provider.name.clone();
            if let Err(why) = &done.result
                && last.get(&name).is_none_or(|it| it.result != done.result)
            {
                tracing::warn!(provider = %name, error = %why, "cannot fetch the keys of a provider");
            }
            last.insert(name, done);
        }
        tokio::time::sleep(LOOK).await;
    }
}

pub(super) fn stored(cluster: &Cluster, provider: &Provider) -> Option<String> {
    cluster.read(|state| Some(state.provider_keys(&provider.issuer)?.keys.clone()))
}

/// Fetches the keys because none of those in `tried` has signed a token. Callers share one fetch.
pub(super) async fn renew(
    app: &App,
    provider: &Provider,
    tried: Option<&str>,
) -> Result<(), String> {
    let last = app
        .oidc
        .0
        .lock()
        .entry(provider.name.clone())
        .or_default()
        .clone();
    let mut last = last.lock().await;
    if stored(&app.cluster, provider).as_deref() != tried {
        return Ok(());
    }
    if let Some(last) = last
        .as_ref()
        .filter(|it| it.is_recent(provider) && (tried.is_some() || it.result.is_err()))
    {
        return last.result.clone();
    }
    // It also counts if the caller hangs up.
    *last = Some(Fetch::new(
        provider,
        Err("the last attempt was interrupted".to_owned()),
    ));
    let result = fetch(&app.cluster, provider).await;
    // The very first keys do not count: nobody can cause that twice.
    *last = (tried.is_some() || result.is_err()).then(|| Fetch::new(provider, result.clone()));
    result
}

async fn fetch(cluster: &Cluster, provider: &Provider) -> Result<(), String> {
    let before = stored(cluster, provider);
    let remote = Remote::discover(&provider.issuer, provider.ca.clone(), ANSWER_WAIT).await?;
    let keys = signature::stored_form(&remote.keys().await?)?;
    // What another fetch has stored meanwhile may be newer.
    if before.as_ref() == Some(&keys) || stored(cluster, provider) != before {
        return Ok(());
    }
    let keys = ProviderKeys {
        issuer: provider.issuer.clone(),
        keys,
        fetched_at: cluster.now(),
    };
    let written = commit::propose(cluster, Command::SetProviderKeys(keys)).await;
    written.map(drop).map_err(|problem| problem.detail)
}
