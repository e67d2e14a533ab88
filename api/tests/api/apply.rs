//! What an apply does beside other people's changes, and beside an install.

use crate::common::Api;
use muster_raft::Cluster;
use muster_storage::Command;
use muster_storage::model::{Attempt, InstallStatus, InstallVerdict};
use serde_json::{Value, json};
use uuid::Uuid;

pub const M1: &str = "/api/v1/machines/m1";
const INSTALL: &str = "/api/v1/machines/m1/install";
/// Also of what has no kernel.
pub const ORDER: &str = "/api/v1/machines/m1/install?force=true";

pub fn m1(more: Value) -> Value {
    let mut machine = json!({"kind": "machine", "name": "m1", "macs": ["52:54:00:00:00:50"]});
    let more = more.as_object().unwrap().clone();
    machine.as_object_mut().unwrap().extend(more);
    machine
}

/// What an answer says of its last object: the result, what changed, what others had changed, what is
/// left.
pub fn became(answer: &Value) -> (&str, Vec<&str>, Vec<&str>, Vec<&str>) {
    let item = answer["items"].as_array().unwrap().last().unwrap();
    let names = |name: &str| {
        let names = item[name].as_array().unwrap().iter();
        names.map(|name| name.as_str().unwrap()).collect()
    };
    let result = item["result"].as_str().unwrap();
    (result, names("fields"), names("over"), names("left"))
}

pub const UNCHANGED: (&str, Vec<&str>, Vec<&str>, Vec<&str>) =
    ("unchanged", Vec::new(), Vec::new(), Vec::new());

pub async fn apply(api: &Api, object: &Value) -> Value {
    api.apply(&json!([object])).await.expect(200).json()
}

/// A cluster with what installs machines, and what they boot otherwise.
pub async fn site(cluster: Cluster) -> Api {
    let api = Api::on(cluster);
    let objects = json!([
        {"kind": "bootenv", "name": "debian", "installs": true},
        {"kind": "bootenv", "name": "discover"},
        {"kind": "bootenv", "name": "rescue"},
    ]);
    api.apply(&objects).await.expect(200);
    api
}

async fn phase(api: &Api) -> Value {
    api.get(INSTALL).await.expect(200).json()["phase"].take()
}

/// The machine and the present attempt to install it.
fn attempt(api: &Api) -> (Uuid, Attempt) {
    api.cluster.read(|state| {
        let machine = state.machine("m1").unwrap().uuid;
        (machine, state.install(machine).unwrap().present())
    })
}

pub async fn open_attempt(api: &Api) {
    let (machine, read) = attempt(api);
    let open = Command::OpenAttempt {
        machine,
        read,
        started: false,
        node: api.cluster.node_id(),
    };
    api.propose(open).await;
}

async fn say_installed(api: &Api) {
    report(api, InstallStatus::Done).await;
}

/// The machine says how its install has ended.
pub async fn report(api: &Api, status: InstallStatus) {
    let (machine, attempt) = attempt(api);
    let report = Command::Report {
        machine,
        body: String::new(),
        verdict: Some(InstallVerdict { attempt, status }),
        node: None,
    };
    api.propose(report).await;
}

#[tokio::test]
async fn a_file_that_did_not_change_leaves_an_install_and_what_others_set_alone() {
    // What the file says of the bootenv, and what the machine boots before it is installed.
    let cases = [
        (json!({}), "local"),
        (json!({"bootenv": "local"}), "local"),
        (json!({"bootenv": "debian"}), "debian"),
        (json!({"bootenv": "discover"}), "discover"),
    ];
    for (said, before) in cases {
        let api = site(Cluster::solo().await).await;
        let file = m1(said);
        apply(&api, &file).await;
        let others = json!({"labels": {"rack": "r1"}, "params": {"color": "blue"}});
        api.patch(M1, &others).await.expect(200);
        let unchanged = async |bootenv: &str| {
            let known = api.get(M1).await.expect(200).json();
            assert_eq!(known["bootenv"], bootenv, "{file}");
            assert_eq!(known["labels"], others["labels"]);
            assert_eq!(known["params"], others["params"]);
            assert_eq!(became(&apply(&api, &file).await), UNCHANGED, "{file}");
            assert_eq!(api.get(M1).await.json(), known, "{file}");
        };
        unchanged(before).await;
        let order = json!({"bootenv": "debian"});
        api.post(ORDER, &order).await.expect(201);
        unchanged("debian").await;
        assert_eq!(phase(&api).await, "armed");
        api.delete(INSTALL).await.expect(204);
        unchanged("local").await;
        api.post(ORDER, &order).await.expect(201);
        open_attempt(&api).await;
        unchanged("debian").await;
        assert_eq!(phase(&api).await, "open");
        say_installed(&api).await;
        unchanged("local").await;
        assert_eq!(phase(&api).await, "installed");
        // Another bootenv in the file is a change as ever.
        let changed = apply(&api, &m1(json!({"bootenv": "rescue"}))).await;
        assert_eq!(became(&changed).0, "changed");
        assert_eq!(api.get(M1).await.json()["bootenv"], "rescue");
    }
}

