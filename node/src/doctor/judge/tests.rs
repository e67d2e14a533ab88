mod health;
mod ipv6;
mod needless;

use std::net::Ipv4Addr;

use super::super::facts::{
    Alert, Clock, ClusterFacts, DiskFacts, ExaminedNode, HostFacts, Incomplete, Kept, MemberFacts,
    Port, Process, Subnet, Unavailable, Unheard,
};
use super::cluster::MANY;
use super::*;
use crate::dhcp::foreign::Intruder;
use crate::dhcp::links::{DhcpLink, Links};
use crate::dhcp::relays::Seen;

fn member(name: &str) -> MemberFacts {
    MemberFacts {
        name: name.to_owned(),
        live: true,
        voter: true,
        version: "0.1.0".to_owned(),
        ..MemberFacts::default()
    }
}

fn node(name: &str) -> ExaminedNode {
    ExaminedNode {
        name: name.to_owned(),
        clock: Some(Clock {
            wall: 1_000_000,
            cluster: 1_000_100,
        }),
        certificate_days: Some(397),
        backups: Some(crate::backups::BackupFacts::default()),
        links: Links {
            serves: true,
            interfaces: vec![DhcpLink {
                name: "eth0".to_owned(),
                addresses: vec![Ipv4Addr::new(10, 77, 0, 1)],
            }],
            ..Links::default()
        },
        host: HostFacts {
            disk: Some(DiskFacts {
                size: 100 << 30,
                free: 50 << 30,
            }),
            open_files: Some(1 << 20),
            running: true,
            ..HostFacts::default()
        },
        ..ExaminedNode::default()
    }
}

/// Three nodes and nothing wrong.
fn site() -> SiteFacts {
    let names = ["a", "b", "c"];
    SiteFacts {
        cluster: Some(ClusterFacts {
            quorum: true,
            leader: Some("a".to_owned()),
            members: names.map(member).to_vec(),
            subnets: vec![Subnet {
                name: "lab".to_owned(),
                pool: 100,
                taken: 10,
                servers: vec!["a".to_owned()],
                ..Subnet::default()
            }],
            virtual_ips: vec![muster_types::cluster::VirtualIp {
                holders: vec!["a".to_owned()],
                ..Default::default()
            }],
            ..ClusterFacts::default()
        }),
        nodes: names.map(node).to_vec(),
        ..SiteFacts::default()
    }
}

#[test]
fn a_site_in_order_has_nothing_to_tell() {
    assert_eq!(judge(&site()), []);
    // A node of another version that tells less is not accused of anything.
    assert_eq!(
        judge(&SiteFacts {
            nodes: vec![ExaminedNode {
                host: HostFacts {
                    running: true,
                    ..HostFacts::default()
                },
                ..ExaminedNode::default()
            }],
            ..SiteFacts::default()
        }),
        []
    );
}

/// What is changed, and what is found then: severity, check, node, and a word of the finding.
type DoctorCase = (
    fn(&mut ClusterFacts, &mut ExaminedNode),
    &'static [(Severity, &'static str, Option<&'static str>, &'static str)],
);

