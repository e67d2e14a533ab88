//! Asks the cluster for the keys that begin with some letters. A person waits, so it gives up soon and silently.

use std::time::Duration;

use futures::future::select_ok;
use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::objects::{Match, Matches, SEARCH};
use muster_types::resource::Resource;
use muster_types::selector::quoted;

use crate::CliConnection;
use crate::connection::choice;

/// How long a press of Tab may wait for the cluster.
const WAIT: Duration = Duration::from_millis(1500);

/// How many keys are read. Nobody looks through more.
const KEYS_MAX: usize = 1000;

/// The keys with a prefix, or nothing if no node answers.
pub fn keys(connection: &CliConnection, resource: Resource, prefix: &str) -> Option<Vec<String>> {
    let runtime = crate::runtime().ok()?;
    // All nodes at once: there is no time to wait for a dead one.
    let nodes = choice::resolve(connection).ok()?.client().ok()?.each();
    let asked = nodes
        .iter()
        .map(|node| Box::pin(page(node, resource, prefix)));
    let page = runtime.block_on(async {
        Some(
            tokio::time::timeout(WAIT, select_ok(asked))
                .await
                .ok()?
                .ok()?
                .0,
        )
    });
    // A lookup of a host name may still hang.
    runtime.shutdown_background();
    let page = page?.page;
    let keys = page
        .items
        .iter()
        .filter_map(|Match(item)| item.get(resource.key_field())?.as_str());
    let mut keys: Vec<String> = keys.map(str::to_owned).collect();
    // The shell would fill in what these keys have in common, although later keys differ.
    if page.next.is_some() && keys.last().is_some_and(|last| last.starts_with(prefix)) {
        keys.push(prefix.to_owned());
    }
    Some(keys)
}

async fn page(node: &ApiClient, resource: Resource, prefix: &str) -> Result<Matches, ClientError> {
    let (plural, key) = (resource.plural(), resource.key_field());
    let search = ApiCall::to(&SEARCH, &[plural])
        .query("where", format!("{key}~{}", quoted(&format!("{prefix}*"))))
        .query("fields", key)
        .query("limit", KEYS_MAX.to_string());
    node.ask(search.once()).await
}
