//! What an export has, whoever makes it.

use std::collections::BTreeSet;
use std::fs;

use muster_storage::model::ObjectKind;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use crate::process::workstation::Workstation;
use crate::roles::by;
use crate::site_files::logged_in;

/// Is in every secret of these tests.
pub const MARK: &str = "hush";

/// Webhooks are not called on loopback, and nothing listens on this port.
const NOWHERE: &str = "https://localhost:9";

/// Texts with a credential in them.
const FORMS: [&str; 7] = [
    "http://ana:SECRET@proxy.example.org:3128",
    "see https://SECRET@git.example.org/site.git",
    "https://ci.example.org/run?ref=main&token=SECRET",
    "'https://hooks.slack.com/services/T1/B2/SECRET'",
    "MUSTER_TOKEN=mst_SECRET",
    "https://store.example.org/i.raw?sig=SECRET",
    "http://bob:pa/SECRET@mirror.example.org/",
];

/// Makes the objects of a site from a seed.
pub struct Generator(StdRng);

impl Generator {
    fn secret(&mut self) -> String {
        format!("{MARK}-Secret-{:032x}", self.0.random::<u128>())
    }

    /// A text with a credential in it.
    fn text(&mut self) -> String {
        let form = FORMS.choose(&mut self.0).unwrap();
        form.replace("SECRET", &self.secret())
    }

    /// A BMC that is never called, because its MAC has no lease.
    fn bmc(&mut self, mac: &str) -> Value {
        json!({"address": mac, "user": "root", "password": self.secret()})
    }

    fn webhook(&mut self, name: &str, path: &str, format: &str) -> Value {
        let url = format!("{NOWHERE}/{}", path.replace("SECRET", &self.secret()));
        let mut hook = json!({"name": name, "url": url, "format": format, "secret": self.secret(),
            "events": ["alert.minority"]});
        if self.0.random() {
            hook["headers"] = json!({"Authorization": self.secret(), "secret": self.secret()});
        }
        hook
    }

    /// A role that reads some fields of each kind.
    fn role_of_fields(&mut self) -> Value {
        let rules = ObjectKind::ALL.map(|kind| {
            let schema = kind.schema();
            let names = schema.get("properties").unwrap().as_object().unwrap();
            let mut fields = Vec::from_iter(names.keys().filter(|_| self.0.random()).cloned());
            fields.push(kind.key_field().to_owned());
            json!({"verbs": ["read"], "kinds": [kind.plural()], "fields": fields})
        });
        json!({"name": "fields", "rules": rules})
    }

