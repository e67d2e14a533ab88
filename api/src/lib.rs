//! The HTTPS API. Its checks and views are in `muster-site`.
//!
//! Any node takes any request: what is written is proposed to the cluster and answered when this
//! node has applied it. Start reading at [`rest::router`]; [`server`] puts it on the wire.

pub mod access;
pub mod audit;
pub mod auth;
pub mod oidc;
pub mod rest;
pub mod server;
#[cfg(feature = "test-support")]
pub mod test_support;

use std::sync::Arc;

use muster_bmc_service::consoles::Consoles;
use muster_bmc_service::readings::BmcReader;
use muster_raft::Cluster;
use muster_site::{cluster_error, node};
use muster_storage::{Command, State};
use muster_types::{Code, Problem};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

/// How many objects are checked while writes wait. Each takes up to a tenth of a millisecond.
const UNDER_LOCK_MAX: usize = 64;

/// What every handler has at hand.
pub struct App {
    /// The cluster, through the node that serves this API.
    pub cluster: Cluster,
    /// What this node remembers of recent sign-ons and tokens.
    pub(crate) auth: auth::AuthMemory,
    /// Refusals that are not in the audit record yet.
    pub(crate) gathered: audit::Gathered,
    /// What this node remembers of providers.
    pub(crate) oidc: oidc::KeyFetches,
    /// The readings of BMCs that this node is taking.
    pub bmc_reader: Arc<BmcReader>,
    /// The serial consoles of machines.
    pub consoles: Arc<Consoles>,
    /// Where the audit log has the entries of each key.
    pub audit_index: muster_journal::KeyIndex,
    /// The services beside the API.
    pub(crate) node: Box<dyn node::NodeServices>,
    /// Cancelled when the server stops: ends streams that would never end by themselves.
    pub(crate) stopping: CancellationToken,
    /// Room for backups.
    pub(crate) backups: Arc<Semaphore>,
    /// Room for one large apply. It takes much memory.
    pub(crate) large_apply: Semaphore,
}

/// [`App`], shared by all requests.
pub type SharedApp = Arc<App>;

impl App {
    /// Refuses what a witness cannot do, so that a client goes on to another node.
    pub(crate) fn refuse_on_witness(&self, what: &str) -> Result<(), Problem> {
        if !self.cluster.is_witness() {
            return Ok(());
        }
        let name = self.cluster.node_name();
        let detail = format!("node `{name}` is a witness, which {what}; ask another node");
        Err(Problem::new(Code::Unavailable, detail))
    }

    /// A witness is at another place, and would report a BMC that works as unreachable.
    pub(crate) fn check_may_call_bmcs(&self) -> Result<(), Problem> {
        self.refuse_on_witness("calls no BMCs")
    }

    /// The application on `cluster`, beside the services of `node`; `stopping` is cancelled when
    /// the node stops.
    pub fn new(
        cluster: Cluster,
        node: impl node::NodeServices,
        stopping: CancellationToken,
    ) -> SharedApp {
        Arc::new(Self {
            consoles: Consoles::new(cluster.clone()),
            cluster,
            auth: auth::AuthMemory::default(),
            gathered: audit::Gathered::default(),
            oidc: oidc::KeyFetches::default(),
            bmc_reader: Arc::default(),
            audit_index: muster_journal::KeyIndex::default(),
            node: Box::new(node),
            stopping,
            backups: Arc::new(Semaphore::new(rest::BACKUPS_MAX)),
            large_apply: Semaphore::new(1),
        })
    }

    /// Does what no request waits for, until the node stops: keeps the journal, sends it, and fetches providers' keys.
    pub async fn work(self: SharedApp) {
        let endless = async {
            tokio::join!(
                muster_journal::keep(&self.cluster),
                muster_journal::webhooks::run(&self.cluster),
                self.audit_index.keep(&self.cluster),
                audit::run(&self),
                auth::run(&self),
                oidc::run(&self),
                self.consoles.run(),
            )
        };
        self.stopping.run_until_cancelled(endless).await;
    }

    /// Reads the state to check this many objects. For many it reads a copy without leases, so that writes go on.
    pub(crate) fn read_for<T>(&self, objects: usize, read: impl FnOnce(&State) -> T) -> T {
        match objects > Command::MANY_MAX {
            true => read(self.cluster.read(State::dry_run).state()),
            false => self.cluster.read(read),
        }
    }

    /// As [`App::read_for`], for the checks of an apply. These need no leases.
    pub(crate) fn read_objects<T>(&self, objects: usize, read: impl FnOnce(&State) -> T) -> T {
        match objects > UNDER_LOCK_MAX {
            true => read(self.cluster.read(State::dry_run).state()),
            false => self.cluster.read(read),
        }
    }

    /// Why an order was not carried out. Without a quorum that is for want of one, whatever the
    /// order stumbled over.
    pub(crate) fn refusal(&self, error: muster_raft::ClusterError) -> Problem {
        use muster_raft::ClusterError;
        match error {
            ClusterError::Refused(detail) if !self.cluster.has_quorum() => {
                Problem::new(Code::Unavailable, detail)
            }
            error => cluster_error::problem(error),
        }
    }
}
