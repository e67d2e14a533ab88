//! A node is killed or cut off while real firmware boots from it, for each firmware and each moment of a boot. The
//! machine has to come up without help.

pub mod mode;
pub mod traffic;

use std::fmt::{self, Display};
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use clap::ValueEnum;
use dhcproto::v4::MessageType;
use nix::sys::signal::Signal;
use parking_lot::Mutex;
use serde::Serialize;

use crate::checks::invariant;
use crate::clients::dhcp::{LabDhcpClient, Port};
use crate::clients::ethernet;
use crate::faults::network::{self, NetworkFault};
use crate::lab::cluster::LabCluster;
use crate::lab::machine::{Firmware, Machine};
use crate::lab::{content, virtual_ip, wait_until};
pub use mode::Mode;
use traffic::{Sniffer, Traffic};

/// How long a cluster may take to recover.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The machine's MAC.
const MAC: &str = "52:54:00:00:00:50";

/// Download rates in Mbit/s. They are low enough to interrupt the transfer of a loader and of a kernel.
const SLOW_LOADER: u32 = 1;
const SLOW_OS: u32 = 20;

/// A transfer counts as "in the middle" after this number of bytes.
const MIDDLE_OF_LOADER: usize = 30_000;
const MIDDLE_OF_INITRD: usize = 300_000;
const MIDDLE_OF_KERNEL: usize = 4_000_000;

/// When the node dies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Moment {
    /// Not at all
    Never,
    /// After the firmware's OFFER, before its REQUEST
    Offer,
    /// When the firmware has its ACK and nothing else
    Ack,
    /// In the middle of the loader
    Loader,
    /// When the loader is loaded
    Loaded,
    /// After the loader's OFFER, before its REQUEST
    LoaderOffer,
    /// When the loader has its ACK and nothing else
    LoaderAck,
    /// When the machine has its script
    Script,
    /// In the middle of the initrd
    Initrd,
    /// In the middle of the kernel
    Kernel,
}

/// How the node fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum MatrixFailure {
    /// SIGKILL; its host refuses connections
    Kill,
    /// Its link drops everything
    Cut,
    /// SIGSTOP; its host accepts connections that nobody answers
    Hang,
    /// SIGKILL of all nodes, which are started again at once
    All,
}

/// One boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
pub struct MatrixCase {
    /// The firmware.
    pub mode: Mode,
    /// When the node dies.
    pub moment: Moment,
    /// How the node fails.
    pub blow: MatrixFailure,
    /// Whether the site has a virtual IP. The firmware then gets no second try.
    #[serde(rename = "service_address")]
    pub virtual_ip: bool,
}

/// The result of a boot, in seconds.
#[derive(Clone, Debug, Serialize)]
pub struct MatrixOutcome {
    /// The case that was booted.
    pub case: MatrixCase,
    /// From power-on until the report was committed; None: the machine did not come up.
    pub up: Option<f64>,
    /// From the death of the node until the report was committed.
    pub since_death: Option<f64>,
    /// DISCOVERs and REQUESTs that the machine sent.
    pub asked: usize,
    /// What went wrong.
    pub error: Option<String>,
    /// Whether the machine came up or may be lost, and the cluster was whole afterwards.
    #[serde(skip)]
    pub has_passed: bool,
}

impl Moment {
    /// The name of the moment in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Never => "none dies",
            Self::Offer => "after the firmware's OFFER",
            Self::Ack => "after the firmware's ACK",
            Self::Loader => "in the loader's transfer",
            Self::Loaded => "with the loader loaded",
            Self::LoaderOffer => "after the loader's OFFER",
            Self::LoaderAck => "after the loader's ACK",
            Self::Script => "after the script",
            Self::Initrd => "in the initrd",
            Self::Kernel => "in the kernel",
        }
    }

    fn link(self) -> u32 {
        match self {
            Self::Initrd | Self::Kernel => SLOW_OS,
            Self::Loader => SLOW_LOADER,
            _ => 1000,
        }
    }

    /// The node that is to die now, if the moment has come.
    fn victim(self, mode: Mode, traffic: &Traffic, offers: usize, acks: usize) -> Option<Ipv4Addr> {
        let beyond = |part, octets| {
            let fetch = traffic.fetch(part).filter(|fetch| fetch.octets > octets)?;
            Some(fetch.server)
        };
        match self {
            Self::Never => None,
            Self::Offer | Self::LoaderOffer => traffic.offers.get(offers).copied(),
            Self::Ack | Self::LoaderAck => traffic.acks.get(acks).copied(),
            Self::Loader => beyond(mode.loader()?.name, MIDDLE_OF_LOADER),
            Self::Loaded => loaded(mode, traffic),
            Self::Script => beyond(mode.script(), 0),
            Self::Initrd => beyond("initrd.img", MIDDLE_OF_INITRD),
            Self::Kernel => beyond("vmlinuz", MIDDLE_OF_KERNEL),
        }
    }
}

