//! The unknown MACs that have asked this node to boot. Any host can make up MACs, so memory and log lines are bounded.

use std::collections::{BTreeMap, BTreeSet};

use muster_site::unknown_machines::{BootRequest, SIGHTINGS_MAX, Sighting};
use muster_storage::Timestamp;
use muster_storage::model::Mac;

/// How long a MAC is remembered after its last request.
const REMEMBERED_SECS: u64 = 24 * 3600;

/// The most MACs that are logged in a minute.
const LOGGED_MAX: usize = 20;

/// The MACs that have asked last.
#[derive(Debug, Default)]
pub struct Sightings {
    by_mac: BTreeMap<Mac, Sighting>,
    by_age: BTreeSet<(Timestamp, Mac)>,
    minute_began: Timestamp,
    new_in_minute: usize,
}

impl Sightings {
    /// Remembers a request. Returns whether to log it.
    pub fn note(&mut self, request: BootRequest, now: Timestamp) -> bool {
        self.trim(now);
        let (mac, latest) = (request.mac, Sighting::new(request, now));
        let sighting = self.by_mac.entry(mac).and_modify(|known| {
            self.by_age.remove(&(known.last_seen, mac));
            known.merge(latest);
        });
        let sighting = *sighting.or_insert(latest);
        self.by_age.insert((sighting.last_seen, mac));
        sighting.times == 1 && self.may_log(now)
    }

    /// All that are remembered.
    pub fn recent(&mut self, now: Timestamp) -> Vec<Sighting> {
        self.trim(now);
        self.by_mac.values().copied().collect()
    }

    fn trim(&mut self, now: Timestamp) {
        while let Some(&(last_seen, mac)) = self.by_age.first()
            && (self.by_age.len() > SIGHTINGS_MAX || now.secs_since(last_seen) >= REMEMBERED_SECS)
        {
            self.by_age.pop_first();
            self.by_mac.remove(&mac);
        }
    }

    fn may_log(&mut self, now: Timestamp) -> bool {
        if !(self.minute_began..self.minute_began.plus_secs(60)).contains(&now) {
            (self.minute_began, self.new_in_minute) = (now, 0);
        }
        self.new_in_minute += 1;
        self.new_in_minute <= LOGGED_MAX
    }
}

#[cfg(test)]
mod tests {
    use muster_site::unknown_machines::BootStage;

    use super::*;

    fn request(number: u16) -> BootRequest {
        let [high, low] = number.to_be_bytes();
        BootRequest {
            mac: Mac([2, 0, 0, 0, high, low]),
            address: None,
            network: [192, 0, 2, 1].into(),
            stage: BootStage::Dhcp,
        }
    }

    #[test]
    fn a_flood_is_bounded_and_keeps_the_machine_that_goes_on_asking() {
        let (mut sightings, mut logged) = (Sightings::default(), 0);
        for number in 1..=3000 {
            for asking in [0, number] {
                logged += usize::from(sightings.note(request(asking), Timestamp(number.into())));
            }
        }
        let recent = sightings.recent(Timestamp(3000));
        assert_eq!((recent.len(), logged), (SIGHTINGS_MAX, LOGGED_MAX));
        assert_eq!(recent.first().map(|sighting| sighting.times), Some(3000));
        assert!(sightings.note(request(4000), Timestamp(70_000)));
    }

    #[test]
    fn a_mac_is_logged_once_and_forgotten_a_day_after_its_last_request() {
        let mut sightings = Sightings::default();
        let hour = |hours: u64| Timestamp(0).plus_secs(hours * 3600);
        assert!(sightings.note(request(1), hour(0)));
        assert!(!sightings.note(request(1), hour(2)));
        assert_eq!(sightings.recent(hour(25)).len(), 1);
        assert_eq!(sightings.recent(hour(26)).len(), 0);
    }
}
