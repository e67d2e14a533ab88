//! The groups of commands in `muster --help`.

/// What people want to do with a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HelpGroup {
    /// Get started.
    GetStarted,
    /// Describe the site in files.
    SiteFiles,
    /// Move in from another server.
    MoveIn,
    /// Add machines.
    AddMachines,
    /// Install machines.
    Install,
    /// Choose what machines boot.
    Boot,
    /// Work on running machines.
    Jobs,
    /// Give out addresses.
    Addresses,
    /// Control access.
    Access,
    /// See and undo changes.
    Changes,
    /// Run the cluster.
    Cluster,
    /// Find and repair faults.
    Faults,
}

impl HelpGroup {
    /// Its heading.
    pub fn title(self) -> &'static str {
        match self {
            Self::GetStarted => "Get started",
            Self::SiteFiles => "Describe the site in files",
            Self::MoveIn => "Migrate from another server",
            Self::AddMachines => "Add machines",
            Self::Install => "Install machines",
            Self::Boot => "Choose what machines boot",
            Self::Jobs => "Work on running machines",
            Self::Addresses => "Give out addresses",
            Self::Access => "Control access",
            Self::Changes => "See and undo changes",
            Self::Cluster => "Run the cluster",
            Self::Faults => "Find and repair faults",
        }
    }
}
