//! All commands of `muster`. What a command takes is defined beside the code that runs it.

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use super::ansible::InventoryOptions;
use super::artifacts::ArtifactVerb;
use super::audit::AuditVerb;
use super::backup::BackupOptions;
use super::certificates::CertificateVerb;
use super::cluster::ClusterCommand;
use super::completion::CompletionOptions;
use super::connection::CliConnection;
use super::content::ContentVerb;
use super::contexts::ContextCommand;
use super::dhcp::DhcpVerb;
use super::doctor::DoctorOptions;
use super::events::EventVerb;
use super::history::{HistoryOptions, RevertOptions, UndeleteOptions};
use super::host::HostCommand;
use super::import::ImportOptions;
use super::init::InitOptions;
use super::jobs::JobVerb;
use super::jobs::agent::AgentVerb;
use super::jobs::exec::ExecOptions;
use super::jobs::run::RunOptions;
use super::leases::LeaseVerb;
use super::login::LoginOptions;
use super::machines::MachineVerb;
use super::media::MediaVerb;
use super::params::ParamVerb;
use super::profiles::ProfileVerb;
use super::resource::kinds::ObjectCommand;
use super::resource::{ApplyOptions, Look, SiteOptions};
use super::sets::SetVerb;
use super::support::SupportCommand;
use super::terraform::TerraformVerb;
use super::tokens::TokenVerb;
use super::users::UserVerb;
use super::zones::ZoneVerb;

