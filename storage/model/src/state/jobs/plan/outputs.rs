//! Finds a misspelt output in a condition. It would be undefined, so the job would skip or run the wrong steps, and
//! succeed.

use std::collections::BTreeSet;

use crate::expression::{is_in_name, outputs_in};
use crate::state::State;
use crate::{Job, Task, Template};

impl State {
    /// Says so if a condition of a job asks for an output that nothing writes.
    pub fn why_output_is_unknown(&self, job: &Job) -> Option<String> {
        let mut unnamed = self.outputs_unnamed_in(job).into_iter();
        let name = unnamed.find(|name| !self.is_output_of_site(name))?;
        Some(format!(
            "a `when` asks for output `{name}`, which no script names; correct its spelling, or, if a script computes that \
             name, write it into a comment there"
        ))
    }

    /// The outputs that conditions ask for, and that neither the tasks of the job name nor the templates that they include.
    fn outputs_unnamed_in(&self, job: &Job) -> BTreeSet<String> {
        let of_blocks = job.blocks.iter().filter_map(|block| block.when.as_deref());
        let delegations = job.steps.iter().filter_map(|step| step.delegate.as_ref());
        let of_delegates = delegations.filter_map(|delegation| delegation.when.as_deref());
        let mut unnamed = BTreeSet::from_iter(of_blocks.chain(of_delegates).flat_map(outputs_in));
        for kept in job.tasks.values().flat_map(|task| task.kept()) {
            unnamed.remove(kept);
        }
        let mut texts = Vec::from_iter(job.tasks.values().map(|task| task.script.as_str()));
        let mut seen = BTreeSet::new();
        while !unnamed.is_empty()
            && let Some(text) = texts.pop()
        {
            unnamed.retain(|name| !has_word(text, name));
            let included = Template::quoted(text).filter_map(|name| self.get::<Template>(name));
            let new = included.filter(|template| seen.insert(template.name.clone()));
            texts.extend(new.map(|template| template.contents.as_str()));
        }
        unnamed
    }

    /// Whether any script writes an output. A workflow may ask for that of an optional step, or of a workflow around it.
    fn is_output_of_site(&self, name: &str) -> bool {
        let paths = [format!("outputs/{name}"), format!("secrets/{name}")];
        let scripts = self.all::<Task>().map(|task| &task.script);
        let mut texts = scripts.chain(self.all::<Template>().map(|template| &template.contents));
        texts.any(|text| paths.iter().any(|path| has_word(text, path)))
    }
}

fn has_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(start, _)| {
        !text[..start].ends_with(is_in_name) && !text[start + word.len()..].starts_with(is_in_name)
    })
}
