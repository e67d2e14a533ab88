//! `muster content copy`: writes content as a folder that people can change.

use std::path::Path;
use std::{fs, io};

use muster_model::{Content, Object, ObjectKind};

use super::{CliError, Context, PackSource};
use crate::resource::{document, stored};
use muster_content::MANIFEST;

pub async fn run(context: &Context, name: &str, dir: &Path) -> Result<(), CliError> {
    let catalogs = super::catalogs(context, &PackSource::default()).await?;
    let all = catalogs.all();
    let original = all.get(name).ok_or_else(|| catalogs.unknown(name))?;
    stored::check_fully_known(context, ObjectKind::Content, name).await?;
    let new = dir.file_name().and_then(|it| it.to_str());
    let new = new.filter(|new| all.get(new).is_none()).ok_or_else(|| {
        CliError::Usage(format!("the copy gets the name of its folder, so choose one that no content pack has, such as my-{name}"))
    })?;
    let shown = dir.display();
    write(dir, muster_content::copy(original, new, &all))
        .map_err(|error| CliError::Failed(format!("cannot create {shown}: {error}")))?;
    context.printer.done(&format!(
        "{name} is copied; change it, and run `muster content install -f {shown}`"
    ))
}

fn write(dir: &Path, mut content: Content) -> io::Result<()> {
    fs::create_dir(dir)?;
    for template in content.templates.drain(..) {
        let parts = template
            .name
            .split('/')
            .skip(1)
            .filter(|part| *part != "..");
        let path = parts.fold(dir.join("templates"), |path, part| path.join(part));
        fs::create_dir_all(path.parent().unwrap_or(dir))?;
        fs::write(path, template.contents)?;
    }
    let bootenvs = content
        .bootenvs
        .drain(..)
        .map(|it| document(ObjectKind::Bootenv, &Object::Bootenv(it).fields()));
    fs::write(
        dir.join("bootenvs.yaml"),
        Vec::from_iter(bootenvs).join("---\n"),
    )?;
    let manifest = Object::Content(content.into()).fields();
    fs::write(dir.join(MANIFEST), document(ObjectKind::Content, &manifest))
}
