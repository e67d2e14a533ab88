//! The names of the structs, fields, enums and variants that released versions know in stored data. A name that is not
//! listed here is new, and needs the schema [`CURRENT`].

use std::sync::LazyLock;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::CURRENT;

/// For each released schema, the names that it added. Each line begins with a type, or with a variant
/// that has fields, and then lists its members.
///
/// Add the names of a schema here when it is released. `tests/names` prints them. It cannot find a name that only
/// a handwritten `Serialize` has, such as `StepText`. Add that by hand, on a line of its own.
const FROZEN: [(u16, &str); 9] = [
    (1, include_str!("names/1.txt")),
    (2, include_str!("names/2.txt")),
    (3, include_str!("names/3.txt")),
    (4, include_str!("names/4.txt")),
    (5, include_str!("names/5.txt")),
    (6, include_str!("names/6.txt")),
    (7, include_str!("names/7.txt")),
    (8, include_str!("names/8.txt")),
    (9, include_str!("names/9.txt")),
];

/// The name of a type, field or variant. `since` is the first schema that has it.
pub struct Name {
    text: &'static str,
    /// Where serde has the same text in memory. Comparing this address is faster than comparing the text.
    place: AtomicPtr<u8>,
    pub since: u16,
    /// The names of its fields or variants, in their order.
    pub members: Vec<Name>,
}

/// Stands for every name that is not listed.
pub static NEW: Name = Name {
    text: "",
    place: AtomicPtr::new(std::ptr::null_mut()),
    since: CURRENT,
    members: Vec::new(),
};

impl Name {
    fn new(text: &'static str, since: u16) -> Self {
        Self {
            text,
            place: AtomicPtr::default(),
            since,
            members: Vec::new(),
        }
    }

    /// Whether it is this text, which was found before at the same place in memory.
    #[inline]
    fn is_at(&self, text: &'static str) -> bool {
        let place = text.as_ptr().cast_mut();
        self.text.len() == text.len() && self.place.load(Ordering::Relaxed) == place
    }

    fn is(&self, text: &'static str) -> bool {
        let same = self.text == text;
        if same {
            let place = text.as_ptr().cast_mut();
            self.place.store(place, Ordering::Relaxed);
        }
        same
    }

    /// The member with this name, and its position. Looks at the position `guess` first.
    #[inline]
    pub fn member(&self, text: &'static str, guess: usize) -> (usize, &Self) {
        match self.members.get(guess).filter(|member| member.is_at(text)) {
            Some(member) => (guess, member),
            None => self.look_for(text, guess),
        }
    }

    #[inline(never)]
    fn look_for(&self, text: &'static str, guess: usize) -> (usize, &Self) {
        let mut members = self.members.iter().enumerate();
        let found = members.find(|(_, member)| member.is(text));
        found.unwrap_or((guess, &NEW))
    }
}

/// The number of lists into which the types are distributed, as in a hash table.
const LISTS: usize = 256;

static TYPES: LazyLock<[Vec<Name>; LISTS]> = LazyLock::new(|| {
    let mut types = [const { Vec::new() }; LISTS];
    for (since, list) in FROZEN {
        for line in list.lines() {
            let mut words = line.split(' ');
            let of = words.next().unwrap_or_default();
            let (of, variant) = of.split_once('.').unwrap_or((of, ""));
            let mut known = entry(&mut types[list_of(of)], of, since);
            if !variant.is_empty() {
                known = entry(&mut known.members, variant, since);
            }
            known
                .members
                .extend(words.map(|word| Name::new(word, since)));
        }
    }
    types
});

/// The entry with this name. It is added if it does not exist.
fn entry<'a>(names: &'a mut Vec<Name>, text: &'static str, since: u16) -> &'a mut Name {
    let place = names.iter().position(|name| name.text == text);
    let place = place.unwrap_or_else(|| {
        names.push(Name::new(text, since));
        names.len() - 1
    });
    &mut names[place]
}

/// The list that a type is in. This is a hash function that gives most types different lists.
fn list_of(text: &str) -> usize {
    let letter = |at: usize| {
        text.as_bytes()
            .get(at)
            .map_or(0, |letter| usize::from(*letter))
    };
    let last = text.len().wrapping_sub(1);
    (text.len() * 7 + letter(0) * 5 + letter(2) * 3 + letter(last) * 11) % LISTS
}

/// The type with this name, or [`NEW`] if no released version has it.
pub fn type_of(text: &'static str) -> &'static Name {
    let known = &TYPES[list_of(text)];
    let found = known.iter().find(|name| name.is_at(text));
    let found = found.or_else(|| known.iter().find(|name| name.is(text)));
    found.unwrap_or(&NEW)
}
