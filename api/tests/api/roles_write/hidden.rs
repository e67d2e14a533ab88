//! Objects that the writer may not read.

use serde_json::json;

use super::{NONE, in_rack, rule, silent};
use crate::common::Api;
use crate::common::rack::{column, mac, machine};

#[tokio::test]
async fn a_hidden_machine_answers_like_a_missing_one() {
    let api = Api::with_machines(2).await;
    let user = api
        .service_account(
            "team",
            json!([
                in_rack(&["admin"]),
                rule("write", &["reservations"]),
                rule("use", &["bootenvs"])
            ]),
        )
        .await;
    let (by_mac, keys) = (
        format!("DELETE /machines/{}", mac(2)),
        json!({"keys": ["m2"]}),
    );
    let requests = [
        ("GET /machines/m2", NONE),
        ("GET /machines/m2/timeline", NONE),
        ("GET /machines/m2/install", NONE),
        ("GET /machines/m2/report", NONE),
        ("POST /machines", machine(2)),
        ("PUT /machines/m2", json!({"revision": 1, "macs": [mac(2)]})),
        ("PATCH /machines/m2", json!({"description": "x"})),
        ("DELETE /machines/m2", NONE),
        (&by_mac, NONE),
        ("DELETE /dry-run/machines/m2", NONE),
        ("PUT /machines/m2/lock", json!({})),
        ("PATCH /machines/m2/labels", json!({"slot": "2"})),
        ("POST /machines/m2/install", json!({"bootenv": "deb"})),
        (
            "POST /reservations",
            json!({"address": "10.77.0.9", "machine": "m2"}),
        ),
        (
            "POST /apply",
            json!([{"kind": "reservation", "address": "10.77.0.9", "machine": "m2"}]),
        ),
        (
            "POST /apply/preview",
            json!([{"kind": "machine", "name": "m2"}]),
        ),
        (
            "POST /apply",
            json!([{"kind": "machine", "name": "m2", "if": {"exists": false}}]),
        ),
        ("POST /bulk/machines/delete", json!({"select": keys})),
        (
            "POST /bulk/machines/label",
            json!({"select": keys, "labels": {"a": "b"}}),
        ),
        (
            "POST /bulk/machines/delete",
            json!({"select": {"label": "slot=2"}}),
        ),
    ];
    let answers = async || {
        let mut all = Vec::new();
        for (request, body) in &requests {
            let mut answer = api.by(&user, request, body.clone()).await.json();
            answer["revision"] = NONE;
            all.push((*request, answer));
        }
        for condition in ["if-none-match: *", "if-match: \"1\""] {
            all.push((
                condition,
                api.call("DELETE", "/api/v1/machines/m2", &[&user, condition], "")
                    .await
                    .json(),
            ));
        }
        all
    };
    let mut taken = machine(2);
    taken["labels"]["rack"] = "r1".into();
    api.by(&user, "PUT /machines/m2", taken.clone())
        .await
        .expect(403);
    let hidden = answers().await;
    api.delete("/api/v1/machines/m2").await.expect(204);
    for (hidden, missing) in hidden.into_iter().zip(answers().await) {
        assert_eq!(hidden, missing);
    }
    api.by(&user, "PUT /machines/m2", taken).await.expect(201);
}

