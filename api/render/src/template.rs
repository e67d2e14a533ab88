//! Templates. They are compiled when they are written and rendered when they are read. Rendered text is never
//! replicated.
//!
//! Templates see the machine, the nodes, the params and the artifacts, and nothing else: no environment, no clock, and
//! no random numbers. A template that does not compile is set aside with the reason, and the others still work.
//!
//! Templates have limits: two nested loops, [`RANGE_MAX`] numbers to loop over, no variable that outlives its
//! loop, [`OUTPUT_MAX`] bytes of text, and two renderings at the same time on a node. A template can still get
//! around these, with loops that include other templates, or a variable that doubles again and again. So each
//! one is rendered in a separate process, which is killed if it takes too much: see [`isolate`]. They are compiled there
//! too, because a long chain of `elif` or of includes overflows the stack of the engine.

mod artifacts;
mod compile;
mod context;
mod engine;
mod families;
mod groups;
mod inspection;
mod limits;
mod option_token;
mod others;
mod preview;
mod reader;
mod references;
mod set_params;
mod step;
mod tags;
pub mod trial;
mod variables;
mod withheld;
mod worker;

pub use crate::nodes::{NodeView, boot_address6, nodes_for, put_unreachable_last};
pub use compile::{Compiled, Problem, Sources, compile};
pub use context::RenderContext;
pub use groups::GroupCache;
pub use option_token::options_with_token;
pub use preview::{Preview, Previewed, preview_all};
pub use reader::{
    may_open, only_readable, readable_params, reads_credentials, reads_params, reads_storage_plan,
};
pub use step::{
    NO_PROXY, PROXY, StepScript, kinds_shown_to, may_read_param, params_named_by,
    reads_job_machines, reads_reservations, script_as_template,
};
pub use worker::{COMMAND as WORKER_COMMAND, isolate, work};

use context::{PARAMS, PUBLIC_PARAMS, Seen};
use engine::render_here;
use variables::Variables;

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use muster_raft::Keyring;
use muster_storage::State;
use muster_storage::model::{Machine, Medium, Object};
use muster_types::Code;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tokio::sync::Semaphore;

/// Longest rendered text, in bytes. Machines load it into memory, and so do we.
pub const OUTPUT_MAX: usize = 4 << 20;

/// Longest template, in bytes.
pub const TEMPLATE_MAX: usize = Object::OCTETS_MAX;

/// Size of all templates together, in bytes. To render one, all are compiled.
pub const TEMPLATES_MAX: usize = 8 << 20;

/// How many numbers all `range()` calls of one rendering may return. Together with the limit for nested loops,
/// this limits how often a loop runs.
pub const RANGE_MAX: u64 = 10_000;

/// How many renderings run at the same time on a node. Slow templates must not use up its cores.
const TURNS_MAX: usize = 2;

/// How long to wait for a text. A slower rendering continues, and keeps its place, until it ends.
const WAIT: Duration = Duration::from_secs(2);

static TURNS: LazyLock<Arc<Semaphore>> = LazyLock::new(|| Arc::new(Semaphore::new(TURNS_MAX)));

/// Runs a rendering on a thread. All renderings together are limited to `TURNS_MAX` at a time.
pub async fn on_pool<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Problem> {
    let failed = || Problem::message("the rendering thread failed");
    let rendered = async {
        let turn = Arc::clone(&TURNS).acquire_owned().await;
        let turn = turn.map_err(|_| failed())?;
        // The thread holds the place, because it continues even if nobody waits for it any more.
        let working = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            work()
        });
        working.await.map_err(|_| failed())
    };
    tokio::time::timeout(WAIT, rendered)
        .await
        .unwrap_or_else(|_| {
            Err(Problem::message(format!(
                "rendering takes longer than {} s; this template or another one on the node is too slow",
                WAIT.as_secs()
            )))
        })
}

/// Renders a template by name, as `machine` gets it from `node`.
pub fn render(state: &State, context: &RenderContext<'_>, name: &str) -> Result<String, Problem> {
    RenderJob::named(state, context, name).run()
}

/// Renders a text that may include templates: kernel arguments, values of DHCP options.
pub fn render_text(
    state: &State,
    context: &RenderContext<'_>,
    text: &str,
) -> Result<String, Problem> {
    RenderJob::text(state, context, text).run()
}

/// The params of a machine with decrypted secrets. Those that it must not get or that cannot be decrypted are left out.
pub fn params(state: &State, machine: &Machine, keyring: &Keyring) -> Map<String, Value> {
    let values = state.params(Some(machine));
    let withheld = state.withheld_secrets(machine.uuid, &values);
    let (mut params, secrets) = context::granted(values, &withheld);
    for secret in secrets {
        if let Some(value) = secret.open(keyring) {
            secret.put(&mut params, value);
        }
    }
    params
}

