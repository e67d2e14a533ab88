//! Management controllers for the machines of a lab: simulated ones by the thousand, and two emulators of others.

pub mod emulators;
mod hardware;
mod maintenance;
mod redfish;

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use muster_model::Sha256;
use parking_lot::{Mutex, MutexGuard};
use rustls::ServerConfig;
use socket2::SockRef;
use tokio::runtime::Runtime;
use tokio_rustls::TlsAcceptor;

use crate::lab::{Lab, LabHost};
pub use hardware::Hardware;
pub use maintenance::Maintenance;

/// The login of all BMCs.
pub const USER: &str = "root";
/// See [`USER`].
pub const PASSWORD: &str = "seven-green-herons";
/// The host of all simulated BMCs. Each has a port of its own, from the first one on.
pub const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 7);
const FIRST_PORT: u16 = 20_000;
/// The network behind this host, if each BMC has an address of its own instead, and the first of these.
const NETWORK: &str = "10.81.0.0/16";
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 81, 0, 1);
/// How many connections may wait at a listener. A leader polls up to 1,024 BMCs at once.
const BACKLOG: i32 = 2048;

/// What tells one BMC from another.
#[derive(Clone, Copy, Debug)]
enum Wiring {
    /// They count up from that of the first.
    Ports(SocketAddr),
    Addresses,
}

impl Wiring {
    /// Where a BMC is reached.
    fn socket(self, number: usize) -> SocketAddr {
        match self {
            Self::Ports(first) => (first.ip(), first.port() + number as u16).into(),
            Self::Addresses => {
                let address = Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + number as u32);
                (address, FIRST_PORT).into()
            }
        }
    }

    /// Which BMC is reached there.
    fn number(self, socket: SocketAddr) -> Option<usize> {
        let SocketAddr::V4(socket) = socket else {
            return None;
        };
        match self {
            Self::Ports(first) => socket.port().checked_sub(first.port()).map(usize::from),
            Self::Addresses => {
                let number = socket.ip().to_bits().checked_sub(FIRST_ADDRESS.to_bits())?;
                usize::try_from(number).ok()
            }
        }
    }

    /// Listens for so many BMCs.
    fn listen(self, count: usize) -> Result<Vec<TcpListener>> {
        let sockets = match self {
            Self::Ports(_) => Vec::from_iter((0..count).map(|number| self.socket(number))),
            Self::Addresses => vec![SocketAddr::from((Ipv4Addr::UNSPECIFIED, FIRST_PORT))],
        };
        let listen = |socket: SocketAddr| {
            let listener = TcpListener::bind(socket).context("listening as a controller")?;
            SockRef::from(&listener).listen(BACKLOG)?;
            listener.set_nonblocking(true)?;
            anyhow::Ok(listener)
        };
        sockets.into_iter().map(listen).collect()
    }
}

/// Whose quirks a simulated BMC has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Make {
    /// It does what the standard says.
    #[default]
    Plain,
    /// It is busy for the first `On` after an off, takes no boot mode, and has its service tag in `SKU`.
    Dell,
    /// It takes no boot mode, and only the strong form of its weak ETag.
    Hpe,
    /// It needs the boot mode, and knows its system only with a slash at the end.
    Supermicro,
    /// It takes the next boot only at a settings object that it does not name, and only with `If-Match: *`.
    Ami,
    /// Its first system is a board of accelerators, which does not boot.
    Hgx,
}

/// How well a simulated BMC works.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Health {
    /// It answers at once.
    #[default]
    Well,
    /// It takes this long for each request.
    Slow(Duration),
    /// It takes connections, and says nothing.
    Dead,
    /// It accepts orders, and does nothing.
    Lying,
    /// It answers orders with an error, and does them.
    Grumbling,
}

/// One simulated BMC with its machine.
#[derive(Debug, Default)]
pub struct LabBmc {
    /// Its quirks.
    pub make: Make,
    /// How well it works.
    pub health: Health,
    /// The serial of its machine.
    pub serial: String,
    /// The UUID of its machine.
    pub uuid: Option<&'static str>,
    /// Its own MAC and HTTPS port. Without them, it lists no manager.
    pub manager: Option<(&'static str, u16)>,
    /// The MAC of its machine.
    pub mac: String,
    /// Whether the machine is on.
    pub is_on: bool,
    /// What it has done, in order: `off`, `on`, `reset`, and `pxe` for the next boot.
    pub done: Vec<&'static str>,
    /// How many requests had a password.
    pub logins: usize,
    /// It never answers the next request that does this, or the next `read`. Then this is None again.
    pub hangs_at: Option<&'static str>,
    boots_from_network: bool,
    was_busy: bool,
    /// Its BIOS and its firmware.
    pub maintenance: Maintenance,
    /// What it reports of its hardware.
    pub hardware: Hardware,
}

/// Simulated Redfish BMCs. They answer until this is dropped.
#[derive(Debug)]
pub struct LabBmcs {
    /// The SHA-256 of their certificate.
    pub certificate: String,
    all: Arc<[Mutex<LabBmc>]>,
    wiring: Wiring,
    _runtime: Runtime,
    host: LabHost,
}

impl LabBmcs {
    /// Plugs in this many. Their machines are off.
    pub fn start(lab: &Lab, count: usize) -> Result<Self> {
        let host = lab.host("controllers", Some(ADDRESS))?;
        Self::start_on(host, (ADDRESS, FIRST_PORT).into(), count)
    }

