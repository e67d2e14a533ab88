//! `muster RESOURCE edit`: changes an object in an editor. What others changed meanwhile stays, and the edited file
//! is deleted only when the cluster has its changes.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_input::merge::changed_fields;
use muster_model::ObjectKind;
use muster_types::objects::{GET_OBJECT, ObjectBody, PATCH_OBJECT, PUT_OBJECT, PatchBody};
use serde_json::{Map, Value};

use super::export::{document, writable};
use super::impact::Said;
use crate::requests::{forced, matching, tell_of_trial, told_in};
use crate::resource::consent::Consent;
use crate::{CliError, Context, confirm, files};

/// How often the changes are merged while others keep writing.
const ATTEMPTS: usize = 8;

type EditedFields = Map<String, Value>;

/// What `edit` takes.
#[derive(Debug, Args)]
pub struct EditOptions {
    /// Key, as in the first column of `list`.
    key: String,
    /// Write even if templates no longer render for some machines.
    #[arg(long)]
    force: bool,
}

struct EditSession<'a> {
    context: &'a Context,
    kind: ObjectKind,
    key: String,
    force: bool,
    /// The object as the editor got it.
    base: EditedFields,
    file: PathBuf,
    /// The conflicts that were shown. Saving the file again decides them for the file.
    shown: Vec<Conflict>,
}

/// A field that both sides have changed, with the value of the others.
type Conflict = (String, Option<Value>);

pub async fn run(
    context: &Context,
    kind: ObjectKind,
    options: EditOptions,
) -> Result<(), CliError> {
    crate::progress::turn_off();
    let base = writable(
        context
            .client
            .json(ApiCall::to(&GET_OBJECT, &[kind.plural(), &options.key]))
            .await?,
    );
    let key = base
        .get(kind.key_field())
        .and_then(Value::as_str)
        .unwrap_or(&options.key)
        .to_owned();
    let text = format!(
        "# Save and quit to write your changes. `muster explain {kind}` describes the fields.\n{}",
        document(kind, &base)
    );
    let file = tempfile::Builder::new()
        .prefix("muster-edit-")
        .suffix(".yaml")
        .disable_cleanup(true)
        .tempfile()?;
    let file = file.path().to_owned();
    fs::write(&file, &text)?;
    let mut session = EditSession {
        context,
        kind,
        key,
        force: options.force,
        base,
        file,
        shown: Vec::new(),
    };
    let result = session.edit().await;
    if result.is_ok() || fs::read(&session.file).is_ok_and(|now| now == text.as_bytes()) {
        fs::remove_file(&session.file)?;
    } else {
        eprintln!(
            "muster: your changes are not written; they are saved in {}",
            session.file.display()
        );
    }
    result
}

