//! One machine from power-on to its callback, with its firmware's messages, retransmissions and fallbacks. The
//! time-outs were measured on real firmware.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use dhcproto::v4::{Architecture, DhcpOption, OptionCode, UnknownOption};

use super::ipxe::{self, End, Image, Platform};
use super::progress::{Journal, Os, Stage};
use super::segment::{self, Behavior, OfferChoice, Segment};
use crate::clients::dhcp::{LabDhcpClient, LabDhcpReply};
use crate::clients::ethernet::mac_text;
use crate::clients::http::{self, HttpConnection, Timeouts, Url};
use crate::clients::tftp;
use crate::lab::LabHost;

const fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

const fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// The DHCP behavior of a PXE ROM (PXE 2.1 §2.2.5).
const ROM: Behavior = Behavior {
    names: ["a PXE ROM's DISCOVER", "a PXE ROM's REQUEST"],
    discover: &[secs(4), secs(8), secs(16), secs(32)],
    request: &[secs(4), secs(8), secs(16), secs(32)],
    offer_choice: OfferChoice::First,
    broadcast: false,
    accepts_naks: true,
};

/// iPXE doubles its time-out from one second up to ten.
const IPXE: Behavior = Behavior {
    names: ["iPXE's DISCOVER", "iPXE's REQUEST"],
    discover: &[secs(1), secs(2), secs(4), secs(8)],
    request: &[secs(1), secs(2), secs(4), secs(8)],
    offer_choice: OfferChoice::Last(secs(2)),
    broadcast: false,
    accepts_naks: false,
};

/// OVMF stays with its server, and gives the boot entry up after a minute.
const OVMF: Behavior = Behavior {
    names: ["OVMF's DISCOVER", "OVMF's REQUEST"],
    discover: &[secs(4), secs(8), secs(16), secs(36)],
    request: &[secs(4), secs(8), secs(17), secs(36)],
    offer_choice: OfferChoice::FirstOfWait,
    broadcast: true,
    accepts_naks: true,
};

/// `udhcpc -t 30 -T 2`, as in the payload of real machines.
const OS: Behavior = Behavior {
    names: ["a system's DISCOVER", "a system's REQUEST"],
    discover: &[secs(2); 30],
    request: &[secs(2); 30],
    offer_choice: OfferChoice::First,
    broadcast: false,
    accepts_naks: true,
};

/// iPXE's option 175: the NIC's bus and the built-in features (PXE extensions, iSCSI, AoE, HTTP, DNS, bzImage,
/// multiboot, TFTP, menus).
const FEATURES: [u8; 39] = [
    177, 5, 1, 26, 244, 16, 0, 235, 3, 1, 0, 0, 16, 1, 2, 17, 1, 1, 18, 1, 1, 19, 1, 1, 23, 1, 1,
    24, 1, 1, 25, 1, 1, 36, 1, 1, 39, 1, 1,
];

/// The HTTP time-outs of OVMF. It tries to connect for the whole time of a boot entry.
const HTTP_OVMF: Timeouts = Timeouts {
    connect: secs(62),
    silence: secs(5),
};

/// How long iPXE tries to connect. Once connected, it has no time-out.
const CONNECT_IPXE: Duration = millis(16_100);

/// How long the payload waits for one node.
const PAYLOAD: Timeouts = Timeouts {
    connect: secs(5),
    silence: secs(5),
};

/// How often the payload asks all nodes, a second apart.
const PAYLOAD_ROUNDS: usize = 20;

/// How long a BIOS with boot sequence retry waits before it restarts its boot order.
const BIOS_RETRY: Duration = secs(5);

/// The firmware of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Model {
    /// BIOS whose NIC has iPXE as its ROM; restarts its boot order when nothing boots.
    BiosIpxe,
    /// BIOS whose NIC has a PXE ROM; restarts its boot order when nothing boots.
    BiosPxe,
    /// UEFI that tries PXE, then HTTP Boot, then stops in its shell.
    UefiPxe,
    /// UEFI that tries HTTP Boot, then PXE, then stops in its shell.
    UefiHttp,
}

/// One entry of a boot order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BootOrderEntry {
    Pxe,
    Http,
    Ipxe,
}

impl Model {
    /// All models.
    pub const ALL: [Self; 4] = [Self::BiosIpxe, Self::BiosPxe, Self::UefiPxe, Self::UefiHttp];

