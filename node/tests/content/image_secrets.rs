//! The installer of disk images gets no secret by HTTP, and needs the agent only for a machine that has one.

use serde_json::{Value, json};

use crate::folders::{Os, VALUES, merged, oses};
use crate::site::{ContentTestSite, machine};

const HOOKS: &str = r#"
- {kind: param, name: key, secure: true}
- {kind: template, name: plain, contents: '# {{ machine.name }}'}
- {kind: template, name: secret, contents: '# {{ params.key | lower }}'}
"#;

/// Params, and the file that then has `hush` in it.
fn cases() -> [(Value, Option<&'static str>); 6] {
    let hash = "$5$hush$rootrootrootrootrootrootrootrootrootrootroo";
    [
        (json!({"packages-hook": "plain"}), None),
        (json!({"root-password-hash": hash}), Some("user-data")),
        (json!({"user-data": "#!/bin/hush"}), Some("user-data")),
        (json!({"packages-hook": "secret"}), Some("user-data")),
        (json!({"network-hook": "secret"}), Some("network-config")),
        (json!({"install-early": "secret"}), Some("early.sh")),
    ]
}

/// Requests an install. Returns why that is refused without force.
fn install(site: &ContentTestSite, image: Os, params: &Value) -> Option<String> {
    let base = merged(&VALUES.base, &json!({"key": "HUSH"}));
    site.assign(image, &machine(&merged(&base, params)))
}

#[test]
#[ignore = "needs the lab"]
fn a_disk_image_gets_its_secrets_through_the_agent_or_is_refused() {
    let site = ContentTestSite::start();
    site.operator().apply(HOOKS);
    let image = oses().find(|os| os.name == "image").unwrap();
    for (params, path) in cases() {
        let refusal = install(&site, image, &params);
        let lacks_agent = refusal.map(|why| why.contains("`muster agent upload`"));
        assert_eq!(lacks_agent, path.map(|_| true), "{params}");
    }

    site.add_agent();
    for (params, path) in cases() {
        assert_eq!(install(&site, image, &params), None, "{params}");
        for file in &image.bootenv.files {
            let has_secret = site.render(&file.template).unwrap().contains("hush");
            assert_eq!(
                has_secret,
                file.https_only && path == Some(file.path.as_str()),
                "{params}: {}",
                file.path
            );
        }
    }
}
