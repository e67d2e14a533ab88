//! Trades the token of an agent for a credential.

use axum::Json;
use axum::extract::{Request, State as Shared};
use muster_raft::Cluster;
use muster_render::machine_token::{self, Grant};
use muster_storage::State;
use muster_storage::command::{Admission, JobCommand};
use muster_storage::model::Sha256;
use muster_types::agent::{AgentAnswer, Enrollment, INVITATION};
use uuid::Uuid;

use super::{AgentRefusal, Agents, Claim, hosts, in_time, peer_of, read};

/// The longest request, in bytes. It has room for the MACs of a host with hundreds of NICs.
const REQUEST_MAX: usize = 32 << 10;

pub(super) async fn answer(
    Shared(agents): Shared<Agents>,
    request: Request,
) -> Result<Json<AgentAnswer>, AgentRefusal> {
    let cluster = &agents.cluster;
    let claim = Claim::of(request.headers())?;
    let Claim { machine, secret } = claim;
    let peer = peer_of(&request);
    let Enrollment { token, host } = read(request, REQUEST_MAX).await?;
    agents.check_quorum()?;
    let by = admission(cluster, machine, &token)?;
    let now = cluster.now();
    let judge = |state: &State| {
        let by = by.filter(|by| state.admits_agent(machine, *by, now));
        (claim.check(state).is_ok(), by)
    };
    // A stranger must not be able to cause writes.
    let by = match cluster
        .read_linear(judge)
        .await
        .map_err(AgentRefusal::unavailable)?
    {
        (true, _) => return Ok(Json(AgentAnswer::default())),
        (false, Some(by)) => by,
        (false, None) => {
            return Err(AgentRefusal::forbidden(
                "the token was used already, or has expired; run `muster machines enroll` again",
            ));
        }
    };
    // The token of a boot goes to a MAC of its machine, and onto no disk.
    if by.is_for_disk() {
        hosts::check_new(&agents, machine, &host, peer)?;
    }
    let command = JobCommand::Enroll {
        machine,
        by,
        secret,
    };
    in_time(cluster.write_from(machine, peer, command))
        .await?
        .map_err(AgentRefusal::forbidden)?;
    if by.is_for_disk() {
        // The token is spent, so the agent must hear of its success. Its first call binds it otherwise.
        hosts::check(&agents, claim, &host, peer).await.ok();
    }
    Ok(Json(AgentAnswer::default()))
}

/// What a token stands for, if the cluster may have made it.
fn admission(
    cluster: &Cluster,
    machine: Uuid,
    token: &str,
) -> Result<Option<Admission>, AgentRefusal> {
    let keyring = cluster.keyring().map_err(AgentRefusal::unavailable)?;
    Ok(
        match machine_token::read_now(cluster, &keyring, machine, token) {
            Some(Grant::Install(attempt)) => Some(Admission::Install(attempt)),
            Some(Grant::Boot(_)) => {
                machine_token::may_read(cluster, machine, token).then_some(Admission::Boot)
            }
            Some(Grant::Diskless(_)) => {
                machine_token::end_of_diskless(cluster, machine, token).map(Admission::Diskless)
            }
            None => token
                .starts_with(INVITATION)
                .then(|| Admission::Invitation(Sha256::of(token.as_bytes()))),
        },
    )
}
