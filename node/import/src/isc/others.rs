//! Says what becomes of the statements that have no translation.

use super::IscTranslator;
use super::syntax::Statement;
use crate::report::Field;

/// Statements that change nothing that a client sees, or that say what Muster does anyway.
const NO_EFFECT: &str = "authoritative log-facility log set unset lease-file-name pid-file-name db-time-format \
    one-lease-per-client omapi-port omapi-key key ping-timeout ping-timeout-ms ping-cltt-secs delayed-ack max-ack-delay \
    dont-use-fsync authoring-byte-order server-duid dynamic update-optimization update-conflict-detection lease-id-format \
    log-threshold-high log-threshold-low dhcp-cache-threshold stash-agent-options abandon-lease-time check-secs-byte-order";

const ABOUT_DNS: [&str; 4] = [
    "zone",
    "update-static-leases",
    "do-forward-updates",
    "do-reverse-updates",
];

impl IscTranslator<'_, '_> {
    /// Reports a statement that is not carried over, together with its block.
    pub(super) fn other(&mut self, statement: &Statement) {
        let words = statement.words();
        if has_no_effect(&words) {
            let report = &mut self.import.report;
            report.no_effect(&statement.place, &statement.subject());
            statement.mark_all(report);
        } else {
            let (field, text) = loss(&words);
            self.leave_out(statement, field.as_slice(), text);
        }
    }
}

fn has_no_effect(words: &[&str]) -> bool {
    match *words {
        ["ddns-update-style", "none"]
        | ["ddns-updates" | "always-broadcast", "off" | "false"]
        | ["deny" | "ignore", "bootp" | "client-updates" | "duplicates"]
        | [_, "=", "none"] => true,
        ["update-conflict-detection", "off" | "false"] => false,
        // A variable of the site. What reads it is reported. The names of dhcpd's own have a hyphen.
        [name, "=", ..] if !name.contains('-') => true,
        [first, ..] => NO_EFFECT.split_whitespace().any(|word| word == first),
        [] => false,
    }
}

/// What clients lose with a statement: the field, if it is in their offers, and the reason.
fn loss(words: &[&str]) -> (Option<Field>, &'static str) {
    match *words {
        [first, ..] if first.starts_with("ddns-") || ABOUT_DNS.contains(&first) => (
            None,
            "This is not carried over. A zone with `update_servers` publishes all hosts of its subnets, under the names that they have in Muster.",
        ),
        ["update-conflict-detection", ..] => (
            None,
            "Of clients with the same name, Muster gives it to the one that has had it longest, and it overwrites no record of others.",
        ),
        ["allow", "client-updates"] => (
            None,
            "Muster registers the names of all clients itself, also of those that want to do that themselves, and tells them so.",
        ),
        ["allow", "bootp"] => (
            Some(Field::Answer),
            "Muster does not answer clients that know only BOOTP. They are rare.",
        ),
        ["lease", "limit", ..] => (
            Some(Field::Answer),
            "Muster does not limit the leases of a class.",
        ),
        ["failover", ..] => (
            None,
            "The nodes of Muster replace failover. Import the leases of both servers.",
        ),
        ["on", ..] => (None, "Muster runs no programs for leases. A webhook can."),
        ["server-identifier" | "local-address", ..] => (
            None,
            "Each node names itself as the server. A virtual IP keeps this address alive.",
        ),
        ["not", "authoritative"] => (
            None,
            "Muster sends a NAK to a client whose address is wrong for its network.",
        ),
        ["switch", ..] => (
            Some(Field::Everything),
            "A `switch` is left out, with its block. Rewrite it with `if` and `elsif`, and import again.",
        ),
        ["subnet6", ..] => (None, "Muster serves no IPv6."),
        ["always-broadcast", ..] => (
            None,
            "Muster does not set the broadcast flag for a client that has not set it.",
        ),
        ["server-name", ..] => (
            Some(Field::ServerName),
            "Muster does not fill in the field `sname`. Clients use `next_server`.",
        ),
        _ => (
            Some(Field::Everything),
            "Muster has nothing like this statement, or it is misspelled. It is left out, with its block.",
        ),
    }
}
