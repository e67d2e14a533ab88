//! What real cloud-init makes of user data together with Muster's own cloud-config.

use std::io::{Seek as _, Write as _};
use std::process::Command;

use serde_json::{Value, json};

use crate::folders::{Os, VALUES, folder, merged, oses};
use crate::process::said;
use crate::site::{ContentTestSite, machine};

const MULTIPART: &str = include_str!("../../../chaos-tests/fixtures/user-data.mime");

/// The template of the file `user-data`, if the OS has cloud-init.
fn template_of(os: Os) -> Option<String> {
    let mut files = os.bootenv.files.iter();
    let file = files.find(|file| file.path == "user-data")?;
    Some(file.template.clone())
}

fn with_user_data(data: &str) -> Value {
    machine(&merged(&VALUES.base, &json!({"user-data": data})))
}

/// The merged config and the scripts, from the cloud-init of a Debian release.
fn first_boot(site: &ContentTestSite, os: Os, release: &str, data: &str) -> Value {
    assert_eq!(site.assign(os, &with_user_data(data)), None);
    let rendered = site.render(&template_of(os).unwrap()).unwrap();
    run_with_cloud_init(release, include_str!("first_boot.py"), &rendered)
}

/// The JSON that a Python program prints for a file. It can import the cloud-init of a Debian release.
pub fn run_with_cloud_init(release: &str, program: &str, rendered: &str) -> Value {
    let mut input = tempfile::tempfile().unwrap();
    input.write_all(rendered.as_bytes()).unwrap();
    input.rewind().unwrap();
    let program = program.replace('\'', r"'\''");
    let output = Command::new("bash")
        .args(["-c", r#". "$1"; checker "$@""#, "bash"])
        .arg(folder("common").join("tests/checkers.sh"))
        .arg(format!("readers/{release}"))
        .arg(format!("python3 -c '{program}'"))
        .stdin(input)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", said(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
#[ignore = "needs the lab"]
fn the_values_of_the_user_win_and_those_of_muster_are_added() {
    let site = ContentTestSite::start();
    site.add_agent();
    for os in oses().filter(|os| template_of(*os).is_some()) {
        for release in ["bookworm", "trixie"] {
            println!("{} with {release}", os.name);
            let result = first_boot(&site, os, release, MULTIPART);
            let config = &result["config"];
            assert_eq!(config["hostname"], "shop");
            assert_eq!(config["disable_root"], true);
            assert_eq!(config["users"][0]["name"], "root");
            assert_eq!(config["users"][1], "default");
            assert!(config["ssh_authorized_keys"][0].is_string(), "{config}");
            let commands = config["bootcmd"].to_string();
            assert!(
                commands.contains("first") && commands.contains("second on debian"),
                "{commands}"
            );
            assert_eq!(
                result["scripts"],
                json!(["#!/bin/sh\necho hello >/etc/greeting\n"])
            );

            let script = "#!/bin/sh\necho grün\n";
            let result = first_boot(&site, os, release, script);
            assert_eq!(result["scripts"], json!([script]));
            assert_eq!(result["config"]["disable_root"], false);
        }
    }
}

#[test]
#[ignore = "needs the lab"]
fn no_os_ignores_user_data_silently() {
    let site = ContentTestSite::start();
    site.add_agent();
    for os in oses().filter(|os| os.bootenv.installs) {
        let refusal = site.assign(os, &with_user_data("packages: [nginx]"));
        if let Some(template) = template_of(os) {
            // Ubuntu only warns.
            let is_refused = template != "ubuntu/user-data";
            assert_eq!(refusal.is_some(), is_refused, "{}", os.name);
        }
        let checks = site.render(os.bootenv.checks.as_ref().unwrap()).unwrap();
        assert!(checks.contains("the user data"), "{}: {checks}", os.name);
    }
}
