//! Finds out which machine an IPMI session has reached, so that no key is typed into the console of another one.

use muster_model::{BmcCause, BmcIdentity, BmcProblem, BmcProtocol, Mac};
use uuid::Uuid;

use super::session::{Command, IpmiSession};
use crate::order::BmcControl as _;
use crate::redfish::Redfish;
use crate::{BmcTarget, problem};

const GET_SYSTEM_GUID: Command = (0x06, 0x37);
const GET_LAN_PARAMETER: Command = (0x0c, 0x02);
const PRESENT_CHANNEL: u8 = 0x0e;
const MAC_PARAMETER: u8 = 5;
const HTTPS_PORT: u16 = 443;

const ADVICE: &str = "set the address of this machine's own BMC, or use `muster machines bmc ssh`";

/// §22.14. The command is optional, but the login has a GUID too.
pub async fn system_guid(session: &mut IpmiSession) -> Result<[u8; 16], BmcProblem> {
    let (code, guid) = session.ask(GET_SYSTEM_GUID, &[]).await?;
    let guid = <[u8; 16]>::try_from(guid).ok().filter(|_| code == 0);
    Ok(guid.unwrap_or(session.guid))
}

/// §23.2. The MAC at which the session has reached the BMC.
async fn bmc_mac(session: &mut IpmiSession) -> Option<Mac> {
    let request = [PRESENT_CHANNEL, MAC_PARAMETER, 0, 0];
    let (code, data) = session.ask(GET_LAN_PARAMETER, &request).await.ok()?;
    match (code, data.as_slice()) {
        (0, [_revision, mac @ ..]) => <[u8; 6]>::try_from(mac).ok().map(Mac),
        _ => None,
    }
}

/// What proves that a session has reached a machine. One match is enough, because some BMCs, such as Supermicro's,
/// report a GUID by IPMI that is not the UUID of their system.
pub struct IdentityProof {
    guid: Option<Uuid>,
    /// Empty if the BMC has other systems too.
    bmc_macs: Vec<Mac>,
}

/// What the session of a console must show. A Redfish address that leaves no doubt needs nothing.
pub async fn required_proof(
    target: &BmcTarget,
    identity: &BmcIdentity,
    is_host_shared: bool,
) -> Result<Option<IdentityProof>, BmcProblem> {
    let mut proof = IdentityProof {
        guid: identity.guid.as_ref().and_then(|guid| guid.parse().ok()),
        bmc_macs: Vec::new(),
    };
    if BmcProtocol::in_use(target.protocol, target.certificate) == BmcProtocol::Ipmi {
        return Ok(proof.guid.is_some().then_some(proof));
    }
    let has_one_system = is_only_system(target).await;
    let is_alone = has_one_system && !is_host_shared;
    if is_alone && target.port.is_none_or(|port| port == HTTPS_PORT) {
        return Ok(None);
    }
    let mut redfish = Redfish::new(target.clone());
    let answers = redfish.status().await.is_ok();
    let needs_no_proof = answers
        && (redfish.ignores_ipmi_guid().await
            || (is_alone && redfish.own_port().await == target.port));
    if answers && has_one_system && !needs_no_proof {
        proof.bmc_macs = redfish.own_macs().await.unwrap_or_default();
    }
    redfish.close().await;
    if needs_no_proof {
        return Ok(None);
    }
    if proof.guid.is_none() && proof.bmc_macs.is_empty() {
        return Err(doubt("Redfish reports no UUID to compare"));
    }
    Ok(Some(proof))
}

fn doubt(why: &str) -> BmcProblem {
    let detail = format!("IPMI at this address may belong to another machine: {why}; {ADVICE}");
    problem(BmcCause::Identity, detail)
}

/// Whether the address leads to the same system without its path.
async fn is_only_system(target: &BmcTarget) -> bool {
    let mut without_path = target.clone();
    let Some(named) = without_path.shortcuts.system.take() else {
        return true;
    };
    let mut redfish = crate::BmcSession::new(without_path);
    let status = redfish.status().await;
    let found = redfish.shortcuts().system.filter(|_| status.is_ok());
    redfish.close().await;
    found.is_some_and(|path| path.trim_end_matches('/').eq_ignore_ascii_case(&named))
}

/// The problem, if the session shows neither the GUID nor one of the MACs.
pub async fn check(session: &mut IpmiSession, proof: &IdentityProof) -> Result<(), BmcProblem> {
    let found = system_guid(session).await?;
    let why = match proof.guid {
        Some(required) if is_same(found, required) => return Ok(()),
        Some(required) => format!(
            "it reports the GUID {}, and not {required}",
            Uuid::from_bytes_le(found)
        ),
        None => "it does not report the MAC of this machine's BMC".to_owned(),
    };
    match bmc_mac(session).await {
        Some(mac) if proof.bmc_macs.contains(&mac) => Ok(()),
        _ => Err(doubt(&why)),
    }
}

/// BMCs send a GUID as RFC 4122 says, as SMBIOS does, or backwards (§20.8). By Redfish they use either of the first two.
fn is_same(sent: [u8; 16], uuid: Uuid) -> bool {
    let mut backwards = sent;
    backwards.reverse();
    let spellings = [uuid.into_bytes(), uuid.to_bytes_le()];
    spellings.contains(&sent) || spellings.contains(&backwards)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guid_is_recognised_in_each_byte_order() {
        let uuid = Uuid::from_u128(0x0011_2233_4455_6677_8899_aabb_ccdd_eeff);
        for (sent, expected) in [
            ("00112233-4455-6677-8899-aabbccddeeff", true),
            ("33221100-5544-7766-8899-aabbccddeeff", true),
            ("ffeeddcc-bbaa-9988-7766-554433221100", true),
            ("ffeeddcc-bbaa-9988-6677-445500112233", true),
            ("00112233-4455-6677-8899-aabbccddffee", false),
        ] {
            let bytes = Uuid::parse_str(sent).unwrap().into_bytes();
            assert_eq!(is_same(bytes, uuid), expected, "{sent}");
        }
    }
}
