//! Keeps asking for the permissions of a request that lasts: a stream or a wait.

use std::time::Duration;

use muster_site::visible;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_types::Problem;

use crate::App;
use crate::access::Access;

/// How often permissions are asked for while nothing happens. A request must end within a second after they do.
const PERMISSIONS_CHECK: Duration = Duration::from_millis(250);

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

    /// The present permissions, or why the request must end. Ask after reading a change, and before showing it.
    pub fn permissions(&self, app: &App) -> Result<Permissions, Problem> {
        let now = app.cluster.now();
        let permissions = app
            .cluster
            .read(|state| self.access.permissions_now(state, now))?;
        let readable = self
            .scopes
            .iter()
            .find(|scope| permissions.sees(&AccessTarget::any(**scope)));
        if let (None, Some(first)) = (readable, self.scopes.first()) {
            permissions.require(Verb::Read, &AccessTarget::any(*first))?;
        }
        Ok(permissions)
    }

    /// Resolves when the credentials or the permissions have ended.
    pub async fn revoked(&self, app: &App) -> Problem {
        loop {
            tokio::time::sleep(PERMISSIONS_CHECK).await;
            if let Err(problem) = self.permissions(app) {
                return problem;
            }
        }
    }
}