    /// Objects with a secret in every place that can have one. A new kind needs a line here.
    fn objects(&mut self, kind: ObjectKind) -> Value {
        match kind {
            ObjectKind::Role => json!([
                self.role_of_fields(),
                {"name": "reader", "rules": [{"verbs": ["read"], "kinds": ["*"]}]},
                {"name": "tenant", "rules": [{"verbs": ["claim"], "kinds": ["pools"]}]},
                {"name": "team", "rules": [{"verbs": ["write"], "kinds": ["machines"], "selector": {"rack": "r1"}}]},
            ]),
            ObjectKind::Settings => json!([{"name": "cluster", "lease_secs": 600}]),
            ObjectKind::Content => json!([{"name": "ours", "version": "1.0.0",
                "templates": [{"name": "packed", "contents": self.text()}]}]),
            ObjectKind::Param => json!([
                {"name": "pin", "secure": true, "default": self.secret()},
                {"name": "proxy", "default": [self.text()]},
            ]),
            ObjectKind::Profile => {
                let texts = FORMS.map(|form| form.replace("SECRET", &self.secret()));
                json!([{"name": "p", "params": {"pin": self.secret(), "deep": {"a": texts},
                    "bios-settings": {"AdminPassword": self.secret(), "SysPwd": self.secret(), "BootMode": "Uefi"}}}])
            }
            ObjectKind::Template => {
                json!([{"name": "t", "contents": format!("a\n{}\nb\n", self.text())}])
            }
            // Artifacts are uploaded, and `logged_in` has done that.
            ObjectKind::Artifact => json!([]),
            ObjectKind::Medium => json!([{"name": "os", "mirror": self.text()}]),
            ObjectKind::Bootenv => {
                json!([{"name": "live", "kernel": "vmlinuz", "kernel_args": self.text()}])
            }
            ObjectKind::PowerDriver => {
                let url = format!("{NOWHERE}/{{id}}?token={}", self.secret());
                let keyed = format!("{NOWHERE}/{{id}}/with/key/{MARK}");
                let query_url = format!("{NOWHERE}?id={{id}}&k={MARK}");
                json!([{"name": "plugs", "protocol": "hook", "on_url": keyed, "off_url": url, "query_url": query_url,
                    "secret": self.secret()}, {"name": "lab", "protocol": "wol"},
                    {"name": "pve", "protocol": "proxmox", "url": format!("{NOWHERE}/{MARK}"), "user": "a@pve!b", "secret": MARK}])
            }
            ObjectKind::Machine => json!([
                {"name": "m1", "macs": ["52:54:00:00:01:01"], "labels": {"rack": "r1"}, "profiles": ["p"],
                    "bmc": self.bmc("52:54:00:00:02:01"), "params": {"pin": self.secret(), "proxy": [self.text()]}},
                {"name": "m2", "macs": ["52:54:00:00:01:02"], "params": {"pin": self.secret()}},
                {"name": "m4", "macs": ["52:54:00:00:01:04"], "bmc": {"driver": "lab", "address": "52:54:00:00:01:04"}},
            ]),
            ObjectKind::Subnet => json!([{"name": "lab", "cidr": "192.0.2.0/24", "mode": "off",
                "options": {"67": self.text()}}]),
            ObjectKind::Subnet6 => json!([{"name": "lab", "cidr": "2001:db8::/64", "mode": "off"}]),
            ObjectKind::Reservation => json!([{"address": "192.0.2.9", "machine": "m1"},
                {"address": "192.0.2.10", "circuit_id": "port-1", "remote_id": "switch-1"}]),
            ObjectKind::User => json!([{"name": "eve", "password": self.secret()}]),
            ObjectKind::Provider => {
                json!([{"name": "sso", "issuer": NOWHERE, "client_id": "muster",
                "public_client_secret": self.secret()}])
            }
            ObjectKind::Webhook => json!([
                self.webhook("slack", "hooks/SECRET", "slack"),
                self.webhook("teams", "workflows/SECRET?api-version=1", "teams"),
                self.webhook("ci", "trigger?token=SECRET", "standard"),
                self.webhook("cmdb", "muster", "standard"),
            ]),
            ObjectKind::Certificate => {
                let made = rcgen::generate_simple_self_signed(["muster.example.org".to_owned()]);
                let made = made.unwrap();
                json!([{"name": "site", "chain": made.cert.pem(), "private_key": made.signing_key.serialize_pem()}])
            }
            ObjectKind::Task => {
                json!([{"name": "tell", "script": format!("echo {}", self.text())}])
            }
            ObjectKind::Workflow => json!([{"name": "ask", "steps": [{"approve": "Clean"}]},
                {"name": "w", "steps": [{"task": "tell", "params": {"proxy": [self.text()]}}]}]),
            ObjectKind::MachinePool => {
                json!([{"name": "ci", "release_workflow": "ask", "allow_unerased_disks": true}])
            }
            ObjectKind::DiscoveryRule => {
                json!([{"name": "dell", "match": {"vendor": "Dell"}, "machine_name": "{serial}"}])
            }
            ObjectKind::Expected => {
                json!([{"name": "m3", "serial": "7XK2Q53", "bmc": self.bmc("52:54:00:00:02:03")}])
            }
            ObjectKind::Zone => json!([{"name": "lab.example"}]),
        }
    }

    pub fn site(seed: u64) -> Vec<Value> {
        let mut generator = Self(StdRng::seed_from_u64(seed));
        let mut site = Vec::new();
        for kind in ObjectKind::ALL {
            for mut object in generator.objects(kind).as_array().unwrap().clone() {
                object["kind"] = kind.singular().into();
                object["description"] = generator.text().into();
                site.push(object);
            }
        }
        let service_accounts =
            ROLES.map(|role| json!({"kind": "user", "name": role, "roles": [role]}));
        site.into_iter().chain(service_accounts).collect()
    }
}

/// Each has a service account of the same name.
const ROLES: [&str; 5] = ["reader", "viewer", "tenant", "team", "fields"];