    /// The same on a given host, at the ports from `first` on.
    pub fn start_on(host: LabHost, first: SocketAddr, count: usize) -> Result<Self> {
        Self::start_by(host, count, Wiring::Ports(first))
    }

    /// The same behind a router, to which `clients` get a route. All together need only one open file.
    pub fn start_routed(lab: &Lab, count: usize, clients: &[&LabHost]) -> Result<Self> {
        let host = lab.host("controllers", Some(ADDRESS))?;
        let bmcs = Self::start_by(host, count, Wiring::Addresses)?;
        bmcs.host.play_network(NETWORK, clients)?;
        Ok(bmcs)
    }

    fn start_by(host: LabHost, count: usize, wiring: Wiring) -> Result<Self> {
        let made = rcgen::generate_simple_self_signed(["controller".to_owned()])?;
        let key = made.signing_key.serialize_der().try_into();
        #[allow(deprecated)] // The provider of the whole program is the nodes' own.
        let tls = ServerConfig::builder().with_no_client_auth();
        let tls = tls.with_single_cert(
            vec![made.cert.der().clone()],
            key.map_err(anyhow::Error::msg)?,
        )?;
        let acceptor = TlsAcceptor::from(Arc::new(tls));
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?;
        let files = nix::sys::resource::Resource::RLIMIT_NOFILE;
        let (_, most) = nix::sys::resource::getrlimit(files)?;
        nix::sys::resource::setrlimit(files, most, most)?;
        let bmc = |number: usize| {
            Mutex::new(LabBmc {
                serial: format!("SN{number:05}X"),
                mac: format!("3c:ec:ef:00:{:02x}:{:02x}", number >> 8, number & 0xff),
                ..LabBmc::default()
            })
        };
        let all: Arc<[Mutex<LabBmc>]> = (0..count).map(bmc).collect();
        for listener in host.inside(|| wiring.listen(count))? {
            runtime.spawn(serve(listener, acceptor.clone(), Arc::clone(&all), wiring));
        }
        let certificate = Sha256::of(made.cert.der()).to_string();
        Ok(Self {
            certificate,
            all,
            wiring,
            _runtime: runtime,
            host,
        })
    }

    /// One BMC, to look at or to change.
    pub fn get(&self, number: usize) -> MutexGuard<'_, LabBmc> {
        self.all[number].lock()
    }

    /// The URL of one BMC.
    pub fn url(&self, number: usize) -> String {
        format!("https://{}", self.wiring.socket(number))
    }

    /// Documents for `apply`: the machines `p0`, `p1` … with these BMCs, all with the label `rack=power`.
    pub fn machines(&self) -> String {
        let machine = |number| {
            let (mac, url, certificate) = (
                self.get(number).mac.clone(),
                self.url(number),
                &self.certificate,
            );
            format!(
                "kind: machine\nname: p{number}\nmacs: ['{mac}']\nlabels: {{rack: power}}\n\
                 bmc: {{address: '{url}', user: {USER}, password: {PASSWORD}, certificate: '{certificate}'}}\n"
            )
        };
        Vec::from_iter((0..self.all.len()).map(machine)).join("---\n")
    }
}

async fn serve(
    listener: TcpListener,
    acceptor: TlsAcceptor,
    all: Arc<[Mutex<LabBmc>]>,
    wiring: Wiring,
) -> Result<()> {
    let listener = tokio::net::TcpListener::from_std(listener)?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        let (acceptor, all) = (acceptor.clone(), Arc::clone(&all));
        tokio::spawn(async move {
            let number = wiring.number(stream.local_addr()?);
            let bmc = all.get(number.context("no controller")?);
            let bmc = bmc.context("no such controller")?;
            if bmc.lock().health == Health::Dead {
                tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
                return anyhow::Ok(());
            }
            stream.set_nodelay(true)?;
            let stream = TokioIo::new(acceptor.accept(stream).await?);
            let service = hyper::service::service_fn(|request| answer(bmc, request));
            Ok(hyper::server::conn::http1::Builder::new()
                .serve_connection(stream, service)
                .await?)
        });
    }
}

async fn answer(bmc: &Mutex<LabBmc>, request: Request<Incoming>) -> Result<Response<Full<Bytes>>> {
    let (head, body) = request.into_parts();
    let body = serde_json::from_slice(&body.collect().await?.to_bytes()).unwrap_or_default();
    let (status, body, hangs, health) = {
        let mut bmc = bmc.lock();
        let before = bmc.done.len();
        let (status, body) = bmc.answer(&head, &body);
        let did = bmc.done.get(before).copied().unwrap_or("read");
        let hangs = bmc.hangs_at.take_if(|it| *it == did).is_some();
        (status, body, hangs, bmc.health)
    };
    match health {
        _ if hangs => std::future::pending().await,
        Health::Slow(delay) => tokio::time::sleep(delay).await,
        _ => {}
    }
    let response = Response::builder()
        .status(status)
        .header("content-type", "application/json");
    let body = if status == 204 {
        String::new()
    } else {
        body.to_string()
    };
    Ok(response
        .header("etag", redfish::WEAK_ETAG)
        .body(body.into())?)
}
