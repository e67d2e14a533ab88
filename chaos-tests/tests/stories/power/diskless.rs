//! Diskless machines, played by a host that runs the real scripts of their boot. `emulated::images::diskless` boots them.

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::bmcs::LabBmcs;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::install_site::PACE;
use muster_chaos::lab::node::CliAnswer;
use muster_chaos::lab::{LabHost, content, poll_every, run, wait_until};
use serde_json::Value;

use super::{fails_with, has_done, import_mock_medium, machines, with_bmcs};
use crate::{BOOT, curl};

const ADDRESS: [u8; 4] = [10, 77, 0, 50];

/// Stands in for the initrd, with its own `/tmp`, `/sbin` and `/target`. `$LINE` is the kernel's line. It prints the host key last.
const INITRD: &str = r#"
mount -t tmpfs none /tmp && cd /tmp
mkdir -p root/etc/ssh && touch root/etc/shadow
arguments() { :; }
argument() { echo "$LINE" | tr ' ' '\n' | sed -n "s/^$1=//p"; }
again() { echo "$*" >&2; exit 1; }
sleep() { [ "$1" = 0 ] || exit 1; }
moved() { sed 's,/sbin/curl,curl,; s,/target,/tmp/root,g'; }
image=$(argument muster.image)
eval "$(curl -fsS "$(argument muster.urls | cut -d , -f 1)/start.sh" | moved | sed 's,^\. /tmp/setup.sh,,')"
eval "$(moved </tmp/setup.sh)"
before_loading
before_starting
sed 's,/etc/ssh,/tmp/root/etc/ssh,' root/etc/muster/diskless-boot | timeout 60 bash
cut -d ' ' -f 1,2 root/etc/ssh/*.pub"#;

/// The machine `p0`.
struct DisklessServer<'a> {
    cluster: &'a LabCluster,
    bmcs: &'a LabBmcs,
    host: LabHost,
}

fn with_server(story: impl FnOnce(&DisklessServer<'_>) -> Result<()>) -> Result<()> {
    with_bmcs(1, 1, |cluster, bmcs| {
        let (address, mac) = (std::net::Ipv4Addr::from(ADDRESS), bmcs.get(0).mac.clone());
        let reservation = format!("kind: reservation\naddress: {address}\nmac: '{mac}'\n");
        cluster.apply(&[content::SUBNET, &bmcs.machines(), &reservation].join("---\n"))?;
        let host = cluster.lab().host("p0", Some(address))?;
        let server = DisklessServer {
            cluster,
            bmcs,
            host,
        };
        server.choose_medium("first", 1)?;
        story(&server)
    })
}

impl DisklessServer<'_> {
    fn muster(&self, line: &str) -> Result<CliAnswer> {
        self.cluster.cli(&Vec::from_iter(line.split(' ')))
    }

    fn choose_medium(&self, name: &str, mebibytes: u64) -> Result<()> {
        import_mock_medium(
            self.cluster,
            name,
            &[],
            &format!("version: compute:{name}\ndiskless_mib: {mebibytes}\n"),
        )?;
        self.muster(&format!("params set install-medium {name}"))?
            .ok()
            .map(drop)
    }

    fn kernel_line(&self) -> Result<String> {
        let (node, mac) = (
            self.cluster.node(0).boot_url(),
            self.bmcs.get(0).mac.clone(),
        );
        let script = curl(&self.host, &[&format!("{node}/boot.ipxe?mac={mac}")])?;
        let line = script.lines().find(|line| line.starts_with("kernel "));
        Ok(line
            .with_context(|| format!("no kernel in {script}"))?
            .to_owned())
    }

    /// Returns its public host key.
    fn boot(&self) -> Result<String> {
        let mut shell = self.host.command("unshare");
        let shell = shell.args(["--mount", "sh", "-c", INITRD]);
        let printed = run(shell.env("LINE", self.kernel_line()?))?;
        Ok(printed.lines().last().unwrap_or_default().to_owned())
    }

    /// Runs a command that restarts the machine and waits for it. Returns its answer, and how the boot has ended.
    fn boot_during(&self, line: &str) -> Result<(CliAnswer, Result<String>)> {
        self.bmcs.get(0).done.clear();
        std::thread::scope(|scope| {
            let command = scope.spawn(|| self.muster(&format!("{line} --timeout 2m")));
            wait_until("the machine to be powered on", BOOT, || {
                let is_on = self.bmcs.get(0).done.last() == Some(&"on");
                Ok((is_on || command.is_finished()).then_some(()))
            })?;
            let booted = self.boot();
            let answer = command.join().ok().context("the command has panicked")?;
            Ok((answer?, booted))
        })
    }

    fn row(&self) -> Result<String> {
        Ok(self.muster("machines list -o table")?.ok()?.stdout)
    }
}

const BOOT_NOW: &str = "machines boot -l rack=power --bootenv diskless --power --wait --yes";

#[test]
#[ignore = "needs the lab"]
fn a_machine_is_restarted_only_for_another_version_and_keeps_its_host_key() -> Result<()> {
    with_server(|server| {
        let (answer, key) = server.boot_during(BOOT_NOW)?;
        let (key, said) = (key?, answer.ok()?.stderr);
        ensure!(said.contains("p0 runs first compute:first"), "{said}");
        let known_hosts = server.muster("machines known-hosts -o table")?.ok()?.stdout;
        ensure!(
            key.starts_with("ssh-ed25519 ") && known_hosts.contains(&key),
            "{key} {known_hosts}"
        );

        server.bmcs.get(0).done.clear();
        server.muster(BOOT_NOW)?.ok()?;
        has_done(server.bmcs, 0, &[])?;

        machines(server.cluster, "power off p0 --yes")?.ok()?;
        server.boot_during(BOOT_NOW)?.0.ok()?;
        let export = server.cluster.lab().dir().join("export");
        server
            .muster(&format!("export {}", export.display()))?
            .ok()?;
        let exported = std::fs::read_to_string(export.join("machines.yaml"))?;
        ensure!(
            exported.contains("bootenv: diskless") && !exported.contains("host-key"),
            "{exported}"
        );

        server.choose_medium("second", 1)?;
        let row = server.row()?;
        ensure!(
            row.contains("compute:first") && row.contains("a reboot changes its OS"),
            "{row}"
        );
        fails_with(&server.muster("media remove first")?, "p0")?;
        let (answer, same_key) = server.boot_during(BOOT_NOW)?;
        ensure!(
            same_key? == key
                && answer
                    .ok()?
                    .stderr
                    .contains("p0 runs second compute:second")
        );

        let plan = machines(
            server.cluster,
            "install -l rack=power --bootenv installer --reinstall --dry-run -o table",
        )?
        .ok()?;
        ensure!(
            (plan.stdout.clone() + &plan.stderr).contains("booted from memory"),
            "{plan:?}"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn too_little_memory_is_in_the_status_and_fails_the_command() -> Result<()> {
    with_server(|server| {
        server.choose_medium("huge", 1 << 30)?;
        let (answer, booted) = server.boot_during(BOOT_NOW)?;
        ensure!(booted.is_err());
        fails_with(&answer, "too little memory")?;
        let doctor = server.muster("doctor -o table")?.stdout;
        for text in [server.row()?, doctor] {
            ensure!(text.contains("too little memory"), "{text}");
        }
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_user_of_the_os_gets_no_secret_with_the_token_of_the_kernels_line() -> Result<()> {
    with_server(|server| {
        server.muster("machines boot p0 --bootenv diskless")?.ok()?;
        server.boot()?;
        let words = Vec::from_iter(server.kernel_line()?.split(' ').map(str::to_owned));
        let bearer = format!(
            "Authorization: Bearer {}",
            crate::machine_calls::value(&words, "muster.token=")?
        );
        let plain = crate::machine_calls::value(&words, "muster.urls=")?;
        let secure = plain.replace("http:", "https:").replace(":8091", ":8092");
        let authority = server
            .cluster
            .node(0)
            .data_dir()
            .join("ca.pem")
            .display()
            .to_string();
        let ask = |arguments: &[&str]| {
            curl(
                &server.host,
                &[&["--cacert", &authority, "-H", &bearer], arguments].concat(),
            )
        };

        let key = format!("{secure}/host-key");
        ensure!(ask(&["--local-port", "600-1023", &key])?.contains("PRIVATE KEY"));
        for request in [
            vec![key.as_str()],
            vec![&format!("{secure}/setup.sh")],
            vec![&format!("{secure}/user-data")],
            vec!["--local-port", "600-1023", &format!("{plain}/host-key")],
            vec![
                "-d",
                "forged",
                &format!("{plain}/diskless-boot?bootenv=diskless&status=failed"),
            ],
        ] {
            let refusal = format!(
                "{:#}",
                ask(&request)
                    .err()
                    .with_context(|| format!("{request:?} works"))?
            );
            ensure!(refusal.contains("403"), "{refusal}");
        }
        // Until it restarts, its users still have the token.
        server.muster("machines boot p0 --bootenv local")?.ok()?;
        ensure!(ask(&[&format!("{secure}/params.json")]).is_err());

        server.muster("machines boot p0 --bootenv diskless")?.ok()?;
        server.kernel_line()?;
        // A node stores the steps of a boot a moment later.
        poll_every(PACE, "a warning about the boot", BOOT, || {
            let rotation = server.muster("cluster rotate-keys -o table")?;
            ensure!(
                (rotation.stdout.clone() + &rotation.stderr).contains("`p0`: it is booting"),
                "{rotation:?}"
            );
            Ok(Some(()))
        })?;
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn a_claim_waits_for_the_boot() -> Result<()> {
    with_server(|server| {
        // Muster knows no disk that a release could erase.
        let pool = "kind: pool\nname: gpu\nallow_unerased_disks: true\n";
        server.cluster.apply(pool)?;
        server.muster("machines offer p0 --pool gpu --yes")?.ok()?;
        let (answer, key) = server.boot_during(
            "machines claim --pool gpu --holder train --bootenv diskless --power --wait",
        )?;
        key?;
        let claim: Value = answer.json()?;
        let machine = &claim["machines"][0];
        ensure!(
            machine["name"] == "p0" && machine["awaits_boot"].is_null(),
            "{claim}"
        );
        ensure!(server.row()?.contains("compute:first"));

        let typo =
            server.muster("machines rebuild --holder train --param install-medium=frist --yes")?;
        fails_with(&typo, "`frist`, which does not exist")?;
        let warned = server
            .muster("params set install-medium frist")?
            .ok()?
            .stderr;
        ensure!(
            warned.contains("diskless machines with this param cannot boot"),
            "{warned}"
        );
        Ok(())
    })
}
