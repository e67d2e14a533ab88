//! The secrets of open jobs, which a rotation encrypts again with the new key.

use std::sync::Arc;

use crate::command::ResealedJobSecret;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::State;
use crate::{Job, Output, OutputValue, Sealed, Sha256};

/// A secure param of a job, or a secret output of one of its steps.
#[derive(Clone, Copy)]
pub struct JobSecret<'a> {
    /// The job.
    pub job: u64,
    /// The machine of the output. None for a param.
    pub output_of: Option<uuid::Uuid>,
    /// The name of the param or the output.
    pub name: &'a str,
    /// Its value.
    pub sealed: &'a Sealed,
}

impl JobSecret<'_> {
    /// The place for which it is encrypted.
    pub fn place(&self) -> String {
        match self.output_of {
            Some(_) => Output::place(self.job, self.name),
            None => Job::place(self.name),
        }
    }

    /// The same secret with another ciphertext.
    pub fn resealed(&self, sealed: Sealed) -> ResealedJobSecret {
        ResealedJobSecret {
            job: self.job,
            output_of: self.output_of,
            name: self.name.to_owned(),
            former: Sha256::of(&self.sealed.octets.0),
            sealed,
        }
    }
}

impl State {
    /// The secrets of open jobs that are encrypted with a key older than this one.
    pub fn job_secrets_below(&self, key: u32) -> impl Iterator<Item = JobSecret<'_>> {
        let open = self.all_jobs().filter(|(_, status)| status.phase.is_open());
        let params = open.flat_map(|(job, _)| {
            job.sealed.iter().map(|(name, sealed)| JobSecret {
                job: job.id,
                output_of: None,
                name,
                sealed,
            })
        });
        let outputs = self.jobs.outputs.values().filter_map(|output| {
            let OutputValue::Sealed(sealed) = &output.value else {
                return None;
            };
            Some(JobSecret {
                job: output.job,
                output_of: Some(output.machine),
                name: &output.name,
                sealed,
            })
        });
        params
            .chain(outputs)
            .filter(move |secret| secret.sealed.key < key)
    }

    /// Does nothing if the secret is gone, or a step has replaced it since it was read.
    pub(super) fn reseal_job_secret(&mut self, secret: &ResealedJobSecret) {
        let is_unchanged = |sealed: &Sealed| Sha256::of(&sealed.octets.0) == secret.former;
        let name = secret.name.clone();
        let Some(machine) = secret.output_of else {
            let job = self.jobs.jobs.get(&secret.job);
            if let Some(job) = job.filter(|job| job.sealed.get(&name).is_some_and(is_unchanged)) {
                let mut job = Job::clone(job);
                job.sealed.insert(name, secret.sealed.clone());
                self.put(RowKey::Job(job.id), Some(StateRow::Job(Arc::new(job))));
            }
            return;
        };
        let output = self.jobs.outputs.get(&(secret.job, machine, name.clone()));
        if let Some(output) = output
            && matches!(&output.value, OutputValue::Sealed(sealed) if is_unchanged(sealed))
        {
            let output = Output {
                value: OutputValue::Sealed(secret.sealed.clone()),
                ..Output::clone(output)
            };
            let key = RowKey::Output(secret.job, machine, name);
            self.put(key, Some(StateRow::Output(Arc::new(output))));
        }
    }
}
