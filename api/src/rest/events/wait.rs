//! Waits in one request until an object, a lease or a node meets a condition.
//!
//! A wait keeps nothing that another node lacks. If its node stops or loses the quorum, the client sends the same
//! request to another one.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use muster_site::query::{Condition, ItemReader};
use muster_storage::Revision;
use muster_storage::access::Permissions;
use muster_types::objects::{self as api, Awaited, WAIT_SECS_MAX, WaitQuery};
use muster_types::resource::Resource;
use muster_types::{Code, Problem};
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout_at};

use super::{Listener, cut_off};
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::extract::ResourcePath;
use crate::rest::request::extract::{KeyInPath, Params};
use crate::{App, SharedApp};

/// How long a request waits by default, in seconds.
const TIMEOUT_SECS: u64 = 30 * 60;

/// The shortest time between two checks, however many writes there are.
const PAUSE: Duration = Duration::from_millis(200);

/// The longest time between two checks. Some fields change without a write, such as `live` of a node.
const RECHECK: Duration = Duration::from_secs(1);

/// How many requests a node lets wait at the same time.
static WAITS: Semaphore = Semaphore::const_new(4000);

enum Goal {
    Exists,
    Deleted,
    Meets(Condition),
}

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::WAIT, wait);
}

/// Answers when the condition holds.
async fn wait(
    State(app): State<SharedApp>,
    access: Access,
    ResourcePath(resource): ResourcePath,
    KeyInPath(key): KeyInPath,
    Params(asked): Params<WaitQuery>,
) -> Result<Json<Awaited>, Problem> {
    let goal = match asked.r#for.trim() {
        "exists" => Goal::Exists,
        "deleted" => Goal::Deleted,
        text => Goal::Meets(Condition::parse(resource, "for", text)?),
    };
    let secs = asked.timeout_secs.unwrap_or(TIMEOUT_SECS);
    if secs > WAIT_SECS_MAX {
        return Err(Problem::of_parameter(
            "timeout_secs",
            &format!("can be at most {WAIT_SECS_MAX}"),
        ));
    }
    let full = |_| {
        Problem::new(
            Code::Unavailable,
            "too many requests wait on this node; use another node",
        )
    };
    let _permit = WAITS.try_acquire().map_err(full)?;
    let deadline = Instant::now() + Duration::from_secs(secs);
    let listener = Listener::new(access, [resource.singular()]);
    let checks = async {
        loop {
            let revision = app.cluster.read(muster_storage::State::revision);
            let permissions = listener.permissions(&app)?;
            match goal.check(&permissions, &app, resource, &key).await? {
                Ok(object) => {
                    return Ok(Json(Awaited {
                        object,
                        revision: revision.0,
                    }));
                }
                Err(values) if Instant::now() >= deadline => {
                    let (one, wanted) = (resource.singular(), &asked.r#for);
                    let detail =
                        format!("{one} `{key}` did not meet `{wanted}` in time; it has {values}");
                    return Err(Problem::new(Code::NotMet, detail).with("values", values));
                }
                Err(_) => sleep(PAUSE).await,
            }
            let next = app.cluster.applied(Revision(revision.0.saturating_add(1)));
            let _ = timeout_at(deadline.min(Instant::now() + RECHECK), next).await;
        }
    };
    tokio::select! {
        // Old data must not count as a condition that is met.
        biased;
        problem = cut_off(&app) => Err(problem),
        problem = listener.revoked(&app) => Err(problem),
        answer = checks => answer,
    }
}

impl Goal {
    /// The item if the goal is reached, else the present values of the fields in question.
    async fn check(
        &self,
        permissions: &Permissions,
        app: &App,
        resource: Resource,
        key: &str,
    ) -> Result<Result<Value, Value>, Problem> {
        let always = Condition::default();
        let (item, condition) = match (self, lookup::item(permissions, app, resource, key)) {
            (Self::Deleted, None) => return Ok(Ok(Value::Null)),
            (Self::Deleted, Some(_)) => return Ok(Err(json!({"exists": true}))),
            (Self::Exists, None) => return Ok(Err(json!({"exists": false}))),
            (Self::Exists, Some(item)) => (item, &always),
            (Self::Meets(condition), Some(item)) => (item, condition),
            (Self::Meets(_), None) => return Err(lookup::missing(permissions, app, resource, key)),
        };
        app.cluster.read(|state| {
            let target = item.target(state);
            condition
                .fields()
                .iter()
                .try_for_each(|field| field.require(permissions, &target))
        })?;
        let mut reader = ItemReader::new(permissions, &app.cluster, resource, condition.fields());
        reader.hear_agents(&app.cluster, Some(&item)).await;
        let is_met = reader.matches(&app.cluster, &item, condition);
        Ok(app.cluster.read(|state| match is_met {
            true => Ok(reader.show(state, &item)),
            false => Err(reader.pick(state, &item, condition.fields())),
        }))
    }
}