/// What a command prints on standard output.
pub fn printed(user: &Workstation, line: &str) -> String {
    let output = user.command(line).output().unwrap();
    let said = crate::process::said(&output);
    assert!(output.status.success(), "{line}: {said}");
    String::from_utf8(output.stdout).unwrap()
}

/// Applies a file that must change nothing, and returns the kinds in it.
pub fn apply_unchanged(user: &Workstation, who: &str, file: &str, case: &str) -> BTreeSet<String> {
    let results = printed(user, &format!("{who} apply -f {file}"));
    let rows = results.lines().skip(1);
    let kinds = rows.map(|row| {
        assert!(row.trim_end().ends_with(" unchanged"), "{case}: {row}");
        row.split(' ').next().unwrap().to_owned()
    });
    kinds.collect()
}

pub fn apply(user: &Workstation, objects: &[Value]) {
    fs::write(user.path("site.json"), json!(objects).to_string()).unwrap();
    user.done("apply -f site.json");
}

#[test]
fn any_export_has_no_secret_and_applies_without_a_change() {
    let (user, site) = logged_in();
    apply(&user, &Generator::site(0));
    let [reader, viewer, tenant, team, fields] = ROLES.map(|role| by(&user, &site, role));
    user.done("machines offer m2 --pool ci");
    user.done(&format!("{tenant} machines claim --pool ci --holder db"));
    let all_kinds = BTreeSet::from(ObjectKind::ALL.map(|kind| kind.singular().to_owned()));
    let admin = String::new();
    for seed in 1..=2 {
        apply(&user, &Generator::site(seed));
        // Who exports, who applies that, and whether it has all kinds.
        for (name, maker, applier, has_all_kinds) in [
            ("fields", &fields, &admin, true),
            ("admin", &admin, &admin, true),
            ("reader", &reader, &admin, true),
            ("viewer", &viewer, &admin, false),
            ("tenant", &tenant, &admin, false),
            ("team", &team, &team, false),
        ] {
            let case = format!("seed {seed}, export by {name}");
            eprintln!("{case}");
            let exported = printed(&user, &format!("{maker} export"));
            let is_secret = |line: &&str| line.contains(MARK) || line.contains("PRIVATE KEY");
            assert_eq!(exported.lines().find(is_secret), None, "{case}");
            let is_partial = exported.contains("partial: true");
            assert_eq!(is_partial, name == "fields", "{case}");

            fs::write(user.path("export.yaml"), exported).unwrap();
            let kinds = apply_unchanged(&user, applier, "export.yaml", &case);
            assert!(kinds.contains("machine"), "{case}");
            assert_eq!(kinds == all_kinds, has_all_kinds, "{case}: {kinds:?}");
        }
        // So every secret still has its value.
        apply_unchanged(&user, &admin, "site.json", &format!("seed {seed}"));
    }
}

#[test]
fn a_partial_object_removes_no_field() {
    let (user, _site) = logged_in();
    let port = json!({"kind": "reservation", "address": "192.0.2.10", "circuit_id": "port-1",
        "remote_id": "switch-1", "description": "d"});
    let subnet = json!({"kind": "subnet", "name": "lab", "cidr": "192.0.2.0/24", "mode": "off"});
    apply(&user, &[subnet, port]);
    let parts = "- {kind: reservation, address: 192.0.2.10, circuit_id: port-1, partial: true}
- {kind: artifact, path: vmlinuz, partial: true}";
    fs::write(user.path("parts.yaml"), parts).unwrap();
    assert_eq!(apply_unchanged(&user, "", "parts.yaml", "parts").len(), 2);
}

/// The URLs of webhooks and a driver, a header and a param.
fn site_with_credentials() -> [Value; 4] {
    let url = format!("{NOWHERE}/{MARK}/{{id}}");
    [
        json!({"kind": "driver", "name": "plugs", "protocol": "hook", "on_url": url, "off_url": url, "query_url": url}),
        json!({"kind": "webhook", "name": "chat", "url": format!("{NOWHERE}/hooks/{MARK}"), "format": "slack",
            "secret": MARK, "events": ["alert.minority"]}),
        json!({"kind": "webhook", "name": "ci", "url": format!("{NOWHERE}/muster"), "secret": MARK,
            "headers": {"Authorization": MARK}, "events": ["alert.minority"]}),
        json!({"kind": "profile", "name": "p", "params": {"proxy": format!("http://ana:{MARK}@one")}}),
    ]
}

