//! The workflow `rolling-update`, with the real apt.

use anyhow::{Result, ensure};

use super::{JobSite, has};

/// Installs version 1 of a package, and offers version 2, which asks for a reboot.
const OUTDATED: &str = r#"
mkdir -p /srv/repository /srv/package/DEBIAN
cd /srv/repository
build() {
    printf 'Package: sample\nVersion: %s\nArchitecture: all\nMaintainer: none\nDescription: sample\n' $1 >../package/DEBIAN/control
    dpkg-deb --build ../package sample.deb
}
build 1
dpkg --install sample.deb
printf '#!/bin/sh\ntouch /run/reboot-required\n' | install /dev/stdin ../package/DEBIAN/postinst
build 2
printf '%s\nFilename: ./sample.deb\nSize: %s\nSHA256: %.64s\n' "$(cat ../package/DEBIAN/control)" $(wc -c <sample.deb) "$(sha256sum sample.deb)" >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list
"#;

const HOOK: &str =
    "kind: task\nname: version\nscript: dpkg-query -W sample; test ! -e /run/reboot-required\n";

#[test]
#[ignore = "needs the lab"]
fn a_rolling_update_runs_its_hooks_around_the_update_and_its_reboot() -> Result<()> {
    JobSite::run(1, 1, |site, machines| {
        site.cluster.apply(HOOK)?;
        machines[0].shell(OUTDATED)?;
        let job = site.order(
            "rolling-update m1 --param update-before=version --param update-after=version",
        )?;
        has(
            &site.wait_for(job, "done")?.to_string(),
            "it reboots, because a package asks for it",
        )?;
        let log = site.text(&format!("jobs logs {job}"))?;
        ensure!(
            log.starts_with("sample\t1\n") && log.ends_with("sample\t2\n"),
            "{log}"
        );
        Ok(())
    })
}
