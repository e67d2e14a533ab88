//! Who had an address at a time: the present lease, or a tenure in the journal.

use std::net::Ipv4Addr;

use axum::{Json, extract};
use muster_journal::{self as journal, JournalReader};
use muster_raft::Cluster;
use muster_site::visible;
use muster_storage::access::{ADMIN, AccessTarget, Scope};
use muster_storage::journal::{Body, LeasePeriod, Stream};
use muster_storage::model::{LeaseState, ObjectKind};
use muster_storage::{State, Timestamp};
use muster_types::leases::{PastAddress, PastLease, When};
use muster_types::{Code, Problem};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::request::extract::{KeyInPath, Params};

/// How far the clock of a client may be ahead of the cluster's when it asks for the present.
const AHEAD_SECS: u64 = 300;

pub async fn at(
    extract::State(app): extract::State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
    Params(When { time }): Params<When>,
) -> Result<Json<PastAddress>, Problem> {
    let (cluster, permissions) = (&app.cluster, &access.permissions);
    let address: Ipv4Addr = key
        .parse()
        .map_err(|_| Problem::new(Code::Malformed, format!("`{key}` is not an IPv4 address")))?;
    let now = cluster.now().max(cluster.read(State::time));
    let time = past(time.as_deref(), now).map_err(|why| Problem::of_parameter("time", &why))?;
    let (tenure, lost) = tenure_at(cluster, address, time).await?;
    let tenure =
        tenure.and_then(|it| cluster.read(|state| visible::tenure(permissions, state, it)));
    let since = cluster.read(recorded_since);
    let too_early =
        (time < since).then(|| format!("the history of leases goes back only to {since}"));
    if let (None, Some(why)) = (&tenure, too_early.or(lost)) {
        return Err(Problem::new(
            Code::Gone,
            format!("it is not known who had {address} at {time}: {why}"),
        ));
    }
    Ok(Json(PastAddress {
        address: address.to_string(),
        at: time.into(),
        recorded_since: since.into(),
        partial: !permissions.sees(&AccessTarget::all(Scope::Leases)),
        lease: tenure.map(|tenure| cluster.read(|state| shown(state, &tenure, time))),
    }))
}

/// A running lease also has the expiry that its client knows. After that, the client may have renewed it without a write.
fn shown(state: &State, tenure: &LeasePeriod, time: Timestamp) -> PastLease {
    let expiry = state
        .lease(tenure.address)
        .map(|record| record.object.promised_until)
        .filter(|expiry| tenure.ended == LeaseState::Bound && time < *expiry);
    PastLease {
        promised_until: expiry.map(Into::into),
        ..journal::shown_tenure(tenure)
    }
}

fn past(text: Option<&str>, now: Timestamp) -> Result<Timestamp, String> {
    let time = text.map_or(Ok(now), journal::parse_time)?;
    match time > now.plus_secs(AHEAD_SECS) {
        true => Err(format!(
            "{time} is in the future; the time of the cluster is {now}"
        )),
        false => Ok(time.min(now)),
    }
}

/// The tenure, and a sentence about a lost file that may have had it.
async fn tenure_at(
    cluster: &Cluster,
    address: Ipv4Addr,
    time: Timestamp,
) -> Result<(Option<LeasePeriod>, Option<String>), Problem> {
    let present = cluster.read(|state| Some(state.tenure(&state.lease(address)?.object)));
    if let Some(present) = present.filter(|it| it.ended == LeaseState::Bound && it.from <= time) {
        return Ok((Some(present).filter(|it| time < it.to), None));
    }
    // A tenure is written when it has ended. So the first one that ended after the time decides.
    let reader =
        JournalReader::forward(cluster, Stream::Leases, 0).between(time, Timestamp(u64::MAX));
    let mut reader = reader.mentioning(&stored_form(address));
    let next = loop {
        match reader.next().await?.map(|it| it.entry.body) {
            Some(Body::LeasePeriod(it)) if it.address == address && time < it.to => break Some(it),
            Some(_) => {}
            None => break None,
        }
    };
    Ok((
        next.filter(|it| it.from <= time),
        reader.lost().first().cloned(),
    ))
}

/// The four numbers of an address in MessagePack, where those above 127 have a marker.
fn stored_form(address: Ipv4Addr) -> Vec<u8> {
    let number = |octet: u8| (octet > 0x7f).then_some(0xcc).into_iter().chain([octet]);
    address.octets().into_iter().flat_map(number).collect()
}

/// The time from which no tenure is missing.
fn recorded_since(state: &State) -> Timestamp {
    let in_file = state
        .journal_files(Stream::Leases)
        .map(|it| (it.first, it.first_at));
    let in_tail = state.tail(Stream::Leases, 0).map(|it| (it.number, it.at));
    match in_file.chain(in_tail).next() {
        Some((2.., at)) => at,
        // The built-in roles are as old as the journal.
        _ => state
            .object(ObjectKind::Role, ADMIN)
            .map_or(state.time(), |it| it.created_at),
    }
}
