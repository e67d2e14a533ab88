//! Keeps values that do not fit their declarations from machines.
//!
//! Writes refuse such values, but one can be older than its schema: the schema was forced, its writer could not read
//! the value, or the value is in a claim, a workflow or a job.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use muster_storage::State;
use muster_storage::model::{Listed as _, Object, ObjectKind, Param, StoredRecord};
use muster_storage::state::ParamValue;
use serde_json::Value;

use super::step::Texts;
use super::{RenderJob, What};
use crate::param_schemas::{Declared, Schemas, has_declared_type, is_hidden};

/// A value that somebody has set for a param with a schema. It is as it is stored; templates may see it in another form.
#[derive(Clone, Debug)]
pub(super) struct SetParam {
    pub name: String,
    /// Where it is set, such as "profile global".
    owner: String,
    /// None for a secret.
    value: Option<Value>,
    declaration: Arc<StoredRecord<Object>>,
    /// Whether the node reads it for the text, so that no template need name it.
    pub is_read_by_node: bool,
}

impl SetParam {
    /// None if the param has no schema.
    pub fn new(state: &State, name: &str, owner: String, value: Option<&Value>) -> Option<Self> {
        state.param(name)?.schema.as_ref()?;
        Some(Self {
            name: name.to_owned(),
            owner,
            value: value.cloned(),
            declaration: Arc::clone(state.object(ObjectKind::Param, name)?),
            is_read_by_node: false,
        })
    }

    /// None also for a plain default, which is checked whenever it or its schema changes.
    pub fn of(state: &State, name: &str, found: &ParamValue<'_>) -> Option<Self> {
        let value = found.value.plain();
        if found.from.kind == ObjectKind::Param && value.is_some() {
            return None;
        }
        Self::new(state, name, found.from.to_string(), value)
    }

    fn schema(&self) -> Option<&Value> {
        Param::of(&self.declaration.object)?.schema.as_ref()
    }

    /// Only this is tried on a hidden value: the rest of a schema could be a guess of it.
    fn has_wrong_type(&self, value: &Value) -> bool {
        self.schema()
            .is_some_and(|schema| !has_declared_type(schema, value))
    }

    fn is_unfit(&self, schemas: &Schemas) -> bool {
        match &self.value {
            Some(value) if is_hidden(&self.name, value) => self.has_wrong_type(value),
            Some(value) => schemas.is_unusable(&self.name, value),
            None => false,
        }
    }

    fn is_unfit_secret(&self, job: &RenderJob) -> bool {
        let mut secrets = job.seen.secrets.iter();
        let secret = secrets.find(|it| it.name == self.name && it.setting.is_none());
        let opened = secret.and_then(|secret| secret.open(job.keyring.as_ref()?));
        opened.is_some_and(|value| self.has_wrong_type(&value))
    }

    /// It quotes neither the value nor the schema, because everybody may read why a machine waits.
    fn refusal(&self) -> String {
        let Self { name, owner, .. } = self;
        format!(
            "the value of param `{name}` in {owner} does not fit its schema; set it again there, as `muster params get {name}` describes it"
        )
    }
}

impl Hash for SetParam {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.name, &self.value, self.schema()).hash(hasher);
    }
}

/// Turns the jobs that depend on a value that does not fit into refusals. Their secrets must still be sealed.
pub(super) fn refuse_unfit(jobs: &mut [RenderJob]) {
    // The texts of a machine share their values, which are checked once.
    for group in jobs.chunk_by_mut(|a, b| Arc::ptr_eq(&a.seen.set_params, &b.seen.set_params)) {
        let Some(job) = group.first() else {
            continue;
        };
        let params = Arc::clone(&job.seen.set_params);
        let plain = params.iter().filter(|it| it.value.is_some());
        let schemas = Declared(plain.map(|it| Arc::clone(&it.declaration)).collect()).schemas();
        let (unfit, others): (Vec<_>, Vec<_>) = params.iter().partition(|it| it.is_unfit(&schemas));
        for job in group {
            let secrets = others.iter().filter(|it| it.is_unfit_secret(job));
            let found = unfit.iter().chain(secrets).find(|it| depends_on(job, it));
            if let Some(why) = found.map(|it| it.refusal()) {
                job.what = What::Refusal(why);
            }
        }
    }
}

/// An install depends on all params, because nodes read some of them to choose its disks, its medium and its loader.
fn depends_on(job: &RenderJob, param: &SetParam) -> bool {
    let reads = |text: &str| Texts::may_read(text, &job.sources, &param.name);
    match &job.what {
        What::Named(name) | What::Trial(name) | What::Inspect(name) => {
            job.seen.installs || job.sources.text(name).is_some_and(reads)
        }
        What::Text(text) => param.is_read_by_node || text.contains('{') && reads(text),
        What::Check(_) | What::Problems | What::Refusal(_) => false,
    }
}
