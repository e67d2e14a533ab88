//! The objects inside content are checked as if they were written one by one.

use std::borrow::Cow;

use muster_storage::State;
use muster_storage::model::{Content, Listed as _, Object, ObjectKind};

/// These objects, followed by those inside the content among them.
pub fn unpacked(objects: &[Object]) -> Cow<'_, [Object]> {
    let mut all = Cow::Borrowed(objects);
    for content in objects.iter().filter_map(Content::of) {
        all.to_mut().extend(content.objects());
    }
    all
}

/// For each object of [`unpacked`], the position of the object that it is, or that it is in.
pub fn origins(objects: &[Object]) -> Vec<usize> {
    let inside = objects.iter().enumerate().flat_map(|(index, object)| {
        let names = Content::of(object).into_iter().flat_map(Content::names);
        names.map(move |_| index)
    });
    (0..objects.len()).chain(inside).collect()
}

/// The deleted objects, with those that go because their content is deleted or no longer has them.
pub fn all_deleted(
    state: &State,
    written: &[Object],
    deleted: &[(ObjectKind, String)],
) -> Vec<(ObjectKind, String)> {
    let written: Vec<&Content> = written.iter().filter_map(Content::of).collect();
    let removed = deleted
        .iter()
        .filter(|(kind, _)| *kind == ObjectKind::Content);
    let names = removed
        .map(|(_, name)| name)
        .chain(written.iter().map(|it| &it.name));
    let before = names
        .filter_map(|name| state.get::<Content>(name))
        .flat_map(Content::names);
    let gone = before.filter(|(kind, key)| !written.iter().any(|it| it.has(*kind, key)));
    gone.map(|(kind, key)| (kind, key.to_owned()))
        .chain(deleted.iter().cloned())
        .collect()
}