    /// The name of the model in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::BiosIpxe => "BIOS, iPXE ROM",
            Self::BiosPxe => "BIOS, PXE ROM",
            Self::UefiPxe => "UEFI PXE",
            Self::UefiHttp => "UEFI HTTP",
        }
    }

    fn entries(self) -> &'static [BootOrderEntry] {
        match self {
            Self::BiosIpxe => &[BootOrderEntry::Ipxe],
            Self::BiosPxe => &[BootOrderEntry::Pxe],
            Self::UefiPxe => &[BootOrderEntry::Pxe, BootOrderEntry::Http],
            Self::UefiHttp => &[BootOrderEntry::Http, BootOrderEntry::Pxe],
        }
    }

    fn is_bios(self) -> bool {
        matches!(self, Self::BiosIpxe | Self::BiosPxe)
    }

    /// The vendor class and the architecture that the firmware sends before a loader runs.
    fn class(self, entry: BootOrderEntry) -> (&'static str, u16) {
        match (self.is_bios(), entry) {
            (true, _) => ("PXEClient:Arch:00000:UNDI:002001", 0),
            (false, BootOrderEntry::Http) => ("HTTPClient:Arch:00016:UNDI:003000", 16),
            (false, _) => ("PXEClient:Arch:00007:UNDI:003000", 7),
        }
    }
}

/// The files that machines boot. Their contents reveal missing, repeated or wrong bytes.
#[derive(Debug)]
pub struct Content {
    /// The kernel.
    pub kernel: Vec<u8>,
    /// Its initial RAM disk.
    pub initrd: Vec<u8>,
}

/// A machine that is switched on.
pub struct Machine<'a> {
    /// Its firmware.
    pub model: Model,
    /// Its DHCP identity.
    pub client: LabDhcpClient,
    /// The host that has its addresses.
    pub host: &'a LabHost,
    /// The segment on which it sends DHCP requests.
    pub segment: &'a Segment<'a>,
    /// The files that it is expected to boot.
    pub content: &'a Content,
    /// Its deadline.
    pub end: Instant,
}

/// The state of the firmware when it begins to load a file.
struct Booting<'a, 'b> {
    machine: &'b Machine<'a>,
    journal: &'b mut Journal,
    address: Ipv4Addr,
    /// The TFTP server, for file names without a URL scheme.
    server: Ipv4Addr,
    file: String,
}

impl<'a> Machine<'a> {
    /// Boots the machine until it has called back, or its firmware has nothing left to try.
    pub fn run(&self, journal: &mut Journal) -> Result<()> {
        loop {
            for entry in self.model.entries() {
                match self.boot(*entry, journal) {
                    Ok(()) => return Ok(()),
                    Err(error) => journal.failed(&error),
                }
            }
            let left = self.end.saturating_duration_since(Instant::now());
            if !self.model.is_bios() || left < BIOS_RETRY {
                bail!("nothing is left to boot");
            }
            journal.begins_anew();
            std::thread::sleep(BIOS_RETRY);
        }
    }

    /// Boots once by the iPXE of its NIC, until its OS has an address. None if that is the one on its disk.
    pub fn start(&self, journal: &mut Journal) -> Result<Option<Os>> {
        let args = self.load(BootOrderEntry::Ipxe, journal)?;
        let address = self.address_of_os(journal)?;
        Ok(args.map(|args| Os { address, args }))
    }

    /// Runs one entry of the boot order, up to the callback.
    fn boot(&self, entry: BootOrderEntry, journal: &mut Journal) -> Result<()> {
        let args = self.load(entry, journal)?.context("it boots its disk")?;
        self.os(&args, journal)
    }

    /// Runs one entry of the boot order, up to the start of a kernel. Returns its arguments, or None for the disk.
    fn load(&self, entry: BootOrderEntry, journal: &mut Journal) -> Result<Option<Vec<String>>> {
        let mut image = match entry {
            BootOrderEntry::Ipxe => self.loader(journal)?,
            _ => {
                self.firmware(entry, journal)?;
                self.loader(journal)?
            }
        };
        loop {
            image = match image {
                End::Boot {
                    kernel,
                    initrds,
                    args,
                } => {
                    self.check(&kernel, &initrds)?;
                    journal.done(Stage::Kernel);
                    return Ok(Some(args));
                }
                End::Loader(_) => self.loader(journal)?,
                End::Disk => return Ok(None),
                End::Exit { code } => bail!("its script exits with {code}"),
            }
        }
    }

