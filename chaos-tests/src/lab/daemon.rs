//! Programs of others that run beside the nodes for as long as a story needs them.

use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, Result};

use super::{Lab, LabHost, ROUTER, wait_until};

/// A process that is killed when this is dropped.
pub struct Daemon(Child);

impl Daemon {
    /// Starts a program that stays in the foreground.
    pub fn start(command: &mut Command) -> Result<Self> {
        let child = command
            .spawn()
            .with_context(|| format!("starting {command:?}"))?;
        Ok(Self(child))
    }

    /// Whether it has ended by itself.
    pub fn has_ended(&mut self) -> bool {
        !matches!(self.0.try_wait(), Ok(None))
    }

    /// Plugs in a router whose dnsmasq hands out addresses, and knows nothing of network boot.
    pub fn router(lab: &Lab, flags: &[&str]) -> Result<Self> {
        let host = lab.host("router", Some(ROUTER))?;
        let mut command = host.command("dnsmasq");
        command.args([
            "--no-daemon",
            "--conf-file=/dev/null",
            "--port=0",
            "--leasefile-ro",
        ]);
        command.args([
            "--dhcp-authoritative",
            "--dhcp-range=10.77.0.100,10.77.0.199,12h",
        ]);
        let router = Self::start(command.args(flags).stderr(Stdio::null()))?;
        wait_until(
            "dnsmasq to listen",
            std::time::Duration::from_secs(30),
            || Ok(serves_dhcp(&host)?.then_some(())),
        )?;
        Ok(router)
    }
}

fn serves_dhcp(host: &LabHost) -> Result<bool> {
    Ok(host
        .run("ss", &["--udp", "--listening", "--numeric"])?
        .contains(":67 "))
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
