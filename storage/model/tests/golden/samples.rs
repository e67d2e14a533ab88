//! A sample of each command of schema 1.

use std::collections::BTreeMap;

use muster_model::command::{Bind, DhcpClient, Founding, PutMode, Refounding, Traits};
use muster_model::{
    Alert, AlertKind, Artifact, ArtifactSettings, Attempt, Bootenv, Class, Command, Condition,
    InstallPhase, InstallStatus, InstallVerdict, JoinToken, Loader, Loaders, LocalBoot, Mac,
    Machine, Member, NodeId, Object, ObjectKind, Octets, Param, Platform, Profile, RenderedFile,
    Reservation, Revision, Sealed, SealedKey, Seen, Settings, Sha256, Subnet, Template, TextOctets,
    TimelineStep, Timestamp, Token,
};
use serde_json::json;
use uuid::Uuid;

const MAC: Mac = Mac([0x52, 0x54, 0, 0, 0, 0x50]);

pub const MACHINE: Uuid = Uuid::from_u128(0x11);

/// Revision of the second order to install the machine: its place among the samples.
fn order() -> Revision {
    Revision::new(29, 0)
}

fn order_install(attempts: Option<u32>) -> (&'static str, Command) {
    let command = Command::OrderInstall {
        machine: MACHINE,
        bootenv: "lab".into(),
        attempts,
    };
    ("order_install", command)
}

/// One of each.
fn steps() -> Vec<TimelineStep> {
    let address = [10, 77, 0, 50].into();
    let path = || "lab/vmlinuz".to_owned();
    vec![
        TimelineStep::Offered { address },
        TimelineStep::Bound { address },
        TimelineStep::Loader {
            name: "snponly.efi".into(),
        },
        TimelineStep::Script {
            boots: "hold".into(),
            revision: Revision(7),
            attempt: None,
            why: String::new(),
        },
        TimelineStep::Kernel { path: path() },
        TimelineStep::Initrd { path: path() },
        TimelineStep::File { path: path() },
        TimelineStep::Reported,
        TimelineStep::Install {
            phase: InstallPhase::Cancelled,
            why: "admin cancelled it".into(),
            lapse: None,
        },
        TimelineStep::Stalled,
        TimelineStep::Script {
            boots: "lab".into(),
            revision: Revision(7),
            attempt: Some(1),
            why: String::new(),
        },
    ]
}

fn member(name: &str, last: u8) -> Member {
    Member {
        id: NodeId(1),
        name: name.into(),
        address: [10, 77, 0, last].into(),
        peer_port: 8093,
        api_port: 8092,
        boot_port: 8091,
        version: "0.1.0".into(),
        min_schema: 1,
        max_schema: 1,
        key_hash: Sha256([last; 32]),
        identifiers: vec![[10, 77, 0, last].into()],
        macs: Vec::new(),
        addresses6: Vec::new(),
        witness: false,
        room: None,
    }
}

pub fn client() -> DhcpClient {
    DhcpClient {
        mac: Some(MAC),
        client_id: Some(Octets(vec![1, 0x52, 0x54, 0, 0, 0, 0x50])),
        boots: true,
        link: vec![[10, 77, 0, 11].into()],
        requested: None,
        lease_secs: Some(600),
        hostname: Some("m1".into()),
        relay: Some(Octets(vec![1, 2, 0xaa, 0xbb])),
        traits: Traits {
            vendor_class: Some("PXEClient:Arch:00007:UNDI:003000".into()),
            user_classes: vec!["iPXE".into()],
            enterprises: vec![343],
            architectures: vec![7],
            uuid: Some(Uuid::from_u128(0x97)),
            giaddr: Some([10, 77, 0, 254].into()),
            ipxe_features: Vec::new(),
        },
    }
}

fn sealed_key(id: u32) -> SealedKey {
    SealedKey {
        id,
        key: Octets(vec![8, 9]),
    }
}

fn sealed() -> Sealed {
    Sealed {
        key: 1,
        octets: Octets(vec![1, 2, 3]),
    }
}

