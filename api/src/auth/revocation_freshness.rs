//! Whether this node knows all that was revoked more than a second ago.
//!
//! Only a linear read proves that. A node that was paused or cut off still believes in its leader for a while.

use std::time::{Duration, Instant};

use muster_types::{Code, Problem};
use parking_lot::Mutex;

use crate::App;
use crate::access::{Credential, Sender};

/// How long a linear read counts, from its beginning. The rest of the second is for the request itself.
const COUNTS_FOR: Duration = Duration::from_millis(900);

/// How long a request waits for the leader.
const CONFIRM_WAIT: Duration = Duration::from_secs(5);

/// The same for a request that can do without it.
const CATCH_UP_WAIT: Duration = Duration::from_millis(500);

/// When the last successful linear read began.
#[derive(Default)]
pub struct Confirmed(Mutex<Option<Instant>>);

/// Whether this node is informed without asking anybody.
pub fn is_informed(app: &App) -> bool {
    app.auth
        .confirmed
        .0
        .lock()
        .is_some_and(|at| at.elapsed() < COUNTS_FOR)
}

/// Fails unless this node knows that the sender still has its permissions. Nobody can take those of root.
pub async fn informed_for(app: &App, sender: &Sender) -> Result<(), Problem> {
    if matches!(sender.credential, Credential::Socket) {
        return Ok(());
    }
    if !is_informed(app) {
        confirm(app).await?;
    }
    let now = app.cluster.now();
    match app
        .cluster
        .read(|state| sender.permissions_now(state, now))?
        == sender.permissions
    {
        true => Ok(()),
        false => Err(Problem::new(
            Code::Unavailable,
            "your permissions have just changed; try again",
        )),
    }
}

/// Waits until this node has every write that was confirmed before, also through an election.
pub async fn confirm(app: &App) -> Result<(), Problem> {
    let is_confirmed = app.cluster.outlast_election().await && read_within(app, CONFIRM_WAIT).await;
    is_confirmed.then_some(()).ok_or_else(uninformed)
}

/// Whether this node has every write that was confirmed before, or gets them within a moment.
pub async fn catches_up(app: &App) -> bool {
    read_within(app, CATCH_UP_WAIT).await
}

async fn read_within(app: &App, wait: Duration) -> bool {
    let began = Some(Instant::now());
    let is_confirmed = app.cluster.catches_up_within(wait).await;
    if is_confirmed {
        let mut last = app.auth.confirmed.0.lock();
        *last = began.max(*last);
    }
    is_confirmed
}

/// The answer of a node that cannot know. It is not 401, at which clients throw their tokens away.
fn uninformed() -> Problem {
    Problem::new(
        Code::Unavailable,
        "this node cannot reach a quorum, so it cannot tell whether your credentials are valid; try again, or use \
         another node",
    )
}
