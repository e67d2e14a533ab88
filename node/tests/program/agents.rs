//! What a node gives an agent, and what it takes from one. curl plays the agent.

mod architectures;
mod files;
mod scripted;

use std::fs;
use std::process::Command;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};

use crate::process::workstation::{Workstation, WorkstationSite, until};
use crate::process::{Operator, said};

const ID: &str = "000102030405060708090a0b0c0d0e0f";
const MAC_OF_WEB6: &str = "52:54:00:00:00:06";

const OBJECTS: &str = r#"
- {kind: param, name: pin, secure: true}
- {kind: param, name: key, secure: true}
- {kind: profile, name: global, params: {pin: seven-green-herons, http-proxy: "http://proxy.example.org:3128", no-proxy: [.lab]}}
- {kind: machine, name: web3, macs: ['52:54:00:00:00:03']}
- {kind: machine, name: web6, macs: ['52:54:00:00:00:06']}
- {kind: task, name: plain, script: "true"}
- {kind: task, name: branch, script: "{% if machine.name == 'web6' %}{{ params.pin }}{% endif %}true"}
- {kind: task, name: record, profile: cluster, keeps: [key], script: "true"}
- {kind: task, name: use, profile: cluster, script: "echo {{ params.key }}"}
- {kind: workflow, name: two, steps: [{task: plain}, {task: branch}, {approve: Sure}]}
- {kind: workflow, name: keep, steps: [{task: record}, {task: use}]}
- {kind: workflow, name: for-another, steps: [{task: plain, delegate_to: web6}]}
- {kind: workflow, name: restart, steps: [{reboot: true}]}
"#;

struct Lab {
    site: WorkstationSite,
    desk: Workstation,
}

struct Agent<'a> {
    lab: &'a Lab,
    login: String,
    token: String,
}

impl Lab {
    fn new() -> Self {
        let desk = Workstation::new();
        let site = desk.site("lab");
        desk.done(&site.login);
        fs::write(desk.path("agent"), "agent").unwrap();
        desk.done("artifacts upload agent --path muster/agent-x86_64");
        Operator::of(&site.dir).apply(OBJECTS);
        Self { site, desk }
    }

    /// An agent that has the command for a machine.
    fn invite(&self, machine: &str) -> Agent<'_> {
        let command = self.desk.done(&format!("machines enroll {machine}"));
        let value = |name: &str| {
            let (_, rest) = command.split_once(name).unwrap();
            rest.split(' ').next().unwrap().to_owned()
        };
        Agent {
            lab: self,
            login: format!("Authorization: Bearer {}:{ID}", value("MUSTER_MACHINE=")),
            token: value("env MUSTER_TOKEN="),
        }
    }

    fn enrolled(&self, machine: &str) -> Agent<'_> {
        let agent = self.invite(machine);
        agent.post("enroll", json!({"token": agent.token})).unwrap();
        agent
    }

    fn log(&self) -> String {
        let output = self.desk.command("jobs logs 1 web3 -o table").output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }
}

impl Agent<'_> {
    /// Speaks HTTP/1.1, as the real agent does. Over HTTP/2, curl 7.88 loses a refusal that comes before its body is read.
    fn curl(&self) -> Command {
        let mut curl = self.lab.desk.program("curl");
        curl.args(["-sS", "--http1.1", "--cacert", "lab/ca.pem"]);
        curl.args(["-H", &self.login]);
        curl
    }

    /// The answer, or the refusal.
    fn post(&self, path: &str, body: Value) -> Result<Value, String> {
        let mut curl = self.curl();
        curl.arg("-d").arg(body.to_string());
        curl.arg(format!("{}/agent/v1/{path}", self.lab.site.url));
        let text = String::from_utf8(curl.output().unwrap().stdout).unwrap();
        serde_json::from_str(&text).map_err(|_| text.clone())
    }

    fn call_from(&self, host: &Value) -> Result<Value, String> {
        self.post("call", json!({"boot": ID, "process": ID, "host": host}))
    }

    fn script(&self) -> Value {
        let mut script = Value::Null;
        until("a script", || {
            script = self.call_from(&json!({})).unwrap()["script"].take();
            !script.is_null()
        });
        script
    }

    fn print(&self, script: &Value, offset: usize, text: &str) {
        let running = json!({"ticket": script["ticket"], "offset": offset, "log": BASE64_STANDARD.encode(text)});
        let answer = self.post("call", json!({"running": running})).unwrap();
        assert_eq!(answer["logged"], offset + text.len());
    }

    fn end(&self, script: &Value, mut ending: Value) {
        ending["ticket"] = script["ticket"].clone();
        ending["done"] = true.into();
        self.post("ending", ending).unwrap();
    }
}

