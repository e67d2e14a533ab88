//! Machines run the container image of the manual from memory. `power::diskless` has the quick stories.

mod long {
    use anyhow::{Context, Result, ensure};
    use muster_chaos::checks::proof::{self, Degree};
    use muster_chaos::lab::install_site::PACE;
    use muster_chaos::lab::machine::{Firmware, Machine};
    use muster_chaos::lab::{payload, poll_every};
    use serde_json::Value;

    use crate::emulated::images::containers::Registry;
    use crate::emulated::images::{ImageSite, SET_UP, STEP, has_all};
    use crate::{MAC, TIMEOUT};

    const OTHER_MAC: &str = "52:54:00:00:00:51";
    const MACHINES: [(&str, &str); 2] = [("web1", MAC), ("web2", OTHER_MAC)];

    /// QEMU would end at a reboot.
    const STAYS_ON: [&str; 2] = ["-action", "reboot=reset"];

    const IDENTITY: &str =
        "hostname; cat /etc/machine-id; cut -d ' ' -f 1,2 /etc/ssh/ssh_host_*.pub";

    /// Makes an OCI layout with the tags `12` and `13`, which differ in `/etc/release`.
    fn make_versions(site: &ImageSite) -> Result<()> {
        let image = payload::os_image()?;
        site.shell(&format!(
            "skopeo copy --dest-compress-level 1 docker-archive:{} oci:layout:base
            for tag in 12 13; do
                echo release $tag >release
                umoci insert --image layout:base --tag $tag release /etc/release
            done",
            image.display()
        ))
        .map(drop)
    }

    fn prepare(site: &ImageSite) -> Result<()> {
        site.set_access()?;
        site.cluster.upload_agent()?;
        site.set("install-agent", "true")
    }

    fn field(site: &ImageSite, machine: &str, name: &str) -> Result<Value> {
        let condition = format!("name={machine}");
        let found: Value = site
            .cluster
            .cli(&["machines", "list", "--where", &condition, "--fields", name])?
            .json()?;
        Ok(found[0][name].clone())
    }

    fn wait_for_status(
        site: &ImageSite,
        name: &str,
        machine: &Machine,
        status: &str,
    ) -> Result<()> {
        poll_every(PACE, &format!("{name} to be {status}"), STEP, || {
            let found = field(site, name, "status")?;
            Ok((found == status).then_some(()))
        })
        .with_context(|| machine.tail())?;
        println!("{name} is {status} after {:?}", machine.age());
        Ok(())
    }

    /// What a script prints on each machine. It waits for cloud-init, which may restart the SSH server.
    fn on_each(site: &ImageSite, script: &str) -> Result<Vec<String>> {
        let on_one = |(_, mac): &(&str, &str)| {
            let root = site.root_at(mac)?;
            let address = root.trim_start_matches("root@");
            site.0.ssh(
                "root",
                address,
                &format!("cloud-init status --wait >/dev/null; {script}"),
                STEP,
            )
        };
        MACHINES.iter().map(on_one).collect()
    }

    /// Reboots one machine after the other into a medium.
    fn roll_to(site: &ImageSite, tag: &str) -> Result<()> {
        site.set("install-medium", &format!("compute-{tag}"))?;
        site.muster("run rolling-reboot -l rack=r1 --yes --wait")?;
        for found in on_each(site, "cat /etc/release")? {
            ensure!(found == format!("release {tag}\n"), "{found}");
        }
        let list = site.0.muster(&["machines", "list", "-o", "table"])?;
        ensure!(
            list.matches(&format!("compute:{tag}@")).count() == 2,
            "{list}"
        );
        Ok(())
    }

