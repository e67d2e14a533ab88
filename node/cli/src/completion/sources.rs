//! Which argument is completed with which names. This follows from the ids of the arguments, so a new command
//! needs nothing here.

use std::ffi::OsStr;

use clap::Command;
use clap_complete::{ArgValueCompleter, CompletionCandidate};
use muster_model::ObjectKind;
use muster_types::resource::Resource;

use super::names;
use crate::CliConnection;
use crate::context_store::{LOCAL, Store};
use crate::fields::{fields, of_kind};
use muster_content::Catalog;

/// Where the values of an argument come from.
#[derive(Clone, Copy)]
enum CompletionSource {
    Keys(Resource),
    Fields(ObjectKind),
    Contexts,
    ExplainPaths,
    Oses,
    Content,
}

/// Adds completers to a command and all below it. `group` is the word after `muster`.
pub fn attach(
    command: Command,
    group: Option<&str>,
    connection: Option<&CliConnection>,
) -> Command {
    let command = command.mut_args(|argument| {
        let Some(source) =
            CompletionSource::of(group.unwrap_or_default(), argument.get_id().as_str())
        else {
            return argument;
        };
        let connection = connection.cloned();
        argument.add(ArgValueCompleter::new(move |typed: &OsStr| {
            let typed = typed.to_string_lossy();
            let values = source
                .values(connection.as_ref(), &typed)
                .into_iter()
                .flatten();
            let values = values.filter(|value| value.starts_with(&*typed));
            values.map(CompletionCandidate::new).collect::<Vec<_>>()
        }))
    });
    command.mut_subcommands(|inner| {
        let group = group.unwrap_or(inner.get_name()).to_owned();
        attach(inner, Some(&group), connection)
    })
}

impl CompletionSource {
    fn of(group: &str, id: &str) -> Option<Self> {
        let keys = |name: &str| {
            Resource::all()
                .find(|it| it.plural() == name)
                .map(Self::Keys)
        };
        match (group, id) {
            (_, "context") | ("context", "name") => Some(Self::Contexts),
            ("explain", "path") => Some(Self::ExplainPaths),
            ("run" | "exec" | "agent", "key") => keys("machines"),
            (_, "key") | ("users" | "params", "name") => keys(group),
            (_, "sort" | "fields") => group.parse().ok().map(Self::Fields),
            (
                _,
                "machine" | "bootenv" | "template" | "subnet" | "profile" | "node" | "param"
                | "role" | "user" | "pool",
            ) => keys(&format!("{id}s")),
            ("media", "system") => Some(Self::Oses),
            ("content", "name" | "names") => Some(Self::Content),
            ("render", "from") => keys("machines"),
            ("cluster", "dead" | "new") => keys("nodes"),
            _ => None,
        }
    }

    fn values(self, connection: Option<&CliConnection>, typed: &str) -> Option<Vec<String>> {
        match self {
            Self::Keys(resource) => names::keys(connection?, resource, typed),
            Self::Fields(kind) => field_paths(kind, typed),
            Self::Oses => crate::media::built_in_oses(),
            Self::Content => Some(
                Catalog::built_in()
                    .ok()?
                    .iter()
                    .map(|it| it.name.clone())
                    .collect(),
            ),
            Self::Contexts => {
                let names = Store::of_user().ok()?.read().ok()?.sites.into_keys();
                Some(names.chain([LOCAL.to_owned()]).collect())
            }
            Self::ExplainPaths => Some(match typed.split_once('.') {
                None => ObjectKind::ALL
                    .map(|kind| kind.singular().to_owned())
                    .into(),
                Some((kind, rest)) => {
                    let paths = field_paths(kind.parse().ok()?, rest)?.into_iter();
                    paths.map(|path| format!("{kind}.{path}")).collect()
                }
            }),
        }
    }
}

/// The paths of the fields that can follow the last dot of `typed`.
fn field_paths(kind: ObjectKind, typed: &str) -> Option<Vec<String>> {
    let parent = typed.trim_end_matches(|character| character != '.');
    let mut schema = of_kind(kind);
    for name in parent.split_terminator('.') {
        let field = fields(&schema, "")
            .into_iter()
            .find(|field| field.name == name)?;
        schema = field.inside()?.clone();
    }
    let inside = fields(&schema, kind.key_field());
    Some(
        inside
            .iter()
            .map(|field| format!("{parent}{}", field.name))
            .collect(),
    )
}
