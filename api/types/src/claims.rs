//! Pools of machines: offers, claims and releases. A pool itself is an object.

use std::collections::BTreeMap;

use muster_model::access::{Scope, Verb};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::endpoint::Needs::{Anywhere, Permission};
use crate::endpoint::{Dry, Endpoint, get, post};
use crate::machines::{Install, UUID};
pub use crate::machines::{PoolState, PooledMachine};
use crate::plan::PlannedMachine;
use crate::power::PowerOrder;
use crate::values::{ADDRESS, ADDRESS6, Done, MAC, OpenFields, Page, REVISION, Time};
use crate::writes::{CHECK_WARNING, IN_USE};

endpoints! {
    /// Claim free machines of a pool: all that are asked for, or none. The same claim again gives the same machines.
    pub const CLAIM_MACHINES: Endpoint<Claim, NewClaim> =
        post("/claims", Permission(Verb::Claim, Scope::POOLS)).dry(Dry::OwnAnswer).with_trial().refuses(&[404])
            .headers(&["Muster-Exclusive-Creation"], &[]);
    /// Say that a claim with `creation` is stored by its program, so that no other creation takes it over.
    pub const FINISH_CLAIM: Endpoint<Done, FinishedClaim> =
        post("/claims/finish", Permission(Verb::Claim, Scope::POOLS)).dry(Dry::Report);
    /// Set when a claim expires. Needs `claim` on the pool, or `write` for those of others and beyond the pool's limit.
    pub const EXTEND_CLAIM: Endpoint<PooledMachinePage, ClaimExtension> =
        post("/claims/extend", Anywhere(Verb::Read)).dry(Dry::OwnAnswer).refuses(&[404]);
    /// Give the claims of a holder to another user, without erasing their machines. The claims get a new `id`.
    pub const TRANSFER_CLAIMS: Endpoint<PooledMachinePage, ClaimTransfer> =
        post("/claims/transfer", Permission(Verb::Write, Scope::POOLS)).dry(Dry::OwnAnswer).refuses(&[404, 423]);
    /// Install the machines of a claim again, with new inputs. This erases their OS disks, and no others. Needs `claim` on
    /// the pool, or `write` for the claims of others.
    pub const REBUILD_CLAIM: Endpoint<Claim, Rebuild> =
        post("/claims/rebuild", Anywhere(Verb::Read)).dry(Dry::OwnAnswer).with_trial().refuses(&[404, 423]);
    /// Who holds which machines, and since when.
    pub const LIST_CLAIMS: Endpoint<Page<Claim>, (), ClaimsQuery> = get("/claims", Anywhere(Verb::Read));
    /// Give machines back, which runs the workflow of their pool. Needs `claim` on the pool, or `write` for those of others.
    pub const RELEASE_MACHINES: Endpoint<PooledMachinePage, Release> =
        post("/claims/release", Anywhere(Verb::Read)).dry(Dry::OwnAnswer).refuses(&[404, 423]);
    /// Put machines into a pool. One that may have data is released first. A pool that does not exist is created.
    pub const OFFER_MACHINES: Endpoint<PooledMachinePage, Offer> =
        post("/pooled/offer", Permission(Verb::Write, Scope::POOLS)).dry(Dry::OwnAnswer).with_trial().refuses(&[404, 423]);
    /// Take machines that nobody holds out of their pools.
    pub const WITHDRAW_MACHINES: Endpoint<PooledMachinePage, Withdrawal> =
        post("/pooled/withdraw", Permission(Verb::Write, Scope::POOLS)).dry(Dry::OwnAnswer).refuses(&[404]);
    /// The machines in pools. Those that you have held are listed until they are free again.
    pub const LIST_POOLED: Endpoint<PooledMachinePage, (), ClaimsQuery> = get("/pooled", Anywhere(Verb::Read));
    /// How many machines of each pool are free.
    pub const LIST_POOL_USAGE: Endpoint<Page<PoolUsage>> = get("/pool-usage", Permission(Verb::Read, Scope::POOLS));
}

queries! {
    /// Which claims or machines.
    pub struct ClaimsQuery {
        /// Only those of this holder.
        pub holder: Option<String>,
        /// Only those of this pool.
        pub pool: Option<String>,
    }
}

