//! `muster machines install`.

use clap::Args;
use muster_client::{Call, Error as ClientError};
use muster_model::Bootenv;
use muster_types::bulk::{BULK_INSTALL_MACHINES, InstallAll};
use muster_types::machines::{INSTALL_MACHINE, InstallOrder};
use muster_types::objects::GET_OBJECT;

use super::boot::{Foreseen, provide};
use super::power::{self, Pace};
use crate::requests::forced;
use crate::resource::bulk::Many;
use crate::{Context, Error, media};

/// What `install` takes.
#[derive(Debug, Args)]
pub struct InstallOptions {
    /// Name, UUID, MAC or IP address of the machine.
    #[arg(required_unless_present = "selector", conflicts_with = "selector")]
    machine: Option<String>,
    /// Install the machine with this bootenv.
    #[arg(long, value_name = "NAME")]
    bootenv: String,
    /// Also boot the machine from the network now, through its BMC. If it does not fetch its kernel, it is cycled again.
    #[arg(long)]
    power: bool,
    /// As --power, but boot an iPXE ISO from the BMC's virtual drive. For networks without PXE.
    #[arg(long)]
    virtual_media: bool,
    /// Allow this many boots for the install [default: the setting `install_attempts`].
    #[arg(long, value_name = "N")]
    attempts: Option<u32>,
    /// Request the install even if the machine cannot boot the bootenv as it is now.
    #[arg(long)]
    force: bool,
    /// With -l or --where: also install machines that this bootenv has installed already.
    #[arg(long)]
    reinstall: bool,
    #[command(flatten)]
    pace: Pace,
    #[command(flatten)]
    many: Many,
}

pub async fn run(context: &Context, options: InstallOptions) -> Result<(), Error> {
    let InstallOptions {
        machine,
        bootenv,
        power,
        virtual_media,
        attempts,
        force,
        reinstall,
        pace,
        many,
    } = options;
    let power = power || virtual_media;
    let installs_nothing = || {
        let machine = machine.as_deref().unwrap_or("MACHINE");
        format!(
            "`{bootenv}` installs nothing; run `muster machines boot {machine} --bootenv {bootenv}`"
        )
    };
    if Bootenv::is_built_in(&bootenv) {
        return Err(Error::NotFound(installs_nothing()));
    }
    if let Some(foreseen) = provide(context, &bootenv, many.mode).await? {
        if !foreseen.bootenv.installs {
            return Err(Error::Failed(installs_nothing()));
        }
        return foresee(context, &foreseen, machine, force, &many).await;
    }
    media::before_install(context, &bootenv, many.mode).await?;
    let waits = power && !pace.no_wait && !many.mode.dry_run;
    let Some(machine) = machine else {
        let batch = power.then(|| uuid::Uuid::new_v4().to_string());
        let order = InstallAll {
            bootenv,
            attempts,
            reinstall,
            power,
            virtual_media,
            at_once: power.then_some(pace.at_once),
            batch: batch.clone(),
        };
        let call = forced(Call::to(&BULK_INSTALL_MACHINES, &[]), force);
        let verb = if power {
            "cycle and install"
        } else {
            "install"
        };
        let mut sent = many.send(context, ("machines", verb), call, order).await?;
        if let Some(batch) = batch.filter(|_| waits) {
            power::follow(context, &batch, &mut sent).await?;
        }
        return many.report(context, sent, !reinstall);
    };
    if power {
        power::confirm_off(context, &machine, &many).await?;
    }
    let when = match power {
        true => "now",
        false => "when it next boots from the network",
    };
    let done = format!(
        "{machine} will be installed with {bootenv} {when}\n`muster machines timeline {machine}` shows how far it is"
    );
    let call = Call::to(&INSTALL_MACHINE, &[&machine]).body(&InstallOrder {
        bootenv,
        attempts,
        power,
        virtual_media,
    });
    let call = forced(call, force);
    many.mode
        .confirm_use(context, call.clone(), many.yes)
        .await?;
    many.mode
        .write_briefly_on_terminal(context, call, &done)
        .await?;
    if waits {
        let ending = power::ending(&power::wait_for(context, &machine).await?).map_err(|error| {
            Error::PartlyDone(format!("{error}\nmuster: the install stays pending, and begins when the machine next boots from the network"))
        })?;
        eprintln!("muster: {ending}");
    }
    Ok(())
}

/// The dry run of an order whose bootenv the cluster does not have yet.
async fn foresee(
    context: &Context,
    foreseen: &Foreseen,
    machine: Option<String>,
    force: bool,
    many: &Many,
) -> Result<(), Error> {
    let machines = match machine {
        None => many.keys(context, "machines").await?,
        Some(machine) => {
            context
                .client
                .json(Call::to(&GET_OBJECT, &["machines", &machine]))
                .await?;
            let order = Call::to(&INSTALL_MACHINE, &[&machine]).body(&InstallOrder {
                bootenv: foreseen.bootenv.name.clone(),
                attempts: None,
                power: false,
                virtual_media: false,
            });
            // A node checks rights, locks and running installs before it misses the bootenv.
            match context.client.json(order.dry_run()).await {
                Ok(_) | Err(ClientError::Problem { status: 404, .. }) => vec![machine],
                Err(error) => return Err(error.into()),
            }
        }
    };
    if !force && !machines.is_empty() {
        foreseen.check_medium(context).await?;
    }
    foreseen.print(context, &machines, many.mode)
}
