//! The service on real sockets: two network namespaces, a veth pair between them, and Debian's
//! own client. Needs root.
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4, UdpSocket};
use std::path::Path;
use std::process::Command as Process;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use crate::world::{MAC, NODE, OTHER, Read, TestPacket, ip, subnet};
use dhcproto::v4::MessageType;
use muster_node::boot::Recorder;
use muster_node::dhcp::{self, Interfaces};
use muster_node::spans::Spans;
use muster_raft::Cluster;
use muster_site::node::About;
use muster_site::unknown_machines::{BootStage, Sighting};
use muster_storage::command::PutMode;
use muster_storage::model::{Arch, LeaseState, Object};
use muster_storage::{Actor, Command, Mac, Proposal, RequestId, State};
use nix::sched::{CloneFlags, unshare};
use socket2::{Domain, Protocol, Socket, Type};
use tokio_util::sync::CancellationToken;

const SERVER_INTERFACE: &str = "srv";
const CLIENT_INTERFACE: &str = "cli";

fn run(command: &str) {
    let mut words = command.split_whitespace();
    let status = Process::new(words.next().unwrap())
        .args(words)
        .status()
        .unwrap();
    assert!(status.success(), "{command}");
}

fn connect(client_thread: nix::unistd::Pid) {
    run(&format!(
        "ip link add {SERVER_INTERFACE} type veth peer name {CLIENT_INTERFACE}"
    ));
    run(&format!("ip addr add {NODE}/24 dev {SERVER_INTERFACE}"));
    run(&format!("ip link set {SERVER_INTERFACE} up"));
    run(&format!(
        "ip link set {CLIENT_INTERFACE} netns {client_thread}"
    ));
}

async fn propose(cluster: &Cluster, command: Command) {
    let outcome = cluster
        .propose(Proposal::new(
            RequestId(uuid::Uuid::new_v4()),
            Actor("test".to_owned()),
            command,
        ))
        .await
        .unwrap();
    assert!(outcome.result.is_ok(), "{outcome:?}");
}

