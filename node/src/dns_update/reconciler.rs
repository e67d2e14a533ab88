//! Brings the server to the wanted records, one update at a time.
//!
//! Most changes go by the known markers, many in one update. If a prerequisite of that fails, each name is read and
//! changed by itself.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use hickory_proto::op::ResponseCode;
use hickory_proto::rr::Name;
use muster_storage::state::{DnsKey, UnknownLeases};
use rand::seq::IndexedRandom as _;
use tokio::time::Instant;

use super::connection::{DnsConnectionError, DnsUpdateVerdict, TransferFailure, ZoneConnection};
use super::handover::{adoptable_records, claim_for};
use super::markers::{Marker, Owner};
use super::names::{self, Records, addresses, domain_of, ptr_target};
use super::one_name::{OneName, Settled, look_up};
use super::plan::{DnsUpdatePlan, Planner};
use super::queue::Queue;
use super::server_zone::{KeyOutcome, ServerZone};
use super::status::{Unpublished, ZoneStatus};
use super::wanted::WantedRecords;

/// The most names in one update.
const BATCH_MAX: usize = 64;

/// The shortest time between two looks at the serials of the server's zones.
const CHECK_MIN: Duration = Duration::from_secs(30);

/// With many zones it is so long for each, so that an idle site sends only a few queries a minute.
const CHECK_PER_ZONE: Duration = Duration::from_secs(10);

pub struct Reconciler {
    pub connection: ZoneConnection,
    pub queue: Queue,
    owner: Owner,
    ttl: u32,
    unknown_leases: UnknownLeases,
    /// The apex of the server's zone for each domain that has been asked for. None if it has none.
    apexes: BTreeMap<Name, Option<Name>>,
    /// By their apexes.
    zones: BTreeMap<Name, ServerZone>,
    /// The wanted keys of the domains without a zone.
    homeless: BTreeMap<Name, BTreeSet<DnsKey>>,
    next_check: Instant,
}

/// What the server has said of the name to which a PTR record should lead.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NameStanding {
    Usable,
    /// It is somebody else's.
    Foreign,
    /// It has sent only errors, which say nothing about the name.
    Unanswered,
}

impl Reconciler {
    pub fn new(connection: ZoneConnection, owner: Owner, ttl: u32) -> Self {
        Self {
            connection,
            queue: Queue::default(),
            owner,
            ttl,
            unknown_leases: UnknownLeases::default(),
            apexes: BTreeMap::new(),
            zones: BTreeMap::new(),
            homeless: BTreeMap::new(),
            next_check: Instant::now() + CHECK_MIN,
        }
    }

    /// Sets where names are kept after a restore, and looks again at the names that may have been kept so far.
    pub fn set_unknown_leases(&mut self, unknown: UnknownLeases, wanted: &WantedRecords) {
        if std::mem::replace(&mut self.unknown_leases, unknown) != self.unknown_leases {
            let published = self.zones.values().flat_map(|zone| zone.markers.keys());
            self.queue
                .extend(published.filter(|key| wanted.get(key).is_none()).cloned());
        }
    }

    /// Does the next piece of work. Returns false if there is none. After an error, the work is still due.
    pub async fn step(&mut self, wanted: &WantedRecords) -> Result<bool, DnsConnectionError> {
        self.connection.vet().await?;
        if Instant::now() >= self.next_check {
            self.check(wanted).await?;
        }
        let Some(first) = self.queue.round().next().cloned() else {
            return Ok(false);
        };
        let Some(domain) = domain_of(&first) else {
            self.queue.remove(&first);
            return Ok(true);
        };
        if !self.apexes.contains_key(&domain) {
            self.locate(&domain, wanted).await?;
        }
        // Names and addresses never share a domain, so no PTR record is decided together with its name.
        let round = self.queue.round().take(BATCH_MAX);
        let batch = round.take_while(|key| domain_of(key).as_ref() == Some(&domain));
        let batch: Vec<_> = batch.cloned().collect();
        match self.apexes.get(&domain).cloned().flatten() {
            Some(apex) => self.publish(&apex, batch, wanted).await?,
            None => self.set_aside(domain, batch, wanted),
        }
        Ok(true)
    }

    /// Asks which zone has a domain, and reads that zone if it is new.
    async fn locate(
        &mut self,
        domain: &Name,
        wanted: &WantedRecords,
    ) -> Result<(), DnsConnectionError> {
        let soa = self.connection.zone_of(domain).await?;
        if let Some(soa) = &soa {
            if !self.zones.contains_key(&soa.apex) {
                let mut zone = ServerZone::new();
                let keys = zone
                    .check(&mut self.connection, soa, &self.owner, wanted)
                    .await?;
                self.queue.extend(keys);
                self.zones.insert(soa.apex.clone(), zone);
                self.ask_again_below(&soa.apex);
            }
            self.queue
                .extend(self.homeless.remove(domain).into_iter().flatten());
        }
        self.apexes.insert(domain.clone(), soa.map(|soa| soa.apex));
        Ok(())
    }