    #[test]
    #[ignore = "needs the lab"]
    fn two_machines_boot_while_a_node_dies_and_are_updated_and_rolled_back() -> Result<()> {
        ImageSite::run(|site| {
            make_versions(site)?;
            let registry = Registry::start(site)?;
            for tag in ["12", "13"] {
                registry.push(tag)?;
                registry.add("diskless", tag, &format!("compute-{tag}"))?;
            }
            drop(registry);
            prepare(site)?;
            site.muster("content install operations")?;
            site.set("install-medium", "compute-12")?;
            site.cluster.apply(&format!(
                "kind: machine\nname: web2\nmacs: ['{OTHER_MAC}']\n"
            ))?;
            site.muster("machines label web1 web2 rack=r1 --yes")?;
            std::fs::write(
                site.file("user-data"),
                "#!/bin/sh\necho by user data >/root/note\n",
            )?;
            site.muster(&format!(
                "params set user-data -f {}",
                site.file("user-data").display()
            ))?;
            site.muster("machines boot -l rack=r1 --bootenv diskless --yes")?;

            site.disk("data", 64)?;
            site.shell("/sbin/mkswap data && sha256sum data >sums")?;
            let mut web1 = site.start_with(
                Firmware::Bios,
                &["data"],
                STAYS_ON.map(str::to_owned).into(),
            )?;
            let arguments = [STAYS_ON, ["-m", "1024"]].concat();
            let web2 = Machine::start(site.cluster.lab(), Firmware::Uefi, OTHER_MAC, &arguments)?;
            let killed = site.kill_sender(&mut web1)?;
            wait_for_status(site, "web1", &web1, "diskless")?;
            wait_for_status(site, "web2", &web2, "diskless")?;
            let identities = on_each(site, IDENTITY)?;
            for ((name, _), identity) in MACHINES.into_iter().zip(&identities) {
                let keys = field(site, name, "host_keys")?;
                has_all(identity, &[name, keys[0].as_str().context("no host key")?])?;
            }
            let script = "systemctl is-system-running --wait || systemctl --failed; findmnt -n /; cat /root/note; systemd-detect-virt";
            for found in on_each(site, script)? {
                has_all(&found, &["running\n", "overlay", "by user data", "qemu"])?;
            }

            site.cluster.node(killed).start()?;
            let url = format!(
                "https://{}:8092/ca.pem",
                site.cluster.node(killed).address()
            );
            let script = format!(
                "curl -ksS --retry 9 --retry-all-errors {url} | head -n 1; curl -ks --local-port 700 {url} || echo low ports are closed"
            );
            for found in on_each(site, &script)? {
                has_all(&found, &["BEGIN CERTIFICATE", "low ports are closed"])?;
            }
            site.cluster.wait_settled(TIMEOUT)?;
            for tag in ["13", "12"] {
                roll_to(site, tag).with_context(|| web1.tail() + &web2.tail())?;
                ensure!(
                    on_each(site, IDENTITY)? == identities,
                    "a reboot has changed {identities:?}"
                );
            }
            site.shell("sha256sum --check sums")?;
            proof::record("diskless", Firmware::Bios, Degree::Started)?;
            proof::record("diskless", Firmware::Uefi, Degree::Started).map(drop)
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn one_machine_boots_from_another() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            site.add(&format!(
                "diskless --root {}",
                payload::debian_root()?.display()
            ))?;
            site.cluster.apply(&format!(
                "kind: machine\nname: web2\nmacs: ['{OTHER_MAC}']\n"
            ))?;
            site.muster("machines boot web1 web2 --bootenv diskless --yes")?;
            // So slow that the first is still loading when the second begins.
            let mut machines = Vec::new();
            for (_, mac) in MACHINES {
                let mut machine =
                    Machine::start(site.cluster.lab(), Firmware::Bios, mac, &["-m", "1024"])?;
                machine.wait_for("MUSTER-KERNEL", STEP)?;
                machine.slow_link(4)?;
                machine.wait_for("MUSTER-IMAGE", STEP)?;
                machines.push(machine);
            }
            let first = site.root_at(MAC)?.replace("root@", "");
            machines[1].wait_for(&format!("bytes, from {first}:"), STEP)?;
            // The first one stays the slower one, and so is there to the end.
            machines[1].slow_link(1000)?;
            machines[0].slow_link(50)?;
            for ((name, _), machine) in MACHINES.into_iter().zip(&machines) {
                wait_for_status(site, name, machine, "diskless")?;
            }
            let timeline = site
                .0
                .muster(&["machines", "timeline", "web2", "-o", "table"])?;
            println!("{timeline}");
            has_all(&timeline, &[&format!("from the machine at {first}")])
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn a_machine_on_a_bond_boots_without_a_quorum_and_its_agent_enrolls_later() -> Result<()> {
        const ADDRESS: &str = "10.77.0.50";
        ImageSite::run(|site| {
            site.muster(&format!(
                "media add diskless --root {}",
                payload::os_image()?.display()
            ))?;
            prepare(site)?;
            site.cluster.apply(&format!(
                "kind: settings\nname: cluster\nreservations_without_quorum: true\n---\n\
                 kind: reservation\naddress: {ADDRESS}\nmac: '{MAC}'\n"
            ))?;
            site.use_bond()?;
            site.muster("machines boot web1 --bootenv diskless")?;
            // The first boot stores the host key.
            site.start(Firmware::Bios, &[])?
                .wait_for("MUSTER-IMAGE", STEP)?;
            site.cluster.wait_settled(TIMEOUT)?;
            for index in [1, 2] {
                site.cluster.node(index).kill()?;
            }
            poll_every(PACE, "minority mode", STEP, || {
                let status = site.cluster.cli(&["cluster", "status", "-o", "table"])?;
                Ok(status.stdout.contains("minority mode").then_some(()))
            })?;

            let mut machine = site.start(Firmware::Bios, &[])?;
            println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
            let links = site.0.ssh("root", ADDRESS, "ip -br address", STEP)?;
            ensure!(
                links.contains("uplink") && !links.contains("bond0") && !links.contains("nic0"),
                "{links}"
            );
            site.cluster.node(1).start()?;
            wait_for_status(site, "web1", &machine, "diskless")?;
            poll_every(PACE, "the agent", STEP, || {
                let answer = site
                    .cluster
                    .cli(&["exec", "web1", "--", "cat", "/etc/hostname"])?;
                Ok((answer.code == 0).then_some(()))
            })
        })
    }

    #[test]
    #[ignore = "needs the lab"]
    fn an_image_of_4_gb_boots_by_bios_if_the_memory_is_enough() -> Result<()> {
        ImageSite::with_nodes(1, |site| {
            make_versions(site)?;
            site.shell(
                "umoci raw unpack --image layout:12 root
                head -c 4100M /dev/urandom >root/opt/large && echo the end >>root/opt/large
                tar -C root --numeric-owner --xattrs -cf large.tar . && rm -r root",
            )?;
            site.add(&format!(
                "diskless --root {}",
                site.file("large.tar").display()
            ))?;
            site.shell("rm large.tar")?;
            site.muster("machines boot web1 --bootenv diskless")?;

            wait_for_status(site, "web1", &site.start(Firmware::Bios, &[])?, "failed")?;
            has_all(
                &field(site, "web1", "status_reason")?.to_string(),
                &["too little memory"],
            )?;

            let machine = site.start_with(Firmware::Bios, &[], vec!["-m".into(), "6144".into()])?;
            wait_for_status(site, "web1", &machine, "diskless")?;
            let root = site.root()?;
            let found = site.0.ssh(
                "root",
                root.trim_start_matches("root@"),
                "tail -c 8 /opt/large",
                STEP,
            )?;
            has_all(&found, &["the end"])
        })
    }
}