#[tokio::test]
async fn what_would_end_an_install_is_refused_with_the_command_that_cancels_it() {
    let api = site(Cluster::solo().await).await;
    apply(&api, &m1(json!({"bootenv": "local"}))).await;
    let order = json!({"bootenv": "debian"});
    api.post(ORDER, &order).await.expect(201);
    let file = json!([{"kind": "profile", "name": "p"}, m1(json!({"bootenv": "rescue"}))]);
    let (code, detail) = api.apply(&file).await.problem(409);
    assert_eq!(code, "conflict");
    assert!(detail.contains("`muster machines cancel m1`"), "{detail}");
    assert_eq!(phase(&api).await, "armed");
    api.get("/api/v1/profiles/p").await.problem(404);
    api.delete(INSTALL).await.expect(204);
    api.apply(&file).await.expect(200);
    assert_eq!(api.get(M1).await.json()["bootenv"], "rescue");
    api.post(ORDER, &order).await.expect(201);
    for refused in [
        api.patch(M1, &json!({"bootenv": "rescue"})).await,
        api.patch(M1, &json!({"bootenv": "local"})).await,
        api.put(M1, &m1(json!({}))).await,
    ] {
        let (_, detail) = refused.problem(409);
        assert!(detail.contains("`muster machines cancel m1`"), "{detail}");
    }
    api.patch(M1, &json!({"description": "noisy"}))
        .await
        .expect(200);
    assert_eq!(phase(&api).await, "armed");
}

#[tokio::test]
async fn an_apply_writes_what_the_file_names_takes_back_what_it_named_and_leaves_the_rest() {
    let api = site(Cluster::solo().await).await;
    let file = m1(json!({
        "bootenv": "rescue", "profiles": ["a", "b"], "labels": {"rack": "r1", "unit": "7"},
        "params": {"net": {"dns": "10.0.0.1", "mtu": 1500}},
    }));
    assert_eq!(became(&apply(&api, &file).await).0, "created");
    assert_eq!(became(&apply(&api, &file).await), UNCHANGED);

    let others = json!({
        "profiles": ["a"], "labels": {"rack": "r9", "unit": null, "owner": "ann"},
        "params": {"net": {"mtu": 9000, "ntp": "10.0.0.2"}, "color": "blue"},
    });
    api.patch(M1, &others).await.expect(200);
    let (result, fields, over, left) = (
        "changed",
        vec!["labels.rack", "labels.unit", "params.net.mtu", "profiles"],
        vec!["labels.rack", "labels.unit", "params.net.mtu", "profiles"],
        vec![],
    );
    assert_eq!(
        became(&apply(&api, &file).await),
        (result, fields, over, left)
    );
    let known = api.get(M1).await.json();
    assert_eq!(known["profiles"], json!(["a", "b"]));
    assert_eq!(
        known["labels"],
        json!({"rack": "r1", "unit": "7", "owner": "ann"})
    );
    let params =
        json!({"net": {"dns": "10.0.0.1", "mtu": 1500, "ntp": "10.0.0.2"}, "color": "blue"});
    assert_eq!(known["params"], params);

    // What goes from the file goes from the machine, and nothing else does.
    let shorter = m1(json!({"labels": {"rack": "r2"}, "params": {"net": {"mtu": 1500}}}));
    let answer = apply(&api, &shorter).await;
    let fields = vec![
        "bootenv",
        "labels.rack",
        "labels.unit",
        "params.net.dns",
        "profiles",
    ];
    let taken_back = json!(["bootenv", "labels.unit", "params.net.dns", "profiles"]);
    assert_eq!(answer["items"][0]["taken_back"], taken_back);
    assert_eq!(became(&answer), ("changed", fields, vec![], vec![]));
    let known = api.get(M1).await.json();
    assert_eq!(
        (&known["bootenv"], &known["profiles"]),
        (&json!("local"), &json!([]))
    );
    assert_eq!(known["labels"], json!({"rack": "r2", "owner": "ann"}));
    let params = json!({"net": {"mtu": 1500, "ntp": "10.0.0.2"}, "color": "blue"});
    assert_eq!(known["params"], params);
    assert_eq!(became(&apply(&api, &shorter).await), UNCHANGED);

    // Deleted by hand it is made anew, of the file alone.
    api.delete(M1).await.expect(204);
    assert_eq!(became(&apply(&api, &shorter).await).0, "created");
    assert_eq!(api.get(M1).await.json()["labels"], json!({"rack": "r2"}));
}

