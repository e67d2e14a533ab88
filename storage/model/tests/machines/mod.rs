//! Rules of switching machines, of discovering them, of their hardware and of their jobs.

mod bmc_changes;
mod bmc_passwords;
mod budgets;
mod discovery;
mod former_marks;
mod hardware;
mod health;
mod jobs;
mod known;
mod names;
mod power;
mod readings;
mod without_macs;

use std::fmt::Display;

use muster_model::command::{DiscoveryCommand, PutMode, Refounding};
use muster_model::event::Subject;
use muster_model::journal::JournalEntry;
use muster_model::journal::Stream::Audit;
use muster_model::state::Budget;
use muster_model::{
    Command, CommandEntry, DiscoveryReport, Disk, Effect, Hardware, Mac, Nic, ObjectKind, Octets,
    Rejection, Revision, Sha256, State, Timestamp, schema,
};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::site::{ModelSite, entry, member, with_consent};

const DAY: u64 = 24 * 3600;

/// A cluster in which time passes only when a test says so.
struct World {
    state: State,
    index: u64,
    now: Timestamp,
    /// The events of the last command.
    events: Vec<Subject>,
}

impl World {
    /// It has the bootenv `deb`, which installs.
    fn new() -> Self {
        Self::with_schema(schema::CURRENT)
    }

    fn with_schema(schema: u16) -> Self {
        let ModelSite { state, index, .. } = ModelSite::founded(member(1, schema), 1);
        let mut world = Self {
            now: state.time(),
            state,
            index,
            events: Vec::new(),
        };
        world.put(
            "artifact",
            json!({"path": "k", "sha256": "07".repeat(32), "size": 1}),
        );
        world.put(
            "bootenv",
            json!({"name": "deb", "kernel": "k", "installs": true}),
        );
        world
    }

    fn try_run(&mut self, command: impl Into<Command>) -> Result<Effect, Rejection> {
        self.try_entry(entry(self.now, command.into()))
    }

    fn try_entry(&mut self, entry: CommandEntry) -> Result<Effect, Rejection> {
        self.index += 1;
        let (outcome, changes) = self
            .state
            .apply(Revision::new(self.index, 0), &entry)
            .remove(0);
        self.events = changes.iter().map(|it| it.subject.clone()).collect();
        self.state.take_rows().unwrap();
        outcome.result
    }

    /// Unlike `try_run`, it may erase known data, and harm machines in use.
    #[track_caller]
    fn run(&mut self, command: impl Into<Command>) {
        let entry = with_consent(entry(self.now, command.into()), &self.state);
        self.try_entry(entry).expect("accepted");
    }

    /// The command is refused with these words.
    #[track_caller]
    fn refuses(&mut self, command: impl Into<Command>, words: &str) {
        has(self.try_run(command).expect_err("refused"), words);
    }

    #[track_caller]
    fn put(&mut self, kind: &str, fields: Value) {
        self.run(put(kind, fields));
    }

    fn delete_machine(&mut self, name: &str) {
        self.run(Command::Delete {
            kind: ObjectKind::Machine,
            key: name.to_owned(),
        });
    }

    fn pass(&mut self, secs: u64) {
        self.now = self.now.plus_secs(secs);
    }

    /// Goes on with what its rows hold, as after a restart or a snapshot.
    fn reload(&mut self) {
        let rows = self.state.rows().unwrap().into_iter();
        let loaded = State::load(rows.map(|row| (row.key, row.value.unwrap()))).unwrap();
        assert_eq!(loaded.digest(), self.state.digest());
        // Rules depend on these sums, so nodes would diverge if they differed.
        for budget in Budget::ALL {
            assert_eq!(loaded.spent(budget), self.state.spent(budget), "{budget:?}");
        }
        self.state = loaded;
    }

    /// Becomes a new cluster with the same data.
    fn restore(&mut self) {
        self.reload();
        self.run(self.refounding());
    }

    fn refounding(&self) -> Command {
        Command::Refound(Box::new(Refounding {
            next_ca_key_sealed: None,
            cluster_id: Uuid::from_u128(2),
            ca_key_sealed: Octets::default(),
            keyring: Vec::new(),
            member: member(2, schema::CURRENT),
        }))
    }

    #[track_caller]
    fn uuid(&self, name: &str) -> Uuid {
        self.state.machine(name).expect("a machine").uuid
    }

    fn newest_record(&self) -> JournalEntry {
        JournalEntry::decode(&self.state.tail(Audit, 0).next_back().unwrap().stored.0).unwrap()
    }

    /// An unknown machine reports, and the rules decide. Gives the name that it has got, or why it waits.
    fn boot(&mut self, sighting: &DiscoveryReport) -> Result<String, String> {
        self.run(DiscoveryCommand::Found(sighting.clone()));
        let DiscoveryReport { mac, agent, .. } = *sighting;
        let judged = self.try_run(DiscoveryCommand::Judge { mac, agent });
        judged.map_err(|it| it.to_string())?;
        match self.state.discovered(mac) {
            Some(found) => Err(self.state.judge(found, self.now).to_string()),
            None => Ok(self.state.machine_with_mac(mac).unwrap().name.clone()),
        }
    }

    /// An unknown machine reports, and is left waiting with these words.
    #[track_caller]
    fn waits(&mut self, sighting: &DiscoveryReport, words: &str) {
        has(self.boot(sighting).expect_err("it waits"), words);
        assert!(self.state.machine_with_mac(sighting.mac).is_none());
    }

    /// Whether the machine with this MAC has an install.
    fn installs(&self, mac: Mac) -> bool {
        let machine = self.state.machine_with_mac(mac);
        machine.is_some_and(|it| self.state.active_install(it.uuid).is_some())
    }
}

#[track_caller]
fn has(text: impl Display, words: &str) {
    assert!(
        text.to_string().contains(words),
        "`{words}` is not in: {text}"
    );
}

fn put(kind: &str, fields: Value) -> Command {
    Command::Put {
        object: kind.parse::<ObjectKind>().unwrap().read(fields).unwrap(),
        mode: PutMode::Apply,
    }
}

fn mac(number: u16) -> Mac {
    let [high, low] = number.to_be_bytes();
    Mac([0x52, 0x54, 0, 0, high, low])
}

/// A BMC with a password.
fn bmc(address: &str) -> Value {
    json!({"address": address, "user": "root", "password_sealed": {"key": 1, "octets": "01"}})
}

fn nic(number: u16) -> Nic {
    Nic {
        mac: mac(number).to_string(),
        driver: "ice".into(),
        ..Nic::default()
    }
}

fn disk(name: &str, size_gb: u64, serial: &str) -> Disk {
    Disk {
        name: name.into(),
        size_mb: size_gb * 1000,
        serial: serial.into(),
        blank: true,
        ..Disk::default()
    }
}

/// A new server with one NIC, one blank disk, and the serial `TAG` and its number.
fn server(number: u16) -> DiscoveryReport {
    DiscoveryReport {
        mac: mac(number),
        address: [10, 0, 0, 100].into(),
        address6: None,
        agent: Sha256([1; 32]),
        hardware: Hardware {
            vendor: "Dell Inc.".into(),
            model: "PowerEdge R750".into(),
            serial: format!("TAG{number}"),
            memory_gb: 256,
            disks: vec![disk("sda", 960, &format!("DISK{number}"))],
            nics: vec![nic(number)],
            ..Hardware::default()
        },
    }
}

/// A server with another thing than new ones have.
fn server_with(number: u16, change: impl FnOnce(&mut Hardware)) -> DiscoveryReport {
    let mut sighting = server(number);
    change(&mut sighting.hardware);
    sighting
}
