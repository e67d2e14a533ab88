//! Finds DHCP options that use the machine's token. Nodes render options without it, because DHCP is not encrypted.

use muster_input::options;
use muster_storage::model::Object;

use super::tags::{Tag, first_field, is_in_word, tags};

/// The options of an object that use `machine.token`: the field of each, and what to tell the user.
pub fn options_with_token(object: &Object) -> Vec<(String, String)> {
    options::of_both_families(object)
        .into_iter()
        .filter(|(_, _, value)| tags(value).iter().any(uses_token))
        .map(|(place, option, _)| {
            let reason = format!(
                "DHCP option `{option}` cannot use `machine.token`, because anybody on the network can read DHCP \
                 replies; pass the token in the `kernel_args` of a bootenv instead"
            );
            (format!("{place}.{option}"), reason)
        })
        .collect()
}

fn uses_token(tag: &Tag<'_>) -> bool {
    tag.text.match_indices("machine").any(|(start, name)| {
        let (before, rest) = tag.text.split_at(start);
        let is_variable = !before.ends_with(is_in_word) && !before.ends_with('.');
        is_variable && rest.strip_prefix(name).and_then(first_field) == Some("token")
    })
}
