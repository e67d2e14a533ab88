//! Splits an unfinished command line into words, and quotes what is put into it. Nothing on it is ever run.

/// A command line up to the cursor, without its quotes.
#[derive(Default)]
pub struct CompletionLine {
    /// The finished words, beginning with the program.
    pub before: Vec<String>,
    /// The word at the cursor.
    pub current: String,
    /// The quote that is still open.
    quote: Option<char>,
}

impl CompletionLine {
    /// Splits a line as a shell does.
    pub fn read(text: &str) -> Self {
        let mut line = Self::default();
        let mut in_word = false;
        let mut characters = text.chars();
        while let Some(character) = characters.next() {
            match (line.quote, character) {
                (None, ' ' | '\t' | '\n') => {
                    if std::mem::take(&mut in_word) {
                        line.before
                            .push(expanded(std::mem::take(&mut line.current)));
                    }
                    continue;
                }
                (None | Some('"'), '\\') => match characters.next() {
                    Some('\n') => continue,
                    escaped => line.current.extend(escaped),
                },
                (None, '"' | '\'') => line.quote = Some(character),
                (Some(quote), _) if quote == character => line.quote = None,
                _ => line.current.push(character),
            }
            in_word = true;
        }
        line
    }

    /// What bash has to insert in place of `replaced` so that the current word becomes `value`. Unlike other
    /// shells, it inserts this without quoting it.
    pub fn for_bash(&self, value: &str, replaced: Option<&str>) -> Option<String> {
        let kept = replaced.and_then(|replaced| {
            let replaced: String = self.quote.into_iter().chain(replaced.chars()).collect();
            self.current.strip_suffix(&Self::read(&replaced).current)
        });
        let mut text = String::new();
        for character in value.strip_prefix(kept.unwrap_or_default())?.chars() {
            let is_plain = character.is_alphanumeric() || "-_./:=,@+~".contains(character);
            match (self.quote, character) {
                (Some(quote @ '\''), '\'') | (Some(quote @ '"'), '!') => {
                    text.extend([quote, '\\', character, quote])
                }
                (Some('"'), '"' | '$' | '`' | '\\') => text.extend(['\\', character]),
                (None, _) if !is_plain => text.extend(['\\', character]),
                _ => text.push(character),
            }
        }
        Some(text)
    }
}

/// Fills in `~` or an exported variable at the start of a word, as in `--ca-file ~/ca.pem`.
fn expanded(word: String) -> String {
    let start = word.split('/').next().unwrap_or_default();
    let variable = match start {
        "~" => Some("HOME"),
        _ => start
            .strip_prefix('$')
            .map(|name| name.trim_matches(['{', '}'])),
    };
    match variable.and_then(|name| std::env::var(name).ok()) {
        Some(value) => word.replacen(start, &value, 1),
        None => word,
    }
}
