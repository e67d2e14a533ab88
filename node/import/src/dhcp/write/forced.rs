//! Options that the old server sends without a request become `always_send`.
//!
//! That field holds for a whole subnet, whichever level sets the value. So it is exact only for an option that every
//! statement forces. The other ones are reported.

use std::collections::BTreeSet;

use muster_input::options::{self, PXELINUX};

use crate::dhcp::{
    BOOT_FILE, Dhcp, HOST_NAME, OldDhcpService, SERVER_NAME, Scope, ScopeKey, Subnet, Values,
};
use crate::report::{MigrationReport, SourcePlace};

/// The options to which Muster may give a value by itself, which other clients would then get too.
const WITH_OWN_VALUE: [u8; 4] = [HOST_NAME, 28, SERVER_NAME, BOOT_FILE];

/// The field `always_send` of each subnet, in their order.
pub fn by_subnet(dhcp: &mut Dhcp, report: &mut MigrationReport) -> Vec<Vec<String>> {
    let mut forced = std::mem::take(&mut dhcp.forced);
    // Muster sends these to pxelinux without a request anyway.
    forced.retain(|option| !PXELINUX.contains(&option.code));
    let places: BTreeSet<&SourcePlace> = forced.iter().map(|option| &option.place).collect();
    let mut codes: BTreeSet<u8> = forced.iter().map(|option| option.code).collect();
    let all_values = dhcp.all_values();
    codes.retain(|code| {
        !WITH_OWN_VALUE.contains(code)
            && options::always_sent_code(&code.to_string()).is_ok()
            && all_values
                .iter()
                .all(|values| is_forced_in(values, *code, &places))
    });
    for option in forced.iter().filter(|option| !codes.contains(&option.code)) {
        let text = "Muster sends this option only to clients that ask for it. With `always_send` in a subnet, all its \
                    clients that have a value would get it.";
        report.differs(&option.place, &option.subject, text);
    }
    let (everywhere, local): (Vec<u8>, Vec<u8>) = codes
        .iter()
        .partition(|code| is_set_outside_subnets(dhcp, ScopeKey::Option(**code)));
    let of_subnet = |subnet: &Subnet| {
        let own = local
            .iter()
            .filter(|code| sets(&subnet.scope, ScopeKey::Option(**code)));
        let all = everywhere
            .iter()
            .chain(own)
            .filter(|_| subnet.service == OldDhcpService::Addresses);
        all.map(|code| options::name_of(*code)).collect()
    };
    dhcp.subnets.iter().map(of_subnet).collect()
}

/// Whether these values lack the option, or have it from forcing statements alone.
fn is_forced_in(values: &Values, code: u8, forcing: &BTreeSet<&SourcePlace>) -> bool {
    let key = ScopeKey::Option(code);
    let Some(value) = values.get(&key) else {
        return true;
    };
    let mut sources = values.sources().filter(|(of, _)| *of == key).peekable();
    // A default of the old server has no statement, and Muster sends no empty option.
    !value.is_empty()
        && sources.peek().is_some()
        && sources.all(|(_, place)| forcing.contains(place))
}

fn is_set_outside_subnets(dhcp: &Dhcp, key: ScopeKey) -> bool {
    sets(&dhcp.global, key)
        || dhcp
            .classes
            .iter()
            .any(|class| class.values.contains_key(&key))
        || dhcp.hosts.iter().any(|host| sets(&host.scope, key))
}

fn sets(scope: &Scope, key: ScopeKey) -> bool {
    scope.values.contains_key(&key)
        || scope
            .rules
            .iter()
            .any(|rule| rule.values.contains_key(&key))
}
