//! Which commands touch a machine. There is no wildcard, so the author of a new command has to decide. If it touches a
//! machine, a test fails until a step of the histories sends it.

use muster_model::Command;
use muster_model::command::{
    ClaimCommand, DiscoveryCommand, JobCommand, LifecycleCommand, PowerCommand,
};

pub trait Classified {
    /// The names of all variants that touch a machine.
    fn touching() -> Vec<&'static str>;

    /// Its name, if it touches a machine.
    fn name_if_touching(&self) -> Option<&'static str>;
}

macro_rules! classify {
    ($kind:ident touches: $($touches:ident)*; $(contains: $($outer:ident($inner:ty))*;)? $(spares: $($spares:ident)*;)*) => {
        impl Classified for $kind {
            fn touching() -> Vec<&'static str> {
                [vec![$(stringify!($kind::$touches)),*], $($(<$inner>::touching()),*)?].concat()
            }

            fn name_if_touching(&self) -> Option<&'static str> {
                match self {
                    $(Self::$touches { .. } => Some(stringify!($kind::$touches)),)*
                    $($(Self::$outer(inner) => inner.name_if_touching(),)*)?
                    $($(Self::$spares { .. } => None,)*)*
                }
            }
        }
    };
}

classify! {
    Command
    touches:
        Refound Put Apply Prune LeaveSet ForgetSet Delete Many RenameMachine LabelMachine LockMachine UnlockMachine
        OrderInstall OpenAttempt CancelInstall Report Saw SawArch BootStalled Expire;
    contains: Claim(ClaimCommand) Job(JobCommand) Power(PowerCommand) Discovery(DiscoveryCommand) Lifecycle(LifecycleCommand);
    // Conditions and records.
    spares: Expect ExpectLock Alert Note SealJournal TrimJournal Delivered;
    // Leases.
    spares: Bind Release Decline Quarantine Reclaim EndLease ImportLeases SawExternalLease UnblockAddresses;
    // The cluster and its clock.
    spares: Found AddMember UpdateMember ConfirmNodeOff RemoveMember RaiseSchema CorrectTime SetTimeBack;
    // Credentials and keys.
    spares:
        AddJoinToken RevokeJoinTokens AddToken RevokeToken RevokeTokens TokensUsed SignOn EndSessions SetProviderKeys
        AddKey DropKeys Keys;
}

classify! { ClaimCommand touches: Offer Withdraw Claim Release Finish Reseal Extend Expire Transfer Seal Rebuild; }
classify! { JobCommand touches: Order Steer Delete Start Appeared Report Tidy Invite Enroll Bind Dismiss; spares: Reseal; }
classify! {
    PowerCommand
    touches: Order Cancel Take Report Saw SawHealth Forget Resume Change Note TakeForCleanup EndCleanup ConfirmFlashEnded;
    // A machine without a MAC has no OS.
    spares: ReserveLogins ResealPassword SawMacs;
}
classify! { DiscoveryCommand touches: Found Inventory Judge Ignore Forget Expire ForgetMarks; }
classify! {
    LifecycleCommand
    touches: Maintenance Retirement KeepPruned RestoreDisk PurgeSecrets ResealSecrets ReportHostKeys ReportDisklessBoot KeepHostKey;
    spares: ResealPassphrase;
}
