//! The RPM, as far as a Debian host can test it.

use anyhow::Result;
use muster_chaos::lab::node;

use crate::{built, run_script};

#[test]
#[ignore = "needs the lab"]
fn it_is_installed_upgraded_and_removed() -> Result<()> {
    let arguments = ["--rpm".into(), node::binary()?, built("muster-agent")?];
    run_script("test-package.sh", &arguments)
}