#[tokio::test]
async fn a_first_apply_takes_nothing_away_and_names_what_it_left() {
    let api = site(Cluster::solo().await).await;
    let machine = m1(
        json!({"bootenv": "rescue", "labels": {"rack": "r1", "owner": "ann"},
            "params": {"color": "blue"}}),
    );
    api.post("/api/v1/machines", &machine).await.expect(201);
    let file = m1(json!({"labels": {"rack": "r2"}}));
    let left = vec!["bootenv", "labels.owner", "params.color"];
    let expected = ("changed", vec!["labels.rack"], vec![], left);
    assert_eq!(became(&apply(&api, &file).await), expected);
    let known = api.get(M1).await.json();
    assert_eq!(known["bootenv"], "rescue");
    assert_eq!(known["labels"], json!({"rack": "r2", "owner": "ann"}));
    assert_eq!(known["params"], json!({"color": "blue"}));
    let expected = ("unchanged", vec![], vec![], vec![]);
    assert_eq!(became(&apply(&api, &file).await), expected);
    assert_eq!(api.get(M1).await.json(), known);
}

#[tokio::test]
async fn secrets_are_compared_and_never_told() {
    let api = site(Cluster::solo().await).await;
    let param = json!({"kind": "param", "name": "pw", "secure": true, "default": "sesame"});
    let machine = m1(json!({"params": {"pw": {"root": "hush"}}}));
    let user = json!({"kind": "user", "name": "ann", "password": "hunter2 again"});
    let file = json!([param, machine, user]);
    api.apply(&file).await.expect(200);
    let again = api.apply(&file).await.expect(200).json();
    let results = again["items"].as_array().unwrap().iter();
    let results: Vec<&Value> = results.map(|item| &item["result"]).collect();
    assert_eq!(results, ["unchanged"; 3]);

    api.patch(M1, &json!({"params": {"pw": "other"}}))
        .await
        .expect(200);
    let answer = apply(&api, &machine).await;
    let over = vec!["params.pw"];
    assert_eq!(became(&answer), ("changed", over.clone(), over, vec![]));
    let hidden = m1(json!({"params": {"pw": "<secure>"}}));
    assert_eq!(became(&apply(&api, &hidden).await).0, "unchanged");
    let password = json!({"password": "else password"});
    api.put("/api/v1/users/ann/password", &password).await;
    let over = vec!["password"];
    assert_eq!(
        became(&apply(&api, &user).await),
        ("changed", over.clone(), over, vec![])
    );
    let gone = became(&apply(&api, &m1(json!({}))).await).1.join(" ");
    assert_eq!(gone, "params.pw");
    assert_eq!(api.get(M1).await.json()["params"], json!({}));
    // Nothing that is kept of an apply has the value in it.
    let rows = api.cluster.read(|state| state.rows().unwrap());
    for row in rows {
        let text = String::from_utf8_lossy(&row.value.unwrap_or_default()).into_owned();
        for secret in ["hush", "hunter2", "sesame"] {
            assert!(!text.contains(secret), "{text}");
        }
    }
}

