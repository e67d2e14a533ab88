//! Who is in Kea's classes, and in which order they count. That is the order in which a client joins them, which is
//! not that of the file.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::MacPattern;

use super::conditions::{self, KNOWN, UNKNOWN, VENDOR_CLASS};
use super::fields;
use super::hosts::{Reserved, late_group};
use super::options::{self, Definition};
use crate::Import;
use crate::dhcp::clients::Clients;
use crate::dhcp::comparisons::{self, Sent, WHOLE};
use crate::dhcp::{ScopeKey, ScopeRule, Values};
use crate::record::SourceObject;
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};

/// The clients of this class get no answer. It need not be defined.
pub const DROP: &str = "DROP";

/// How the classes begin with which the peers of a pair share out their clients.
const OF_PEER: &str = "HA_";

/// When a client joins a class. The first class that sets something counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    All,
    Vendor,
    Reservation,
    Test,
    Known,
    /// The test depends on `KNOWN`.
    TestAfterKnown,
    /// The reservation is in a shared network. The client has its address and its lease time by then.
    LateReservation,
}

/// What later statements need to know of a class.
struct Class {
    position: usize,
    /// Those whom its test puts into it.
    tested: Clients,
    depends_on_known: bool,
    keys: BTreeSet<ScopeKey>,
}

/// The classes of a server.
pub struct Classes {
    known: Clients,
    /// Those whom reservations put into a class, by the name of their group.
    reserved: BTreeMap<String, Clients>,
    defined: BTreeMap<String, Class>,
    rules: Vec<(Turn, ScopeRule)>,
    /// The classes that are tested only where a network requires them.
    on_demand: BTreeMap<String, ScopeRule>,
    /// The classes on which something depends. `KNOWN` stands for `UNKNOWN` too.
    named: BTreeSet<String>,
    /// The tests that Muster cannot say, by their classes.
    untranslated: BTreeMap<String, SourcePlace>,
    /// The tests that it only comes close to.
    inexact: BTreeMap<String, SourcePlace>,
}

