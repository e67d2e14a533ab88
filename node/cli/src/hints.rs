//! Nodes name the parameters of the API in their hints, as in "repeat the request with force". A parameter and its flag
//! have the same name, so people at the command line get "with --force".

use clap::{ArgMatches, Command};
use regex::{Captures, Regex};

/// The ways in which a node names a parameter: after "with" at the end of a clause, or as "`force=true`".
const MENTION: &str = r"(?m)\bwith `?([a-z_]+)`?(?<end>[,;]|\.?$)|`([a-z_]+)=(?<value>[^`\s]+)`";

/// The flags of the command that runs, and whether each takes a value.
#[derive(Clone, Debug, Default)]
pub struct Hints(Vec<(String, bool)>);

impl Hints {
    /// For the command that these matches chose.
    pub fn of(command: &Command, matches: &ArgMatches) -> Self {
        if let Some((name, matches)) = matches.subcommand()
            && let Some(inner) = command.find_subcommand(name)
        {
            return Self::of(inner, matches);
        }
        let own = command.get_arguments().filter(|it| !it.is_global_set());
        let flags =
            own.filter_map(|it| Some((it.get_long()?.to_owned(), it.get_action().takes_values())));
        // The other global flags are no parameters.
        let of_all = ("override-in-use".to_owned(), true);
        Self(flags.chain([of_all]).collect())
    }

    /// A text of a node, with flags in place of the parameters that this command has as flags.
    pub fn with_flags(&self, text: &str) -> String {
        let Ok(mention) = Regex::new(MENTION) else {
            return text.to_owned();
        };
        let typed = |found: &Captures<'_>| {
            let name = found.get(1).or(found.get(3))?.as_str().replace('_', "-");
            let (_, takes_value) = self.0.iter().find(|(flag, _)| *flag == name)?;
            match (found.name("value").map(|it| it.as_str()), takes_value) {
                (None, false) => Some(format!("with --{name}{}", found.name("end")?.as_str())),
                (Some("true"), false) => Some(format!("--{name}")),
                (Some(value), true) => Some(format!("--{name} {value}")),
                _ => None,
            }
        };
        let replacement =
            |found: &Captures<'_>| typed(found).unwrap_or_else(|| found[0].to_owned());
        mention.replace_all(text, replacement).into_owned()
    }
}
