//! The selectors of jobs from before schema 7. They have no ranges, and quotes do not protect a comma.
//!
//! Only the `groups` of its tasks are read after the order of a job. The switch to schema 10 rewrites them.

use std::sync::Arc;

use crate::expression::{FORMS, is_label_name};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::State;
use crate::{Feature, Job, LabelTest, LabelValue, Rejection, Selector, Term};

impl State {
    /// Reads a selector of a job's task, after its placeholders were filled in.
    pub fn selector_of_job(&self, job: &Job, text: &str) -> Result<Selector, String> {
        match job.schema.is_none() && !self.supports(Feature::CommonJobSelectors) {
            true => parse(text),
            false => Selector::of_workflow(text),
        }
    }

    /// Gives the open jobs selectors that choose the same machines in the common syntax. Refused if one has no such form.
    pub(super) fn rewrite_former_selectors(&mut self) -> Result<(), Rejection> {
        let jobs = self.all_jobs().map(|(job, _)| job);
        let former = jobs
            .filter(|job| job.schema.is_none() && self.runs(job.id).any(|run| run.phase.is_open()));
        for known in Vec::from_iter(former.map(|job| Job::clone(job))) {
            let mut job = known.clone();
            for (name, task) in &mut job.tasks {
                for selector in task.groups.values_mut() {
                    *selector = self.common_selector(&known, name, selector)?;
                }
            }
            if job.tasks != known.tasks {
                self.put(RowKey::Job(job.id), Some(StateRow::Job(Arc::new(job))));
            }
        }
        Ok(())
    }

    /// The selector as it is, or else with its values in quotes.
    fn common_selector(&self, job: &Job, task: &str, written: &str) -> Result<String, Rejection> {
        let with_quotes = parse(written).ok().map(|selector| quoted(&selector));
        let mut forms = [written.to_owned()].into_iter().chain(with_quotes);
        forms.find(|form| self.means_the_same(job, task, written, form)).ok_or_else(|| {
            Rejection::Conflict(format!(
                "job {0} would read the selector `{written}` of task `{task}` differently with schema 10; wait for its end, \
                 or run `muster jobs cancel {0}`",
                job.id
            ))
        })
    }

    /// Compares two selectors for each open machine of a task, because a placeholder can stand for any part of them.
    fn means_the_same(&self, job: &Job, task: &str, former: &str, common: &str) -> bool {
        let open = self.runs(job.id).filter(|run| run.phase.is_open());
        let mut machines = open.filter_map(|run| Some((run, self.machine_with_uuid(run.machine)?)));
        machines.all(|(run, machine)| {
            let steps = job.steps_of(run).map(|(step, _)| step);
            let mut of_task =
                steps.filter(|step| job.task(*step).is_some_and(|own| own.name == task));
            of_task.all(|step| {
                let fill_in = |text: &str| self.fill_in(text, job, step, machine);
                // A selector that cannot be read has no meaning to keep.
                let Ok(meant) = fill_in(former).and_then(|text| parse(&text)) else {
                    return true;
                };
                fill_in(common).and_then(|text| Selector::of_workflow(&text)) == Ok(meant)
            })
        })
    }
}

/// A selector in the common syntax, in which each value stands only for itself.
fn quoted(selector: &Selector) -> String {
    let in_quotes = |value: &LabelValue| {
        let quote = if value.text.contains('"') { '\'' } else { '"' };
        format!("{quote}{}{quote}", value.text)
    };
    let terms = selector.terms().iter().map(
        |Term {
             label,
             test,
             is_negated,
         }| {
            let LabelTest::OneOf(values) = test else {
                return format!("{}{label}", if *is_negated { "!" } else { "" });
            };
            let values = Vec::from_iter(values.iter().map(in_quotes)).join(", ");
            format!(
                "{label} {} ({values})",
                if *is_negated { "notin" } else { "in" }
            )
        },
    );
    Vec::from_iter(terms).join(",")
}

fn parse(text: &str) -> Result<Selector, String> {
    let mut is_in_list = false;
    let parts = text.split(|c| {
        is_in_list = c == '(' || is_in_list && c != ')';
        c == ',' && !is_in_list
    });
    let terms = parts
        .map(str::trim)
        .map(|part| term(part).ok_or_else(|| format!("`{part}` is not understood; {FORMS}")));
    Ok(Selector {
        terms: terms.collect::<Result<_, _>>()?,
    })
}

fn term(text: &str) -> Option<Term> {
    let (label, values, is_negated) = if let Some((label, value)) = text.split_once("!=") {
        (label, Some(vec![one_value(value)?]), true)
    } else if let Some((label, value)) = text.split_once("==").or(text.split_once('=')) {
        (label, Some(vec![one_value(value)?]), false)
    } else if let Some((head, list)) = text.split_once('(') {
        let values = list.strip_suffix(')')?.split(',').map(one_value);
        let (label, is_negated) = match Vec::from_iter(head.split_whitespace()).as_slice() {
            [label, "in"] => (*label, false),
            [label, "notin"] | [label, "not", "in"] => (*label, true),
            _ => return None,
        };
        (label, Some(values.collect::<Option<_>>()?), is_negated)
    } else if let Some(label) = text.strip_prefix('!').or(text.strip_prefix("not ")) {
        (label, None, true)
    } else {
        (text, None, false)
    };
    is_label_name(label.trim()).then(|| Term {
        label: label.trim().to_owned(),
        test: values.map_or(LabelTest::IsSet, LabelTest::OneOf),
        is_negated,
    })
}

/// A value without its quotes. None for one that seems to go on with another term, as in `a=1 and b=2`.
fn one_value(text: &str) -> Option<LabelValue> {
    let text = text.trim();
    let inside = |quote| text.strip_prefix(quote)?.strip_suffix(quote);
    let has_term = [" and ", " or ", "="]
        .iter()
        .any(|word| text.contains(word));
    let bare = (!has_term).then_some(text);
    inside('"')
        .or(inside('\''))
        .or(bare)
        .map(LabelValue::literal)
}
