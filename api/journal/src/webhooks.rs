//! Sends the journal to webhooks and to a syslog server: in order, and at least once.
//!
//! The leader does it, with one task for each receiver, so that a slow one delays no other. How far each has come is
//! replicated, and the next leader goes on from there. No write ever waits for a receiver.

mod alerts;
mod backlog;
mod body;
mod chat;
mod events;
mod headers;
mod progress;
mod syslog;
mod target;
mod webhook;
mod worker;

pub use events::kinds as event_kinds;

use std::collections::BTreeMap;
use std::time::Duration;

use muster_client::{guard, outbound};
use muster_raft::Cluster;
use muster_storage::State;
use muster_storage::journal::Receiver;
use muster_storage::model::{HIDDEN, Object};
use muster_types::Problem;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

pub use worker::describe_metrics;

/// Between two looks at the state. An event waits at most so long.
const TICK: Duration = Duration::from_millis(200);

/// Sends the journal while this node leads. Never returns.
pub async fn run(cluster: &Cluster) {
    let mut couriers: BTreeMap<Receiver, AbortOnDropHandle<()>> = BTreeMap::new();
    let (revision, changes) = watch::channel(cluster.read(State::revision));
    loop {
        tokio::time::sleep(TICK).await;
        if !cluster.acts_for_site() {
            couriers.clear();
            continue;
        }
        couriers.retain(|_, task| !task.is_finished());
        let (now, receivers) = cluster.read(|state| (state.revision(), state.active_receivers()));
        for receiver in receivers {
            couriers.entry(receiver).or_insert_with_key(|receiver| {
                let courier = worker::serve(cluster.clone(), receiver.clone(), changes.clone());
                AbortOnDropHandle::new(tokio::spawn(courier))
            });
        }
        revision.send_if_modified(|known| std::mem::replace(known, now) != now);
    }
}

/// Checks a webhook, or the syslog server in the settings, before it is written. Contacts nobody.
pub fn check(object: &Object) -> Result<(), Problem> {
    let wrong = |field: &'static str| move |why: String| Problem::invalid(field, why);
    let trust = |ca: Option<&str>| ca.map_or(Ok(()), |pem| outbound::tls(Some(pem)).map(drop));
    match object {
        Object::Webhook(it) if it.url.contains(HIDDEN) => Err(muster_input::missing_secret(
            "url",
            format!("`{HIDDEN}` stands for a part that was not shown; write the whole URL"),
        )),
        Object::Webhook(it) => {
            guard::url(&it.url).map_err(wrong("url"))?;
            events::check(&it.events).map_err(wrong("events"))?;
            headers::check(it)?;
            it.secret
                .as_deref()
                .map(webhook::key)
                .transpose()
                .map_err(wrong("secret"))?;
            trust(it.ca.as_deref()).map_err(wrong("ca"))
        }
        Object::Settings(settings) => settings.syslog.iter().try_for_each(|it| {
            syslog::server(&it.address).map_err(wrong("syslog.address"))?;
            trust(it.ca.as_deref()).map_err(wrong("syslog.ca"))
        }),
        _ => Ok(()),
    }
}
