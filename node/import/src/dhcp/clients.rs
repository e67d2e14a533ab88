//! Which clients a rule is for: conditions of classes, joined by «and», «or» and «not».

use std::rc::Rc;

use muster_model::wildcard::matches as covers;
use muster_model::{Condition, MacPattern};

use crate::site::plain_name;

/// The most parts of a condition. Classes that name each other could otherwise double it again and again.
pub const PARTS_MAX: usize = 500;

/// Some clients. A copy is cheap, even of a list of all known MACs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Clients {
    /// Only one field of it is set.
    Is(Rc<Condition>),
    Not(Box<Clients>),
    All(Vec<Clients>),
    Any(Vec<Clients>),
}

impl Clients {
    pub const EVERYONE: Self = Self::All(Vec::new());
    pub const NOBODY: Self = Self::Any(Vec::new());

    /// Those who meet the one field that `set` sets.
    pub fn is(set: impl FnOnce(&mut Condition)) -> Self {
        let mut condition = Condition::default();
        set(&mut condition);
        Self::Is(Rc::new(condition))
    }

    pub fn macs(macs: Vec<MacPattern>) -> Self {
        match macs.is_empty() {
            true => Self::NOBODY,
            false => Self::is(|it| it.macs = macs),
        }
    }

    /// Those who have a reservation in their subnet.
    pub fn reserved() -> Self {
        Self::is(|it| it.reserved = Some(true))
    }

    /// The hosts that have joined a group ([`super::ImportedHost::join`]).
    pub fn group(name: &str) -> Self {
        Self::is(|it| it.groups = vec![plain_name(name)])
    }

    pub fn negated(self) -> Self {
        match self {
            Self::Not(inner) => *inner,
            Self::Is(condition) if condition.reserved.is_some() => {
                Self::is(|it| it.reserved = condition.reserved.map(|is_reserved| !is_reserved))
            }
            Self::All(parts) if parts.is_empty() => Self::NOBODY,
            Self::Any(parts) if parts.is_empty() => Self::EVERYONE,
            other => Self::Not(Box::new(other)),
        }
    }

    pub fn and(self, other: Self) -> Self {
        let mut parts = Vec::new();
        for part in self.demands().iter().chain(other.demands()) {
            if *part == Self::NOBODY || parts.contains(&part.clone().negated()) {
                return Self::NOBODY;
            }
            if !parts.contains(part) {
                parts.push(part.clone());
            }
        }
        drop_implied(&mut parts, |it| &it.user_classes);
        drop_implied(&mut parts, |it| &it.vendor_classes);
        <[_; 1]>::try_from(parts).map_or_else(Self::All, |[only]| only)
    }

    pub fn or(self, other: Self) -> Self {
        let mut parts = self.into_choices();
        for part in other.into_choices() {
            let is_taken = |known: &mut Self| *known == part || known.absorbs(&part);
            if !parts.iter_mut().any(is_taken) {
                parts.push(part);
            }
        }
        if parts.contains(&Self::EVERYONE) {
            return Self::EVERYONE;
        }
        <[_; 1]>::try_from(parts).map_or_else(Self::Any, |[only]| only)
    }

    /// Whether all of these clients are among the others. It can miss that, but is never wrong if it says so.
    pub fn implies(&self, other: &Self) -> bool {
        other.demands().iter().all(|demand| match demand {
            _ if self.demands().contains(demand) => true,
            Self::Any(choices) => choices.iter().any(|choice| self.implies(choice)),
            _ => false,
        })
    }

    /// Whether no client is among both. It can miss that, but is never wrong if it says so.
    pub fn excludes(&self, other: &Self) -> bool {
        self.contradicts(other) || other.contradicts(self)
    }

    /// Whether one of these demands keeps all of the others out.
    fn contradicts(&self, other: &Self) -> bool {
        self.demands().iter().any(|demand| match demand {
            Self::Is(own) => other.demands().iter().any(|theirs| match theirs {
                Self::Is(theirs) => are_exclusive(own, theirs),
                _ => false,
            }),
            Self::Not(excluded) => other.implies(excluded),
            Self::Any(choices) => choices.iter().all(|choice| choice.contradicts(other)),
            Self::All(_) => false,
        })
    }

    /// The conditions that a client must all meet.
    pub(super) fn demands(&self) -> &[Self] {
        match self {
            Self::All(parts) => parts,
            one => std::slice::from_ref(one),
        }
    }

    /// The conditions of which a client must meet one.
    fn into_choices(self) -> Vec<Self> {
        match self {
            Self::Any(parts) => parts,
            one => vec![one],
        }
    }

    /// Adds the values of another condition on the same field.
    fn absorbs(&mut self, other: &Self) -> bool {
        match (self, other) {
            (Self::Is(own), Self::Is(other)) => join(Rc::make_mut(own), other, Join::Or),
            _ => false,
        }
    }

