//! How a node is started: the flags of `muster serve`, and their `MUSTER_*` environment variables.

mod os_family;

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::FalseyValueParser;
use clap::{Args, ValueEnum};
use muster_types::duration::duration;
use serde::Serialize;

pub use os_family::OsFamily;

/// The port on which nodes talk to each other, unless `--peer-port` says otherwise.
pub const DEFAULT_PEER_PORT: u16 = 8093;

/// Where Debian's package has iPXE. This is the default of `--loader-dir`.
const DEBIAN_LOADER_DIR: &str = "/usr/lib/ipxe";
/// Where the RHEL family has it.
const RHEL_LOADER_DIR: &str = "/usr/share/ipxe";

/// The most characters in the name of a room.
const ROOM_NAME_MAX: usize = 63;

/// `muster serve`.
#[derive(Clone, Debug, Args, Serialize)]
pub struct ServeOptions {
    /// Create a new cluster with only this node, if the data directory is empty. Ignored once the
    /// directory belongs to a cluster.
    #[arg(long, env = "MUSTER_FOUND", value_parser = FalseyValueParser::new())]
    pub found: bool,
    /// Join the cluster of these nodes, if the data directory is empty: HOST or HOST:PORT, separated by
    /// commas. A node that is a member already looks there for peers that have new addresses.
    #[arg(
        long,
        value_name = "HOST:PORT",
        value_delimiter = ',',
        env = "MUSTER_JOIN"
    )]
    pub join: Vec<String>,
    /// Read the join token from this file. `muster cluster join-token` prints one. The node waits
    /// until the file has a token.
    #[arg(long, value_name = "FILE", env = "MUSTER_JOIN_TOKEN_FILE")]
    pub join_token_file: Option<PathBuf>,
    /// Join as a witness: it votes and has all data but the artifacts, and serves no machines. A
    /// member stays what it has joined as.
    #[arg(long, env = "MUSTER_WITNESS", value_parser = FalseyValueParser::new())]
    pub witness: bool,
    /// Say that the node is in this room. Uploads then go to two rooms, and `muster cluster status`
    /// says whether the site survives the loss of each.
    #[arg(long, value_name = "NAME", env = "MUSTER_ROOM", value_parser = room_name)]
    pub room: Option<String>,
    /// Give the node this name in the cluster [default: the hostname].
    #[arg(long, value_name = "NAME", env = "MUSTER_NODE_NAME")]
    pub node_name: Option<String>,
    /// Tell other nodes and machines to reach this node at this address [default: the address
    /// that the node had before; at its first start, the host's only global address, with
    /// IPv4 before IPv6].
    #[arg(long, value_name = "IP", env = "MUSTER_ADVERTISE")]
    pub advertise: Option<IpAddr>,
    /// Serve only at these addresses of the host, separated by commas, and at the virtual IPs. The
    /// advertised address must be one of them [default: all addresses].
    #[arg(
        long,
        value_name = "IP",
        value_delimiter = ',',
        env = "MUSTER_LISTEN",
        value_parser = listen_address
    )]
    pub listen: Vec<IpAddr>,
    /// Serve DHCP on these interfaces: names separated by commas, `all` or `none`.
    #[arg(
        long,
        value_name = "IF",
        env = "MUSTER_DHCP_INTERFACES",
        default_value = "all"
    )]
    pub dhcp_interfaces: String,
    /// Serve DNS on these interfaces: names separated by commas, `all` or `none`.
    #[arg(
        long,
        value_name = "IF",
        env = "MUSTER_DNS_INTERFACES",
        default_value = "all"
    )]
    pub dns_interfaces: String,
    /// Serve the API (HTTPS) on this port.
    #[arg(
        long,
        value_name = "PORT",
        env = "MUSTER_API_PORT",
        default_value_t = 8092
    )]
    pub api_port: u16,
    /// Serve boot files (HTTP) on this port.
    #[arg(
        long,
        value_name = "PORT",
        env = "MUSTER_BOOT_PORT",
        default_value_t = 8091
    )]
    pub boot_port: u16,
    /// Listen for the other nodes on this port.
    #[arg(
        long,
        value_name = "PORT",
        env = "MUSTER_PEER_PORT",
        default_value_t = DEFAULT_PEER_PORT
    )]
    pub peer_port: u16,
    /// Serve TFTP on this port.
    #[arg(
        long,
        value_name = "PORT",
        env = "MUSTER_TFTP_PORT",
        default_value_t = 69
    )]
    pub tftp_port: u16,
    /// Serve DHCP on this port.
    #[arg(
        long,
        value_name = "PORT",
        env = "MUSTER_DHCP_PORT",
        default_value_t = 67
    )]
    pub dhcp_port: u16,
    /// Serve proxyDHCP on this port.
    #[arg(
        long,
        value_name = "PORT",
        env = "MUSTER_PROXY_DHCP_PORT",
        default_value_t = 4011
    )]
    pub proxy_dhcp_port: u16,
    /// Serve DNS on this port, once the site has a zone or forwarders.
    #[arg(
        long,
        value_name = "PORT",
        env = "MUSTER_DNS_PORT",
        default_value_t = 53
    )]
    pub dns_port: u16,
    /// Serve the first-stage loaders in this directory: undionly.kpxe, snponly.efi, ipxe.efi. On the RHEL
    /// family, /usr/share/ipxe takes the place of the default if that does not exist.
    #[arg(
        long,
        value_name = "DIR",
        env = "MUSTER_LOADER_DIR",
        default_value = DEBIAN_LOADER_DIR
    )]
    pub loader_dir: PathBuf,
    /// With `--found`, read the first password of `admin` from this file [default: a random
    /// password, written to DIR/admin-password].
    #[arg(long, value_name = "FILE", env = "MUSTER_ADMIN_PASSWORD_FILE")]
    pub admin_password_file: Option<PathBuf>,
    /// Make backups on a schedule, into this directory. It must exist. Nodes may share it.
    #[arg(long, value_name = "DIR", env = "MUSTER_BACKUP_DIR")]
    pub backup_dir: Option<PathBuf>,
    /// With `--backup-dir`, read the passphrase of the backups from this file.
    #[arg(long, value_name = "FILE", env = "MUSTER_BACKUP_PASSPHRASE_FILE")]
    pub backup_passphrase_file: Option<PathBuf>,
    /// With `--backup-dir`, make a backup this often, such as 6h or 7d.
    #[arg(long, value_name = "TIME", env = "MUSTER_BACKUP_EVERY", default_value = "24h", value_parser = duration)]
    pub backup_every: Duration,
    /// With `--backup-dir`, keep the scheduled backups of this many periods. Other files are never deleted.
    #[arg(
        long,
        value_name = "COUNT",
        env = "MUSTER_BACKUP_KEEP",
        default_value = "7",
        value_parser = backups_to_keep
    )]
    pub backup_keep: NonZeroUsize,
    /// With `--backup-dir`, include the contents of all artifacts.
    #[arg(long, env = "MUSTER_BACKUP_ARTIFACTS", value_parser = FalseyValueParser::new())]
    pub backup_artifacts: bool,
    /// With `--backup-dir`, run this shell command after each verified backup, for example to copy it
    /// off the site. It gets the file as $1 and as $MUSTER_BACKUP_FILE.
    #[arg(
        long,
        value_name = "COMMAND",
        env = "MUSTER_BACKUP_COMMAND",
        hide_env_values = true
    )]
    // It may contain credentials, so the API does not show it.
    #[serde(skip)]
    pub backup_command: Option<String>,
    /// Stop the backup command after this long, and count it as failed.
    #[arg(long, value_name = "TIME", env = "MUSTER_BACKUP_COMMAND_TIMEOUT", default_value = "6h", value_parser = duration)]
    pub backup_command_timeout: Duration,
    /// Log from this level up: error, warn, info, debug or trace. Targets can have levels of their
    /// own, as in `info,muster::boots=warn`.
    #[arg(
        long,
        value_name = "LEVEL",
        env = "MUSTER_LOG_LEVEL",
        default_value = "info"
    )]
    pub log_level: String,
    /// Write the log in this format.
    #[arg(
        long,
        value_name = "FORMAT",
        env = "MUSTER_LOG_FORMAT",
        default_value = "text"
    )]
    pub log_format: LogFormat,
    /// Send each step of a boot as a span to this trace collector, `http://HOST:4318` (OTLP over
    /// HTTP). Without a collector, the steps are only in the log.
    #[arg(long, value_name = "URL", env = "MUSTER_OTLP_ENDPOINT")]
    pub otlp_endpoint: Option<String>,
    /// Wait at least this long without a leader before an election, in milliseconds. Slow disks
    /// need more.
    #[arg(long, value_name = "MS", env = "MUSTER_ELECTION_MS", hide = true)]
    pub election_ms: Option<u64>,
    /// Acknowledge writes before they are on the disk. This loses data, and is only for tests.
    #[arg(
        long,
        env = "MUSTER_UNSAFE_NO_SYNC",
        value_parser = FalseyValueParser::new(),
        hide = true
    )]
    pub unsafe_no_sync: bool,
}

