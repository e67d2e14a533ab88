//! A person reads leases and a service account installs one rack. Both are revoked, on every node.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use muster_chaos::faults::network;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::LabNode;
use muster_chaos::lab::socket::{SocketAnswer, SocketCall};
use muster_chaos::lab::{content, wait_until};
use nix::sys::signal::Signal;

use crate::{TIMEOUT, wait_alone, with_logs};

/// After this time no node may act as if it knew nothing of a revocation.
const PROMISED: Duration = Duration::from_secs(1);

const SITE: &str = "
- {kind: bootenv, name: setup, kernel: vmlinuz, installs: true}
- {kind: template, name: motd, contents: hello}
- {kind: machine, name: m1, macs: ['52:54:00:00:00:01'], labels: {rack: r1}}
- {kind: machine, name: m2, macs: ['52:54:00:00:00:02'], labels: {rack: r2}}
- {kind: role, name: leases, rules: [{verbs: [read], kinds: [leases]}]}
- kind: role
  name: rack-1
  rules:
    - {verbs: [install], kinds: [machines], selector: {rack: r1}}
    - {verbs: [use], kinds: [bootenvs]}
- {kind: user, name: eve, password: correct-horse, roles: [leases]}
- {kind: user, name: robot, roles: [rack-1]}
";

/// `eve:correct-horse`.
const PASSWORD: &str = "Basic ZXZlOmNvcnJlY3QtaG9yc2U=";

const INSTALL: &str = "POST /machines/m1/install";

/// The credentials of the two, besides [`PASSWORD`].
struct Guests {
    eve: String,
    service_account: String,
}

impl Guests {
    fn let_in(cluster: &LabCluster) -> Result<Self> {
        let kernel = cluster.lab().dir().join("vmlinuz");
        std::fs::write(&kernel, "never booted")?;
        content::upload(cluster, &kernel, "vmlinuz")?;
        cluster.apply(SITE)?;
        let (eve, service_account) = (
            token(cluster.node(0), "eve")?,
            token(cluster.node(0), "robot")?,
        );
        for node in cluster.nodes() {
            for by in [&eve, PASSWORD] {
                expect(node, by, "GET /leases", 200)?;
                for request in [
                    "GET /machines",
                    "GET /cluster",
                    "GET /audit",
                    "DELETE /leases/10.77.0.100",
                    INSTALL,
                ] {
                    expect(node, by, request, 403)?;
                }
            }
            for request in [INSTALL, "DELETE /machines/m1/install"] {
                let answer = ask(node, &service_account, request)?;
                ensure!(answer.status < 300, "{request}: {}", answer.body);
            }
            expect(node, &service_account, "POST /machines/m2/install", 404)?;
            expect(node, &service_account, "DELETE /machines/m1", 403)?;
        }
        Ok(Self {
            eve,
            service_account,
        })
    }

    /// Each answer is a refusal, or says that the node cannot know. In the end all refuse.
    fn are_out(&self, node: &LabNode) -> Result<()> {
        for (by, request) in [
            (self.eve.as_str(), "GET /leases?consistency=local"),
            (&self.service_account, INSTALL),
            (&self.service_account, "GET /machines/m1"),
            (PASSWORD, "GET /leases"),
        ] {
            let answer = wait_until("a node to know", TIMEOUT, || {
                Ok(Some(ask(node, by, request)?).filter(|it| it.status != 503 && !is_marked(it)))
            })?;
            ensure!(
                answer.status == 401,
                "{request} on {}: {}",
                node.name(),
                answer.head
            );
        }
        Ok(())
    }
}

fn token(node: &LabNode, user: &str) -> Result<String> {
    let made: serde_json::Value = node
        .cli(&["tokens", "create", user, "--name", user])?
        .json()?;
    Ok(format!(
        "Bearer {}",
        made["token"].as_str().context("a token")?
    ))
}

/// Deletes the person and revokes the token of the service account. Returns when that was done.
fn take_away(node: &LabNode) -> Result<Instant> {
    node.cli(&["--timeout", "60s", "users", "delete", "eve"])?
        .ok()?;
    node.cli(&["--timeout", "60s", "tokens", "revoke", "robot"])?
        .ok()?;
    Ok(Instant::now())
}

/// Waits for the time that a revocation may take.
fn let_promise_begin(taken: Instant) {
    std::thread::sleep(PROMISED.saturating_sub(taken.elapsed()));
}

