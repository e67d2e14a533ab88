//! Takes the reports of machines that download an image, and tells each one from where to get the rest (ADR 57).

mod chain;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use axum::Json;
use axum::body::Body;
use axum::http::StatusCode;
use axum::response::Response;
use ipnet::IpNet;
use muster_agent_protocol::download::{DownloadAdvice, DownloadProgress};
use muster_agent_protocol::printable;
use muster_render::{addressee, machine_token};
use muster_storage::model::{Feature, ImageDownload, Sha256, TimelineStep};
use muster_storage::{State, Timestamp};
use parking_lot::Mutex;
use uuid::Uuid;

use super::http::refusal;
use super::report::{self, REPORT_TIME};
use super::tree::{Requester, Tree};
use chain::Chain;

/// The longest report, in bytes.
const PROGRESS_MAX: usize = 4096;

/// The machines that report to this node, by their image and their subnet. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Chains(Arc<Mutex<BTreeMap<(Sha256, IpNet), Chain>>>);

impl Chains {
    fn advise(
        &self,
        network: IpNet,
        address: IpAddr,
        progress: &DownloadProgress,
    ) -> DownloadAdvice {
        let (mut chains, now) = (self.0.lock(), Instant::now());
        let key = (progress.sha256, network);
        if !chains.contains_key(&key) {
            chains.retain(|_, chain| !chain.is_abandoned(now));
        }
        DownloadAdvice {
            shares: true,
            peer: chains
                .entry(key)
                .or_default()
                .advise(address, progress, now),
        }
    }
}

pub(super) async fn take_report(
    tree: &Tree,
    (machine, token): (Uuid, &str),
    client: Requester,
    body: Body,
) -> Result<Json<DownloadAdvice>, Response> {
    let body = report::read_body(body, PROGRESS_MAX, REPORT_TIME).await?;
    let (cluster, address) = (tree.cluster(), client.address);
    let now = cluster.now();
    if !machine_token::is_good(cluster, machine, token)
        || !cluster.read(|state| is_address_of(state, machine, address, now))
    {
        let advice = "send the token of the machine's boot, from an address of the machine";
        return Err(refusal(StatusCode::FORBIDDEN, advice));
    }
    let progress: DownloadProgress = serde_json::from_slice(&body)
        .map_err(|error| refusal(StatusCode::BAD_REQUEST, &error.to_string()))?;
    note(tree, machine, client, &progress);
    let network = cluster.read(|state| sharing_network(state, machine, address));
    let advice = network.map(|network| tree.chains().advise(network, address, &progress));
    Ok(Json(advice.unwrap_or_default()))
}

fn is_address_of(state: &State, machine: Uuid, address: IpAddr, now: Timestamp) -> bool {
    state.machine_with_uuid(machine).is_some_and(|machine| {
        addressee::is_of(state, machine, address)
            || addressee::is_of_os(state, machine, address, now)
    })
}

/// The subnet within which a machine shares images. None if it does not.
fn sharing_network(state: &State, machine: Uuid, address: IpAddr) -> Option<IpNet> {
    if !state.supports(Feature::ImageSharing)
        || state.settings().no_image_sharing
        || has_left_initrd(state, machine)
    {
        return None;
    }
    Some(match address {
        IpAddr::V4(address) => state.subnet_with(&[address], address)?.cidr.into(),
        IpAddr::V6(address) => state.served_subnet6(address)?.cidr.into(),
    })
}

/// Whether a diskless machine has loaded its image since its last boot script. The users of its OS can read its token.
fn has_left_initrd(state: &State, machine: Uuid) -> bool {
    let facts = state
        .timeline(machine)
        .into_iter()
        .flat_map(|it| it.facts.iter().rev());
    let mut of_boot = facts.take_while(|fact| !matches!(fact.step, TimelineStep::Script { .. }));
    state
        .machine_with_uuid(machine)
        .is_some_and(|it| state.has_public_boot_token(it))
        && of_boot
            .any(|fact| matches!(&fact.step, TimelineStep::Download(it) if it.received == it.size))
}

/// Adds the download to the timeline at its end, and now and then while it makes progress.
fn note(tree: &Tree, machine: Uuid, client: Requester, progress: &DownloadProgress) {
    let (recorder, is_whole) = (tree.recorder(), progress.received == progress.size);
    let is_due =
        || progress.rate > Some(0) && recorder.is_reader_due(client.address, client.visit.began);
    let path = printable(progress.path.trim_start_matches('/'));
    // The state draws conclusions from the paths of rendered files.
    let is_image = path.starts_with("media/") || path.starts_with("artifacts/");
    if !is_image || !(progress.is_last && is_whole || is_due()) {
        return;
    }
    // A slow disk may take the image long after it has arrived. That is progress, but no further download.
    let is_being_written = is_whole && !progress.is_last;
    let step = match tree
        .cluster()
        .read(|state| state.supports(Feature::ImageSharing))
        && !is_being_written
    {
        true => TimelineStep::Download(Box::new(ImageDownload {
            path,
            peer: progress.main_peer,
            received: progress.received,
            size: progress.size,
            bytes_per_sec: progress.average_rate,
        })),
        false => TimelineStep::File { path },
    };
    recorder.note(machine, step, client.visit);
}
