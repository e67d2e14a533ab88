//! `create`, `patch` and `delete`, and the dry runs of all commands that write one thing.

use std::path::PathBuf;

use clap::Args;
use muster_client::ApiCall;
use muster_input::read;
use muster_model::ObjectKind;
use muster_types::apply::{APPLY, Bundle};
use muster_types::bulk::{BULK_DELETE, BULK_PATCH, DeleteAll, PatchAll};
use muster_types::endpoint::Endpoint;
use muster_types::headers::JSON_PATCH;
use muster_types::lifecycle::PlannedMachine;
use muster_types::objects::{CREATE_OBJECT, DELETE_OBJECT, ObjectBody, PATCH_OBJECT, PatchBody};
use serde_json::Value;

use super::bulk::Many;
use super::impact::{self, Said};
use super::selection::key_field;
use super::{Selection, diff, plan};
use crate::files::{self, Contents, FileArgument};
use crate::output::cell;
use crate::requests::{
    forced, items, list_of, matching, pages, show, singular, tell, tell_of_trial, told_in, warn,
};
use crate::resource::consent::Consent;
use crate::resource::disk_flags::DiskFlags;
use crate::resource::node_removal;
use crate::{CliError, Context};

/// Whether a command writes.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct Mode {
    /// Only show what would change, and write nothing.
    #[arg(long)]
    pub dry_run: bool,
}

impl Mode {
    /// The request in this mode.
    pub fn of<A, B, Q>(self, call: ApiCall<A, B, Q>) -> ApiCall<A, B, Q> {
        if self.dry_run { call.dry_run() } else { call }
    }

    /// Says that nothing was written, if this is a dry run.
    pub fn remind(self) {
        if self.dry_run {
            eprintln!("muster: this was a dry run; nothing was written");
        }
    }

    /// Sends a write, and prints `done` on a terminal, or else its answer.
    pub async fn write<A, B, Q>(
        self,
        context: &Context,
        call: ApiCall<A, B, Q>,
        done: &str,
    ) -> Result<(), CliError> {
        let answer = context.client.json(self.of(call)).await?;
        tell(&told_in(&answer)?);
        self.print(context, answer, done)
    }

    /// As [`Mode::write`], for a deletion. Its answer is empty, so a dry run has to say whom it hurts.
    pub async fn delete(
        self,
        context: &Context,
        call: ApiCall,
        done: &str,
    ) -> Result<(), CliError> {
        if !self.dry_run {
            let foreseen = impact::preview(context, call.clone().rehearsed()).await?;
            warn(&foreseen.unwrap_or_default().hurts);
        }
        self.write(context, call, done).await
    }

    fn print(self, context: &Context, answer: Value, done: &str) -> Result<(), CliError> {
        if self.dry_run {
            return self.print_changes(context, vec![answer]);
        }
        if context.printer.is_brief() {
            tell_of_trial(&told_in(&answer)?);
        }
        context.printer.written(&answer, done)
    }

    /// As [`Mode::write`], but people get `done` in place of the whole object.
    pub async fn write_briefly<A, B, Q>(
        self,
        context: &Context,
        call: ApiCall<A, B, Q>,
        done: &str,
    ) -> Result<(), CliError> {
        if self.dry_run || context.printer.for_programs() {
            return self.write(context, call, done).await;
        }
        let told = told_in(&context.client.json(call).await?)?;
        tell(&told);
        tell_of_trial(&told);
        context.printer.done(done)
    }

    /// Prints the answers of dry runs.
    pub fn print_changes(self, context: &Context, answers: Vec<Value>) -> Result<(), CliError> {
        let mut has_plan = false;
        for answer in &answers {
            tell_of_trial(&told_in(answer)?);
            let planned: Option<Vec<PlannedMachine>> = crate::requests::read(&answer["plan"])?;
            plan::tell(planned.iter().flatten());
            has_plan |= planned.is_some_and(|plan| !plan.is_empty());
        }
        if plan::needs_diff(context, has_plan) {
            diff::print(
                context.printer,
                answers.into_iter().flat_map(items).collect(),
            )?;
        }
        self.remind();
        Ok(())
    }
}

