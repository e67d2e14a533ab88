//! Finds the names of content that the site has taken, and offers others.

use std::collections::BTreeMap;

use clap::Args;
use muster_client::Error as ClientError;
use muster_model::{Content, ObjectKind, Param};
use serde_json::Value;

use crate::requests::pages;
use crate::resource::search;
use crate::{Context, Error, compat, confirm};
use muster_content::{Catalog, Names};

/// What to do where the site has an object of the same name.
#[derive(Debug, Default, Args)]
pub struct Choices {
    /// Give an object of the content pack another name, as in bootenv/rescue=muster-rescue.
    #[arg(long, value_name = "KIND/NAME=NEW", value_parser = renaming)]
    rename: Vec<(String, String)>,
    /// Let the content pack use the site's own declaration of this param.
    #[arg(long, value_name = "NAME")]
    keep_param: Vec<String>,
}

fn renaming(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').and_then(|(old, new)| {
        let (kind, old) = old.split_once('/')?;
        let kind: ObjectKind = kind.parse().ok()?;
        Some((format!("{kind}/{old}"), new.to_owned()))
    });
    parts.ok_or_else(|| {
        "write KIND/NAME=NEW, where KIND is bootenv, template, param, task or workflow".to_owned()
    })
}

impl Choices {
    /// These choices as they were typed.
    pub fn flags(&self) -> impl Iterator<Item = String> {
        let renamed = self
            .rename
            .iter()
            .map(|(old, new)| format!("--rename {old}={new}"));
        renamed.chain(
            self.keep_param
                .iter()
                .map(|name| format!("--keep-param {name}")),
        )
    }

    /// These choices, with those that were made for the installed content.
    pub fn names(&self, installed: &Catalog) -> Names {
        let mut names = Names::of(installed);
        names.renamed.extend(self.rename.clone());
        names.site_params.extend(self.keep_param.clone());
        names
    }
}

/// The objects of the cluster that are of kinds that content has.
struct Taken(BTreeMap<(ObjectKind, String), Value>);

impl Taken {
    async fn read(context: &Context) -> Result<Self, Error> {
        let mut taken = BTreeMap::new();
        for (kind, fields) in [
            (ObjectKind::Param, "name,secure"),
            (ObjectKind::Template, "name,contents"),
            (ObjectKind::Bootenv, "name"),
            (ObjectKind::Task, "name"),
            (ObjectKind::Workflow, "name"),
        ] {
            let call = search(kind.plural(), None).query("fields", format!("{fields},owned_by"));
            let items = match pages(context, call, None).await {
                // Older nodes have no tasks, and not everybody may read them. A clash is refused all the same.
                Err(_) if matches!(kind, ObjectKind::Task | ObjectKind::Workflow) => Vec::new(),
                items => items?,
            };
            for item in items {
                let name = item["name"].as_str().unwrap_or_default().to_owned();
                taken.insert((kind, name), item);
            }
        }
        Ok(Self(taken))
    }

    fn get(&self, kind: ObjectKind, name: &str) -> Option<&Value> {
        self.0.get(&(kind, name.to_owned()))
    }

    /// Whether this declaration would turn a param that the site's templates read into a secret. Machines would then
    /// need their token for these files.
    fn would_hide(&self, Param { name, secure, .. }: &Param) -> bool {
        let forms = [
            format!("params.{name}"),
            format!("[\"{name}\"]"),
            format!("['{name}']"),
        ];
        let mut texts = self.0.values().filter_map(|it| it["contents"].as_str());
        *secure
            && self.get(ObjectKind::Param, name).is_none()
            && texts.any(|text| forms.iter().any(|it| text.contains(it)))
    }

    /// For each name of the content that is taken: `KIND/NAME`, and a name that is free.
    fn offers(&self, content: &Content) -> Vec<(String, String)> {
        let is_taken = |kind, name: &str| {
            self.get(kind, name)
                .is_some_and(|it| it["owned_by"] != content.name)
        };
        let offer = |(kind, name)| {
            let mut free = format!("muster-{name}");
            while is_taken(kind, &free) {
                free += "-2";
            }
            let mut renamed = content.renamed.iter();
            let original =
                renamed.find(|(old, new)| *new == name && old.starts_with(kind.singular()));
            (
                original.map_or_else(|| format!("{kind}/{name}"), |(old, _)| old.clone()),
                free,
            )
        };
        content
            .names()
            .filter(|(kind, name)| is_taken(*kind, name))
            .chain(
                content
                    .declares
                    .iter()
                    .filter(|it| self.would_hide(it))
                    .map(|it| (ObjectKind::Param, it.name.as_str())),
            )
            .map(offer)
            .collect()
    }

    /// Refuses to use a declaration of the site that would leave a secret unencrypted.
    fn check_kept(&self, content: &Content, names: &Names) -> Result<(), Error> {
        let secrets = content
            .declares
            .iter()
            .filter(|it| it.secure)
            .map(|it| &it.name);
        let mut kept = secrets.filter(|name| names.site_params.contains(*name));
        match kept.find(|name| {
            self.get(ObjectKind::Param, name)
                .is_none_or(|it| it["secure"] != true)
        }) {
            Some(name) => Err(Error::Conflict(format!(
                "param `{name}` contains a secret, but the site has not declared it as secure; run \
                 `echo '{{name: {name}, secure: true}}' | muster params apply -f -` first"
            ))),
            None => Ok(()),
        }
    }
}

/// The content with names that are free. On a terminal this asks whether to take the offered names. Elsewhere the
/// error has them, as flags for `command`.
pub async fn settle(
    context: &Context,
    wanted: &[&Content],
    mut names: Names,
    command: &str,
) -> Result<Vec<Content>, Error> {
    let taken = Taken::read(context).await?;
    wanted
        .iter()
        .try_for_each(|it| taken.check_kept(it, &names))?;
    let offers: Vec<_> = wanted
        .iter()
        .flat_map(|it| taken.offers(&names.applied_to(it)))
        .collect();
    if !offers.is_empty() {
        eprintln!(
            "muster: the site already uses names of this content pack; its own objects stay as they are"
        );
        let mut flags = String::new();
        for (old, new) in &offers {
            let keep = old
                .strip_prefix("param/")
                .map(|name| format!(" (or use yours: --keep-param {name})"));
            eprintln!(
                "  {old}: that of the content pack can be called `{new}`{}",
                keep.unwrap_or_default()
            );
            flags += &format!(" --rename {old}={new}");
        }
        if !confirm::can_ask() || !confirm::ask("Use these names?")? {
            return Err(Error::Conflict(format!(
                "nothing was done; to use these names, run `{command}{flags}`"
            )));
        }
        names.renamed.extend(offers);
    }
    Ok(wanted.iter().map(|it| names.applied_to(it)).collect())
}

/// A site may also use the name of a param without declaring it. The cluster notices that if the values do not fit.
pub fn with_offer(error: ClientError, command: &str) -> Error {
    let detail = error.to_string();
    let flags: Vec<_> = compat::unfit_params(&error)
        .iter()
        .map(|name| format!("--rename param/{name}=muster-{name}"))
        .collect();
    if flags.is_empty() {
        return error.into();
    }
    let flags = flags.join(" ");
    Error::Conflict(format!(
        "{detail}\nmuster: if your params mean something else, run `{command} {flags}`"
    ))
}
