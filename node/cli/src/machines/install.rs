//! `muster machines install`.

mod follow;
mod summary;

use std::collections::BTreeMap;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_model::{Bootenv, Mac, NameOrder};
use muster_types::bulk::{BULK_INSTALL_MACHINES, InstallAll, Outcome};
use muster_types::machines::{INSTALL_MACHINE, Install, InstallOrder, Phase};
use muster_types::values::to_json;

use super::boot::{Foreseen, provide};
use super::os_inputs::{OsInputFiles, OsInputs};
use super::power::{self, Pace};
use crate::duration::Timeout;
use crate::output::{ago, grouped};
use crate::overview::{self, Overview};
use crate::requests::{forced, if_allowed, warn};
use crate::resource::Machines;
use crate::resource::bulk::Many;
use crate::resource::consent::{Consent, Review};
use crate::resource::disk_flags::DiskFlags;
use crate::resource::outcomes::Outcomes;
use crate::{CliError, Context, media, progress};
use follow::FollowedInstall;

/// What `install` takes.
#[derive(Debug, Args)]
pub struct InstallOptions {
    #[command(flatten)]
    machines: Machines,
    /// Add the machine with this MAC, unless it exists. Repeat the flag for further NICs.
    #[arg(
        long = "mac",
        value_name = "MAC",
        value_delimiter = ',',
        value_parser = muster_input::macs::typed,
        conflicts_with = "selector"
    )]
    macs: Vec<Mac>,
    /// Install the machine with this bootenv.
    #[arg(long, value_name = "NAME")]
    bootenv: String,
    #[command(flatten)]
    input_files: OsInputFiles,
    /// What these files have.
    #[arg(skip)]
    inputs: OsInputs,
    /// Also boot the machine from the network now, through its BMC. If it does not fetch its kernel, it is cycled again.
    #[arg(long)]
    power: bool,
    /// As --power, but boot an iPXE ISO from the BMC's virtual drive. For networks without PXE.
    #[arg(long)]
    virtual_media: bool,
    /// Show each step until the installs have ended, or until --timeout. The command fails if one does.
    #[arg(long, conflicts_with = "no_wait")]
    wait: bool,
    /// Allow this many boots for the install [default: the setting `install_attempts`].
    #[arg(long, value_name = "N")]
    attempts: Option<u32>,
    /// Request the install even if the machine cannot boot the bootenv as it is now.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    disks: DiskFlags,
    #[command(flatten)]
    pace: Pace,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    timeout: Timeout,
}

pub async fn run(context: &Context, mut options: InstallOptions) -> Result<(), CliError> {
    let mode = options.consent.mode;
    options.power |= options.virtual_media;
    options.wait &= !mode.dry_run;
    if Bootenv::is_built_in(&options.bootenv) {
        return Err(CliError::NotFound(options.installs_nothing()));
    }
    options.inputs = options.input_files.read()?;
    options.check_names(context).await?;
    if let Some(foreseen) = provide(context, &options.bootenv, mode).await? {
        return options.foresee(context, &foreseen).await;
    }
    media::before_install(context, &options.bootenv, mode).await?;
    match options.machines.only() {
        Some(machine) => options.install_one(context, machine).await,
        None => options.install_many(context).await,
    }
}

/// Whether a failed read of a machine might have shown an OS on another try.
fn may_hide_os(error: &CliError) -> bool {
    match error {
        CliError::Api(ClientError::Problem { status, .. }) => !matches!(status, 403 | 404),
        CliError::NotFound(_) => false,
        _ => true,
    }
}

impl InstallOptions {
    fn installs_nothing(&self) -> String {
        let (machine, bootenv) = (self.machines.only().unwrap_or("MACHINE"), &self.bootenv);
        format!(
            "`{bootenv}` installs nothing; run `muster machines boot {machine} --bootenv {bootenv}`"
        )
    }

    /// A mistyped name must not install content packs.
    async fn check_names(&self, context: &Context) -> Result<(), CliError> {
        if !self.macs.is_empty() {
            let for_one = || {
                CliError::Usage(
                    "--mac adds one machine; for several, run `muster machines import FILE` first"
                        .to_owned(),
                )
            };
            return self.machines.only().map(drop).ok_or_else(for_one);
        }
        if self.machines.keys.is_empty() {
            return Ok(());
        }
        match if_allowed(self.machines.resolve(context, "machines").await) {
            Err(error @ CliError::Api(ClientError::Problem { status: 404, .. }))
                if self.machines.only().is_some() =>
            {
                Err(CliError::NotFound(format!(
                    "{error}\nmuster: to add it as a new machine, give --mac MAC"
                )))
            }
            found => found.map(drop),
        }
    }

    fn request(&self, machine: &str) -> ApiCall<Install, InstallOrder> {
        let order = InstallOrder {
            bootenv: self.bootenv.clone(),
            attempts: self.attempts,
            power: self.power,
            virtual_media: self.virtual_media,
            macs: self.macs.clone(),
            ssh_keys: self.inputs.ssh_keys.clone(),
            user_data: self.inputs.user_data.clone(),
        };
        forced(
            ApiCall::to(&INSTALL_MACHINE, &[machine]).body(&order),
            self.force,
        )
    }