/// The objects of `patch` and `delete`.
#[derive(Debug, Args)]
pub struct WriteTarget {
    #[command(flatten)]
    pub selection: Selection,
    /// Only if the revision of the object is still this one.
    #[arg(long, value_name = "REVISION", conflicts_with = "selector")]
    pub if_match: Option<u64>,
    /// Even if templates no longer render for some machines.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    pub consent: Consent,
}

impl WriteTarget {
    fn many<'a>(&'a self, resource: &'a str, verb: &'a str) -> Result<Many<'a>, CliError> {
        if self.if_match.is_some() {
            return Err(CliError::Usage(
                "--if-match is for one object; give only one key".to_owned(),
            ));
        }
        Ok(Many {
            resource,
            selection: &self.selection,
            verb,
            consent: self.consent,
            is_disruptive: true,
            disks: DiskFlags::default(),
        })
    }

    /// The request for the one object, if a key was given.
    fn call<A, B>(&self, endpoint: &Endpoint<A, B>, resource: &str) -> Option<ApiCall<A, B>> {
        let call = ApiCall::to(endpoint, &[resource, self.selection.only()?]);
        Some(matching(forced(call, self.force), self.if_match))
    }

    /// As [`Mode::write`], but first says whom it hurts, and asks on a terminal.
    async fn write(
        &self,
        context: &Context,
        resource: &str,
        call: ApiCall,
        done: &str,
    ) -> Result<(), CliError> {
        let mode = self.consent.mode;
        if mode.dry_run {
            return mode.write(context, call, done).await;
        }
        let said = Said::before(context, self.consent, resource, &call).await?;
        let answer = context.client.json(call).await?;
        said.tell_rest(&told_in(&answer)?);
        mode.print(context, answer, done)
    }
}

/// What `patch` takes.
#[derive(Debug, Args)]
pub struct PatchOptions {
    #[command(flatten)]
    target: WriteTarget,
    /// Read the changes from this YAML or JSON file; `-` for standard input.
    #[arg(short, long, value_name = "FILE", required_unless_present = "patch")]
    file: Option<PathBuf>,
    /// The changes themselves, as in 'bootenv: rescue'.
    #[arg(short, long, value_name = "YAML", conflicts_with = "file")]
    patch: Option<String>,
}

pub async fn create(
    context: &Context,
    resource: &str,
    argument: &FileArgument,
    mode: Mode,
) -> Result<(), CliError> {
    let print = |answers| match mode.dry_run {
        true => mode.print_changes(context, answers),
        false => print_created(context, resource, answers),
    };
    let mut created = Vec::new();
    let written = files::objects(context, &argument.choice, resource.parse().ok()).await?;
    for (index, object) in written.objects.iter().enumerate() {
        let call = ApiCall::to(&CREATE_OBJECT, &[resource]).body(&ObjectBody(object.clone()));
        match context
            .client
            .json(mode.of(forced(call, argument.force)))
            .await
        {
            Ok(answer) => {
                tell(&told_in(&answer)?);
                created.push(answer);
            }
            Err(error) => {
                // The objects before this one exist now, so print them.
                if !created.is_empty() {
                    print(created)?;
                }
                return Err(written.explain(Some(index), error));
            }
        }
    }
    if mode.dry_run && created.len() > 1 {
        // Each one is fine alone, but they may conflict with each other.
        let mut all = written.objects.clone();
        all.iter_mut()
            .for_each(|object| object["kind"] = singular(resource).into());
        let call = ApiCall::to(&APPLY, &[]).body(&Bundle(all));
        let together = context
            .client
            .json(forced(call, argument.force).dry_run())
            .await;
        together.map_err(|error| written.explain(None, error))?;
    }
    print(created)
}

fn print_created(context: &Context, resource: &str, objects: Vec<Value>) -> Result<(), CliError> {
    if !context.printer.is_brief() {
        return show(context, resource, objects);
    }
    let done = |object| {
        format!(
            "{} {} is created",
            singular(resource),
            cell(object, key_field(resource))
        )
    };
    objects
        .iter()
        .try_for_each(|object| context.printer.done(&done(object)))
}

