//! Gives all accepted renderings to `tests/validate.sh` of their OS or family, all scripts to `sh -n`, and
//! those that prepare disks to shellcheck.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::Value;
use tempfile::TempDir;

use crate::assert_none;
use crate::folders::{Os, folder, oses, repository};
use crate::process::said;
use crate::renderings::{ALL, Purpose, Rendering};
use crate::shellcheck;

/// For each OS with checkers: which ones have passed, or what they found.
pub static VERDICTS: LazyLock<BTreeMap<&str, Result<String, String>>> = LazyLock::new(|| {
    let mut families: BTreeMap<PathBuf, Vec<Os>> = BTreeMap::new();
    for (script, os) in oses().filter_map(|it| Some((it.test_file("validate.sh")?, it))) {
        families.entry(script).or_default().push(os);
    }
    let running = Vec::from_iter(families.into_iter().map(|(script, family)| {
        std::thread::spawn(move || {
            let work = TempDir::new().unwrap();
            Vec::from_iter(
                family
                    .iter()
                    .map(|it| (it.name, validate(*it, &script, work.path()))),
            )
        })
    }));
    running
        .into_iter()
        .flat_map(|it| it.join().unwrap())
        .collect()
});

fn validate(os: Os, script: &Path, work: &Path) -> Result<String, String> {
    let own = ALL.iter().filter(|it| it.os.name == os.name).enumerate();
    let accepted = own.filter(|(_, it)| it.is_accepted());
    let dirs = accepted.map(|(number, it)| written(it, &work.join(os.name), number));
    let mut bash = Command::new("bash");
    bash.arg(script)
        .arg(folder(os.name))
        .args(dirs)
        .current_dir(work);
    let output = bash.output().unwrap();
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned()),
        false => Err(format!("{}: {}", os.name, said(&output))),
    }
}

/// Writes a rendering into a new directory, whose name says what it is.
fn written(rendering: &Rendering, parent: &Path, number: usize) -> PathBuf {
    let name = match &rendering.purpose {
        Purpose::Base => "base",
        Purpose::Odd => "odd",
        Purpose::Example { param, .. } => param,
        Purpose::Case { dir, .. } => dir.file_name().unwrap().to_str().unwrap(),
    };
    let dir = parent.join(format!("{number}-{name}"));
    for (path, text) in &rendering.texts {
        let path = dir.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    let params = rendering
        .params
        .to_string()
        .replace(rendering.os.name, "SYSTEM");
    fs::write(dir.join("params.json"), params).unwrap();
    dir
}

#[test]
#[ignore = "needs the lab"]
fn the_checkers_of_the_distributions_accept_all_renderings() {
    assert_none(VERDICTS.values().filter_map(|it| it.clone().err()));
}

#[test]
#[ignore = "needs the lab"]
fn all_scripts_are_posix_shell() {
    let mut scripts = BTreeMap::new();
    for it in ALL.iter().filter(|it| it.is_accepted()) {
        let own = it.texts.iter().filter(|(path, _)| path.ends_with(".sh"));
        scripts.extend(own.map(|(path, text)| (text, it.finding(path))));
    }
    assert_none(scripts.into_iter().filter_map(|(text, place)| {
        let output = Command::new("sh")
            .args(["-n", "-c", text])
            .output()
            .unwrap();
        (!output.status.success()).then(|| format!("{place}: {}", said(&output)))
    }));
}

/// The params that change what a script does with disks. In other examples only values differ, and shellcheck is slow.
const DISK_PARAMS: [&str; 4] = [
    "install-disk",
    "install-layout",
    "install-storage",
    "install-passphrase",
];

/// The shell scripts in a file that an installer gets.
fn scripts_in(path: &str, text: &str) -> Vec<String> {
    match path {
        "ks.cfg" => {
            let is_script =
                |section: &&str| section.starts_with("pre ") || section.starts_with("post ");
            let sections = text.split("\n%").filter(is_script);
            sections
                .filter_map(|section| Some(section.split_once('\n')?.1.to_owned()))
                .collect()
        }
        "user-data" => {
            let answers: Value =
                serde_saphyr::from_str_with_options(text, serde_saphyr::serde_yaml!())
                    .unwrap_or_default();
            let stages =
                ["early-commands", "late-commands"].map(|stage| &answers["autoinstall"][stage]);
            let commands = stages.into_iter().filter_map(Value::as_array).flatten();
            commands
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect()
        }
        _ if path.ends_with(".sh") => vec![text.to_owned()],
        _ => Vec::new(),
    }
}

#[test]
#[ignore = "needs the lab"]
fn the_scripts_that_prepare_disks_pass_shellcheck() {
    let mut scripts = BTreeMap::new();
    for os in oses().filter(|os| os.installs_a_shell()) {
        let is_chosen = |rendering: &&Rendering| {
            let concerns_disks = match &rendering.purpose {
                Purpose::Base | Purpose::Case { .. } => true,
                Purpose::Example { param, .. } => DISK_PARAMS.contains(param),
                Purpose::Odd => false,
            };
            rendering.os.name == os.name && rendering.is_accepted() && concerns_disks
        };
        let mut chooses_disks = false;
        for rendering in ALL.iter().filter(is_chosen) {
            for (path, text) in &rendering.texts {
                for script in scripts_in(path, text) {
                    let has_disks = script.contains("muster_disks");
                    chooses_disks |= has_disks;
                    if has_disks || script.contains("muster_mount_kept") {
                        scripts.insert(script, rendering.finding(path));
                    }
                }
            }
        }
        assert!(
            chooses_disks,
            "no script of {} was found that chooses disks",
            os.name
        );
    }
    for rendering in ALL
        .iter()
        .filter(|rendering| rendering.os.name == "diskless" && rendering.is_accepted())
    {
        let own = rendering
            .texts
            .iter()
            .filter(|(path, _)| ["start.sh", "setup.sh"].contains(path));
        scripts.extend(own.map(|(path, text)| (text.clone(), rendering.finding(path))));
    }
    // These are no templates, but `make lint` does not look into the text of another script.
    for name in ["installer.sh", "diskless.sh"] {
        let builder = fs::read_to_string(repository().join("deploy/media").join(name)).unwrap();
        let (_, init) = builder
            .split_once(
                "<<'INIT'
",
            )
            .unwrap();
        let (init, _) = init
            .split_once(
                "
INIT
",
            )
            .unwrap();
        scripts.insert(
            init.replace("/bin/busybox sh", "/bin/dash"),
            format!("the init of {name}"),
        );
    }
    assert_none(shellcheck::findings(
        &scripts,
        shellcheck::HARMLESS_IN_DISK_SCRIPTS,
    ));
}
