//! Compares a zone with its DNS server, for the dry run of a handover. It changes nothing there.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, Ipv6Addr};

use hickory_proto::rr::rdata::{A, AAAA, PTR, TXT};
use hickory_proto::rr::{Name, RData, RecordType};
use muster_raft::Cluster;
use muster_storage::model::{ClientKey, Mac, PublishMode, RecordValue, Zone};
use muster_storage::state::DnsKey;
use muster_types::zones::{HandoverName, HandoverState, MissingPermission, NameHandover};

use super::connection::{
    DnsConnectionError, DnsUpdateVerdict, TransferFailure, ZoneConnection, is_about_permission,
};
use super::handover::{adoptable_records, dhcid};
use super::markers::{Owner, marker_name};
use super::names::{self, DHCID, addresses, domain_of, owner_name};
use super::plan::{DnsUpdatePlan, delete};
use super::transfer::Transfer;
use super::wanted::WantedRecords;
use super::{reader, worker};

/// The name in Muster's zone at which the permissions of the key are tried.
const TRIAL_LABEL: &str = "muster-check";

/// Asks the first server that takes updates. The error is a sentence for people.
pub async fn of(cluster: &Cluster, zone: &Zone) -> Result<NameHandover, String> {
    let mut connection = worker::connection_for(cluster, zone)?;
    let mut wanted = WantedRecords::for_handover();
    reader::read_once(cluster, zone, &mut wanted).await;
    let owner = worker::owner_for(cluster, zone);
    let mut failures = Vec::new();
    for _ in zone.update_addresses() {
        let server = connection.server().map(|server| server.to_string());
        let server = server.unwrap_or_default();
        let survey = HandoverSurvey {
            connection: &mut connection,
            wanted: &wanted,
            owner: &owner,
            own_names: BTreeSet::new(),
            answer: NameHandover {
                server: server.clone(),
                ..NameHandover::default()
            },
        };
        match survey.run(zone).await {
            Ok(answer) => return Ok(answer),
            Err(error) => failures.push(format!("DNS server {server} cannot be used: {error}")),
        }
        connection.fail_over();
    }
    Err(failures.join("; "))
}

struct HandoverSurvey<'a> {
    connection: &'a mut ZoneConnection,
    wanted: &'a WantedRecords,
    owner: &'a Owner,
    /// The names that are Muster's, or would become so.
    own_names: BTreeSet<DnsKey>,
    answer: NameHandover,
}

