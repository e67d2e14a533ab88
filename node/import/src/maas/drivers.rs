//! The power types of MAAS that become power drivers.

use muster_client::guard;
use muster_model::{Bmc, DriverProtocol, Object, ObjectKind, PowerDriver};
use regex::Regex;

use crate::Import;
use crate::machines::Draft;
use crate::record::SourceObject;

pub const POWER_TYPES: [&str; 2] = ["webhook", "proxmox"];

const PROXMOX_PORT: u16 = 8006;

/// Gives a machine the driver for its power parameters, or reports why not.
pub fn carry_over(
    import: &mut Import<'_>,
    draft: &mut Draft,
    power_type: &str,
    system_id: &str,
    parameters: &mut SourceObject,
) {
    let (place, machine) = (draft.place.at(draft.place.line), &draft.machine.name);
    let read = match power_type {
        "proxmox" => proxmox(parameters),
        _ => hook(parameters, machine, system_id),
    };
    let (mut driver, address) = match read {
        Ok(read) => read,
        Err(why) => {
            return import.report.left_out(
                &place,
                machine,
                format!("Its power driver is left out: {why}."),
            );
        }
    };
    let is_plain = driver.urls().any(|(_, url)| url.starts_with("http://"));
    driver.allow_http = is_plain;
    if parameters.text("power_verify_ssl").as_deref() != Some("y") && !is_plain {
        let text = "Muster always checks the certificate of a power driver. Unless the nodes trust it, set the driver's `ca`.";
        import.report.check(&place, machine, text);
    }
    let known = import
        .site
        .state()
        .all::<PowerDriver>()
        .find(|known| is_same_service(known, &driver));
    let known = known.map(|known| known.name.clone());
    driver.name = known
        .clone()
        .unwrap_or_else(|| import.site.free_name(ObjectKind::PowerDriver, &driver.name));
    let bmc = Bmc {
        address,
        driver: Some(driver.name.clone()),
        ..Bmc::default()
    };
    if !bmc.against().is_empty() {
        import.report.left_out(
            &place,
            machine,
            "Its power driver is left out: its id is not valid.",
        );
    } else if known.is_some()
        || import.site.add(
            Object::PowerDriver(Box::new(driver)),
            &place,
            &mut import.report,
        )
    {
        draft.machine.bmc = Some(Box::new(bmc));
    }
}

/// The VMs of one Proxmox VE share a driver.
fn is_same_service(one: &PowerDriver, other: &PowerDriver) -> bool {
    one.url.is_some()
        && (&one.url, &one.user, &one.secret) == (&other.url, &other.user, &other.secret)
}

/// Each machine has its own URLs, and so its own driver. Its id stays, because the hook gets that in a header.
fn hook(
    parameters: &mut SourceObject,
    machine: &str,
    system_id: &str,
) -> Result<(PowerDriver, String), String> {
    let login = parameters
        .text("power_user")
        .zip(parameters.text("power_pass"));
    let (user, secret) = match parameters.text("power_token") {
        Some(token) => (None, Some(token)),
        None => login.unzip(),
    };
    let mut url = |name: &str| {
        let url =
            guard::url(&needed(parameters, name)?).map_err(|why| format!("`{name}`: {why}"))?;
        Ok::<_, String>(Some(url.to_string()))
    };
    let driver = PowerDriver {
        name: format!("hook-{machine}"),
        protocol: DriverProtocol::Hook,
        ids: vec![system_id.to_owned()],
        on_url: url("power_on_uri")?,
        off_url: url("power_off_uri")?,
        query_url: url("power_query_uri")?,
        on_pattern: pattern(parameters, "power_on_regex")?,
        off_pattern: pattern(parameters, "power_off_regex")?,
        user,
        secret,
        ..PowerDriver::default()
    };
    Ok((driver, system_id.to_owned()))
}

fn proxmox(parameters: &mut SourceObject) -> Result<(PowerDriver, String), String> {
    let address = needed(parameters, "power_address")?;
    let (scheme, rest) = address.split_once("://").unwrap_or(("https", &address));
    let host = rest.split('/').next().unwrap_or_default();
    let url = match host.contains(':') && !host.ends_with(']') {
        true => format!("{scheme}://{host}"),
        false => format!("{scheme}://{host}:{PROXMOX_PORT}"),
    };
    guard::url(&url).map_err(|why| format!("`power_address`: {why}"))?;
    let user = parameters.text("power_user").unwrap_or_default();
    let token = parameters
        .text("power_token_name")
        .ok_or("Muster needs an API token of Proxmox VE, not a password")?;
    let driver = PowerDriver {
        name: "proxmox".to_owned(),
        protocol: DriverProtocol::Proxmox,
        url: Some(url),
        user: Some(if token.contains('!') {
            token
        } else {
            format!("{user}!{token}")
        }),
        secret: Some(needed(parameters, "power_token_secret")?),
        ..PowerDriver::default()
    };
    Ok((driver, needed(parameters, "power_vm_name")?))
}

fn needed(parameters: &mut SourceObject, name: &str) -> Result<String, String> {
    parameters.text(name).ok_or_else(|| {
        format!("`{name}` is missing; add the output of `machines power-parameters`")
    })
}

fn pattern(parameters: &mut SourceObject, name: &str) -> Result<Option<String>, String> {
    match parameters.text(name) {
        Some(text) if Regex::new(&text).is_err() => Err(format!(
            "`{name}` uses syntax that Muster's regular expressions lack"
        )),
        text => Ok(text),
    }
}
