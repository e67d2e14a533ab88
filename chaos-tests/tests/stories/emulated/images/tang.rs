//! A Tang server on the operator's host.

use std::process::Stdio;

use anyhow::Result;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::wait_until;

use super::ImageSite;
use crate::{TIMEOUT, curl};

pub(super) const TANG: &str = "http://10.77.0.3:7500";

/// Starts a Tang server with new keys, and returns their thumbprint too.
pub(super) fn start_tang(site: &ImageSite) -> Result<(Daemon, String)> {
    let thumbprint = site.shell(
        "rm -rf tang && mkdir tang && /usr/libexec/tangd-keygen tang signing exchange
        jose jwk thp -a S256 -i tang/signing.jwk",
    )?;
    let mut listener = site.operator.command("systemd-socket-activate");
    listener.args([
        "--inetd",
        "--accept",
        "--listen",
        "0.0.0.0:7500",
        "/usr/libexec/tangd",
    ]);
    let daemon = Daemon::start(listener.arg(site.file("tang")).stderr(Stdio::null()))?;
    wait_until("Tang to answer", TIMEOUT, || {
        Ok(curl(&site.operator, &[&format!("{TANG}/adv")]).ok())
    })?;
    Ok((daemon, thumbprint.trim().to_owned()))
}

pub(super) fn use_tang(site: &ImageSite, url: &str, thumbprint: &str) -> Result<()> {
    site.set(
        "install-unlock",
        &format!("{{tang: [{{url: '{url}', thumbprint: '{thumbprint}'}}]}}"),
    )
}
