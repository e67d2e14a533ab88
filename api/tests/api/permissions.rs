//! Every route asks for permissions, and the built-in roles may what the manual says.

use std::fmt::Write as _;

use muster_types::routes::ROUTES;
use serde_json::{Value, json};

use crate::common::Api;

const PAGE: &str = "../docs/reference/permissions.md";
const ROLES: [&str; 4] = ["monitoring", "viewer", "operator", "admin"];

/// A site whose objects are all called `it`. Whatever somebody reads of them has the word `classified`.
async fn site() -> Api {
    let api = Api::new().await;
    api.call("PUT", "/api/v1/artifacts/it", &[], "x")
        .await
        .expect(201);
    let objects = [
        json!({"kind": "template", "contents": "classified"}),
        json!({"kind": "bootenv", "kernel": "it", "installs": true}),
        json!({"kind": "param", "secure": true}),
        json!({"kind": "profile"}),
        json!({"kind": "content", "version": "1.0.0"}),
        json!({"kind": "medium"}),
        json!({"kind": "subnet", "cidr": "10.77.0.0/24"}),
        json!({"kind": "machine", "macs": ["52:54:00:00:00:50"], "params": {"it": "classified"}}),
        json!({"kind": "role"}),
        json!({"kind": "user", "roles": []}),
        json!({"kind": "webhook", "url": "http://localhost:9/", "secret": "classified and long enough"}),
    ];
    let named = objects.map(|mut object| {
        object["name"] = "it".into();
        object["description"] = "classified".into();
        object
    });
    api.apply(&json!(named)).await.expect(200);
    api
}

/// The method and the path of each route below `/api/v1`, in the order of the paths.
fn routes() -> impl Iterator<Item = (&'static str, String)> {
    let mut routes = Vec::from_iter(ROUTES.iter().filter(|it| it.is_versioned));
    routes.sort_by_key(|it| (&it.path, it.method));
    routes.into_iter().map(|it| (it.method, it.whole_path()))
}

/// Every route, as a request about `it`.
fn requests() -> impl Iterator<Item = String> {
    routes().map(|(method, path)| {
        let path = ["{key}", "{name}", "{id}"]
            .iter()
            .fold(path, |path, key| path.replace(key, "it"));
        format!(
            "{} {}",
            method.to_uppercase(),
            path.trim_start_matches("/api/v1")
        )
    })
}

#[tokio::test]
async fn every_route_refuses_a_user_without_permissions() {
    let api = site().await;
    let nobody = api.service_account("nobody", json!([])).await;
    let mut own = Vec::new();
    for request in requests() {
        api.by("authorization: Bearer mst_unknown", &request, json!({}))
            .await
            .expect(401);
        let status = api.by(&nobody, &request, json!({})).await.status.as_u16();
        own.extend((status != 403).then(|| format!("{request} {status}")));
    }
    assert_eq!(
        own,
        [
            "DELETE /dry-run/tokens/it 404",
            "GET /tokens 200",
            "DELETE /tokens/it 404",
            "GET /whoami 200",
            "GET /whoami/permissions 200"
        ]
    );
    for (method, path) in [
        ("GET", "/metrics"),
        ("HEAD", "/api/v1/cluster/backup"),
        ("HEAD", "/api/v1/machines/it"),
    ] {
        api.call(method, path, &[&nobody], "").await.expect(403);
    }
}

/// This user passes the table of routes. So a handler that does not ask for itself shows or changes something.
#[tokio::test]
async fn every_route_asks_about_the_object_itself() {
    let api = site().await;
    let kinds = muster_storage::model::ObjectKind::ALL.map(|it| it.plural());
    let rules = json!([{"verbs": ["admin"], "kinds": kinds, "names": ["other"]}, {"verbs": ["read"], "kinds": ["audit"]}]);
    let other = api.service_account("other", rules).await;
    let document = muster_api::rest::openapi_document();
    let before = api.cluster.read(muster_storage::State::revision);
    for ((method, path), request) in routes().zip(requests()) {
        let named = document["paths"][&path][method]["requestBody"]["$ref"].as_str();
        let example = named.and_then(|it| {
            document.pointer(&format!("{}/content/application~1yaml/example", &it[1..]))
        });
        let mut body = example.cloned().unwrap_or_default();
        for (field, value) in [
            ("name", json!("it")),
            ("bootenv", json!("it")),
            ("select", json!({"keys": ["it"]})),
        ] {
            if let Some(place) = body.get_mut(field) {
                *place = value;
            }
        }
        let query = match path.rsplit('/').next().unwrap() {
            _ if path.contains("/wait/") => "?for=exists&timeout_secs=0",
            "render" => "?template=it",
            "explain" => "?machine=it",
            "can" => "?verb=read&kind=machines",
            // A stream would never end. `roles_read` has its tests.
            "watch" => "?kinds=none",
            _ => "",
        };
        let answer = api.by(&other, &format!("{request}{query}"), body).await;
        let said = format!("{request}: {} {}", answer.status, answer.text);
        assert!(!matches!(answer.status.as_u16(), 405 | 500..), "{said}");
        assert!(!answer.text.contains("classified"), "{said}");
        assert!(
            !(path.contains('{') && answer.status.is_success()),
            "{said}"
        );
    }
    assert_eq!(
        api.cluster
            .read(|state| state.events_after(before).unwrap().next().cloned()),
        None
    );
}

