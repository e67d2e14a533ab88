//! The work that waits for a person after a restore.

use muster_model::access::{Scope, Verb};

use crate::endpoint::Needs::Permission;
use crate::endpoint::{Endpoint, get};
use crate::values::Page;

endpoints! {
    /// The work from before a restore that waits until somebody confirms or cancels it.
    pub const LIST_PENDING_WORK: Endpoint<Page<PendingWork>> = get("/cluster/pending", Permission(Verb::Read, Scope::MACHINES));
}

words! {
    /// What waits. An `offer` is the machines that were free in a pool, and a `user` is its password.
    pub enum PendingKind {
        Install = "install", Release = "release", Claim = "claim", Offer = "offer", Job = "job", Rule = "rule",
        User = "user",
    }
}

answers! {
    /// Work from before a restore. The usual requests for its kind confirm or cancel it.
    pub struct PendingWork {
        /// Its kind and its key.
        pub id: String = "install/m1",
        /// What it is.
        pub kind: PendingKind,
        /// The machine of an install or a release, the holder of a claim, the pool of an offer, the number of a job, or the name of a rule or a user.
        pub key: String = "m1",
        /// Its machines, as far as you may read them.
        pub machines: Vec<String> = ["m1"],
        /// The user who has requested it, or whose claim it is.
        pub user: Option<String> = "admin",
        /// The bootenv of an install.
        pub bootenv?: Option<String> = "debian",
        /// The paused job that goes on if it is confirmed.
        pub job?: Option<u64> = 7,
        /// The machines of that job that were at a step.
        pub interrupted?: Vec<String> = ["m1"],
        /// What confirming it does.
        pub confirm: String = "erases m1, and installs `debian` at its next network boot",
        /// Whether that can erase disks, or hand them to other users.
        pub confirm_erases: bool = true,
        /// What cancelling it does.
        pub cancel: String = "ends the install",
        /// Whether that can erase disks.
        pub cancel_erases: bool = false,
    }
}
