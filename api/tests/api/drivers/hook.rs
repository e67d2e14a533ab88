//! The HTTP hook, against a bridge as those that are written for MAAS.

use std::time::{Duration, Instant};

use axum::http::Request;
use serde_json::{Value, json};

use super::service::{Mock, PORT, power, problem, site};
use crate::webhooks::receiver::HOST;

const ID: &str = "Gi1/3";

#[derive(Default)]
struct Bridge {
    is_on: bool,
    switched_at: Vec<Instant>,
    login: String,
    /// It answers 303 after it has switched.
    redirects: bool,
    fixed_answer: Option<(u16, String)>,
}

impl Mock for Bridge {
    fn answer(&mut self, request: &Request<String>) -> (u16, String) {
        assert_eq!(request.headers()["System_Id"], ID);
        assert!(request.body().is_empty() && !request.headers().contains_key("content-type"));
        request.headers()["authorization"]
            .to_str()
            .unwrap()
            .clone_into(&mut self.login);
        match (request.method().as_str(), request.uri().path()) {
            ("GET", "/Gi1%2F3/query") => {}
            ("POST", path @ ("/Gi1%2F3/on" | "/Gi1%2F3/off")) => {
                self.is_on = path.ends_with("on");
                self.switched_at.push(Instant::now());
                if self.redirects {
                    return (303, String::new());
                }
            }
            _ => return (404, String::new()),
        }
        let state = if self.is_on { "running" } else { "stopped" };
        self.fixed_answer
            .clone()
            .unwrap_or((200, format!("status : {state}")))
    }
}

fn driver(host: &str) -> Value {
    let url = |verb: &str| format!("https://{host}:{PORT}/{{id}}/{verb}");
    json!({"protocol": "hook", "on_url": url("on"), "off_url": url("off"), "query_url": url("query"), "secret": "pw"})
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_cycle_keeps_the_outlet_off_for_five_seconds() {
    let (api, bridge) = site::<Bridge>(driver(HOST), ID).await;
    bridge.lock().is_on = true;
    power(&api, "cycle", "done", "it is on").await;
    let times = bridge.lock().switched_at.clone();
    assert!(
        times.len() == 2 && times[1] - times[0] >= Duration::from_secs(5),
        "{times:?}"
    );
    assert_eq!(bridge.lock().login, "Bearer pw");
}

#[tokio::test]
#[ignore = "needs root"]
async fn after_a_redirect_the_state_decides() {
    let (api, bridge) = site::<Bridge>(driver(HOST), ID).await;
    *bridge.lock() = Bridge {
        is_on: true,
        redirects: true,
        ..Bridge::default()
    };
    power(&api, "cycle", "done", "it is on").await;
    assert_eq!(bridge.lock().switched_at.len(), 2);
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_hook_can_have_a_login_and_its_own_patterns() {
    let (api, bridge) = site::<Bridge>(driver(HOST), ID).await;
    bridge.lock().fixed_answer = Some((200, "POWER=ON".to_owned()));
    api.patch(
        "/api/v1/drivers/it",
        &json!({"user": "ann", "on_pattern": "=ON$"}),
    )
    .await
    .expect(200);
    power(&api, "on", "done", "on already").await;
    assert_eq!(bridge.lock().login, "Basic YW5uOnB3");
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_hook_has_the_guards_of_webhooks() {
    let (api, bridge) = site::<Bridge>(driver(HOST), ID).await;
    for (status, count, words) in [
        (307, 1, "redirects are not followed"),
        (200, 1, "matches neither"),
        (200, 300_000, "MiB"),
    ] {
        bridge.lock().fixed_answer = Some((status, "classified".repeat(count)));
        let problem = problem(&api).await;
        assert!(
            problem.contains(words) && !problem.contains("classified"),
            "{problem}"
        );
    }
    for (change, words) in [
        (json!({"ca": null}), "`ca`"),
        (driver("localhost"), "loopback"),
    ] {
        api.patch("/api/v1/drivers/it", &change).await.expect(200);
        let problem = problem(&api).await;
        assert!(problem.contains(words), "{problem}");
    }
}
