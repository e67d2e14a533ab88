//! How `muster machines install --wait` ends: what has become of each machine, and how to log in.

use muster_client::ApiCall;
use muster_types::machines::{GET_MACHINE_PARAMS, Install, Phase};

use super::follow::{FollowedInstall, counts};
use crate::output::grouped;
use crate::overview::Overview;
use crate::resource::stored;
use crate::{CliError, Context, progress, terminal};

/// The OSes whose keys do not go to root if the param `admin-user` is not set. Talos has no SSH server.
const OTHER_LOGINS: [(&str, Option<&str>); 3] = [
    ("flatcar", Some("core")),
    ("fedora-coreos", Some("core")),
    ("talos", None),
];

/// With more machines than this, no `ssh` commands are printed.
const LOGINS_MAX: usize = 200;

/// The same on a terminal, where they would push the failures off the screen.
const BRIEF_LOGINS_MAX: usize = 5;

/// Prints the summary, however the wait has `ended`. It is an error unless all machines are installed.
pub async fn conclude(
    context: &Context,
    all: &[FollowedInstall],
    ended: Result<(), CliError>,
) -> Result<(), CliError> {
    if all.len() > 1 || ended.is_err() {
        super::follow::say(context, &summary(all))?;
    }
    ended?;
    print_logins(context, all).await?;
    let mut failures = grouped::lines(failures(all));
    let failed = all
        .iter()
        .filter(|followed| followed.failure().is_some())
        .count();
    if all.len() > 1 && context.printer.is_brief() {
        failures = vec![format!(
            "{failed} of {} installs have not succeeded",
            all.len()
        )];
    } else if let Some(first) = all
        .iter()
        .find(|followed| followed.install.phase == Phase::Failed)
    {
        failures.push(format!(
            "for more, run `muster machines report {}`",
            first.install.machine
        ));
    }
    CliError::unless_all_done(all.len() - failed, failed, failures.join("\nmuster: "))
}

fn failures(all: &[FollowedInstall]) -> impl Iterator<Item = (String, String)> {
    all.iter().filter_map(|followed| {
        Some((
            followed.install.machine.clone(),
            followed.failure()?.to_string(),
        ))
    })
}

fn summary(all: &[FollowedInstall]) -> String {
    let mut lines = vec![format!(
        "{}  {}",
        progress::clock(progress::elapsed()),
        counts(all)
    )];
    let mut add = |title: &str, texts: Vec<String>| {
        lines.extend(texts.iter().map(|text| format!("  {title:12} {text}")))
    };
    let installed = all
        .iter()
        .filter(|followed| followed.result == Some(Ok(())));
    let installed = Vec::from_iter(installed.map(|followed| followed.install.machine.clone()));
    if !installed.is_empty() {
        add(
            "installed:",
            vec![format!(
                "{}; `muster machines list` has the addresses",
                grouped::names(&installed)
            )],
        );
    }
    let failed = all.iter().filter_map(|followed| {
        let (name, failure) = (&followed.install.machine, followed.failure()?);
        let text = match failure.phase {
            Some(Phase::Failed) => format!(
                "{}; see `muster machines report {name}`",
                terminal::one_line(&failure.why)
            ),
            _ => failure.to_string(),
        };
        Some((name.clone(), text))
    });
    add("failed:", grouped::lines(failed));
    let open = all.iter().filter(|followed| followed.result.is_none());
    add(
        "unfinished:",
        grouped::lines(open.map(|followed| {
            (
                followed.install.machine.clone(),
                followed.stage().to_owned(),
            )
        })),
    );
    lines.join("\n")
}

async fn print_logins(context: &Context, all: &[FollowedInstall]) -> Result<(), CliError> {
    let most = if context.printer.is_brief() {
        BRIEF_LOGINS_MAX
    } else {
        LOGINS_MAX
    };
    if context.printer.for_programs() || all.len() > most {
        return Ok(());
    }
    let mut logins = Vec::new();
    for FollowedInstall {
        install, machine, ..
    } in all.iter().filter(|followed| followed.failure().is_none())
    {
        let comment = if all.len() > 1 {
            format!("  # {}", machine.name)
        } else {
            String::new()
        };
        logins.extend(
            ssh_command(context, machine, install)
                .await
                .map(|command| command + &comment),
        );
    }
    if logins.is_empty() {
        return Ok(());
    }
    context.printer.done(&format!(
        "The first boot can take a few minutes. Then log in with:\n  {}",
        logins.join("\n  ")
    ))
}

/// The install has succeeded, so what cannot be read here is no error.
async fn ssh_command(context: &Context, machine: &Overview, install: &Install) -> Option<String> {
    let bootenv = stored::find(context, &["bootenvs", &install.bootenv])
        .await
        .ok()
        .flatten()
        .unwrap_or_default();
    let os = bootenv["system"].as_str().unwrap_or(&install.bootenv);
    let default_user = OTHER_LOGINS
        .iter()
        .find(|(name, _)| *name == os)
        .map_or(Some("root"), |(_, user)| *user)?;
    let params = context
        .client
        .ask(ApiCall::to(&GET_MACHINE_PARAMS, &[&machine.uuid]))
        .await
        .map(|page| page.items)
        .unwrap_or_default();
    let admin = params
        .iter()
        .find(|param| param.name == "admin-user")
        .and_then(|param| param.value.as_str());
    // People paste the command into a shell.
    let is_user_name = |name: &&str| {
        name.starts_with(char::is_alphabetic)
            && name
                .chars()
                .all(|sign| sign.is_ascii_alphanumeric() || "_-".contains(sign))
    };
    let user = admin.filter(is_user_name).unwrap_or(default_user);
    Some(format!(
        "ssh {user}@{}",
        machine.addresses().next().unwrap_or(&machine.name)
    ))
}
