//! Patterns in roles, DHCP classes and selections of marks. Only searches and discovery rules take a `*` anywhere.

/// Whether a pattern matches. A `*` at its end stands for any rest.
pub fn matches(pattern: &str, name: &str) -> bool {
    pattern
        .strip_suffix('*')
        .map_or(pattern == name, |start| name.starts_with(start))
}