#[test]
fn a_pasted_command_and_a_copied_disk_are_refused_with_an_alert() {
    let lab = Lab::new();
    let agent = lab.invite("web3");
    let enroll = |host: &Value| agent.post("enroll", json!({"token": agent.token, "host": host}));
    let refusal = enroll(&json!({"macs": [MAC_OF_WEB6]})).unwrap_err();
    assert!(
        refusal.contains("is machine `web6`, not `web3`"),
        "{refusal}"
    );
    until("the alert", || {
        lab.desk.done("events list").contains("wrong_host")
    });

    let virtual_one = json!({"macs": ["06:00:00:00:00:01"]});
    enroll(&virtual_one).unwrap();
    lab.desk.done("run plain web3");
    let refusal = agent
        .call_from(&json!({"macs": ["06:00:00:00:00:02"]}))
        .unwrap_err();
    assert!(refusal.contains("if its disk is a copy"), "{refusal}");
    assert_eq!(
        agent.call_from(&virtual_one).unwrap()["script"]["text"],
        "true"
    );
}

#[test]
fn secrets_that_a_script_was_not_given_are_masked_and_not_sent() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run two web3");
    agent.end(
        &agent.script(),
        json!({"secrets": {"token": "nine-grey-cranes"}}),
    );
    let script = agent.script();
    assert_eq!(script["secrets"], json!([]));

    let printed = "a nine-grey-cranes\nb seven-green-herons\n";
    let (first, rest) = printed.split_at(30);
    agent.print(&script, 0, first);
    assert_eq!(lab.log(), "a <secure>\n");
    agent.print(&script, first.len(), rest);
    assert_eq!(lab.log(), "a <secure>\nb <secure>\n");

    let log = BASE64_STANDARD.encode(printed);
    let outputs = json!({"join": "--token nine-grey-cranes"});
    agent.end(
        &script,
        json!({"log": log, "message": "has nine-grey-cranes", "outputs": outputs}),
    );
    assert_eq!(lab.log(), "a <secure>\nb <secure>\n");
    let job = lab.desk.check("jobs get 1 -o json", 0, "has <secure>");
    assert!(!job.contains("cranes"), "{job}");
}

#[test]
fn the_log_of_a_cancelled_job_is_masked_too() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run two web3");
    agent.end(
        &agent.script(),
        json!({"secrets": {"token": "nine-grey-cranes"}}),
    );
    let script = agent.script();
    lab.desk.done("jobs cancel 1");
    agent.end(
        &script,
        json!({"log": BASE64_STANDARD.encode("nine-grey-cranes\n")}),
    );
    assert_eq!(lab.log(), "<secure>\n");
}

#[test]
fn a_script_gets_the_proxy_but_not_for_the_nodes() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run plain web3");
    let script = agent.script();
    assert_eq!(script["proxy"]["url"], "http://proxy.example.org:3128");
    let except = json!(["localhost", "127.0.0.1", "::1", "127.0.0.1", ".lab"]);
    assert_eq!(script["proxy"]["except"], except);
}

#[test]
fn the_proxy_in_the_profile_of_a_task_beats_that_of_the_machine() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    Operator::of(&lab.site.dir).apply(
        r#"
- {kind: profile, name: cluster, params: {http-proxy: "http://cluster.example.org:3128", no-proxy: [.cluster]}}
- {kind: task, name: pull, profile: cluster, script: "true"}"#,
    );
    lab.desk.done("run pull web3");
    let script = agent.script();
    assert_eq!(script["proxy"]["url"], "http://cluster.example.org:3128");
    let except = json!(["localhost", "127.0.0.1", "::1", "127.0.0.1", ".cluster"]);
    assert_eq!(script["proxy"]["except"], except);
}

#[test]
fn a_script_is_not_sent_with_a_value_that_is_older_than_its_schema() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    let operator = Operator::of(&lab.site.dir);
    operator.apply(
        r#"
- {kind: task, name: reads, script: "echo {{ params.speed }}"}
- {kind: workflow, name: both, steps: [{task: plain}, {task: reads}]}"#,
    );
    lab.desk.done("run both web3 --param speed=fast");
    operator.apply("{kind: param, name: speed, schema: {type: integer}}");

    // The first script does not read the param.
    agent.end(&agent.script(), json!({}));
    until("the refusal", || {
        assert_eq!(agent.call_from(&json!({})).unwrap()["script"], Value::Null);
        let job = said(&lab.desk.command("jobs get 1 -o json").output().unwrap());
        job.contains("param `speed` in the order of the job does not fit")
    });
}

#[test]
fn a_secret_is_kept_in_the_profile_of_its_task() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run keep web3");
    agent.end(
        &agent.script(),
        json!({"secrets": {"key": "nine-grey-cranes"}}),
    );
    assert_eq!(agent.script()["text"], "echo nine-grey-cranes");
    let params = lab.desk.done("machines params web3 -o json");
    assert!(!params.contains("\"key\""), "{params}");
}

