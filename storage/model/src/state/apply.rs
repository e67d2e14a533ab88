//! Applies committed log entries to the state. Here is the one `match` over all commands.

use std::sync::Arc;

use uuid::Uuid;

use super::budgets::Budget;
use super::objects::mac_swaps::last_versions;
use super::row::{RowKey, StateRow};
use super::table::{Context, State};
use crate::command::{Command, CommandEntry, Effect, Proposal, ProposalOutcome, Rejection};
use crate::event::{ChangeAction, StateChange, Subject};
use crate::{
    Applied, BootReport, Feature, InstallVerdict, NodeId, Revision, TimelineStep, Timestamp,
};

/// How many characters of a callback its event has. The last callback of each machine is also stored completely,
/// while there is room.
const REPORT_TOLD_MAX: usize = 1024;

impl State {
    /// Applies a committed log entry. The state changes in no other way.
    ///
    /// `revision` is the revision of the first proposal in the entry. This function is deterministic: the same entries
    /// in the same order give the same rows, outcomes and changes on every node. A refused proposal changes nothing.
    pub fn apply(
        &mut self,
        revision: Revision,
        entry: &CommandEntry,
    ) -> Vec<(ProposalOutcome, Vec<Arc<StateChange>>)> {
        if let Some(found) = self.outdated_schema(entry) {
            return self.refuse_outdated(revision, entry, found);
        }
        let last = entry.proposals.len().saturating_sub(1) as u64;
        self.begin_entry(Revision(revision.0.saturating_add(last)), entry.at);
        let outcomes = entry
            .proposals
            .iter()
            .zip(0u64..)
            .map(|(proposal, position)| {
                let revision = Revision(revision.0.saturating_add(position));
                let context = Context {
                    request: proposal.request,
                    revision,
                    // Not `at`: an earlier proposal in this entry may have corrected the time.
                    at: self.meta.time,
                    actor: &proposal.actor,
                    origin: proposal.origin.as_deref(),
                    tenant_network: proposal.tenant_network,
                    consent: &proposal.consent,
                };
                self.undo.clear();
                self.changes.clear();
                self.temporary_bootenvs_before.clear();
                let result = match self.recall(context, proposal.remember) {
                    Ok(Some(first)) => return (first, Vec::new()),
                    Ok(None) => self.carry_out_proposal(context, proposal),
                    Err(rejection) => Err(rejection),
                };
                if result.is_err() {
                    self.roll_back();
                }
                let changes = std::mem::take(&mut self.changes);
                self.record(&changes);
                (ProposalOutcome { revision, result }, changes)
            })
            .collect();
        self.undo.clear();
        outcomes
    }

    /// Takes the time of an entry and the revision of its last proposal, and forgets what is too old by then.
    pub(super) fn begin_entry(&mut self, last: Revision, at: Timestamp) {
        let at = Timestamp(at.0.saturating_sub(self.time_set_back())).max(self.meta.time);
        let mut meta = self.meta_at(at);
        meta.revision = last;
        meta.schema = meta.schema.max(1);
        meta.forgotten = self.trim_history().unwrap_or(meta.forgotten);
        meta.retries_forgotten = self.forget(at).unwrap_or(meta.retries_forgotten);
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
    }

    /// Executes the command of a proposal, and all that follows from it. The caller takes back a refused one.
    fn carry_out_proposal(
        &mut self,
        context: Context<'_>,
        proposal: &Proposal,
    ) -> Result<Effect, Rejection> {
        let command = &proposal.command;
        self.check_author(context, command)?;
        self.check_revision(proposal.if_match, command)?;
        self.check_macs_of_pending_work(command)?;
        let risks = self.risks(command, context.actor);
        // Read before the command, which may raise the schema.
        let has_grants = self.supports(Feature::DiskGrants);
        let is_protecting = !risks.is_empty() && (has_grants || self.settings().protect_in_use);
        let disks = has_grants.then(|| self.plan_to_check(proposal, context.actor));
        let disks = disks.unwrap_or_default();
        let effect = self.execute(context, command)?;
        self.check_administrator_stays()?;
        Self::check_protection(is_protecting, proposal, &risks)?;
        disks.check(&proposal.consent)?;
        self.follow_permissions(context);
        self.follow_releases(context);
        self.audit_risks(context, is_protecting, risks);
        self.audit_given_up(context, &disks);
        self.audit(context, command);
        self.keep(context, proposal.remember, &effect);
        Ok(effect)
    }