    /// Asks if the install erases data, or cuts the power of a running machine. Returns the request that was agreed to.
    async fn agreed_request(
        &self,
        context: &Context,
        machine: &str,
    ) -> Result<ApiCall<Install, InstallOrder>, CliError> {
        let mut effects = Vec::new();
        if self.power && self.consent.asks() {
            effects.extend(power::effect_of_cut(context, machine).await?);
        }
        let (mut disks, dry_run) = (self.disks.clone(), self.request(machine).rehearsed());
        disks
            .review(context, self.consent, dry_run, |foreseen| {
                Review::of_write(effects, foreseen)
            })
            .await?;
        Ok(disks.add_to(self.request(machine)))
    }

    /// Whether --mac names a machine that has this OS. A script that is run again must not erase it.
    fn has_installed(&self, known: &Overview) -> bool {
        let is_added = !self.macs.is_empty() && self.has_macs(known);
        is_added
            && !self.disks.reinstall
            && known.open_install().is_none()
            && known.installed_os() == Some(&self.bootenv)
    }

    fn has_macs(&self, machine: &Overview) -> bool {
        self.macs
            .iter()
            .all(|mac| machine.macs.contains(&mac.to_string()))
    }

    fn requested(&self, machine: &str) -> String {
        let when = if self.power {
            "now"
        } else {
            "at its next network boot"
        };
        format!(
            "{machine}: install of {} requested; it starts {when}",
            self.bootenv
        )
    }

    fn waits_for_power(&self) -> bool {
        self.power && !self.wait && !self.pace.no_wait && !self.consent.mode.dry_run
    }

    async fn install_one(&self, context: &Context, machine: &str) -> Result<(), CliError> {
        let known = match overview::of_key(context, machine).await {
            Err(error) if error.is_outage() => return Err(error),
            // Only this read keeps a repeated --mac from erasing the machine.
            Err(error) if !self.macs.is_empty() && may_hide_os(&error) => return Err(error),
            known => known.unwrap_or_default(),
        };
        if self.has_installed(&known) {
            if context.printer.for_programs() {
                return context.printer.object(&to_json(&known.install));
            }
            return context.printer.done(&format!(
                "{machine} already has {}; to erase it and install it again, add --reinstall",
                known.os().unwrap_or(&self.bootenv)
            ));
        }
        if self.wait {
            return self.install_one_and_wait(context, machine, &known).await;
        }
        let request = self.agreed_request(context, machine).await?;
        self.consent
            .mode
            .write(context, request, &self.requested(machine))
            .await?;
        if self.waits_for_power() {
            let stays = "the install stays pending, and begins when the machine next boots from the network";
            let ending = power::ending(&power::wait_for(context, machine).await?);
            eprintln!(
                "muster: {}",
                ending
                    .map_err(|error| CliError::PartlyDone(format!("{error}\nmuster: {stays}")))?
            );
        }
        Ok(())
    }

    async fn install_one_and_wait(
        &self,
        context: &Context,
        machine: &str,
        known: &Overview,
    ) -> Result<(), CliError> {
        let install = if let Some(install) = self.under_way(known) {
            context.printer.done(&format!(
                "{machine}: this install was requested {}",
                ago(&install.ordered_at)
            ))?;
            self.warn_of_unused_inputs(&[machine.to_owned()]);
            install.clone()
        } else {
            let request = self.agreed_request(context, machine).await?;
            let install = context.client.ask(request).await?;
            warn(&install.warnings);
            context.printer.done(&self.requested(machine))?;
            install
        };
        let (all, ended) = self.follow(context, vec![install]).await;
        if let Some(followed) = all
            .first()
            .filter(|_| ended.is_ok() && context.printer.for_programs())
        {
            context.printer.object(&to_json(&followed.install))?;
        }
        summary::conclude(context, &all, ended).await
    }

    /// A machine gets keys and user data only with a new request.
    fn warn_of_unused_inputs(&self, machines: &[String]) {
        if !machines.is_empty() && !self.inputs.is_empty() {
            warn(&[format!(
                "{}: no new install is requested, so the keys and the user data stay as they were",
                grouped::names(machines)
            )]);
        }
    }

