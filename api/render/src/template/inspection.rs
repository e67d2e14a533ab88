//! Parses an answer file and its hooks while they are rendered, and says which param has caused each fault.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::answers::{AnswerFault, looks_like_kickstart};
use crate::machine_token;

/// How many faults of one text are named.
const FAULTS_MAX: usize = 5;

/// What was found in one file of a bootenv.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Inspection {
    /// As the checks of a bootenv print them.
    pub lines: Vec<String>,
    pub is_kickstart: bool,
    /// Whether the file has something with which an installer could report.
    pub may_report: bool,
}

pub(super) const NEVER_REPORTS: &str = "warning: the kickstart never reports that the install is done, so a machine that boots from the \
    network first is installed again and ends as failed; in `%post`, send a POST with the machine's token to \
    `{{ machine.url }}/report?status=done`";

/// A template that a param names.
struct Hook {
    param: String,
    template: String,
    text: String,
}

/// Follows one rendering.
pub(super) struct Inspector {
    params: Value,
    machine: String,
    hooks: Vec<Hook>,
    lines: Vec<String>,
}

impl Inspector {
    pub fn new(context: &tera::Context) -> Self {
        let variable = |name| serde_json::to_value(context.get(name)).unwrap_or_default();
        let machine = variable("machine")["name"]
            .as_str()
            .unwrap_or("MACHINE")
            .to_owned();
        Self {
            params: variable(super::context::PARAMS),
            machine,
            hooks: Vec::new(),
            lines: Vec::new(),
        }
    }

    /// Takes a template that has just been rendered, and the faults in its text.
    pub fn note(&mut self, template: &str, text: &str, mut faults: Vec<AnswerFault>) {
        let param = self
            .params
            .as_object()
            .into_iter()
            .flatten()
            .find(|(_, value)| *value == template);
        if let Some((param, _)) =
            param.filter(|_| self.hooks.iter().all(|hook| hook.template != template))
        {
            self.hooks.push(Hook {
                param: param.clone(),
                template: template.to_owned(),
                text: text.to_owned(),
            });
        }
        faults.sort_by_key(|fault| !fault.is_fatal);
        for fault in faults.iter().take(FAULTS_MAX) {
            let severity = if fault.is_fatal { "error" } else { "warning" };
            let (place, template) = self.place(template, text, fault.line);
            self.lines.push(format!(
                "{severity}: {place}: {}; see `muster render {} {template}`",
                fault.problem, self.machine
            ));
        }
    }

    /// Where a line of a text comes from, and the template in whose rendering people can look at it.
    fn place<'a>(&'a self, template: &'a str, text: &str, line: usize) -> (String, &'a str) {
        let lines = filled_lines(text);
        if let Some((hook, own_line)) = self
            .hooks
            .iter()
            .find_map(|hook| Some((hook, hook.own_line(&lines, line)?)))
        {
            return (
                format!(
                    "param `{}`, line {own_line} of template `{}`",
                    hook.param, hook.template
                ),
                &hook.template,
            );
        }
        // An open quote in a hook is noticed only after it.
        let before = self.hooks.iter().rfind(|hook| {
            hook.copies_in(&lines)
                .any(|copy| copy.iter().all(|(number, _)| *number < line))
        });
        let after = before.map(|hook| format!(", after the text of param `{}`", hook.param));
        (
            format!(
                "line {line} of the rendered `{template}`{}",
                after.unwrap_or_default()
            ),
            template,
        )
    }

    pub fn conclude(self, file: &str) -> Inspection {
        Inspection {
            lines: self.lines,
            is_kickstart: looks_like_kickstart(file),
            may_report: file.contains("/report") || file.contains(machine_token::HIDDEN),
        }
    }
}

/// The number of a line, and its text without indentation.
type TemplateLine<'a> = (usize, &'a str);

fn filled_lines(text: &str) -> Vec<TemplateLine<'_>> {
    (1..)
        .zip(text.lines().map(str::trim))
        .filter(|(_, line)| !line.is_empty())
        .collect()
}

impl Hook {
    /// The places of its text among these lines.
    fn copies_in<'a>(
        &'a self,
        lines: &'a [TemplateLine<'a>],
    ) -> impl Iterator<Item = &'a [TemplateLine<'a>]> {
        let own: Vec<&str> = filled_lines(&self.text)
            .into_iter()
            .map(|(_, line)| line)
            .collect();
        lines
            .windows(own.len().max(1))
            .filter(move |window| window.iter().map(|(_, line)| line).eq(&own))
    }

    /// The number that the line with this number has in the hook.
    fn own_line(&self, lines: &[TemplateLine<'_>], number: usize) -> Option<usize> {
        let index = self
            .copies_in(lines)
            .find_map(|copy| copy.iter().position(|(other, _)| *other == number))?;
        filled_lines(&self.text).get(index).map(|(own, _)| *own)
    }
}