#[test]
fn each_fact_leads_to_its_finding() {
    use Severity::{Error, Note, Warning};
    let cases: &[DoctorCase] = &[
        (
            |cluster, _| cluster.quorum = false,
            &[(Error, "quorum", None, "no quorum")],
        ),
        (
            |cluster, _| cluster.members[2].live = false,
            &[
                (Error, "peer", Some("c"), "do not hear"),
                (Error, "redundancy", None, "2 of 3"),
            ],
        ),
        (
            |cluster, _| cluster.members[1].fault = Some("its disk is full".to_owned()),
            &[(Error, "fault", Some("b"), "its disk is full")],
        ),
        (
            |cluster, _| cluster.members[1].draining = true,
            &[(Warning, "draining", Some("b"), "about to stop")],
        ),
        (
            |cluster, _| cluster.members[1].lag = 1_000_000,
            &[(Warning, "lag", Some("b"), "1000000")],
        ),
        (
            |cluster, _| cluster.members.truncate(2),
            &[(Warning, "voters", None, "even")],
        ),
        (
            |cluster, _| cluster.members.truncate(1),
            &[(Warning, "voters", None, "one voter")],
        ),
        (
            |cluster, _| cluster.members[2].version = "0.2.0".to_owned(),
            &[(Note, "versions", None, "0.1.0, 0.2.0")],
        ),
        (
            |cluster, _| cluster.subnets[0].taken = 91,
            &[(Warning, "pools", None, "9 free addresses of 100")],
        ),
        (
            |cluster, _| cluster.subnets[0].taken = 100,
            &[(Error, "pools", None, "no free address")],
        ),
        (
            |cluster, _| {
                let subnet = &mut cluster.subnets[0];
                (subnet.taken, subnet.returned) = (100, 60);
                subnet.kept = vec![Kept {
                    why: "node `b` had just started".to_owned(),
                    count: 59,
                }];
            },
            &[(
                Error,
                "pools",
                None,
                "60 were returned, but cannot be given to others yet (59: node `b` had just started)",
            )],
        ),
        (
            |cluster, _| cluster.subnets[0].servers.clear(),
            &[(Warning, "relays", None, "`lab`")],
        ),
        (
            |cluster, node| {
                cluster.subnets[0].servers.clear();
                node.links.relays = vec![relay(Some("lab"))];
            },
            &[],
        ),
        (
            |_, node| node.links.relays = vec![relay(None)],
            &[(Warning, "relays", Some("a"), "10.78.0.1")],
        ),
        (
            |cluster, _| {
                cluster.unavailable = vec![Unavailable {
                    kind: "bootenv".to_owned(),
                    key: "lab".to_owned(),
                    problems: vec!["artifact `k` is missing".to_owned()],
                    lacks_machine: false,
                }];
            },
            &[(Warning, "objects", None, "artifact `k` is missing")],
        ),
        (
            |cluster, _| {
                cluster.doubtful = vec![Unavailable {
                    kind: "subnet".to_owned(),
                    key: "lab".to_owned(),
                    problems: vec!["bootenv `k` does not exist".to_owned()],
                    lacks_machine: false,
                }];
            },
            &[(Warning, "objects", None, "subnet `lab`: bootenv `k`")],
        ),
        (
            |cluster, _| cluster.unavailable = vec![Unavailable::default(); MANY + 7],
            &[const { (Warning, "objects", None, "") }; MANY + 1],
        ),
        (
            |cluster, _| cluster.incomplete = vec![incomplete(&["a"])],
            &[(Warning, "artifacts", None, "not on c")],
        ),
        (
            |cluster, _| cluster.incomplete = vec![incomplete(&["a", "b"])],
            &[(Note, "artifacts", None, "not on c")],
        ),
        (
            |cluster, _| cluster.incomplete = vec![incomplete(&[])],
            &[(Error, "artifacts", None, "no live node has")],
        ),
        (
            |cluster, _| {
                cluster.alerts = vec![Alert {
                    at: "now".to_owned(),
                    kind: "minority".to_owned(),
                    about: "{}".to_owned(),
                    advice: Some(("it had no quorum", "look")),
                    ..Alert::default()
                }];
            },
            &[(Warning, "alerts", None, "minority at now")],
        ),
        (
            |_, node| node.clock = Some(clocks(5000)),
            &[(Warning, "clock", Some("a"), "5 s ahead")],
        ),
        (
            |_, node| node.clock = Some(clocks(-90_000)),
            &[(Error, "clock", Some("a"), "90 s behind")],
        ),
        (
            |_, node| node.certificate_days = Some(99),
            &[(Warning, "certificate", Some("a"), "99 days")],
        ),
        (
            |_, node| node.certificate_days = Some(-1),
            &[(Error, "certificate", Some("a"), "-1 days")],
        ),
        (
            |_, node| node.host.disk = Some(free(900 << 20)),
            &[(Warning, "disk", Some("a"), "900 MiB")],
        ),
        (
            |_, node| node.host.disk = Some(free(10 << 20)),
            &[(Error, "disk", Some("a"), "10 MiB")],
        ),
        (
            |_, node| node.host.data_problems = vec!["/d is not a directory".to_owned()],
            &[(Error, "data", Some("a"), "not a directory")],
        ),
        (
            |_, node| node.host.data_exposed = true,
            &[(Warning, "data", Some("a"), "other users can read")],
        ),
        (
            |_, node| node.host.settings_problems = vec!["set --advertise IP".to_owned()],
            &[(Error, "settings", Some("a"), "--advertise")],
        ),
        (
            |_, node| node.host.running = false,
            &[(Error, "process", Some("a"), "no node answers")],
        ),
        (
            |_, node| {
                node.host.ports = vec![taken(Some("dnsmasq"))];
                node.links.contested = Some(Vec::new());
            },
            &[],
        ),
        (
            |_, node| node.host.lost_address = Some([10, 0, 0, 1].into()),
            &[(
                Error,
                "interfaces",
                Some("a"),
                "no longer has the node's address 10.0.0.1",
            )],
        ),
        (
            |_, node| {
                node.host.ports = vec![taken(Some("dnsmasq"))];
                node.links.contested = Some(vec!["virbr0".to_owned()]);
            },
            &[(
                Error,
                "ports",
                Some("a"),
                "UDP port 67 (DHCP) is taken by dnsmasq (process 7)",
            )],
        ),
        (
            |_, node| node.dead_forwarders = vec![Ipv4Addr::new(192, 0, 2, 53)],
            &[(Warning, "dns", Some("a"), "192.0.2.53 does not respond")],
        ),
        (
            |_, node| node.dns_interfaces_absent = vec!["eth9".to_owned()],
            &[(Warning, "dns", Some("a"), "`eth9`")],
        ),
        (
            |cluster, _| cluster.without_forwarders = vec!["lab".to_owned()],
            &[(Warning, "dns", None, "subnet `lab` names Muster")],
        ),
        (
            |_, node| node.host.ports = vec![taken(None)],
            &[(Error, "ports", Some("a"), "a process of user 100")],
        ),
        (
            |_, node| node.host.loader_problem = Some("/x cannot be read".to_owned()),
            &[(Warning, "loaders", Some("a"), "/x")],
        ),
        (
            |_, node| node.host.loaders_missing = vec!["snponly.efi".to_owned()],
            &[(Warning, "loaders", Some("a"), "snponly.efi")],
        ),
        (
            |_, node| node.host.open_files = Some(1024),
            &[(Warning, "files", Some("a"), "1024")],
        ),
        (
            |_, node| node.links.absent = vec!["eth9".to_owned()],
            &[(Error, "interfaces", Some("a"), "eth9")],
        ),
        (
            |_, node| node.links.interfaces.clear(),
            &[(Error, "interfaces", Some("a"), "no interface")],
        ),
        (
            |_, node| {
                node.links.intruders = vec![Intruder {
                    server: Ipv4Addr::new(10, 77, 0, 9),
                    subnet: "lab".to_owned(),
                    secs_ago: 3,
                }];
            },
            &[(Error, "rogue-dhcp", Some("a"), "10.77.0.9")],
        ),
        (
            |_, node| node.links.deaf = vec!["eth0: no right".to_owned()],
            &[(Warning, "rogue-dhcp", Some("a"), "eth0: no right")],
        ),
    ];
    for (change, expected) in cases {
        let mut site = site();
        let mut cluster = site.cluster.take().unwrap_or_default();
        change(&mut cluster, &mut site.nodes[0]);
        site.cluster = Some(cluster);
        let findings = judge(&site);
        assert_eq!(findings.len(), expected.len(), "{findings:#?}");
        for (found, (severity, check, node, word)) in findings.iter().zip(*expected) {
            let seen = (&found.severity, &*found.check, found.node.as_deref());
            assert_eq!(seen, (severity, *check, *node), "{found:#?}");
            assert!(found.finding.contains(word), "{found:#?}");
            assert!(!found.meaning.is_empty() && !found.next.is_empty());
        }
    }
}

