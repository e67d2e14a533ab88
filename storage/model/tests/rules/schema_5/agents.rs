//! How agents enroll, and what they say.

use serde_json::{Value, json};

use super::blanks::{ATTEMPT, JOB, NOW, SCRIPT, START, STEP};
use super::{SceneLog, hash, jobs, lock, unlock, with};
use crate::rules::cases::{delete, put, uuid};

/// One process of the agent of a machine.
#[derive(Clone, Copy)]
pub enum Agent {
    /// The one in the installed OS.
    First,
    /// Its successor in the same boot.
    Restarted,
    /// The one after a reboot.
    Rebooted,
    /// The one in an OS in memory.
    InMemory,
}

impl Agent {
    fn process(self) -> Value {
        let (environment, boot, id) = match self {
            Self::First => ("system", 1, 1),
            Self::Restarted => ("system", 1, 2),
            Self::Rebooted => ("system", 2, 3),
            Self::InMemory => ("memory", 3, 4),
        };
        json!({"environment": environment, "boot": uuid(boot), "id": uuid(id)})
    }

    /// It asks for the step of its machine.
    pub fn starts(self, machine: u8) -> Value {
        json!({"job": {"start": {"job": JOB, "machine": uuid(machine), "step": STEP, "by": self.process()}}})
    }

    /// It calls with nothing to do.
    pub fn appears(self, machine: u8) -> Value {
        json!({"job": {"appeared": {"machine": uuid(machine), "start": START, "by": self.process()}}})
    }
}

/// The report of a script. It has succeeded, unless `more` says otherwise.
pub fn report(machine: u8, more: Value) -> Value {
    let plain = json!({"job": JOB, "machine": uuid(machine), "start": SCRIPT, "sequel": "next",
        "reboot": false, "message": "", "outputs": {}, "params": {}, "sealed": {}});
    json!({"job": {"report": with(plain, more)}})
}

/// A script from its start to its report.
pub fn runs(machine: u8, more: Value) -> [Value; 2] {
    [Agent::First.starts(machine), report(machine, more)]
}

pub fn succeeds(machine: u8) -> [Value; 2] {
    runs(machine, json!({}))
}

pub fn fails(machine: u8) -> [Value; 2] {
    runs(machine, json!({"sequel": null, "message": "exit\t1\n"}))
}

pub fn invite(machine: u8, token: u8) -> Value {
    json!({"job": {"invite": {"machine": uuid(machine), "token": hash(token)}}})
}

pub fn enroll(machine: u8, by: Value, secret: u8) -> Value {
    json!({"job": {"enroll": {"machine": uuid(machine), "by": by, "secret": hash(secret)}}})
}

/// An agent enrolls with an invitation.
pub fn accept(machine: u8, token: u8) -> Value {
    enroll(machine, json!({"invitation": hash(token)}), !token)
}

pub fn dismiss(machine: u8) -> Value {
    json!({"job": {"dismiss": {"machine": uuid(machine)}}})
}

/// A machine boots `live`, and its agent there enrolls.
pub fn boots_live(machine: u8, secret: u8) -> [Value; 2] {
    let script = json!({"script": {"boots": "live", "revision": 5}});
    [
        json!({"saw": {"node": 1, "seen": [{"machine": uuid(machine), "at": NOW, "step": script}]}}),
        enroll(machine, json!("boot"), secret),
    ]
}

/// A machine is installed as it was ordered, and the agent of its new OS enrolls.
pub fn is_installed(machine: u8, secret: u8) -> [Value; 3] {
    [
        json!({"open_attempt": {"machine": uuid(machine), "read": ATTEMPT, "started": false, "node": 1}}),
        json!({"report": {"machine": uuid(machine), "body": "up", "node": 1,
            "verdict": {"attempt": ATTEMPT, "status": "done"}}}),
        enroll(machine, json!({"install": ATTEMPT}), secret),
    ]
}

/// A token admits one agent, to the machine for which it was made.
pub fn invitations(log: &mut SceneLog) {
    log.send([
        dismiss(4),
        jobs::order("hello", &[4], json!({})),
        lock(4),
        invite(4, 0x10),
        unlock(4),
        invite(4, 0x10),
        accept(3, 0x10),
        enroll(4, json!("boot"), 0x11),
    ]);
    log.by("admin", accept(4, 0x10));
    log.send([
        accept(4, 0x10),
        enroll(4, json!({"invitation": hash(0x10)}), 0x12),
    ]);
}

/// The invitations and jobs of a user outlive her permissions, and herself.
pub fn permissions_end(log: &mut SceneLog) {
    let ann = |more: Value| {
        let user = json!({"name": "ann", "password_hash": "$argon2id$x", "roles": ["web"]});
        put("user", with(user, more))
    };
    let rule = json!({"verbs": ["read", "run", "power"], "kinds": ["machines"], "selector": {"role": "web"}});
    let steps = vec![json!({"task": "hello"}); 5];
    log.send([
        put("role", json!({"name": "web", "rules": [rule]})),
        ann(json!({})),
        jobs::workflow("long", json!(steps)),
    ]);
    log.by("ann", invite(2, 0x10));
    log.by(
        "ann",
        jobs::order("long", &[1], json!({"params": {"a": 1}})),
    );
    let losses = [
        json!({"label_machine": {"machine": uuid(1), "set": {"role": "db"}, "remove": []}}),
        put("role", json!({"name": "web", "rules": []})),
        ann(json!({"roles": []})),
        ann(json!({"disabled": true})),
        delete("user", "ann"),
    ];
    for loss in losses {
        log.send([loss, jobs::tidy()]);
        log.send(succeeds(1));
    }
    log.send([accept(2, 0x10)]);
    log.by("ann", invite(2, 0x11));
}
