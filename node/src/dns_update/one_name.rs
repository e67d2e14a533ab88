//! Reads what one name or address has on the server, and changes what is Muster's to change.

use hickory_proto::rr::{Name, RData, RecordType};
use muster_storage::model::RecordValue;
use muster_storage::state::DnsKey;

use super::connection::{DnsConnectionError, DnsUpdateRefusal, DnsUpdateVerdict, ZoneConnection};
use super::handover::{Adoptable, claim_for, is_claim};
use super::markers::{Marker, Owner, is_marker};
use super::names::{DHCID, Records, are_same, types_of, value_of};
use super::plan::{DnsUpdatePlan, Planner};
use super::server_zone::KeyOutcome;
use super::wanted::WantedRecords;

/// What a key has after the work on it.
pub type Settled = (Option<Marker>, KeyOutcome);

/// What the server has for a key.
pub struct FoundRecords {
    /// That of this owner.
    pub marker: Option<Marker>,
    has_other_owner: bool,
    /// In order.
    pub records: Vec<RecordValue>,
}

impl FoundRecords {
    /// Such records keep Muster from claiming a name. So an adopted one needs its marker until its client comes back.
    fn has_only_foreign_ipv6(&self, marker: &Marker) -> bool {
        let records = self.records.iter();
        let mut foreign = records
            .filter(|record| !marker.records.contains(record))
            .peekable();
        foreign.peek().is_some() && foreign.all(|record| matches!(record, RecordValue::Aaaa(_)))
    }
}

/// The work on one key.
pub struct OneName<'a> {
    pub connection: &'a mut ZoneConnection,
    pub apex: &'a Name,
    pub key: &'a DnsKey,
    pub planner: &'a Planner<'a>,
    pub wanted: &'a WantedRecords,
}

pub async fn look_up(
    connection: &mut ZoneConnection,
    owner: &Owner,
    planner: &Planner<'_>,
    key: &DnsKey,
) -> Result<Result<FoundRecords, DnsUpdateRefusal>, DnsConnectionError> {
    let of_name = types_of(key).iter().map(|kind| (&planner.name, *kind));
    let questions: Vec<_> = of_name
        .chain([(&planner.marker_name, RecordType::TXT)])
        .collect();
    Ok(ask_all(connection, &questions).await?.map(|all| {
        let mut records: Vec<_> = all.iter().filter_map(value_of).collect();
        records.sort_unstable();
        let marker = all.iter().find_map(|data| owner.read(data));
        FoundRecords {
            has_other_owner: marker.is_none() && all.iter().any(is_marker),
            marker,
            records,
        }
    }))
}

async fn ask_all(
    connection: &mut ZoneConnection,
    questions: &[(&Name, RecordType)],
) -> Result<Result<Vec<RData>, DnsUpdateRefusal>, DnsConnectionError> {
    let mut all = Vec::new();
    for (name, kind) in questions {
        match connection.lookup(name, *kind).await? {
            Ok(records) => all.extend(records),
            Err(refusal) => return Ok(Err(refusal)),
        }
    }
    Ok(Ok(all))
}