impl HandoverSurvey<'_> {
    async fn run(mut self, zone: &Zone) -> Result<NameHandover, DnsConnectionError> {
        self.connection.vet().await?;
        for (sample, apex) in self.server_zones(zone).await? {
            let transfer = Transfer::of(self.connection, &apex, self.owner, self.wanted).await?;
            let mut missing = Vec::new();
            for kind in self.needed_types(&sample, transfer.as_ref().ok()) {
                if !self.may_change(&apex, &sample, kind).await? {
                    missing.push(type_name(kind));
                }
            }
            let is_reverse = matches!(sample, DnsKey::Address(_));
            match transfer {
                // Names move without their PTR records, and nobody must wait for those.
                Ok(_) if is_reverse && !missing.is_empty() => {}
                Ok(transfer) => self.compare(&transfer),
                Err(TransferFailure::Refused) => missing.push("transfer".to_owned()),
                Err(TransferFailure::Broken) => {
                    return Err(DnsConnectionError::BrokenTransfer(Box::new(apex)));
                }
            }
            let missing = missing.into_iter().map(|permission| MissingPermission {
                zone: names::text(&apex),
                is_reverse,
                permission,
            });
            self.answer.missing_permissions.extend(missing);
        }
        let items = &mut self.answer.items;
        items.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(self.answer)
    }

    /// The apex of each zone of the server in which records are wanted, by a key in it. So forward zones come first.
    async fn server_zones(
        &mut self,
        zone: &Zone,
    ) -> Result<BTreeMap<DnsKey, Name>, DnsConnectionError> {
        let trial = DnsKey::Name(format!("{TRIAL_LABEL}.{}", zone.name).into());
        let has_reverse = zone.publish != Some(PublishMode::Forward);
        let (mut domains, mut apexes) = (BTreeSet::new(), BTreeMap::new());
        for key in [&trial].into_iter().chain(self.wanted.keys()) {
            let is_published = has_reverse || matches!(key, DnsKey::Name(_));
            let Some(domain) = domain_of(key).filter(|_| is_published) else {
                continue;
            };
            if !domains.insert(domain.clone()) {
                continue;
            }
            match self.connection.zone_of(&domain).await? {
                Some(soa) => drop(apexes.entry(soa.apex).or_insert_with(|| key.clone())),
                None if *key == trial => return Err(DnsConnectionError::NoZone(Box::new(domain))),
                None => {}
            }
        }
        Ok(apexes.into_iter().map(|(apex, key)| (key, apex)).collect())
    }

    /// The types that the key must be allowed to change in the zone of a key.
    fn needed_types(&self, sample: &DnsKey, transfer: Option<&Transfer>) -> Vec<RecordType> {
        let mut needed = vec![RecordType::TXT];
        if matches!(sample, DnsKey::Address(_)) {
            // Only Kea has claims in reverse zones.
            let mut claims = transfer.iter().flat_map(|zone| zone.claims.values());
            needed.extend(claims.any(|kind| *kind == DHCID).then_some(DHCID));
            needed.push(RecordType::PTR);
        } else {
            let records = self.wanted.keys().filter_map(|key| self.wanted.get(key));
            let mut all = records.flat_map(|records| addresses(records));
            needed.extend([RecordType::A, DHCID]);
            needed.extend(
                all.any(|address| address.is_ipv6())
                    .then_some(RecordType::AAAA),
            );
        }
        needed
    }

    /// Deletes a record that no zone has. The server checks its policy for that as for any other update.
    async fn may_change(
        &mut self,
        apex: &Name,
        sample: &DnsKey,
        kind: RecordType,
    ) -> Result<bool, DnsConnectionError> {
        let name = owner_name(sample).and_then(|name| match kind {
            RecordType::TXT => marker_name(&name),
            _ => Some(name),
        });
        let Some((name, data)) = name.zip(absent_record(kind)) else {
            return Ok(false);
        };
        let plan = DnsUpdatePlan {
            updates: vec![delete(&name, data)],
            ..DnsUpdatePlan::default()
        };
        match self.connection.update(apex, &[plan]).await? {
            DnsUpdateVerdict::Refused(refusal) if !is_about_permission(refusal) => {
                Err(DnsConnectionError::Answers(refusal))
            }
            verdict => Ok(verdict == DnsUpdateVerdict::Applied),
        }
    }

    fn compare(&mut self, transfer: &Transfer) {
        for (key, found) in &transfer.records {
            let Some(state) = self.state_of(key, found, transfer) else {
                continue;
            };
            let is_own = !matches!(state, HandoverState::Conflict);
            if is_own && matches!(key, DnsKey::Name(_)) {
                self.own_names.insert(key.clone());
            }
            self.add(key, found, state);
        }
        for (key, found) in transfer.unknown() {
            self.add(key, found, HandoverState::Unknown);
        }
    }

    /// None if somebody has made the very records that Muster would, and no DHCP server claims them.
    fn state_of(
        &self,
        key: &DnsKey,
        found: &[RecordValue],
        transfer: &Transfer,
    ) -> Option<HandoverState> {
        if transfer.markers.contains_key(key) {
            return Some(match self.wanted.client_of(key) {
                Some(_) => HandoverState::Returnable,
                None => HandoverState::Published,
            });
        }
        if transfer.of_other_owners.contains(key) {
            return Some(HandoverState::Conflict);
        }
        let is_own_name = |name: &DnsKey| self.own_names.contains(name);
        let is_adoptable = adoptable_records(key, found, self.wanted, is_own_name)
            .is_some_and(|adoptable| adoptable.is_allowed(transfer.claims.contains_key(key)));
        let is_equal = transfer.has_wanted_records(key, self.wanted);
        match is_adoptable {
            true => Some(HandoverState::Adoptable),
            false => (!is_equal).then_some(HandoverState::Conflict),
        }
    }

    /// A PTR record that goes with its name is only counted.
    fn add(&mut self, key: &DnsKey, found: &[RecordValue], state: HandoverState) {
        let answer = &mut self.answer;
        answer.adoptable += usize::from(state == HandoverState::Adoptable);
        answer.returnable += usize::from(state == HandoverState::Returnable);
        if matches!(key, DnsKey::Address(_)) && state != HandoverState::Conflict {
            return;
        }
        if answer.items.len() >= NameHandover::ITEMS_MAX {
            answer.unlisted += 1;
            return;
        }
        let wanted = self.wanted.get(key).map(|records| values(records));
        answer.items.push(HandoverName {
            name: names::shown(key),
            state,
            on_server: values(found),
            in_muster: wanted.unwrap_or_default(),
        });
    }
}

fn values(records: &[RecordValue]) -> Vec<String> {
    let names = records.iter().filter_map(|record| match record {
        RecordValue::Ptr(name) => Some(name.clone()),
        _ => None,
    });
    let addresses = addresses(records).map(|address| address.to_string());
    addresses.chain(names).collect()
}

fn type_name(kind: RecordType) -> String {
    match kind {
        DHCID => "DHCID".to_owned(),
        known => known.to_string(),
    }
}

fn absent_record(kind: RecordType) -> Option<RData> {
    let nowhere = format!("{TRIAL_LABEL}.invalid");
    Some(match kind {
        // Sites block names with the addresses 0.0.0.0 and ::, so those can exist.
        RecordType::A => RData::A(A(Ipv4Addr::BROADCAST)),
        RecordType::AAAA => RData::AAAA(AAAA(Ipv6Addr::from_bits(u128::MAX))),
        RecordType::PTR => RData::PTR(PTR(names::name(&nowhere)?)),
        RecordType::TXT => RData::TXT(TXT::try_new(std::iter::once(nowhere.into_bytes())).ok()?),
        _ => dhcid(&ClientKey::Mac(Mac([0; 6])), &nowhere),
    })
}