/// Format of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Lines of text for people.
    Text,
    /// One JSON object per line.
    Json,
}

fn backups_to_keep(typed: &str) -> Result<NonZeroUsize, &'static str> {
    let hint = "write a number from 1 up; to make no backups, leave out --backup-dir";
    typed.parse().map_err(|_| hint)
}

fn listen_address(typed: &str) -> Result<IpAddr, &'static str> {
    let hint = "write IP addresses of this host, without ports or prefixes and separated by commas; to serve at all \
                addresses, leave out --listen and MUSTER_LISTEN";
    let address = typed.trim().parse::<IpAddr>().map_err(|_| hint)?;
    match address.to_canonical() {
        any if any.is_unspecified() || any.is_multicast() => Err(hint),
        IpAddr::V4(v4) if v4.is_broadcast() => Err(hint),
        IpAddr::V6(v6) if v6.is_unicast_link_local() => {
            Err("write a global address of that interface, not a link-local one")
        }
        unicast => Ok(unicast),
    }
}

/// Letter case does not tell rooms apart. A variable may be set to nothing.
fn room_name(typed: &str) -> Result<String, String> {
    let name = typed.trim().to_lowercase();
    let is_allowed = |letter: char| letter.is_alphanumeric() || " -_.".contains(letter);
    if name.chars().count() > ROOM_NAME_MAX || !name.chars().all(is_allowed) {
        return Err(format!(
            "write up to {ROOM_NAME_MAX} letters, digits, spaces, dots, hyphens and underscores"
        ));
    }
    Ok(name)
}

impl ServeOptions {
    /// The options of a witness, which serves on no interface.
    #[must_use]
    pub fn of_witness(&self) -> Self {
        Self {
            witness: true,
            dhcp_interfaces: "none".to_owned(),
            dns_interfaces: "none".to_owned(),
            ..self.clone()
        }
    }

    /// The directory from which loaders are served.
    pub fn effective_loader_dir(&self) -> PathBuf {
        let is_unused_default =
            self.loader_dir == Path::new(DEBIAN_LOADER_DIR) && !self.loader_dir.exists();
        if is_unused_default && OsFamily::of_host() == OsFamily::Rhel {
            return RHEL_LOADER_DIR.into();
        }
        self.loader_dir.clone()
    }
}
