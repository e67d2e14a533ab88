//! Logs with the commands of schema 5. They are made of scenes, each of which leaves no job or order open.

pub mod agents;
pub mod blanks;
pub mod chance;
pub mod discovery;
pub mod jobs;
mod limits;
pub mod network;
pub mod power;

pub use chance::mixed;

use serde_json::{Value, json};

use super::cases::{RuleCase, artifact, case, delete, founding, mac, member, put, uuid};

/// The numbers of the machines that the site has from its beginning.
pub const MACHINES: [u8; 4] = [1, 2, 3, 4];

pub const HOUR: u64 = 3600;
pub const DAY: u64 = 24 * HOUR;

/// A log that is being written.
#[derive(Default)]
pub struct SceneLog(pub Vec<RuleCase>);

impl SceneLog {
    /// Adds commands, one each second.
    pub fn send(&mut self, commands: impl IntoIterator<Item = Value>) {
        self.0.extend(commands.into_iter().map(|it| case(1, it)));
    }

    /// Adds a command after so many seconds.
    pub fn after(&mut self, secs: u64, command: Value) {
        self.0.push(case(secs, command));
    }

    /// Sets the time forward. The entries after that have the new time.
    pub fn skip_an_hour(&mut self) {
        self.send([json!({"correct_time": {"to": blanks::IN_AN_HOUR}})]);
        self.after(HOUR, json!("expire"));
    }

    /// Adds a command that overrides the protection of these machines.
    pub fn overriding(&mut self, machines: &[u8], command: Value) {
        self.0.push(RuleCase {
            overridden: jobs::uuids(machines),
            ..case(1, command)
        });
    }

    /// Adds a command of a user who has signed on.
    pub fn by(&mut self, user: &'static str, command: Value) {
        let origin = json!({"proof": "password", "node": "n1", "address": "10.77.0.9"});
        self.0.push(RuleCase {
            by: Some((user, origin)),
            ..case(1, command)
        });
    }
}

/// Adds commands that belong together to the log of a site.
pub type Scene = fn(&mut SceneLog);

/// The scenes of [`tour`].
const TOUR: &[Scene] = &[
    network::imports,
    network::zones,
    network::virtual_ips,
    power::turns,
    power::batches,
    discovery::by_hand,
    discovery::by_rules,
    agents::invitations,
    jobs::nested_groups,
    jobs::failures,
    jobs::reboots,
    jobs::outputs,
    jobs::time_outs,
    jobs::boots,
    jobs::installs,
    jobs::refusals,
    time_is_corrected,
    restore,
    a_month_passes,
];

/// The other ones.
const FURTHER: &[Scene] = &[
    network::names_of_clients,
    network::changes_that_hurt,
    power::bmcs,
    power::netboots,
    discovery::likenesses,
    discovery::workflows,
    agents::permissions_end,
    jobs::neighbours_of_a_failure,
    jobs::dropped_machines,
    jobs::lost_scripts,
    jobs::power_steps,
    jobs::params_of_orders,
    limits::large_jobs,
    limits::many_strangers,
];

/// Each command of schema 5, in one cluster.
pub fn tour() -> Vec<RuleCase> {
    let mut log = SceneLog(vec![case(1, founding())]);
    log.send([
        put("machine", json!({"name": "old", "macs": [mac(0x20)]})),
        delete("machine", "old"),
    ]);
    site(&mut log);
    for scene in TOUR {
        scene(&mut log);
    }
    log.0
}

/// Each scene in a new cluster.
pub fn scenes() -> impl Iterator<Item = Vec<RuleCase>> {
    TOUR.iter().chain(FURTHER).map(alone)
}

/// A scene in a new cluster.
pub fn alone(scene: &Scene) -> Vec<RuleCase> {
    let mut log = founded();
    scene(&mut log);
    log.0
}

/// The site, in a new cluster.
pub fn founded() -> SceneLog {
    let mut log = SceneLog(vec![case(1, founding())]);
    site(&mut log);
    log
}

/// A subnet, two bootenvs, some tasks, and machines with BMCs and agents.
fn site(log: &mut SceneLog) {
    log.send([
        json!({"many": [
            artifact("k"),
            network::lab(json!({})),
            put("bootenv", json!({"name": "deb", "kernel": "k", "installs": true})),
            put("bootenv", json!({"name": "live", "kernel": "k"})),
            put("profile", json!({"name": "global", "params": {"install-agent": true}})),
        ]}),
        json!({"many": MACHINES.map(|it| put("machine", machine(it)))}),
        json!({"many": jobs::tasks()}),
    ]);
    for number in MACHINES {
        log.send([
            agents::invite(number, number),
            agents::accept(number, number),
        ]);
    }
}

/// Machines 1 and 2 have the role `web`, and the others `db`.
pub fn machine(number: u8) -> Value {
    let role = if number <= 2 { "web" } else { "db" };
    json!({"uuid": uuid(number), "name": format!("m{number}"), "macs": [mac(number)],
        "labels": {"role": role}, "bmc": power::bmc(&power::address(number))})
}

/// An object with further or other fields.
pub fn with(mut object: Value, more: Value) -> Value {
    if let (Some(object), Value::Object(more)) = (object.as_object_mut(), more) {
        object.extend(more);
    }
    object
}

pub fn hash(number: u8) -> String {
    format!("{number:02x}").repeat(32)
}

pub fn sealed() -> Value {
    json!({"key": 1, "octets": "0102"})
}

pub fn lock(machine: u8) -> Value {
    json!({"lock_machine": {"machine": uuid(machine), "reason": "db"}})
}

pub fn unlock(machine: u8) -> Value {
    json!({"unlock_machine": {"machine": uuid(machine)}})
}

/// Turns, deadlines and invitations keep the time that they have left.
fn time_is_corrected(log: &mut SceneLog) {
    log.send([
        power::order(1, "off"),
        power::take(1, "off"),
        agents::invite(2, 0x40),
        jobs::order("hello", &[2], json!({})),
        json!({"set_time_back": {"to": blanks::IN_AN_HOUR}}),
        json!({"set_time_back": {"to": blanks::AN_HOUR_AGO}}),
        power::take_as_rival(1, "off"),
    ]);
    log.skip_an_hour();
    log.send([power::take_as_rival(1, "off"), jobs::tidy()]);
    log.after(180, jobs::tidy());
    log.send([power::report(1, "done"), jobs::steer("cancel", &[])]);
}

/// A restored cluster acts on no machine until somebody says so.
fn restore(log: &mut SceneLog) {
    log.send([
        power::order(1, "on"),
        jobs::order("hello", &[2], json!({})),
        json!({"refound": {"cluster_id": uuid(0xc2), "ca_key_sealed": "04",
            "keyring": [{"id": 1, "key": "0809"}], "member": member("n1", "10.77.0.11")}}),
        power::order(1, "on"),
        jobs::steer("resume", &[]),
        json!({"power": "resume"}),
        jobs::steer("resume", &[]),
        jobs::steer("skip", &[]),
    ]);
}

/// Old jobs, invitations and discovered machines end.
fn a_month_passes(log: &mut SceneLog) {
    log.after(29 * DAY, jobs::tidy());
    log.send([json!({"discovery": "expire"}), agents::accept(2, 0x40)]);
    log.after(2 * DAY, jobs::tidy());
    log.send([json!({"discovery": "expire"}), jobs::tidy()]);
}
