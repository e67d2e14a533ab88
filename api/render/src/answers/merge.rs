//! Merges the keys that a hook repeats. A reader would take the last value, and drop the others without a word.

use std::collections::HashMap;

use super::yaml::{Pair, YamlNode, YamlValue};

/// The lists that are joined. Any other later list replaces the earlier one.
const JOINED: [&str; 8] = [
    "bootcmd",
    "runcmd",
    "late-commands",
    "packages",
    "write_files",
    "mounts",
    "groups",
    "ssh_authorized_keys",
];

/// These are joined with the later list first. That is Muster's, which checks the disks and reports failures.
const JOINED_BACKWARDS: [&str; 2] = ["early-commands", "error-commands"];

/// The keys of `apt` that choose the mirror. The installer would ignore a later one beside an earlier one.
const MIRROR_KEYS: [&str; 3] = ["primary", "mirror-selection", "security"];

/// A mix of two disk layouts could erase a disk that neither names.
const REPLACED: &str = "storage";

/// YAML's own key for merging, which a map can have several times.
const MERGE_KEY: &str = "<<";

/// The map with each key once. None if it repeats none.
pub fn repeated_keys(map: &YamlNode) -> Option<YamlNode> {
    let pairs = map.pairs()?;
    let merged = merge_pairs(pairs);
    (merged.len() < pairs.len()).then(|| YamlNode::new(map.line, YamlValue::Map(merged)))
}

/// The same for the map that is the value of this key.
pub fn repeated_keys_below(root: &YamlNode, name: &str) -> Option<YamlNode> {
    let mut pairs = root.pairs()?.to_vec();
    let (_, inner) = pairs
        .iter_mut()
        .rfind(|(key, _)| key.text() == Some(name))?;
    let mut answers = inner.pairs()?.to_vec();
    // The installer's default for this depends on the hook's `authorized-keys`.
    drop_own_setting(&mut answers, "ssh", "allow-pw", |_| true);
    // Without packages, an install can do without the hook's mirror.
    if inner.get("packages").is_none() {
        drop_own_setting(&mut answers, "apt", "fallback", chooses_mirror);
    }
    *inner = repeated_keys(&YamlNode::new(inner.line, YamlValue::Map(answers)))?;
    Some(YamlNode::new(root.line, YamlValue::Map(pairs)))
}

/// Removes a setting from the first map of this name, which is Muster's, if a later one has a key that displaces it.
fn drop_own_setting(answers: &mut [Pair], name: &str, setting: &str, displaces: fn(&Pair) -> bool) {
    let mut maps = answers
        .iter_mut()
        .filter(|(key, _)| key.text() == Some(name));
    let Some((_, own)) = maps.next() else { return };
    if maps.any(|(_, later)| later.pairs().unwrap_or_default().iter().any(displaces)) {
        let mut kept = own.pairs().unwrap_or_default().to_vec();
        kept.retain(|(key, _)| key.text() != Some(setting));
        *own = YamlNode::new(own.line, YamlValue::Map(kept));
    }
}

fn merge_pairs(pairs: &[Pair]) -> Vec<Pair> {
    let groups = group_by_key(pairs).into_iter();
    let merged = groups.filter_map(|(key, values)| {
        Some((
            key.clone(),
            merge_values(key.text().unwrap_or_default(), &values)?,
        ))
    });
    merged.collect()
}

/// Each key at its first place, with all of its values.
fn group_by_key(pairs: &[Pair]) -> Vec<(&YamlNode, Vec<&YamlNode>)> {
    let (mut groups, mut positions) = (Vec::<(&YamlNode, Vec<&YamlNode>)>::new(), HashMap::new());
    for (key, value) in pairs {
        let name = key.text().filter(|name| *name != MERGE_KEY);
        let position = name.map(|name| *positions.entry(name).or_insert(groups.len()));
        match position.and_then(|position| groups.get_mut(position)) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

/// One value for all that a key has. None if it has none.
fn merge_values(name: &str, values: &[&YamlNode]) -> Option<YamlNode> {
    let last = *values.last()?;
    let lists = values.iter().map(|value| as_items(value));
    let value = match name {
        _ if values.len() == 1 || name == REPLACED => return Some(last.clone()),
        "users" => YamlValue::List(merge_users(lists.flatten())),
        _ if JOINED.contains(&name) => YamlValue::List(lists.flatten().cloned().collect()),
        _ if JOINED_BACKWARDS.contains(&name) => {
            YamlValue::List(lists.rev().flatten().cloned().collect())
        }
        _ => match last_maps(values).as_slice() {
            [] => return Some(last.clone()),
            maps if name == "apt" => YamlValue::Map(merge_pairs(&with_last_mirror(maps))),
            maps => YamlValue::Map(merge_pairs(&maps.concat())),
        },
    };
    Some(YamlNode::new(last.line, value))
}

/// The maps that no later text or list replaces. An empty value replaces none, because a loop over nothing leaves one.
fn last_maps<'a>(values: &[&'a YamlNode]) -> Vec<&'a [Pair]> {
    let filled = values.iter().rev().filter(|value| !value.is_null());
    let mut maps: Vec<_> = filled.map_while(|value| value.pairs()).collect();
    maps.reverse();
    maps
}

/// The pairs of these maps. Only the last map that chooses a mirror keeps its keys for that.
fn with_last_mirror(maps: &[&[Pair]]) -> Vec<Pair> {
    let chooser = maps.iter().rposition(|map| map.iter().any(chooses_mirror));
    let kept = maps.iter().enumerate().flat_map(|(position, map)| {
        map.iter()
            .filter(move |pair| chooser == Some(position) || !chooses_mirror(pair))
    });
    kept.cloned().collect()
}

fn chooses_mirror((key, _): &Pair) -> bool {
    key.text().is_some_and(|name| MIRROR_KEYS.contains(&name))
}

/// Each user once. Of two entries with one name, cloud-init would take the SSH keys of only the first.
fn merge_users<'a>(users: impl Iterator<Item = &'a YamlNode>) -> Vec<YamlNode> {
    let unnamed = YamlNode::new(0, YamlValue::List(Vec::new()));
    let by_name: Vec<Pair> = users
        .map(|user| (user.get("name").unwrap_or(&unnamed).clone(), user.clone()))
        .collect();
    let groups = group_by_key(&by_name).into_iter();
    groups
        .filter_map(|(_, entries)| merge_values("", &entries))
        .collect()
}

/// A single value, as in `users: default`, is one item.
fn as_items(node: &YamlNode) -> &[YamlNode] {
    if node.is_null() {
        return &[];
    }
    node.items().unwrap_or(std::slice::from_ref(node))
}