#[test]
fn a_node_that_says_nothing_is_told_of() {
    let mut site = site();
    site.unheard = vec![Unheard {
        node: "c".to_owned(),
        why: "not live".to_owned(),
    }];
    let findings = judge(&site);
    assert_eq!(findings.len(), 1);
    assert!(findings[0].finding.contains("not live"), "{findings:?}");
}

fn relay(subnet: Option<&str>) -> Seen {
    Seen {
        giaddr: Ipv4Addr::new(10, 78, 0, 1),
        subnet: subnet.map(str::to_owned),
        packets: 4,
        secs_ago: 5,
    }
}

fn incomplete(holders: &[&str]) -> Incomplete {
    Incomplete {
        path: "k".to_owned(),
        missing: vec!["c".to_owned()],
        holders: holders.iter().map(|it| (*it).to_owned()).collect(),
    }
}

#[test]
fn clocks_that_agree_are_not_blamed_for_the_time_of_the_cluster() {
    let mut site = site();
    for (node, behind) in site.nodes.iter_mut().zip([90_000, 90_500, 0]) {
        node.clock = Some(clocks(-behind));
    }
    let found = judge(&site).into_iter().map(|it| (it.node, it.finding));
    assert_eq!(
        Vec::from_iter(found),
        [
            (
                None,
                "the cluster's time is 90 s ahead of the nodes' clocks".to_owned()
            ),
            (
                Some("c".to_owned()),
                "the clock is 90 s ahead of those of the other nodes".to_owned()
            ),
        ]
    );
}

