//! The user data of claims: what is accepted, what is refused, and what a tenant learns.

use std::io::Write as _;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};

use crate::common::Api;

const CONFIG: &str = "#cloud-config\nhostname: shop\n";
const BROKEN: &str = "#cloud-config\nhostname: shop\nfinal_message: a: b\n";

/// The pool `ci` with the machines `m1` to `mN`.
async fn site(count: usize) -> Api {
    let api = Api::with_machines(count).await;
    let objects = json!([
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
        {"kind": "template", "name": "data", "contents": r#"{{ params["user-data"] | json }}"#},
    ]);
    api.apply(&objects).await.expect(200);
    let machines = Vec::from_iter((1..=count).map(|number| format!("m{number}")));
    let offer = json!({"pool": "ci", "machines": machines});
    api.post("/api/v1/pooled/offer", &offer).await.expect(200);
    api
}

fn order(user_data: &str) -> Value {
    json!({"pool": "ci", "holder": format!("h{}", uuid::Uuid::new_v4().simple()), "user_data": user_data})
}

/// Claims a machine, and returns what its templates see.
async fn stored(api: &Api, user_data: &str) -> String {
    let claim = api
        .post("/api/v1/claims", &order(user_data))
        .await
        .expect(200)
        .json();
    let name = claim["machines"][0]["name"].as_str().unwrap();
    let path = format!("/api/v1/machines/{name}/render?template=data");
    serde_json::from_str(&api.get(&path).await.expect(200).text).unwrap()
}

fn packed(bytes: impl AsRef<[u8]>) -> String {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes.as_ref()).unwrap();
    BASE64_STANDARD.encode(encoder.finish().unwrap())
}

/// With the mixed line ends of Terraform's `cloudinit_config`.
fn multipart(parts: &[&str]) -> String {
    let mut text =
        "Content-Type: multipart/mixed; boundary=\"B\"\nMIME-Version: 1.0\r\n\r\n--B".to_owned();
    for part in parts {
        text += "\r\nContent-Transfer-Encoding: 7bit\r\nContent-Type: text/plain\r\nX-Merge-Type: list(append)\r\n\r\n";
        text += part;
        text += "\r\n--B";
    }
    text + "--\r\n"
}

#[tokio::test]
async fn user_data_is_unpacked() {
    let windows = "\u{feff}#cloud-config\r\nhostname: shop\r\n".encode_utf16();
    let parts = multipart(&[CONFIG, "#!/bin/sh\n"]);
    let cases = [
        (packed(CONFIG), CONFIG),
        (
            packed(Vec::from_iter(windows.flat_map(u16::to_le_bytes))),
            CONFIG,
        ),
        (packed(&parts), parts.as_str()),
        (format!("From nobody\n{parts}"), parts.as_str()),
        (BASE64_STANDARD.encode(CONFIG), CONFIG),
        (format!("\n{CONFIG}write_files:"), CONFIG),
    ];
    let api = site(cases.len()).await;
    for (given, expected) in cases {
        assert_eq!(stored(&api, &given).await, expected, "{given}");
    }
}

#[tokio::test]
async fn templates_and_other_formats_stay_as_they_are() {
    let cases = [
        "## template: jinja\n#cloud-config\n{% if v1.distro %}\nhostname: {{ v1.distro }}\n{% endif %}\n",
        "# Talos\nversion: v1alpha1\nmachine: {type: worker}\n---\nkind: HostnameConfig\n",
        r#"{"ignition": {"version": "3.4.0"}}"#,
        "#cloud-config\npackages: [nginx,\ngit]\n",
        "#cloud-config\nruncmd: [[tar, xf, -]]\n",
        "word",
    ];
    let api = site(cases.len()).await;
    for given in cases {
        assert_eq!(stored(&api, given).await, given);
    }
}

#[tokio::test]
async fn parts_that_cloud_init_would_misread_are_repaired_and_keep_their_headers() {
    let api = site(2).await;
    for script in ["#!/bin/sh\r\ntrue\r\n", "#!/bin/sh\necho grün\n"] {
        let text = stored(&api, &multipart(&[script])).await;
        let body = BASE64_STANDARD.encode(script.replace('\r', ""));
        let end =
            format!("X-Merge-Type: list(append)\nContent-Transfer-Encoding: base64\n\n{body}\n");
        assert!(text.contains(&end) && !text.contains("7bit"), "{text}");
    }
}