#[tokio::test]
async fn an_owner_a_list_and_settings_are_what_the_file_says() {
    let api = site(Cluster::solo().await).await;
    let reservation = |owner: Value| {
        let mut reservation = json!({"kind": "reservation", "address": "10.77.0.50"});
        let owner = owner.as_object().unwrap().clone();
        reservation.as_object_mut().unwrap().extend(owner);
        reservation
    };
    // The first apply meets another owner, and the second changes its own.
    let by_mac = reservation(json!({"mac": "52:54:00:00:00:50"}));
    api.post("/api/v1/reservations", &by_mac).await.expect(201);
    let file = json!([m1(json!({})), reservation(json!({"machine": "m1"}))]);
    api.apply(&file).await.expect(200);
    let known = api.get("/api/v1/reservations/10.77.0.50").await.json();
    assert_eq!(
        (&known["mac"], &known["machine"]),
        (&Value::Null, &json!("m1"))
    );
    assert_eq!(
        became(&api.apply(&file).await.expect(200).json()),
        UNCHANGED
    );
    apply(&api, &reservation(json!({"client_id": "01"}))).await;

    let classes = json!([{"name": "a", "lease_secs": 60}]);
    let subnet = json!({"kind": "subnet", "name": "s", "cidr": "10.77.0.0/24", "classes": classes});
    apply(&api, &subnet).await;
    let others = json!({"classes": [{"name": "a"}, {"name": "b"}], "domain_name": "lab"});
    api.patch("/api/v1/subnets/s", &others).await.expect(200);
    assert_eq!(became(&apply(&api, &subnet).await).2, ["classes"]);
    let known = api.get("/api/v1/subnets/s").await.json();
    assert_eq!(known["classes"].as_array().unwrap().len(), 1);
    assert_eq!(known["domain_name"], "lab");

    // There is one, and it needs no name.
    api.patch("/api/v1/settings/cluster", &json!({"lease_secs": 60}))
        .await
        .expect(200);
    let settings = json!({"kind": "settings", "unknown_bootenv": "rescue"});
    let left = vec!["lease_secs"];
    let fields = vec!["unknown_bootenv"];
    assert_eq!(
        became(&apply(&api, &settings).await),
        ("changed", fields, vec![], left)
    );
    assert_eq!(became(&apply(&api, &settings).await), UNCHANGED);
}

#[tokio::test]
async fn a_schema_and_a_default_are_one_value_each() {
    let api = Api::on(Cluster::solo().await);
    let path = "/api/v1/params/size";
    let known = json!({"name": "size", "schema": {"enum": [{"cpu": 1}]}, "default": {"cpu": 1}});
    api.post("/api/v1/params", &known).await.expect(201);
    let file = json!({"kind": "param", "name": "size", "schema": {"type": "object"},
        "default": {"disk": 2}});
    let is_as_the_file_says = async || {
        let known = api.get(path).await.json();
        assert_eq!(known["schema"], file["schema"]);
        assert_eq!(known["default"], file["default"]);
    };
    let both = || vec!["default", "schema"];
    let expected = ("changed", both(), vec![], vec![]);
    assert_eq!(became(&apply(&api, &file).await), expected);
    is_as_the_file_says().await;
    assert_eq!(became(&apply(&api, &file).await), UNCHANGED);
    let others = json!({"schema": {"required": ["disk"]}, "default": {"cpu": 1}});
    api.patch(path, &others).await.expect(200);
    let expected = ("changed", both(), both(), vec![]);
    assert_eq!(became(&apply(&api, &file).await), expected);
    is_as_the_file_says().await;
}

#[tokio::test]
async fn a_request_that_comes_twice_is_answered_alike() {
    let api = site(Cluster::solo().await).await;
    let objects = json!([m1(json!({}))]).to_string();
    let key = ["idempotency-key: k1"];
    let first = api
        .call("POST", "/api/v1/apply", &key, objects.clone())
        .await;
    let second = api.call("POST", "/api/v1/apply", &key, objects).await;
    let first = first.expect(200).json();
    assert_eq!(first["items"][0]["created"], true);
    assert_eq!(second.expect(200).json(), first);
}

#[tokio::test]
async fn others_may_write_meanwhile() {
    let api = site(Cluster::solo().await).await;
    apply(&api, &m1(json!({}))).await;
    let files = (0..4).map(|n| m1(json!({"params": {"n": n}})));
    let labels = (0..4).map(|n| json!({format!("l{n}"): "x"}));
    let both = files.zip(labels).map(|(file, label)| {
        let api = &api;
        async move {
            let label = api.patch("/api/v1/machines/m1/labels", &label);
            let (file, label) = tokio::join!(apply(api, &file), label);
            label.expect(204);
            file
        }
    });
    futures::future::join_all(both).await;
    let known = api.get(M1).await.json();
    assert_eq!(known["labels"].as_object().unwrap().len(), 4, "{known}");
}

