//! No request about something that does not exist is answered as if it was done.

use muster_types::routes::ROUTES;
use serde_json::{Value, json};

use crate::common::Api;

#[tokio::test]
async fn every_route_with_a_name_refuses_one_that_does_not_exist() {
    let api = Api::new().await;
    let mut wrong = Vec::new();
    for route in ROUTES.iter().filter(|it| it.path.contains('{')) {
        let declared = &route.endpoint.declaration;
        let key = if route.path.contains("leases") {
            "192.0.2.9"
        } else {
            "typo"
        };
        let parts = route
            .path
            .split('/')
            .map(|it| if it.starts_with('{') { key } else { it });
        let path = Vec::from_iter(parts).join("/");
        let (body, query) = match declared.name {
            // These create what they name, or tell of an address that nobody has.
            "PUT_OBJECT" | "UPLOAD_ARTIFACT" | "EXPLAIN_LEASE" | "GET_PAST_LEASE" => continue,
            _ if path.ends_with("/apply") => continue,
            "CHECK_PERMISSION" => (Value::Null, "?verb=read&kind=machines"),
            _ => {
                let (_, schema) = (route.endpoint.body)();
                (
                    schema.get("examples").map_or(json!({}), |it| it[0].clone()),
                    "",
                )
            }
        };
        let method = declared.method.to_uppercase();
        let body = if ["GET", "HEAD", "DELETE"].contains(&&*method) {
            String::new()
        } else {
            body.to_string()
        };
        let answer = api
            .call(
                &method,
                &format!("/api/v1{path}{query}"),
                &["tus-resumable: 1.0.0"],
                body,
            )
            .await;
        if !answer.status.is_client_error() {
            wrong.push(format!("{method} {path}: {}", answer.status));
        }
    }
    assert_eq!(wrong, [""; 0]);
    let answer = api.delete("/api/v1/users/admni/tokens").await.expect(404);
    assert!(
        answer.text.contains("did you mean `admin`"),
        "{}",
        answer.text
    );
}