#[tokio::test]
async fn broken_user_data_is_refused_with_its_place() {
    let api = site(1).await;
    for (given, words) in [
        (BROKEN.to_owned(), "user_data: line 3"),
        (packed(multipart(&[CONFIG, BROKEN])), "part 2, line 3"),
        (format!("{CONFIG}---\nlocale: C\n"), "one YAML document"),
        ("#cloud-config\nfqdn: {{ name }}\n".to_owned(), "line 2"),
        (format!("{CONFIG}hostname: a\n"), "so join them"),
        (
            format!("{CONFIG}network: {{}}\n"),
            "set the param `network`",
        ),
        (
            multipart(&[CONFIG, "#cloud-config\nruncmd: [a: b]\n"]),
            "part 2, line 2: `runcmd[0]`",
        ),
        (
            multipart(&[CONFIG]).replace("text/plain", "text/cloudconfig"),
            "skips a part",
        ),
        ("#cloud-config\n- nginx\n".to_owned(), "line 2"),
        ("version: v1alpha1\nmachine: a: b\n".to_owned(), "line 2"),
        (packed("#".repeat(1 << 20)), "when it is unpacked"),
        (packed(CONFIG)[..24].to_owned(), "gzip data is damaged"),
        (multipart(&[CONFIG]).replace("--B", "--C"), "no parts"),
        (multipart(&[CONFIG; 101]), "more than 100 parts"),
        ("{\"ignition\":\n}".to_owned(), "line 2"),
        (r#"{"ignition": {"version": "2.2.0"}}"#.to_owned(), "3.x"),
    ] {
        let (_, detail) = api
            .post("/api/v1/claims", &order(&given))
            .await
            .problem(422);
        assert!(detail.contains(words), "{words}: {detail}");
    }
}

#[tokio::test]
async fn a_tenant_sees_the_findings_about_its_own_input_and_no_others() {
    let api = site(1).await;
    let checks = "{{ params.motd }}: param `motd` is odd; run `muster params unset motd`
        {{ params.motd }}: the user data is odd
        {{ params.motd }}: param `proxy` has internal.example, unlike param `motd` and the user data";
    let objects = json!([
        {"kind": "template", "name": "checks", "contents": checks},
        {"kind": "bootenv", "name": "picky", "kernel": "vmlinuz", "installs": true, "checks": "checks"},
    ]);
    api.apply(&objects).await.expect(200);
    let rules = json!([{"verbs": ["claim"], "kinds": ["pools"]}, {"verbs": ["use"], "kinds": ["bootenvs"]}]);
    let tenant = api.service_account("ana", rules).await;
    let mut order = order(&multipart(&[
        "#cloud-config\ndisable_root: true\n",
        "#cloud-config\nusers: ana\n",
    ]));
    order["bootenv"] = "picky".into();
    let of_parts = ["part 1, line 2: `disable_root`", "part 2, line 2: `users`"];
    for (level, status, more) in [
        ("error", 422, &of_parts[..0]),
        ("warning", 200, &of_parts[..]),
    ] {
        order["params"] = json!({"motd": level});
        let answer = api.by(&tenant, "POST /claims", order.clone()).await;
        let text = answer.expect(status).text;
        let own = ["param `motd` is odd; change `motd`", "the user data is odd"];
        for words in own.iter().chain(more) {
            assert!(text.contains(words), "{words}: {text}");
        }
        assert!(!text.contains("internal.example"), "{text}");
    }
}

#[tokio::test]
async fn a_claim_warns_of_user_data_that_locks_out() {
    let api = site(2).await;
    let locked = order("#cloud-config\ndisable_root: true\n");
    for (order, warns) in [(&locked, true), (&order(CONFIG), false), (&locked, true)] {
        let text = api.post("/api/v1/claims", order).await.expect(200).text;
        assert_eq!(text.contains("locks you out"), warns, "{text}");
    }
}

#[tokio::test]
async fn the_limit_on_aliases_holds_for_all_parts_together() {
    let api = site(1).await;
    let mut part = "#cloud-config\na0: &a0 x\n".to_owned();
    for level in 1..=5 {
        let aliases = vec![format!("*a{}", level - 1); 8].join(", ");
        part += &format!("a{level}: &a{level} [{aliases}]\n");
    }
    let many = order(&multipart(&[part.as_str(); 20]));
    let (_, detail) = api.post("/api/v1/claims", &many).await.problem(422);
    assert!(detail.contains("MiB of memory"), "{detail}");
    api.post("/api/v1/claims", &order(&multipart(&[&part])))
        .await
        .expect(200);
}

#[tokio::test]
async fn line_ends_count_once_towards_the_limit() {
    let api = site(2).await;
    let script = format!("#!/bin/sh\n{}", ":\n".repeat(((256 << 10) - 10) / 2));
    assert_eq!(stored(&api, &script).await, script);
    let refused = api.post("/api/v1/claims", &order(&(script + "\n"))).await;
    assert!(refused.problem(422).1.contains("262144 bytes"));
}
