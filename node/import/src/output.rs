//! Writes the site files, the report and the secrets.

mod directory;
pub mod documents;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use muster_input::yaml::{document, yaml};
use muster_model::{Listed as _, ObjectKind, Subnet, SubnetMode};
use serde_json::{Value, json};

use crate::{FindingKind, ImportError, ImportSource, Imported};
pub use directory::file_of;
use directory::{Directory, File};
use documents::{Document, Documents};

/// How a subnet says that it has no boot file.
const NO_FILE: &str = "bootfile-name: \"\"";

/// How many findings the refusal of an empty import shows.
const SHOWN_MAX: usize = 10;

/// Of more files than this, the report has only the number.
const NAMED_FILES_MAX: usize = 20;

/// What an import has written.
#[derive(Debug)]
pub struct ImportOutput {
    /// How many objects there are of each kind.
    pub counts: BTreeMap<&'static str, usize>,
    /// The same in words.
    pub summary: String,
    /// The path of the report.
    pub report: PathBuf,
    /// The path of the secrets, if there are any.
    pub secrets: Option<PathBuf>,
    /// What people do next, with the commands.
    pub next_steps: String,
}

impl Imported {
    /// Writes a file for each kind and the report into `dir`. Secrets go to `secrets`, or else beside the directory.
    pub fn write(&self, dir: &Path, secrets: Option<&Path>) -> Result<ImportOutput, ImportError> {
        if self.objects.is_empty() {
            return Err(self.nothing_to_import());
        }
        let directory = Directory::new(dir, secrets, self.source.name())?;
        let documents = Documents::of(&self.objects, &self.secure);
        let written = self.written(&directory, &documents);

        let mut texts = BTreeMap::<ObjectKind, String>::new();
        if let Some(mark) = crate::netbox::mark_of(self) {
            texts.insert(ObjectKind::Subnet, mark.to_owned());
        }
        for object in documents.objects {
            let text = texts.entry(object.kind).or_default();
            text.push_str("---\n");
            text.push_str(&self.yaml_of(object));
        }
        let mut files = Vec::new();
        for (kind, text) in texts {
            let path = file_of(dir, kind);
            files.push(File { path, text });
        }
        if let Some(path) = written.secrets.clone() {
            let text = yaml(&Value::Array(documents.secrets));
            files.push(File { path, text });
        }
        files.push(File {
            path: written.report.clone(),
            text: self.head_of_report(&written) + &self.report(),
        });
        directory.replace(&files).map_err(|error| {
            ImportError::Failed(format!("cannot write to {}: {error}", dir.display()))
        })?;
        Ok(written)
    }

    fn nothing_to_import(&self) -> ImportError {
        // All other findings follow from this one.
        let mut all = self.findings.iter();
        if let Some(cause) = all.find(|it| it.text == crate::dnsmasq::OUTSIDE_SERVERS) {
            return ImportError::Usage(cause.to_string());
        }
        let mut problem = if self.source == ImportSource::Netbox {
            "there is nothing to import; give the interfaces of the devices their MACs in NetBox"
                .to_owned()
        } else {
            format!(
                "there is nothing to import; check that these are the files of {}, and all of them",
                self.source.name()
            )
        };
        let findings = self
            .findings
            .iter()
            .filter(|it| it.kind != FindingKind::NoEffect);
        for finding in findings.take(SHOWN_MAX) {
            let _ = write!(problem, "\n  {finding}");
        }
        ImportError::Usage(problem)
    }

    fn written(&self, directory: &Directory, documents: &Documents) -> ImportOutput {
        let mut counts = BTreeMap::<&'static str, usize>::new();
        for object in &documents.objects {
            *counts.entry(object.kind.plural()).or_default() += 1;
        }
        let words = Vec::from_iter(
            counts
                .iter()
                .map(|(kind, count)| format!("{kind}: {count}")),
        );
        let secrets = (!documents.secrets.is_empty()).then(|| directory.secrets.clone());
        ImportOutput {
            summary: words.join(", "),
            report: directory.report(),
            next_steps: self.next_steps(&directory.path, secrets.as_deref()),
            counts,
            secrets,
        }
    }

    /// An object as YAML. A subnet has the mode of the switch in a comment, from where one `sed` takes it.
    fn yaml_of(&self, Document { kind, mut fields }: Document) -> String {
        if kind != ObjectKind::Subnet {
            return document(kind, &fields);
        }
        let name = fields.get("name").and_then(Value::as_str);
        let mode: Option<SubnetMode> = name.and_then(|name| self.modes.get(name)).copied();
        if mode.is_some() {
            fields.remove("mode");
        }
        let explained = format!("{NO_FILE} # firmware gets no loader of Muster");
        let mut text = document(kind, &fields).replace(NO_FILE, &explained);
        if let Value::String(mode) = json!(mode) {
            let _ = writeln!(text, "mode: \"off\" # {mode}");
        }
        text
    }

    fn next_steps(&self, dir: &Path, secrets: Option<&Path>) -> String {
        let dir = for_shell(dir);
        if self.source == ImportSource::Netbox {
            return self.next_steps_for_netbox(&dir);
        }
        let mut steps =
            format!("Apply the files. They turn no subnet on:\n\n    muster apply -f {dir}");
        if let Some(secrets) = secrets {
            let _ = write!(steps, " --secrets {}", for_shell(secrets));
        }
        steps.push('\n');
        if self
            .objects
            .iter()
            .any(|it| it.kind() == ObjectKind::Settings)
        {
            steps.push_str(
                "\nsettings.yaml counts for the whole cluster. If that has subnets already, import with --per-subnet. If it has a \
                 file with settings, merge the two.\n",
            );
        }
        if !self.modes.is_empty() {
            let _ = write!(
                steps,
                "\nCheck them with `muster dhcp compare`, stop the old server, and run `muster leases import`. Then turn the subnets on:\n\n    \
                 sed -i 's/\"off\" # //' {dir}/subnets.yaml && muster apply -f {dir}\n"
            );
        }
        steps
    }

    fn next_steps_for_netbox(&self, dir: &str) -> String {
        let mut steps = format!(
            "Apply the files. Repeat both commands to follow NetBox:\n\n    muster apply -f {dir} --set netbox --prune\n"
        );
        let mut subnets = self.objects.iter().filter_map(Subnet::of);
        if subnets.any(|subnet| subnet.mode == SubnetMode::Off) {
            steps.push_str(
                "\nThe subnets are off. When their pools are right, import with `--mode full` to turn them on.\n",
            );
        }
        steps
    }

    fn head_of_report(&self, written: &ImportOutput) -> String {
        let read = match self.read.len() {
            ..=NAMED_FILES_MAX => self.read.join(", "),
            count => format!("{count} files"),
        };
        format!(
            "# Import from {}\n\nRead: {read}.\n\nWritten: {}.\n\n{}\nAll that is not named below is carried over.\n",
            self.source.name(),
            written.summary,
            written.next_steps
        )
    }
}

fn for_shell(path: &Path) -> String {
    let text = path.display().to_string();
    // Only a 0 byte cannot be quoted, and no path has one.
    shlex::try_quote(&text).unwrap_or_default().into_owned()
}
