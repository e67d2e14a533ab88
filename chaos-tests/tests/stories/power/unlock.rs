//! A job says when it would restart a machine that waits for its passphrase.

use anyhow::{Result, ensure};
use muster_chaos::lab::content;

use super::{import_mock_medium, with_bmcs};

const ABOUT: &str = "version: mock\nroot: zstd\nroot_bytes: 1\nfamily: debian\nkernel: 6.1.0\nsizes: /usr=1\n\
                     tools: bios uefi cryptsetup lvm2 clevis clevis-tpm2\n";

const WORKFLOW: &str = "kind: workflow\nname: renew\nsteps: [{install: image}, {power: cycle}]\n";

#[test]
#[ignore = "needs the lab"]
fn a_dry_run_names_the_machines_that_would_need_a_person() -> Result<()> {
    with_bmcs(1, 2, |cluster, bmcs| {
        let about = format!("{ABOUT}root_sha256: {}\n", "0".repeat(64));
        import_mock_medium(cluster, "mock", &["root.archive"], &about)?;
        cluster.apply(&[content::SUBNET, &bmcs.machines()].join("---\n"))?;
        cluster.cli(&["content", "install", "image"])?.ok()?;
        cluster.apply(WORKFLOW)?;
        let dry_run = || {
            let answer = cluster
                .cli(&[
                    "run",
                    "renew",
                    "-l",
                    "rack=power",
                    "--dry-run",
                    "-o",
                    "table",
                ])?
                .ok()?;
            anyhow::Ok(answer.stdout + &answer.stderr)
        };
        let set = |arguments: &[&str]| cluster.cli(&[&["params", "set"], arguments].concat())?.ok();
        let plain = dry_run()?;
        ensure!(!plain.contains("passphrase"), "{plain}");

        set(&["install-passphrase", "seven-green-herons"])?;
        set(&["install-unlock", "{tpm: true}", "--machine", "p0"])?;
        let encrypted = dry_run()?;
        ensure!(
            encrypted.contains(" p1: after a restart by this job, somebody has to type")
                && !encrypted.contains("p0, p1: after"),
            "{encrypted}"
        );
        Ok(())
    })
}