fn ask(node: &LabNode, by: &str, request: &str) -> Result<SocketAnswer> {
    let (method, path) = request.split_once(' ').context("a method")?;
    let call = SocketCall {
        method,
        path: &format!("/api/v1{path}"),
        headers: vec![("Authorization", by.to_owned())],
        body: (method == "POST").then(|| r#"{"bootenv": "setup"}"#.to_owned()),
    };
    call.ask(&node.socket(), TIMEOUT)
        .map_err(|failed| failed.error)
}

fn expect(node: &LabNode, by: &str, request: &str, status: u16) -> Result<SocketAnswer> {
    let answer = ask(node, by, request)?;
    ensure!(
        answer.status == status,
        "{request} on {}: {}, not {status}: {}",
        node.name(),
        answer.status,
        answer.body
    );
    Ok(answer)
}

fn is_marked(answer: &SocketAnswer) -> bool {
    answer.header("muster-stale").is_some()
}

fn cut_off(cluster: &LabCluster, alone: &LabNode) -> Result<Vec<network::NetworkFault>> {
    let others = cluster
        .nodes()
        .iter()
        .filter(|it| it.name() != alone.name());
    others
        .map(|other| network::cut_between(alone.host(), other.host()))
        .collect()
}

#[test]
#[ignore = "needs the lab"]
fn they_are_out_on_all_nodes_while_the_leader_dies() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let guests = Guests::let_in(&cluster)?;
        let leader = cluster.node(cluster.leader()?);
        let admin = token(leader, "admin")?;
        let taken = take_away(leader)?;
        leader.kill()?;
        // A write by a valid user outlasts the election.
        expect(
            cluster.running().next().context("a node")?,
            &admin,
            "DELETE /templates/motd",
            204,
        )?;
        let_promise_begin(taken);
        cluster
            .running()
            .try_for_each(|node| guests.are_out(node))?;
        leader.start()?;
        guests.are_out(leader)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_node_that_is_cut_off_only_reads_and_says_so() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let guests = Guests::let_in(&cluster)?;
        let leader = cluster.leader()?;
        let (alone, other) = (cluster.node(leader), cluster.node((leader + 1) % 3));
        let admin = token(alone, "admin")?;
        let cut = cut_off(&cluster, alone)?;
        let_promise_begin(take_away(other)?);
        guests.are_out(other)?;

        expect(
            alone,
            &guests.service_account,
            "POST /dry-run/machines/m1/install",
            503,
        )?;
        expect(alone, &guests.service_account, INSTALL, 503)?;
        for path in [
            "/machines/m1/secrets",
            "/machines/m1/render?template=motd",
            "/audit",
            "/cluster/backup",
        ] {
            expect(alone, &admin, &format!("GET {path}"), 503)?;
        }
        expect(alone, &token(other, "admin")?, "GET /leases", 503)?;
        for by in [&guests.eve, PASSWORD] {
            ensure!(
                is_marked(&expect(alone, by, "GET /leases", 200)?),
                "not marked"
            );
        }
        wait_alone(&cluster, leader)?;
        for path in [
            "/machines/m1/secrets",
            "/machines/m1/render?template=motd",
            "/audit",
        ] {
            let (status, body) = alone.get(&format!("/api/v1{path}"))?;
            ensure!(status == 200, "root gets no {path}: {body}");
        }
        drop(cut);
        guests.are_out(alone)
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_node_that_was_paused_does_not_trust_what_it_knew() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let guests = Guests::let_in(&cluster)?;
        let leader = cluster.leader()?;
        let paused = cluster.node((leader + 1) % 3);
        expect(paused, &guests.eve, "GET /leases", 200)?;
        // The heartbeats that wait for it are old when it reads them.
        paused.freeze()?;
        let cut = cut_off(&cluster, paused)?;
        let_promise_begin(take_away(cluster.node(leader))?);
        paused.signal(Signal::SIGCONT)?;
        ensure!(
            is_marked(&expect(
                paused,
                &guests.eve,
                "GET /leases?consistency=local",
                200
            )?),
            "not marked"
        );
        expect(
            paused,
            &guests.service_account,
            "POST /dry-run/machines/m1/install",
            503,
        )?;
        drop(cut);
        guests.are_out(paused)
    })
}
