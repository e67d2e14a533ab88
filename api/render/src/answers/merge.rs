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
    merge_pairs_by(pairs, merge_values)
}

fn merge_pairs_by(pairs: &[Pair], merge: fn(&str, &YamlNode, &YamlNode) -> YamlNode) -> Vec<Pair> {
    let (mut merged, mut positions) = (Vec::<Pair>::new(), HashMap::new());
    for (key, later) in pairs {
        let name = key.text().filter(|name| *name != MERGE_KEY);
        let position = name.map(|name| *positions.entry(name).or_insert(merged.len()));
        match name.zip(position.and_then(|position| merged.get_mut(position))) {
            Some((name, (_, earlier))) => *earlier = merge(name, earlier, later),
            None => merged.push((key.clone(), later.clone())),
        }
    }
    merged
}

fn merge_values(name: &str, earlier: &YamlNode, later: &YamlNode) -> YamlNode {
    let value = match (earlier.pairs(), later.pairs()) {
        _ if name == REPLACED => return later.clone(),
        _ if name == "users" => {
            YamlValue::List(merge_users(&[as_items(earlier), as_items(later)].concat()))
        }
        _ if JOINED_BACKWARDS.contains(&name) => {
            YamlValue::List([as_items(later), as_items(earlier)].concat())
        }
        (Some(earlier), Some(later)) if name == "apt" && later.iter().any(chooses_mirror) => {
            let kept = earlier.iter().filter(|pair| !chooses_mirror(pair));
            YamlValue::Map(merge_pairs(&kept.chain(later).cloned().collect::<Vec<_>>()))
        }
        _ if JOINED.contains(&name) => {
            YamlValue::List([as_items(earlier), as_items(later)].concat())
        }
        (Some(earlier), Some(later)) => YamlValue::Map(merge_pairs(&[earlier, later].concat())),
        // A loop over nothing leaves such a key.
        (Some(_), None) if later.is_null() => return earlier.clone(),
        _ => return later.clone(),
    };
    YamlNode::new(later.line, value)
}

fn chooses_mirror((key, _): &Pair) -> bool {
    key.text().is_some_and(|name| MIRROR_KEYS.contains(&name))
}

/// Each user once. Of two entries with one name, cloud-init would take the SSH keys of only the first.
fn merge_users(users: &[YamlNode]) -> Vec<YamlNode> {
    let unnamed = YamlNode::new(0, YamlValue::List(Vec::new()));
    let by_name = users
        .iter()
        .map(|user| (user.get("name").unwrap_or(&unnamed).clone(), user.clone()));
    let merged = merge_pairs_by(&by_name.collect::<Vec<_>>(), |_, earlier, later| {
        merge_values("", earlier, later)
    });
    merged.into_iter().map(|(_, user)| user).collect()
}

/// A single value, as in `users: default`, is one item.
fn as_items(node: &YamlNode) -> &[YamlNode] {
    if node.is_null() {
        return &[];
    }
    node.items().unwrap_or(std::slice::from_ref(node))
}
