//! What a cluster with an older schema cannot do yet, or does differently.
//!
//! All nodes must decide alike, so a changed rule begins with a schema. New stored names need no entry here, because
//! [`needs`](crate::schema::needs) finds their schema.

pub(crate) mod added_steps;
pub mod stored_texts;

use crate::{Content, State};

macro_rules! features {
    ($($(#[$about:meta])* $name:ident = $schema:literal,)*) => {
        /// A rule or an ability that came with a schema.
        #[derive(Clone, Copy, Debug)]
        pub enum Feature {
            $($(#[$about])* $name,)*
        }

        impl Feature {
            /// The first schema that has this feature.
            pub const fn schema(self) -> u16 {
                match self {
                    $(Self::$name => $schema,)*
                }
            }

            /// Whether a schema has this feature.
            pub const fn is_in(self, schema: u16) -> bool {
                schema >= self.schema()
            }
        }
    };
}

features! {
    /// A late report about an earlier boot says nothing about the present one.
    LateBootReports = 2,
    /// The cluster remembers which fields each set has applied.
    AppliedFields = 3,
    /// Steps of boots are events.
    BootStepEvents = 3,
    /// ETags cover all fields, and a write can depend on the lock of a machine.
    ConditionalWrites = 3,
    /// Nodes record their MACs, and no client gets the address of a node or a router.
    FixedAddresses = 3,
    /// A released address that has to wait does not hold up the others.
    ReclaimExceptions = 3,
    /// The architecture that firmware reports is stored.
    FirmwareArch = 3,
    /// Conflicts name their object, a reservation keeps its machine, and limits spare stored artifacts.
    ObjectChecks = 3,
    /// Roles and the journal.
    Roles = 4,
    /// Power actions, jobs, and the pause after a restore.
    Jobs = 5,
    /// Hardware reports, and the marks of machines.
    Discovery = 5,
    /// DHCP options can have the names that ISC's server uses.
    IscOptionNames = 5,
    /// A client without a MAC is recognised by its identifier.
    Infiniband = 5,
    /// Pools and claims.
    Pools = 6,
    /// Budgets of memory, and the present limit on discoveries.
    Budgets = 6,
    /// A set remembers the file of each object.
    AppliedFileNames = 6,
    /// Templates can call `artifact`.
    ArtifactFunction = 6,
    /// Agents are bound to their hosts.
    AgentHosts = 6,
    /// Steps can return files.
    JobFiles = 6,
    /// A step with `at_once` takes one slot, `one` is chosen in its turn, and a refused reboot fails its step.
    JobSlots = 6,
    /// Pending work ends with the permission that it needs.
    WorkEndsWithPermission = 6,
    /// The audit log has the stream of machines, the params of jobs, and each sign-in by a provider.
    DetailedAudit = 6,
    /// A lease under a client identifier counts for the NIC that has it.
    IdentifiedLeases = 6,
    /// Discovery allows for chassis, storage networks, more placeholders, and UUIDs in both byte orders.
    SharedMarks = 6,
    /// A lease records since when it has its host name.
    LeaseNames = 6,
    /// Followers forward leases in calls that stay open.
    ProposalStreams = 6,
    /// The rules ask who uses a machine.
    MachineUses = 7,
    /// The audit log has every transition, not only the result of a proposal.
    AuditedTransitions = 7,
    /// A failed machine can be inspected, a waiting step can be skipped, and a failed delegate is avoided.
    JobRecovery = 7,
    /// Selectors in workflows are read like all others.
    CommonSelectors = 7,
    /// IPv6 subnets.
    Ipv6 = 7,
    /// Classes can match `ipxe_features`.
    IpxeFeatures = 7,
    /// Timelines have the steps of proxy mode, and the reasons for which machines wait.
    ProxySteps = 7,
    /// The architecture in a hardware report counts.
    DiscoveredArch = 7,
    /// Each writer has a share of the marks of deleted machines.
    MarkShares = 7,
    /// Health and firmware versions are stored.
    HardwareHealth = 7,
    /// A restore suspends the pending installs.
    SuspendedInstalls = 7,
    /// Stored texts have their present wording.
    PlainWording = 7,
    /// The choice of disks refuses firmware RAID members, and two paths to one disk.
    UnusableDisks = 8,
    /// A job can run without seeing reservations.
    HiddenReservations = 8,
    /// What is on a disk is stored, and a deleted machine's secrets are kept for a while.
    Lifecycle = 8,
    /// A former holder, and one from before a restore, cannot erase a machine. Claims take unhealthy machines last.
    GuardedClaims = 8,
    /// A job records the machines that it has left out.
    SkippedTargets = 8,
    /// The machines of one bundle can swap their MACs.
    MacSwaps = 8,
    /// Roles can name the kind `drivers`.
    PowerDrivers = 8,
    /// A failed or cancelled power action is cleaned up, and a release waits for a firmware update.
    PowerCleanup = 8,
    /// A firmware update remembers the version that it replaces.
    FormerVersions = 8,
    /// Passwords in `bios-settings` are encrypted.
    BiosPasswords = 8,
    /// The param `install-storage` chooses disks, and a rebuild cannot change it.
    StorageLayouts = 8,
    /// An IPv6 address that only firmware has taken is told apart from those of the OS.
    FirmwareAddresses6 = 8,
    /// An apply stores a reservation that no client gets, such as one of a node's address.
    UnservedReservations = 8,
    /// DHCP and DNS know the bonds and static addresses of machines, and a new NIC takes over from the one that it replaces.
    MachineInterfaces = 8,
    /// Nodes can name their room, and be witnesses.
    Rooms = 8,
    /// The members' key and the CA can be replaced.
    KeyRotation = 8,
    /// A machine that was accepted by a rule, or was expected, does not count against the limit of discoveries a minute.
    UncountedAcceptances = 8,
    /// A machine that cleans up for a nested workflow after a cancel also cleans up for the workflows around it.
    /// A second cancel adds no steps.
    OuterCleanup = 8,
    /// A group of a storage layout can take the remaining disks.
    RemainingDisks = 9,
    /// Each disk has a state, and a release must erase all disks that may have its holder's data.
    DiskStates = 9,
    /// A machine with a pending install cannot take the MAC of an installed one.
    GuardedMacs = 9,
    /// `machine.has_controller` is false for a power step that Wake-on-LAN cannot do.
    WakeOnlySteps = 9,
    /// The old CA signs for the new one.
    CaSuccession = 9,
    /// The end of a rotation is recorded, and whether a backup has followed. So is a removal in the middle of one.
    KeyChanges = 9,
    /// A rotation encrypts the secrets of open jobs again.
    ResealedJobs = 9,
    /// Nobody has to confirm that a removed witness is off.
    UnconfirmedWitness = 9,
    /// A machine can report its public SSH host keys after an install.
    HostKeys = 9,
    /// A machine can have user data that is a secret without a declaration. That for a final file reaches no other OS.
    InstallUserData = 9,
    /// A BMC password that works outlasts a write of another one, and refused logins are counted.
    KeptBmcPasswords = 9,
    /// A machine with a BMC need not have a MAC. Discovery finds it by its serial.
    MachinesWithoutMacs = 9,
    /// Workflows have the steps `bmc_password` and `raid`, and the condition `machine.has_os`. The step `boot: discovery`
    /// ends with the machine's report.
    TakeOverSteps = 9,
    /// A clean-up waits for the last request of a cancelled action, also when a new action has replaced that.
    UnansweredChanges = 9,
    /// The audit log says whether a tenant has set an object's static addresses, so that a revert keeps them a tenant's.
    RestoredTenantNetworks = 9,
    /// The RELEASE of a bond counts, unless another member may still have the address.
    BondReleases = 9,
    /// An import brings the name that a client of this cluster has sent the old server since.
    ImportedRenames = 9,
    /// A bootenv can be a machine's OS. A release needs no disk to erase, and deletes the host key of such an OS.
    Diskless = 9,
    /// A restored cluster knows the time of its restore.
    RestoreTime = 9,
}

impl State {
    /// Whether the schema of the cluster has a feature.
    pub fn supports(&self, feature: Feature) -> bool {
        feature.is_in(self.schema())
    }
}

impl Content {
    /// Removes the fields of schema 9, and returns whether it had any. Nodes know defaults for the built-in packs.
    pub fn fit_schema_8(&mut self) -> bool {
        let mut had_any = false;
        for bootenv in &mut self.bootenvs {
            had_any |= bootenv.takes_layout.take().is_some()
                | bootenv.takes_install_disk.take().is_some()
                | std::mem::take(&mut bootenv.confirms_install);
        }
        for task in &mut self.tasks {
            had_any |= task.erases_disks.take().is_some();
        }
        had_any
    }
}

/// The keyword in the JSON Schema of a field that a PUT keeps if it leaves the field out.
pub const KEPT_BY_PUT: &str = "x-kept-by-put";

/// Marks a field that older programs cannot know. Each new field of a released kind needs this.
pub(crate) fn kept_by_put(field: &mut schemars::Schema) {
    if let Some(serde_json::Value::String(description)) = field.get_mut("description") {
        description.push_str(" A PUT that leaves this out keeps it.");
    }
    field.insert(KEPT_BY_PUT.to_owned(), true.into());
}
