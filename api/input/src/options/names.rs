//! The names of DHCP options: those of dhcproto, and those of ISC dhcpd (dhcp-options(5)).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use dhcproto::v4::OptionCode;

/// ISC's names. A number is the code of the next one, and the others follow it.
const ISC: &str = "1 subnet-mask time-offset routers time-servers ien116-name-servers domain-name-servers log-servers \
    cookie-servers lpr-servers impress-servers resource-location-servers host-name boot-size merit-dump domain-name \
    swap-server root-path extensions-path ip-forwarding non-local-source-routing policy-filter max-dgram-reassembly \
    default-ip-ttl path-mtu-aging-timeout path-mtu-plateau-table interface-mtu all-subnets-local broadcast-address \
    perform-mask-discovery mask-supplier router-discovery router-solicitation-address static-routes \
    trailer-encapsulation arp-cache-timeout ieee802-3-encapsulation default-tcp-ttl tcp-keepalive-interval \
    tcp-keepalive-garbage nis-domain nis-servers ntp-servers vendor-encapsulated-options netbios-name-servers \
    netbios-dd-server netbios-node-type netbios-scope font-servers x-display-manager dhcp-requested-address \
    dhcp-lease-time dhcp-option-overload dhcp-message-type dhcp-server-identifier dhcp-parameter-request-list \
    dhcp-message dhcp-max-message-size dhcp-renewal-time dhcp-rebinding-time vendor-class-identifier \
    dhcp-client-identifier nwip-domain nwip-suboptions nisplus-domain nisplus-servers tftp-server-name bootfile-name \
    mobile-ip-home-agent smtp-server pop-server nntp-server www-server finger-server irc-server streettalk-server \
    streettalk-directory-assistance-server user-class slp-directory-agent slp-service-scope \
    85 nds-servers nds-tree-name nds-context bcms-controller-names bcms-controller-address \
    93 pxe-system-type pxe-interface-id 97 pxe-client-id uap-servers geoconf-civic pcode tcode 108 v6-only-preferred \
    112 netinfo-server-address netinfo-server-tag default-url 116 auto-config name-service-search subnet-selection \
    domain-search 121 rfc3442-classless-static-routes 124 vivco vivso 136 pana-agent v4-lost capwap-ac-v4 \
    150 tftp-server-address 209 loader-configfile loader-pathprefix loader-reboottime";

fn of_isc() -> impl Iterator<Item = (&'static str, u8)> {
    let mut next = 0;
    ISC.split_whitespace().filter_map(move |word| {
        let code = word.parse().unwrap_or(next);
        let is_name = word.parse::<u8>().is_err();
        next = code + u8::from(is_name);
        is_name.then_some((word, code))
    })
}

/// Codes by plain name.
static NAMES: LazyLock<BTreeMap<String, u8>> = LazyLock::new(|| {
    // If two options have the same name, the lower code wins, and dhcproto's name wins over ISC's.
    let own = (1..=254)
        .rev()
        .map(|code| (plain(&format!("{:?}", OptionCode::from(code))), code));
    of_isc()
        .map(|(name, code)| (plain(name), code))
        .chain(own)
        .collect()
});

pub(crate) fn plain(name: &str) -> String {
    name.chars()
        .filter(char::is_ascii_alphanumeric)
        .map(|c| c.to_ascii_lowercase())
        .collect()
}

/// The code of a name, in any letter case and with any marks between its words.
pub fn number_of(name: &str) -> Option<u8> {
    NAMES.get(&plain(name)).copied()
}

/// ISC's name of an option, or else its number.
pub fn name_of(code: u8) -> String {
    static BY_CODE: LazyLock<BTreeMap<u8, &str>> = LazyLock::new(|| {
        of_isc()
            .filter(|(name, code)| number_of(name) == Some(*code))
            .map(|(name, code)| (code, name))
            .collect()
    });
    BY_CODE
        .get(&code)
        .map_or_else(|| code.to_string(), |name| (*name).to_owned())
}