fn clocks(ahead: i64) -> Clock {
    Clock {
        wall: 1_000_000_u64.saturating_add_signed(ahead),
        cluster: 1_000_000,
    }
}

fn free(free: u64) -> DiskFacts {
    DiskFacts {
        size: 100 << 30,
        free,
    }
}

fn taken(name: Option<&str>) -> Port {
    Port {
        service: "DHCP".to_owned(),
        protocol: "udp".to_owned(),
        port: 67,
        others: vec![Process {
            pid: name.map(|_| 7),
            name: name.map(str::to_owned),
            uid: 100,
        }],
    }
}

#[test]
fn a_reservation_of_nobody_is_told_with_the_command_that_removes_it() {
    let mut site = site();
    if let Some(cluster) = &mut site.cluster {
        cluster.unavailable = vec![Unavailable {
            kind: "reservation".to_owned(),
            key: "10.77.0.50".to_owned(),
            problems: vec!["machine `0e0e` does not exist".to_owned()],
            lacks_machine: true,
        }];
    }
    let findings = judge(&site);
    assert!(
        findings[0]
            .next
            .contains("muster reservations delete 10.77.0.50")
    );
}

/// The different causes of what is still wrong.
fn causes(site: &SiteFacts) -> Vec<String> {
    let present = judge(site).into_iter().filter(|it| it.past.is_none());
    let mut causes: Vec<String> = present.map(|it| it.cause.unwrap_or(it.finding)).collect();
    causes.sort();
    causes.dedup();
    causes
}

fn lose(site: &mut SiteFacts, name: &str) {
    let cluster = site.cluster.as_mut().unwrap();
    let member = cluster.members.iter_mut().find(|it| it.name == name);
    member.unwrap().live = false;
    cluster.incomplete = vec![incomplete(&[]); MANY + 1];
    site.unheard.push(Unheard {
        node: name.to_owned(),
        why: "not live".to_owned(),
    });
}

#[test]
fn all_that_follows_from_dead_nodes_has_one_cause() {
    let mut site = site();
    lose(&mut site, "c");
    assert_eq!(causes(&site), ["node `c` is down"]);
    lose(&mut site, "b");
    site.cluster.as_mut().unwrap().quorum = false;
    assert_eq!(
        causes(&site),
        ["there is no quorum: nodes `b`, `c` are down"]
    );
    // What is wrong with a live node is not blamed on them.
    site.nodes[0].certificate_days = Some(3);
    assert_eq!(causes(&site).len(), 2);
}

