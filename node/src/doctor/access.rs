//! The facts about who gets in, about the site's certificates, and about the journal.

use std::collections::BTreeMap;

use muster_raft::{Cluster, Placement};
use muster_site::certificates::{self, Covered};
use muster_storage::journal::{Receiver, Stream};
use muster_storage::model::{Certificate, Provider, Settings, Token, User, Webhook};
use muster_storage::{State, Timestamp};

/// A token counts as in use for so many seconds after a request, so that monthly jobs count.
const IN_USE_SECS: u64 = 32 * 86_400;

/// Who gets in, and whether that is recorded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Access {
    /// When this was so.
    pub now: Timestamp,
    /// The settings.
    pub settings: Settings,
    /// Names of the site with a certificate of the company.
    pub covered: Vec<Covered>,
    /// Certificates that no client is shown, and why.
    pub unused_certificates: Vec<(String, String)>,
    /// Providers whose keys no node has fetched.
    pub keyless_providers: Vec<String>,
    /// Receivers to which the journal cannot be sent, and why.
    pub failing: Vec<(Receiver, String)>,
    /// Tokens that service accounts use. Of those with the same name, the one that ends last.
    pub service_account_tokens: Vec<Token>,
    /// The bytes in the longest tail of the journal.
    pub tail_octets: usize,
    /// How many files of the journal no node has.
    pub lost_files: usize,
    /// How many of the other files each node lacks.
    pub missing_files: BTreeMap<String, usize>,
    /// When files will be deleted that are kept only because the time has jumped.
    pub respite_ends: Option<Timestamp>,
    /// When the audit record begins, if its first entries are no longer kept.
    pub trimmed_to: Option<Timestamp>,
}

impl Access {
    /// The facts as this node has them.
    pub fn of(cluster: &Cluster, now: Timestamp) -> Self {
        let placement = cluster.journal_placement();
        cluster.read(|state| {
            let unused = state.all::<Certificate>().filter_map(|it| {
                Some((it.name.clone(), certificates::why_unused(state, it, now)?))
            });
            let keyless = state
                .all::<Provider>()
                .filter(|it| state.provider_keys(&it.issuer).is_none());
            let tails = Stream::ALL.map(|stream| state.tail_octets(stream));
            let (lost_files, missing_files) = absent_files(state, &placement);
            let oldest = state.journal_files(Stream::Audit).next();
            Self {
                now,
                settings: state.settings().clone(),
                covered: certificates::coverage(state, now),
                unused_certificates: unused.collect(),
                keyless_providers: keyless.map(|it| it.name.clone()).collect(),
                failing: failing(state),
                service_account_tokens: service_account_tokens(state, now),
                tail_octets: tails.into_iter().max().unwrap_or_default(),
                lost_files,
                missing_files,
                respite_ends: state
                    .journal_respite(now)
                    .filter(|end| !state.outdated_journal_files(*end).is_empty()),
                trimmed_to: oldest.filter(|it| it.first > 1).map(|it| it.first_at),
            }
        })
    }
}

fn failing(state: &State) -> Vec<(Receiver, String)> {
    let webhooks = state
        .all::<Webhook>()
        .map(|it| Receiver::Webhook(it.name.clone()));
    let receivers = [Receiver::Syslog].into_iter().chain(webhooks);
    let deliveries = receivers.filter_map(|receiver| state.delivery(&receiver));
    deliveries
        .filter_map(|it| Some((it.receiver.clone(), it.problem.clone()?)))
        .collect()
}

fn service_account_tokens(state: &State, now: Timestamp) -> Vec<Token> {
    let is_used = |token: &&Token| {
        token.parent.is_none()
            && token
                .last_used_at
                .is_some_and(|at| now.secs_since(at) < IN_USE_SECS)
            && state
                .user(&token.user)
                .is_some_and(User::is_service_account)
    };
    let mut last = BTreeMap::new();
    for token in state.tokens().filter(is_used) {
        let known = last.entry((&token.user, &token.name)).or_insert(token);
        if token.expires_at > known.expires_at {
            *known = token;
        }
    }
    last.into_values().cloned().collect()
}

fn absent_files(state: &State, placement: &Placement) -> (usize, BTreeMap<String, usize>) {
    let (mut lost, mut missing) = (0, BTreeMap::new());
    for file in state.all_journal_files() {
        if placement.holders(&file.sha256).is_empty() {
            lost += 1;
            continue;
        }
        for node in placement.missing(&file.sha256) {
            *missing.entry(node.to_owned()).or_default() += 1;
        }
    }
    (lost, missing)
}
