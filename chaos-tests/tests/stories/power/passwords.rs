//! The password of a BMC goes only to that BMC.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::lab::bmcs::{PASSWORD, USER};
use serde_json::Value;

use super::{bmc_set, fails_with, has_done, machines, with_bmcs};

#[test]
#[ignore = "needs the lab"]
fn a_password_is_sent_only_to_an_accepted_certificate() -> Result<()> {
    with_bmcs(1, 2, |cluster, bmcs| {
        cluster.apply("kind: machine\nname: m1\nmacs: ['52:54:00:00:00:01']\n")?;
        let set = bmc_set("m1", &bmcs.url(0));
        for more in [String::new(), format!(" --certificate {}", "ab".repeat(32))] {
            let warned = machines(cluster, &format!("{set}{more}"))?.ok()?.stderr;
            ensure!(warned.contains(&bmcs.certificate), "{warned}");
            fails_with(&machines(cluster, "power on m1")?, "--accept-certificate")?;
        }
        ensure!(bmcs.get(0).logins == 0, "the password was sent");
        let dry = machines(cluster, &format!("{set} --accept-certificate --dry-run"))?.ok()?;
        ensure!(bmcs.get(0).logins == 0, "a dry run has sent the password");
        machines(cluster, &format!("{set} --accept-certificate"))?.ok()?;
        machines(cluster, "power on m1")?.ok()?;
        has_done(bmcs, 0, &["on"])?;

        let moved = format!("bmc: {{address: '{}'}}", bmcs.url(1));
        let patched = cluster
            .node(0)
            .cli_with(&["machines", "patch", "m1", "-f", "-"], &moved)?;
        fails_with(&patched, "password")?;
        ensure!(
            bmcs.get(1).logins == 0,
            "the password has followed the address"
        );

        let mut shown = vec![dry.stdout, dry.stderr, cluster.node(0).log()];
        for call in [
            &["machines", "get", "m1"][..],
            &["audit", "list"],
            &["history", "machine", "m1"],
        ] {
            shown.push(cluster.cli(call)?.ok()?.stdout);
        }
        for text in shown {
            ensure!(!text.contains(PASSWORD), "{text}");
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_row_with_only_a_bmc_gets_its_macs_from_there() -> Result<()> {
    with_bmcs(1, 3, |cluster, bmcs| {
        let sheet = cluster.lab().dir().join("rack.csv");
        let row = |number| format!("web{number};{};{USER};{PASSWORD}\n", bmcs.url(number));
        fs::write(
            &sheet,
            format!("Host;BMC IP;BMC user;BMC password\n{}{}", row(0), row(1)),
        )?;
        let import = format!("import {}", sheet.display());
        let unaccepted = machines(cluster, &import)?;
        ensure!(
            bmcs.get(0).logins == 0 && unaccepted.stdout.contains("skipped"),
            "{unaccepted:?}"
        );
        for result in ["created", "unchanged"] {
            let imported: Value =
                machines(cluster, &format!("{import} --accept-certificate"))?.json()?;
            ensure!(imported["items"][1]["result"] == result, "{imported:#}");
            ensure!(!imported.to_string().contains(PASSWORD), "{imported:#}");
        }
        let shifted = format!(
            "Host;Serial;BMC IP;BMC user;BMC password\nweb2;WRONG123;{};{USER};{PASSWORD}\n",
            bmcs.url(2)
        );
        fs::write(&sheet, shifted)?;
        let warned = machines(cluster, &format!("{import} --accept-certificate"))?.stderr;
        ensure!(
            warned.contains("and not WRONG123") && machines(cluster, "get web2")?.code == 3,
            "{warned}"
        );
        let machine: Value = machines(cluster, "get web1")?.json()?;
        ensure!(
            machine["macs"] == serde_json::json!([bmcs.get(1).mac]),
            "{machine:#}"
        );
        machines(cluster, "power on web1")?.ok()?;
        has_done(bmcs, 1, &["on"])
    })
}
