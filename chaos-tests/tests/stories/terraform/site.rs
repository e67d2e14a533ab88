//! Three nodes, a hall and a workstation, and what must be true of their machines.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::fleet::hall::{Hall, History};
use muster_chaos::lab::cluster::LabCluster;
use serde::Deserialize;
use serde_json::Value;

use super::workstation::Workstation;

/// The key of the operators. Without one, the rescue system does not boot.
const SITE_KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPnUhf33KMxPkoWPKNpIU0Zp1deg/fHn9IEpRwxeBP4B site@example.org";

pub struct TerraformSite {
    pub desk: Workstation,
    pub hall: Hall,
    pub cluster: LabCluster,
}

/// A machine that was offered.
#[derive(Debug, Deserialize)]
pub struct Pooled {
    machine: String,
    phase: String,
    holder: Option<String>,
    why: Option<String>,
}

impl TerraformSite {
    /// Runs a story with this many machines, of which none is offered yet.
    pub fn run(machines: usize, story: impl FnOnce(&Self) -> Result<()>) -> Result<()> {
        let cluster = LabCluster::found(3)?;
        let site = Self {
            desk: Workstation::new(&cluster)?,
            hall: Hall::new(&cluster, machines)?,
            cluster,
        };
        let set = ["params", "set", "ssh_authorized_keys", SITE_KEY];
        site.cluster.cli(&set)?.ok()?;
        site.hall
            .play(|| story(&site).with_context(|| site.explanation()))
    }

    /// Runs a command line on a node. Its arguments have no spaces.
    pub fn muster(&self, line: &str) -> Result<Value> {
        let answer = self.cluster.cli(&Vec::from_iter(line.split(' ')))?.ok()?;
        Ok(serde_json::from_str(&answer.stdout).unwrap_or_default())
    }

    /// Offers all machines in the pool `lab`.
    pub fn offer_all(&self) -> Result<()> {
        let names = (0..self.hall.histories().len()).map(|number| format!("p{number}"));
        let names = Vec::from_iter(names).join(" ");
        self.muster(&format!("machines offer {names} --pool lab"))
            .map(drop)
    }

    fn pooled(&self) -> Result<Vec<Pooled>> {
        let node = self.cluster.running().next().context("no node runs")?;
        let (status, body) = node.get("/api/v1/pooled")?;
        ensure!(status == 200, "the list of offers is {status}: {body}");
        let mut page: Value = serde_json::from_str(&body)?;
        Ok(serde_json::from_value(page["items"].take())?)
    }

    /// The machine of each holder. Fails if one has several.
    pub fn held(&self) -> Result<BTreeMap<String, String>> {
        let mut held = BTreeMap::new();
        for pooled in self.pooled()?.into_iter().filter(|it| it.phase == "held") {
            let holder = pooled.holder.context("a held machine has no holder")?;
            let other = held.insert(holder.clone(), pooled.machine);
            ensure!(other.is_none(), "{holder} has several machines");
        }
        Ok(held)
    }

    /// Takes an attribute out of the state of the only instance, as older providers wrote it.
    pub fn forget_attribute(&self, name: &str) -> Result<()> {
        let mut state: Value = serde_json::from_str(&self.desk.read("terraform.tfstate")?)?;
        let mut resources = state["resources"].as_array_mut().into_iter().flatten();
        resources
            .find(|resource| resource["type"] == "muster_instance")
            .and_then(|resource| resource["instances"][0]["attributes"].as_object_mut())
            .and_then(|attributes| attributes.remove(name))
            .with_context(|| format!("the state has no {name}"))?;
        self.desk.write("terraform.tfstate", &state.to_string())
    }

    /// The sum of a count of all machines.
    pub fn total(&self, count: impl Fn(&History) -> usize) -> usize {
        self.hall.histories().iter().map(count).sum()
    }

    pub fn history(&self, machine: &str) -> Result<History> {
        let histories = self.hall.histories();
        let found = histories.get(number_of(machine)?);
        found.cloned().context("the hall has no such machine")
    }

    /// Checks the output `machines`, which maps names to addresses. It must have all machines that are held and no other,
    /// each of them switched on with an OS, at the address of its lease. Returns the names.
    pub fn check_instances(&self, count: usize) -> Result<BTreeSet<String>> {
        let output = self.desk.output("machines")?;
        let addresses: BTreeMap<String, String> = serde_json::from_value(output)?;
        let names = BTreeSet::from_iter(addresses.keys().cloned());
        let held = BTreeSet::from_iter(self.held()?.into_values());
        ensure!(names.len() == count, "not {count} instances: {names:?}");
        ensure!(
            names == held,
            "OpenTofu has {names:?}, but held are {held:?}"
        );
        let leases = self.muster("leases list")?;
        let leases = leases.as_array().context("no list of leases")?;
        for (name, address) in &addresses {
            ensure!(self.history(name)?.seed.is_some(), "{name} has no system");
            let bmc = self.hall.bmcs.get(number_of(name)?);
            ensure!(bmc.is_on, "{name} is off");
            let is_its = |it: &Value| it["address"] == *address && it["mac"] == bmc.mac;
            ensure!(
                leases.iter().any(is_its),
                "{address} is not leased to {name}"
            );
        }
        Ok(names)
    }

    /// Checks that all offered machines are free, blank and off.
    pub fn check_all_free(&self) -> Result<()> {
        self.cluster.wait_settled(super::PATIENCE)?;
        let pooled = self.pooled()?;
        ensure!(!pooled.is_empty(), "no machine is offered");
        for Pooled { machine, phase, .. } in pooled {
            ensure!(phase == "free", "{machine} is {phase}");
            ensure!(
                self.history(&machine)?.seed.is_none(),
                "{machine} is not erased"
            );
            let is_on = self.hall.bmcs.get(number_of(&machine)?).is_on;
            ensure!(!is_on, "{machine} is on");
        }
        Ok(())
    }

    /// Checks how many disks have been installed, and how many purged.
    pub fn check_totals(&self, installs: usize, purges: usize) -> Result<()> {
        let found = (self.total(|it| it.installs), self.total(|it| it.purges));
        let expected = (installs, purges);
        ensure!(
            found == expected,
            "installs and purges are {found:?}, not {expected:?}"
        );
        Ok(())
    }

    /// All that helps to understand a failure.
    fn explanation(&self) -> String {
        let line = |pooled: Pooled| {
            let holder = pooled.holder.unwrap_or_default();
            let why = pooled.why.unwrap_or_default();
            format!("{} {} {holder} {why}\n", pooled.machine, pooled.phase)
        };
        let claims = match self.pooled() {
            Ok(pooled) => String::from_iter(pooled.into_iter().map(line)),
            Err(error) => format!("{error:#}\n"),
        };
        let jobs = self.cluster.cli(&["jobs", "list", "--open", "-o", "table"]);
        let jobs = jobs.map(|answer| answer.stdout).unwrap_or_default();
        format!(
            "{}\n--- servers\n{}\n--- jobs\n{jobs}--- claims\n{claims}--- workstation\n{}",
            self.cluster.logs(),
            self.hall.summary(),
            self.desk.screen()
        )
    }
}

fn number_of(machine: &str) -> Result<usize> {
    let number = machine.strip_prefix('p').and_then(|it| it.parse().ok());
    number.with_context(|| format!("{machine} is no machine of the hall"))
}