/// The server that sent the loader, once the whole loader has arrived.
fn loaded(mode: Mode, traffic: &Traffic) -> Option<Ipv4Addr> {
    let loader = mode.loader()?;
    let size = std::fs::metadata(&loader.file).ok()?.len();
    let fetch = traffic.fetch(loader.name)?;
    (fetch.octets as u64 >= size).then_some(fetch.server)
}

impl MatrixFailure {
    /// The name of the failure in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Kill => "killed",
            Self::Cut => "cut off",
            Self::Hang => "stopped",
            Self::All => "all killed and started",
        }
    }
}

impl MatrixCase {
    /// Whether the firmware has no way to go on: UEFI never resumes a download by HTTP, and gets no second try.
    fn may_be_lost(self) -> bool {
        self.virtual_ip
            && self.moment == Moment::Loader
            && matches!(self.mode, Mode::UefiHttp | Mode::UefiHttpCurrent)
    }

    /// Whether a boot in this mode has this moment.
    pub fn exists(self) -> bool {
        match self.moment {
            // Without a failure there is only one case.
            Moment::Never => self.blow == MatrixFailure::Kill,
            Moment::Loader | Moment::Loaded => self.mode.loader().is_some(),
            Moment::LoaderOffer | Moment::LoaderAck => self.mode.loads_ipxe(),
            _ => true,
        }
    }
}

impl Display for MatrixCase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mode, moment) = (self.mode.name(), self.moment.name());
        match self.moment {
            Moment::Never => write!(f, "{mode}, {moment}"),
            _ => write!(f, "{mode}, {} {moment}", self.blow.name()),
        }
    }
}

impl MatrixOutcome {
    fn cluster_failed(case: MatrixCase, error: &anyhow::Error) -> Self {
        Self {
            case,
            up: None,
            since_death: None,
            asked: 0,
            error: Some(format!("the cluster: {error:#}")),
            has_passed: false,
        }
    }
}

impl Display for MatrixOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (case, asked) = (self.case, self.asked);
        match (self.up, self.since_death, &self.error) {
            (Some(up), Some(since), _) => write!(
                f,
                "{case}: up after {up:.0} s, {since:.0} s after the death; {asked} DHCP messages"
            ),
            (Some(up), None, _) => write!(f, "{case}: up after {up:.0} s"),
            (None, _, error) => write!(f, "{case}: LOST: {}", error.as_deref().unwrap_or("?")),
        }
    }
}

/// Boots all cases, `at_once` of them at a time, each series on a cluster of its own.
pub fn run(
    cases: &[MatrixCase],
    at_once: usize,
    timeout: Duration,
    show: &(dyn Fn(&MatrixOutcome) + Sync),
) -> Result<Vec<MatrixOutcome>> {
    let next = AtomicUsize::new(0);
    let all = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        let series: Vec<_> = (0..at_once.min(cases.len()))
            .map(|_| {
                scope.spawn(|| {
                    let mut cluster = prepare()?;
                    while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
                        let ended = match boot(&cluster, *case, timeout) {
                            Ok(ended) => ended,
                            // The next case needs a healthy cluster.
                            Err(error) => {
                                cluster = prepare()?;
                                MatrixOutcome::cluster_failed(*case, &error)
                            }
                        };
                        show(&ended);
                        all.lock().push(ended);
                    }
                    anyhow::Ok(())
                })
            })
            .collect();
        for one in series {
            one.join().map_err(|_| anyhow!("a series broke"))??;
        }
        anyhow::Ok(())
    })?;
    let mut all = all.into_inner();
    all.sort_by_key(|ended| cases.iter().position(|case| *case == ended.case));
    Ok(all)
}

/// Starts three nodes, and uploads what the machine boots.
pub fn prepare() -> Result<LabCluster> {
    let cluster = LabCluster::found(3)?;
    content::install(&cluster, &[("m1", MAC, "blue")])?;
    for (file, path) in mode::artifacts()? {
        content::upload(&cluster, &file, path)?;
    }
    Ok(cluster)
}

