//! Takes over the leases of another DHCP server, as often as a site likes, also while this cluster serves.
//!
//! An import replaces only what an import has written (invariant 1). Such a lease has the rule `Imported`. No node
//! confirms it without a write, and that write changes the rule. So this cluster has promised the address to nobody.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use crate::command::{DhcpClient, Effect, OldLease, Traits};
use crate::event::ChangeAction;
use crate::state::dns::host_names::{first_label, label_of};
use crate::state::table::{Context, State};
use crate::{ClientKey, Lease, LeaseRule, LeaseState, NodeId, Subnet, SubnetMode, Timestamp};

/// The longest value of a DHCP option (RFC 2132 §2), such as a client identifier or a host name.
const OPTION_MAX: usize = 255;

/// A MAC or an identifier with more leases is a placeholder, and no client.
const LEASES_OF_CLIENT_MAX: usize = 1000;

/// What an import does with a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Adoption {
    /// It is written. The address was free.
    New,
    /// It replaces what an earlier import has written, or brings the name that the client has sent the old server since.
    Changed,
    /// This cluster has given the address to the same client, and now holds it until the later end.
    Extended,
    /// The cluster has it already, or a later one.
    Known,
    /// It has ended.
    Ended,
    /// This cluster has given the address to another client, or has found it in use.
    Taken,
    /// No subnet has the address.
    NoSubnet,
    /// It has neither a MAC nor a client identifier that a client can send.
    NoClient,
}

impl Adoption {
    /// Whether the import has something to write.
    pub fn writes(self) -> bool {
        matches!(self, Self::New | Self::Changed | Self::Extended)
    }
}

/// Why a client will get another address when it next asks. Its old one is held until its end all the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Move {
    /// A node, a router or the service has the address.
    SiteAddress,
    /// Another address is reserved for the client.
    Reserved,
    /// The address is reserved, but not for this client.
    ReservedForAnother,
    /// No pool gives out the address.
    NoPool,
    /// The client has a later lease in this network.
    LaterLease,
}

/// An old lease, with what the state knows of its client.
struct Candidate<'a> {
    old: &'a OldLease,
    client: DhcpClient,
    key: ClientKey,
    subnet: &'a Subnet,
}

fn hostname_of(old: &OldLease) -> Option<Box<str>> {
    let letters = old.hostname.iter().flat_map(|name| name.chars());
    let name = String::from_iter(letters.filter(|it| !it.is_control()).take(OPTION_MAX));
    (!name.is_empty()).then(|| name.into())
}

impl State {
    /// What an import would do with each of these leases. Of two leases of a client, the later one must come first.
    pub fn foresee_import(
        &self,
        leases: &[OldLease],
        now: Timestamp,
    ) -> Vec<(Adoption, Option<Move>)> {
        let mut placed = BTreeSet::new();
        let foresee = |old| {
            let candidate = match self.candidate(old, now) {
                Ok(candidate) => candidate,
                Err(adoption) => return (adoption, None),
            };
            let adoption = self.adoption(&candidate);
            if adoption == Adoption::New
                && self
                    .leases_of(&candidate.key)
                    .nth(LEASES_OF_CLIENT_MAX - 1)
                    .is_some()
            {
                return (Adoption::NoClient, None);
            } else if adoption == Adoption::Taken {
                return (adoption, None);
            }
            let link = self.subnets_of_link(&candidate.client.link).next();
            let is_first = placed.insert((candidate.key.clone(), link.map(|it| it.cidr)));
            (adoption, self.why_it_moves(&candidate, is_first))
        };
        leases.iter().map(foresee).collect()
    }

    pub(in crate::state) fn import_leases(
        &mut self,
        context: Context<'_>,
        node: NodeId,
        leases: &[OldLease],
    ) -> Effect {
        for old in leases {
            for (lease, action) in self.imported(old, node, context.at) {
                let created_at = self
                    .lease(lease.address)
                    .map_or(context.at, |it| it.created_at);
                self.write_lease(context, lease, created_at, action);
            }
        }
        Effect::Done
    }

    /// The leases to write for an old one.
    fn imported(&self, old: &OldLease, node: NodeId, now: Timestamp) -> Vec<(Lease, ChangeAction)> {
        let Ok(candidate) = self.candidate(old, now) else {
            return Vec::new();
        };
        let (held, until) = (self.held(old.address), time(old.until_secs));
        let held_until = held.map_or(until, |it| it.held_until.max(until));
        match (self.adoption(&candidate), held) {
            (Adoption::Extended, Some(held)) => {
                return vec![(
                    Lease {
                        held_until,
                        ..held.clone()
                    },
                    ChangeAction::Updated,
                )];
            }
            (Adoption::Changed, Some(held)) if held.rule != LeaseRule::Imported => {
                let lease = Lease {
                    held_until,
                    hostname: hostname_of(old),
                    named_at: Some(Box::new(now)),
                    ..held.clone()
                };
                return vec![(lease, ChangeAction::Updated)];
            }
            (Adoption::New | Adoption::Changed, _) => {}
            _ => return Vec::new(),
        }
        // A client has only one address in a network. The others are held until their ends, because it may use them.
        let has_later = self.has_later_lease(&candidate);
        let earlier = self.other_leases(&candidate).filter(|_| !has_later);
        let earlier = earlier.map(|it| {
            (
                Lease {
                    state: LeaseState::Expired,
                    ..it.clone()
                },
                ChangeAction::Updated,
            )
        });
        let lease = Lease {
            address: old.address,
            subnet: candidate.subnet.name.as_str().into(),
            client: candidate.key.clone(),
            mac: old.mac,
            client_id: candidate.client.client_id.clone().map(Box::new),
            hostname: hostname_of(old),
            machine: old
                .mac
                .and_then(|mac| self.machine_with_mac(mac))
                .map(|it| it.uuid),
            state: if has_later {
                LeaseState::Expired
            } else {
                LeaseState::Bound
            },
            bound_at: old.renewed_secs.map_or(now, time).min(now),
            promised_until: until,
            expires_at: until,
            held_until,
            free: false,
            node,
            rule: LeaseRule::Imported,
            boots: false,
            relay: None,
            uuid: None,
            xid: None,
            named_at: None,
            came_back_at: None,
            sole_member: false,
        };
        let action = match held.is_some_and(|it| it.client == lease.client) {
            true => ChangeAction::Updated,
            false => ChangeAction::Created,
        };
        earlier.chain([(lease, action)]).collect()
    }