/// `MUSTER_REWRITE=1` writes the table into the page.
#[tokio::test]
async fn the_built_in_roles_may_what_the_manual_says() {
    let none = Value::Null;
    #[rustfmt::skip]
    let actions = [
        ("read metrics", "GET /metrics", &none),
        ("see the status of the cluster", "GET /cluster", &none),
        ("list machines", "GET /machines", &none),
        ("list leases", "GET /leases", &none),
        ("read a template", "GET /templates/it", &none),
        ("see the history of a machine", "GET /history/machines/it", &none),
        ("render a template", "GET /machines/it/render?template=it", &none),
        ("add a machine", "PUT /machines/new", &json!({"macs": ["52:54:00:00:00:51"]})),
        ("change a machine", "PATCH /machines/it", &json!({"profiles": ["it"]})),
        ("install a machine", "POST /machines/it/install", &json!({"bootenv": "it"})),
        ("cancel an install", "DELETE /machines/it/install", &none),
        ("lock a machine", "PUT /machines/it/lock", &json!({})),
        ("delete a machine", "DELETE /machines/new", &none),
        ("reserve an address", "PUT /reservations/10.77.0.9", &json!({"machine": "it"})),
        ("change a profile", "PATCH /profiles/it", &json!({"description": "new"})),
        ("change a template", "PATCH /templates/it", &json!({"contents": "new"})),
        ("change a subnet", "PATCH /subnets/it", &json!({"description": "new"})),
        ("upload a file", "PUT /artifacts/new", &json!("bytes")),
        ("change settings", "PATCH /settings/cluster", &json!({"lease_secs": 60})),
        ("read secrets", "GET /machines/it/secrets", &none),
        ("read the audit log", "GET /audit", &none),
        ("list users", "GET /users", &none),
        ("give a user a role", "PATCH /users/it", &json!({"roles": ["viewer"]})),
        ("create a token for another user", "POST /users/it/tokens", &json!({"ttl_secs": 60})),
        ("change a webhook", "PATCH /webhooks/it", &json!({"description": "new"})),
        ("let a node join", "POST /cluster/join-tokens", &json!({"ttl_secs": 60})),
        ("make a backup", "GET /cluster/backup", &none),
    ];
    let mut rows = actions.map(|(action, ..)| format!("| {action} |"));
    for role in ROLES {
        let api = site().await;
        api.put("/api/v1/users/eve", &json!({"roles": [role]}))
            .await
            .expect(201);
        let headers = [
            &api.token("eve").await,
            "muster-passphrase: Y29ycmVjdCBob3JzZSBiYXR0ZXJ5",
        ];
        for (row, (_, request, body)) in rows.iter_mut().zip(actions) {
            let (method, path) = request.split_once(' ').unwrap();
            let root = if path == "/metrics" { "" } else { "/api/v1" };
            let body = if body.is_null() {
                String::new()
            } else {
                body.to_string()
            };
            let answer = api
                .call(method, &format!("{root}{path}"), &headers, body)
                .await;
            assert!(
                answer.status.is_success() || answer.status == 403,
                "{role} {request}: {}",
                answer.text
            );
            write!(
                row,
                " {} |",
                if answer.status == 403 {
                    "no"
                } else {
                    "**yes**"
                }
            )
            .unwrap();
        }
    }
    let head = format!(
        "| action | `{}` |\n|---|---|---|---|---|\n",
        ROLES.join("` | `")
    );
    let page = std::fs::read_to_string(PAGE).unwrap();
    let (above, rest) = page.split_once(&head).unwrap();
    let (written, below) = rest.split_once("\n\n").unwrap();
    match std::env::var_os("MUSTER_REWRITE") {
        Some(_) => {
            std::fs::write(PAGE, format!("{above}{head}{}\n\n{below}", rows.join("\n"))).unwrap()
        }
        None => assert_eq!(
            written,
            rows.join("\n"),
            "run this test with MUSTER_REWRITE=1"
        ),
    }
}

#[tokio::test]
async fn a_user_looks_after_itself() {
    let api = Api::new().await;
    let eve = api
        .service_account("eve", json!([{"verbs": ["read"], "kinds": ["users"]}]))
        .await;
    api.patch("/api/v1/users/eve", &json!({"password": "the first one"}))
        .await
        .expect(200);
    let password = json!({"password": "the second one"});
    for (request, body, status) in [
        ("PUT /users/eve/password", &password, 204),
        ("PATCH /users/eve", &password, 200),
        ("PATCH /users/eve", &json!({"roles": ["admin"]}), 403),
        ("POST /users/eve/tokens", &json!({"ttl_secs": 60}), 201),
        // The name is what the path says once it is decoded.
        ("PUT /users/%61dmin/password", &password, 403),
        ("DELETE /users/eve/tokens", &Value::Null, 204),
        ("GET /whoami", &Value::Null, 401),
    ] {
        assert_eq!(
            api.by(&eve, request, body.clone()).await.status,
            status,
            "{request}"
        );
    }
}

#[tokio::test]
async fn nobody_becomes_an_administrator_by_the_default_roles() {
    let api = Api::new().await;
    let settings = json!({"default_roles": ["admin"]});
    api.patch("/api/v1/settings/cluster", &settings)
        .await
        .expect(200);
    let mut user = json!({"kind": "user", "name": "bob", "password": "correct horse battery"});
    api.post("/api/v1/users", &user).await.problem(422);
    let refusal = api.apply(&json!([user])).await.expect(422).text;
    assert!(refusal.contains("default_roles"), "{refusal}");
    user["roles"] = json!(["admin"]);
    api.post("/api/v1/users", &user).await.expect(201);
}
