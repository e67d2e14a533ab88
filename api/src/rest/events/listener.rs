//! Keeps asking for the rights of a request that lasts: a stream or a wait.

use std::time::Duration;

use muster_site::visible;
use muster_storage::access::{AccessTarget, Rights, Scope, Verb};
use muster_types::Problem;

use crate::App;
use crate::access::Access;

/// How often rights are asked for while nothing happens. A request must end within a second after they do.
const RIGHTS_CHECK: Duration = Duration::from_millis(250);

/// Somebody who waits for changes.
#[derive(Clone)]
pub struct Listener {
    access: Access,
    /// The request goes on while something of one of these may be read.
    scopes: Vec<Scope>,
}

impl Listener {
    /// Somebody who waits for events of these kinds.
    pub fn new<'a>(access: Access, kinds: impl IntoIterator<Item = &'a str>) -> Self {
        Self {
            access,
            scopes: kinds.into_iter().flat_map(visible::scopes_of).collect(),
        }
    }

    /// The present rights, or why the request must end. Ask after reading a change, and before showing it.
    pub fn rights(&self, app: &App) -> Result<Rights, Problem> {
        let now = app.cluster.now();
        let rights = app
            .cluster
            .read(|state| self.access.rights_now(state, now))?;
        let readable = self
            .scopes
            .iter()
            .find(|scope| rights.sees(&AccessTarget::any(**scope)));
        if let (None, Some(first)) = (readable, self.scopes.first()) {
            rights.require(Verb::Read, &AccessTarget::any(*first))?;
        }
        Ok(rights)
    }

    /// Resolves when the credentials or the rights have ended.
    pub async fn revoked(&self, app: &App) -> Problem {
        loop {
            tokio::time::sleep(RIGHTS_CHECK).await;
            if let Err(problem) = self.rights(app) {
                return problem;
            }
        }
    }
}
