//! memtest86+ comes up and shows its tests on the serial port that the param `console` names.

use anyhow::Result;
use muster_chaos::checks::proof::{self, Degree};
use muster_chaos::lab::machine::{Firmware, Machine};

use super::ImageSite;
use crate::{BOOT, MAC};

#[test]
#[ignore = "needs the lab"]
fn memtest_comes_up_by_bios() -> Result<()> {
    comes_up(Firmware::Bios)
}

fn comes_up(firmware: Firmware) -> Result<()> {
    ImageSite::run(|site| {
        site.add("memtest")?;
        site.muster("machines boot web1 --bootenv memtest")?;
        // By UEFI, memtest86+ does not start without a graphics card.
        let mut machine = Machine::start(site.cluster.lab(), firmware, MAC, &["-vga", "std"])?;
        machine.wait_for("Memtest86+ v", BOOT)?;
        let testing = machine.wait_for("Errors: 0", BOOT)?;
        println!("testing after {testing:?}");
        proof::record("memtest", firmware, Degree::Started).map(drop)
    })
}

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn memtest_comes_up_by_uefi() -> Result<()> {
        comes_up(Firmware::Uefi)
    }
}
