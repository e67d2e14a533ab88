//! What somebody may not read is not there: in lists, searches, errors and explanations.

mod rendering;
mod streams;

use muster_render::machine_token::{self, Grant};
use serde_json::{Value, json};

use crate::common::rack::{column, mac};
use crate::common::{Api, RouterAnswer};

/// Rules to read the machines of a rack, with their leases and reservations.
fn rack(name: &str) -> Value {
    json!([{"verbs": ["read"], "kinds": ["machines", "leases", "reservations"], "selector": {"rack": name}}])
}

fn rule(verb: &str, kinds: &[&str]) -> Value {
    json!({"verbs": [verb], "kinds": kinds})
}

fn fields(names: &[&str]) -> Value {
    json!({"verbs": ["read"], "kinds": ["machines"], "fields": names})
}

/// A user who sends requests.
struct User<'a> {
    api: &'a Api,
    header: String,
}

impl<'a> User<'a> {
    async fn new(api: &'a Api, name: &str, rules: Value) -> Self {
        Self {
            api,
            header: api.service_account(name, rules).await,
        }
    }

    async fn with_role(api: &'a Api, role: &str) -> Self {
        api.post("/api/v1/users", &json!({"name": role, "roles": [role]}))
            .await
            .expect(201);
        Self {
            api,
            header: api.token(role).await,
        }
    }

    async fn get(&self, path: &str) -> RouterAnswer {
        self.api
            .by(&self.header, &format!("GET {path}"), Value::Null)
            .await
    }

    async fn json(&self, path: &str) -> Value {
        self.get(path).await.expect(200).json()
    }

    async fn column(&self, path: &str, field: &str) -> String {
        column(&self.json(path).await, field)
    }
}

#[tokio::test]
async fn lists_counts_and_next_keys_leave_out_hidden_machines() {
    // Hundreds of hidden machines lie between the two.
    let api = Api::with_machines(400).await;
    for name in ["m8", "m390"] {
        api.change(name, json!({"labels": {"rack": "own"}})).await;
    }
    let user = User::new(&api, "own", rack("own")).await;
    for list in [
        "/machines?",
        "/search/machines?where=name~m*&",
        "/search/machines?sort=labels.slot&",
    ] {
        let first = user.json(&format!("{list}limit=1")).await;
        let last = user
            .json(&format!(
                "{list}limit=1&after={}",
                first["next"].as_str().unwrap()
            ))
            .await;
        assert_eq!(
            [column(&first, "name"), column(&last, "name")],
            ["m8", "m390"],
            "{list}"
        );
        assert_eq!(last["next"], Value::Null, "{list}");
    }
    assert_eq!(user.json("/search/machines?count=true").await["count"], 2);
    assert_eq!(user.column("/machines?label=rack=r0", "name").await, "");
}

#[tokio::test]
async fn a_hidden_machine_answers_like_a_missing_one() {
    let (with, without) = (Api::with_machines(2).await, Api::with_machines(1).await);
    with.lease(2, 92).await;
    let uuid = with.get("/api/v1/machines/m2").await.json()["uuid"]
        .as_str()
        .unwrap()
        .to_owned();
    let mut rules = rack("r1");
    rules[0]["verbs"] = json!(["admin"]);
    let users = [
        User::new(&with, "r1", rules.clone()).await,
        User::new(&without, "r1", rules).await,
    ];
    let paths = [
        "/machines/KEY",
        "/machines/KEY/params",
        "/machines/KEY/secrets",
        "/machines/KEY/render?template=t",
        "/boot/explain?machine=KEY",
        "/leases/KEY",
        "/leases/KEY/why",
        "/watch?machine=KEY",
        "/events?key=KEY",
        "/wait/machines/KEY?for=exists&timeout_secs=0",
        "/wait/machines/KEY?for=deleted&timeout_secs=0",
        "/wait/machines/KEY?for=locked&timeout_secs=0",
        "/wait/leases/KEY?for=exists&timeout_secs=0",
    ];
    for key in ["m2", "m22", &mac(2), &uuid, "10.77.0.92"] {
        for path in paths.map(|it| it.replace("KEY", key)) {
            let mut answers = Vec::new();
            for user in &users {
                let mut answer = user.get(&path).await.json();
                answer
                    .as_object_mut()
                    .unwrap()
                    .retain(|name, _| name != "revision" && name != "history_since");
                answers.push(answer);
            }
            assert_eq!(answers[0], answers[1], "{path}");
            assert_ne!(answers[0]["status"], 403, "{path}");
        }
    }
    assert!(
        users[0]
            .get("/machines/m11")
            .await
            .text
            .contains("did you mean `m1`")
    );
}

