//! Real firmware comes up without help when the node that serves it dies.

use anyhow::{Result, ensure};
use muster_chaos::matrix::mode::Mode;
use muster_chaos::matrix::{self, Case, Failure, Moment};

use crate::BOOT;

/// Each firmware, GRUB and a current iPXE, and each kind of death: refused and silent, in DHCP, in TFTP and in
/// HTTP. All moments are for `make test-firmware`.
const CASES: [(Mode, Moment, Failure); 6] = [
    (Mode::BiosGrub, Moment::Initrd, Failure::Kill),
    (Mode::BiosIpxe, Moment::Kernel, Failure::Cut),
    (Mode::BiosUndionly, Moment::Loader, Failure::Kill),
    (Mode::UefiPxe, Moment::Loader, Failure::Cut),
    (Mode::UefiPxeCurrent, Moment::Script, Failure::Kill),
    (Mode::UefiHttp, Moment::Offer, Failure::Kill),
];

cases! {
    firmware_comes_up_when_its_node_dies: come_up(&CASES, false);
    a_service_address_needs_no_second_try: come_up(&[
        (Mode::BiosIpxe, Moment::Ack, Failure::Kill),
        (Mode::UefiSignedGrub, Moment::Loader, Failure::Kill),
    ], true);
}

fn come_up(cases: &[(Mode, Moment, Failure)], service_address: bool) -> Result<()> {
    let cases = Vec::from_iter(cases.iter().map(|&(mode, moment, blow)| Case {
        mode,
        moment,
        blow,
        service_address,
    }));
    // Two at a time, each beside three nodes.
    let ended = matrix::run(&cases, 2, 2 * BOOT, &|ended| println!("{ended}"))?;
    ensure!(ended.len() == cases.len(), "{} boots ended", ended.len());
    for one in &ended {
        ensure!(one.up.is_some(), "{one}");
    }
    Ok(())
}
