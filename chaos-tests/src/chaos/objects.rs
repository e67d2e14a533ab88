//! API clients that create, change, read and delete machines at random nodes, and record requests and answers.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use muster_linear::{ClientAction, Condition, Told};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::endpoints::{Endpoint, Endpoints};
use super::history::{History, HistoryRecord, ObjectCall};
use crate::lab::socket;

/// How many objects are written at a time.
const SLOTS: u64 = 4;
/// An object is replaced after `OPERATIONS_MAX` operations, or after `UNKNOWN_MAX` with an unknown outcome. This bounds
/// the search for a linear order.
const OPERATIONS_MAX: u64 = 250;
const UNKNOWN_MAX: u64 = 8;
/// How long a client waits for an answer.
const ANSWER: Duration = Duration::from_secs(5);

/// The objects that clients write.
#[derive(Debug)]
pub struct Objects<'a> {
    endpoints: &'a Endpoints,
    history: &'a History,
    slots: Vec<Mutex<Slot>>,
    values: AtomicU64,
}

#[derive(Debug, Default)]
struct Slot {
    /// Which object is written now.
    serial: u64,
    operations: u64,
    unknown: u64,
    /// Its revisions and their values, as clients read them.
    known: Option<(String, u64)>,
}

impl<'a> Objects<'a> {
    /// Starts without any objects.
    pub fn new(endpoints: &'a Endpoints, history: &'a History) -> Self {
        Self {
            endpoints,
            history,
            slots: (0..SLOTS).map(|_| Mutex::default()).collect(),
            values: AtomicU64::new(1),
        }
    }

    /// Runs one client until `over`.
    pub fn run(&self, client: u64, seed: u64, over: &AtomicBool) -> Result<()> {
        let mut rng = StdRng::seed_from_u64(seed);
        let name = format!("api-{client}");
        while !over.load(Ordering::Relaxed) {
            let endpoint = self.endpoints.pick(rng.random()).context("no node")?;
            let told = self.operate(&name, &endpoint, &mut rng)?;
            let pause = match told {
                Told::Unknown => rng.random_range(200..500),
                _ => rng.random_range(20..160),
            };
            thread::sleep(Duration::from_millis(pause));
        }
        Ok(())
    }

    fn operate(&self, client: &str, endpoint: &Endpoint, rng: &mut StdRng) -> Result<Told> {
        let slot = rng.random_range(0..SLOTS);
        let (serial, known) = {
            let slot = self.slot(slot)?;
            (slot.serial, slot.known.clone())
        };
        let key = format!("object-{slot}-{serial}");
        let mac = [slot, serial >> 16, serial >> 8, serial].map(|octet| octet & 0xff);
        let mac = mac.map(|octet| format!("{octet:02x}")).join(":");
        let value = self.values.fetch_add(1, Ordering::Relaxed);
        let body = |value: u64| json!({"params": {"value": value}});
        let path = format!("/api/v1/machines/{key}");
        let mut call = socket::SocketCall {
            method: "GET",
            path: &path,
            ..socket::SocketCall::default()
        };
        // The action, and the statuses for success and for a failed condition.
        let (action, refused): (ClientAction, &[u16]) = match (rng.random_range(0..10), known) {
            (0 | 1, _) => {
                call.method = "POST";
                call.path = "/api/v1/machines";
                let mut body = body(value);
                body["name"] = json!(key);
                body["macs"] = json!([format!("06:00:{mac}")]);
                call.body = Some(body.to_string());
                (ClientAction::Write(Condition::Absent, value), &[409])
            }
            (2 | 3, _) => {
                call.method = "PATCH";
                call.body = Some(body(value).to_string());
                (ClientAction::Write(Condition::Exists, value), &[404])
            }
            (4 | 5, Some((etag, seen))) => {
                call.method = "PATCH";
                call.headers = vec![("If-Match", etag)];
                call.body = Some(body(value).to_string());
                (ClientAction::Write(Condition::Is(seen), value), &[404, 412])
            }
            (6, _) if rng.random_bool(0.4) => {
                call.method = "DELETE";
                (ClientAction::Delete(Condition::Exists), &[404])
            }
            _ => (ClientAction::Read(None), &[]),
        };
        let start = self.history.now();
        let answer = call.ask(&endpoint.socket, ANSWER);
        let end = self.history.now();
        let (action, told) = match &answer {
            Ok(answer) => self.judge(slot, serial, action, refused, answer)?,
            // The request was not sent.
            Err(failed) if !failed.sent => return Ok(Told::Unknown),
            Err(_) => (action, Told::Unknown),
        };
        let answer = answer.ok();
        self.history.add(HistoryRecord::Call(ObjectCall {
            start,
            end,
            client: client.to_owned(),
            node: endpoint.name.clone(),
            key,
            action,
            told,
            status: answer.as_ref().map(|answer| answer.status),
            revision: answer.as_ref().and_then(socket::SocketAnswer::revision),
        }));
        self.count(slot, serial, told)?;
        Ok(told)
    }

