//! `muster content list` and `muster content show`.

use muster_model::Content;
use serde_json::json;

use super::{Catalogs, CliError, Context, PackSource};
use crate::output::{aligned, with_header};
use muster_content::PackNames;
use muster_content::age;

pub async fn list(context: &Context, source: &PackSource) -> Result<(), CliError> {
    let catalogs = super::catalogs(context, source).await?;
    let row = |Content {
                   name, description, ..
               }: &Content| {
        json!({
            "name": name,
            "installed": catalogs.installed.get(name).map(|it| &it.version),
            "offered": catalogs.offered(name).map(|it| &it.version),
            "status": status(&catalogs, name),
            "description": description,
        })
    };
    let rows = catalogs.all().iter().map(row).collect();
    context.printer.list(
        rows,
        &["name", "installed", "offered", "status", "description"],
    )
}

fn status(catalogs: &Catalogs, name: &str) -> &'static str {
    let differs = |old: &Content, new| *old != PackNames::of(&catalogs.installed).applied_to(new);
    match (catalogs.installed.get(name), catalogs.offered(name)) {
        (None, _) => "not installed",
        (Some(old), Some(new)) if age(new, old).is_ge() && differs(old, new) => "can be upgraded",
        (Some(_), _) => "installed",
    }
}

pub async fn one(context: &Context, name: &str, source: &PackSource) -> Result<(), CliError> {
    let catalogs = super::catalogs(context, source).await?;
    let all = catalogs.all();
    let content = all.get(name).ok_or_else(|| catalogs.unknown(name))?;
    if context.printer.for_programs() {
        return context.printer.object(&json!(content));
    }
    let mut parts = vec![format!(
        "{name} {} ({})",
        content.version,
        status(&catalogs, name)
    )];
    parts.extend(
        [&content.description, &content.readme]
            .into_iter()
            .flatten()
            .cloned(),
    );

    let required = content
        .requires
        .iter()
        .map(|name| ("requires", name.as_str()));
    let objects = content.names().map(|(kind, name)| (kind.singular(), name));
    let rows = required.chain(objects.filter(|(kind, _)| *kind != "param"));
    parts.push(aligned(
        rows.map(|(what, name)| vec![what.to_owned(), name.to_owned()])
            .collect(),
    ));

    let needed = catalogs.with_required(&[name.to_owned()])?.into_iter();
    let params = needed
        .filter_map(|it| all.get(&it.name))
        .flat_map(|it| &it.declares);
    let rows = params.map(|param| {
        let about = param.description.as_deref().unwrap_or_default().trim();
        let sentence = about
            .split(". ")
            .flat_map(str::lines)
            .next()
            .unwrap_or_default();
        vec![
            param.name.clone(),
            sentence.trim_end_matches('.').to_owned(),
        ]
    });
    let header = ["PARAM", "MEANING (more: muster params get PARAM)"];
    parts.push(with_header(&header, rows));
    let parts: Vec<_> = parts.iter().map(|part| part.trim_end()).collect();
    context.printer.text(&(parts.join("\n\n") + "\n"))
}