/// The definition of the machine, with the loaders of `mode`.
fn machine(mode: Mode) -> String {
    let machine = content::machine("m1", MAC, "blue");
    format!("{machine}loaders: {}\n", mode.loaders())
}

/// Boots one case; the cluster has recovered at the end.
pub fn boot(cluster: &LabCluster, case: MatrixCase, timeout: Duration) -> Result<MatrixOutcome> {
    cluster.apply(&machine(case.mode))?;
    match case.virtual_ip {
        true => lead_by(cluster, virtual_ip::set(cluster)?)?,
        false => lead_by(cluster, first_to_answer(cluster)?)?,
    }
    let (mut machine, sniffer) = switch_on(cluster, case)?;
    let mut dead = None;
    let ended = boot_with_failure(cluster, case, &mut machine, &sniffer, timeout, &mut dead);
    let since_death = dead.as_ref().map(|dead: &FailedNode| dead.at.elapsed());
    let up = ended.as_ref().ok().map(|up| up.as_secs_f64());
    let ended = MatrixOutcome {
        case,
        up,
        since_death: since_death
            .filter(|_| up.is_some())
            .map(|it| it.as_secs_f64()),
        asked: sniffer.traffic().asked,
        has_passed: up.is_some() || case.may_be_lost(),
        error: ended.err().map(|error| format!("{error:#}")),
    };
    drop((sniffer, machine));
    if let Some(dead) = dead {
        dead.revive(cluster)?;
    }
    invariant::same_everywhere(cluster)?;
    Ok(ended)
}

/// Starts the machine of a case, and listens to its port.
pub fn switch_on(cluster: &LabCluster, case: MatrixCase) -> Result<(Machine, Sniffer)> {
    let machine = Machine::with_nic(
        cluster.lab(),
        case.mode.firmware(!case.virtual_ip),
        MAC,
        &case.mode.nic()?,
        case.mode.arguments(!case.virtual_ip),
    )?;
    let sniffer = Sniffer::new(machine.listen()?);
    machine.slow_link(case.moment.link())?;
    Ok((machine, sniffer))
}

/// The node that answers the machine first.
fn first_to_answer(cluster: &LabCluster) -> Result<usize> {
    let lab = cluster.lab();
    let host = lab.host(&lab.unique("p"), None)?;
    let port = Port::direct(&host)?;
    let client = LabDhcpClient::new(ethernet::mac(MAC)?).pxe();
    let offer = port.retransmit_until(&client.discover(), MessageType::Offer)?;
    drop(port);
    lab.remove_host(host)?;
    let first = offer.server().and_then(|server| cluster.node_at(server));
    first.context("an OFFER of no node")
}

/// Moves leadership to the node that the machine needs first, so that its death also causes an election.
fn lead_by(cluster: &LabCluster, first: usize) -> Result<()> {
    // On a busy host another node may be elected right afterwards. Then a follower dies instead.
    if let Err(error) = cluster.transfer(first) {
        eprintln!("{}: {error:#}", cluster.node(first).name());
    }
    cluster.wait_settled(TIMEOUT)
}

/// A failed node.
pub struct FailedNode {
    at: Instant,
    repair: Repair,
}

/// How the cluster is repaired.
enum Repair {
    Start(usize),
    Heal(NetworkFault),
    Continue(usize),
    Wait,
}

impl FailedNode {
    fn inject(cluster: &LabCluster, node: usize, blow: MatrixFailure) -> Result<Self> {
        let at = Instant::now();
        let repair = match blow {
            MatrixFailure::Kill => {
                cluster.node(node).kill()?;
                Repair::Start(node)
            }
            MatrixFailure::Cut => Repair::Heal(network::cut(cluster.node(node).host())?),
            MatrixFailure::Hang => {
                cluster.node(node).freeze()?;
                Repair::Continue(node)
            }
            MatrixFailure::All => {
                for node in cluster.nodes() {
                    node.kill()?;
                }
                for node in cluster.nodes() {
                    node.start()?;
                }
                Repair::Wait
            }
        };
        Ok(Self { at, repair })
    }

    fn revive(self, cluster: &LabCluster) -> Result<()> {
        match self.repair {
            Repair::Start(node) => cluster.node(node).start()?,
            Repair::Heal(cut) => cut.heal(),
            Repair::Continue(node) => cluster.node(node).signal(Signal::SIGCONT)?,
            Repair::Wait => {}
        }
        cluster.wait_settled(TIMEOUT)
    }
}