pub async fn delete(
    context: &Context,
    resource: &str,
    target: WriteTarget,
) -> Result<(), CliError> {
    match target
        .call(&DELETE_OBJECT, resource)
        .zip(target.selection.only())
    {
        Some((call, key)) => {
            let mut done = format!("{} {key} is deleted", singular(resource));
            if resource == ObjectKind::User.plural() {
                done += &webhooks_of(context, key).await;
            }
            let is_node = resource == "nodes";
            if is_node {
                let impact = node_removal::impact(context, key).await?;
                node_removal::tell_impact(key, impact, target.consent)?;
            }
            target.write(context, resource, call.cast(), &done).await?;
            if is_node {
                node_removal::remind_of_confirmation(context).await;
            }
            Ok(())
        }
        None => {
            let call = forced(ApiCall::to(&BULK_DELETE, &[resource]), target.force);
            target
                .many(resource, "delete")?
                .run(context, call, DeleteAll {})
                .await
        }
    }
}

/// Words about the webhooks that go with a user. None if they cannot be read.
async fn webhooks_of(context: &Context, user: &str) -> String {
    let all = pages(context, list_of(ObjectKind::Webhook), None).await;
    let own = all.iter().flatten().filter(|it| it["owner"] == user);
    match Vec::from_iter(own.filter_map(|it| it["name"].as_str())).join(", ") {
        names if names.is_empty() => names,
        names => format!(", and so are its webhooks: {names}"),
    }
}

pub async fn patch(
    context: &Context,
    resource: &str,
    options: PatchOptions,
) -> Result<(), CliError> {
    let PatchOptions {
        target,
        file,
        patch,
    } = options;
    let meant = patch.as_deref().and_then(as_yaml);
    let contents = match file {
        Some(file) => files::contents(&file)?,
        None => vec![("--patch".to_owned(), patch.unwrap_or_default().into_bytes())],
    };
    let call = target.call(&PATCH_OBJECT, resource);
    let done = format!(
        "{} {} is patched",
        singular(resource),
        target.selection.only().unwrap_or_default()
    );
    if let Some(operations) = operations(&contents) {
        let for_one = "a list of operations cannot be repeated safely; to patch many objects, give the fields to set";
        let call = call.ok_or_else(|| CliError::Usage(for_one.to_owned()))?;
        let call = call
            .body(&PatchBody(operations))
            .header("content-type", JSON_PATCH);
        return target.write(context, resource, call.cast(), &done).await;
    }
    let written = files::object(context, contents, resource.parse().ok()).await;
    let written = written.map_err(|error| match (error, meant) {
        (CliError::Failed(_), Some(meant)) => CliError::Failed(format!(
            "--patch takes YAML, not NAME=VALUE; write -p '{meant}'"
        )),
        (error, _) => error,
    })?;
    let changes = written.objects.first().cloned().unwrap_or_default();
    let Some(call) = call else {
        let call = forced(ApiCall::to(&BULK_PATCH, &[resource]), target.force);
        let change = PatchAll { patch: changes };
        return target
            .many(resource, "patch")?
            .run(context, call, change)
            .await;
    };
    let call = call.body(&PatchBody(changes));
    match target.write(context, resource, call.cast(), &done).await {
        Err(CliError::Api(error)) => Err(written.explain(Some(0), error)),
        done => done,
    }
}

/// The YAML for a text such as `bootenv=local` or `labels.rack=r1`.
fn as_yaml(text: &str) -> Option<String> {
    let (path, value) = text.split_once('=')?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let path = Some(path.trim()).filter(|it| !it.is_empty() && it.chars().all(is_plain))?;
    Some(match path.split_once('.') {
        Some((field, name)) => format!("{field}: {{{name}: {}}}", value.trim()),
        None => format!("{path}: {}", value.trim()),
    })
}

/// The patch, if it is a list of operations (RFC 6902).
fn operations(contents: &Contents) -> Option<Value> {
    let [(_, bytes)] = contents.as_slice() else {
        return None;
    };
    let mut documents = read::documents(bytes).ok()?;
    documents.retain(|document| !document.is_nothing());
    let [list] = <[_; 1]>::try_from(documents).ok()?;
    Some(Value::from(list)).filter(|list| list[0].get("op").is_some())
}
