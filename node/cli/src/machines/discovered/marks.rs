//! `muster machines marks` and `forget-marks`.

use clap::Args;
use muster_client::ApiCall;
use muster_types::discovery::{
    COUNT_MARKS, FORGET_MARKS, ForgottenMarks, MarkCount, MarkCounts, MarksToForget,
};
use muster_types::values::to_json;

use crate::output::with_header;
use crate::requests::read;
use crate::resource::Mode;
use crate::resource::consent::{Consent, Review};
use crate::{CliError, Context, confirm};

/// `muster machines forget-marks`.
#[derive(Debug, Args)]
pub struct ForgetOptions {
    /// The name that their machine had. A `*` at the end stands for any text.
    name: String,
    /// Only those that this user has removed.
    #[arg(long, value_name = "USER")]
    removed_by: Option<String>,
    /// Needed if the budget is full: accept that rules may install machines that were deleted while it was.
    #[arg(long)]
    resume_rules: bool,
    /// Do not ask.
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    mode: Mode,
}

pub async fn count(context: &Context) -> Result<(), CliError> {
    let answer = context.client.json(ApiCall::to(&COUNT_MARKS, &[])).await?;
    if context.printer.for_programs() {
        return context.printer.object(&answer);
    }
    let counts: MarkCounts = read(&answer)?;
    if counts.total == 0 {
        return context.printer.done("former MACs and serials: 0");
    }
    let table = |title, counts: &[MarkCount]| {
        let rows = counts
            .iter()
            .map(|count| vec![count.name.clone(), count.marks.to_string()]);
        with_header(&[title, "MARKS"], rows)
    };
    context.printer.text(&format!(
        "former MACs and serials: {}\n\n{}\n{}",
        counts.total,
        table("MACHINE", &counts.machines),
        table("REMOVED BY", &counts.users)
    ))
}

pub async fn forget(context: &Context, options: ForgetOptions) -> Result<(), CliError> {
    let request = MarksToForget {
        machine: options.name,
        removed_by: options.removed_by,
        resume_rules: options.resume_rules,
    };
    let call = || ApiCall::to(&FORGET_MARKS, &[]).body(&request);
    let planned = context.client.ask(call().dry_run()).await?;
    let selected = planned.forgotten.saturating_add(planned.remaining);
    if selected == 0 {
        return Err(CliError::NotFound(format!(
            "no former MAC or serial matches `{}`; see `muster machines marks`",
            request.machine
        )));
    }
    if !planned.discovered.is_empty() {
        let macs = confirm::some_of(&planned.discovered);
        eprintln!("muster: a rule may then install these discovered machines: {macs}");
    }
    if options.mode.dry_run {
        options.mode.remind();
    } else {
        let effect = format!(
            "this forgets {selected} MACs and serials; rules may then install a machine that has one of them"
        );
        Consent {
            yes: options.yes,
            mode: options.mode,
        }
        .ask(&Review {
            needs_yes: true,
            ..Review::of(effect)
        })?;
        while context.client.ask(call()).await?.remaining > 0 {}
    }
    if context.printer.for_programs() {
        let all = ForgottenMarks {
            forgotten: selected,
            remaining: 0,
            ..planned
        };
        return context.printer.object(&to_json(&all));
    }
    let verb = if options.mode.dry_run {
        "to forget"
    } else {
        "forgotten"
    };
    context
        .printer
        .done(&format!("MACs and serials {verb}: {selected}"))
}