    /// Looks for changes by others, and for zones that the server has got since.
    async fn check(&mut self, wanted: &WantedRecords) -> Result<(), DnsConnectionError> {
        for apex in self.zones.keys().cloned().collect::<Vec<_>>() {
            let soa = self.connection.zone_of(&apex).await?;
            match soa
                .filter(|soa| soa.apex == apex)
                .zip(self.zones.get_mut(&apex))
            {
                Some((soa, zone)) => {
                    let keys = zone
                        .check(&mut self.connection, &soa, &self.owner, wanted)
                        .await?;
                    self.queue.extend(keys);
                }
                None => self.forget(&apex),
            }
        }
        for domain in self.some_absent_domains() {
            self.locate(&domain, wanted).await?;
        }
        let count = u32::try_from(self.zones.len()).unwrap_or(u32::MAX);
        self.next_check = Instant::now() + CHECK_PER_ZONE.saturating_mul(count).max(CHECK_MIN);
        Ok(())
    }

    /// A site can have thousands of networks without a reverse zone, so a check asks only for a few domains: one in which
    /// names wait, one in which addresses do, and one that may have only old records.
    fn some_absent_domains(&self) -> Vec<Name> {
        let mut groups = [Vec::new(), Vec::new(), Vec::new()];
        let [of_names, of_addresses, empty] = &mut groups;
        for (domain, _) in self.apexes.iter().filter(|(_, apex)| apex.is_none()) {
            match self.homeless.get(domain).and_then(BTreeSet::first) {
                Some(DnsKey::Name(_)) => of_names.push(domain),
                Some(DnsKey::Address(_)) => of_addresses.push(domain),
                None => empty.push(domain),
            }
        }
        let chosen = groups
            .iter()
            .filter_map(|group| group.choose(&mut rand::rng()));
        chosen.map(|domain| Name::clone(domain)).collect()
    }

    /// A new zone may also be that of other domains that had none.
    fn ask_again_below(&mut self, apex: &Name) {
        self.apexes
            .retain(|domain, known| known.is_some() || !apex.zone_of(domain));
        for (_, keys) in self
            .homeless
            .iter_mut()
            .filter(|(domain, _)| apex.zone_of(domain))
        {
            self.queue.extend(std::mem::take(keys));
        }
    }

    /// Looks for the keys of a zone anew, because the server no longer has it.
    fn forget(&mut self, apex: &Name) {
        self.apexes.retain(|_, known| known.as_ref() != Some(apex));
        self.queue.extend(
            self.zones
                .remove(apex)
                .into_iter()
                .flat_map(ServerZone::into_keys),
        );
    }

    fn set_aside(&mut self, domain: Name, batch: Vec<DnsKey>, wanted: &WantedRecords) {
        let keys = self.homeless.entry(domain).or_default();
        for key in batch {
            self.queue.remove(&key);
            match wanted.get(&key) {
                Some(_) => keys.insert(key),
                None => keys.remove(&key),
            };
        }
    }

    fn zone_with(&self, key: &DnsKey) -> Option<&ServerZone> {
        self.zones.get(self.apexes.get(&domain_of(key)?)?.as_ref()?)
    }

    /// The records that a key with this marker should have. An address gets no PTR record to a name that Muster could
    /// not publish, and keeps one that may still be right.
    fn target(&self, key: &DnsKey, marker: Option<&Marker>, wanted: &WantedRecords) -> Records {
        if let Some(marker) = marker.filter(|marker| self.awaits_renewal(key, marker, wanted)) {
            return marker.records.clone();
        }
        let records = wanted.get(key).cloned().unwrap_or_default();
        let (DnsKey::Address(address), Some(name)) = (key, ptr_target(&records)) else {
            return records;
        };
        let standing = self.standing_of(&name, *address, wanted);
        if standing == NameStanding::Usable {
            return records;
        }
        let may_be_right = |former: DnsKey| match former == name {
            true => standing == NameStanding::Unanswered,
            false => self.has_made(&former, *address, wanted),
        };
        let present = marker.map(|marker| marker.records.clone());
        let kept = present.filter(|present| ptr_target(present).is_some_and(may_be_right));
        kept.unwrap_or_default()
    }