#[tokio::test]
async fn hidden_fields_cannot_be_read_selected_or_sorted_by() {
    let api = Api::with_machines(2).await;
    let params = json!({"disk": {"serial": "S1"}, "disk.key": "private", "owner": "private"});
    api.change("m1", json!({"params": params, "description": "private"}))
        .await;
    api.put("/api/v1/machines/m1/lock", &json!({"reason": "private"}))
        .await
        .expect(200);
    api.lease(1, 91).await;
    let user = User::new(
        &api,
        "few",
        json!([fields(&["labels.rack", "params.disk"])]),
    )
    .await;
    for path in [
        "/machines",
        "/machines/m1",
        "/machines/m1/params",
        "/events",
        "/wait/machines/m1?for=exists",
        "/search/machines?fields=params,params.disk.key,labels,macs,locked,address,description",
    ] {
        let text = user.get(path).await.expect(200).text;
        assert!(text.contains("S1"), "{path}: {text}");
        for hidden in ["private", "slot", &mac(1), "10.77.0.91"] {
            assert!(!text.contains(hidden), "{path}: {text}");
        }
    }
    for (path, status) in [
        ("/search/machines?where=params.owner=private", 403),
        ("/search/machines?where=name=m1+or+locked", 403),
        ("/search/machines?sort=description", 403),
        ("/search/machines?sort=labels", 403),
        ("/machines?label=slot=1", 403),
        ("/watch?label=slot=1", 403),
        ("/wait/machines/m1?for=locked", 403),
        ("/boot/explain?machine=m1", 403),
        ("/machines/52:54:00:00:00:01", 404),
        ("/machines/10.77.0.91", 404),
    ] {
        assert_eq!(user.get(path).await.status, status, "{path}");
    }
    for (query, names) in [
        ("where=params.disk.serial=S1", "m1"),
        ("where=params.disk.key=private", ""),
        ("sort=labels.rack", "m2 m1"),
    ] {
        assert_eq!(
            user.column(&format!("/search/machines?{query}"), "name")
                .await,
            names,
            "{query}"
        );
    }
}

#[tokio::test]
async fn a_narrow_rule_and_a_wide_one_do_not_hide_each_other() {
    let api = Api::with_machines(3).await;
    let user = User::new(
        &api,
        "both",
        json!([fields(&["labels.rack"]), rack("r1")[0]]),
    )
    .await;
    assert_eq!(user.column("/machines", "bootenv").await, "local - local");
    for (condition, names) in [
        ("labels.slot=2", ""),
        ("labels.slot!=1", "m3"),
        ("labels.rack=r0", "m2"),
    ] {
        assert_eq!(
            user.column(&format!("/search/machines?where={condition}"), "name")
                .await,
            names,
            "{condition}"
        );
    }
}

