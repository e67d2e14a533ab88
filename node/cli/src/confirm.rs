//! Asks before something is done that cannot be undone.

use std::io::{self, IsTerminal as _};

use muster_model::listing;

use super::CliError;

/// How many names stand before a question.
const NAMED_MAX: usize = 20;

/// Whether a person is there to answer.
pub fn can_ask() -> bool {
    io::stdin().is_terminal()
}

/// Asks a question that is answered with yes or no.
pub fn ask(question: &str) -> Result<bool, CliError> {
    if !can_ask() {
        let advice =
            "cannot ask for confirmation without a terminal; add --yes to go on without it";
        return Err(CliError::Usage(advice.to_owned()));
    }
    eprint!("{question} [y/N] ");
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    crate::progress::hide();
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}

/// As [`ask`], but a no is an error.
pub fn require(question: &str) -> Result<(), CliError> {
    match ask(question)? {
        true => Ok(()),
        false => Err(CliError::Failed("nothing was done".to_owned())),
    }
}

/// The first of these names, and how many more there are.
pub fn some_of(names: &[String]) -> String {
    listing::some_of(names, NAMED_MAX)
}
