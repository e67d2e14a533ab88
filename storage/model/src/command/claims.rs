//! The commands about machines in pools.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::{ClaimCreation, NodeId, Revision, Sealed};

/// A write about machines in pools. Each is carried out for all of its machines or for none, and twice is the same as once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClaimCommand {
    /// Puts machines into a pool. They are free, unless a release of theirs has not succeeded yet.
    Offer {
        /// The name of the pool.
        pool: String,
        /// The machines.
        machines: Vec<Uuid>,
    },
    /// Takes machines out of their pools. Refused for one that is held.
    Withdraw {
        /// The machines.
        machines: Vec<Uuid>,
    },
    /// Gives free machines to a holder.
    Claim(ClaimOrder),
    /// Ends the claims on machines, and orders the workflows of their pools. Tries a release that has failed again.
    Release {
        /// The machines. Empty for all machines of the holder.
        machines: Vec<Uuid>,
        /// If set, machines that are not this holder's are left alone.
        holder: Option<String>,
        /// If set, machines that the claim with this id does not hold are left alone.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        claim: Option<Revision>,
    },
    /// Ends the creation of a claim, so that no other one takes it over. Refused if that has happened.
    Finish {
        /// Its holder.
        holder: String,
        /// Its pool.
        pool: String,
        /// Its id.
        id: Revision,
    },
    /// Encrypts the secrets of a claim with a newer key. Nothing changes if the claim has ended.
    Reseal {
        /// Its holder.
        holder: String,
        /// Its pool.
        pool: String,
        /// Its id.
        id: Revision,
        /// All of its secrets.
        sealed: BTreeMap<String, Sealed>,
    },
    /// Sets when a claim expires.
    Extend {
        /// Its holder.
        holder: String,
        /// Its pool.
        pool: String,
        /// Its lifetime from now. None if it never expires.
        ttl_secs: Option<u64>,
        /// If set, any other claim is refused.
        id: Option<Revision>,
    },
    /// Warns that a claim expires, or releases its machines. Nothing changes if neither is due.
    Expire {
        /// Its holder.
        holder: String,
        /// Its pool.
        pool: String,
        /// The leader.
        node: NodeId,
        /// For how long it has led a quorum without a break.
        led_secs: u64,
    },
    /// Gives all claims of a holder to a user.
    Transfer {
        /// The holder.
        holder: String,
        /// The name of the user.
        user: String,
        /// Unless empty, these replace the SSH keys of the claims.
        ssh_keys: Vec<String>,
    },
    /// Encrypts the params of a claim that have become secure. Nothing changes if the claim has ended.
    Seal {
        /// Its holder.
        holder: String,
        /// Its pool.
        pool: String,
        /// Its id.
        id: Revision,
        /// The encrypted values of those params.
        sealed: BTreeMap<String, Sealed>,
    },
    /// Gives a claim new inputs, and installs its machines again.
    Rebuild(RebuildOrder),
}

/// New inputs for a claim.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RebuildOrder {
    /// Its holder.
    pub holder: String,
    /// Its pool.
    pub pool: String,
    /// Its id. Any other claim is refused.
    pub id: Revision,
    /// If set, the rebuild is refused if the claim has got other inputs after this revision.
    pub read: Option<Revision>,
    /// Those of its machines that are installed.
    pub machines: Vec<Uuid>,
    /// The bootenv that installs them.
    pub bootenv: String,
    /// Whether machines that have a BMC are booted from the network.
    pub power: bool,
    /// All params that the claim has from now on.
    pub params: BTreeMap<String, Value>,
    /// Those of them that are secret.
    pub sealed: BTreeMap<String, Sealed>,
}

/// What somebody claims.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClaimOrder {
    /// The name of the pool.
    pub pool: String,
    /// For whom the machines are.
    pub holder: String,
    /// How many machines of this pool the holder has afterwards.
    pub count: u32,
    /// The machines that meet its conditions, whether they are free or not. None if it has no conditions.
    pub among: Option<Vec<Uuid>>,
    /// A label over whose values the machines are spread as evenly as possible.
    pub spread: Option<String>,
    /// The most machines of the pool that the permissions of the request allow its user.
    pub limit: Option<u32>,
    /// The bootenv that installs the machines.
    pub bootenv: Option<String>,
    /// Whether machines that have a BMC are switched on.
    pub power: bool,
    /// Params that come before those of the machines.
    pub params: BTreeMap<String, Value>,
    /// Those of them that are secret.
    pub sealed: BTreeMap<String, Sealed>,
    /// If set, the holder must have no claim on the pool, or an unfinished one with the same inputs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creation: Option<ClaimCreation>,
    /// The lifetime of a new claim, instead of that of its pool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_secs: Option<u64>,
}