    /// The same for all clients that are in none of the earlier ones, without the negations that these make needless.
    pub(super) fn after(&self, earlier: &[&Self]) -> Self {
        let mut kept = self.demands().to_vec();
        for part in self.demands() {
            let Self::Not(excluded) = part else { continue };
            let holds = |demand: &Self| {
                demand != part && kept.contains(demand) || excluded.demands().contains(demand)
            };
            if earlier.iter().any(|it| it.demands().iter().all(holds)) {
                kept.retain(|it| it != part);
            }
        }
        kept.into_iter().fold(Self::EVERYONE, Self::and)
    }

    /// The same with other clients in the place of some conditions.
    pub(super) fn replaced(&self, by: &dyn Fn(&Condition) -> Option<Self>) -> Self {
        let replaced = |part: &Self| part.replaced(by);
        match self {
            Self::Is(condition) => by(condition).unwrap_or_else(|| self.clone()),
            Self::Not(inner) => inner.replaced(by).negated(),
            Self::All(parts) => parts.iter().map(replaced).fold(Self::EVERYONE, Self::and),
            Self::Any(parts) => parts.iter().map(replaced).fold(Self::NOBODY, Self::or),
        }
    }

    /// Whether it tells iPXE from other firmware.
    pub(super) fn names_ipxe(&self) -> bool {
        let is_ipxe = |class: &String| class.starts_with("iPXE") || class == "*";
        match self {
            Self::Is(condition) => {
                condition.user_classes.iter().any(is_ipxe) || !condition.ipxe_features.is_empty()
            }
            Self::Not(inner) => inner.names_ipxe(),
            Self::All(parts) | Self::Any(parts) => parts.iter().any(Self::names_ipxe),
        }
    }

    pub fn parts(&self) -> usize {
        match self {
            Self::Is(_) => 1,
            Self::Not(inner) => 1 + inner.parts(),
            Self::All(parts) | Self::Any(parts) => 1 + parts.iter().map(Self::parts).sum::<usize>(),
        }
    }
}

/// Whether two conditions want different values of something of which a client has only one.
fn are_exclusive(one: &Condition, other: &Condition) -> bool {
    let reserved = one.reserved.zip(other.reserved);
    reserved.is_some_and(|(one, other)| one != other)
        || never_meet(&one.architectures, &other.architectures, PartialEq::eq)
        || never_meet(&one.circuit_ids, &other.circuit_ids, PartialEq::eq)
        || never_meet(&one.remote_ids, &other.remote_ids, PartialEq::eq)
        || never_meet(&one.relays, &other.relays, PartialEq::eq)
        || never_meet(&one.vendor_classes, &other.vendor_classes, |one, other| {
            covers(one, other) || covers(other, one)
        })
}

/// An empty list demands nothing, so it meets any other.
fn never_meet<T>(one: &[T], other: &[T], meet: impl Fn(&T, &T) -> bool) -> bool {
    let meets_other = |item: &T| other.iter().any(|theirs| meet(item, theirs));
    !one.is_empty() && !other.is_empty() && !one.iter().any(meets_other)
}

/// Drops the demand for any class if another demand is for a certain one.
fn drop_implied(demands: &mut Vec<Clients>, classes_of: fn(&Condition) -> &Vec<String>) {
    let takes_any = |demand: &Clients| match demand {
        Clients::Is(condition) => classes_of(condition).first().map(|class| class == "*"),
        _ => None,
    };
    if demands.iter().any(|it| takes_any(it) == Some(false)) {
        demands.retain(|it| takes_any(it) != Some(true));
    }
}

/// How two conditions are to become one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Join {
    /// That is possible if they are about different fields.
    And,
    /// That is possible if they are about the same list.
    Or,
}

/// Adds the one field of `other` to a condition. Returns whether that is possible.
pub(super) fn join(own: &mut Condition, other: &Condition, how: Join) -> bool {
    if how == Join::And && own.reserved.is_none() && other.reserved.is_some() {
        own.reserved = other.reserved;
        return true;
    }
    join_list(&mut own.vendor_classes, &other.vendor_classes, how)
        || join_list(&mut own.user_classes, &other.user_classes, how)
        || join_list(&mut own.enterprises, &other.enterprises, how)
        || join_list(&mut own.architectures, &other.architectures, how)
        || join_list(&mut own.ipxe_features, &other.ipxe_features, how)
        || join_list(&mut own.relays, &other.relays, how)
        || join_list(&mut own.circuit_ids, &other.circuit_ids, how)
        || join_list(&mut own.remote_ids, &other.remote_ids, how)
        || join_list(&mut own.macs, &other.macs, how)
        || join_list(&mut own.groups, &other.groups, how)
        || join_list(&mut own.classes, &other.classes, how)
}

fn join_list<T: Clone>(own: &mut Vec<T>, other: &[T], how: Join) -> bool {
    let fits = !other.is_empty() && own.is_empty() == (how == Join::And);
    if fits {
        own.extend_from_slice(other);
    }
    fits
}
