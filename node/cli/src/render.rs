//! `muster render`: the text of a template for a machine, or how it differs from another text.

use std::path::PathBuf;

use muster_client::ApiCall;
use muster_types::machines::{DraftContents, RENDER_DRAFT, RENDER_TEMPLATE, RenderQuery};
use similar::{Algorithm, TextDiff};

use super::{CliError, Context, files};

/// A text for a machine.
pub struct Rendering {
    /// Name, UUID, MAC or IP address of the machine.
    pub machine: String,
    /// Name of the template.
    pub template: String,
    /// The bootenv as part of which it is rendered, if not that of the machine.
    pub bootenv: Option<String>,
    /// File with other contents for the template, instead of those in the cluster.
    pub file: Option<PathBuf>,
}

impl Rendering {
    /// Prints it.
    pub async fn print(&self, context: &Context) -> Result<(), CliError> {
        let draft = self.draft()?;
        let text = self.fetch(context, &self.machine, draft.as_deref()).await?;
        context.printer.file(&text)
    }

    /// Prints a unified diff to the text: from the text of another machine, or else from the text
    /// of the stored template for this machine.
    pub async fn print_changes(
        &self,
        context: &Context,
        from: Option<String>,
    ) -> Result<(), CliError> {
        let draft = self.draft()?;
        if draft.is_none() && from.is_none() {
            return Err(CliError::Usage(
                "--diff needs something to compare with: --file FILE or --from MACHINE".to_owned(),
            ));
        }
        let other = from.as_ref().unwrap_or(&self.machine);
        let old = self.fetch(context, other, None).await?;
        let new = self.fetch(context, &self.machine, draft.as_deref()).await?;
        let label = |machine: &str, file: Option<&PathBuf>| match file {
            Some(file) => format!("{machine} {} ({})", self.template, file.display()),
            None => format!("{machine} {}", self.template),
        };
        let (before, after) = (label(other, None), label(&self.machine, self.file.as_ref()));
        // The shortest difference, however long it takes.
        let mut diff = TextDiff::configure();
        let diff = diff.algorithm(Algorithm::RawMyers).diff_lines(&old, &new);
        let mut unified = diff.unified_diff();
        context
            .printer
            .file(&unified.header(&before, &after).to_string())
    }

    fn draft(&self) -> Result<Option<String>, CliError> {
        self.file.as_deref().map(files::text).transpose()
    }

    async fn fetch(
        &self,
        context: &Context,
        machine: &str,
        draft: Option<&str>,
    ) -> Result<String, CliError> {
        let call = match draft.map(str::to_owned) {
            None => ApiCall::to(&RENDER_TEMPLATE, &[machine]).cast(),
            Some(contents) => {
                ApiCall::to(&RENDER_DRAFT, &[machine]).body(&DraftContents { contents })
            }
        };
        let query = RenderQuery {
            template: self.template.clone(),
            bootenv: self.bootenv.clone(),
            hide_secrets: false,
        };
        let response = context.client.send(call.with(&query)).await?;
        let text = response.text().await;
        text.map_err(|error| CliError::Failed(error.to_string()))
    }
}