    pub(super) fn execute(
        &mut self,
        context: Context<'_>,
        command: &Command,
    ) -> Result<Effect, Rejection> {
        self.check_needs(command)?;
        match command {
            Command::Found(founding) => self.found(context, founding),
            Command::Refound(refounding) => self.refound(context, refounding),
            Command::Put { object, mode } => self.put_single_object(context, object, *mode),
            Command::Apply {
                object,
                read,
                digested_by,
                file,
                fields,
                bootenv,
                set,
            } => {
                let applied = Applied {
                    kind: object.kind(),
                    key: object.key(),
                    set: set.clone(),
                    digested_by: *digested_by,
                    file: file.clone(),
                    fields: fields.clone(),
                    bootenv: bootenv.clone(),
                    is_pruned: false,
                };
                self.apply_object(context, object, *read, applied)
            }
            Command::Prune { kind, key, set } => self.prune(context, *kind, key, set),
            Command::LeaveSet { kind, key, set } => {
                self.leave_set(*kind, key, set);
                Ok(Effect::Done)
            }
            Command::ForgetSet { set } => self.forget_set(set),
            Command::Delete { kind, key } => self.delete_object(context, *kind, key),
            Command::Expect {
                kind,
                key,
                revision,
            } => self.expect(*kind, key, *revision),
            Command::ExpectLock { machine, lock } => self.expect_lock(*machine, lock.as_ref()),
            Command::Many(commands) => self.execute_many(context, commands),
            Command::Bind(bind) => {
                self.check_lease_cost(bind)?;
                self.bind(context, bind)
            }
            Command::Release {
                client,
                address,
                sent,
            } => self.release(context, client, *address, *sent),
            Command::Decline { client, address } => self.decline(context, client, *address),
            Command::Quarantine {
                client,
                address,
                node,
            } => self.quarantine(context, client, *address, *node),
            Command::Expire => Ok(self.expire(context)),
            Command::Reclaim {
                applied_by_all,
                only,
            } => Ok(self.reclaim(context, *applied_by_all, only.as_deref())),
            Command::CorrectTime { to } => Ok(self.correct_time(context, *to)),
            Command::SetTimeBack { to } => Ok(self.set_time_back(context, *to)),
            Command::EndLease { address } => self.end_lease(context, *address),
            Command::ImportLeases { node, leases } => {
                Ok(self.import_leases(context, *node, leases))
            }
            Command::AddMember { member, token } => self.add_member(context, member, *token),
            Command::UpdateMember(member) => self.update_member(context, member),
            Command::RemoveMember { node } => {
                self.await_confirmation_of(*node);
                self.remove_member(context, *node)
            }
            Command::ConfirmNodeOff { node } => self.confirm_node_off(*node),
            Command::UnblockAddresses { through } => Ok(self.unblock_addresses(*through)),
            Command::RaiseSchema { to } => self.raise_schema(context, *to),
            Command::AddJoinToken(token) => self.add_join_token(context, token),
            Command::RevokeJoinTokens => {
                self.revoke_join_tokens();
                Ok(Effect::Done)
            }
            Command::AddToken(token) => self.add_token(context, token),
            Command::RevokeTokens { user } => Ok(self.revoke(|_, it| it.user == *user)),
            Command::RevokeToken { hash } => {
                Ok(self
                    .revoke(|_, it| [Some(it.hash), it.parent, it.made_by].contains(&Some(*hash))))
            }
            Command::TokensUsed(uses) => Ok(self.tokens_used(uses)),
            Command::SignOn { identity, token } => self.sign_on(context, identity, token),
            Command::EndSessions {
                issuer,
                subject,
                session,
                issued_secs,
            } => {
                self.outdate_id_tokens(context, issuer, subject.as_deref(), *issued_secs);
                Ok(self.end_sessions(issuer, subject.as_deref(), session.as_deref()))
            }
            Command::SetProviderKeys(keys) => self.set_provider_keys(keys),
            Command::Note(acts) => Ok(self.note_acts(context, acts)),
            Command::SealJournal(file) => self.seal_journal(file),
            Command::TrimJournal => Ok(self.trim_journal(context)),
            Command::Delivered(delivery) => Ok(self.delivered(delivery)),
            Command::Keys(command) => self.change_keys(context, command),
            Command::AddKey(key) => self.add_key(key),
            Command::DropKeys { below } => self.drop_keys(context, *below),
            Command::Alert(alert) => {
                let subject = Subject::Alert((**alert).clone());
                self.changed(context, ChangeAction::Created, subject);
                Ok(Effect::Done)
            }
            Command::Report {
                machine,
                body,
                verdict,
                node,
            } => self.report_boot(context, *machine, body, *verdict, *node),
            Command::OrderInstall {
                machine,
                bootenv,
                attempts,
            } => self.order_install(context, *machine, bootenv, *attempts),
            Command::OpenAttempt {
                machine,
                read,
                started,
                node,
            } => self.open_attempt(context, *machine, *read, *started, *node),
            Command::CancelInstall { machine } => self.cancel_install(context, *machine),
            Command::LockMachine { machine, reason } => {
                self.lock_machine(context, *machine, reason)
            }
            Command::UnlockMachine { machine } => self.unlock_machine(context, *machine),
            Command::LabelMachine {
                machine,
                set,
                remove,
            } => self.label_machine(context, *machine, set, remove),
            Command::Power(command) => self.execute_power(context, command),
            Command::Discovery(command) => self.execute_discovery(context, command),
            Command::Job(command) => self.execute_job(context, command),
            Command::Claim(command) => self.execute_claim(context, command),
            Command::Lifecycle(command) => self.execute_lifecycle(context, command),
            Command::Saw { node, seen } => self.saw(context, *node, seen),
            Command::SawArch { machine, arch } => Ok(self.saw_arch(*machine, *arch)),
            Command::SawExternalLease { node, lease } => {
                Ok(self.saw_external_lease(context, *node, *lease))
            }
            Command::RenameMachine(rename) => self.rename_machine(context, rename),
            Command::BootStalled { machine, node } => self.boot_stalled(context, *machine, *node),
        }
    }

