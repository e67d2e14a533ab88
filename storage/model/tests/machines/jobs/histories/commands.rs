//! Which generator must draw each command. There is no wildcard, so the author of a new command has to decide. A test
//! then fails until a step of that generator sends it, and it is accepted.

use std::collections::BTreeSet;

use muster_model::Command;
use muster_model::command::{
    ClaimCommand, DiscoveryCommand, JobCommand, KeyCommand, LifecycleCommand, PowerCommand,
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DrawnBy {
    /// It touches a disk, a secret or an owner, and what a machine is used for.
    Both,
    /// It touches a disk, a secret or an owner, so the histories of `consent` have it.
    Consent,
    /// It touches a machine in another way, so the long histories of its uses have it.
    Uses,
    Neither,
}

/// The commands that a generator must draw, and that are not among these.
pub fn undrawn(generator: DrawnBy, accepted: &BTreeSet<&str>) -> Vec<&'static str> {
    Command::variants()
        .into_iter()
        .filter(|(name, by)| [generator, DrawnBy::Both].contains(by) && !accepted.contains(*name))
        .map(|(name, _)| name)
        .collect()
}

pub trait Classified {
    fn variants() -> Vec<(&'static str, DrawnBy)>;

    fn variant_name(&self) -> &'static str;
}

/// In brackets are the variants that hold further commands.
macro_rules! classify {
    ($kind:ident [$($outer:ident($inner:ty))*] $($by:ident: $($variant:ident)*;)*) => {
        impl Classified for $kind {
            fn variants() -> Vec<(&'static str, DrawnBy)> {
                let own = vec![$($((stringify!($kind::$variant), DrawnBy::$by),)*)*];
                [own, $(<$inner>::variants()),*].concat()
            }

            fn variant_name(&self) -> &'static str {
                match self {
                    $($(Self::$variant { .. } => stringify!($kind::$variant),)*)*
                    $(Self::$outer(inner) => inner.variant_name(),)*
                }
            }
        }
    };
}

classify! {
    Command [
        Claim(ClaimCommand) Job(JobCommand) Power(PowerCommand) Discovery(DiscoveryCommand) Lifecycle(LifecycleCommand)
        Keys(KeyCommand)
    ]
    Both:
        Refound Put Apply Prune Delete Many RenameMachine LockMachine UnlockMachine
        OrderInstall OpenAttempt CancelInstall Report Saw Expire;
    Consent: RaiseSchema AddKey DropKeys;
    Uses: LeaveSet ForgetSet LabelMachine SawArch BootStalled;
    // Conditions and records.
    Neither: Expect ExpectLock Alert Note SealJournal TrimJournal Delivered;
    // Leases.
    Neither: Bind Release Decline Quarantine Reclaim EndLease ImportLeases SawExternalLease UnblockAddresses;
    // The cluster and its clock.
    Neither: Found AddMember UpdateMember ConfirmNodeOff RemoveMember CorrectTime SetTimeBack;
    // The credentials of people and nodes.
    Neither: AddJoinToken RevokeJoinTokens AddToken RevokeToken RevokeTokens TokensUsed SignOn EndSessions SetProviderKeys;
}

classify! { ClaimCommand [] Both: Offer Withdraw Claim Release Finish Reseal Extend Expire Transfer Seal Rebuild; }

classify! {
    JobCommand []
    Both: Order Steer Delete Start Appeared Report Tidy Invite Enroll;
    Consent: Reseal;
    Uses: Bind Dismiss;
}

classify! {
    PowerCommand []
    Both: Cancel Take Report Saw Forget Resume Change Note;
    Consent: ResealPassword SawMacs;
    Uses: Order SawHealth TakeForCleanup EndCleanup ConfirmFlashEnded;
    // It only counts logins.
    Neither: ReserveLogins;
}

classify! {
    DiscoveryCommand []
    Both: Found Inventory Judge Forget ForgetMarks;
    Uses: Ignore Expire;
}

classify! {
    LifecycleCommand []
    Both: RestoreDisk PurgeSecrets ResealSecrets ReportDisklessBoot KeepHostKey;
    Consent: ResealPassphrase;
    Uses: Maintenance Retirement KeepPruned ReportHostKeys;
}

classify! {
    KeyCommand []
    Consent: ReplaceKeyring;
    Neither: BeginCaRotation FinishCaRotation CancelCaRotation NoteBackup;
}
