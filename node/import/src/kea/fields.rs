//! The plain fields that the server, networks, classes and reservations have in common.

use std::net::Ipv4Addr;
use std::str::FromStr;

use crate::dhcp::{ScopeKey, Values};
use crate::record::{self, SourceObject};
use crate::report::{Field, MigrationReport, SourcePlace};

const RENEWAL_TIME: Field = Field::Option(58);
const REBINDING_TIME: Field = Field::Option(59);
const TIMERS: &str = "Clients renew after half of the lease, and rebind after seven eighths.";

/// Fields that change nothing that a client sees. Those about DNS count only with `dhcp-ddns`, which is reported.
const NO_EFFECT: &str = "interfaces-config control-socket control-sockets expired-leases-processing loggers \
    multi-threading sanity-checks dhcp-queue-control user-context comment id interface authoritative \
    calculate-tee-times server-tag reservations-out-of-pool reservations-lookup-first store-extended-info \
    decline-probation-period cache-threshold cache-max-age statistic-default-sample-count \
    statistic-default-sample-age parked-packet-limit ip-reservations-unique early-global-reservations-lookup \
    dhcp4o6-port allocator pool-id ddns-override-no-update ddns-override-client-update \
    ddns-generated-prefix ddns-update-on-renew ddns-use-conflict-resolution ddns-conflict-resolution-mode \
    hostname-char-set hostname-char-replacement";

/// Something that Kea lets a site choose, and Muster does not.
struct KeaChoice {
    name: &'static str,
    /// The value with which Kea does what Muster does.
    same: Option<&'static str>,
    field: Field,
    instead: &'static str,
}

const CHOICES: [KeaChoice; 7] = [
    KeaChoice {
        name: "renew-timer",
        same: None,
        field: RENEWAL_TIME,
        instead: TIMERS,
    },
    KeaChoice {
        name: "rebind-timer",
        same: None,
        field: REBINDING_TIME,
        instead: TIMERS,
    },
    KeaChoice {
        name: "t1-percent",
        same: Some("0.5"),
        field: RENEWAL_TIME,
        instead: TIMERS,
    },
    KeaChoice {
        name: "t2-percent",
        same: Some("0.875"),
        field: REBINDING_TIME,
        instead: TIMERS,
    },
    KeaChoice {
        name: "server-hostname",
        same: None,
        field: Field::ServerName,
        instead: "Muster leaves the field `sname` empty. Most clients take option 66 as well.",
    },
    KeaChoice {
        name: "echo-client-id",
        same: Some("true"),
        field: Field::Option(61),
        instead: "Muster repeats the identifier of each client.",
    },
    KeaChoice {
        name: "ddns-replace-client-name",
        same: Some("never"),
        field: Field::Option(12),
        instead: "Muster makes up no names for clients.",
    },
];

/// The lease time, the boot server and the boot file that an object sets.
///
/// The boot server 0.0.0.0 takes away one that a subnet `inherits_server`. Anywhere else it says nothing.
pub fn values(
    owner: &mut SourceObject,
    inherits_server: bool,
    report: &mut MigrationReport,
) -> Values {
    let mut values = Values::new();
    let lease = take::<u32>(owner, "valid-lifetime", Field::LeaseTime, report);
    if let Some((place, secs)) = &lease {
        values.set(ScopeKey::LeaseSecs, secs.to_be_bytes().to_vec(), place);
    }
    if let Some((place, server)) = take::<Ipv4Addr>(owner, "next-server", Field::NextServer, report)
    {
        if server.is_unspecified() && !inherits_server {
            report.used(&place);
        } else {
            values.set(ScopeKey::NextServer, server.octets().to_vec(), &place);
        }
    }
    if let Some((place, file)) = take::<String>(owner, "boot-file-name", Field::File, report) {
        values.set(ScopeKey::File, file.into_bytes(), &place);
    }
    report_lease_limits(owner, lease.map(|(_, secs)| secs), report);
    report_choices(owner, report);
    values
}

/// Takes a text with its place. If it is something else, the ledger reports it.
pub fn take_text(owner: &mut SourceObject, name: &str) -> Option<(SourcePlace, String)> {
    let (place, node) = owner.take(name)?;
    Some((place, record::text_of(&node)?))
}

/// Takes a field that decides something for clients. If it cannot be parsed, the ledger reports it.
fn take<T: FromStr>(
    owner: &mut SourceObject,
    name: &str,
    decided: Field,
    report: &mut MigrationReport,
) -> Option<(SourcePlace, T)> {
    let (place, node) = owner.take(name)?;
    report.decides(&place, &[decided]);
    let value = record::text_of(&node)?.parse().ok()?;
    Some((place, value))
}

fn report_lease_limits(
    owner: &mut SourceObject,
    usual_secs: Option<u32>,
    report: &mut MigrationReport,
) {
    for name in ["min-valid-lifetime", "max-valid-lifetime"] {
        let Some((place, secs)) = take::<u32>(owner, name, Field::LeaseTime, report) else {
            continue;
        };
        report.used(&place);
        if Some(secs) != usual_secs {
            let text = "A client that asks for a shorter lease than the usual one gets it. None gets a longer one.";
            report.differs(&place, name, text);
        }
    }
}

fn report_choices(owner: &mut SourceObject, report: &mut MigrationReport) {
    for choice in CHOICES {
        let Some((place, value)) = take::<String>(owner, choice.name, choice.field, report) else {
            continue;
        };
        report.used(&place);
        // `0.50` is `0.5`.
        let value = value
            .parse::<f64>()
            .map_or(value, |number| number.to_string());
        if choice.same != Some(value.as_str()) {
            report.differs(&place, choice.name, choice.instead);
        }
    }
}

/// Ends an object that is translated. The ledger reports the fields that nothing has taken.
pub fn finish(mut record: SourceObject, report: &mut MigrationReport) {
    record.skip(NO_EFFECT, report);
    record.close(report);
}

/// Marks values that Kea gives to nobody either.
pub fn mark_unused(values: &Values, report: &mut MigrationReport) {
    for (_, source) in values.sources() {
        report.used(source);
    }
}

/// What some values decide for clients.
pub fn decided_by(values: &Values) -> Vec<Field> {
    values.keys().map(|key| key.field()).collect()
}
