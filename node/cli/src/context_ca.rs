//! How a context follows a rotation of its cluster's CA.

use muster_client::ApiClient;

use crate::CliError;
use crate::connection::CliConnection;
use crate::context_store::Store;
use crate::trust::{Authority, ask_for_authority};

/// The file with the CAs of the context that a command uses.
pub struct ContextCa {
    store: Store,
    name: String,
}

impl ContextCa {
    /// None without a context, or if it trusts the CAs of this host.
    pub fn of(connection: &CliConnection) -> Option<Self> {
        let (store, name) = (Store::of_user().ok()?, &connection.chosen.as_ref()?.name);
        let is_used = connection.ca_file == Some(store.ca_file(name));
        is_used.then(|| Self {
            store,
            name: name.clone(),
        })
    }

    /// Trusts these certificates from now on, unless the context has a CA of the user's company.
    pub fn replace(&self, pem: &str) -> Result<(), CliError> {
        let file = self.store.ca_file(&self.name);
        if Authority::read(&file)?.cluster_cas().is_none() {
            return Ok(());
        }
        self.store.change(|_| self.store.write(&file, pem))
    }

    /// Trusts the next CA too.
    pub fn add(&self, next: &Authority) -> Result<(), CliError> {
        let stored = Authority::read(&self.store.ca_file(&self.name))?;
        match stored.includes(next) {
            true => Ok(()),
            false => self.replace(&(stored.pem + &next.pem)),
        }
    }

    /// A context from the middle of a rotation has both CAs. Drops the one that the cluster has dropped since.
    pub async fn drop_former(&self, client: &ApiClient) {
        let Ok(stored) = Authority::read(&self.store.ca_file(&self.name)) else {
            return;
        };
        if stored.cluster_cas().is_none_or(|count| count < 2) {
            return;
        }
        // The next command tries again.
        if let Some(present) = present(client).await
            && stored.includes(&present)
            && !present.includes(&stored)
        {
            let _ = self.replace(&present.pem);
        }
    }
}

/// The CAs that the cluster trusts now, from a node that the client has verified.
async fn present(client: &ApiClient) -> Option<Authority> {
    let answer = client.send(ask_for_authority()).await.ok()?;
    Authority::parse(&answer.text().await.ok()?)
}