impl EditSession<'_> {
    async fn edit(&mut self) -> Result<(), CliError> {
        loop {
            open_editor(&self.file)?;
            let Err(error) = self.save().await else {
                return Ok(());
            };
            let question = match error {
                CliError::Conflict(_) => "Edit again? What you save then replaces their values.",
                _ => "Edit again?",
            };
            if !confirm::can_ask() || !confirm::ask(&format!("muster: {error}\n{question}"))? {
                return Err(error);
            }
        }
    }

    async fn save(&mut self) -> Result<(), CliError> {
        let (context, kind) = (self.context, self.kind);
        let name = format!("{kind} {}", self.key);
        let written = files::object(context, files::contents(&self.file)?, Some(kind)).await?;
        let edited = writable(written.objects.first().cloned().unwrap_or_default());
        if edited == self.base {
            return context.printer.done(&format!("{name} is unchanged"));
        }
        let path = [kind.plural(), &self.key];
        for _ in 0..ATTEMPTS {
            let current = context.client.json(ApiCall::to(&GET_OBJECT, &path)).await?;
            let revision = current["revision"].as_u64();
            let mut conflicts = Vec::new();
            let mut merged = merge(
                [&self.base, &edited, &writable(current)],
                "",
                &mut conflicts,
            );
            if conflicts
                .iter()
                .any(|conflict| !self.shown.contains(conflict))
            {
                self.shown = conflicts;
                return Err(self.conflict(&name, &edited.into()));
            }
            let call = if kind == ObjectKind::Artifact {
                // PUT would replace the bytes of the file.
                merged.entry("description").or_insert(Value::Null);
                ApiCall::to(&PATCH_OBJECT, &path)
                    .body(&PatchBody(merged.into()))
                    .cast()
            } else {
                muster_input::keep_nothing(kind, &self.base, &mut merged);
                ApiCall::to(&PUT_OBJECT, &path).body(&ObjectBody(merged.into()))
            };
            let call: ApiCall = matching(forced(call, self.force), revision).cast();
            let said = Said::before(context, Consent::default(), kind.plural(), &call).await?;
            let answer = match context.client.json(call).await {
                Err(ClientError::Problem { status: 412, .. }) => continue,
                answer => answer.map_err(|error| written.explain(Some(0), error))?,
            };
            let told = told_in(&answer)?;
            tell_of_trial(&told);
            said.tell_rest(&told);
            return match context.printer.for_programs() {
                true => context.printer.object(&answer),
                false => context.printer.done(&format!(
                    "{name} is changed: {}",
                    changed_fields(&self.base, &edited).join(", ")
                )),
            };
        }
        Err(CliError::Failed(format!(
            "others keep changing {name}; try again"
        )))
    }

    fn conflict(&self, name: &str, edited: &Value) -> CliError {
        let fields = self.shown.iter().map(|(field, theirs)| {
            let (theirs, ours) = (
                theirs.as_ref().unwrap_or(&Value::Null),
                muster_types::fields::lookup(edited, field),
            );
            format!("\n  {field}: they wrote {theirs}, you wrote {ours}")
        });
        CliError::Conflict(format!(
            "conflict: others have changed {name} while you edited it:{}",
            fields.collect::<String>()
        ))
    }
}

fn open_editor(file: &Path) -> Result<(), CliError> {
    let mut chosen = ["VISUAL", "EDITOR"]
        .into_iter()
        .filter_map(|name| std::env::var(name).ok());
    let editor = match chosen.find(|editor| !editor.trim().is_empty()) {
        Some(editor) => editor,
        None if confirm::can_ask() => "vi".to_owned(),
        None => {
            return Err(CliError::Usage(
                "there is no terminal for an editor; use `patch`, or set EDITOR".to_owned(),
            ));
        }
    };
    // The variable may have arguments, as in `code --wait`.
    match Command::new("/bin/sh")
        .args(["-c", &format!("{editor} \"$@\""), "sh"])
        .arg(file)
        .status()?
    {
        status if status.success() => Ok(()),
        status => Err(CliError::Failed(format!(
            "the editor `{editor}` failed ({status}); set EDITOR to choose another one"
        ))),
    }
}

/// Merges the changes of both sides: maps field by field, everything else as one value. In a conflict ours wins.
fn merge(versions: [&EditedFields; 3], path: &str, conflicts: &mut Vec<Conflict>) -> EditedFields {
    let none = EditedFields::new();
    let names: BTreeSet<&String> = versions.into_iter().flat_map(Map::keys).collect();
    let merged = names.into_iter().filter_map(|name| {
        let values @ [base, ours, theirs] = versions.map(|fields| fields.get(name));
        let value = match values.map(|value| value.map_or(Some(&none), Value::as_object)) {
            _ if ours == base || ours == theirs => theirs?.clone(),
            _ if theirs == base => ours?.clone(),
            [Some(base), Some(ours), Some(theirs)] => {
                merge([base, ours, theirs], &format!("{path}{name}."), conflicts).into()
            }
            _ => {
                conflicts.push((format!("{path}{name}"), theirs.cloned()));
                ours?.clone()
            }
        };
        Some((name.clone(), value))
    });
    merged.collect()
}