/// A request for free machines.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"pool": "ci", "holder": "build-42"}))]
#[serde(deny_unknown_fields)]
pub struct NewClaim {
    /// The pool that the machines come from.
    pub pool: String,
    /// A name for what the machines are used for. With the pool, it identifies the claim.
    pub holder: String,
    /// How many machines the holder then has from this pool. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// Only machines that meet this condition, as in a search. It can use `name`, `uuid`, `macs`, `labels` and `hardware`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub r#where: Option<String>,
    /// Spread the machines evenly over the values of this label.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spread: Option<String>,
    /// Install the machines with this bootenv.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootenv: Option<String>,
    /// The public SSH keys of those who may log in. They are the param `ssh_authorized_keys`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ssh_keys: Vec<String>,
    /// User data for the OS: text, base64, or gzip in base64. It is the param `user-data`, and is stored as a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_data: Option<String>,
    /// Params that the machines have while they are claimed. They come before those of the machines.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
    /// Power on the machines that have BMCs. With `bootenv`, they boot from the network.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power: bool,
    /// A random UUID, for a program that wants a claim of its own. The request is then refused with `exists` if the
    /// holder has a claim, unless this UUID has made it, or the same user with the same request has not finished it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [UUID]))]
    pub creation: Option<uuid::Uuid>,
    /// After how many seconds a new claim expires, which releases its machines. Default: the pool's `claim_ttl_secs`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_secs: Option<u64>,
    /// Only in a dry run: the UUID of a claimed machine that would be released first. The install is tried on it too, so
    /// that mistakes show although the pool is full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = [UUID]))]
    pub replaces: Option<uuid::Uuid>,
}

/// New inputs for a claim. Those that are left out stay as they are.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"holder": "build-42", "bootenv": "debian"}))]
#[serde(deny_unknown_fields)]
pub struct Rebuild {
    /// Its holder.
    pub holder: String,
    /// Its pool. It is needed only if the holder has claims on several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<String>,
    /// Only if it has this `id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<u64>,
    /// Install only these of its machines. Default: all that are not in maintenance.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<String>,
    /// Install the machines with this bootenv.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootenv: Option<String>,
    /// Public SSH keys that replace those of the claim.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ssh_keys: Vec<String>,
    /// User data that replaces that of the claim.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_data: Option<String>,
    /// Params that are added to those of the claim, or replace them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, Value>,
    /// Remove the keys, the user data and the params that this request does not have.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replace: bool,
    /// Boot the machines that have BMCs from the network now.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power: bool,
}

/// When a claim expires. Give either `ttl_secs` or `never`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"pool": "ci", "holder": "build-42", "ttl_secs": 86_400}))]
#[serde(deny_unknown_fields)]
pub struct ClaimExtension {
    /// Its pool.
    pub pool: String,
    /// Its holder.
    pub holder: String,
    /// It expires so many seconds from now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_secs: Option<u64>,
    /// It no longer expires.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never: bool,
    /// It may end sooner than before, or get an end although it had none. Otherwise that is refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shorten: bool,
    /// Only if it has this `id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<u64>,
}

/// Who gets the claims of a holder.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"holder": "build-42", "user": "admin"}))]
#[serde(deny_unknown_fields)]
pub struct ClaimTransfer {
    /// The holder.
    pub holder: String,
    /// The new user. Naming the present one confirms the claims after a restore.
    pub user: String,
    /// Public SSH keys that replace those of the claims, for later installs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ssh_keys: Vec<String>,
}

/// A claim whose creation has ended.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"pool": "ci", "holder": "build-42", "id": REVISION}))]
#[serde(deny_unknown_fields)]
pub struct FinishedClaim {
    /// Its pool.
    pub pool: String,
    /// Its holder.
    pub holder: String,
    /// Its `id`.
    pub id: u64,
}

/// Machines that are given back. Give `machines`, `holder` or both.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"holder": "build-42"}))]
#[serde(deny_unknown_fields)]
pub struct Release {
    /// Their names, UUIDs, MACs or addresses. Default: all of the holder.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<String>,
    /// Only machines of this holder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
    /// Only machines of the claim with this `id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<u64>,
}

/// Machines for a pool.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"pool": "ci", "machines": ["m1"]}))]
#[serde(deny_unknown_fields)]
pub struct Offer {
    /// The name of the pool.
    pub pool: String,
    /// Their names, UUIDs, MACs or addresses.
    pub machines: Vec<String>,
}