#[tokio::test]
async fn null_takes_away_what_others_set() {
    let api = site(Cluster::solo().await).await;
    let others = json!({"bootenv": "rescue", "profiles": ["p"], "loaders": {"bios": "pxelinux.0"},
        "labels": {"owner": "ann", "rack": "r1"}, "params": {"a": 1}});
    api.post("/api/v1/machines", &m1(others)).await.expect(201);
    let file = m1(
        json!({"bootenv": null, "profiles": "", "loaders": {"bios": null},
        "labels": {"owner": null}, "params": {"a": null}}),
    );
    let answer = apply(&api, &file).await;
    let fields = vec![
        "bootenv",
        "labels.owner",
        "loaders.bios",
        "params.a",
        "profiles",
    ];
    let left = vec!["labels.rack"];
    assert_eq!(became(&answer), ("changed", fields, vec![], left));
    let known = api.get(M1).await.json();
    assert_eq!(known["bootenv"], "local");
    assert_eq!(known["labels"], json!({"rack": "r1"}));
    assert_eq!(known["params"], json!({"a": null}));
    // What an object cannot do without, it keeps.
    api.apply(&json!([{"kind": "machine", "name": "m1", "macs": null}]))
        .await
        .problem(422);
    let user = json!({"kind": "user", "name": "ann", "password": "hunter2 again"});
    apply(&api, &user).await;
    let user = json!({"kind": "user", "name": "ann", "password": null});
    assert_eq!(became(&apply(&api, &user).await), UNCHANGED);
}

#[tokio::test]
async fn an_edited_copy_of_an_object_is_no_site_file() {
    let api = site(Cluster::solo().await).await;
    let file = m1(json!({"labels": {"rack": "r1"}}));
    apply(&api, &file).await;
    let others = json!({"labels": {"owner": "ann", "power": "7"}, "params": {"color": "blue"}});
    api.patch(M1, &others).await.expect(200);

    // Somebody reads the machine, edits it and applies that.
    let mut copy = api.get(M1).await.json();
    assert_eq!(became(&apply(&api, &copy).await), UNCHANGED);
    copy["labels"]["rack"] = "r2".into();
    copy["labels"].as_object_mut().unwrap().remove("power");
    let answer = apply(&api, &copy).await;
    let left = vec!["labels.power"];
    assert_eq!(
        became(&answer),
        ("changed", vec!["labels.rack"], vec![], left)
    );

    // The site file takes back nothing that it never had.
    let answer = apply(&api, &file).await;
    assert_eq!(
        became(&answer),
        ("changed", vec!["labels.rack"], vec![], vec![])
    );
    let known = api.get(M1).await.json();
    let labels = json!({"rack": "r1", "owner": "ann", "power": "7"});
    assert_eq!(
        (&known["labels"], &known["params"]),
        (&labels, &others["params"])
    );
}

#[tokio::test]
async fn the_installer_in_a_file_that_did_not_name_it_is_no_order_and_that_is_told() {
    let api = site(Cluster::solo().await).await;
    apply(&api, &m1(json!({"bootenv": "local"}))).await;
    api.post(ORDER, &json!({"bootenv": "debian"}))
        .await
        .expect(201);
    open_attempt(&api).await;
    say_installed(&api).await;
    let file = m1(json!({"bootenv": "debian"}));
    let answer = apply(&api, &file).await;
    assert_eq!(became(&answer), UNCHANGED);
    let warning = answer["warnings"][0].as_str().unwrap();
    assert!(
        warning.contains("`muster machines install m1 --bootenv debian`"),
        "{warning}"
    );
    assert_eq!(apply(&api, &file).await["warnings"], json!([]));
    assert_eq!(api.get(M1).await.json()["bootenv"], "local");
}

#[tokio::test]
async fn an_option_is_one_field_by_all_its_names() {
    let api = site(Cluster::solo().await).await;
    let subnet = |options: Value| json!({"kind": "subnet", "name": "s", "cidr": "10.77.0.0/24", "options": options});
    let by_number = subnet(json!({"42": "10.77.0.1", "26": 1500}));
    api.post("/api/v1/subnets", &by_number).await.expect(201);
    apply(&api, &subnet(json!({"ntp-servers": "10.77.0.2"}))).await;
    let known = api.get("/api/v1/subnets/s").await.json();
    assert_eq!(known["options"], json!({"42": "10.77.0.2", "26": "1500"}));
}
