//! Real firmware comes up without help when the node that serves it dies.

use anyhow::{Result, ensure};
use muster_chaos::matrix::mode::Mode;
use muster_chaos::matrix::{self, MatrixCase, MatrixFailure, Moment};

use crate::BOOT;

/// Each firmware, GRUB and a current iPXE, and each kind of death: refused and silent, in DHCP, in TFTP and in
/// HTTP. All moments are for `make test-firmware`.
const CASES: [(Mode, Moment, MatrixFailure); 6] = [
    (Mode::BiosGrub, Moment::Initrd, MatrixFailure::Kill),
    (Mode::BiosIpxe, Moment::Kernel, MatrixFailure::Cut),
    (Mode::BiosUndionly, Moment::Loader, MatrixFailure::Kill),
    (Mode::UefiPxe, Moment::Loader, MatrixFailure::Cut),
    (Mode::UefiPxeCurrent, Moment::Script, MatrixFailure::Kill),
    (Mode::UefiHttp, Moment::Offer, MatrixFailure::Kill),
];

cases! {
    firmware_comes_up_when_its_node_dies: come_up(&CASES, false);
    a_virtual_ip_needs_no_second_try: come_up(&[
        (Mode::BiosIpxe, Moment::Ack, MatrixFailure::Kill),
        (Mode::UefiSignedGrub, Moment::Loader, MatrixFailure::Kill),
    ], true);
}

fn come_up(cases: &[(Mode, Moment, MatrixFailure)], virtual_ip: bool) -> Result<()> {
    let cases = Vec::from_iter(cases.iter().map(|&(mode, moment, blow)| MatrixCase {
        mode,
        moment,
        blow,
        virtual_ip,
    }));
    // Two at a time, each beside three nodes.
    let ended = matrix::run(&cases, 2, 2 * BOOT, &|ended| println!("{ended}"))?;
    ensure!(ended.len() == cases.len(), "{} boots ended", ended.len());
    for one in &ended {
        ensure!(one.up.is_some(), "{one}");
    }
    Ok(())
}

mod long {
    use anyhow::Context as _;
    use muster_chaos::faults::network;
    use muster_chaos::lab::bmcs::LabBmcs;
    use muster_chaos::lab::cluster::LabCluster;
    use muster_chaos::lab::machine::{Firmware, Machine};
    use muster_chaos::lab::{content, virtual_ip, wait_until};
    use muster_chaos::matrix::traffic::Sniffer;

    use super::*;
    use crate::power::{bmc_set, machines};
    use crate::{TIMEOUT, with_logs};

    /// The node is cut off from everything or only from its peers, at its OFFER or at the firmware's REQUEST. The MAC
    /// decides which node that is, so it holds the virtual IP in some boots.
    #[test]
    #[ignore = "needs the lab"]
    fn uefi_gets_its_loader_although_the_node_that_it_chose_is_cut_off() -> Result<()> {
        let cluster = LabCluster::found(3)?;
        with_logs(&cluster, || {
            cluster.apply(content::SUBNET)?;
            virtual_ip::set(&cluster)?;
            for boot in 0..20 {
                let (from_peers_only, at_request) = (boot % 2 == 1, boot % 4 >= 2);
                let mac = format!("52:54:00:00:02:{boot:02x}");
                cut_off_chosen_node(&cluster, &mac, from_peers_only, at_request)
                    .with_context(|| format!("boot {boot}"))?;
                cluster.wait_settled(TIMEOUT)?;
            }
            Ok(())
        })
    }

    fn cut_off_chosen_node(
        cluster: &LabCluster,
        mac: &str,
        from_peers_only: bool,
        at_request: bool,
    ) -> Result<()> {
        let holder = virtual_ip::holder(cluster)?;
        let mut machine = Machine::boot(cluster.lab(), Firmware::Uefi, mac)?;
        let sniffer = Sniffer::new(machine.listen()?);
        // The transfer outlasts the pause between two announcements of the virtual IP.
        machine.slow_link(1)?;
        let chosen = wait_until("the firmware to choose a node", BOOT, || {
            let traffic = sniffer.traffic();
            let is_due = !at_request || traffic.asked > 1;
            Ok(traffic.offers.first().copied().filter(|_| is_due))
        })?;
        let node = cluster.node_at(chosen).context("an OFFER of no node")?;
        let _cut = if from_peers_only {
            network::cut_from_peers(cluster, node)?
        } else {
            network::cut(cluster.node(node).host())?
        };
        let is_holder = node == holder;
        println!(
            "{mac}: holder {is_holder}, from peers only {from_peers_only}, at REQUEST {at_request}"
        );
        // A failed PXE entry would be followed by HTTP Boot, which prints another text.
        machine
            .wait_for("NBP file downloaded successfully", TIMEOUT)
            .map(drop)
    }

    /// UEFI never resumes a download by HTTP, and this machine has no other boot entry.
    #[test]
    #[ignore = "needs the lab"]
    fn power_control_restarts_a_machine_that_has_lost_its_loader() -> Result<()> {
        let case = MatrixCase {
            mode: Mode::UefiHttp,
            moment: Moment::Loader,
            blow: MatrixFailure::Cut,
            virtual_ip: true,
        };
        let cluster = matrix::prepare()?;
        let bmcs = LabBmcs::start(cluster.lab(), 1)?;
        let switched_on = |times: usize| {
            wait_until("the controller to switch it on", 2 * BOOT, || {
                let done = bmcs.get(0).done.clone();
                Ok((done.iter().filter(|it| **it == "on").count() == times).then_some(()))
            })
        };
        with_logs(&cluster, || {
            cluster.apply(&format!(
                "{}installs: true\n---\nkind: settings\nname: cluster\nboot_stall_secs: 90\nservice_addresses: [{}/24]\n",
                content::BOOTENV,
                virtual_ip::ADDRESS
            ))?;
            virtual_ip::holder(&cluster)?;
            let name_bmc = bmc_set("m1", &bmcs.url(0));
            machines(&cluster, &format!("{name_bmc} --accept-certificate"))?.ok()?;
            machines(&cluster, "install m1 --bootenv lab --power --yes")?.ok()?;
            switched_on(1)?;
            let (mut machine, sniffer) = matrix::switch_on(&cluster, case)?;
            let _dead = matrix::inject(&cluster, case, &mut machine, &sniffer, BOOT)?;

            switched_on(2)?;
            ensure!(machine.seen("iPXE").is_none(), "{}", machine.tail());
            drop((sniffer, machine));
            let (mut machine, _) = matrix::switch_on(
                &cluster,
                MatrixCase {
                    moment: Moment::Never,
                    ..case
                },
            )?;
            machine
                .wait_for("MUSTER-PAYLOAD hello m1 from", BOOT)
                .map(drop)
        })
    }
}
