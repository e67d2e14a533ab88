//! What an apply makes of a machine's bootenv, which people and installs have changed.

use crate::apply::{M1, ORDER, UNCHANGED, apply, became, m1, open_attempt, report, site};
use crate::common::Api;
use muster_raft::Cluster;
use muster_storage::model::InstallStatus;
use serde_json::{Value, json};

async fn install(api: &Api, status: InstallStatus) {
    let order = json!({"bootenv": "debian"});
    api.post(&format!("{ORDER}&reinstall=true"), &order)
        .await
        .expect(201);
    open_attempt(api).await;
    report(api, status).await;
}

async fn bootenv(api: &Api) -> Value {
    api.get(M1).await.expect(200).json()["bootenv"].take()
}

#[tokio::test]
async fn what_people_change_after_an_install_is_written_over_and_told() {
    let api = site(Cluster::solo().await).await;
    api.post("/api/v1/machines", &m1(json!({})))
        .await
        .expect(201);
    install(&api, InstallStatus::Done).await;
    let file = m1(json!({"bootenv": "discover"}));
    assert_eq!(became(&apply(&api, &file).await).0, "changed");
    let people_say = async |bootenv: &str| {
        let change = json!({"bootenv": bootenv});
        api.patch(M1, &change).await.expect(200);
    };
    let over = || ("changed", vec!["bootenv"], vec!["bootenv"], vec![]);
    for _ in 0..2 {
        people_say("local").await;
        assert_eq!(became(&apply(&api, &file).await), over());
        assert_eq!(bootenv(&api).await, "discover");
    }
    // What the next install makes of it stays, until somebody lets the machine boot as the file says.
    install(&api, InstallStatus::Done).await;
    assert_eq!(became(&apply(&api, &file).await), UNCHANGED);
    assert_eq!(bootenv(&api).await, "local");
    people_say("discover").await;
    assert_eq!(became(&apply(&api, &file).await), UNCHANGED);
    people_say("local").await;
    assert_eq!(became(&apply(&api, &file).await), over());
    assert_eq!(bootenv(&api).await, "discover");
}

#[tokio::test]
async fn what_an_install_changed_is_no_change_by_people_whatever_came_between() {
    let api = site(Cluster::solo().await).await;
    let file = m1(json!({"bootenv": "discover"}));
    apply(&api, &file).await;
    install(&api, InstallStatus::Done).await;
    // New keys: what was written is not to be told by its digest any more.
    let rotate = "/api/v1/cluster/rotate-keys";
    api.post(rotate, &json!({})).await.expect(200);
    assert_eq!(became(&apply(&api, &file).await), UNCHANGED);
    // A copy that was read, edited elsewhere and applied.
    let mut copy = api.get(M1).await.json();
    copy["labels"] = json!({"rack": "r1"});
    assert_eq!(became(&apply(&api, &copy).await).1, ["labels.rack"]);
    assert_eq!(became(&apply(&api, &file).await).1, ["labels.rack"]);
    assert_eq!(bootenv(&api).await, "local");
    // Another bootenv in the file.
    let file = m1(json!({"bootenv": "rescue"}));
    let expected = ("changed", vec!["bootenv"], vec![], vec![]);
    assert_eq!(became(&apply(&api, &file).await), expected);
}

#[tokio::test]
async fn a_file_that_newly_names_the_installer_is_told_how_the_install_ended() {
    let cases = [
        (Some(InstallStatus::Done), "already installed"),
        (Some(InstallStatus::Failed), "failed"),
        (None, "was cancelled"),
    ];
    for (status, expected) in cases {
        let api = site(Cluster::solo().await).await;
        apply(&api, &m1(json!({}))).await;
        match status {
            Some(status) => install(&api, status).await,
            None => {
                let order = json!({"bootenv": "debian"});
                api.post(ORDER, &order).await.expect(201);
                api.delete("/api/v1/machines/m1/install").await.expect(204);
            }
        }
        let answer = apply(&api, &m1(json!({"bootenv": "debian"}))).await;
        assert_eq!(became(&answer), UNCHANGED);
        let warning = answer["warnings"][0].as_str().unwrap();
        assert!(warning.contains(expected), "{warning}");
        let is_installed = warning.contains("already installed");
        assert_eq!(
            is_installed,
            status == Some(InstallStatus::Done),
            "{warning}"
        );
        let command = "`muster machines install m1 --bootenv debian`";
        assert!(warning.contains(command), "{warning}");
    }
}

#[tokio::test]
async fn params_that_a_file_repeats_stay_those_of_the_file() {
    let api = site(Cluster::solo().await).await;
    let params = json!({"a": 1, "b": {"c": [2]}});
    let with = |rack: &str, params: &Value| m1(json!({"labels": {"rack": rack}, "params": params}));
    apply(&api, &with("r1", &params)).await;
    assert_eq!(became(&apply(&api, &with("r1", &params)).await), UNCHANGED);
    let moved = apply(&api, &with("r2", &params)).await;
    assert_eq!(became(&moved).1, ["labels.rack"]);
    assert_eq!(api.get(M1).await.json()["params"], params);

    let fewer = json!({"a": 1});
    apply(&api, &with("r2", &fewer)).await;
    assert_eq!(api.get(M1).await.json()["params"], fewer);
}