    fn candidate<'a>(
        &'a self,
        old: &'a OldLease,
        now: Timestamp,
    ) -> Result<Candidate<'a>, Adoption> {
        if time(old.until_secs) <= now {
            return Err(Adoption::Ended);
        }
        let client = DhcpClient {
            mac: old.mac,
            client_id: old
                .client_id
                .clone()
                .filter(|it| (1..=OPTION_MAX).contains(&it.0.len())),
            boots: false,
            link: vec![old.address],
            requested: None,
            lease_secs: None,
            hostname: None,
            relay: None,
            traits: Traits::default(),
        };
        let subnet = self
            .subnet_with(&client.link, old.address)
            .ok_or(Adoption::NoSubnet)?;
        let key = self.client_key(&client, subnet).ok_or(Adoption::NoClient)?;
        Ok(Candidate {
            old,
            client,
            key,
            subnet,
        })
    }

    fn adoption(&self, Candidate { old, key, .. }: &Candidate<'_>) -> Adoption {
        let Some(held) = self.held(old.address) else {
            return Adoption::New;
        };
        let (is_same_client, until) = (held.client == *key, time(old.until_secs));
        let is_outdated = old.renewed_secs.is_some_and(|it| time(it) < held.bound_at);
        if held.rule != LeaseRule::Imported || held.state == LeaseState::Declined {
            return match is_same_client {
                true if self.is_renamed(old) => Adoption::Changed,
                true if until > held.held_until && !is_outdated => Adoption::Extended,
                true => Adoption::Known,
                false => Adoption::Taken,
            };
        }
        let is_same =
            is_same_client && held.expires_at == until && held.state != LeaseState::Released;
        match is_same || is_outdated {
            true => Adoption::Known,
            false => Adoption::Changed,
        }
    }

    /// Whether a client of this cluster has gone back to the old server since, and has another name there.
    fn is_renamed(&self, old: &OldLease) -> bool {
        let Some((record, name)) = self.lease(old.address).zip(hostname_of(old)) else {
            return false;
        };
        record.object.state == LeaseState::Bound
            && old
                .renewed_secs
                .is_some_and(|secs| time(secs) > record.updated_at)
            && label_of(&record.object)
                .is_none_or(|own| !own.eq_ignore_ascii_case(first_label(&name)))
    }

    /// The lease of an address that is not free.
    fn held(&self, address: Ipv4Addr) -> Option<&Lease> {
        self.lease(address)
            .map(|it| &it.object)
            .filter(|it| !it.free)
    }

    /// The other addresses that the client has in this network.
    fn other_leases<'a>(&'a self, candidate: &'a Candidate<'_>) -> impl Iterator<Item = &'a Lease> {
        let leases = self.leases_of(&candidate.key).map(|it| &it.object);
        leases.filter(|it| {
            it.state == LeaseState::Bound
                && it.address != candidate.old.address
                && self
                    .subnet_with(&candidate.client.link, it.address)
                    .is_some()
        })
    }

    fn has_later_lease(&self, candidate: &Candidate<'_>) -> bool {
        let old = candidate.old;
        self.other_leases(candidate).any(|it| {
            let renewed = old.renewed_secs.map_or(it.bound_at, time);
            it.rule != LeaseRule::Imported
                || (it.bound_at, it.expires_at) >= (renewed, time(old.until_secs))
        })
    }

    /// A subnet that is off counts as on.
    fn why_it_moves(&self, candidate: &Candidate<'_>, is_first: bool) -> Option<Move> {
        let Candidate {
            old,
            client,
            subnet,
            ..
        } = candidate;
        let subnets = self.subnets_of_link(&client.link);
        match subnets.flat_map(|it| self.reserved_for(client, it)).next() {
            _ if self.withheld(client, subnet, old.address, None, true) => Some(Move::SiteAddress),
            Some(reserved) => (reserved != old.address).then_some(Move::Reserved),
            None if self.is_reserved(old.address) => Some(Move::ReservedForAnother),
            None if subnet.mode == SubnetMode::ReservedOnly || !self.pools.pooled(old.address) => {
                Some(Move::NoPool)
            }
            None => (!is_first || self.has_later_lease(candidate)).then_some(Move::LaterLease),
        }
    }
}

fn time(secs: u32) -> Timestamp {
    Timestamp::default().plus_secs(secs.into())
}
