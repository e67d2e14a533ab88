//! A machine that boots on the second port of its bond.

mod long {
    use anyhow::{Result, ensure};
    use muster_chaos::lab::machine::{Firmware, VIRTIO};
    use serde_json::Value;

    use crate::MAC;
    use crate::emulated::images::{ImageSite, SET_UP, STEP, has_all};

    /// The first port, which has no boot ROM. The bond takes its MAC.
    const FIRST: &str = "52:54:00:00:00:0a";

    /// With `reserved-only`, a bond that counted as another client would get no address at all.
    const SITE: &str = "
kind: machine
name: web1
macs: ['FIRST', 'SECOND']
params:
  network:
    ethernets:
      left: {match: {macaddress: 'FIRST'}}
      right: {match: {macaddress: 'SECOND'}}
    bonds:
      bond0: {interfaces: [left, right], dhcp4: true, parameters: {mode: active-backup}}
---
kind: reservation
address: 10.77.0.50
machine: web1
";

    #[test]
    #[ignore = "needs the lab"]
    fn a_machine_that_boots_on_its_second_port_is_reached_at_its_reserved_address() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            site.add("image")?;
            site.cluster
                .apply(&SITE.replace("FIRST", FIRST).replace("SECOND", MAC))?;
            site.cluster
                .cli(&["subnets", "patch", "lab", "-p", "mode: reserved-only"])?
                .ok()?;
            site.disk("system", 4096)?;
            site.install(Firmware::Bios, &["system"], "installed")?;

            let tap = site.cluster.lab().tap()?;
            let first_port = [
                "-netdev".to_owned(),
                format!("tap,id=first,ifname={tap},script=no,downscript=no"),
                "-device".to_owned(),
                format!("{VIRTIO},netdev=first,mac={FIRST},romfile="),
            ];
            let mut machine = site.start_with(Firmware::Bios, &["system"], first_port.into())?;
            println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
            let found = site.ssh("root@10.77.0.50", "ip address show bond0")?;
            has_all(&found, &[FIRST, "10.77.0.50/24"])?;

            let shown: Value = site
                .cluster
                .cli(&["machines", "interfaces", "web1"])?
                .json()?;
            ensure!(shown["primary_address"] == "10.77.0.50", "{shown:#}");
            Ok(())
        })
    }
}
