//! Reads and verifies the audit record. Both are recorded before they are answered.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use axum::Json;
use axum::extract::State;
use muster_journal::webhooks::event_kinds;
use muster_journal::{self as journal, Filter, RECORD, Search, SearchPosition};
use muster_raft::Purpose;
use muster_site::cluster_error::OrProblem as _;
use muster_storage::access::{AccessTarget, Scope, Verb};
use muster_storage::journal::{Act, Stream};
use muster_storage::model::ObjectKind;
use muster_storage::{Revision, Timestamp};
use muster_types::audit::{self as api, AuditPage, AuditQuery, Head, Verification, VerifyQuery};
use muster_types::limits::{PAGE_DEFAULT, PAGE_MAX};
use muster_types::values::json_len;
use muster_types::{Problem, nearest};
use serde_json::json;

use super::objects::search::PAGE_OCTETS;
use super::request::extract::Params;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::{App, SharedApp, audit, auth};

/// The longest text in a filter. Filters go into the record.
const TEXT_MAX: usize = 512;

/// Further pages of one read are recorded again in each period of this length.
const RECORDED_MILLIS: u64 = 3_600_000;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_AUDIT, list);
    handlers.on(&api::VERIFY_AUDIT, verify);
}

fn filter(asked: &AuditQuery, through: Revision) -> Result<Filter, Problem> {
    let time = |name, text: &Option<String>, default| match text {
        Some(text) => journal::parse_time(text).map_err(|why| Problem::of_parameter(name, &why)),
        None => Ok(Timestamp(default)),
    };
    let (since, until) = (
        time("since", &asked.since, 0)?,
        time("until", &asked.until, u64::MAX)?,
    );
    if since > until {
        return Err(Problem::of_parameter(
            "since",
            "must not be later than `until`",
        ));
    }
    Ok(Filter {
        actor: asked.actor.clone(),
        kind: asked.kind.as_deref().map(singular).transpose()?,
        key: asked.key.clone(),
        action: asked.action.as_deref().map(action).transpose()?,
        outcome: asked.outcome,
        since,
        until,
        through,
    })
}

/// What is searched for, as the record will say it.
fn described(asked: &AuditQuery) -> Result<String, Problem> {
    let outcome = json!(asked.outcome).as_str().map(str::to_owned);
    let parts = [
        ("actor", &asked.actor),
        ("kind", &asked.kind),
        ("key", &asked.key),
        ("action", &asked.action),
        ("outcome", &outcome),
        ("since", &asked.since),
        ("until", &asked.until),
    ];
    let mut words = Vec::new();
    for (name, text) in parts {
        match text {
            Some(text) if text.len() > TEXT_MAX => {
                return Err(Problem::of_parameter(
                    name,
                    &format!("can have at most {TEXT_MAX} bytes"),
                ));
            }
            Some(text) => words.push(format!("{name} {text:?}")),
            None => {}
        }
    }
    Ok(words.join(", "))
}

/// An action such as `deleted`, or the verb of a permission that was missing, such as `delete`.
fn action(word: &str) -> Result<String, Problem> {
    let done = event_kinds().flat_map(|(_, actions)| actions).copied();
    let known: Vec<&str> = done
        .chain(Verb::ALL.map(Verb::word))
        .chain(["sign_on", "sign_off", "steered"])
        .collect();
    match known.iter().find(|it| it.eq_ignore_ascii_case(word)) {
        Some(action) => Ok((*action).to_owned()),
        None => Err(Problem::of_parameter(
            "action",
            &format!(
                "`{word}` is not an action; {}",
                nearest::advice(word, &Vec::from_iter(BTreeSet::from_iter(known)))
            ),
        )),
    }
}

/// The word that acts have for a kind. A typing error is refused, or it would look as if nothing had happened.
fn singular(word: &str) -> Result<String, Problem> {
    let word = word.to_lowercase().replace('-', "_");
    if let Some(Scope::Objects(kind)) = Scope::named(&word) {
        return Ok(kind.singular().to_owned());
    }
    let known: Vec<&str> = event_kinds()
        .map(|(kind, _)| kind)
        .filter(|it| *it != "alert")
        .chain(["metrics"])
        .collect();
    match known
        .iter()
        .find(|it| matches!(word.strip_prefix(**it), Some("" | "s")))
    {
        Some(kind) => Ok((*kind).to_owned()),
        None => Err(Problem::of_parameter(
            "kind",
            &format!(
                "there is no kind `{word}`; {}",
                nearest::advice(&word, &known)
            ),
        )),
    }
}

/// Where the next page begins.
struct Cursor {
    place: SearchPosition,
    through: Revision,
    /// Shows that the first page was recorded, for this reader and this filter.
    proof: Vec<u8>,
}