/// Boots the machine and injects the failure. Runs until the report is committed.
fn boot_with_failure(
    cluster: &LabCluster,
    case: MatrixCase,
    machine: &mut Machine,
    sniffer: &Sniffer,
    timeout: Duration,
    dead: &mut Option<FailedNode>,
) -> Result<Duration> {
    if case.moment != Moment::Never {
        *dead = Some(inject(cluster, case, machine, sniffer, timeout)?);
        machine.slow_link(1000)?;
    }
    machine.wait_for("MUSTER-PAYLOAD hello m1 from", timeout)?;
    // OVMF has no switch for this entry.
    let has_retried =
        case.mode.firmware(false) == Firmware::Uefi && machine.seen("Start HTTP Boot").is_some();
    ensure!(
        !(case.virtual_ip && has_retried),
        "a second boot entry was needed\n{}",
        machine.tail()
    );
    machine.wait_for("MUSTER-REPORTED", timeout)
}

/// Waits for the moment, then makes the node that serves the machine fail.
pub fn inject(
    cluster: &LabCluster,
    case: MatrixCase,
    machine: &mut Machine,
    sniffer: &Sniffer,
    timeout: Duration,
) -> Result<FailedNode> {
    let (lab, port) = (cluster.lab(), machine.port().to_owned());
    let moment = case.moment;
    if matches!(moment, Moment::LoaderOffer | Moment::LoaderAck) {
        wait_until("the loader to be loaded", timeout, || {
            Ok(loaded(case.mode, &sniffer.traffic()))
        })
        .with_context(|| machine.serial())?;
    }
    // The machine's next request is held back until the node is dead.
    let hold = match moment {
        Moment::Offer | Moment::LoaderOffer => Some(network::hold_requests(lab, &port)?),
        Moment::Ack | Moment::LoaderAck => Some(network::hold_fetches(lab, &port)?),
        _ => None,
    };
    let before = sniffer.traffic();
    let (offers, acks) = (before.offers.len(), before.acks.len());
    let victim = wait_until("the moment to come", timeout, || {
        ensure!(machine.is_on(), "the machine is off");
        Ok(moment.victim(case.mode, &sniffer.traffic(), offers, acks))
    })
    .with_context(|| machine.serial())?;
    // Until the machine has its script, the holder is the node whose death hurts most.
    let node = match victim == virtual_ip::ADDRESS || (case.virtual_ip && moment < Moment::Script) {
        true => virtual_ip::holder(cluster)?,
        false => cluster
            .node_at(victim)
            .with_context(|| format!("{victim} is no node"))?,
    };
    let dead = FailedNode::inject(cluster, node, case.blow)?;
    drop(hold);
    Ok(dead)
}

/// Formats the results of all boots as a table.
pub fn table(ended: &[MatrixOutcome]) -> String {
    let mut modes: Vec<Mode> = ended.iter().map(|ended| ended.case.mode).collect();
    modes.sort_unstable();
    modes.dedup();
    let mut rows: Vec<(Moment, MatrixFailure)> = ended
        .iter()
        .map(|ended| (ended.case.moment, ended.case.blow))
        .collect();
    rows.sort_unstable();
    rows.dedup();
    let heads: Vec<&str> = modes.iter().map(|mode| mode.name()).collect();
    let mut text = format!("| the node dies | how | {} |\n", heads.join(" | "));
    text += &format!("|---|---|{}\n", "---:|".repeat(modes.len()));
    for (moment, blow) in rows {
        let how = match moment {
            Moment::Never => "",
            _ => blow.name(),
        };
        let cells: Vec<String> = modes
            .iter()
            .map(|mode| {
                cell(ended.iter().find(|it| {
                    (it.case.mode, it.case.moment, it.case.blow) == (*mode, moment, blow)
                }))
            })
            .collect();
        text += &format!("| {} | {how} | {} |\n", moment.name(), cells.join(" | "));
    }
    text
}

fn cell(ended: Option<&MatrixOutcome>) -> String {
    match ended.map(|ended| (ended.up, ended.since_death)) {
        None => "–".to_owned(),
        Some((None, _)) => "**lost**".to_owned(),
        Some((Some(up), None)) => format!("{up:.0}"),
        Some((Some(up), Some(since))) => format!("{up:.0} ({since:.0})"),
    }
}
