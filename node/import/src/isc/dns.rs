//! Reads the dynamic DNS updates of dhcpd: `ddns-*`, `zone` and `key`.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use muster_model::is_host_name;

use super::definitions;
use super::syntax::Statement;
use crate::Import;
use crate::dhcp::values::Item;
use crate::dns_updates::{DNS_PORT, HostDeclaration, Sender, TsigKey, UpdatedZone, domain};
use crate::report::FindingKind;

/// The statements of a `zone` that name servers, in the order in which they are tried.
const SERVER_STATEMENTS: [&str; 4] = ["primary", "primary6", "secondary", "secondary6"];

/// What a block hands down to the subnets in it.
#[derive(Clone, Default)]
struct Scope {
    domain: Option<String>,
    ttl_secs: Option<u32>,
    is_forward_only: bool,
    is_off: bool,
}

/// Takes the statements that it translates out of the configuration, if dhcpd sends updates at all.
pub fn take(statements: &mut Vec<Statement>, import: &mut Import<'_>) {
    let mut styles = statements
        .iter()
        .filter(|statement| statement.first() == "ddns-update-style");
    let style = styles.next_back().map(Statement::words).unwrap_or_default();
    if !matches!(style[..], [_, "standard" | "interim"]) {
        return;
    }
    let mut keys = BTreeMap::new();
    for statement in statements.iter() {
        statement.visit(&mut |inner| keys.extend(key(inner).map(|key| (domain(&key.name), key))));
    }
    let mut reader = DnsReader { import, keys };
    reader.take_host_names(statements);
    reader.block(statements, Scope::default());
}

/// What tells a `host` from all others.
pub fn declaration_of(host: &Statement) -> HostDeclaration {
    (host.place.file.to_string(), host.place.line, host.text(1))
}

/// The name in a `ddns-hostname` that is no expression.
fn fixed_host_name(statement: &Statement) -> Option<String> {
    let name = match statement.words()[..] {
        ["ddns-hostname", _] => statement.text(1),
        ["ddns-hostname", "=", "\""] => statement.text(2),
        _ => return None,
    };
    // Of a name with dots, a reservation would keep only the first label.
    (is_host_name(&name) && !name.contains('.')).then_some(name)
}

fn key(statement: &Statement) -> Option<TsigKey> {
    let value = |word: &str| {
        let found = statement
            .inner()
            .iter()
            .find(|inner| inner.first() == word)?;
        // Without quotes, Base64 is read as several words.
        Some(found.items_from(1).iter().map(Item::text).collect())
    };
    (statement.first() == "key" && statement.block.is_some()).then(|| TsigKey {
        name: statement.text(1),
        algorithm: value("algorithm").unwrap_or_default(),
        secret: value("secret").unwrap_or_default(),
    })
}

fn is_off(word: &str) -> bool {
    ["off", "false"].contains(&word)
}

struct DnsReader<'a, 'b> {
    import: &'a mut Import<'b>,
    keys: BTreeMap<String, TsigKey>,
}

impl DnsReader<'_, '_> {
    fn take_host_names(&mut self, statements: &mut [Statement]) {
        for statement in statements {
            let host = (statement.first() == "host").then(|| declaration_of(statement));
            let Some(inner) = &mut statement.block else {
                continue;
            };
            let Some(host) = host else {
                self.take_host_names(inner);
                continue;
            };
            inner.retain(|setting| {
                let Some(name) = fixed_host_name(setting) else {
                    return true;
                };
                setting.mark_all(&mut self.import.report);
                self.import
                    .dns_updates
                    .host_names
                    .insert(host.clone(), name);
                false
            });
        }
    }