    fn execute_many(
        &mut self,
        context: Context<'_>,
        commands: &[Command],
    ) -> Result<Effect, Rejection> {
        if commands.len() > Command::MANY_MAX {
            return Err(Rejection::Invalid {
                field: "commands".into(),
                problem: format!(
                    "a bundle can have at most {} commands; split it",
                    Command::MANY_MAX
                ),
            });
        }
        let machines = last_versions(commands);
        let effects = commands.iter().map(|command| match command {
            Command::Many(_) => Err(Rejection::Invalid {
                field: "commands".into(),
                problem: "a bundle must not contain another bundle".into(),
            }),
            Command::RenameMachine(_) => Err(Rejection::Invalid {
                field: "commands".into(),
                problem: "a bundle must not contain a rename".into(),
            }),
            single => {
                self.free_swapped_macs(context, single, &machines)?;
                let result = self.execute(context, single);
                result.map_err(|rejection| Self::in_bundle(single, rejection))
            }
        });
        effects.collect::<Result<_, _>>().map(Effect::Many)
    }

    /// Adds the object to the text of a conflict, because a bundle has many objects.
    fn in_bundle(command: &Command, rejection: Rejection) -> Rejection {
        match (command, rejection) {
            (
                Command::Put { object, .. } | Command::Apply { object, .. },
                Rejection::Conflict(why),
            ) => Rejection::Conflict(format!("{} `{}`: {why}", object.kind(), object.key())),
            (_, rejection) => rejection,
        }
    }

    fn report_boot(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        body: &str,
        verdict: Option<InstallVerdict>,
        node: Option<NodeId>,
    ) -> Result<Effect, Rejection> {
        self.named_machine(machine)?;
        // The machine has sent nothing, so there is no report to store.
        if let Some(verdict) = verdict
            && verdict.status == crate::InstallStatus::Unconfirmed
        {
            return self.settle_install(context, machine, verdict, node);
        }
        let report = BootReport {
            machine,
            at: context.at,
            body: body.to_owned(),
        };
        let told = BootReport {
            body: body.chars().take(REPORT_TOLD_MAX).collect(),
            ..report
        };
        // A callback ends an install, so it is never refused for its size.
        let kept = match self.is_overspent(Budget::Reports) {
            true => told.clone(),
            false => report,
        };
        if verdict.is_some()
            || !self
                .pooled(machine)
                .is_some_and(crate::Pooled::keeps_report)
        {
            self.put(RowKey::Report(machine), Some(StateRow::Report(kept)));
        }
        self.changed(context, ChangeAction::Created, Subject::Report(told));
        self.note(context, machine, node, TimelineStep::Reported);
        match verdict {
            None => Ok(Effect::Done),
            Some(verdict) => self.settle_install(context, machine, verdict, node),
        }
    }
}
