//! A team that has one rack brings in its own machines, and takes no address of another team.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::silent;
use crate::common::Api;
use crate::common::rack::{column, mac, machine};

async fn team(api: &Api) -> String {
    let kinds = ["machines", "reservations"];
    let rule = json!({"verbs": ["write"], "kinds": kinds, "selector": {"rack": "r1"}});
    api.service_account("team", json!([rule])).await
}

/// A sheet with the machine `m3`.
fn sheet(address: &str) -> Value {
    let text = format!("name,mac,address,labels.rack\nm3,{},{address},r1\n", mac(3));
    json!({"file": STANDARD.encode(text)})
}

#[tokio::test]
async fn a_team_imports_a_new_machine_with_its_address() {
    let api = Api::with_machines(2).await;
    let user = team(&api).await;
    api.lease(2, 90).await;
    api.lease(3, 91).await;
    let refused = api.by(&user, "POST /import/machines", sheet("10.77.0.90"));
    let told = silent(refused.await, 403, &["m2"]);
    assert!(told.contains("the address 10.77.0.90"), "{told}");
    for (request, results) in [
        ("POST /dry-run/import/machines", "created created"),
        ("POST /import/machines", "created created"),
        ("POST /import/machines", "unchanged unchanged"),
    ] {
        let answer = api.by(&user, request, sheet("10.77.0.91")).await;
        let answer = answer.expect(200).json();
        assert_eq!(column(&answer, "result"), results, "{request}");
    }
    let reservation = api.get("/api/v1/reservations/10.77.0.91").await;
    assert_eq!(reservation.json()["machine"], "m3");
}

#[tokio::test]
async fn a_team_applies_a_new_machine_with_its_address() {
    let api = Api::with_machines(2).await;
    let user = team(&api).await;
    let reservation =
        |name: &str| json!({"kind": "reservation", "address": "10.77.0.9", "machine": name});
    api.by(&user, "POST /apply", json!([machine(4), reservation("m4")]))
        .await
        .expect(403);
    api.by(&user, "POST /apply", json!([machine(3), reservation("m3")]))
        .await
        .expect(200);
}

#[tokio::test]
async fn a_guessed_address_that_the_team_may_not_reserve_is_left_out() {
    let api = Api::with_machines(2).await;
    let user = team(&api).await;
    api.lease(2, 90).await;
    let text = format!("name,mac,PXE IP,labels.rack\nm3,{},10.77.0.90,r1\n", mac(3));
    let answer = api
        .by(
            &user,
            "POST /import/machines",
            json!({"file": STANDARD.encode(text)}),
        )
        .await
        .expect(200);
    assert_eq!(column(&answer.json(), "result"), "created");
    assert!(
        answer.text.contains("column `PXE IP` was left out"),
        "{}",
        answer.text
    );
}

#[tokio::test]
async fn a_refusal_names_the_typo_for_which_the_only_macs_were_left_out() {
    let text = "name,Provisioning MAC\na,52:54:00:00:01:01\nb,52:54:00:00:01:0G\n";
    let answer = Api::new()
        .await
        .post(
            "/api/v1/import/machines",
            &json!({"file": STANDARD.encode(text)}),
        )
        .await;
    let refusal = answer.expect(422).text;
    assert!(
        refusal.contains("row 3: column `Provisioning MAC`"),
        "{refusal}"
    );
}
