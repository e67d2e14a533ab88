//! `muster explain` and the OpenAPI document agree with what a node takes, field by field.

use std::collections::BTreeSet;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::LazyLock;

use muster_storage::model::ObjectKind;
use serde_json::{Value, json};

use crate::offered::calls::exchange;
use crate::process::{muster, serve, started};

fn explain(path: &str) -> String {
    let output = muster().args(["explain", path]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn line<'a>(text: &'a str, start: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(start))
}

/// The names in the list with this title.
fn listed<'a>(text: &'a str, title: &str) -> BTreeSet<&'a str> {
    let lines = text.lines().skip_while(|line| !line.starts_with(title));
    lines
        .skip(1)
        .map_while(|line| line.split_whitespace().next())
        .collect()
}

/// The short PEM texts of examples, each with a real one, as JSON.
static PEMS: LazyLock<[(String, String); 2]> = LazyLock::new(|| {
    let made = rcgen::generate_simple_self_signed(["muster.example.org".to_owned()]).unwrap();
    [
        ("CERTIFICATE", made.cert.pem()),
        ("PRIVATE KEY", made.signing_key.serialize_pem()),
    ]
    .map(|(what, real)| {
        (
            json!(format!(
                "-----BEGIN {what}-----\n...\n-----END {what}-----\n"
            ))
            .to_string(),
            json!(real).to_string(),
        )
    })
});

/// The fields that a new object needs and a stored one keeps.
const SECRETS: [&str; 3] = ["secret", "private_key", "tsig_secret"];

fn ask(dir: &Path, request: &str) -> Value {
    let request = PEMS.iter().fold(request.to_owned(), |text, (short, real)| {
        text.replace(short, real)
    });
    let answer = exchange(
        UnixStream::connect(dir.join("muster.sock")).unwrap(),
        &request,
    )["body"]
        .to_string();
    serde_json::from_str(&answer.replace(&PEMS[0].1, &PEMS[0].0)).unwrap()
}

/// Gives a bootenv what the source of its first named initrd needs, once the field `name` of the initrd has this value.
fn fit_initrd_source(bootenv: &mut Value, name: &str, value: &Value) {
    match (name, value.as_str()) {
        ("source", Some("file")) => {
            let path = bootenv["named_initrds"][0]["path"].clone();
            bootenv["files"] = json!([{"path": path, "template": "preseed"}]);
        }
        ("source", Some("iso")) | ("path", None) => {
            bootenv["system"] = "debian-12".into();
            bootenv["named_initrds"] = json!([{"name": "extra.gz", "source": "iso"}]);
        }
        _ => {}
    }
}

/// A driver whose protocol allows this value of a field. None if that of the example does.
fn fitting_driver(name: &str, value: &Value) -> Option<Value> {
    let url = "https://localhost:9/{id}";
    let hook =
        json!({"name": "lab", "protocol": "hook", "on_url": url, "off_url": url, "query_url": url});
    let proxmox = json!({"name": "lab", "protocol": "proxmox", "url": "https://localhost:9", "user": "a@pve!b", "secret": "c"});
    match (name, value.as_str()) {
        ("secret", _) | ("url" | "user" | "ca", Some(_)) | ("protocol", Some("proxmox")) => {
            Some(proxmox)
        }
        ("protocol", Some("hook")) => Some(hook),
        (_, Some(_)) if name.ends_with("_url") || name.ends_with("_pattern") => Some(hook),
        _ => None,
    }
}

/// Gives a zone the other fields that it needs to publish, if this value of the field `name` asks for them.
fn fit_publishing(zone: &mut Value, name: &str, value: &Value) {
    if name == "tsig_secret" || (name == "update_servers" && value.get(0).is_some()) {
        zone["update_servers"] = json!(["192.0.2.53"]);
        zone["tsig_key"] = "lab".into();
        zone["tsig_secret"] = "c2VjcmV0".into();
    }
}

