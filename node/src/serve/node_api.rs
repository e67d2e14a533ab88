//! What the API needs from this node: its metrics, its log, how it would answer a DHCP client, a diagnosis, and
//! questions to other nodes.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use metrics_exporter_prometheus::PrometheusHandle;
use muster_bmc_service::consoles::Consoles;
use muster_bmc_service::drivers::wake;
use muster_raft::{Answerer, Cluster, ClusterError};
use muster_site::node::{About, HostNetwork, NodeServices, Question};
use muster_site::unknown_machines::Sighting;
use muster_storage::command::DhcpClient;
use muster_storage::model::Zone;
use muster_storage::{NodeId, Timestamp};
use muster_types::cluster::{Diagnosis, NodeFacts, VirtualIp};
use muster_types::dhcp::{ComparedClient, Exchange};
use muster_types::leases::DhcpStory;
use muster_types::values::OpenFields;
use muster_types::zones::NameHandover;
use serde_json::Value;

use crate::agents::{Calls, LiveLogs};
use crate::doctor::site::Inspector;
use crate::minority::Minority;
use crate::recent_log::RecentLog;
use crate::{doctor, fault_injection, peers, scrape, telemetry};

/// This node, as its API and other nodes ask it.
#[derive(Clone)]
pub struct NodeApi {
    /// The cluster.
    pub cluster: Cluster,
    /// The recorded metrics.
    pub metrics: PrometheusHandle,
    /// Whether the node is in minority mode.
    pub minority: Minority,
    /// The last lines of the log.
    pub log: RecentLog,
    /// The logs of running scripts.
    pub step_logs: LiveLogs,
    /// When agents last called.
    pub agent_calls: Calls,
    /// Gathers what the doctor needs.
    pub inspector: Inspector,
}

impl NodeApi {
    /// Answers the questions of other nodes.
    pub fn answerer(&self, consoles: Arc<Consoles>) -> Answerer {
        let api = self.clone();
        peers::answerer(move |question| {
            let (api, consoles) = (api.clone(), Arc::clone(&consoles));
            Box::pin(async move { api.answer(question, &consoles).await })
        })
    }

    fn unknown_machines(&self) -> Vec<Sighting> {
        self.inspector.dhcp.options().recorder.unknown_machines()
    }

    async fn answer(&self, question: Question, consoles: &Consoles) -> Result<Value, String> {
        match question {
            Question::Facts { probe, forwarders } => {
                let facts = self.inspector.node(probe, forwarders).await;
                serde_json::to_value(facts).map_err(|error| error.to_string())
            }
            Question::Metrics => Ok(self.metrics().into()),
            Question::Log => Ok(self.log.lines().into()),
            Question::StepLog { start, offset } => Ok(muster_types::values::to_json(
                &self.step_logs.piece(start, offset),
            )),
            Question::Agents { machine } => Ok(muster_types::values::to_json(
                &self.agent_calls.heard(machine),
            )),
            Question::AgentsWithCa { ca_sha256 } => Ok(muster_types::values::to_json(
                &self.agent_calls.with_ca(&ca_sha256),
            )),
            Question::MakesBackups => Ok(self.inspector.backups.is_working().into()),
            Question::UnknownMachines => {
                Ok(muster_types::values::to_json(&self.unknown_machines()))
            }
            Question::Console { request } => consoles.answer(request).await,
            Question::Wake(packet) => wake::send(&self.cluster, packet, &self.networks())
                .map(|addresses| muster_types::values::to_json(&addresses)),
            Question::Fail { how } => {
                fault_injection::carry_out(&self.cluster, how).await?;
                Ok(Value::Null)
            }
        }
    }
}

impl NodeServices for NodeApi {
    fn metrics(&self) -> String {
        telemetry::read_process();
        self.inspector.backups.measure(self.cluster.now());
        self.metrics.render()
            + &scrape::read(
                &self.cluster,
                &self.virtual_ips(),
                self.inspector.reachability(),
                self.unknown_machines().len(),
            )
            + &scrape::of_dns_updates(&self.inspector.publisher.status())
    }

    fn virtual_ips(&self) -> Vec<VirtualIp> {
        self.inspector.virtual_ips()
    }

    fn reachability_warnings(&self) -> Vec<String> {
        self.inspector.reachability_warnings()
    }

    fn minority_since(&self) -> Option<Timestamp> {
        self.minority.since()
    }

    fn explain<'a>(&'a self, about: About, clients: Vec<DhcpClient>) -> BoxFuture<'a, DhcpStory> {
        Box::pin(async move { self.inspector.dhcp.explain(about, &clients).await })
    }

    fn compare<'a>(&'a self, exchanges: &'a [Exchange]) -> BoxFuture<'a, Vec<ComparedClient>> {
        Box::pin(crate::dhcp::compare::compare(&self.cluster, exchanges))
    }

    fn diagnose(&self, probe: bool, forwarders: bool) -> BoxFuture<'_, Diagnosis> {
        Box::pin(async move {
            let site = self.inspector.site(probe, forwarders).await;
            let nodes = site.nodes.iter().map(|node| NodeFacts {
                name: node.name.clone(),
                certificate_days: node.certificate_days,
                clock: node.clock.as_ref().map(OpenFields::of),
                configuration: Some(OpenFields::of(&node.configuration)),
                host: OpenFields::of(&node.host),
                links: Some(OpenFields::of(&node.links)),
                ..NodeFacts::default()
            });
            Diagnosis {
                findings: doctor::judge(&site),
                cluster: Some(OpenFields::of(&site.cluster)),
                nodes: Some(nodes.collect()),
                unheard: Some(site.unheard.iter().map(OpenFields::of).collect()),
            }
        })
    }

    fn name_handover<'a>(&'a self, zone: &'a Zone) -> BoxFuture<'a, Result<NameHandover, String>> {
        Box::pin(self.inspector.publisher.survey(zone))
    }

    fn networks(&self) -> Vec<HostNetwork> {
        self.inspector.dhcp.networks()
    }

    fn other_dhcp_servers<'a>(
        &'a self,
        network: &'a HostNetwork,
        wait: Duration,
    ) -> BoxFuture<'a, io::Result<Vec<Ipv4Addr>>> {
        Box::pin(self.inspector.dhcp.other_servers(network, wait))
    }

    fn ask(&self, node: NodeId, question: Question) -> BoxFuture<'_, Result<Value, ClusterError>> {
        Box::pin(async move { peers::ask(&self.cluster, node, &question).await })
    }
}