/// A rendering with all its input. It does not need the state any more, so a slow template does not block
/// writes.
#[derive(Clone, Debug)]
pub struct RenderJob {
    sources: Sources,
    seen: Seen,
    /// Decrypts secrets, for texts that may contain them.
    keyring: Option<Keyring>,
    /// Whether the template sees only that secrets are set, and not their values.
    masks: bool,
    what: What,
}

impl Seen {
    fn named(&self, sources: &Sources, name: &str) -> RenderJob {
        self.job(sources, What::Named(name.to_owned()))
    }

    fn text(&self, sources: &Sources, text: &str) -> RenderJob {
        self.job(sources, What::Text(text.to_owned()))
    }

    fn job(&self, sources: &Sources, what: What) -> RenderJob {
        RenderJob {
            sources: sources.clone(),
            seen: self.clone(),
            keyring: None,
            masks: false,
            what,
        }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum What {
    Named(String),
    /// No text, but the reason if this template does not render.
    Trial(String),
    /// As `Trial`, but the text is parsed too. The result is an [`inspection::Inspection`], as JSON.
    Inspect(String),
    Text(String),
    /// No text, but the reason if this one cannot be compiled.
    Check(String),
    /// The problems of the templates that were set aside, as JSON.
    Problems,
    /// No text, for this reason.
    Refusal(String),
}

impl RenderJob {
    /// A template by name.
    pub fn named(state: &State, context: &RenderContext<'_>, name: &str) -> Self {
        Self::named_in(state, context, context.booted(state), name)
    }

    /// The same, as if the machine booted this bootenv.
    pub fn named_in(state: &State, context: &RenderContext<'_>, bootenv: &str, name: &str) -> Self {
        let seen = context.seen(
            state,
            context.bootenv_with(state, bootenv, name),
            state.params(context.machine),
        );
        seen.with_bootenv(bootenv).named(&Sources::of(state), name)
    }

    /// A text that may include templates.
    pub fn text(state: &State, context: &RenderContext<'_>, text: &str) -> Self {
        // Most kernel arguments and options contain no template code.
        let sources = if text.contains('{') {
            Sources::of(state)
        } else {
            Sources::default()
        };
        let seen = context.seen(state, context.bootenv(state), state.params(context.machine));
        seen.text(&sources, text)
    }

    /// Gives the template another medium. That of an unknown machine depends on its request.
    #[must_use]
    pub fn with_medium(
        mut self,
        state: &State,
        context: &RenderContext<'_>,
        medium: &Medium,
    ) -> Self {
        Arc::make_mut(&mut self.seen.variables)[context::MEDIUM] =
            context.medium_value(state, medium);
        self
    }

    /// Tells the template whether its text travels without TLS.
    #[must_use]
    pub fn sent_by_http(mut self, is_by_http: bool) -> Self {
        Arc::make_mut(&mut self.seen.variables)["by_http"] = is_by_http.into();
        self
    }

    /// Gives the template no secure params.
    #[must_use]
    pub fn without_secrets(mut self) -> Self {
        self.seen.secrets.clear();
        self
    }

    /// Whether the text may contain secrets.
    pub fn has_secrets(&self) -> bool {
        !self.masks && !self.seen.secrets.is_empty()
    }

    /// The secure params that the template can read.
    pub fn secret_names(&self) -> Vec<String> {
        self.seen.secrets.iter().map(|it| it.name.clone()).collect()
    }

    /// Gives the template access to secrets. Use this only if the reader may see them.
    #[must_use]
    pub fn with_secrets(self, keyring: Keyring) -> Self {
        Self {
            keyring: Some(keyring),
            ..self
        }
    }

    /// Renders the text. Blocks for as long as the template takes, so do not call it from an async task.
    pub fn run(self) -> Result<String, Problem> {
        let rendered = run_all(vec![self]).pop();
        rendered.unwrap_or_else(|| Err(Problem::message("there was nothing to render")))
    }

    /// The text itself, if it contains no template code.
    fn plain(&self) -> Option<&str> {
        match &self.what {
            What::Text(text) if !text.contains('{') => Some(text),
            What::Text(_)
            | What::Named(_)
            | What::Trial(_)
            | What::Inspect(_)
            | What::Check(_)
            | What::Problems
            | What::Refusal(_) => None,
        }
    }

    /// Adds the secrets to the context, if the reader may see them. Returns the missing ones, each with the
    /// reason. A template that does not use them still renders.
    fn open_secrets(&mut self) -> BTreeMap<String, &'static str> {
        let names = self.seen.withheld.iter();
        let mut lacking =
            BTreeMap::from_iter(names.map(|name| (name.clone(), withheld::NOT_SHARED)));
        if self.keyring.is_some() && !self.seen.secrets.is_empty() {
            let variables = Arc::make_mut(&mut self.seen.variables);
            variables[PUBLIC_PARAMS] = variables[PARAMS].clone();
        }
        for secret in std::mem::take(&mut self.seen.secrets) {
            let Some(keyring) = &self.keyring else {
                lacking.insert(
                    secret.name,
                    "is secure, and this text gets no secrets because everybody can read it",
                );
                continue;
            };
            let variables = Arc::make_mut(&mut self.seen.variables);
            match (
                secret.open(keyring),
                variables.get_mut(PARAMS).and_then(Value::as_object_mut),
            ) {
                (Some(value), Some(params)) if self.masks => {
                    secret.put(params, context::masked(&secret.name, value))
                }
                (Some(value), Some(params)) => secret.put(params, value),
                _ => {
                    lacking.insert(secret.name, "cannot be decrypted; write its value again");
                }
            }
        }
        lacking
    }

    /// The template text that contains a problem.
    fn text_of(&self, problem: &Problem) -> Option<&str> {
        match (&problem.template, &self.what) {
            (Some(name), _) => self.sources.text(name),
            (None, What::Text(text) | What::Check(text)) => Some(text),
            (
                None,
                What::Named(_)
                | What::Trial(_)
                | What::Inspect(_)
                | What::Problems
                | What::Refusal(_),
            ) => None,
        }
    }
}

/// Renders all jobs, those with the same templates together. Blocks, so do not call it from an async task.
pub fn run_all(mut jobs: Vec<RenderJob>) -> Vec<Result<String, Problem>> {
    set_params::refuse_unfit(&mut jobs);
    let lacking: Vec<_> = jobs.iter_mut().map(RenderJob::open_secrets).collect();
    let mut rendered = render_all(&jobs);
    let mut again = Vec::new();
    for (job, text) in jobs.iter().zip(&rendered) {
        if artifacts::is_wanted_by(text) {
            let mut job = job.clone();
            let variables = Arc::make_mut(&mut job.seen.variables);
            job.seen.artifacts.add_to(variables);
            again.push(job);
        }
    }
    let failed = rendered.iter_mut().filter(|it| artifacts::is_wanted_by(it));
    for (first, second) in failed.zip(render_all(&again)) {
        *first = second;
    }
    let explained = rendered.into_iter().zip(&jobs).zip(&lacking);
    explained
        .map(|((rendered, job), lacking)| {
            rendered.map_err(|problem| {
                let text = job.text_of(&problem);
                withheld::explain_hook(job, problem.explained(text, lacking))
            })
        })
        .collect()
}

fn render_all(jobs: &[RenderJob]) -> Vec<Result<String, Problem>> {
    let mut rendered = Vec::with_capacity(jobs.len());
    for group in jobs.chunk_by(|a, b| a.sources.same(&b.sources)) {
        let wanted: Vec<_> = group
            .iter()
            .filter(|job| job.plain().is_none())
            .map(|job| worker::WantedText {
                variables: &job.seen.variables,
                groups: job.seen.groups.as_ref(),
                what: &job.what,
            })
            .collect();
        let Some(sources) = group.first().map(|job| &job.sources) else {
            continue;
        };
        let texts = match wanted.is_empty() {
            true => Vec::new(),
            false => worker::render(sources, &wanted).unwrap_or_else(|| {
                let compiled = sources.compiled();
                let render = |text: &worker::WantedText<'_>| {
                    let groups = text.groups.map(|json| variables::read_groups(json));
                    let variables = Variables::of(text.variables)?.with_groups(groups.transpose()?);
                    render_here(&compiled, variables, text.what)
                };
                wanted.iter().map(render).collect()
            }),
        };
        let mut texts = texts.into_iter();
        rendered.extend(group.iter().map(|job| {
            match job.plain() {
                Some(text) => Ok(text.to_owned()),
                None => texts
                    .next()
                    .unwrap_or_else(|| Err(Problem::message("it was not rendered"))),
            }
        }));
    }
    rendered
}

/// A shared compiled set; see [`Sources::compiled`].
type SharedSet = Arc<Compiled>;

impl From<Problem> for muster_types::Problem {
    fn from(problem: Problem) -> Self {
        let mut answer = Self::new(Code::Template, problem.to_string());
        let place = [("line", problem.line), ("column", problem.column)];
        for (name, value) in place.into_iter().filter_map(|(n, v)| Some((n, v?))) {
            answer = answer.with(name, value);
        }
        let named = [("template", problem.template), ("param", problem.param)];
        for (name, value) in named.into_iter().filter_map(|(n, v)| Some((n, v?))) {
            answer = answer.with(name, value);
        }
        answer
    }
}