    /// Whether the records of an unwanted key may be those of a client whose lease the restored cluster does not know yet.
    fn awaits_renewal(&self, key: &DnsKey, marker: &Marker, wanted: &WantedRecords) -> bool {
        let may_be_leased = |address: IpAddr| match address {
            IpAddr::V4(ipv4) if !wanted.has_name_for(address) => {
                let is_reserved = wanted.is_reserved_without_name(ipv4);
                self.unknown_leases.may_include(ipv4, is_reserved)
            }
            _ => false,
        };
        let is_unwanted = wanted.get(key).is_none() && !wanted.withdraws(key);
        is_unwanted
            && match key {
                DnsKey::Name(_) => addresses(&marker.records).any(may_be_leased),
                DnsKey::Address(address) => may_be_leased(*address),
            }
    }

    fn standing_of(&self, name: &DnsKey, address: IpAddr, wanted: &WantedRecords) -> NameStanding {
        let apex = domain_of(name).and_then(|domain| self.apexes.get(&domain));
        match self.zone_with(name) {
            None if apex == Some(&None) && wanted.get(name).is_some() => NameStanding::Unanswered,
            _ if self.has_made(name, address, wanted) => NameStanding::Usable,
            Some(zone) if zone.conflicts.contains(name) => NameStanding::Foreign,
            Some(zone) if zone.refused.contains(name) => NameStanding::Unanswered,
            _ => NameStanding::Usable,
        }
    }

    /// Whether Muster has published a name with this address, or with the primary address of its host.
    fn has_made(&self, name: &DnsKey, address: IpAddr, wanted: &WantedRecords) -> bool {
        let Some(marker) = self.known_marker(name) else {
            return false;
        };
        let has = |records: &Records| addresses(records).any(|own| own == address);
        let is_secondary = || {
            // `gpu-01` and `gpu_01` can be the names of two hosts.
            let leads_to = |name: &DnsKey| wanted.leads_to(address, name);
            wanted.get(name).is_some_and(|records| !has(records))
                && (leads_to(name) || wanted.with_hyphens(name).as_ref().is_some_and(leads_to))
        };
        has(&marker.records) || !marker.records.is_empty() && is_secondary()
    }

    /// The update of a key, if its marker is all that there is to know. It is empty if the key has its records.
    fn plan_by_marker(
        &self,
        apex: &Name,
        key: &DnsKey,
        wanted: &WantedRecords,
    ) -> Option<DnsUpdatePlan> {
        let zone = self
            .zones
            .get(apex)
            .filter(|zone| !zone.needs_lookup(key))?;
        let marker = zone.markers.get(key);
        let target = self.target(key, marker, wanted);
        let planner = Planner::new(&self.owner, self.ttl, key)?;
        let Some(marker) = marker else {
            let lacks_name = target.is_empty() && wanted.get(key).is_some();
            let only_gives_up = wanted.withdraws(key) || wanted.hands_back() || lacks_name;
            return match only_gives_up {
                // Without a transfer, only a query finds what an earlier task has published.
                true => zone.transfer_failure.is_none().then(DnsUpdatePlan::default),
                false if target.is_empty() => Some(DnsUpdatePlan::default()),
                false => Some(planner.claim(&target)),
            };
        };
        if marker.records.is_empty() {
            return None;
        }
        if wanted.client_of(key).is_some() {
            let is_current = marker.records == target;
            return is_current.then(|| planner.hand_back(marker, claim_for(key, wanted)));
        }
        Some(match marker.records == target && marker.ttl == self.ttl {
            true => DnsUpdatePlan {
                marker: Some(marker.clone()),
                ..DnsUpdatePlan::default()
            },
            false => planner.change(marker, &marker.records, &target, false),
        })
    }

    async fn publish(
        &mut self,
        apex: &Name,
        batch: Vec<DnsKey>,
        wanted: &WantedRecords,
    ) -> Result<(), DnsConnectionError> {
        let (mut keys, mut plans, mut one_by_one) = (Vec::new(), Vec::new(), Vec::new());
        for key in batch {
            match self.plan_by_marker(apex, &key, wanted) {
                Some(plan) if plan.updates.is_empty() => {
                    self.settle(apex, &key, (plan.marker, KeyOutcome::Done), wanted);
                }
                Some(plan) => {
                    keys.push(key);
                    plans.push(plan);
                }
                None => one_by_one.push(key),
            }
        }
        // If the reply is lost, nobody knows whether the server has applied the update.
        if let Some(zone) = self.zones.get_mut(apex) {
            zone.unsure.extend(keys.iter().chain(&one_by_one).cloned());
        }
        let verdict = self.send_together(apex, &plans).await?;
        for (key, plan) in keys.into_iter().zip(plans) {
            let settled = match verdict {
                DnsUpdateVerdict::Applied => (plan.marker, KeyOutcome::Done),
                DnsUpdateVerdict::Refused(refusal) => {
                    (self.known_marker(&key), KeyOutcome::Refused(refusal))
                }
                DnsUpdateVerdict::Outdated => {
                    one_by_one.push(key);
                    continue;
                }
            };
            self.settle(apex, &key, settled, wanted);
        }
        for key in one_by_one {
            let settled = self.publish_one(apex, &key, wanted).await?;
            self.settle(apex, &key, settled, wanted);
        }
        Ok(())
    }

