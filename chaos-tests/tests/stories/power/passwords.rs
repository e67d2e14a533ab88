//! The password of a controller goes only to that controller.

use std::fs;

use anyhow::{Result, ensure};
use muster_chaos::lab::controllers::{PASSWORD, USER};
use serde_json::Value;

use super::{bmc_set, fails_with, has_done, machines, with_controllers};

#[test]
#[ignore = "needs the lab"]
fn a_password_is_sent_only_to_an_accepted_certificate() -> Result<()> {
    with_controllers(1, 2, |cluster, controllers| {
        cluster.apply("kind: machine\nname: m1\nmacs: ['52:54:00:00:00:01']\n")?;
        let set = bmc_set("m1", &controllers.url(0));
        for more in [String::new(), format!(" --certificate {}", "ab".repeat(32))] {
            let warned = machines(cluster, &format!("{set}{more}"))?.ok()?.stderr;
            ensure!(warned.contains(&controllers.certificate), "{warned}");
            fails_with(&machines(cluster, "power on m1")?, "--accept-certificate")?;
        }
        ensure!(controllers.get(0).logins == 0, "the password was sent");
        let dry = machines(cluster, &format!("{set} --accept-certificate --dry-run"))?.ok()?;
        ensure!(
            controllers.get(0).logins == 0,
            "a dry run has sent the password"
        );
        machines(cluster, &format!("{set} --accept-certificate"))?.ok()?;
        machines(cluster, "power on m1")?.ok()?;
        has_done(controllers, 0, &["on"])?;

        let moved = format!("bmc: {{address: '{}'}}", controllers.url(1));
        let patched = cluster
            .node(0)
            .cli_with(&["machines", "patch", "m1", "-f", "-"], &moved)?;
        fails_with(&patched, "password")?;
        ensure!(
            controllers.get(1).logins == 0,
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
fn a_row_with_only_a_controller_gets_its_macs_from_there() -> Result<()> {
    with_controllers(1, 3, |cluster, controllers| {
        let sheet = cluster.lab().dir().join("rack.csv");
        let row = |number| {
            format!(
                "web{number};{};{USER};{PASSWORD}\n",
                controllers.url(number)
            )
        };
        fs::write(
            &sheet,
            format!("Host;BMC IP;BMC user;BMC password\n{}{}", row(0), row(1)),
        )?;
        let import = format!("import {}", sheet.display());
        let unaccepted = machines(cluster, &import)?;
        ensure!(
            controllers.get(0).logins == 0 && unaccepted.stdout.contains("skipped"),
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
            controllers.url(2)
        );
        fs::write(&sheet, shifted)?;
        let warned = machines(cluster, &format!("{import} --accept-certificate"))?.stderr;
        ensure!(
            warned.contains("and not WRONG123") && machines(cluster, "get web2")?.code == 3,
            "{warned}"
        );
        let machine: Value = machines(cluster, "get web1")?.json()?;
        ensure!(
            machine["macs"] == serde_json::json!([controllers.get(1).mac]),
            "{machine:#}"
        );
        machines(cluster, "power on web1")?.ok()?;
        has_done(controllers, 1, &["on"])
    })
}
