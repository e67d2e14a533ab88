//! Puts the outputs of a script into its report. Secrets are encrypted, and those that the task keeps become params.

use std::net::Ipv4Addr;

use muster_raft::{Cluster, Keyring, Purpose};
use muster_render::param_schemas::Declared;
use muster_storage::State;
use muster_storage::command::StepReport;
use muster_storage::model::{
    Bmc, BmcHost, ObjectKind, Output, OutputValue, Sealed, Task, printable,
};
use muster_storage::state::Owner;
use muster_types::agent::ScriptEnding;
use serde_json::Value;

/// What the task of a step keeps, and where.
struct Keeping {
    machine: String,
    /// Gets the params instead of the machine.
    profile: Option<String>,
    /// Each with whether its param is secure.
    names: Vec<(String, bool)>,
    declared: Declared,
    /// The BMC that the machine has now.
    bmc: Option<Box<Bmc>>,
}

/// The error is why the step has failed.
pub(super) fn add(
    cluster: &Cluster,
    keyring: &Keyring,
    ending: &ScriptEnding,
    report: &mut StepReport,
) -> Result<(), String> {
    check(ending)?;
    for (name, text) in &ending.outputs {
        report
            .outputs
            .insert(name.clone(), OutputValue::Plain(text.clone()));
    }
    for (name, text) in &ending.secrets {
        let sealed = seal(keyring, text, &Output::place(report.job, name))?;
        report
            .outputs
            .insert(name.clone(), OutputValue::Sealed(sealed));
    }
    match cluster.read(|state| Keeping::of(state, report)) {
        Some(keeping) => keeping.add(keyring, ending, report),
        None => Ok(()),
    }
}

fn check(ending: &ScriptEnding) -> Result<(), String> {
    let all = || ending.outputs.iter().chain(&ending.secrets);
    if all().count() > Output::COUNT_MAX
        || all().map(|(_, text)| text.len()).sum::<usize>() > Output::OCTETS_MAX
    {
        return Err(format!(
            "a step can have {} outputs, with {} bytes in all",
            Output::COUNT_MAX,
            Output::OCTETS_MAX
        ));
    }
    match all().find(|(name, _)| !Output::is_name(name)) {
        Some((name, _)) => Err(format!(
            "`{}` is no name of an output; {}",
            printable(name),
            Output::NAMES
        )),
        None => Ok(()),
    }
}

fn seal(keyring: &Keyring, text: &str, place: &str) -> Result<Sealed, String> {
    let sealed = keyring.seal(Purpose::Params, text.as_bytes(), place);
    sealed.map_err(|it| it.to_string())
}

/// Checks the output before it is proposed, because the Raft log also keeps refused commands. The errors quote
/// nothing, as any part may have a password in it.
fn parse_bmc(text: &str) -> Result<Bmc, &'static str> {
    let bmc = serde_json::from_str::<Bmc>(text)
        .ok()
        .filter(|bmc| bmc.password.is_some())
        .ok_or(
            "the output `bmc` must be a secret with JSON that has `address`, `user` and `password`",
        )?;
    match bmc.against().is_empty() {
        true => Ok(bmc),
        false => Err(
            "the output `bmc` is not valid; `address` must be a host, a URL or a MAC without a user or a password in it, and each value must be one short line",
        ),
    }
}

/// A machine sees only the IPv4 address of its BMC. So a bare address does not change how nodes connect.
fn keep_connection(bmc: &mut Bmc, known: &Bmc) {
    let (Ok(new), Ok(old)) = (bmc.place(), known.place()) else {
        return;
    };
    if new.protocol.is_some() || new.port.is_some() || bmc.certificate.is_some() {
        return;
    }
    let is_ipv4 =
        |host: &BmcHost| matches!(host, BmcHost::Name(name) if name.parse::<Ipv4Addr>().is_ok());
    bmc.certificate = known.certificate;
    if new.host == old.host || (is_ipv4(&new.host) && !is_ipv4(&old.host)) {
        bmc.address.clone_from(&known.address);
        bmc.protocol = known.protocol;
    } else if is_ipv4(&new.host)
        && let (BmcHost::Name(from), BmcHost::Name(to)) = (&old.host, &new.host)
    {
        // The port and the path of the system stay.
        bmc.address = known.address.replacen(from.as_str(), to, 1);
        bmc.protocol = known.protocol;
    } else {
        bmc.protocol = old.protocol;
    }
}