#[test]
fn another_cluster_asks_for_the_credentials_that_an_export_hides() {
    let user = Workstation::new();
    let sites = ["a", "b"].map(|name| user.site(name));
    user.done(&sites[0].login);
    apply(&user, &site_with_credentials());
    user.done("machines delete a-1");
    let exported = printed(&user, "export");
    for part in ["url: <secure>", "/muster\n", "http://ana:<secure>@one"] {
        assert!(
            exported.replace('"', "").contains(part),
            "{part}: {exported}"
        );
    }
    fs::write(user.path("export.yaml"), exported).unwrap();

    user.done(&sites[1].login);
    let asked = user.check("apply -f export.yaml", 1, "--secrets");
    let (_, form) = asked.split_once("--secrets FILE:\n").unwrap();
    let mut form: Vec<Value> = serde_saphyr::from_str(form).unwrap();
    for object in site_with_credentials() {
        let is_its = |entry: &&mut Value| entry["name"] == object["name"];
        let entry = form.iter_mut().find(is_its).unwrap();
        for (field, value) in entry.as_object_mut().unwrap() {
            *value = object[field].clone();
        }
    }
    fs::write(user.path("secrets.json"), json!(form).to_string()).unwrap();
    user.done("apply -f export.yaml --secrets secrets.json");
    apply_unchanged(&user, "", "site.json", "the original");
}

#[test]
fn an_edited_export_neither_moves_nor_loses_nor_shows_a_credential() {
    let (user, _site) = logged_in();
    apply(&user, &site_with_credentials());
    let exported = printed(&user, "export");
    let edit = |from, to| fs::write(user.path("edit.yaml"), exported.replace(from, to)).unwrap();
    edit("@one", "@two");
    user.check(
        "apply -f edit.yaml",
        1,
        "params.proxy: `<secure>` stands for",
    );

    edit("format: slack", "format: teams");
    let shown = user.check("diff -f edit.yaml", 1, "+format: teams");
    assert!(!shown.contains(MARK), "{shown}");
    user.check("apply -f edit.yaml", 0, "changed: format\n");
    user.check("webhooks get chat", 0, MARK);
}

#[test]
fn an_export_says_what_it_leaves_out() {
    let (user, site) = logged_in();
    apply(&user, &Generator::site(0));
    user.done("machines offer m2 --pool ci");
    user.done("machines lock a-1");
    let said = user.done("export out");
    for part in [
        "the 1 member of pool `ci`",
        "the contents of 1 artifact",
        "1 lock",
        "--secrets",
        "leases",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    assert!(!said.contains("your roles"), "{said}");
    let pools = fs::read_to_string(user.path("out/pools.yaml")).unwrap();
    assert!(pools.contains("# The members of pools"), "{pools}");

    let export_by = |name| format!("{} export {name}", by(&user, &site, name));
    user.check(&export_by("team"), 0, "any object that your roles hide");
    user.check(&export_by("fields"), 0, "the fields that you may not read");
}

#[test]
fn built_in_content_is_exported_whole() {
    let user = Workstation::new();
    let site = user.site("a");
    user.done(&site.login);
    user.done("content install debian-13 kubernetes");
    let exported = printed(&user, "export -o json");
    let is_hidden = muster_input::secrets::has_hidden_part;
    assert!(exported.contains("kubeadm"));
    assert!(!is_hidden("", &serde_json::from_str(&exported).unwrap()));
}

#[test]
fn the_variables_of_a_script_reach_another_cluster() {
    let user = Workstation::new();
    let sites = ["a", "b"].map(|name| user.site(name));
    user.done(&sites[0].login);
    let script = "curl https://ci/?token=$tok\ncurl https://$user:$pass@host/\n";
    apply(
        &user,
        &[
            json!({"kind": "task", "name": "t", "script": script}),
            json!({"kind": "template", "name": "t", "contents": script}),
        ],
    );
    user.done("machines delete a-1");
    user.done("export out");
    user.done(&sites[1].login);
    user.done("apply -f out");
    apply_unchanged(&user, "", "site.json", "the original");
}
