//! The warning about secrets in hooks, which machines fetch over plain HTTP.

use serde_json::json;

use crate::folders::{VALUES, merged};
use crate::site::{ContentTestSite, MACHINE, machine};

#[test]
#[ignore = "needs the lab"]
fn a_hook_that_contains_a_secret_gets_a_warning() {
    let site = ContentTestSite::start();
    let operator = site.operator();
    operator.apply("kind: param\nname: key\nsecure: true\n");
    let secret = "198.51.100.7/24";
    for (bootenv, hook, contents, warns) in [
        ("rocky-9", "install-late", "{{ params.key | shell }}", true),
        (
            "debian-13",
            "packages-hook",
            "d-i a/b string {{ params.key }}",
            true,
        ),
        ("ubuntu-24.04", "install-late", "{{ params.key }}", true),
        ("rocky-9", "install-late", "{{ params.key | base64 }}", true),
        (
            "rocky-9",
            "install-late",
            "{{ ('a' ~ params.key) | base64 }}",
            true,
        ),
        (
            "rocky-9",
            "install-late",
            "{{ ('ab' ~ params.key) | base64 }}",
            true,
        ),
        (
            "rocky-9",
            "install-late",
            "{% if params.key %}true{% endif %}",
            false,
        ),
        // This renders only with the real value, which must not stop the install.
        (
            "rocky-9",
            "network-hook",
            "# {{ params.key | netmask }}",
            false,
        ),
    ] {
        let template = json!({"kind": "template", "name": "hook", "contents": contents});
        operator.apply(&template.to_string());
        let params = json!({"key": secret, hook: "hook"});
        site.replace(machine(&merged(&VALUES.base, &params)));

        let output = operator.done(&[
            "machines",
            "install",
            MACHINE,
            "--bootenv",
            bootenv,
            "--dry-run",
        ]);
        let warning = format!("param `{hook}` names a template that contains a secure param");
        assert_eq!(output.contains(&warning), warns, "{contents}: {output}");
        assert!(!output.contains(secret), "{output}");
    }
}
