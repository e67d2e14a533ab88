//! Finds the names of content that the site has taken, and offers others.

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;
use muster_client::ClientError;
use muster_model::{Content, ObjectKind, Param};
use muster_types::selector::quoted;
use serde_json::Value;

use crate::requests::pages;
use crate::resource::search;
use crate::{CliError, Context, confirm};
use muster_content::{Catalog, Catalogs, PackNames};

/// Nodes find these params only under their own names.
const READ_BY_MUSTER: [&str; 9] = [
    "architecture",
    "erase-disks",
    "http-proxy",
    "install-agent",
    "install-disk",
    "install-medium",
    "no-proxy",
    "secure-boot",
    "ssh_authorized_keys",
];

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
    pub fn names(&self, installed: &Catalog) -> PackNames {
        let mut names = PackNames::of(installed);
        names.renamed.extend(self.rename.clone());
        names.site_params.extend(self.keep_param.clone());
        names
    }
}

/// The objects of the cluster that are of kinds that content has.
struct Taken(BTreeMap<(ObjectKind, String), Value>);

impl Taken {
    async fn read(context: &Context, installed: &Catalog) -> Result<Self, CliError> {
        let mut taken = BTreeMap::new();
        for (kind, fields) in [
            (ObjectKind::Param, "name,secure,schema"),
            (ObjectKind::Template, "name,contents"),
            (ObjectKind::Bootenv, "name"),
            (ObjectKind::Task, "name,script"),
            (ObjectKind::Workflow, "name,steps"),
        ] {
            let call = search(kind.plural(), None).query("fields", fields);
            let items = match pages(context, call, None).await {
                // Not everybody may read these. A clash is refused all the same.
                Err(_) if matches!(kind, ObjectKind::Task | ObjectKind::Workflow) => Vec::new(),
                items => items?,
            };
            for mut item in items {
                let name = item["name"].as_str().unwrap_or_default().to_owned();
                // Nodes do not say this of tasks and workflows.
                let owner = installed.iter().find(|pack| pack.has(kind, &name));
                if let Some((fields, owner)) = item.as_object_mut().zip(owner) {
                    fields.insert("owned_by".to_owned(), owner.name.as_str().into());
                }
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

    /// For each name of the content that is taken: `KIND/NAME`, and a name that is free. The site uses the `undeclared` params too.
    fn offers(&self, content: &Content, undeclared: &BTreeSet<String>) -> Vec<(String, String)> {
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
                    .filter(|it| self.would_hide(it) || undeclared.contains(&it.name))
                    .map(|it| (ObjectKind::Param, it.name.as_str())),
            )
            .map(offer)
            .collect()
    }

    /// Refuses to use a declaration of the site that would leave a secret unencrypted.
    fn check_kept(&self, content: &Content, names: &PackNames) -> Result<(), CliError> {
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
            Some(name) => Err(CliError::Conflict(format!(
                "param `{name}` contains a secret, but the site has not declared it as secure; run \
                 `echo '{{name: {name}, secure: true}}' | muster params apply -f -` first"
            ))),
            None => Ok(()),
        }
    }

    /// Refuses to use a declaration of the site that takes other types than the pack's, whose templates would print
    /// such values. A choice that was made for an installed pack stands.
    fn check_kept_types(
        &self,
        content: &Content,
        names: &PackNames,
        earlier: &PackNames,
    ) -> Result<(), CliError> {
        let newly_kept = content.declares.iter().filter(|it| {
            names.site_params.contains(&it.name) && !earlier.site_params.contains(&it.name)
        });
        for Param { name, schema, .. } in newly_kept {
            let wanted = schema.as_ref().map(types_of).unwrap_or_default();
            let own = self.get(ObjectKind::Param, name);
            let taken = own.map(|it| types_of(&it["schema"])).unwrap_or_default();
            if !wanted.is_empty() && (taken.is_empty() || !taken.is_subset(&wanted)) {
                return Err(CliError::Conflict(format!(
                    "the content pack needs param `{name}` to have the type {}, but the site's declaration takes other values \
                     too; give its schema that `type` with `muster params edit {name}`, or leave out --keep-param {name}",
                    Vec::from_iter(wanted).join(" or ")
                )));
            }
        }
        Ok(())
    }
}

/// The types that a JSON Schema names.
fn types_of(schema: &Value) -> BTreeSet<&str> {
    match &schema["type"] {
        Value::Array(names) => names.iter().filter_map(Value::as_str).collect(),
        name => name.as_str().into_iter().collect(),
    }
}

/// Renames what a new version of built-in content adds, where the site already uses the name. So all that the site has
/// keeps its meaning.
pub async fn avoid_site_names(
    context: &Context,
    catalogs: &Catalogs,
    wanted: &[&Content],
    names: &mut PackNames,
) -> Result<(), CliError> {
    let taken = Taken::read(context, &catalogs.installed).await?;
    // Built-in content may have used a param before it declared it.
    let is_replaced = |pack: &&Content| {
        catalogs
            .built_in
            .get(&pack.name)
            .is_some_and(|new| new.version != pack.version)
    };
    let known = params_read_by(catalogs.installed.iter().filter(is_replaced));
    let of_site = words_in(
        taken
            .0
            .values()
            .filter(|object| object["owned_by"].is_null()),
    );
    for content in wanted {
        let (content, mut undeclared) = (names.applied_to(content), BTreeSet::new());
        for Param { name, .. } in &content.declares {
            if !known.contains(name.as_str())
                && taken.get(ObjectKind::Param, name).is_none()
                && (of_site.contains(name) || has_values(context, name).await?)
            {
                undeclared.insert(name.clone());
            }
        }
        for (old, new) in taken.offers(&content, &undeclared) {
            let is_fixed = old
                .strip_prefix("param/")
                .is_some_and(|name| READ_BY_MUSTER.contains(&name));
            if is_fixed || names.renamed.contains_key(&old) {
                continue;
            }
            let adopt = old
                .strip_prefix("param/")
                .filter(|name| undeclared.contains(*name));
            let adopt = adopt.map(|name| {
                format!("; if your values are meant for it, add --rename {old}={name}")
            });
            eprintln!(
                "muster: the site already uses {old}, so that of the content pack is called `{new}`{}",
                adopt.unwrap_or_default()
            );
            names.renamed.insert(old, new);
        }
    }
    Ok(())
}

/// All that may be the name of a param in these objects.
fn words_in(objects: impl Iterator<Item = impl serde::Serialize>) -> BTreeSet<String> {
    let text = serde_json::json!(objects.collect::<Vec<_>>()).to_string();
    let words = text.split(ends_name);
    words.map(str::to_owned).collect()
}

/// The names that these packs read as `params.NAME` or `params["NAME"]`.
fn params_read_by<'a>(packs: impl Iterator<Item = &'a Content>) -> BTreeSet<String> {
    let text = serde_json::json!(packs.collect::<Vec<_>>()).to_string();
    let uses = ["params.", r#"params[\""#]
        .into_iter()
        .flat_map(|start| text.split(start).skip(1));
    uses.filter_map(|rest| rest.split(ends_name).next())
        .map(str::to_owned)
        .collect()
}

fn ends_name(sign: char) -> bool {
    !sign.is_alphanumeric() && !"_-".contains(sign)
}

/// Whether a machine or a profile that the user may read has this param.
async fn has_values(context: &Context, param: &str) -> Result<bool, CliError> {
    let condition = format!("{}!=null", quoted(&format!("params.{param}")));
    for resource in ["profiles", "machines"] {
        let call = search(resource, Some(&condition))
            .query("fields", "name")
            .query("limit", "1");
        match context.client.ask(call).await {
            Ok(found) if !found.page.items.is_empty() => return Ok(true),
            Ok(_) | Err(ClientError::Problem { status: 403, .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(false)
}

/// The content with names that are free. On a terminal this asks whether to take the offered names. Elsewhere the
/// error has them, as flags for `command`.
pub async fn settle(
    context: &Context,
    installed: &Catalog,
    wanted: &[&Content],
    mut names: PackNames,
    command: &str,
) -> Result<Vec<Content>, CliError> {
    let taken = Taken::read(context, installed).await?;
    let earlier = PackNames::of(installed);
    for content in wanted {
        taken.check_kept(content, &names)?;
        taken.check_kept_types(content, &names, &earlier)?;
    }
    let offers: Vec<_> = wanted
        .iter()
        .flat_map(|it| taken.offers(&names.applied_to(it), &BTreeSet::new()))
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
            return Err(CliError::Conflict(format!(
                "nothing was done; to use these names, run `{command}{flags}`"
            )));
        }
        names.renamed.extend(offers);
    }
    Ok(wanted.iter().map(|it| names.applied_to(it)).collect())
}

/// A site may also use the name of a param without declaring it. The cluster notices that if the values do not fit.
pub fn with_offer(error: ClientError, command: &str) -> CliError {
    let detail = error.to_string();
    let unfit = error.problem().unwrap_or_default().params;
    let flags: Vec<_> = unfit
        .iter()
        .map(|name| format!("--rename param/{name}=muster-{name}"))
        .collect();
    if flags.is_empty() {
        return error.into();
    }
    let flags = flags.join(" ");
    CliError::Conflict(format!(
        "{detail}\nmuster: if your params mean something else, run `{command} {flags}`"
    ))
}