/// A valid object, and a map in it whose fields are checked.
struct Sample<'a> {
    dir: &'a Path,
    kind: ObjectKind,
    object: Value,
    pointer: String,
}

impl Sample<'_> {
    fn is_secret(&self, name: &str) -> bool {
        SECRETS.contains(&name) || (self.pointer.as_str(), name) == ("/bmc", "password")
    }

    /// The object with another value for a field. Null leaves the field out.
    fn with(&self, name: &str, value: &Value) -> Value {
        let mut object = self.object.clone();
        if self.kind == ObjectKind::PowerDriver {
            object = fitting_driver(name, value).unwrap_or(object);
        }
        if self.kind == ObjectKind::Zone {
            fit_publishing(&mut object, name, value);
        }
        if (self.pointer.as_str(), name) == ("/relay_interfaces/0", "interface_id") {
            // It needs one of its two fields.
            object["relay_interfaces"][0]["link_address"] = "fe80::2".into();
        }
        if self.pointer == "/bmc"
            && matches!(
                (name, value.as_str()),
                ("driver", Some(_)) | ("user", None | Some(""))
            )
        {
            // It has either a driver or a login.
            object["bmc"] = json!({"driver": "lab", "address": "1"});
        }
        let is_step = self.pointer.ends_with("/steps/0") || self.pointer.ends_with("/always/0");
        if is_step {
            // The step may name the workflow of the example, which cannot run itself.
            object["name"] = "outer".into();
        }
        if self.pointer == "/classes/0/match" {
            // Nor can a class name itself.
            object["classes"][0]["name"] = "own".into();
        }
        if let Some(bootenv) = self.pointer.strip_suffix("/named_initrds/0") {
            fit_initrd_source(object.pointer_mut(bootenv).unwrap(), name, value);
        }
        let fields = object
            .pointer_mut(&self.pointer)
            .unwrap()
            .as_object_mut()
            .unwrap();
        if self.kind == ObjectKind::Reservation
            && [
                "mac",
                "client_id",
                "machine",
                "uuid",
                "circuit_id",
                "remote_id",
            ]
            .contains(&name)
        {
            // It needs exactly one client.
            fields.remove("machine");
            if value.is_null() {
                fields.insert(
                    if name == "circuit_id" {
                        "remote_id"
                    } else {
                        "circuit_id"
                    }
                    .to_owned(),
                    "x".into(),
                );
            }
        }
        if is_step {
            // A step does exactly one thing, and only some have a time-out.
            let things = [
                "task",
                "workflow",
                "install",
                "boot",
                "reboot",
                "power",
                "bios",
                "firmware",
                "bmc_password",
                "raid",
                "approve",
            ];
            fields.retain(|name, _| !things.contains(&name.as_str()));
            if name == "delegate_to" {
                fields.insert("task".to_owned(), "hello".into());
            } else if !things.contains(&name) || value.is_null() || *value == false {
                fields.insert(
                    if name == "boot" { "install" } else { "boot" }.to_owned(),
                    "rescue".into(),
                );
            }
        }
        if (self.kind, name) == (ObjectKind::Zone, "type") {
            let fitting = match value.as_str() {
                Some("AAAA") => "2001:db8::1",
                Some("CNAME" | "PTR") => "web",
                Some("MX") => "10 web",
                Some("SRV") => "0 0 389 web",
                _ => "10.77.0.1",
            };
            fields.insert("value".to_owned(), fitting.into());
        }
        let is_about_claims = name == "limit" && !value.is_null() || *value == json!(["claim"]);
        if self.kind == ObjectKind::Role && is_about_claims {
            // Only a rule for claims has a limit, and it is about pools.
            fields.clear();
            fields.insert("verbs".to_owned(), json!(["claim"]));
            fields.insert("kinds".to_owned(), json!(["pools"]));
        }
        if name == "final_file" {
            // It names one of the files of a bootenv that installs.
            fields.insert("installs".to_owned(), true.into());
            let file = json!({"path": "preseed.cfg", "template": "preseed"});
            fields.insert("files".to_owned(), json!([file]));
        }
        if name == "locks_profile" {
            fields.insert("profile".to_owned(), "rack".into());
        }
        if self.kind == ObjectKind::User && name == "password" {
            // Without one it is a service account, which needs roles.
            fields.insert("roles".to_owned(), json!([]));
        }
        fields.insert(name.to_owned(), value.clone());
        // Artifacts can only be patched, and there null does the same.
        fields.retain(|_, value| !value.is_null() || self.kind == ObjectKind::Artifact);
        object
    }

    /// The value that the node would store for the field, or its problem.
    fn stored(&self, name: &str, value: &Value) -> Result<Value, Value> {
        let mut object = self.with(name, value);
        let request = match self.kind {
            ObjectKind::Artifact => "PATCH /api/v1/dry-run/artifacts/debian/vmlinuz".to_owned(),
            ObjectKind::Settings => "PUT /api/v1/dry-run/settings/cluster".to_owned(),
            kind => format!("POST /api/v1/dry-run/{}", kind.plural()),
        };
        if name != "description" {
            object["description"] = "A dry run shows only objects that change".into();
        }
        if self.pointer == "/artifacts" && name == "grace_secs" {
            // The map is not shown while all its fields have their defaults.
            object["artifacts"]["verify_secs"] = 1.into();
        }
        if self.pointer == "/journal" && name == "audit_days" {
            object["journal"]["lease_days"] = 1.into();
        }
        let answer = ask(self.dir, &format!("{request} {object}"));
        let mut items = answer["items"].as_array().into_iter().flatten();
        let item = items.find(|it| it["kind"] == self.kind.singular());
        let field = item.and_then(|it| it.pointer(&format!("/after{}/{name}", self.pointer)));
        match answer.get("items") {
            Some(_) => Ok(field.cloned().unwrap_or_default()),
            None => Err(answer),
        }
    }

    fn check_fields(&self, path: &str, schema: &Value) {
        let text = explain(path);
        let explained = listed(&text, "Fields:");
        let described = schema["properties"]
            .as_object()
            .unwrap()
            .keys()
            .map(String::as_str);
        assert_eq!(
            explained,
            described
                .filter(|it| !["kind", "revision", "identity"].contains(it))
                .collect(),
            "{path}"
        );

        let refusal = self.stored("zzzzzz", &json!(1)).unwrap_err();
        let (_, taken) = refusal["detail"]
            .as_str()
            .unwrap()
            .split_once("expected")
            .unwrap();
        let taken = taken.split('`').skip(1).step_by(2);
        // The node names stored forms of secrets too, but does not take them.
        let taken = taken
            .filter(|it| !it.ends_with("sealed") && *it != "identity")
            .map(|it| it.trim_end_matches("_hash"));
        assert_eq!(explained, taken.collect(), "{path}");

        for name in explained {
            let path = format!("{path}.{name}");
            let text = explain(&path);
            self.check_absent(name, &text, schema);
            // Only the classes of a subnet can have pools.
            if !path.ends_with(".classes.pools") || self.kind == ObjectKind::Subnet {
                self.check_present(&path, name, &text, &schema["properties"][name]);
            }
        }
    }

    fn check_present(&self, path: &str, name: &str, text: &str, schema: &Value) {
        let example = line(text, &format!("Example: {name}: ")).expect(text);
        let example: Value = serde_json::from_str(example).unwrap();
        assert_eq!(example, schema["examples"][0], "{path}");
        let stored = self.stored(name, &example).expect(path);
        let inner = schema.get("items").unwrap_or(schema);
        // A field may have a short form, which is a text.
        if inner.get("properties").is_some() && !example.is_string() {
            let pointer = format!(
                "{}/{name}{}",
                self.pointer,
                if example.is_array() { "/0" } else { "" }
            );
            Self {
                object: self.with(name, &example),
                pointer,
                ..*self
            }
            .check_fields(path, inner);
        } else if self.is_secret(name) {
            assert_eq!(stored, "<secure>", "{path}");
        } else if path == "webhook.headers" {
            assert_eq!(stored, json!({"Authorization": "<secure>"}), "{path}");
        } else if path.ends_with(".diskless") {
            // The examples of all fields together must be valid, and `installs` is on. A flag that is off is not shown.
            assert_eq!((example.as_bool(), stored), (Some(false), Value::Null));
        } else if schema["writeOnly"] != true {
            assert_eq!(stored, example, "{path}");
        }
        for choice in listed(text, "Choices:") {
            let choice = if example.is_array() {
                json!([choice])
            } else {
                json!(choice)
            };
            assert_eq!(self.stored(name, &choice), Ok(choice), "{path}");
        }
        let wrong = match line(text, "Value:   ").unwrap() {
            "any JSON value" => return,
            "number" | "true or false" | "choice" => json!("many"),
            _ => json!([[[1], [2]], [[3], [4]]]),
        };
        let refusal = self.stored(name, &wrong).expect_err(path);
        assert!(
            refusal["field"]
                .as_str()
                .is_some_and(|it| it.contains(name)),
            "{path}: {refusal}"
        );
    }

    fn check_absent(&self, name: &str, text: &str, parent: &Value) {
        let is_required = line(text, "Value:").unwrap().ends_with("required");
        let required = parent["required"].as_array();
        assert_eq!(
            is_required,
            required.is_some_and(|it| it.contains(&name.into())),
            "{text}"
        );
        let stored = self.stored(name, &Value::Null);
        if is_required || self.is_secret(name) {
            let is_in_path = (self.kind, name) == (ObjectKind::Artifact, "path");
            assert!(stored.is_err() || is_in_path, "{text}");
            return;
        }
        let stored = stored.expect(text);
        if let Some(default) = parent["properties"][name].get("default") {
            assert_eq!(stored, *default, "{text}");
        }
        let stated = match line(text, "Default: ").expect(text) {
            "chosen by the cluster" => return assert!(stored.is_string(), "{text}"),
            "the defaults of its fields" => json!({}),
            "not set" => Value::Null,
            other => serde_json::from_str(other).unwrap_or_else(|_| other.into()),
        };
        assert_eq!(self.stored(name, &stated), Ok(stored), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn every_field_is_explained_as_the_node_takes_it() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = &scratch.path().join("n1");
    let _node = started(serve(dir).arg("--found"), dir);
    ask(dir, "PUT /api/v1/artifacts/debian/vmlinuz kernel");
    let document = ask(dir, "GET /openapi.json");
    for kind in ObjectKind::ALL {
        let text = explain(kind.singular());
        let object = serde_saphyr::from_str(text.split_once("Example:\n").unwrap().1).unwrap();
        let sample = Sample {
            dir,
            kind,
            object,
            pointer: String::new(),
        };
        let (first, rest) = kind.singular().split_at(1);
        sample.check_fields(
            kind.singular(),
            &document["components"]["schemas"][format!("{}{rest}Write", first.to_uppercase())],
        );
        if matches!(kind, ObjectKind::Provider | ObjectKind::Webhook) {
            // The node would call their URLs.
            continue;
        }
        // The examples of later kinds name this one.
        let applied = ask(dir, &format!("POST /api/v1/apply [{}]", sample.object));
        assert!(applied["items"].is_array(), "{applied}");
    }
}

#[test]
fn read_only_fields_are_explained_with_examples() {
    for (path, one) in [
        ("machine", "last_seen"),
        ("machine.install", "phase"),
        ("lease", "state"),
        ("node", "live"),
    ] {
        let text = explain(path);
        let names = listed(&text, "Read-only");
        assert!(names.contains(one), "{text}");
        for name in names {
            let text = explain(&format!("{path}.{name}"));
            assert!(
                text.contains("read-only") && text.contains("Example: "),
                "{text}"
            );
        }
    }
}