fn put(object: Object) -> Command {
    Command::Put {
        object,
        mode: PutMode::Apply,
    }
}

/// The secret of the profile, sealed by the next key.
fn reseal() -> Command {
    let sealed = Sealed { key: 2, ..sealed() };
    Command::Put {
        object: profile(sealed),
        mode: PutMode::Reseal,
    }
}

fn profile(password: Sealed) -> Object {
    Object::Profile(Profile {
        name: "default".into(),
        params: BTreeMap::from([("color".into(), json!("red"))]),
        loaders: loaders(&[(Platform::Bios, "pxelinux.0")]),
        local_boot: Some(LocalBoot::Refuse),
        sealed: BTreeMap::from([("password".into(), password)]),
        ..Profile::default()
    })
}

fn loaders(of: &[(Platform, &str)]) -> Loaders {
    let loader = |text: &str| Loader::try_from(text.to_owned()).expect("a literal");
    let of: BTreeMap<Platform, Loader> = of.iter().map(|(it, text)| (*it, loader(text))).collect();
    Loaders::try_from(of).expect("a literal")
}

fn objects() -> Vec<Object> {
    vec![
        Object::Settings(Box::default()),
        Object::Param(Param {
            name: "color".into(),
            schema: Some(json!({"type": "string"})),
            default: Some(json!("green")),
            default_sealed: None,
            secure: false,
            ..Param::default()
        }),
        Object::Param(Param {
            name: "password".into(),
            schema: None,
            default: None,
            default_sealed: Some(sealed()),
            secure: true,
            ..Param::default()
        }),
        profile(sealed()),
        Object::Template(Template {
            name: "hello.cfg".into(),
            contents: "hello {{ machine.name }}\n".into(),
            ..Template::default()
        }),
        Object::Artifact(Artifact {
            path: "lab/vmlinuz".into(),
            sha256: Sha256([7; 32]),
            size: 12_345,
            ..Artifact::default()
        }),
        Object::Bootenv(Bootenv {
            name: "lab".into(),
            kernel: Some("lab/vmlinuz".into()),
            initrds: vec![],
            kernel_args: "console=ttyS0".into(),
            files: vec![RenderedFile {
                path: "hello.cfg".into(),
                template: "hello.cfg".into(),
                https_only: false,
            }],
            installs: true,
            ..Bootenv::default()
        }),
        Object::Machine(Machine {
            uuid: MACHINE,
            name: "m1".into(),
            macs: vec![MAC],
            bootenv: "lab".into(),
            profiles: vec!["default".into()],
            params: [("rack".into(), json!({"row": 3, "unit": [1, 2]}))].into(),
            sealed: BTreeMap::new(),
            options: BTreeMap::from([("12".into(), "m1.lab".into())]),
            loaders: loaders(&[(Platform::UefiX64, "boot/grubx64.efi")]),
            local_boot: Some(LocalBoot::Sanboot),
            labels: BTreeMap::new(),
            ..Machine::default()
        }),
        Object::Subnet(Box::new(Subnet {
            name: "lab".into(),
            cidr: "10.77.0.0/24".parse().expect("a literal"),
            pools: vec!["10.77.0.100-10.77.0.199".parse().expect("a literal")],
            routers: vec![[10, 77, 0, 1].into()],
            dns_servers: vec![],
            domain_name: Some("lab.example".into()),
            lease_secs: Some(3600),
            options: BTreeMap::from([("42".into(), "10.77.0.1".into())]),
            next_server: None,
            mode: Default::default(),
            matching: Default::default(),
            shared_network: Some("hall".into()),
            rapid_commit: false,
            foreign_servers: vec![[10, 77, 0, 9].into()],
            conflict_detection: Default::default(),
            classes: vec![Class {
                name: "uefi".into(),
                condition: Condition {
                    vendor_classes: vec!["PXEClient*".into()],
                    architectures: vec![7, 9],
                    circuit_ids: vec![TextOctets(b"Gi1/0/1".to_vec()), TextOctets(vec![0, 1])],
                    known: Some(true),
                    ..Condition::default()
                },
                pools: vec!["10.77.0.200-10.77.0.209".parse().expect("a literal")],
                lease_secs: Some(600),
                options: BTreeMap::from([("67".into(), "snponly.efi".into())]),
                next_server: Some([10, 77, 0, 9].into()),
                boot_file: None,
                ignore: false,
            }],
            loaders: loaders(&[
                (Platform::HttpX64, "http://10.77.0.9/grubx64.efi"),
                (Platform::IpxeBios, "undionly.kpxe"),
            ]),
            router_advertisement: true,
            ..Subnet::default()
        })),
        Object::Reservation(Reservation {
            address: [10, 77, 0, 50].into(),
            mac: Some(MAC),
            client_id: None,
            machine: None,
            uuid: None,
            circuit_id: None,
            remote_id: None,
            ..Reservation::default()
        }),
        Object::Reservation(Reservation {
            address: [10, 77, 0, 51].into(),
            mac: None,
            client_id: None,
            machine: None,
            uuid: None,
            circuit_id: Some(TextOctets(b"Gi1/0/1".to_vec())),
            remote_id: Some(TextOctets(vec![0, 0xff])),
            ..Reservation::default()
        }),
    ]
}

