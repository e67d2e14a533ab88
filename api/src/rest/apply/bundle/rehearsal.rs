//! An apply says whether it has changed anything, so it confirms a right guess of a secret. It may do so only if a wrong
//! guess would have replaced the secret. A rehearsal on a copy of the state finds that out.

use std::collections::BTreeSet;

use muster_site::prepare;
use muster_storage::model::Settings;
use muster_types::{Code, Problem};

use super::super::problems::Sent;
use super::renames::Rename;
use super::{Bundle, Prepared};
use crate::App;
use crate::rest::write::{Caller, guesses};

/// As [`guesses::spoil`], for all objects. Returns the kinds and keys of those that must be rehearsed.
pub fn spoil_guesses(app: &App, caller: &Caller, sent: &mut [Sent]) -> BTreeSet<(String, String)> {
    let mut guessed = BTreeSet::new();
    for draft in sent.iter_mut().filter_map(|item| item.draft.as_mut().ok()) {
        let key = draft.key().unwrap_or(Settings::NAME).to_owned();
        if guesses::spoil(app, caller, &key, draft) {
            guessed.insert((draft.kind.to_string(), key));
        }
    }
    guessed
}

impl Bundle<'_> {
    /// Applies it to a copy of the state, as if each guess of a secret in plain text were wrong.
    pub(super) async fn rehearse_guesses(
        &mut self,
        renames: &[Rename],
        guessed: &BTreeSet<(String, String)>,
    ) -> Result<(), Problem> {
        let mut spoiled = Vec::from_iter(self.sent.iter().filter_map(|it| {
            let draft = Ok(it.whole_draft()?);
            Some(Sent::new(it.index, draft, it.expectation.clone()))
        }));
        let on_copy = self.caller.on_copy();
        spoil_guesses(self.app, &on_copy, &mut spoiled);
        let caller = std::mem::replace(&mut self.caller, on_copy);
        let sent = std::mem::replace(&mut self.sent, spoiled);
        let rehearsed = self.apply_with_retries(renames).await;
        (self.caller, self.sent) = (caller, sent);
        // The real write would skip it only for a wrong guess.
        let items = rehearsed?.items.into_iter();
        let skipped = items.filter(|item| item.skipped == Some(true));
        match skipped
            .map(|item| (item.kind, item.key))
            .find(|key| guessed.contains(key))
        {
            Some((kind, key)) => Err(Problem::new(
                Code::Forbidden,
                format!(
                    "{kind} `{key}` is protected, and you may not read the secret that you have sent for it; write `<secure>` in its place"
                ),
            )),
            None => Ok(()),
        }
    }

    /// An encrypted secret that the sender may not read counts as changed, or the answer would test a guess. But an unchanged file
    /// should write nothing. So such secrets are compared once a copy of the state has taken them as changed: then a
    /// wrong guess replaces the secret, and is in the audit log.
    pub(super) async fn prepare_comparing(&self, repeats: bool) -> Result<Prepared, Problem> {
        let Self { app, caller, .. } = self;
        let mut prepared = self.prepare(repeats, &BTreeSet::new())?;
        let uncompared = app.read_objects(prepared.objects.len(), |state| {
            prepare::with_uncompared_secrets(caller.permissions(), state, &prepared.objects)
        });
        if !uncompared.is_empty() && caller.dry_run.is_none() && !repeats {
            let on_copy = caller.on_copy();
            self.write(&on_copy, &mut prepared, repeats).await?;
            prepared = self.prepare(repeats, &uncompared)?;
        }
        Ok(prepared)
    }
}
