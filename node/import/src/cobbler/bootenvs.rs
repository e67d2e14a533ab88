//! The bootenv that installs a profile.

use std::path::Path;

use muster_model::{Bootenv, Object, ObjectKind, RenderedFile};

use super::blend::{Blend, KERNEL_ARGS};
use super::own::Format;
use super::source::last_part;
use super::{CobblerReader, Install, Installer, Level};
use crate::Import;
use crate::report::{MigrationReport, SourcePlace};
use crate::site::plain_name;

impl CobblerReader<'_, '_> {
    pub(super) fn write_bootenv(
        &mut self,
        install: &Install,
        place: &SourcePlace,
    ) -> Option<Installer> {
        let Level { name, blend, .. } = self.levels.get(install.level)?;
        let report = &mut self.texts.import.report;
        let Some((template_name, template)) = self.source.template(&install.template) else {
            let text = "It has no bootenv, because it names no template that is among the files. Copy it, and give --root.";
            report.left_out(place, name, text);
            return None;
        };
        let Some(format) = format_of(blend, &template.text) else {
            let text =
                "It has no bootenv: only installs by kickstart, preseed and AutoYaST are imported.";
            report.left_out(place, name, text);
            return None;
        };
        let answers = self.texts.answers(template_name, template, format)?;
        let Import { site, report, .. } = &mut *self.texts.import;
        let distro = self.source.distros.get(&blend.text("distro_name"));
        let of_distro = distro.map_or(place, |it| &it.place);
        // A system can name another template than its profile.
        let wanted = if blend.text("autoinstall") == install.template {
            format!("cobbler-{name}")
        } else {
            format!("cobbler-{name}-{template_name}")
        };
        let name = site.free_name(ObjectKind::Bootenv, &wanted);
        let bootenv = Bootenv {
            name: name.clone(),
            kernel: Some(artifact(blend, "kernel", of_distro, report)),
            initrds: vec![artifact(blend, "initrd", of_distro, report)],
            kernel_args: format!(
                "{} {{{{ params.{KERNEL_ARGS} }}}}",
                arguments(blend, format)
            ),
            files: vec![RenderedFile {
                path: format.file().to_owned(),
                template: answers.clone(),
                https_only: false,
            }],
            installs: true,
            ..Bootenv::default()
        };
        let is_added = site.add(Object::Bootenv(bootenv), place, report);
        is_added.then_some(Installer {
            bootenv: name,
            answers,
        })
    }
}

fn format_of(blend: &Blend, template: &str) -> Option<Format> {
    match blend.text("breed").as_str() {
        "redhat" | "" => Some(Format::Kickstart),
        "suse" if template.contains("<profile") => Some(Format::Autoyast),
        _ if blend.is_debian() && !template.contains("#cloud-config") => Some(Format::Preseed),
        _ => None,
    }
}

/// The kernel arguments by which an installer finds its answer file.
fn arguments(blend: &Blend, format: Format) -> String {
    let url = format!(
        "{{{{ machine.url }}}}/t/{{{{ machine.token }}}}/{}",
        format.file()
    );
    match format {
        Format::Kickstart => {
            let nic = "BOOTIF=01-{{ machine.mac | replace(from=\":\", to=\"-\") }}";
            format!("{}ks={url} {nic}", blend.anaconda())
        }
        Format::Preseed => {
            format!(
                "auto-install/enable=true priority=critical netcfg/choose_interface=auto url={url}"
            )
        }
        Format::Autoyast => format!("autoyast={url}"),
    }
}

/// The path in Muster for the file in a field of the distro. The report has the command that uploads it.
fn artifact(
    blend: &Blend,
    field: &str,
    place: &SourcePlace,
    report: &mut MigrationReport,
) -> String {
    let file = blend.text(field);
    let distro = plain_name(&blend.text("distro_name"));
    let path = format!(
        "cobbler/{distro}/{}",
        plain_name(&last_part(Path::new(&file)))
    );
    let command = format!("muster artifacts upload {file} --path {path}");
    report.check(place, &command, "Upload the kernels and initrds.");
    path
}
