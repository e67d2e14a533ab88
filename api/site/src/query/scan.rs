//! Goes through a list without holding up anybody else (invariant 12). The state is locked only to take the next
//! few records. They are compared on one thread of low priority, on which all searches take turns.

use std::net::Ipv4Addr;
use std::sync::{Arc, LazyLock, mpsc};
use std::time::{Duration, Instant};

use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::access::Permissions;
use muster_storage::model::{NameOrder, Object, ObjectKind, StoredRecord};
use muster_types::resource::Resource;
use muster_types::{Code, Problem};
use tokio::sync::{Mutex, oneshot};

use super::row::ItemRow;
use super::{Condition, Item, ItemReader, Order, Rank, require};
use crate::view;

/// How many records are taken at a time, and how many if some of their fields have to be read from the state.
const SLICE: usize = 1024;
const JOINED_SLICE: usize = 128;

/// After this time on the thread, the next search gets its turn.
const TURN: Duration = Duration::from_millis(2);

/// How much lower the priority of searches is. On a busy core they still get a tenth of the time.
const NICENESS: i32 = 10;

type ScanJob = Box<dyn FnOnce() + Send>;

/// The way to the thread. Whoever holds the lock has the turn, so at most one job waits.
static THREAD: LazyLock<Mutex<mpsc::Sender<ScanJob>>> = LazyLock::new(|| {
    let (sender, jobs) = mpsc::channel::<ScanJob>();
    let started = std::thread::Builder::new()
        .name("search".to_owned())
        .spawn(|| {
            // On Linux this changes only the calling thread. If it fails, searches run at the usual priority.
            let _ = rustix::process::nice(NICENESS);
            jobs.into_iter().for_each(|job| job());
        });
    if let Err(error) = started {
        tracing::error!(%error, "cannot start the thread for searches");
    }
    Mutex::new(sender)
});

/// A search in progress. It sees each item that exists all the time exactly once. It skips the items that are
/// hidden, or on which a field of the query is hidden.
pub struct Scan<'a> {
    cluster: &'a Cluster,
    resource: Resource,
    reader: ItemReader,
    /// Whether the user may ask this query.
    allowed: Result<(), Problem>,
    query: Arc<(Condition, Order)>,
    /// The order of keys, which stays the same to the end.
    names: NameOrder,
    after: Option<String>,
    /// Records that were taken, but not compared in the last turn.
    rest: Vec<ItemRow>,
}

impl<'a> Scan<'a> {
    /// Begins after a [`NameOrder::cursor`], or at the start.
    pub fn new(
        permissions: &Permissions,
        cluster: &'a Cluster,
        resource: Resource,
        condition: Condition,
        order: Order,
        after: Option<String>,
    ) -> Self {
        let fields = || condition.fields().into_iter().chain(order.fields());
        let names = match resource {
            // Rules are listed in the order in which they are tried, and leases by their addresses.
            Resource::Objects(ObjectKind::DiscoveryRule) | Resource::Leases => NameOrder::Bytes,
            _ => cluster.read(State::name_order),
        };
        let (names, after) = names.resume(after.as_deref());
        Self {
            cluster,
            resource,
            reader: ItemReader::new(permissions, cluster, resource, fields()),
            allowed: require(permissions, resource, fields()),
            query: Arc::new((condition, order)),
            names,
            after: after.map(str::to_owned),
            rest: Vec::new(),
        }
    }

    /// The order of the keys, which makes the cursor of the next page.
    pub fn names(&self) -> NameOrder {
        self.names
    }

    /// The matches among the next few items, in the order of their keys. `None` at the end.
    pub async fn next(&mut self) -> Result<Option<Vec<(Rank, Item)>>, Problem> {
        self.allowed.clone()?;
        self.reader.hear_agents(self.cluster, None).await;
        let query = Arc::clone(&self.query);
        if query.0.is_empty() && query.1.is_empty() {
            if self.after.is_some() {
                tokio::task::yield_now().await;
            }
            return Ok(self.rows()?.map(|rows| {
                rows.into_iter()
                    .filter_map(|row| ranked(&query, row))
                    .collect()
            }));
        }
        let thread = THREAD.lock().await;
        let Some(rows) = self.rows()? else {
            return Ok(None);
        };
        let (done, found) = oneshot::channel();
        // If the job cannot be sent, `done` is dropped with it.
        let _ = thread.send(Box::new(move || drop(done.send(take_turn(&query, rows)))));
        let failed = |_| {
            Problem::new(
                Code::Internal,
                "the thread for searches has ended; restart the node",
            )
        };
        let matches;
        (matches, self.rest) = found.await.map_err(failed)?;
        Ok(Some(matches))
    }