    /// The install of a machine, if all that this command asks for is requested. So an interrupted wait can go on.
    fn under_way<'a>(&self, machine: &'a Overview) -> Option<&'a Install> {
        let install = machine
            .open_install()
            .filter(|install| install.bootenv == self.bootenv && install.suspended != Some(true))?;
        let action = machine
            .power
            .as_ref()
            .and_then(|power| power.order.as_ref());
        let is_started =
            install.phase == Phase::Open || action.is_some_and(|action| action.id >= install.order);
        let has_attempts = self
            .attempts
            .is_none_or(|attempts| attempts == install.attempts);
        (self.has_macs(machine) && has_attempts && (is_started || !self.power)).then_some(install)
    }

    /// What has become of the installs, and why the wait was given up before all had ended.
    async fn follow(
        &self,
        context: &Context,
        mut installs: Vec<Install>,
    ) -> (Vec<FollowedInstall>, Result<(), CliError>) {
        installs.sort_by(|left, right| NameOrder::Numbers.compare(&left.machine, &right.machine));
        let mut all = Vec::from_iter(installs.into_iter().map(FollowedInstall::new));
        let is_rack_on_terminal = all.len() > 1 && context.printer.is_brief();
        let in_time = self
            .timeout
            .limit(follow::until_ended(context, &mut all), follow::GOES_ON);
        let ended = tokio::select! {
            ended = in_time => ended,
            Ok(()) = tokio::signal::ctrl_c(), if is_rack_on_terminal => {
                eprintln!("");
                Err(CliError::Interrupted(follow::GOES_ON.to_owned()))
            }
        };
        progress::set_counts(None);
        (all, ended)
    }

    async fn install_many(&self, context: &Context) -> Result<(), CliError> {
        let batch = self.power.then(|| uuid::Uuid::new_v4().to_string());
        let order = InstallAll {
            bootenv: self.bootenv.clone(),
            attempts: self.attempts,
            reinstall: self.disks.reinstall,
            power: self.power,
            virtual_media: self.virtual_media,
            at_once: self.power.then_some(self.pace.at_once),
            batch: batch.clone(),
            ssh_keys: self.inputs.ssh_keys.clone(),
            user_data: self.inputs.user_data.clone(),
        };
        let verb = if self.power {
            "cycle and install"
        } else {
            "install"
        };
        let many = Many {
            is_disruptive: self.power,
            // The body has the flag, where all nodes understand it.
            disks: self.disks.with_reinstall(false),
            ..Many::machines(&self.machines, verb, self.consent)
        };
        let mut outcomes = many
            .send(
                context,
                forced(ApiCall::to(&BULK_INSTALL_MACHINES, &[]), self.force),
                order,
            )
            .await?;
        (outcomes.are_requests, outcomes.would_repeat) = (true, self.disks.reinstall);
        self.warn_of_unused_inputs(&outcomes.keys_with(&Outcome::Unchanged));
        if let Some(batch) = batch.filter(|_| self.waits_for_power()) {
            power::follow(context, &batch, &mut outcomes).await?;
        }
        if self.wait {
            return self.wait_for_many(context, outcomes).await;
        }
        outcomes.report(context, self.consent.mode)
    }

    /// People get the outcomes of the requests first. Programs get them at the end, each with its install.
    async fn wait_for_many(
        &self,
        context: &Context,
        mut outcomes: Outcomes,
    ) -> Result<(), CliError> {
        if outcomes.items.is_empty() {
            return Err(CliError::NotFound(
                "there is no install to wait for".to_owned(),
            ));
        }
        let installs = self.installs_to_follow(context, &outcomes).await?;
        if !context.printer.for_programs() {
            let requests = outcomes.report(context, self.consent.mode);
            let (all, ended) = self.follow(context, installs).await;
            return summary::conclude(context, &all, ended).await.and(requests);
        }
        let (all, ended) = self.follow(context, installs).await;
        let known = all.iter().filter(|_| ended.is_ok());
        let by_name = BTreeMap::from_iter(
            known.map(|followed| (&followed.install.machine, &followed.install)),
        );
        for item in &mut outcomes.items {
            item.json["install"] = to_json(&by_name.get(&item.key));
        }
        let requests = outcomes.report(context, self.consent.mode);
        summary::conclude(context, &all, ended).await.and(requests)
    }

    /// Those that were requested now, and those that were skipped because they are under way.
    async fn installs_to_follow(
        &self,
        context: &Context,
        outcomes: &Outcomes,
    ) -> Result<Vec<Install>, CliError> {
        let with_outcome =
            async |outcome| overview::by(context, "name", &outcomes.keys_with(&outcome)).await;
        let requested = with_outcome(Outcome::Done)
            .await?
            .into_iter()
            .filter_map(|machine| machine.install);
        let skipped = with_outcome(Outcome::Unchanged).await?;
        Ok(requested
            .chain(
                skipped
                    .iter()
                    .filter_map(|machine| self.under_way(machine))
                    .cloned(),
            )
            .collect())
    }

    /// The dry run of an install whose bootenv the cluster does not have yet.
    async fn foresee(&self, context: &Context, foreseen: &Foreseen) -> Result<(), CliError> {
        if !foreseen.bootenv.installs {
            return Err(CliError::Failed(self.installs_nothing()));
        }
        if let Some(machine) = self.machines.only() {
            // A node checks permissions, locks and running installs before it misses the bootenv.
            match context.client.json(self.request(machine).dry_run()).await {
                Ok(_) | Err(ClientError::Problem { status: 404, .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        let machines = self.machines.find(context, "machines").await?;
        if !self.force && !machines.is_empty() {
            foreseen.check_medium(context).await?;
        }
        foreseen.print(context, &machines, self.consent.mode)
    }
}