#[test]
fn a_script_on_a_claimed_machine_gets_only_the_secrets_that_its_pool_shares() {
    let lab = Lab::new();
    let operator = Operator::of(&lab.site.dir);
    operator.apply(
        r#"
- {kind: profile, name: cluster, params: {key: nine-grey-cranes}}
- {kind: task, name: print, script: "echo {{ params.pin }}"}
- {kind: task, name: need, needs: [pin], script: "true"}
- {kind: workflow, name: ask, steps: [{approve: Clean}]}
- {kind: pool, name: ci, release_workflow: ask, allow_unerased_disks: true}
- {kind: user, name: ann, robot: true, roles: [admin]}
"#,
    );
    lab.desk.done("machines offer web3 --pool ci");
    lab.desk.done("machines claim --pool ci --holder db");
    // The jobs of a holder get the secrets that the holder may read.
    lab.desk
        .done("machines transfer --holder db --to ann --yes");
    let agent = lab.enrolled("web3");
    for task in ["print", "need", "use"] {
        let output = lab
            .desk
            .command(&format!("run {task} web3"))
            .output()
            .unwrap();
        let text = said(&output);
        assert!(
            !output.status.success() && text.contains("shared_secrets"),
            "{task}: {text}"
        );
    }

    operator.apply("{kind: pool, name: ci, release_workflow: ask, allow_unerased_disks: true, shared_secrets: [key]}");
    lab.desk.done("run use web3");
    assert_eq!(agent.script()["text"], "echo nine-grey-cranes");
}

#[test]
fn a_secret_output_with_the_placeholder_fails_its_step() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run keep web3");
    agent.end(&agent.script(), json!({"secrets": {"key": "<secure>2"}}));
    let job = lab
        .desk
        .check("jobs get 1 -o json", 0, "stands for a hidden secret");
    assert!(job.contains("\"failed\""), "{job}");
}

#[test]
fn a_bmc_password_from_a_task_is_kept_whatever_it_contains() {
    let lab = Lab::new();
    Operator::of(&lab.site.dir).apply("{kind: task, name: login, keeps: [bmc], script: 'true'}");
    let agent = lab.enrolled("web3");
    lab.desk.done("run login web3 --yes");
    let bmc = json!({"address": "52:54:00:00:0b:03", "user": "muster", "password": "<secure>2"});
    agent.end(
        &agent.script(),
        json!({"secrets": {"bmc": bmc.to_string()}}),
    );
    lab.desk
        .check("machines get web3 -o json", 0, "52:54:00:00:0b:03");
}

#[test]
fn an_agent_does_a_step_for_another_machine() {
    let lab = Lab::new();
    let own = lab.enrolled("web3");
    let delegate = lab.enrolled("web6");
    lab.desk.done("run for-another web3");
    let script = delegate.script();
    delegate.print(&script, 0, "draining\n");
    assert_eq!(lab.log(), "draining\n");
    own.end(&script, json!({"message": "not its step"}));
    delegate.end(&script, json!({"message": "drained"}));
    lab.desk.check("jobs get 1 -o json", 0, "drained");
}

#[test]
fn a_refused_reboot_fails_its_step() {
    let lab = Lab::new();
    let agent = lab.enrolled("web3");
    lab.desk.done("run restart web3 --yes");
    let ticket = agent.call_from(&json!({})).unwrap()["reboot_ticket"].take();
    let ending = json!({"ticket": ticket, "message": "an inhibitor blocks it"});
    agent.post("ending", ending).unwrap();
    let job = lab
        .desk
        .check("jobs get 1 -o json", 0, "an inhibitor blocks it");
    assert!(job.contains("\"failed\""), "{job}");
}

#[test]
fn the_groups_of_a_script_follow_the_site_during_a_step() {
    let lab = Lab::new();
    let listing = r#"
- {kind: machine, name: web7, macs: ['52:54:00:00:00:07'], labels: {rack: r2}}
- {kind: machine, name: web8, macs: ['52:54:00:00:00:08'], labels: {rack: r1}}
- kind: task
  name: hosts
  groups: {rack: "rack={{ machine.labels.rack }}"}
  script: "{% for it in groups.rack %}{{ it.name }} {% endfor %}"
- {kind: task, name: none, script: "{{ groups | length }}"}
- {kind: workflow, name: list, steps: [{task: hosts}, {task: none}]}
"#;
    fs::write(lab.desk.path("listing.yaml"), listing).unwrap();
    lab.desk.done("apply -f listing.yaml");
    lab.desk.done("machines label web3 rack=r1");
    lab.desk.done("machines label web6 rack=r1");
    let [web3, web6, web7, web8] = ["web3", "web6", "web7", "web8"].map(|it| lab.enrolled(it));
    lab.desk.done("run list web3 web6 web7 web8 --yes");
    let first = web3.script();
    assert_eq!(first["text"], "web3 web6 web8 ");
    assert_eq!(web7.script()["text"], "web7 ");
    assert_eq!(web6.script()["text"], "web3 web6 web8 ");
    lab.desk.done("machines label web7 rack=r1");
    assert_eq!(web8.script()["text"], "web3 web6 web7 web8 ");
    web3.end(&first, json!({}));
    assert_eq!(web3.script()["text"], "0");
}