    fn rows(&mut self) -> Result<Option<Vec<ItemRow>>, Problem> {
        if !self.rest.is_empty() {
            return Ok(Some(std::mem::take(&mut self.rest)));
        }
        let (cluster, names, after) = (self.cluster, self.names, self.after.as_deref());
        let size = if self.reader.needs_state() {
            JOINED_SLICE
        } else {
            SLICE
        };
        let (condition, order) = &*self.query;
        let fields = Vec::from_iter(condition.fields().into_iter().chain(order.fields()));
        let mut last = None;
        let mut take = |state: &_, items: &mut dyn Iterator<Item = Item>| -> Vec<ItemRow> {
            let items = Vec::from_iter(items.take(size));
            last = items.last().map(Item::key);
            items
                .into_iter()
                .filter_map(|item| self.reader.comparable(state, item, &fields))
                .collect()
        };
        let rows = match self.resource {
            Resource::Objects(kind) => cluster.read(|state| {
                let records = candidates(state, kind, condition, names, after);
                take(state, &mut records.cloned().map(Item::Object))
            }),
            Resource::Leases => {
                let after = after.map(str::parse::<Ipv4Addr>).transpose();
                let after = after.map_err(|_| {
                    Problem::new(Code::Malformed, "`after` must be an IPv4 address")
                })?;
                cluster.read(|state| {
                    take(
                        state,
                        &mut state.leases_after(after).cloned().map(Item::Lease),
                    )
                })
            }
            Resource::Nodes => {
                let mut nodes = Vec::from_iter(view::nodes(cluster));
                nodes.sort_by(|(one, _), (other, _)| names.compare(one, other));
                let later = nodes
                    .into_iter()
                    .filter(|(name, _)| names.is_after(name, after));
                cluster.read(|state| take(state, &mut later.map(|node| Item::Node(Arc::new(node)))))
            }
        };
        let Some(last) = last else {
            return Ok(None);
        };
        self.after = Some(last);
        Ok(Some(rows))
    }
}

/// The objects after a key that may meet a condition, in the order of their keys.
fn candidates<'a>(
    state: &'a State,
    kind: ObjectKind,
    condition: &Condition,
    names: NameOrder,
    after: Option<&'a str>,
) -> Box<dyn Iterator<Item = &'a Arc<StoredRecord<Object>>> + 'a> {
    let indexed = (kind == ObjectKind::Machine).then(|| indexed_machines(state, condition, names));
    let Some(indexed) = indexed.flatten() else {
        return state.listed_after(kind, names, after);
    };
    let is_later =
        move |record: &&Arc<StoredRecord<Object>>| names.is_after(&record.object.key(), after);
    Box::new(indexed.into_iter().filter(is_later))
}

/// The machines that may meet a condition, in order, if an index knows them.
fn indexed_machines<'a>(
    state: &'a State,
    condition: &Condition,
    names: NameOrder,
) -> Option<Vec<&'a Arc<StoredRecord<Object>>>> {
    let Some(keys) = condition.required_values(&["name", "uuid"]) else {
        let (name, value) = condition.required_label()?;
        return state.machines_maybe_labelled(name, value, names, SLICE);
    };
    let by_uuid = keys
        .iter()
        .filter_map(|key| state.machine_with_uuid(key.parse().ok()?));
    let mut found = Vec::from_iter(
        by_uuid
            .map(|machine| machine.name.as_str())
            .chain(keys.iter().copied()),
    );
    found.sort_unstable_by(|one, other| names.compare(one, other));
    found.dedup();
    Some(
        found
            .into_iter()
            .filter_map(|name| state.object(ObjectKind::Machine, name))
            .collect(),
    )
}

/// The matches among the rows for which there was time, and the other rows.
fn take_turn(query: &(Condition, Order), rows: Vec<ItemRow>) -> (Vec<(Rank, Item)>, Vec<ItemRow>) {
    let (begun, mut rows, mut matches) = (Instant::now(), rows.into_iter(), Vec::new());
    for row in rows.by_ref() {
        matches.extend(ranked(query, row));
        if begun.elapsed() > TURN {
            break;
        }
    }
    (matches, rows.collect())
}

fn ranked((condition, order): &(Condition, Order), row: ItemRow) -> Option<(Rank, Item)> {
    let rank = {
        let values = row.values();
        condition
            .holds(&values)
            .then(|| order.rank(row.item.key(), &values))?
    };
    Some((rank, row.item))
}