/// Name and command of each sample, in an order in which each is accepted.
pub fn samples() -> Vec<(&'static str, Command)> {
    let address = [10, 77, 0, 50].into();
    vec![
        (
            "found",
            Command::Found(Box::new(Founding {
                cluster_id: Uuid::from_u128(0xc1),
                ca_pem: "CA".into(),
                ca_key_sealed: Octets(vec![1, 2, 3]),
                keyring: vec![sealed_key(1)],
                admin_password_hash: "$argon2id$sample".into(),
                member: member("n1", 11),
            })),
        ),
        (
            "expect",
            Command::Expect {
                kind: ObjectKind::Machine,
                key: "none".into(),
                revision: Revision(0),
            },
        ),
        (
            "many",
            Command::Many(objects().into_iter().map(put).collect()),
        ),
        (
            "put",
            put(Object::Template(Template {
                name: "other".into(),
                contents: String::new(),
                ..Template::default()
            })),
        ),
        (
            "delete",
            Command::Delete {
                kind: ObjectKind::Template,
                key: "other".into(),
            },
        ),
        (
            "bind",
            Command::Bind(Box::new(Bind {
                client: client(),
                address,
                node: NodeId(1),
                sent: None,
            })),
        ),
        (
            "release",
            Command::Release {
                client: Box::new(client()),
                address,
                sent: None,
            },
        ),
        (
            "reclaim",
            Command::Reclaim {
                applied_by_all: Revision(u64::MAX),
                only: None,
            },
        ),
        (
            "bind",
            Command::Bind(Box::new(Bind {
                client: client(),
                address,
                node: NodeId(1),
                sent: None,
            })),
        ),
        (
            "decline",
            Command::Decline {
                client: Box::new(client()),
                address,
            },
        ),
        (
            "quarantine",
            Command::Quarantine {
                client: Box::new(client()),
                address: [10, 77, 0, 101].into(),
                node: NodeId(1),
            },
        ),
        ("end_lease", Command::EndLease { address }),
        (
            "correct_time",
            Command::CorrectTime {
                to: Timestamp(1_900_000_000_000),
            },
        ),
        (
            "add_join_token",
            Command::AddJoinToken(JoinToken {
                hash: Sha256([9; 32]),
                expires_at: Timestamp(2_000_000_000_000),
                made_by: None,
            }),
        ),
        (
            "add_member",
            Command::AddMember {
                member: Box::new(member("n2", 12)),
                token: Some(Sha256([9; 32])),
            },
        ),
        (
            "update_member",
            Command::UpdateMember(Box::new(member("n1", 13))),
        ),
        ("remove_member", Command::RemoveMember { node: NodeId(1) }),
        ("revoke_join_tokens", Command::RevokeJoinTokens),
        (
            "add_token",
            Command::AddToken(Token {
                hash: Sha256([8; 32]),
                user: "admin".into(),
                expires_at: Timestamp(2_000_000_000_000),
                ..Token::default()
            }),
        ),
        (
            "revoke_tokens",
            Command::RevokeTokens {
                user: "admin".into(),
            },
        ),
        (
            "alert",
            Command::Alert(Box::new(Alert {
                node: NodeId(1),
                trouble: AlertKind::ForeignServer {
                    subnet: "lab".into(),
                    server: [10, 77, 0, 8].into(),
                    client: Some(MAC),
                },
            })),
        ),
        (
            "alert",
            Command::Alert(Box::new(Alert {
                node: NodeId(1),
                trouble: AlertKind::AddressInUse {
                    subnet: "lab".into(),
                    address: [10, 77, 0, 9].into(),
                    by: Some(MAC),
                },
            })),
        ),
        (
            "alert",
            Command::Alert(Box::new(Alert {
                node: NodeId(1),
                trouble: AlertKind::Minority {
                    since: Timestamp(1_900_000_000_000),
                    until: Timestamp(1_900_000_060_000),
                },
            })),
        ),
        (
            "report",
            Command::Report {
                machine: MACHINE,
                body: "up".into(),
                verdict: None,
                node: None,
            },
        ),
        (
            "lock_machine",
            Command::LockMachine {
                machine: MACHINE,
                reason: "holds the database".into(),
            },
        ),
        (
            "unlock_machine",
            Command::UnlockMachine { machine: MACHINE },
        ),
        order_install(Some(2)),
        (
            "cancel_install",
            Command::CancelInstall { machine: MACHINE },
        ),
        order_install(None),
        (
            "open_attempt",
            Command::OpenAttempt {
                machine: MACHINE,
                read: Attempt {
                    order: order(),
                    number: 0,
                },
                started: false,
                node: NodeId(1),
            },
        ),
        (
            "saw",
            Command::Saw {
                node: NodeId(1),
                seen: steps()
                    .into_iter()
                    .map(|step| Seen {
                        machine: MACHINE,
                        at: Timestamp(1_900_000_000_500),
                        step,
                    })
                    .collect(),
            },
        ),
        (
            "boot_stalled",
            Command::BootStalled {
                machine: MACHINE,
                node: NodeId(1),
            },
        ),
        (
            "report",
            Command::Report {
                machine: MACHINE,
                body: "installed".into(),
                verdict: Some(InstallVerdict {
                    attempt: Attempt {
                        order: order(),
                        number: 1,
                    },
                    status: InstallStatus::Done,
                }),
                node: Some(NodeId(1)),
            },
        ),
        (
            "lock_machine",
            Command::LockMachine {
                machine: MACHINE,
                reason: String::new(),
            },
        ),
        (
            "alert",
            Command::Alert(Box::new(Alert {
                node: NodeId(1),
                trouble: AlertKind::ArtifactDamaged {
                    sha256: Sha256([7; 32]),
                    problem: "it cannot be read".into(),
                },
            })),
        ),
        (
            "put",
            put(Object::Settings(Box::new(Settings {
                artifacts: ArtifactSettings {
                    quota_bytes: Some(1 << 40),
                    grace_secs: 60,
                    ..ArtifactSettings::default()
                },
                ..Settings::default()
            }))),
        ),
        ("expire", Command::Expire),
        ("add_key", Command::AddKey(sealed_key(2))),
        ("put", reseal()),
        ("drop_keys", Command::DropKeys { below: 1 }),
        ("raise_schema", Command::RaiseSchema { to: 1 }),
        (
            "refound",
            Command::Refound(Box::new(Refounding {
                next_ca_key_sealed: None,
                cluster_id: Uuid::from_u128(0xc2),
                ca_key_sealed: Octets(vec![4, 5, 6]),
                keyring: vec![sealed_key(1)],
                member: member("n3", 14),
            })),
        ),
    ]
}
