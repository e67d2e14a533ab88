//! The Debian package on one node, in a clean Debian that systemd starts. `emulated::package` has a whole cluster.

use anyhow::Result;
use muster_chaos::lab::node;

use crate::{built, run_script};

#[test]
#[ignore = "needs the lab"]
fn a_node_is_installed_and_removed() -> Result<()> {
    let arguments = ["--alone".into(), node::binary()?, built("muster-agent")?];
    run_script("test-package.sh", &arguments)
}
