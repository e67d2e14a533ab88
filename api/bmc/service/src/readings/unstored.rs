//! Asks a BMC that no machine has yet. The cluster has no row for its refusals, so this node counts them.

use std::collections::HashMap;

use muster_bmc::BmcSession;
use muster_raft::Cluster;
use muster_storage::model::{Bmc, BmcCause, BmcProblem, Mac, RefusedLogins, Sha256};
use parking_lot::Mutex;

use super::{BmcReader, failed};
use crate::login::target_with;

/// By the place of the BMC, with the digest of the password that was refused last.
pub(super) type Refusals = Mutex<HashMap<String, (RefusedLogins, Sha256)>>;

/// For how long the rounds of refusals are remembered, in seconds.
const REMEMBERED_SECS: u64 = 3600;

/// Why a BMC has told no MACs.
pub struct NoMacs {
    /// The reason.
    pub problem: BmcProblem,
    /// Whether the BMC takes the password, and is not known to be that of another machine.
    pub is_usable: bool,
}

impl From<BmcProblem> for NoMacs {
    fn from(problem: BmcProblem) -> Self {
        Self {
            problem,
            is_usable: false,
        }
    }
}

impl BmcReader {
    /// The MACs of the machine with this BMC and this serial.
    pub async fn macs_of_unstored(
        &self,
        cluster: &Cluster,
        bmc: &Bmc,
        password: &str,
        serial: Option<&str>,
    ) -> Result<Vec<Mac>, NoMacs> {
        let (place, digest, now) = (
            bmc.key().unwrap_or_default(),
            Sha256::of(password.as_bytes()),
            cluster.now(),
        );
        let mut target = target_with(cluster, bmc, password.to_owned())?;
        cluster.read(|state| target.set_site_quirks(&state.settings().bmc_quirks));
        let known = self.unstored_refusals.lock().get(&place).copied();
        let known = known.map(|(known, last)| RefusedLogins {
            rounds: if last == digest { known.rounds } else { 0 },
            ..known
        });
        if let Some(known) = &known {
            known.obstacle(now).map_or(Ok(()), |why| Err(failed(why)))?;
            target.follow_refusals(known, now);
        }
        let mut session = BmcSession::new(target);
        let macs = session.macs(serial).await;
        let outcome = session.target().logins().outcome(cluster.now());
        session.close().await;

        let mut all = self.unstored_refusals.lock();
        all.retain(|key, (refused, _)| {
            *key != place && now < refused.at.plus_secs(REMEMBERED_SECS)
        });
        all.extend(RefusedLogins::after(known, &outcome).map(|refused| (place, (refused, digest))));
        macs.map_err(|problem| NoMacs {
            is_usable: outcome.worked.is_some()
                && !matches!(problem.cause, BmcCause::Identity | BmcCause::Unreachable),
            problem,
        })
    }
}