impl Classes {
    /// No class is defined yet, but reservations may name any.
    pub fn with_members<'a>(hosts: impl Iterator<Item = &'a Reserved>) -> Self {
        let mut reserved = BTreeMap::new();
        // A host without an address becomes no reservation, so only its MAC tells it from others.
        let mut macs = BTreeMap::<String, Vec<MacPattern>>::new();
        let mut known_macs = Vec::new();
        for host in hosts {
            let mac = host.roaming_mac().map(MacPattern::from);
            known_macs.extend(mac);
            for group in host.groups() {
                if let Some(mac) = mac {
                    macs.entry(group).or_default().push(mac);
                } else {
                    let members = Clients::group(&group);
                    reserved.insert(group, members);
                }
            }
        }
        for (group, macs) in macs {
            let with_address = reserved.remove(&group).unwrap_or(Clients::NOBODY);
            reserved.insert(group, with_address.or(Clients::macs(macs)));
        }
        Self {
            known: Clients::reserved().or(Clients::macs(known_macs)),
            reserved,
            defined: BTreeMap::new(),
            rules: Vec::new(),
            on_demand: BTreeMap::new(),
            named: BTreeSet::new(),
            untranslated: BTreeMap::new(),
            inexact: BTreeMap::new(),
        }
    }

    pub fn read(
        &mut self,
        server: &mut SourceObject,
        defined: &[Definition],
        import: &mut Import<'_>,
    ) {
        for mut record in server.children("client-classes", &mut import.report) {
            let own = options::definitions(&mut record, &mut import.report);
            let mut values =
                options::read(&mut record, &[defined, own.as_slice()].concat(), import);
            values.add(fields::values(&mut record, false, &mut import.report));
            self.define(&mut record, values, &mut import.report);
            import.report.used(&record.place);
            fields::finish(record, &mut import.report);
        }
        // The sort is stable, so within a turn the order of the file counts.
        self.rules.sort_by_key(|(turn, _)| *turn);
    }

    fn define(&mut self, record: &mut SourceObject, values: Values, report: &mut MigrationReport) {
        let name = record.text("name").unwrap_or_default();
        let is_additional = record.flag("only-in-additional-list") == Some(true);
        let is_on_demand = record.flag("only-if-required") == Some(true) || is_additional;
        let mut rule = ScopeRule {
            name: Some(name.clone()),
            // Since Kea has called them additional, such a class needs no test.
            clients: if is_additional {
                Clients::EVERYONE
            } else {
                Clients::NOBODY
            },
            values,
            place: record.place.clone(),
        };
        let mut depends_on_known = false;
        if let Some((place, text)) = fields::take_text(record, "test") {
            let others = conditions::named_classes(&text);
            depends_on_known = others.iter().any(|other| self.depends_on_known(other));
            for other in others {
                self.note_use(other);
            }
            report.decides(&place, &fields::decided_by(&rule.values));
            rule.clients = self.test(&name, &text, is_on_demand, &place, report);
        }
        if is_on_demand {
            self.on_demand.insert(name.clone(), after_allocation(&rule));
            rule.clients = Clients::NOBODY;
        }
        let class = Class {
            position: self.defined.len(),
            tested: rule.clients.clone(),
            depends_on_known,
            keys: rule.values.keys().copied().collect(),
        };
        self.defined.insert(name.clone(), class);
        if !rule.values.is_empty() {
            self.add_rules(&name, &rule, report);
        }
    }

    /// The clients that pass the test of a class. If Muster cannot tell them, it is nobody, and the report says so.
    fn test(
        &mut self,
        name: &str,
        text: &str,
        is_on_demand: bool,
        place: &SourcePlace,
        report: &mut MigrationReport,
    ) -> Clients {
        let members = |other: &str| {
            let late = self
                .reserved
                .get(&late_group(other))
                .filter(|_| is_on_demand);
            Some(
                self.members(other)?
                    .or(late.cloned().unwrap_or(Clients::NOBODY)),
            )
        };
        if name == DROP {
            report.decides(place, &[Field::Answer]);
        }
        let Some(test) = conditions::read(text, &members) else {
            let mut problem =
                "No class of Muster can say this condition, so no client meets it.".to_owned();
            if text.contains("].text") {
                problem.push_str(" What `.text` gives depends on the type of the option. To compare its bytes, write `.hex`, as in `option[77].hex == 'iPXE'`, and import again.");
            }
            report.left_out(place, text, problem);
            self.untranslated.insert(name.to_owned(), place.clone());
            return Clients::NOBODY;
        };
        if test.is_suspect {
            let advice = "This compares values that are never equal. No client meets that comparison, as before.";
            report.check(place, text, advice);
        }
        for caveat in test.caveats {
            report.differs(place, text, caveat);
            self.inexact.insert(name.to_owned(), place.clone());
        }
        report.used(place);
        test.clients
    }

    /// Adds a rule for each way into a class. `tested` is that for the clients of its test.
    fn add_rules(&mut self, name: &str, tested: &ScopeRule, report: &mut MigrationReport) {
        self.note_use_of_known(name);
        let turn = if self.depends_on_known(name) {
            Turn::TestAfterKnown
        } else {
            Turn::Test
        };
        let mut ways = vec![(turn, tested.clients.clone())];
        ways.extend(self.built_in(name));
        for (turn, group) in [
            (Turn::Reservation, name.to_owned()),
            (Turn::LateReservation, late_group(name)),
        ] {
            ways.extend(
                self.reserved
                    .get(&group)
                    .map(|clients| (turn, clients.clone())),
            );
        }
        ways.retain(|(_, clients)| *clients != Clients::NOBODY);

        let subject = format!("class {name}");
        if ways.is_empty()
            && !self.on_demand.contains_key(name)
            && !self.untranslated.contains_key(name)
        {
            let text = "No test and no reservation puts a client into this class. Nobody gets its settings, as before.";
            report.check(&tested.place, &subject, text);
            fields::mark_unused(&tested.values, report);
        }
        if name.starts_with(OF_PEER) {
            let text = "All clients get what the first peer gave to its share of them.";
            report.note(
                FindingKind::Differs,
                &fields::decided_by(&tested.values),
                &tested.place,
                &subject,
                text,
            );
        }
        for (turn, clients) in ways {
            let rule = if turn == Turn::LateReservation {
                after_allocation(tested)
            } else {
                tested.clone()
            };
            self.rules.push((turn, ScopeRule { clients, ..rule }));
        }
    }

    /// The clients that Kea itself puts into a class.
    fn built_in(&self, name: &str) -> Option<(Turn, Clients)> {
        if let Some(vendor) = name.strip_prefix("VENDOR_CLASS_") {
            let clients = comparisons::equals(Sent::Option(VENDOR_CLASS), WHOLE, vendor.as_bytes());
            return Some((Turn::Vendor, clients.ok()?));
        }
        match name {
            "ALL" => Some((Turn::All, Clients::EVERYONE)),
            KNOWN => Some((Turn::Known, self.known.clone())),
            UNKNOWN => Some((Turn::Known, self.known.clone().negated())),
            // The cluster stands for all peers.
            _ if name.starts_with(OF_PEER) => Some((Turn::Test, Clients::EVERYONE)),
            _ => None,
        }
    }

    /// The clients that are in a class when their address is chosen. None if the file does not say who they are.
    pub fn members(&self, name: &str) -> Option<Clients> {
        let ways = [
            self.built_in(name).map(|(_, clients)| clients),
            self.reserved.get(name).cloned(),
            self.defined.get(name).map(|class| class.tested.clone()),
        ];
        ways.into_iter().flatten().reduce(Clients::or)
    }

    fn depends_on_known(&self, name: &str) -> bool {
        [KNOWN, UNKNOWN].contains(&name)
            || self
                .defined
                .get(name)
                .is_some_and(|class| class.depends_on_known)
    }

    /// Whether Kea must find a client's reservation to know that it is in a class.
    pub fn needs_reservations(&self, name: &str) -> bool {
        self.depends_on_known(name) || self.reserved.contains_key(name)
    }

    /// Notes that a test, a network or a pool depends on a class.
    pub fn note_use(&mut self, name: &str) {
        self.named.insert(name.to_owned());
        self.note_use_of_known(name);
    }

    fn note_use_of_known(&mut self, name: &str) {
        if [KNOWN, UNKNOWN].contains(&name) {
            self.named.insert(KNOWN.to_owned());
        }
    }

    /// Whether anything depends on who has a reservation.
    pub fn tell_known_clients(&self) -> bool {
        self.named.contains(KNOWN)
    }

    /// The rules of the classes that are tested for each client, in their order.
    pub fn usual_rules(&self) -> impl Iterator<Item = &ScopeRule> {
        self.rules.iter().map(|(_, rule)| rule)
    }

    /// The rule of a class that is tested only where a network requires it.
    pub fn required_rule(&self, name: &str) -> Option<&ScopeRule> {
        self.on_demand.get(name)
    }

    /// What the classes of a reservation decide otherwise in the order of the file than in the order of its list.
    pub fn contested(&self, names: &[String]) -> Vec<Field> {
        let classes = Vec::from_iter(names.iter().filter_map(|name| self.defined.get(name)));
        let mut contested = Vec::new();
        for (at, class) in classes.iter().enumerate() {
            for later in classes
                .iter()
                .skip(at + 1)
                .filter(|later| later.position < class.position)
            {
                contested.extend(class.keys.intersection(&later.keys).map(|key| key.field()));
            }
        }
        contested
    }

    /// The fields of a class override a subnet, and its options do not.
    pub fn write(self, server: &SourcePlace, import: &mut Import<'_>) {
        for rule in self.usual_rules() {
            import
                .dhcp
                .classes
                .extend(part_of(rule, |key| !is_option(key)));
            import.dhcp.global.rules.extend(part_of(rule, is_option));
        }
        if let Some(clients) = self.members(DROP) {
            import.dhcp.classes.push(ScopeRule {
                name: Some(DROP.to_owned()),
                clients,
                values: Values::from([(ScopeKey::Ignore, vec![1])]),
                place: server.at(server.line),
            });
        }
        let text = "Other classes, networks or pools depend on this class, which has no clients in Muster.";
        self.report_named(&self.untranslated, text, &mut import.report);
        let text = "Other classes, networks or pools depend on this class, which may have other clients in Muster.";
        self.report_named(&self.inexact, text, &mut import.report);
    }

    /// Reports those of some tests on whose classes something else depends.
    fn report_named(
        &self,
        tests: &BTreeMap<String, SourcePlace>,
        text: &str,
        report: &mut MigrationReport,
    ) {
        for (name, place) in tests {
            if self.named.contains(name) {
                let subject = format!("class {name}");
                report.note(
                    FindingKind::Differs,
                    &[Field::Everything],
                    place,
                    &subject,
                    text,
                );
            }
        }
    }
}

pub fn is_option(key: &ScopeKey) -> bool {
    matches!(key, ScopeKey::Option(_))
}

/// What a rule says about some keys, if that is anything.
pub fn part_of(rule: &ScopeRule, is_kept: impl Fn(&ScopeKey) -> bool) -> Option<ScopeRule> {
    let mut part = rule.clone();
    part.values.retain(|key, _| is_kept(key));
    (!part.values.is_empty()).then_some(part)
}

/// The rule for clients that join its class when their lease time is already decided.
fn after_allocation(rule: &ScopeRule) -> ScopeRule {
    let mut rule = rule.clone();
    rule.values.remove(&ScopeKey::LeaseSecs);
    rule
}
