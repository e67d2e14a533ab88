//! Which clients send something, from the comparisons that ISC dhcpd, Kea and dnsmasq make.

use muster_model::{MacPattern, TextOctets};

use super::clients::Clients;

/// Something in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sent {
    Option(u8),
    /// A sub-option of the relay's option 82.
    Agent(u8),
    /// A sub-option of iPXE's option 175.
    IpxeFeature(u8),
    Mac,
    /// The byte 1 for Ethernet, and the MAC.
    Hardware,
    Relay,
}

/// Some bytes of it: from where, and how many. None is all that follow.
pub type ComparedBytes = (usize, Option<usize>);

pub const WHOLE: ComparedBytes = (0, None);

/// Why no condition of Muster says the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoCondition {
    Unknown,
    /// The source compares things that are never equal.
    Wrong,
}

const VENDOR_CLASS: u8 = 60;
const USER_CLASS: u8 = 77;
const ARCHITECTURE: u8 = 93;
/// The option in which iPXE sends its sub-options.
pub const IPXE: u8 = 175;

/// What the report must say if [`exists`] is not exact for this.
pub fn caveat_of_exists(sent: Sent) -> Option<&'static str> {
    match sent {
        Sent::Option(ARCHITECTURE) => Some(
            "Muster does not test whether a client sends option 93. It takes those whose vendor class begins with `PXEClient` or `HTTPClient`.",
        ),
        Sent::Option(IPXE) => Some(
            "Muster does not test whether a client sends option 175. It takes those with the user class `iPXE` or `gPXE`.",
        ),
        _ => None,
    }
}

/// The clients that send this at all. The caller reports [`caveat_of_exists`].
pub fn exists(sent: Sent) -> Result<Clients, NoCondition> {
    let texts = |all: &[&str]| all.iter().map(ToString::to_string).collect();
    Ok(match sent {
        Sent::Option(VENDOR_CLASS) => Clients::is(|it| it.vendor_classes = texts(&["*"])),
        Sent::Option(USER_CLASS) => Clients::is(|it| it.user_classes = texts(&["*"])),
        // Those who send these options say who they are.
        Sent::Option(ARCHITECTURE) => {
            Clients::is(|it| it.vendor_classes = texts(&["PXEClient*", "HTTPClient*"]))
        }
        Sent::Option(IPXE) => Clients::is(|it| it.user_classes = texts(&["iPXE", "gPXE"])),
        Sent::IpxeFeature(code) => Clients::is(|condition| condition.ipxe_features = vec![code]),
        _ => return Err(NoCondition::Unknown),
    })
}

/// The clients in whose request a part of something has this value.
pub fn equals(
    sent: Sent,
    (start, length): ComparedBytes,
    value: &[u8],
) -> Result<Clients, NoCondition> {
    if length.is_some_and(|it| it < value.len()) {
        return Err(NoCondition::Wrong);
    }
    let is_start = length == Some(value.len());
    let pattern = || {
        let text = std::str::from_utf8(value)
            .ok()
            .filter(|it| !it.is_empty() && !it.ends_with('*') && !it.contains(char::is_control));
        text.map(|it| vec![format!("{it}{}", if is_start { "*" } else { "" })])
            .ok_or(NoCondition::Unknown)
    };
    let set = |set: &dyn Fn(&mut muster_model::Condition)| Ok(Clients::is(set));
    match (sent, start, value) {
        (Sent::Option(VENDOR_CLASS), 0, _) => {
            pattern().map(|all| Clients::is(|it| it.vendor_classes = all))
        }
        // The five digits of `PXEClient:Arch:00007`.
        (Sent::Option(VENDOR_CLASS), 15, [_, _, _, _, _]) if is_start => {
            let number = String::from_utf8_lossy(value)
                .parse()
                .map_err(|_| NoCondition::Unknown)?;
            Ok(
                Clients::is(|it| it.architectures = vec![number]).and(Clients::is(|it| {
                    it.vendor_classes = vec!["PXEClient*".to_owned()]
                })),
            )
        }
        // RFC 3004 puts a length before the class.
        (Sent::Option(USER_CLASS), 0, [count, rest @ ..]) if usize::from(*count) == rest.len() => {
            equals(sent, WHOLE, rest)
        }
        (Sent::Option(USER_CLASS), 0 | 1, _) => {
            pattern().map(|all| Clients::is(|it| it.user_classes = all))
        }
        (Sent::Option(ARCHITECTURE), 0, [high, low]) => {
            set(&|it| it.architectures = vec![u16::from_be_bytes([*high, *low])])
        }
        (Sent::Option(ARCHITECTURE), 0, _) if !is_start => Err(NoCondition::Wrong),
        (Sent::Agent(1), 0, _) if !is_start => {
            set(&|it| it.circuit_ids = vec![TextOctets(value.to_vec())])
        }
        (Sent::Agent(2), 0, _) if !is_start => {
            set(&|it| it.remote_ids = vec![TextOctets(value.to_vec())])
        }
        (Sent::Relay, 0, [a, b, c, d]) => set(&|it| it.relays = vec![[*a, *b, *c, *d].into()]),
        (Sent::Hardware, 0, [1, rest @ ..]) => {
            equals(Sent::Mac, (0, length.map(|it| it - 1)), rest)
        }
        (Sent::Hardware, 0, _) => Err(NoCondition::Wrong),
        (Sent::Hardware, _, _) => equals(Sent::Mac, (start - 1, length), value),
        (Sent::Mac, _, _)
            if start.saturating_add(value.len()) == 6
                || is_start && start.saturating_add(value.len()) < 6 =>
        {
            Ok(Clients::macs(vec![MacPattern(std::array::from_fn(|at| {
                value.get(at.checked_sub(start)?).copied()
            }))]))
        }
        (Sent::Mac, _, _) => Err(NoCondition::Wrong),
        _ => Err(NoCondition::Unknown),
    }
}
