//! Certificates of the company's own authority: which are accepted, and for which names of the site they are good.

pub mod chain;

use muster_raft::{Cluster, is_peer_name, site_names};
use muster_storage::model::{Certificate, HIDDEN, Object, Settings};
use muster_storage::{State, Timestamp};
use muster_types::{Code, Problem};
use rustls::pki_types::ServerName;

use chain::Chain;

/// The most certificates of a cluster. A handshake for a name of the site looks at each.
const CERTIFICATES_MAX: usize = 200;

/// Checks a certificate or the names of the site before they are written. Other objects pass.
pub fn check(cluster: &Cluster, object: &Object) -> Result<(), Problem> {
    match object {
        Object::Certificate(certificate) => check_certificate(cluster, certificate),
        Object::Settings(settings) => check_names(settings),
        _ => Ok(()),
    }
}

fn check_names(settings: &Settings) -> Result<(), Problem> {
    for name in &settings.site_names {
        let problem = if is_peer_name(name) {
            "is reserved for the link between nodes; choose a name that does not end in `.muster.internal`"
        } else if ServerName::try_from(name.as_str()).is_err() {
            "is not a DNS name or an address; write it without scheme and port"
        } else {
            continue;
        };
        return Err(Problem::invalid(
            "site_names",
            format!("`{}` {problem}", name.escape_debug()),
        ));
    }
    Ok(())
}

fn check_certificate(cluster: &Cluster, certificate: &Certificate) -> Result<(), Problem> {
    let (stored, count) = cluster.read(|state| {
        (
            state.get::<Certificate>(&certificate.name).cloned(),
            state.all::<Certificate>().count(),
        )
    });
    if stored.is_none() && count >= CERTIFICATES_MAX {
        let detail =
            format!("a cluster can have at most {CERTIFICATES_MAX} certificates; delete old ones");
        return Err(Problem::new(Code::Conflict, detail));
    }
    let chain = Chain::of(certificate).map_err(|why| Problem::invalid("chain", why))?;
    // A site file can still be applied when the certificate in it has expired since.
    let is_new = stored
        .as_ref()
        .is_none_or(|it| it.chain != certificate.chain);
    if is_new {
        chain
            .check_signatures()
            .map_err(|why| Problem::invalid("chain", why))?;
    }
    if is_new && chain.until < cluster.now() {
        return Err(Problem::invalid(
            "chain",
            format!(
                "the certificate or one of its issuers expired at {}; get a new one",
                chain.until
            ),
        ));
    }
    let has_same_key =
        |stored: &Certificate| Chain::of(stored).is_ok_and(|it| it.public_key == chain.public_key);
    let checked = match (certificate.private_key.as_deref(), &stored) {
        (Some(given), _) if given != HIDDEN => chain.with_key(given).map(drop),
        (_, Some(stored)) if has_same_key(stored) => Ok(()),
        (_, Some(_)) => {
            Err("the stored key does not belong to this certificate; give its key too".into())
        }
        (_, None) => Err("a new certificate needs its private key, as PEM".into()),
    };
    checked.map_err(|why| Problem::invalid("private_key", why))
}

/// Why no client is shown a certificate at this time.
pub fn why_unused(state: &State, certificate: &Certificate, now: Timestamp) -> Option<String> {
    match Chain::of(certificate) {
        Err(why) => Some(why),
        Ok(chain) if chain.until < now => Some(format!("it expired at {}", chain.until)),
        Ok(chain) if !certificate.for_syslog && !site_names(state).iter().any(|name| chain.covers(name)) => Some(
            "it is for no name of the site; add its DNS name to `site_names` in the settings (names of nodes do not count)".to_owned(),
        ),
        Ok(chain) => (now < chain.from).then(|| format!("it is not valid before {}", chain.from)),
    }
}

/// Until when a name of the site has a certificate of the company, without a gap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Covered {
    /// The name of the site.
    pub name: String,
    /// The name of its last certificate.
    pub certificate: String,
    /// When that one begins.
    pub from: Timestamp,
    /// When it ends. This can be in the past.
    pub until: Timestamp,
}

/// The names of the site that have or had a certificate of the company.
pub fn coverage(state: &State, now: Timestamp) -> Vec<Covered> {
    let all = state.all::<Certificate>();
    let mut chains: Vec<_> = all
        .filter_map(|it| Some((&it.name, Chain::of(it).ok()?)))
        .collect();
    chains.sort_by_key(|(_, chain)| chain.from);
    let covered = site_names(state).into_iter().filter_map(|name| {
        let (mut last, mut until) = (None, Timestamp(0));
        for (certificate, chain) in chains.iter().filter(|(_, chain)| chain.covers(&name)) {
            if chain.from <= now.max(until.plus_secs(1)) && chain.until > until {
                (last, until) = (Some((*certificate, chain.from)), chain.until);
            }
        }
        last.map(|(certificate, from)| Covered {
            name,
            certificate: certificate.clone(),
            from,
            until,
        })
    });
    covered.collect()
}
