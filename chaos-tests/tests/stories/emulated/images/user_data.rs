//! A machine is claimed with multipart user data, and the cloud-init of the Debian image carries it out.

use anyhow::{Result, ensure};
use muster_chaos::lab::machine::Firmware;

use super::{ImageSite, SET_UP, STEP, has_all};

const MULTIPART: &str = include_str!("../../../../fixtures/user-data.mime");

/// A pool and its workflow. The story releases nothing.
const POOL: &str = "\
- {kind: workflow, name: release, steps: [{approve: Clean}]}
- {kind: pool, name: lab, allow_unerased_disks: true}
";

/// Commands, and what each must print.
const FINDINGS: [(&str, &str); 5] = [
    ("sudo cloud-init status --wait", "status: done"),
    ("hostname", "shop\n"),
    ("cat /run/order", "first\nsecond on debian\n"),
    ("cat /etc/greeting", "grüezi\n"),
    ("readlink /etc/localtime", "Europe/Oslo"),
];

mod long {
    use super::*;

    #[test]
    #[ignore = "needs the lab"]
    fn cloud_init_carries_out_the_multipart_user_data_of_a_claim() -> Result<()> {
        ImageSite::run(|site| {
            site.add("image")?;
            site.cluster.upload_agent()?;
            site.cluster.apply(POOL)?;
            site.muster("machines offer web1 --pool lab")?;
            let parts = MULTIPART.replace("hello", "grüezi").replace('\n', "\r\n");
            std::fs::write(site.file("parts"), parts)?;
            site.shell("gzip parts")?;
            site.muster(&format!(
                "machines claim --pool lab --holder shop --bootenv image --param timezone=Europe/Oslo --user-data-file {}",
                site.file("parts.gz").display()
            ))?;
            site.disk("system", 4096)?;
            site.run_installer(Firmware::Bios, &["system"], "installed")?;

            let root = site.root()?;
            let mut machine = site.start(Firmware::Bios, &["system"])?;
            println!("set up after {:?}", machine.wait_for(SET_UP, STEP)?);
            let commands = FINDINGS.map(|(command, _)| command).join("\n");
            let answer = site.ssh(&root.replace("root@", "debian@"), &commands)?;
            has_all(&answer, &FINDINGS.map(|(_, found)| found))?;
            ensure!(site.ssh(&root, "").is_err(), "root can log in");
            Ok(())
        })
    }
}