#[test]
fn a_live_node_with_a_fault_is_not_down() {
    let mut site = site();
    site.cluster.as_mut().unwrap().members[1].fault = Some("its disk is full".to_owned());
    assert_eq!(causes(&site), ["node `b` has a fault"]);
    lose(&mut site, "c");
    site.cluster.as_mut().unwrap().quorum = false;
    assert_eq!(
        causes(&site),
        ["there is no quorum: node `c` is down, and node `b` has a fault"]
    );
}

#[test]
fn what_all_nodes_see_has_one_cause_until_it_is_over() {
    let mut site = site();
    for (node, packets) in site.nodes.iter_mut().zip([1, 2, 3]) {
        node.links.relays = vec![Seen {
            packets,
            ..relay(None)
        }];
    }
    assert_eq!(
        causes(&site),
        ["relay 10.78.0.1 forwards requests for which there is no subnet"]
    );
    for node in &mut site.nodes {
        node.links.relays[0].secs_ago = 3600;
    }
    assert!(causes(&site).is_empty());
}

#[test]
fn machines_that_need_a_broken_bootenv_have_it_as_their_cause() {
    let broken = |kind: &str, key: String, problem: &str| Unavailable {
        kind: kind.to_owned(),
        key,
        problems: vec![problem.to_owned()],
        lacks_machine: false,
    };
    let machine = |number: usize| {
        broken(
            "machine",
            format!("m{number}"),
            "bootenv `lab` is not available",
        )
    };
    let mut all = vec![broken(
        "bootenv",
        "lab".to_owned(),
        "artifact `k` is missing",
    )];
    all.extend((0..40).map(machine));
    let mut site = site();
    site.cluster.as_mut().unwrap().unavailable = all;
    assert_eq!(causes(&site), ["bootenv `lab` cannot be used"]);
}

#[test]
fn alerts_that_are_past_do_not_hide_one_that_is_not() {
    let past = Alert {
        advice: Some(("it has happened", "look")),
        ..Alert::default()
    };
    let mut alerts = vec![past.clone(); 40];
    alerts.push(Alert {
        present: Some("a copy of node `a` was started".to_owned()),
        ..past
    });
    let mut site = site();
    site.cluster.as_mut().unwrap().alerts = alerts;
    assert_eq!(causes(&site), ["a copy of node `a` was started"]);
}

#[test]
fn bmcs_with_the_same_problem_have_one_cause() {
    let names: Vec<String> = (0..40).map(|number| format!("m{number}")).collect();
    let mut site = site();
    let cause = muster_storage::model::BmcCause::Unreachable;
    site.machines
        .problems
        .insert(cause, (names, "timed out".to_owned()));
    assert_eq!(causes(&site), ["no answer from the BMCs of 40 machines"]);
}

#[test]
fn the_advice_for_missing_loaders_fits_the_os() {
    for (os_release, advice) in [
        ("NAME=Debian\nID=debian\n", "apt install ipxe"),
        (
            "ID=linuxmint\nID_LIKE=\"ubuntu debian\"\n",
            "apt install ipxe",
        ),
        (
            "ID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\n",
            "dnf install ipxe-bootimgs-x86",
        ),
        (
            "VERSION_ID=42\nID=fedora\n",
            "dnf install ipxe-bootimgs-x86",
        ),
        ("ID=arch\n", "the package manager of this host"),
    ] {
        let host = HostFacts {
            os_family: muster_config::OsFamily::from_os_release(os_release),
            loaders_missing: vec!["snponly.efi".to_owned()],
            ..HostFacts::default()
        };
        let findings = format!("{:?}", super::loaders::findings(&host));
        assert!(findings.contains(advice), "{os_release}: {findings}");
    }
}