    /// Returns what holds in the block, wherever in it that is said.
    fn block(&mut self, statements: &mut Vec<Statement>, mut scope: Scope) -> Scope {
        statements.retain(|statement| {
            let is_read = self.setting(statement, &mut scope);
            if is_read {
                statement.mark_all(&mut self.import.report);
            }
            !is_read
        });
        for statement in statements {
            let cidr = definitions::network(statement);
            let holds_subnets =
                cidr.is_some() || ["group", "shared-network"].contains(&statement.first());
            let Some(inner) = statement.block.as_mut() else {
                continue;
            };
            if !holds_subnets || cidr.is_none() && !has_subnet(inner) {
                self.report_exceptions(inner);
                continue;
            }
            let inner = self.block(inner, scope.clone());
            self.import
                .dns_updates
                .senders
                .extend(cidr.filter(|_| !inner.is_off).map(|cidr| Sender {
                    cidr,
                    domain: inner.domain,
                    ttl_secs: inner.ttl_secs,
                    is_forward_only: inner.is_forward_only,
                    place: statement.place.at(statement.place.line),
                }));
        }
        scope
    }

    /// Returns whether the statement is translated.
    fn setting(&mut self, statement: &Statement, scope: &mut Scope) -> bool {
        match statement.words()[..] {
            ["ddns-update-style", _] => {}
            ["ddns-rev-domainname", _] if domain(&statement.text(1)) == "in-addr.arpa" => {}
            ["ddns-updates", flag] => scope.is_off = is_off(flag),
            ["ddns-domainname", "\""] => scope.domain = Some(statement.text(1)),
            ["ddns-domainname", "=", "\""] => scope.domain = Some(statement.text(2)),
            ["ddns-ttl", secs] if secs.parse::<u32>().is_ok() => scope.ttl_secs = secs.parse().ok(),
            ["do-reverse-updates", flag] => scope.is_forward_only = is_off(flag),
            ["update-static-leases" | "do-forward-updates", flag] if !is_off(flag) => {}
            ["key", _] if statement.block.is_some() => {}
            ["zone", _] if statement.block.is_some() => self.zone(statement),
            _ => return false,
        }
        true
    }

    fn zone(&mut self, statement: &Statement) {
        let with = |word: &'static str| {
            statement
                .inner()
                .iter()
                .filter(move |inner| inner.first() == word)
        };
        let mut servers = Vec::new();
        for inner in SERVER_STATEMENTS.into_iter().flat_map(with) {
            let list: String = inner.items_from(1).iter().map(Item::text).collect();
            for text in list.split(',') {
                let addresses = self.addresses(text, inner).into_iter();
                servers.extend(addresses.map(|address| SocketAddr::new(address, DNS_PORT)));
            }
        }
        let key = with("key").find_map(|inner| self.keys.get(&domain(&inner.text(1))));
        self.import.dns_updates.targets.push(UpdatedZone {
            domain: domain(&statement.text(1)),
            servers,
            key: key.cloned(),
            place: statement.place.clone(),
        });
    }

    fn addresses(&mut self, host: &str, statement: &Statement) -> Vec<IpAddr> {
        let host = if host == "localhost" {
            "127.0.0.1"
        } else {
            host
        };
        if let Ok(address) = host.parse() {
            return vec![address];
        }
        let Import { lookup, report, .. } = self.import;
        let found = lookup.addresses(host, &statement.place, report);
        found.into_iter().map(IpAddr::V4).collect()
    }

    /// Muster decides by subnet, not by pool, class or host.
    fn report_exceptions(&mut self, statements: &mut Vec<Statement>) {
        statements.retain_mut(|statement| {
            if matches!(statement.words()[..], ["ddns-updates", flag] if is_off(flag)) {
                let text =
                    "A zone publishes the names of all clients in its subnets, also of these.";
                statement.settle(FindingKind::LeftOut, &[], text, &mut self.import.report);
                return false;
            }
            if let Some(inner) = &mut statement.block {
                self.report_exceptions(inner);
            }
            true
        });
    }
}

fn has_subnet(statements: &[Statement]) -> bool {
    let is_or_has =
        |statement: &Statement| statement.first() == "subnet" || has_subnet(statement.inner());
    statements.iter().any(is_or_has)
}