impl Keeping {
    /// None if the task keeps nothing.
    fn of(state: &State, report: &StepReport) -> Option<Self> {
        let run = state
            .open_run(report.machine)
            .filter(|it| it.job == report.job)?;
        let task = state.job(run.job)?.0.task(run.step)?;
        let names = Vec::from_iter(task.kept().map(|it| (it.clone(), state.is_secret(it))));
        (!names.is_empty()).then(|| Self {
            machine: run.name.clone(),
            profile: run.profile(run.step).map(str::to_owned),
            names,
            declared: Declared::of(state),
            bmc: state
                .machine_with_uuid(report.machine)
                .and_then(|machine| machine.bmc.clone()),
        })
    }

    fn add(
        &self,
        keyring: &Keyring,
        ending: &ScriptEnding,
        report: &mut StepReport,
    ) -> Result<(), String> {
        for (name, is_secure) in &self.names {
            let secret = ending.secrets.get(name);
            let Some(text) = ending.outputs.get(name).or(secret) else {
                continue;
            };
            if name == Task::BMC {
                report.bmc = Some(self.bmc(keyring, secret)?);
                // No other machine needs this password.
                report.outputs.remove(name);
                continue;
            }
            if !is_secure && secret.is_some() {
                return Err(format!(
                    "the output `{name}` is a secret, but its param is not secure; declare it with `secure: true`"
                ));
            }
            let value = self
                .declared
                .schemas()
                .typed(name, text.as_str().into())
                .map_err(|(field, why)| format!("{field}: {why}"))?;
            if *is_secure {
                muster_input::check_new_secret(name, &value).map_err(|problem| problem.detail)?;
                let sealed = seal(keyring, &value.to_string(), &self.owner().place(name))?;
                report.sealed.insert(name.clone(), sealed);
            } else {
                report.params.insert(name.clone(), value);
            }
        }
        Ok(())
    }

    fn bmc(&self, keyring: &Keyring, secret: Option<&String>) -> Result<Bmc, String> {
        let mut bmc = parse_bmc(secret.map_or("", String::as_str))?;
        if let Some(known) = &self.bmc {
            keep_connection(&mut bmc, known);
        }
        // Only a person accepts a host key, and decides how the BMC is used.
        let known = self.bmc.clone().unwrap_or_default();
        (bmc.ssh, bmc.virtual_media, bmc.no_polling) =
            (known.ssh, known.virtual_media, known.no_polling);
        // The script has given the BMC this password, and this is its only copy. So it is kept even with a placeholder in it.
        let password = Value::from(bmc.password.take());
        let place = self.machine().place(Bmc::SEALED_NAME);
        bmc.password_sealed = Some(seal(keyring, &password.to_string(), &place)?);
        Ok(bmc)
    }

    /// The object that gets the params.
    fn owner(&self) -> Owner<'_> {
        self.profile.as_deref().map_or(self.machine(), |key| Owner {
            kind: ObjectKind::Profile,
            key,
        })
    }

    fn machine(&self) -> Owner<'_> {
        Owner {
            kind: ObjectKind::Machine,
            key: &self.machine,
        }
    }
}

#[cfg(test)]
mod tests {
    use muster_storage::model::BmcProtocol::{Ipmi, Redfish};
    use muster_storage::model::Sha256;
    use serde_json::json;

    use super::{Bmc, keep_connection, parse_bmc};

    fn output(address: &str) -> Result<Bmc, &'static str> {
        parse_bmc(&json!({"address": address, "user": "muster", "password": "new"}).to_string())
    }

    #[test]
    fn a_bare_address_keeps_redfish_and_its_certificate() {
        for (before, reported, after, protocol) in [
            (
                "https://10.0.0.5:8443",
                "10.0.0.5",
                "https://10.0.0.5:8443",
                Redfish,
            ),
            ("https://bmc1", "10.0.0.5", "https://bmc1", Redfish),
            (
                "https://10.0.0.4:8443/redfish/v1/Systems/2",
                "10.0.0.5",
                "https://10.0.0.5:8443/redfish/v1/Systems/2",
                Redfish,
            ),
            ("https://bmc1", "ipmi://10.0.0.5", "ipmi://10.0.0.5", Ipmi),
        ] {
            let known = Bmc {
                address: before.to_owned(),
                certificate: Some(Sha256([7; 32])),
                ..Bmc::default()
            };
            let mut bmc = output(reported).unwrap();
            keep_connection(&mut bmc, &known);
            assert_eq!(bmc.address, after);
            assert_eq!(bmc.user, "muster");
            assert_eq!(bmc.place().unwrap().protocol, Some(protocol), "{after}");
            assert_eq!(bmc.certificate.is_some(), protocol == Redfish, "{after}");
        }
    }

    #[test]
    fn an_address_with_a_password_is_refused_without_a_quote() {
        for address in ["https://root:herons@10.0.0.5", "root:herons"] {
            assert!(!output(address).unwrap_err().contains("herons"));
        }
    }
}
