//! The file `keyring`: the keys that only members have, and that encrypt the keys in the state (ADR 49).
//!
//! Each line has a key in hexadecimal, after its generation unless that is 0. The state says which generation is in use.
//! A rotation that has failed may have left another key of the same generation, so the right one is found by trying.

use muster_storage::state::ClusterIdentity;

use super::{Authority, Sealer};
use crate::ClusterError;

/// The most keys that a peer can make this node store.
const KEYS_MAX: usize = 64;

/// The keys in the file, each with its generation.
#[derive(Clone)]
pub struct Sealers(Vec<(u32, Sealer)>);

impl From<Sealer> for Sealers {
    fn from(first: Sealer) -> Self {
        Self::of(0, first)
    }
}

impl Sealers {
    /// One key.
    pub fn of(generation: u32, sealer: Sealer) -> Self {
        Self(vec![(generation, sealer)])
    }

    /// None unless the text has keys, and nothing else.
    pub fn parse(text: &str) -> Option<Self> {
        let key = |line: &str| {
            let (generation, digits) = line.trim().split_once(' ').unwrap_or(("0", line.trim()));
            let key = hex::decode(digits).ok()?.try_into().ok()?;
            Some((generation.parse().ok()?, Sealer::new(key)))
        };
        let keys: Vec<_> = text.trim().lines().map(key).collect::<Option<_>>()?;
        (!keys.is_empty()).then_some(Self(keys))
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        let line = |(generation, sealer): &(u32, Sealer)| match generation {
            0 => format!("{}\n", hex::encode(sealer.key())),
            _ => format!("{generation} {}\n", hex::encode(sealer.key())),
        };
        self.0.iter().map(line).collect()
    }

    /// The key that is in use in a state.
    ///
    /// # Errors
    /// [`ClusterError::NotYet`] if the node has missed a rotation.
    pub fn opening(&self, cluster: &ClusterIdentity) -> Result<Sealer, ClusterError> {
        let mut problem = ClusterError::NotYet(
            "this node lacks the cluster's present keyring; it gets it from another node when it reaches one, or you \
             can copy the file `keyring` from there"
                .into(),
        );
        for (generation, sealer) in &self.0 {
            if *generation == cluster.keyring_generation {
                match Authority::open_key(cluster, sealer) {
                    Ok(_) => return Ok(sealer.clone()),
                    // The first generation has no rivals, so the file is wrong.
                    Err(error) if *generation == 0 => problem = error,
                    Err(_) => {}
                }
            }
        }
        Err(problem)
    }

    /// The same keys and one more.
    pub fn with(mut self, generation: u32, sealer: Sealer) -> Self {
        self.0.push((generation, sealer));
        self
    }

    /// Whether so many rotations have failed that no further key is taken on offer.
    pub fn is_full(&self) -> bool {
        self.0.len() >= KEYS_MAX
    }

    /// Without the keys that are two generations old or more. None if there are no such keys. The previous one stays,
    /// because after a power cut the stored state may be from before the rotation.
    pub fn pruned(&self, in_use: u32) -> Option<Self> {
        let mut kept = self.clone();
        kept.0
            .retain(|(generation, _)| generation.saturating_add(1) >= in_use);
        (kept.0.len() < self.0.len()).then_some(kept)
    }
}