/// Machines that leave their pools.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(example = json!({"machines": ["m1"]}))]
#[serde(deny_unknown_fields)]
pub struct Withdrawal {
    /// Their names, UUIDs, MACs or addresses.
    pub machines: Vec<String>,
}

words! {
    /// How far the creation of a claim has come.
    pub enum CreationPhase { Unfinished = "unfinished", Finished = "finished" }
}

answers! {
    /// Machines of pools.
    pub struct PooledMachinePage {
        /// The machines.
        #[serde(flatten)]
        pub page: Page<PooledMachine>,
        /// After a change, which of them were in use, and what else to know.
        pub warnings?: Vec<String> = [IN_USE],
        /// In the dry run of a release or an offer: what it does to each machine.
        pub plan?: Vec<PlannedMachine>,
        /// After an offer, why their release could not run now.
        pub release_problems?: Vec<String> = ["`release` cannot run: bootenv `rescue` does not exist"],
    }

    /// The machines that a holder has from one pool.
    pub struct Claim {
        /// What the machines are used for.
        pub holder: String = "build-42",
        /// Their pool.
        pub pool: String = "ci",
        /// The user who has claimed them.
        pub user: String = "deploy",
        /// Its identity. A later claim of the same holder has another one, and so does one that was taken over or transferred.
        pub id: u64 = REVISION,
        /// If it was made with `creation`: whether another creation can still take it over.
        pub creation?: Option<CreationPhase>,
        /// When it was made.
        pub since: Time,
        /// When it expires at the earliest.
        pub expires_at?: Option<Time>,
        /// The bootenv that it has brought.
        pub bootenv: Option<String> = "debian",
        /// The SSH keys that it has brought, unless their param is secure.
        pub ssh_keys: Vec<String> = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana"],
        /// Whether it has brought user data.
        pub has_user_data: bool,
        /// Its other params. Secrets are hidden.
        pub params: OpenFields = json!({"timezone": "Europe/Paris"}),
        /// The machines, in the order of their names.
        pub machines: Vec<ClaimedMachine>,
        /// In the answer to the request: what the checks of the bootenv warn about.
        pub warnings?: Vec<String> = [CHECK_WARNING],
        /// In the answer to a rebuild, and in the dry run of a claim: what it does to each machine.
        pub plan?: Vec<PlannedMachine>,
    }

    /// A machine of a claim. What you may not read is empty.
    pub struct ClaimedMachine {
        /// Its name.
        pub name: String = "m1",
        /// Its UUID.
        pub uuid: String = UUID,
        /// The address that its name stands for: a leased one, or else a reserved one.
        pub address: Option<String> = ADDRESS,
        /// This address, and then the others that its NICs have leased.
        pub addresses: Vec<String> = [ADDRESS],
        /// The addresses that its NICs have taken by DHCPv6, the one of its last boot first.
        pub addresses6?: Vec<String> = [ADDRESS6],
        /// The MACs of its NICs.
        pub macs: Vec<String> = [MAC],
        /// Its labels.
        pub labels: BTreeMap<String, String> = json!({"rack": "r1"}),
        /// Its latest install since it was claimed.
        pub install?: Option<Install>,
        /// True until it has reported a boot of the diskless OS of its claim.
        pub awaits_boot?: Option<bool>,
        /// Set if that OS could not start.
        pub boot_failure?: Option<String> = "too little memory",
        /// Its latest power action since it was claimed.
        pub power?: Option<PowerOrder>,
        /// True until the claim workflow of its pool has succeeded. Its install and its power action come afterwards.
        pub preparing?: Option<bool>,
        /// Set if that workflow has failed.
        pub preparation_failure?: Option<String> = "the claim workflow has not succeeded",
    }

    /// How the machines of a pool are used.
    pub struct PoolUsage {
        /// Name of the pool.
        pub pool: String = "ci",
        /// How many can be claimed now.
        pub free: usize = 12,
        /// How many have no holder, but cannot be claimed: locked, in a job, in maintenance, retired, and so on.
        pub busy: usize = 0,
        /// How many have a holder.
        pub held: usize = 3,
        /// How many are being released.
        pub releasing: usize = 1,
        /// How many wait for a person, because their release has failed.
        pub failed: usize = 0,
    }
}
