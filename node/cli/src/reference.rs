//! The reference pages about commands and objects.

mod commands;
mod objects;

/// The line below the title of each page.
pub const NOTE: &str =
    "<!-- Written by `muster reference --dir docs/reference`; do not edit. -->\n";

/// The list of commands, a page for each, and the pages of what they share, by their paths.
pub fn commands() -> Vec<(String, String)> {
    commands::pages()
}

/// The page about objects.
pub fn objects() -> String {
    format!(
        "# Objects\n\n{NOTE}\nAn object is an item of the configuration, for example a machine or a subnet. \
         This page lists the kinds of objects and their fields. [Apply site files](../guides/automation/apply.md) \
         says how to write objects into a file, and how to create them in the cluster.\n\n\
         A field that is marked *{}* keeps its value if a `PUT` to the [API](api.md) leaves it out.\n{}",
        objects::KEPT,
        objects::text()
    )
}