    /// Simulates the ROM or UEFI, which fetches a loader.
    fn firmware(&self, entry: BootOrderEntry, journal: &mut Journal) -> Result<()> {
        let (class, architecture) = self.model.class(entry);
        let mut client = self.pxe(class, architecture);
        let behavior = if self.model.is_bios() { ROM } else { OVMF };
        if self.model.is_bios() {
            client = client.with_id(&[&[1], &self.client.mac[..]].concat());
        }
        let acceptable = |offer: &LabDhcpReply| {
            segment::boot_file(offer).is_some()
                && (entry != BootOrderEntry::Http || segment::is_for_http(offer))
        };
        let ack = self.acquire(&client, &behavior, acceptable)?;
        journal.done(Stage::Address);
        let (server, file) = segment::boot_file(&ack).context("an ACK without a boot file")?;
        let octets = match (entry, self.model.is_bios()) {
            (BootOrderEntry::Http, _) => self.load_by_http(ack.address(), &file)?,
            (_, true) => tftp::read(ack.address(), server, &file, &tftp::Settings::IPXE)?,
            (_, false) => tftp::read(ack.address(), server, &file, &tftp::Settings::OVMF)?,
        };
        ensure!(!ipxe::is_script(&octets), "{file} is no loader");
        ensure!(!octets.is_empty(), "{file} is empty");
        journal.done(Stage::Loader);
        Ok(())
    }

    /// Sends HEAD for the size, then GET on the same connection.
    fn load_by_http(&self, from: Ipv4Addr, url: &str) -> Result<Vec<u8>> {
        let url = Url::parse(url)?;
        let mut connection = HttpConnection::open(from, url.server, HTTP_OVMF)?;
        let length = connection.ask("HEAD", &url.path, b"")?.length;
        let loader = connection.ask("GET", &url.path, b"")?;
        ensure!(
            loader.length == length,
            "HEAD says {length} octets and GET {}",
            loader.length
        );
        Ok(loader.body)
    }

    /// Simulates iPXE, in the ROM or loaded: asks for an address and runs the boot file that DHCP names.
    fn loader(&self, journal: &mut Journal) -> Result<End> {
        let mut booting = Booting {
            machine: self,
            journal,
            address: Ipv4Addr::UNSPECIFIED,
            server: Ipv4Addr::UNSPECIFIED,
            file: String::new(),
        };
        booting.configure()?;
        let uri = booting.file.clone();
        let octets = booting.fetch(&uri, None)?;
        if !ipxe::is_script(&octets) {
            booting.journal.done(Stage::Loader);
            return Ok(End::Loader(Image { name: uri, octets }));
        }
        ipxe::run(&mut booting, &octets)
    }

    /// Simulates the DHCP client of an operating system.
    fn address_of_os(&self, journal: &mut Journal) -> Result<Ipv4Addr> {
        let mut client = self.client.clone();
        client
            .options
            .push(DhcpOption::ClassIdentifier(b"udhcp 1.35.0".to_vec()));
        let ack = self.acquire(&client, &OS, |_| true)?;
        ensure!(!ack.boots(), "an operating system is told what to boot");
        journal.done(Stage::Os);
        Ok(ack.address())
    }

    /// Simulates the kernel and its payload: asks for an address and calls back.
    fn os(&self, args: &[String], journal: &mut Journal) -> Result<()> {
        let address = self.address_of_os(journal)?;
        let value = |name| args.iter().find_map(|word| word.strip_prefix(name));
        let first = value("lab.report=").context("no lab.report")?;
        let others = value("lab.urls=").unwrap_or_default().split(',');
        let others = others.map(|url| format!("{url}/report"));
        let others: Vec<String> = others.filter(|url| url != first).collect();
        let urls = [&[first.to_owned()][..], &others].concat();
        for _ in 0..PAYLOAD_ROUNDS {
            for url in &urls {
                let body = format!("{} is up", mac_text(self.client.mac));
                match http::post(address, url, body.as_bytes(), PAYLOAD) {
                    Ok(()) => {
                        journal.done(Stage::Callback);
                        let args = args.to_vec();
                        journal.os = Some(Os { address, args });
                        return Ok(());
                    }
                    Err(error) => journal.fell_back(&error),
                }
            }
            std::thread::sleep(secs(1));
        }
        bail!("no node takes its callback")
    }

    /// Checks that the loaded files equal the uploaded ones.
    fn check(&self, kernel: &Image, initrds: &[Image]) -> Result<()> {
        let [initrd] = initrds else {
            bail!("it boots with {} initrds", initrds.len());
        };
        ensure!(
            kernel.octets == self.content.kernel,
            "its kernel is another"
        );
        ensure!(
            initrd.octets == self.content.initrd,
            "its initrd is another"
        );
        Ok(())
    }