    /// Interprets an answer. A value that was read goes into the action.
    fn judge(
        &self,
        slot: u64,
        serial: u64,
        action: ClientAction,
        refused: &[u16],
        answer: &socket::SocketAnswer,
    ) -> Result<(ClientAction, Told)> {
        let read = matches!(action, ClientAction::Read(_));
        if answer.header("muster-stale").is_some() {
            // The answer is marked as stale.
            return Ok((action, Told::Unknown));
        }
        Ok(match answer.status {
            200 | 201 | 204 => {
                let seen = match answer.body.is_empty() {
                    true => None,
                    false => seen(&answer.body)?,
                };
                if let Some((etag, value)) = answer.header("etag").zip(seen) {
                    let mut slot = self.slot(slot)?;
                    if slot.serial == serial {
                        slot.known = Some((etag.to_owned(), value));
                    }
                }
                let action = if read {
                    ClientAction::Read(seen)
                } else {
                    action
                };
                (action, Told::Done)
            }
            404 if read => (ClientAction::Read(None), Told::Done),
            status if refused.contains(&status) => (action, Told::Refused),
            // After no quorum, a time-out or a shutdown, the write may still happen. And a created object may be gone
            // before it is returned.
            _ => (action, Told::Unknown),
        })
    }

    fn count(&self, slot: u64, serial: u64, told: Told) -> Result<()> {
        let mut slot = self.slot(slot)?;
        if slot.serial != serial {
            return Ok(());
        }
        slot.operations += 1;
        slot.unknown += u64::from(told == Told::Unknown);
        if slot.operations >= OPERATIONS_MAX || slot.unknown >= UNKNOWN_MAX {
            *slot = Slot {
                serial: serial + 1,
                ..Slot::default()
            };
        }
        Ok(())
    }

    fn slot(&self, slot: u64) -> Result<parking_lot::MutexGuard<'_, Slot>> {
        let index = usize::try_from(slot)?;
        let slot = self.slots.get(index).context("no such slot")?;
        Ok(slot.lock())
    }

    /// Reads every object once more, at the nodes in turn: an acknowledged write is there, or was overwritten. No fault
    /// is active by now.
    pub fn read_all(&self) -> Result<()> {
        let endpoints = self.endpoints.all();
        let mut next = endpoints.iter().cycle();
        for slot in 0..SLOTS {
            let last = self.slot(slot)?.serial;
            for serial in 0..=last {
                let endpoint = next.next().context("no node")?;
                let key = format!("object-{slot}-{serial}");
                let path = format!("/api/v1/machines/{key}");
                let call = socket::SocketCall {
                    method: "GET",
                    path: &path,
                    ..socket::SocketCall::default()
                };
                let start = self.history.now();
                let answer = call.ask(&endpoint.socket, ANSWER);
                let answer = answer.map_err(|failed| failed.error)?;
                let action = ClientAction::Read(None);
                let (action, told) = self.judge(slot, serial, action, &[], &answer)?;
                ensure!(told == Told::Done, "{} does not read {key}", endpoint.name);
                self.history.add(HistoryRecord::Call(ObjectCall {
                    start,
                    end: self.history.now(),
                    client: "at the end".to_owned(),
                    node: endpoint.name.clone(),
                    key,
                    action,
                    told,
                    status: Some(answer.status),
                    revision: answer.revision(),
                }));
            }
        }
        Ok(())
    }
}

/// The value that an object has.
fn seen(body: &str) -> Result<Option<u64>> {
    let object: HashMap<String, Value> =
        serde_json::from_str(body).with_context(|| format!("reading {body}"))?;
    let params = object.get("params");
    let value = params.and_then(|params| params.get("value"));
    Ok(value.and_then(Value::as_u64))
}
