//! How large objects and pages of them may be.

use crate::common::Api;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muster_storage::Command;
use muster_storage::command::PutMode;
use serde_json::{Value, json};

const MIB: usize = 1 << 20;

fn machine(number: usize, octets: usize) -> Value {
    let mac = format!("52:54:00:00:00:{number:02x}");
    let params = json!({"small": 1, "blob": "x".repeat(octets)});
    json!({"kind": "machine", "name": format!("m{number}"), "macs": [mac], "params": params})
}

#[tokio::test]
async fn an_object_has_a_limit_and_what_was_larger_stays() {
    let api = Api::new().await;
    let path = "/api/v1/machines/m1";
    let large = machine(1, 2 * MIB);
    let refused = [
        api.post("/api/v1/machines", &large).await,
        api.put(path, &large).await,
        api.apply(&json!([large])).await,
        api.post(
            "/api/v1/profiles",
            &json!({"name": "p", "params": large["params"]}),
        )
        .await,
        api.post(
            "/api/v1/bootenvs",
            &json!({"name": "b", "kernel_args": "x".repeat(2 * MIB)}),
        )
        .await,
    ];
    for answer in refused {
        let (code, detail) = answer.problem(422);
        assert_eq!(code, "invalid");
        assert!(detail.contains("`muster artifacts upload`"), "{detail}");
    }
    // As it was stored before the limit came.
    let mut object = large.clone();
    object.as_object_mut().unwrap().remove("kind");
    let object = serde_json::from_value(json!({ "machine": object })).unwrap();
    let mode = PutMode::Apply;
    api.propose(Command::Put { object, mode }).await;
    for answer in [
        api.apply(&json!([large])).await.expect(200).json(),
        api.patch(path, &json!({"labels": {"rack": "r1"}}))
            .await
            .expect(200)
            .json(),
    ] {
        let warning = answer["warnings"][0].as_str().unwrap();
        assert!(
            warning.starts_with("machine `m1`: params.blob: "),
            "{warning}"
        );
    }
    let more = json!({"params": {"more": "x".repeat(10_000)}});
    api.patch(path, &more).await.problem(422);
    let smaller = json!({"params": {"blob": "x"}});
    api.patch(path, &smaller).await.expect(200);
    api.patch(path, &more).await.expect(200);
}

#[tokio::test]
async fn a_page_ends_with_its_octets_and_says_where_to_go_on() {
    let api = Api::new().await;
    let count = 20;
    for number in 10..10 + count {
        api.apply(&json!([machine(number, MIB - 1024)]))
            .await
            .expect(200);
    }
    for list in ["machines", "events"] {
        let (mut seen, mut after) = (Vec::new(), None);
        loop {
            let query = after
                .map(|after| format!("?after={after}"))
                .unwrap_or_default();
            let path = format!("/api/v1/{list}{query}");
            let accepts = ["accept: application/json"];
            let answer = api
                .call("GET", &path, &accepts, String::new())
                .await
                .expect(200);
            assert!(answer.text.len() < 10 * MIB, "{}", answer.text.len());
            let page = answer.json();
            let items = page["items"].as_array().unwrap();
            seen.extend(items.iter().map(|item| item["revision"].as_u64().unwrap()));
            assert!(seen.is_sorted());
            match page["next"].as_str() {
                Some(next) => after = Some(next.to_owned()),
                None => break,
            }
        }
        assert!(seen.len() >= count, "{list}: {}", seen.len());
    }
}

#[tokio::test]
async fn a_spreadsheet_can_have_ten_mebibytes() {
    let api = Api::new().await;
    let import = async |bytes: usize| {
        let mut sheet = b"name,mac\nm1,52:54:00:00:00:01\n".to_vec();
        let empty_row = [vec![b' '; 999], vec![b'\n']].concat();
        sheet.extend(empty_row.iter().cycle().take(bytes - sheet.len()));
        let body = json!({"file": STANDARD.encode(sheet)});
        api.post("/api/v1/import/machines", &body).await
    };
    let (_, detail) = import(10 * MIB + 1).await.problem(413);
    assert!(detail.contains("10 MiB"), "{detail}");
    import(10 * MIB).await.expect(200);
}

#[tokio::test]
async fn raid_volumes_that_cannot_be_applied_are_refused_unless_they_are_stored() {
    let api = Api::new().await;
    let volumes = json!({"raid-volumes": [{"level": 1, "drives": ["a", "b".repeat(1000)]}]});
    let profile = json!({"name": "p", "params": volumes});
    let (_, detail) = api.post("/api/v1/profiles", &profile).await.problem(422);
    assert!(detail.contains("must be a short text"), "{detail}");
    let declared = json!({"name": "raid-volumes", "default": volumes["raid-volumes"]});
    api.post("/api/v1/params", &declared).await.problem(422);

    let object = serde_json::from_value(json!({ "profile": profile })).unwrap();
    let mode = PutMode::Apply;
    api.propose(Command::Put { object, mode }).await;
    let change = json!({"description": "still writable"});
    api.patch("/api/v1/profiles/p", &change).await.expect(200);
}