/// Waits until the state is so.
async fn wait(cluster: &Cluster, what: &str, so: impl Fn(&State) -> bool) {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !cluster.read(&so) {
        assert!(Instant::now() < deadline, "waited in vain for {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Serves in one namespace while `client` runs in another, with a link between them, until the
/// client has ended and the state is as `until` says. What `client` is given makes the link anew.
fn with_service(
    client: impl FnOnce(&dyn Fn()),
    until: impl Fn(&State) -> bool + Send + Sync + 'static,
) {
    with_objects(vec![Object::Subnet(Box::new(subnet()))], client, until);
}

/// The same for a site with these objects. Returns the unknown machines that the node has seen.
fn with_objects(
    objects: Vec<Object>,
    client: impl FnOnce(&dyn Fn()),
    until: impl Fn(&State) -> bool + Send + Sync + 'static,
) -> Vec<Sighting> {
    with_server(objects, client, async move |cluster, _| {
        wait(&cluster, "what the client did", until).await;
    })
}

/// The same, with any work `afterwards`, while the service still runs.
fn with_server(
    objects: Vec<Object>,
    client: impl FnOnce(&dyn Fn()),
    afterwards: impl AsyncFnOnce(Cluster, dhcp::DhcpServer) + Send + 'static,
) -> Vec<Sighting> {
    unshare(CloneFlags::CLONE_NEWNET).expect("root, to make a network namespace");
    run("ip link set lo up");
    let client_thread = nix::unistd::gettid();
    let (ready, is_ready) = mpsc::channel();
    let (rewire, rewired) = mpsc::channel::<()>();
    let (end, ended) = mpsc::channel::<()>();
    let server = thread::spawn(move || {
        unshare(CloneFlags::CLONE_NEWNET).unwrap();
        connect(client_thread);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        runtime.block_on(async move {
            let cluster = solo().await;
            for object in objects {
                let mode = PutMode::Apply;
                propose(&cluster, Command::Put { object, mode }).await;
            }
            let stop = CancellationToken::new();
            let options = dhcp::DhcpServiceOptions {
                virtual_ips: Default::default(),
                interfaces: Interfaces::All,
                dhcp_port: 67,
                proxy_port: 4011,
                boot_port: 8091,
                tftp_port: 69,
                loader_dir: "/usr/lib/ipxe".into(),
                advertise: IpAddr::V4(NODE),
                recorder: Recorder::start(cluster.clone(), Spans::default(), stop.clone()),
            };
            let recorder = options.recorder.clone();
            let server = dhcp::DhcpServer::new(cluster.clone(), options);
            let serving = tokio::spawn(server.clone().serve(stop.clone()));
            // An address is registered after its interface is served.
            let registered = |state: &State| state.members().any(|it| it.identifiers == [NODE]);
            wait(&cluster, "the interface", registered).await;
            ready.send(()).unwrap();
            while ended.try_recv().is_err() {
                if rewired.try_recv().is_ok() {
                    run(&format!("ip link del {SERVER_INTERFACE}"));
                    wait(&cluster, "its end", |state| !registered(state)).await;
                    connect(client_thread);
                    wait(&cluster, "its return", registered).await;
                    ready.send(()).unwrap();
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            afterwards(cluster.clone(), server).await;
            stop.cancel();
            serving.await.unwrap().unwrap();
            recorder.unknown_machines()
        })
    });
    is_ready.recv().unwrap();
    run(&format!("ip link set {CLIENT_INTERFACE} up"));
    client(&|| {
        rewire.send(()).unwrap();
        is_ready.recv().unwrap();
        run(&format!("ip link set {CLIENT_INTERFACE} up"));
    });
    end.send(()).unwrap();
    server.join().unwrap()
}

async fn solo() -> Cluster {
    Cluster::solo().await
}

/// A client's socket that hears broadcasts without having an address.
fn client_socket(address: Ipv4Addr, port: u16) -> UdpSocket {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP)).unwrap();
    socket
        .bind_device(Some(CLIENT_INTERFACE.as_bytes()))
        .unwrap();
    socket.set_broadcast(true).unwrap();
    socket.set_reuse_address(true).unwrap();
    socket
        .bind(&SocketAddrV4::new(address, port).into())
        .unwrap();
    let socket = UdpSocket::from(socket);
    socket
        .set_read_timeout(Some(Duration::from_secs(1)))
        .unwrap();
    socket
}

/// Asks as clients do: again, when there is no answer.
fn ask(socket: &UdpSocket, packet: &TestPacket, to: Ipv4Addr) -> (Read, SocketAddrV4) {
    let mut buffer = [0; 2048];
    for _ in 0..10 {
        socket
            .send_to(&packet.bytes(), SocketAddrV4::new(to, 67))
            .unwrap();
        if let Ok((length, std::net::SocketAddr::V4(from))) = socket.recv_from(&mut buffer) {
            return (Read::bytes(buffer[..length].to_vec()), from);
        }
    }
    panic!("no reply to {packet:?}");
}

fn kind(read: &Read) -> MessageType {
    MessageType::from(read.get(53).unwrap()[0])
}

/// dhclient goes into the background before it writes its process id.
fn when_written(path: &Path) -> String {
    let deadline = Instant::now() + Duration::from_secs(10);
    loop {
        match std::fs::read_to_string(path) {
            Ok(text) if text.ends_with('\n') => return text,
            _ if Instant::now() > deadline => panic!("no {}", path.display()),
            _ => thread::sleep(Duration::from_millis(5)),
        }
    }
}

#[test]
#[ignore = "needs root"]
fn dhclient_gets_and_gives_back_a_lease() {
    let dir = tempfile::tempdir().unwrap();
    let (leases, pid) = (dir.path().join("leases"), dir.path().join("pid"));
    with_service(
        |_| {
            let dhclient = |flags: &[&str]| {
                let output = Process::new("dhclient")
                    .args(["-4", "-cf", "/dev/null", "-sf", "/bin/true"])
                    .arg("-lf")
                    .arg(&leases)
                    .arg("-pf")
                    .arg(&pid)
                    .args(flags)
                    .arg(CLIENT_INTERFACE)
                    .output()
                    .unwrap();
                assert!(
                    output.status.success(),
                    "{}",
                    String::from_utf8_lossy(&output.stderr)
                );
            };
            let start = Instant::now();
            dhclient(&["-1"]);
            println!("leased in {:?}", start.elapsed());
            let file = std::fs::read_to_string(&leases).unwrap();
            assert!(
                file.contains("option dhcp-server-identifier 10.77.0.1;"),
                "{file}"
            );
            assert!(
                file.contains("option domain-name \"lab.example\";"),
                "{file}"
            );
            // It knows its lease: INIT-REBOOT.
            let process = when_written(&pid);
            let process = nix::unistd::Pid::from_raw(process.trim().parse().unwrap());
            nix::sys::signal::kill(process, nix::sys::signal::Signal::SIGTERM).unwrap();
            dhclient(&["-1"]);
            // The address is not configured by `/bin/true`, and RELEASE goes by unicast.
            let address = file
                .lines()
                .find_map(|line| line.trim().strip_prefix("fixed-address "))
                .unwrap()
                .trim_end_matches(';');
            run(&format!("ip addr add {address}/24 dev {CLIENT_INTERFACE}"));
            dhclient(&["-r"]);
        },
        |state| {
            let leases = state.leases_after(None);
            let states: Vec<LeaseState> = leases.map(|record| record.object.state).collect();
            states == [LeaseState::Released]
        },
    );
}

#[test]
#[ignore = "needs root"]
fn a_refusal_names_its_subnet_and_is_resolved_when_the_pool_is_enlarged() {
    fn with_pool(pool: &str) -> Object {
        let mut subnet = subnet();
        subnet.pools = vec![pool.parse().unwrap()];
        Object::Subnet(Box::new(subnet))
    }

    async fn refusal(server: &dhcp::DhcpServer) -> serde_json::Value {
        let deadline = Instant::now() + Duration::from_secs(30);
        loop {
            let mut refusals = server.explain(About::Mac(Mac(MAC)), &[]).await.refusals;
            if let Some(refusal) = refusals.pop() {
                return refusal.0;
            }
            assert!(Instant::now() < deadline, "waited in vain for a refusal");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    with_server(
        vec![with_pool("10.77.0.100-10.77.0.100")],
        |_| {
            let socket = client_socket(Ipv4Addr::UNSPECIFIED, 68);
            let everyone = Ipv4Addr::BROADCAST;
            let (offer, _) = ask(
                &socket,
                &TestPacket::discover(OTHER).broadcast_flag(),
                everyone,
            );
            let select = TestPacket::select(OTHER, offer.address(16)).broadcast_flag();
            assert_eq!(kind(&ask(&socket, &select, everyone).0), MessageType::Ack);
            let discover = TestPacket::discover(MAC).bytes();
            socket
                .send_to(&discover, SocketAddrV4::new(everyone, 67))
                .unwrap();
        },
        async |cluster, server| {
            let full = refusal(&server).await;
            assert_eq!(full["reason"], "no_address", "{full}");
            assert_eq!(full["subnets"][0], "lab", "{full}");
            assert!(full["resolved"].is_null(), "{full}");
            let (object, mode) = (with_pool("10.77.0.100-10.77.0.101"), PutMode::Apply);
            propose(&cluster, Command::Put { object, mode }).await;
            assert_eq!(refusal(&server).await["resolved"], true);
        },
    );
}

#[test]
#[ignore = "needs root"]
fn broadcast_relay_and_renewal_reach_their_clients() {
    with_service(
        |_| {
            let socket = client_socket(Ipv4Addr::UNSPECIFIED, 68);
            let everyone = Ipv4Addr::BROADCAST;
            let discover = TestPacket::discover(MAC).broadcast_flag().pxe(7);
            let (offer, from) = ask(&socket, &discover, everyone);
            assert_eq!(kind(&offer), MessageType::Offer);
            assert_eq!(from, SocketAddrV4::new(NODE, 67));
            assert_eq!(offer.file(), "snponly.efi");
            assert_eq!(offer.address(20), NODE);
            let address = offer.address(16);
            let select = TestPacket::select(MAC, address).broadcast_flag();
            let (ack, _) = ask(&socket, &select, everyone);
            assert_eq!((kind(&ack), ack.address(16)), (MessageType::Ack, address));
            let astray = TestPacket::reboot(MAC, ip("192.0.2.7"));
            let (nak, _) = ask(&socket, &astray, everyone);
            assert_eq!(kind(&nak), MessageType::Nak);

            run(&format!("ip addr add {address}/24 dev {CLIENT_INTERFACE}"));
            let socket = client_socket(address, 68);
            let (ack, from) = ask(&socket, &TestPacket::renew(MAC, address), NODE);
            assert_eq!((kind(&ack), from.ip()), (MessageType::Ack, &NODE));

            let relay = ip("10.77.0.254");
            run(&format!("ip addr add {relay}/24 dev {CLIENT_INTERFACE}"));
            let socket = client_socket(relay, 67);
            let relayed = TestPacket::discover(OTHER)
                .giaddr(relay)
                .option(82, b"\x01\x02ab");
            let (offer, _) = ask(&socket, &relayed, NODE);
            assert_eq!(kind(&offer), MessageType::Offer);
            assert_eq!(offer.options.last().unwrap(), &(82, b"\x01\x02ab".to_vec()));

            // Garbage is dropped, and the next packet is answered.
            socket
                .send_to(&[1; 300], SocketAddrV4::new(NODE, 67))
                .unwrap();
            socket.send_to(&[], SocketAddrV4::new(NODE, 67)).unwrap();
            let (offer, _) = ask(&socket, &relayed, NODE);
            assert_eq!(kind(&offer), MessageType::Offer);
        },
        |_| true,
    );
}

#[test]
#[ignore = "needs root"]
fn an_interface_that_comes_back_is_served_again() {
    with_service(
        |rewire| {
            let discover = TestPacket::discover(MAC).broadcast_flag();
            let socket = client_socket(Ipv4Addr::UNSPECIFIED, 68);
            let (first, _) = ask(&socket, &discover, Ipv4Addr::BROADCAST);
            rewire();
            let socket = client_socket(Ipv4Addr::UNSPECIFIED, 68);
            let (again, _) = ask(&socket, &discover, Ipv4Addr::BROADCAST);
            assert_eq!(first.address(16), again.address(16));
        },
        |_| true,
    );
}

#[test]
#[ignore = "needs root"]
fn the_architecture_of_a_machine_is_stored_even_without_a_lease() {
    let objects = serde_json::json!([
        {"subnet": {"name": "lab", "cidr": "10.77.0.0/24", "mode": "proxy"}},
        {"machine": {"name": "m1", "macs": ["52:54:00:00:00:50"]}},
    ]);
    with_objects(
        serde_json::from_value(objects).unwrap(),
        |_| {
            let socket = client_socket(Ipv4Addr::UNSPECIFIED, 68);
            ask(
                &socket,
                &TestPacket::discover(MAC).broadcast_flag().pxe(11),
                Ipv4Addr::BROADCAST,
            );
        },
        |state| state.arch_of(state.machine("m1")) == Some(Arch::Arm64),
    );
}

#[test]
#[ignore = "needs root"]
fn only_boot_firmware_counts_as_an_unknown_machine() {
    for mode in ["full", "proxy"] {
        let mut lab = subnet();
        lab.mode = serde_json::from_value(mode.into()).unwrap();
        lab.pools.retain(|_| mode == "full");
        let seen = with_objects(
            vec![Object::Subnet(Box::new(lab))],
            |_| {
                let socket = client_socket(Ipv4Addr::UNSPECIFIED, 68);
                ask(
                    &socket,
                    &TestPacket::discover(MAC).broadcast_flag().pxe(0),
                    Ipv4Addr::BROADCAST,
                );
                if mode == "full" {
                    ask(
                        &socket,
                        &TestPacket::discover(OTHER).broadcast_flag(),
                        Ipv4Addr::BROADCAST,
                    );
                }
            },
            |_| true,
        );
        let seen = seen.iter().map(|Sighting { request, .. }| {
            (request.mac.0, request.stage, request.address.is_some())
        });
        assert_eq!(
            Vec::from_iter(seen),
            [(MAC, BootStage::Dhcp, mode == "full")],
            "{mode}"
        );
    }
}
