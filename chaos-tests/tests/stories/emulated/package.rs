//! The Debian package, in clean Debians that systemd starts.

use anyhow::Result;

use crate::run_script;
use crate::upgrade::Binaries;

#[test]
#[ignore = "needs the lab"]
fn the_package_is_installed_upgraded_and_removed() -> Result<()> {
    let Binaries { old, new } = Binaries::both()?;
    run_script("test-package.sh", &[old, new])
}

#[test]
#[ignore = "needs the lab"]
fn a_cluster_that_is_not_finalized_keeps_its_version() -> Result<()> {
    let Binaries { old, new } = Binaries::both()?;
    run_script("test-package.sh", &["--unfinalized".into(), old, new])
}