/// Provision bare-metal machines with a highly available cluster.
#[derive(Debug, Parser)]
#[command(
    name = "muster",
    version,
    propagate_version = false,
    max_term_width = 100
)]
pub struct Cli {
    /// How to reach a node and log in.
    #[command(flatten, next_help_heading = CliConnection::HEADING)]
    pub connection: CliConnection,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Set up a new site: write its first site file, and apply it.
    ///
    /// The command looks at the networks of a running node, probes them for DHCP servers, and asks a few questions. Each
    /// question has a flag. Beside a router or another DHCP server, it chooses proxy mode.
    Init(InitOptions),
    /// Show the site at a glance, and what to do next.
    ///
    /// The command exits with 5 if there is no quorum.
    Status,
    /// Log in to a cluster, so that later commands go to it.
    ///
    /// On first contact the command shows the fingerprint of the cluster's CA, and asks before
    /// it sends any credentials. Scripts give `--ca-file` or `--fingerprint`. The endpoints, the
    /// CA and a token become the current context, which `--context` can name.
    Login(LoginOptions),
    /// Switch between the sites that you have logged in to.
    #[command(subcommand)]
    Context(ContextCommand),
    /// Manage the cluster: its nodes, keys and upgrades.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Create or update machines, subnets and other objects from files.
    ///
    /// Each object is a YAML document with a `kind`. The order does not matter. If one object is
    /// refused, none is written. Up to 10,000 changes are written in one step.
    Apply(ApplyOptions),
    /// Show what `muster apply` would change.
    ///
    /// The exit code is 0 without changes, 1 with changes, and 2 or more after an error.
    Diff {
        /// The files to compare.
        #[command(flatten)]
        site: SiteOptions,
        /// Hide secrets in plain texts with `-o json` and `-o yaml` too, as an export does.
        #[arg(long)]
        hide_secrets: bool,
    },
    /// Write all objects to files that `muster apply` takes, also on an empty cluster.
    ///
    /// The files have no secrets, UUIDs, revisions or dates, and no bytes of artifacts.
    Export {
        /// Write a file for each kind into this directory [default: print all objects].
        dir: Option<PathBuf>,
    },
    /// Turn the configuration of another server into site files, and a report.
    ///
    /// The command needs no cluster and changes none. All that the files do not carry over is named in DIR/REPORT.md,
    /// with file and line. Their subnets are off. Passwords go to a file beside DIR.
    ///
    /// With netbox it reads the API of NetBox. Repeat it with `muster apply --set netbox --prune` to follow NetBox.
    Import(ImportOptions),
    /// Check DHCP against the server that Muster replaces.
    #[command(subcommand)]
    Dhcp(DhcpVerb),
    /// Show which objects belong to which `muster apply --set`.
    #[command(subcommand)]
    Sets(SetVerb),
    /// Explain a kind of object or a field: its meaning, its values and its default.
    ///
    /// Without a path the command lists all kinds of objects.
    Explain {
        /// A kind, or a field of one, for example `subnet` or `subnet.classes.match`.
        #[arg(value_name = "KIND[.FIELD]")]
        path: Option<String>,
    },
    /// Fill in a template for a machine, and print the result.
    Render {
        /// Name, UUID, MAC or IP address of the machine.
        machine: String,
        /// Name of the template.
        template: String,
        /// Render as if the machine booted this bootenv.
        #[arg(long, value_name = "NAME")]
        bootenv: Option<String>,
        /// Render the contents of this file instead of the stored template; `-` for standard input.
        #[arg(short, long, value_name = "FILE")]
        file: Option<PathBuf>,
        /// Print only what differs: from the stored template with `--file`, from the text of
        /// another machine with `--from`.
        #[arg(long)]
        diff: bool,
        /// Compare with the text of this machine: name, UUID, MAC or IP address.
        #[arg(long, value_name = "MACHINE", requires = "diff")]
        from: Option<String>,
    },
    /// Explain what a machine would boot, and why.
    #[command(subcommand)]
    Boot(BootCommand),
    /// Back up the running cluster to a file, or check a backup.
    Backup(BackupOptions),
    /// Check the whole site, and say for each problem what it means and what to do next.
    ///
    /// The command asks the node on this host, and that node asks all others. If no node answers,
    /// the command checks only this host: give it the flags or environment variables of `serve`.
    /// The exit code is 1 if there is an error, and 0 if there are only warnings.
    Doctor(Box<DoctorOptions>),
    /// Collect logs, status and configuration in one file, to get help with a problem.
    #[command(subcommand)]
    Support(SupportCommand),
    /// Manage machines, the servers that Muster provisions.
    ///
    /// The key of a machine is its name, UUID, MAC or IP address.
    #[command(subcommand)]
    Machines(MachineVerb),
    /// Run a command on machines, as root, and print their outputs.
    ///
    /// Equal outputs are printed once. The exit code is 0 only if it succeeds on all machines. It is stopped after an
    /// hour, or after `--timeout`. The machines need the agent, and the audit log has the command.
    Exec(ExecOptions),
    /// Run a task or a workflow on machines, as a job.
    ///
    /// The machines need the agent. The command lists everything that is missing, and the dry run shows each script as
    /// each machine would get it.
    Run(RunOptions),
    /// Show jobs and their logs, and say how they go on.
    #[command(subcommand)]
    Jobs(JobVerb),
    /// Manage the agent: the program that does the steps of jobs on machines.
    #[command(subcommand)]
    Agent(AgentVerb),
    /// Print the machines as an inventory for Ansible.
    ///
    /// Hosts have `ansible_host`, and params without secrets. Labels and profiles become groups. Ansible evaluates no
    /// text of it as a template.
    AnsibleInventory(InventoryOptions),
    /// Use Muster from OpenTofu and Terraform.
    #[command(subcommand)]
    Terraform(TerraformVerb),
    /// Manage media: the ISOs and boot files of operating systems.
    #[command(subcommand)]
    Media(MediaVerb),
    /// Manage content packs: read-only params, templates and bootenvs that install operating systems.
    #[command(subcommand)]
    Content(ContentVerb),
    /// Manage params: named values that templates use, with their schemas and defaults.
    #[command(subcommand)]
    Params(ParamVerb),
    /// Manage profiles: params and boot settings that several machines share.
    #[command(subcommand)]
    Profiles(ProfileVerb),
    /// Manage zones: DNS domains in which nodes answer for the names of hosts.
    #[command(subcommand)]
    Zones(ZoneVerb),
    /// Manage objects of other kinds.
    #[command(flatten)]
    Object(ObjectCommand),
    /// Manage leases: which client has which IP address.
    ///
    /// The key of a lease is its address.
    #[command(subcommand)]
    Leases(LeaseVerb),
    /// Manage artifacts: files that all nodes store and serve.
    ///
    /// The key of an artifact is its path.
    #[command(subcommand)]
    Artifacts(ArtifactVerb),
    /// Manage users: who may use the API.
    #[command(subcommand)]
    Users(UserVerb),
    /// List, create and revoke tokens.
    #[command(subcommand)]
    Tokens(TokenVerb),
    /// Show who you are logged in as, and what you may do.
    Whoami,
    /// Manage certificates of the company's own CA for the names of the site.
    #[command(subcommand)]
    Certificates(CertificateVerb),
    /// Show who did what, and check that the audit log is intact.
    #[command(subcommand)]
    Audit(AuditVerb),
    /// Show the versions of an object, and who wrote them.
    History(HistoryOptions),
    /// Write an earlier version of an object again. It keeps its present secrets.
    Revert(RevertOptions),
    /// Create a deleted object again, without its tokens. Only a machine can get its secrets back.
    Undelete(UndeleteOptions),
    /// List and remove the nodes of the cluster.
    #[command(subcommand)]
    Nodes(Look),
    /// Show what changed in the cluster.
    #[command(subcommand)]
    Events(EventVerb),
    /// Print the script with which a shell completes commands, flags and names.
    ///
    /// Load it by `source <(muster completion bash)`, `source <(muster completion zsh)` or
    /// `muster completion fish | source`. The Debian package installs all three.
    Completion(CompletionOptions),
    /// Write the man pages.
    #[command(hide = true)]
    Manual {
        /// Write the pages to this directory.
        #[arg(long)]
        dir: PathBuf,
    },
    /// The commands of the full program.
    #[command(flatten)]
    Host(HostCommand),
}

/// `muster boot`.
#[derive(Debug, Subcommand)]
pub enum BootCommand {
    /// Explain what a machine would boot now, by which rule, and why.
    Explain {
        /// Name, UUID, MAC or IP address of the machine. If it is not registered, its MAC.
        machine: String,
    },
}