impl OneName<'_> {
    /// Brings the key to `target`. It may take the `adoptable` records of a DHCP server for that.
    pub async fn publish(
        mut self,
        found: &FoundRecords,
        target: &Records,
        adoptable: Option<Adoptable>,
    ) -> Result<Settled, DnsConnectionError> {
        if let Some(marker) = &found.marker {
            let keeps_name = self.may_keep(marker) && found.has_only_foreign_ipv6(marker);
            let plan = self
                .planner
                .change(marker, &found.records, target, keeps_name);
            match self.send(plan, Some(marker)).await? {
                (Some(marker), KeyOutcome::Done) => return self.hand_back_if_due(marker).await,
                (None, KeyOutcome::Done) => {}
                (_, refused @ KeyOutcome::Refused(_)) => {
                    let left = self
                        .remove_replaced(marker, found, target, keeps_name)
                        .await?;
                    return Ok((left, refused));
                }
                settled => return Ok(settled),
            }
        } else if let Some(adoptable) = adoptable
            && !found.has_other_owner
            && let Some(settled) = self.adopt(adoptable, found, target).await?
        {
            return Ok(settled);
        }
        if target.is_empty() || self.wanted.hands_back() {
            return Ok((None, KeyOutcome::Done));
        }
        // What was found may come from a wildcard. Only the prerequisites tell whether the name is free.
        let is_duplicate = are_same(&found.records, target) && !found.has_other_owner;
        Ok(match self.send(self.planner.claim(target), None).await? {
            (_, KeyOutcome::Conflict) if is_duplicate => (None, KeyOutcome::Duplicate),
            settled => settled,
        })
    }

    /// Whether a marker may outlast its records. One that does so already also outlasts the adoption, which a restore ends.
    fn may_keep(&self, marker: &Marker) -> bool {
        let gives_up = self.wanted.withdraws(self.key) || self.wanted.hands_back();
        self.wanted.adopts() || marker.records.is_empty() && !gives_up
    }

    /// Deletes the records that a refused update would have replaced, and returns the marker that is left.
    ///
    /// A server refuses a whole update for one new record, as BIND does for a PTR record to a name with an underscore. A
    /// missing answer is better than a wrong one.
    async fn remove_replaced(
        &mut self,
        marker: &Marker,
        found: &FoundRecords,
        target: &[RecordValue],
        keeps_name: bool,
    ) -> Result<Option<Marker>, DnsConnectionError> {
        let mut kept = marker.records.to_vec();
        kept.retain(|record| target.contains(record));
        let is_replacement = kept.len() < marker.records.len() && kept.len() < target.len();
        if !is_replacement {
            return Ok(Some(marker.clone()));
        }
        let plan = self
            .planner
            .change(marker, &found.records, &kept, keeps_name);
        let (left, _) = self.send(plan, Some(marker)).await?;
        Ok(left)
    }

    /// None if the records are not to be adopted.
    async fn adopt(
        &mut self,
        adoptable: Adoptable,
        found: &FoundRecords,
        target: &Records,
    ) -> Result<Option<Settled>, DnsConnectionError> {
        let questions = [DHCID, RecordType::TXT].map(|kind| (&self.planner.name, kind));
        let notes = match ask_all(self.connection, &questions).await? {
            Ok(notes) => notes,
            Err(refusal) => return Ok(Some((None, KeyOutcome::Refused(refusal)))),
        };
        if !adoptable.is_allowed(notes.iter().any(is_claim)) {
            return Ok(None);
        }
        match self
            .planner
            .adopt(adoptable.records, &found.records, &notes, target)
        {
            Some(plan) => self.send(plan, None).await.map(Some),
            None => Ok(None),
        }
    }

    async fn hand_back_if_due(&mut self, marker: Marker) -> Result<Settled, DnsConnectionError> {
        if self.wanted.client_of(self.key).is_none() {
            return Ok((Some(marker), KeyOutcome::Done));
        }
        let claim = claim_for(self.key, self.wanted);
        let plan = self.planner.hand_back(&marker, claim);
        self.send(plan, Some(&marker)).await
    }

    /// `before` is the marker that stays if the server does not apply the plan.
    async fn send(
        &mut self,
        plan: DnsUpdatePlan,
        before: Option<&Marker>,
    ) -> Result<Settled, DnsConnectionError> {
        let plans = std::slice::from_ref(&plan);
        let verdict = match plan.updates.is_empty() {
            true => DnsUpdateVerdict::Applied,
            false => self.connection.update(self.apex, plans).await?,
        };
        Ok(match verdict {
            DnsUpdateVerdict::Applied if plan.has_conflict => (plan.marker, KeyOutcome::Conflict),
            DnsUpdateVerdict::Applied => (plan.marker, KeyOutcome::Done),
            DnsUpdateVerdict::Outdated => (before.cloned(), KeyOutcome::Conflict),
            DnsUpdateVerdict::Refused(refusal) => (before.cloned(), KeyOutcome::Refused(refusal)),
        })
    }
}