#[tokio::test]
async fn conflicts_and_warnings_name_nothing_hidden() {
    let api = Api::with_machines(2).await;
    let others = json!([{"kind": "reservation", "address": "10.77.0.9", "machine": "m1"}, {"kind": "profile", "name": "payroll"}]);
    api.apply(&others).await.expect(200);
    let profiles = json!({"verbs": ["use"], "kinds": ["profiles"], "names": ["payrol"]});
    let user = api
        .service_account("team", json!([in_rack(&["admin"]), profiles]))
        .await;
    let mut new = machine(3);
    new["macs"] = json!([mac(2), mac(1)]);
    let told = silent(
        api.by(&user, "POST /machines", new.clone()).await,
        409,
        &["m2"],
    );
    assert!(
        told.contains("belongs to some machine that you may not read"),
        "{told}"
    );
    for request in [
        "POST /apply",
        "POST /apply/preview",
        "POST /sets/default/apply?prune=true",
    ] {
        let told = silent(api.by(&user, request, json!([new])).await, 409, &["m2"]);
        assert!(
            request.contains("prune") || told.contains("machine `m1`"),
            "{told}"
        );
    }
    silent(
        api.by(&user, "DELETE /machines/m1", NONE).await,
        409,
        &["10.77.0.9"],
    );
    let slip = json!({"profiles": ["payrol"]});
    let told = silent(
        api.by(&user, "PATCH /machines/m1", slip.clone()).await,
        200,
        &["payroll"],
    );
    assert!(told.contains("`payrol` does not exist"), "{told}");
    assert!(
        api.patch("/api/v1/machines/m1", &slip)
            .await
            .text
            .contains("payroll")
    );

    api.lease(2, 90).await;
    let network = api
        .service_account(
            "network",
            json!([rule("write", &["subnets", "reservations"])]),
        )
        .await;
    let subnet = json!({"dns_servers": ["10.77.0.90"]});
    silent(
        api.by(&network, "PATCH /subnets/lab", subnet.clone()).await,
        200,
        &["leased"],
    );
    assert!(
        api.patch("/api/v1/subnets/lab", &subnet)
            .await
            .text
            .contains("leased")
    );
    silent(
        api.by(
            &network,
            "PATCH /reservations/10.77.0.9",
            json!({"description": "x"}),
        )
        .await,
        200,
        &["m1"],
    );
    assert_eq!(
        api.get("/api/v1/reservations/10.77.0.9").await.json()["machine"],
        "m1"
    );
}

#[tokio::test]
async fn sets_and_pruning_leave_hidden_objects_out() {
    let api = Api::with_machines(3).await;
    api.post("/api/v1/sets/other/apply", &json!([machine(4)]))
        .await
        .expect(200);
    let user = api
        .service_account("team", json!([in_rack(&["write", "delete"])]))
        .await;
    assert_eq!(
        api.by(&user, "GET /sets", NONE).await.json()["items"],
        json!([{"name": "default", "objects": 2}])
    );
    assert_eq!(
        column(
            &api.by(&user, "GET /sets/default", NONE).await.json(),
            "key"
        ),
        "m1 m3"
    );
    silent(
        api.by(&user, "GET /sets/otter", NONE).await,
        404,
        &["other"],
    );
    api.by(&user, "DELETE /sets/other", NONE).await.expect(404);
    api.by(&user, "DELETE /sets/default", NONE)
        .await
        .expect(403);

    let writer = api
        .service_account("writer", json!([in_rack(&["write"])]))
        .await;
    api.by(
        &writer,
        "POST /sets/default/apply?prune=true",
        json!([machine(1)]),
    )
    .await
    .expect(403);
    let pruned = api
        .by(
            &user,
            "POST /sets/default/apply?prune=true",
            json!([machine(1)]),
        )
        .await
        .expect(200)
        .json();
    assert_eq!(column(&pruned, "result"), "unchanged deleted");
    assert_eq!(api.names("labels.rack").await, "m1 m2 m4");
}

#[tokio::test]
async fn the_reason_of_a_failed_trial_needs_the_permission_to_render() {
    let api = Api::with_machines(1).await;
    let failing = json!({"kernel_args": "{{ throw(message='rendered' ~ 'text') }}"});
    api.patch("/api/v1/bootenvs/deb", &failing)
        .await
        .expect(200);
    for (verb, is_told) in [("read", false), ("render", true)] {
        let user = api
            .service_account(
                verb,
                json!([
                    in_rack(&["write", "install", verb]),
                    rule("use", &["bootenvs", "templates"])
                ]),
            )
            .await;
        for request in ["POST /machines/m1/install", "PATCH /machines/m1"] {
            let told = api
                .by(&user, request, json!({"bootenv": "deb"}))
                .await
                .expect(422)
                .text;
            assert_eq!(
                told.contains("renderedtext"),
                is_told,
                "{verb} {request}: {told}"
            );
        }
    }
}