#[tokio::test]
async fn leases_and_reservations_do_not_name_hidden_machines() {
    let api = Api::with_machines(2).await;
    api.post(
        "/api/v1/reservations",
        &json!({"address": "10.77.0.51", "machine": "m1"}),
    )
    .await
    .expect(201);
    api.lease(1, 51).await;
    api.lease(2, 92).await;
    let leases = User::new(
        &api,
        "leases",
        json!([rule("read", &["leases", "reservations"])]),
    )
    .await;
    let own = User::new(&api, "own", rack("r1")).await;
    for path in [
        "/leases",
        "/leases/10.77.0.51",
        "/leases/10.77.0.51/why",
        "/search/leases?fields=address,machine",
        "/reservations",
        "/events",
    ] {
        let text = leases.get(path).await.expect(200).text;
        assert!(
            text.contains("10.77.0.51") && !text.contains("m1"),
            "{path}: {text}"
        );
        let text = own.get(path).await.expect(200).text;
        assert!(
            text.contains("m1") && !text.contains("10.77.0.92"),
            "{path}: {text}"
        );
    }
    for list in ["leases", "reservations"] {
        let path = format!("/search/{list}?where=machine=m1");
        assert_eq!(leases.column(&path, "address").await, "");
        assert_eq!(own.column(&path, "address").await, "10.77.0.51");
    }
}

#[tokio::test]
async fn reasons_do_not_name_hidden_objects() {
    let api = Api::with_machines(1).await;
    api.post(
        "/api/v1/bootenvs",
        &json!({"name": "broken", "kernel": "private"}),
    )
    .await
    .expect(201);
    api.change("m1", json!({"bootenv": "broken"})).await;
    let (own, viewer) = (
        User::new(&api, "own", rack("r1")).await,
        User::with_role(&api, "viewer").await,
    );
    for path in [
        "/machines",
        "/machines/m1",
        "/boot/explain?machine=m1",
        "/search/machines?where=problems~*private*",
    ] {
        assert!(
            viewer.get(path).await.expect(200).text.contains("private"),
            "{path}"
        );
        assert!(
            !own.get(path).await.expect(200).text.contains("private"),
            "{path}"
        );
    }
    assert_eq!(
        own.column("/search/machines?where=problems~*private*", "name")
            .await,
        ""
    );
    assert_eq!(own.json("/machines/m1").await["available"], false);
}

#[tokio::test]
async fn metrics_have_a_permission_of_their_own() {
    let api = Api::new().await;
    let (own, monitoring) = (
        User::new(&api, "own", rack("r1")).await,
        User::with_role(&api, "monitoring").await,
    );
    api.call("GET", "/metrics", &[&own.header], "")
        .await
        .expect(403);
    api.call("GET", "/metrics", &[&monitoring.header], "")
        .await
        .expect(200);
    for path in ["/events", "/watch", "/nodes"] {
        monitoring.get(path).await.expect(403);
    }
}

#[tokio::test]
async fn users_say_whether_they_are_service_accounts() {
    let api = Api::new().await;
    api.service_account("ci", rack("r1")).await;
    let person = api
        .post(
            "/api/v1/users",
            &json!({"name": "ann", "password": "a long enough password"}),
        )
        .await;
    assert_eq!(person.expect(201).json()["robot"], false);
    let service_accounts = api
        .get("/api/v1/search/users?where=robot+and+name!=admin")
        .await
        .expect(200)
        .json();
    assert_eq!(column(&service_accounts, "name"), "ci");
    api.put("/api/v1/users/ci", &service_accounts["items"][0])
        .await
        .expect(200);
}

#[tokio::test]
async fn a_machine_token_is_good_for_its_machine_and_not_for_the_api() {
    let api = Api::with_machines(2).await;
    let [own, other] =
        ["m1", "m2"].map(|name| api.cluster.read(|state| state.machine(name).unwrap().uuid));
    let grant = Grant::Boot(api.cluster.now().plus_secs(3600));
    let token = machine_token::text(&api.cluster.keyring().unwrap(), own, grant).unwrap();
    assert!(machine_token::is_good(&api.cluster, own, &token));
    assert!(!machine_token::is_good(&api.cluster, other, &token));
    let header = format!("authorization: Bearer {token}");
    for request in [
        "GET /whoami",
        "GET /machines/m1",
        "GET /machines/m1/secrets",
        "GET /events",
        "DELETE /machines/m1",
    ] {
        api.by(&header, request, Value::Null).await.expect(401);
    }
}