    /// `Refused` holds for the whole zone. If single records may be the reason, the verdict is `Outdated`.
    async fn send_together(
        &mut self,
        apex: &Name,
        plans: &[DnsUpdatePlan],
    ) -> Result<DnsUpdateVerdict, DnsConnectionError> {
        if plans.is_empty() {
            return Ok(DnsUpdateVerdict::Applied);
        }
        let verdict = self.connection.update(apex, plans).await?;
        if !matches!(verdict, DnsUpdateVerdict::Refused(_)) {
            return Ok(verdict);
        }
        // An empty update shows whether the zone takes any.
        Ok(match self.connection.update(apex, &[]).await? {
            DnsUpdateVerdict::Applied => DnsUpdateVerdict::Outdated,
            verdict => verdict,
        })
    }

    async fn publish_one(
        &mut self,
        apex: &Name,
        key: &DnsKey,
        wanted: &WantedRecords,
    ) -> Result<Settled, DnsConnectionError> {
        let Some(planner) = Planner::new(&self.owner, self.ttl, key) else {
            return Ok((None, KeyOutcome::Done));
        };
        let found = match look_up(&mut self.connection, &self.owner, &planner, key).await? {
            Ok(found) => found,
            Err(refusal) => return Ok((self.known_marker(key), KeyOutcome::Refused(refusal))),
        };
        let target = self.target(key, found.marker.as_ref(), wanted);
        let is_own_name = |name: &DnsKey| self.known_marker(name).is_some();
        let adoptable = adoptable_records(key, &found.records, wanted, is_own_name)
            .filter(|_| wanted.adopts() && !target.is_empty());
        let work = OneName {
            connection: &mut self.connection,
            apex,
            key,
            planner: &planner,
            wanted,
        };
        work.publish(&found, &target, adoptable).await
    }

    fn known_marker(&self, key: &DnsKey) -> Option<Marker> {
        self.zone_with(key)?.markers.get(key).cloned()
    }

    fn settle(
        &mut self,
        apex: &Name,
        key: &DnsKey,
        (marker, outcome): Settled,
        wanted: &WantedRecords,
    ) {
        self.queue.remove(key);
        // BIND answers REFUSED to an underscore in a host name. Nothing is missing if the host has its name with a
        // hyphen. Other errors may pass, so those are tried again.
        let other_spelling = wanted.with_hyphens(key);
        let is_spare = other_spelling.is_some_and(|name| self.known_marker(&name).is_some());
        let outcome = match outcome {
            KeyOutcome::Refused(ResponseCode::Refused) if is_spare && marker.is_none() => {
                KeyOutcome::Done
            }
            outcome => outcome,
        };
        // PTR records depend on whether the name is Muster's, also those of its former addresses.
        if let Some(former) = self
            .known_marker(key)
            .filter(|former| Some(former) != marker.as_ref())
        {
            self.queue
                .extend(addresses(&former.records).map(DnsKey::Address));
            // A name that was kept for a renewal must go when its address has another one.
            if !self.unknown_leases.is_empty() {
                self.queue.extend(ptr_target(&former.records));
            }
        }
        self.queue.extend(wanted.addresses_of(key));
        if let Some(zone) = self.zones.get_mut(apex) {
            zone.settle(key, marker, outcome);
        }
    }

    /// Fills in what is known of the server.
    pub fn report(&self, status: &mut ZoneStatus) {
        let zones = || self.zones.iter();
        let server = self.connection.server();
        status.server = server.map(|server| server.to_string()).unwrap_or_default();
        status.published = zones().map(|(_, zone)| zone.markers.len()).sum();
        status.waiting = self.queue.len();
        status.conflicts = zones()
            .filter_map(|(apex, zone)| Unpublished::new(apex, &zone.conflicts, None))
            .collect();
        status.refused = zones()
            .filter_map(|(apex, zone)| Unpublished::new(apex, &zone.refused, zone.last_refusal))
            .collect();
        status.unknown = zones()
            .filter_map(|(apex, zone)| Unpublished::new(apex, &zone.unknown, None))
            .collect();
        let homeless = self.homeless.iter();
        status.without_zone = homeless
            .filter_map(|(domain, keys)| Unpublished::new(domain, keys, None))
            .collect();
        let untransferred = |failure| {
            let zones = zones().filter(|(_, zone)| zone.transfer_failure == Some(failure));
            zones.map(|(apex, _)| names::text(apex)).collect()
        };
        status.without_transfer = untransferred(TransferFailure::Refused);
        status.broken_transfers = untransferred(TransferFailure::Broken);
    }
}