    fn pxe(&self, class: &str, architecture: u16) -> LabDhcpClient {
        let mut client = self.client.clone();
        client.options.extend([
            DhcpOption::ClassIdentifier(class.as_bytes().to_vec()),
            DhcpOption::ClientSystemArchitecture(Architecture::from(architecture)),
            DhcpOption::ClientNetworkInterface(1, 3, 0),
        ]);
        client
    }

    /// Asks for an address, and has the host answer for it from then on.
    fn acquire(
        &self,
        client: &LabDhcpClient,
        behavior: &Behavior,
        acceptable: impl Fn(&LabDhcpReply) -> bool,
    ) -> Result<LabDhcpReply> {
        let ack = self.segment.acquire(client, behavior, acceptable)?;
        // The host of a relay has all addresses of its network from the start.
        if self.segment.is_relayed() {
            return Ok(ack);
        }
        let address = format!("{}/32", ack.address());
        self.host
            .run("ip", &["address", "replace", &address, "dev", "eth0"])?;
        Ok(ack)
    }
}

impl Booting<'_, '_> {
    /// The time left, for steps without a time-out of their own.
    fn left(&self) -> Duration {
        let left = self.machine.end.saturating_duration_since(Instant::now());
        left.max(millis(1))
    }
}

impl Platform for Booting<'_, '_> {
    fn setting(&self, name: &str) -> String {
        let bios = self.machine.model.is_bios();
        match name {
            "netX/mac" | "net0/mac" | "mac" => mac_text(self.machine.client.mac),
            "netX/ip" | "net0/ip" | "ip" => self.address.to_string(),
            "filename" => self.file.clone(),
            "next-server" => self.server.to_string(),
            "platform" => if bios { "pcbios" } else { "efi" }.to_owned(),
            "buildarch" => if bios { "i386" } else { "x86_64" }.to_owned(),
            "version" => "1.0.0+".to_owned(),
            _ => String::new(),
        }
    }

    fn fetch(&mut self, uri: &str, silence: Option<Duration>) -> Result<Vec<u8>> {
        ensure!(Instant::now() < self.machine.end, "nobody waits any more");
        let octets = if uri.starts_with("http://") {
            let timeouts = Timeouts {
                connect: silence.unwrap_or(CONNECT_IPXE).min(CONNECT_IPXE),
                silence: silence.unwrap_or_else(|| self.left()),
            };
            http::get(self.address, uri, timeouts)
        } else {
            let (server, path) = match uri.strip_prefix("tftp://") {
                Some(rest) => {
                    let (server, path) = rest.split_once('/').context("a URI without a path")?;
                    (server.parse().context("a URI without an address")?, path)
                }
                None => (self.server, uri),
            };
            tftp::read(self.address, server, path, &tftp::Settings::IPXE)
        };
        match octets {
            Ok(octets) => {
                let stage = match uri {
                    _ if ipxe::is_script(&octets) => Some(Stage::Script),
                    _ if octets == self.machine.content.initrd => Some(Stage::Initrd),
                    _ => None,
                };
                if let Some(stage) = stage {
                    self.journal.done(stage);
                }
                Ok(octets)
            }
            Err(error) => {
                self.journal.fell_back(&error);
                Err(error)
            }
        }
    }

    fn configure(&mut self) -> Result<()> {
        let machine = self.machine;
        let bios = machine.model.is_bios();
        let (class, architecture) = if bios {
            ("PXEClient:Arch:00000:UNDI:002001", 0)
        } else {
            ("PXEClient:Arch:00007:UNDI:003010", 7)
        };
        let mut client = machine
            .pxe(class, architecture)
            .with_id(&[&[1], &machine.client.mac[..]].concat());
        let wanted = [
            1, 3, 6, 7, 12, 15, 17, 43, 60, 66, 67, 119, 128, 129, 175, 203,
        ];
        client.options.extend([
            DhcpOption::UserClass(b"iPXE".to_vec()),
            DhcpOption::ParameterRequestList(wanted.map(OptionCode::from).to_vec()),
            DhcpOption::Unknown(UnknownOption::new(OptionCode::from(175), FEATURES.to_vec())),
        ]);
        let ack = machine.acquire(&client, &IPXE, |_| true)?;
        self.journal.done(Stage::LoaderAddress);
        self.address = ack.address();
        let (server, file) = segment::boot_file(&ack).context("an ACK without a boot file")?;
        (self.server, self.file) = (server, file);
        Ok(())
    }

    fn sleep(&mut self, time: Duration) {
        std::thread::sleep(time.min(self.left()));
    }
}