impl Cursor {
    fn parse(text: &str) -> Result<Self, Problem> {
        let parse = || {
            let mut parts = text.splitn(5, '.');
            let mut number = || parts.next()?.parse::<u64>().ok();
            let done = number()?;
            let refused = number()?;
            let through = Revision(number()?);
            let proof = hex::decode(parts.next()?).ok()?;
            // A node of 0.8.0 leaves out a zero.
            let of_machines: u64 = parts.next().unwrap_or("0").parse().ok()?;
            Some(Self {
                place: [done, refused, of_machines],
                through,
                proof,
            })
        };
        parse().ok_or_else(|| Problem::of_parameter("after", "must be `next` of the previous page"))
    }

    fn text(&self) -> String {
        let [done, refused, of_machines] = self.place;
        let proof = hex::encode(&self.proof);
        format!("{done}.{refused}.{}.{proof}.{of_machines}", self.through.0)
    }
}

async fn admit(app: &App, access: &Access) -> Result<(), Problem> {
    access
        .permissions
        .require(Verb::Read, &AccessTarget::all(Scope::Audit))?;
    auth::informed_for(app, access).await
}

/// Records a read, unless the request proves that this was done. Returns the proofs for the next page, and for the
/// same search again.
async fn record_once(
    app: &App,
    act: Act,
    through: Revision,
    shown: [Option<&[u8]>; 2],
) -> Result<[Vec<u8>; 2], Problem> {
    let from = act
        .origin
        .as_ref()
        .map(|it| (&it.token, &it.login, it.address));
    let period = app.cluster.now().0 / RECORDED_MILLIS;
    let claims = [json!(through.0), json!("again")];
    let claims = claims.map(|it| json!([act.actor.0, from, act.detail, it, period]).to_string());
    let keyring = app.cluster.keyring().or_problem()?;
    let is_proved = |(claim, proof): (&String, Option<&[u8]>)| {
        proof.is_some_and(|it| keyring.verify(Purpose::AuditPages, claim.as_bytes(), it))
    };
    if !claims.iter().zip(shown).any(is_proved) {
        audit::record(app, act).await?;
    }
    let [next, again] = claims.map(|it| keyring.sign(Purpose::AuditPages, it.as_bytes()));
    Ok([next.or_problem()?.to_vec(), again.or_problem()?.to_vec()])
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<AuditQuery>,
) -> Result<Json<AuditPage>, Problem> {
    admit(&app, &access).await?;
    let act = Act {
        detail: described(&asked)?,
        ..access.act("read", "audit", "")
    };
    let cursor = asked.after.as_deref().map(Cursor::parse).transpose()?;
    let present = app.cluster.read(|state| state.revision());
    let through = cursor
        .as_ref()
        .map_or(present, |it| it.through.min(present));
    let mut filter = filter(&asked, through)?;
    // Not by its address, which is the key of a lease.
    if let Some(key) = filter
        .key
        .as_mut()
        .filter(|it| it.parse::<Ipv4Addr>().is_err())
    {
        *key = super::lookup::name(&access.permissions, &app, ObjectKind::Machine, key);
    }
    let again = asked.again.as_ref().and_then(|it| hex::decode(it).ok());
    let shown = [cursor.as_ref().map(|it| &it.proof[..]), again.as_deref()];
    let [proof, again] = record_once(&app, act, through, shown).await?;

    let mut search = Search::new(
        &app.cluster,
        &app.audit_index,
        filter,
        asked.order,
        cursor.map(|it| it.place),
    );
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MAX);
    let (mut items, mut octets, mut next) = (Vec::new(), 0, None);
    while let Some(found) = search.peek().await? {
        if let Some(item) = app
            .cluster
            .read(|state| journal::shown(&access.permissions, state, found))
        {
            if items.len() >= limit || octets >= PAGE_OCTETS {
                next = Some(
                    Cursor {
                        place: search.place(),
                        through,
                        proof,
                    }
                    .text(),
                );
                break;
            }
            octets += json_len(&item);
            items.push(item);
        }
        search.advance();
        tokio::task::yield_now().await;
    }
    let partial = !journal::reads_everything(&access.permissions);
    let lost = search.lost().into_iter().cloned().collect();
    Ok(Json(AuditPage {
        items,
        next,
        partial,
        again: hex::encode(again),
        lost,
    }))
}

async fn verify(
    State(app): State<SharedApp>,
    access: Access,
    Params(noted): Params<VerifyQuery>,
) -> Result<Json<Verification>, Problem> {
    admit(&app, &access).await?;
    let head = noted.head.as_deref().map(str::parse::<Head>).transpose();
    let head = head.map_err(|why| Problem::of_parameter("head", why))?;
    let streams: &[Stream] = if journal::reads_everything(&access.permissions) {
        &Stream::ALL
    } else {
        &RECORD
    };
    if head.is_some_and(|it| !streams.contains(&it.stream)) {
        return Err(Problem::of_parameter(
            "head",
            "must be an entry of the audit log",
        ));
    }
    audit::record(&app, access.act("verified", "audit", "")).await?;
    journal::verify(&app.cluster, streams, head).await.map(Json)
}
