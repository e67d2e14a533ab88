//! What users may do who are not the administrator.

use std::collections::BTreeSet;

use crate::common::{Answer, Api};
use serde_json::{Value, json};

/// What is for the administrator alone, of all that the API's description names.
const REFUSED: &[&str] = &[
    "delete /api/v1/cluster/join-tokens",
    "delete /api/v1/nodes/{key}",
    "delete /api/v1/users/{key}",
    "delete /api/v1/users/{name}/tokens",
    "get /api/v1/cluster/backup",
    "patch /api/v1/users/{key}",
    "post /api/v1/bulk/users/delete",
    "post /api/v1/bulk/users/patch",
    "post /api/v1/cluster/drain",
    "post /api/v1/cluster/finalize",
    "post /api/v1/cluster/join-tokens",
    "post /api/v1/cluster/renew-certificates",
    "post /api/v1/cluster/replace",
    "post /api/v1/cluster/rotate-keys",
    "post /api/v1/cluster/transfer",
    "post /api/v1/nodes/{key}/fail",
    "post /api/v1/users",
    "post /api/v1/users/{name}/tokens",
    "put /api/v1/users/{key}",
    "put /api/v1/users/{name}/password",
];

/// A user and its token.
struct User<'a> {
    api: &'a Api,
    bearer: String,
}

impl<'a> User<'a> {
    async fn new(api: &'a Api, name: &str) -> Self {
        let user = json!({"name": name, "password": "one"});
        api.post("/api/v1/users", &user).await.expect(201);
        let path = format!("/api/v1/users/{name}/tokens");
        let made = api.post(&path, &json!({"ttl_secs": 600})).await;
        let made = made.expect(201).json();
        let bearer = format!("authorization: Bearer {}", made["token"].as_str().unwrap());
        Self { api, bearer }
    }

    async fn call(&self, method: &str, path: &str, body: &Value) -> Answer {
        let headers = [self.bearer.as_str(), "accept: application/json"];
        let body = body.to_string();
        self.api.call(method, path, &headers, body).await
    }
}

#[tokio::test]
async fn a_user_is_refused_what_gives_rights_and_nothing_else() {
    let api = Api::new().await;
    let eve = User::new(&api, "eve").await;
    let document = api.get("/openapi.json").await.expect(200).json();
    let mut refused = BTreeSet::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        for method in methods.as_object().unwrap().keys() {
            let asked = path
                .replace("{key}", "admin")
                .replace("{name}", "admin")
                .replace("{id}", "none")
                // A stream would never end.
                .replace("/watch", "/watch?kinds=none");
            let answer = eve.call(&method.to_uppercase(), &asked, &json!({})).await;
            let status = answer.status.as_u16();
            // What is described is served.
            assert!(
                !matches!(status, 405 | 500..=502),
                "{method} {path}: {}",
                answer.text
            );
            if status == 403 {
                refused.insert(format!("{method} {path}"));
                let (code, detail) = answer.problem(403);
                assert_eq!(code, "forbidden");
                assert!(detail.contains("`admin`"), "{detail}");
            }
        }
    }
    let of_users = REFUSED.iter().filter(|route| route.contains("/users"));
    let dry_runs = of_users.map(|route| route.replace("/v1", "/v1/dry-run"));
    let expected: BTreeSet<String> = REFUSED
        .iter()
        .map(ToString::to_string)
        .chain(dry_runs)
        .collect();
    assert_eq!(refused, expected);
    eve.call("HEAD", "/api/v1/cluster/backup", &json!({}))
        .await
        .expect(403);
}

#[tokio::test]
async fn a_user_looks_after_itself() {
    let api = Api::new().await;
    let eve = User::new(&api, "eve").await;
    let own = "/api/v1/users/eve";
    let password = json!({"password": "two"});
    eve.call("PUT", &format!("{own}/password"), &password)
        .await
        .expect(204);
    eve.call("PATCH", own, &password).await.expect(200);
    let tokens = format!("{own}/tokens");
    eve.call("POST", &tokens, &json!({"ttl_secs": 60}))
        .await
        .expect(201);
    eve.call("GET", "/api/v1/users/admin", &json!({}))
        .await
        .expect(200);
    // The name is what the path says once it is decoded.
    let other = "/api/v1/users/%61dmin/password";
    eve.call("PUT", other, &password).await.problem(403);
    eve.call("DELETE", &tokens, &json!({})).await.expect(204);
    eve.call("GET", own, &json!({})).await.problem(401);
}

#[tokio::test]
async fn no_other_way_leads_to_more_rights() {
    let api = Api::new().await;
    let eve = User::new(&api, "eve").await;
    let template = json!({"kind": "template", "name": "t", "contents": "x"});
    for user in ["eve", "admin", "bob"] {
        let user = json!({"kind": "user", "name": user, "password": "mine"});
        let bundle = json!([template, user]);
        let answer = eve.call("POST", "/api/v1/apply", &bundle).await;
        assert_eq!(answer.problem(403).0, "forbidden");
    }
    api.get("/api/v1/templates/t").await.problem(404);
    eve.call("POST", "/api/v1/apply", &json!([template]))
        .await
        .expect(200);
    // By which the cluster would go on to a schema that has no way back.
    let settings = "/api/v1/settings/cluster";
    let changed = json!({"finalize_after_secs": 1});
    eve.call("PUT", settings, &changed).await.problem(403);
    eve.call("PATCH", settings, &changed).await.problem(403);
    eve.call("PATCH", settings, &json!({"lease_secs": 600}))
        .await
        .expect(200);
    // What the administrator did is not told to others who send it again.
    let made = api
        .call(
            "DELETE",
            "/api/v1/users/bob/tokens",
            &["idempotency-key: k"],
            "",
        )
        .await;
    made.expect(204);
    let again = ["idempotency-key: k", eve.bearer.as_str()];
    api.call("DELETE", "/api/v1/users/bob/tokens", &again, "")
        .await
        .problem(403);
}

#[tokio::test]
async fn a_file_with_users_is_applied_as_long_as_they_stay() {
    let api = Api::new().await;
    let eve = User::new(&api, "eve").await;
    let apply = async |password: &str, contents: &str| {
        let user = json!({"kind": "user", "name": "admin", "password": password});
        let template = json!({"kind": "template", "name": "t", "contents": contents});
        let bundle = json!([template, user]);
        eve.call("POST", "/api/v1/apply", &bundle).await
    };
    let password = json!({"password": "theirs"});
    api.put("/api/v1/users/admin/password", &password)
        .await
        .expect(204);
    for contents in ["a", "b"] {
        apply("theirs", contents).await.expect(200);
    }
    apply("mine", "c").await.problem(403);
    let template = api.get("/api/v1/templates/t").await.json();
    assert_eq!(template["contents"], "b");
}
