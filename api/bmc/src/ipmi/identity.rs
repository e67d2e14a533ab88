//! Finds out which machine an IPMI session has reached, so that no key is typed into the console of another one.

use muster_model::{BmcCause, BmcIdentity, BmcProblem, BmcProtocol};
use uuid::Uuid;

use super::session::{Command, Session};
use crate::order::Controller as _;
use crate::redfish::Redfish;
use crate::{Target, problem, protocol_in_use};

const GET_SYSTEM_GUID: Command = (0x06, 0x37);
const HTTPS_PORT: u16 = 443;

const ADVICE: &str = "set the address of this machine's own BMC, or use `muster machines bmc ssh`";

/// §22.14. The command is optional, but the login has a GUID too.
pub async fn system_guid(session: &mut Session) -> Result<[u8; 16], BmcProblem> {
    let (code, guid) = session.ask(GET_SYSTEM_GUID, &[]).await?;
    let guid = <[u8; 16]>::try_from(guid).ok().filter(|_| code == 0);
    Ok(guid.unwrap_or(session.guid))
}

/// The GUID that the session of a console must have. A Redfish address that leaves no doubt needs none, because some
/// BMCs, such as Supermicro's, report a GUID by IPMI that is not the UUID of their system.
pub async fn required_guid(
    target: &Target,
    identity: &BmcIdentity,
    is_host_shared: bool,
) -> Result<Option<Uuid>, BmcProblem> {
    let guid = identity.guid.as_ref().and_then(|guid| guid.parse().ok());
    if protocol_in_use(target.protocol, target.certificate) == BmcProtocol::Ipmi {
        return Ok(guid);
    }
    if is_own_address(target, is_host_shared).await {
        return Ok(None);
    }
    guid.map(Some).ok_or_else(|| {
        let why = format!(
            "IPMI at {} may belong to another machine, and Redfish reports no UUID to compare; {ADVICE}",
            target.host
        );
        problem(BmcCause::Identity, why)
    })
}

/// Whether IPMI at the host of a Redfish address belongs to the same machine.
async fn is_own_address(target: &Target, is_host_shared: bool) -> bool {
    let is_alone = !is_host_shared && is_only_system(target).await;
    if is_alone && target.port.is_none_or(|port| port == HTTPS_PORT) {
        return true;
    }
    let mut redfish = Redfish::new(target.clone());
    let is_own = redfish.status().await.is_ok()
        && (redfish.ignores_ipmi_guid().await
            || is_alone && redfish.own_port().await == target.port);
    redfish.close().await;
    is_own
}

/// Whether the address leads to the same system without its path.
async fn is_only_system(target: &Target) -> bool {
    let mut without_path = target.clone();
    let Some(named) = without_path.shortcuts.system.take() else {
        return true;
    };
    let mut redfish = crate::Session::new(without_path);
    let status = redfish.status().await;
    let found = redfish.shortcuts().system.filter(|_| status.is_ok());
    redfish.close().await;
    found.is_some_and(|path| path.trim_end_matches('/').eq_ignore_ascii_case(&named))
}

/// The problem, if the session has another GUID.
pub async fn check(session: &mut Session, required: Uuid) -> Result<(), BmcProblem> {
    let found = system_guid(session).await?;
    if is_same(found, required) {
        return Ok(());
    }
    let found = Uuid::from_bytes_le(found);
    let why = format!(
        "IPMI at this address may belong to another machine: it reports the GUID {found}, and not {required}; {ADVICE}"
    );
    Err(problem(BmcCause::Identity, why))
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
