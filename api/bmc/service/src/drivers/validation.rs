//! The checks of a driver that need more than the state: URLs, patterns and certificates.

use muster_client::{guard, outbound};
use muster_storage::model::{DriverProtocol, HIDDEN, Object, PowerDriver};
use muster_types::Problem;

use super::hook;

/// Checks a power driver before it is written. Contacts nobody.
pub fn validate(object: &Object) -> Result<(), Problem> {
    let Object::PowerDriver(driver) = object else {
        return Ok(());
    };
    let wrong = |field: &'static str| move |why: String| Problem::invalid(field, why);
    // A URL that is hidden as a whole is reported with the other missing secrets.
    for (field, url) in driver.urls().filter(|(_, url)| *url != HIDDEN) {
        check_url(driver, url).map_err(wrong(field))?;
    }
    for (field, text) in [
        ("on_pattern", &driver.on_pattern),
        ("off_pattern", &driver.off_pattern),
    ] {
        text.as_deref()
            .map(hook::pattern)
            .transpose()
            .map_err(wrong(field))?;
    }
    for (field, text) in [("user", &driver.user), ("secret", &driver.secret)] {
        if text
            .as_ref()
            .is_some_and(|text| text.is_empty() || text.contains(char::is_control))
        {
            return Err(Problem::invalid(field, "must be one line of text"));
        }
    }
    if driver.protocol == DriverProtocol::Proxmox
        && driver.user.as_ref().is_some_and(|user| user.contains('='))
    {
        return Err(Problem::invalid(
            "user",
            "must be only the id of the token; what follows its `=` belongs in `secret`",
        ));
    }
    if let Some(pem) = &driver.ca {
        outbound::tls(Some(pem)).map_err(wrong("ca"))?;
    }
    if let Some(address) = driver.broadcast {
        guard::check(address.into()).map_err(wrong("broadcast"))?;
    }
    Ok(())
}

fn check_url(driver: &PowerDriver, template: &str) -> Result<(), String> {
    if template.contains(HIDDEN) {
        return Err(format!(
            "`{HIDDEN}` stands for a part that was not shown; write the whole URL"
        ));
    }
    if template.contains(' ') {
        return Err("must not have a space; write it as %20".to_owned());
    }
    let (one, other) = (hook::url_for(template, "1")?, hook::url_for(template, "2")?);
    let ignores_id = (one.path(), one.query()) == (other.path(), other.query());
    let why = if one.origin() != other.origin() {
        "may have `{id}` only after the host, or a machine could choose where the secret goes"
    } else if one.scheme() == "http" && !driver.allow_http {
        "plain HTTP shows the secret to the network; use https://, or set `allow_http`"
    } else if driver.protocol == DriverProtocol::Hook && ignores_id && driver.ids.is_empty() {
        "is the same for all machines; put `{id}` into it, or name the id of its machine in `ids`"
    } else {
        return Ok(());
    };
    Err(why.to_owned())
}
