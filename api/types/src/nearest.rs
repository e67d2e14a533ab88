//! What somebody may have meant who wrote a name that is not there.

/// The longest name that is compared, in bytes. A comparison takes memory for each pair of characters.
const COMPARED_MAX: usize = 256;

/// The name that is most like `name`, if one is much like it: at least half of it is the same. Letter
/// case does not count.
pub fn nearest<T: AsRef<str> + Ord>(name: &str, known: impl IntoIterator<Item = T>) -> Option<T> {
    if name.len() > COMPARED_MAX {
        return None;
    }
    let wanted = name.to_lowercase();
    let near = known.into_iter().filter_map(|known| {
        let other = known.as_ref().to_lowercase();
        let longer = wanted.len().max(other.len());
        let alike = |slips: usize| slips * 2 <= longer;
        // A word of quite another length need not be compared.
        if !alike(wanted.len().abs_diff(other.len())) {
            return None;
        }
        let slips = strsim::damerau_levenshtein(&wanted, &other);
        alike(slips).then_some((slips, known))
    });
    near.min().map(|(_, known)| known)
}

/// Whether a name is another one but for letter case, separators and one slip. Short names must have no slip, and
/// another digit is none.
pub fn is_misspelling(name: &str, known: &str) -> bool {
    const SLIP_FROM_LENGTH: usize = 6;
    if name == known || name.len() > COMPARED_MAX || differ_clearly(name, known) {
        return false;
    }
    let [typed, meant] = [name, known].map(|text| String::from_iter(letters(text)));
    let without_digits = |text: &str| text.replace(|letter: char| letter.is_ascii_digit(), "");
    let has_one_slip = || {
        meant.len() >= SLIP_FROM_LENGTH
            && strsim::damerau_levenshtein(&typed, &meant) == 1
            && without_digits(&typed) != without_digits(&meant)
    };
    typed == meant || has_one_slip()
}

/// Whether two names differ at both ends, or in length by more than one character. This rules out most pairs without
/// allocating: a write compares each undeclared param with all known ones.
fn differ_clearly(name: &str, known: &str) -> bool {
    let starts_differ = letters(name).next() != letters(known).next();
    let ends_differ = letters(name).next_back() != letters(known).next_back();
    (starts_differ && ends_differ) || letters(name).count().abs_diff(letters(known).count()) > 1
}

/// The characters of a name in lower case, without separators.
fn letters(name: &str) -> impl DoubleEndedIterator<Item = char> {
    name.chars()
        .filter(|character| !matches!(character, '-' | '_' | '.'))
        .map(|character| character.to_ascii_lowercase())
}

/// The names that differ by one character that is swapped, left out, added or replaced. None for a name that is too
/// long for anybody to type.
pub fn one_slip_from(name: &str) -> impl Iterator<Item = String> {
    const LENGTH_MAX: usize = 40;
    let places = (0..=name.len()).filter(|_| name.len() <= LENGTH_MAX);
    places
        .filter_map(|at| name.split_at_checked(at))
        .flat_map(|(start, rest)| {
            let (first, after) = rest.split_at_checked(1).unwrap_or(("", rest));
            let (second, end) = after.split_at_checked(1).unwrap_or(("", after));
            let typed = ('a'..='z').chain('0'..='9').chain(['-', '.', '_']);
            let others =
                typed.flat_map(move |c| [rest, after].map(|end| format!("{start}{c}{end}")));
            [
                [start, second, first, end].concat(),
                [start, after].concat(),
            ]
            .into_iter()
            .chain(others)
        })
}

/// Advice for a name that does not exist: the most similar one, or else all of them.
pub fn advice<T: AsRef<str>>(name: &str, known: &[T]) -> String {
    let known: Vec<&str> = known.iter().map(AsRef::as_ref).collect();
    match nearest(name, &known) {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("use one of {}", known.join(", ")),
    }
}

/// Describes the first character of a text that looks like another one, or is invisible.
pub fn look_alike(text: &str) -> Option<String> {
    text.chars().find_map(|character| {
        let what = match character {
            '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{3000}' => {
                "a non-breaking or wide space"
            }
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => {
                "an invisible character"
            }
            '«' | '»' | '\u{2018}'..='\u{201f}' => "a typographic quote",
            '\u{ff01}'..='\u{ff5e}' => "a wide letter",
            '\u{2010}'..='\u{2015}' | '\u{2212}' => "a dash that is not `-`",
            _ => return None,
        };
        Some(format!(
            "it contains U+{:04X}, which is {what}",
            u32::from(character)
        ))
    })
}
