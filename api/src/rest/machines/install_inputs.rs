//! The SSH keys and the user data that come with the request of an install. They become params of the machine, in the same
//! write as the install, and stay for its later installs.

use muster_site::cluster_error::OrProblem as _;
use muster_site::prepare;
use muster_storage::Command;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{Machine, MachineClaim, Object, ObjectKind};
use muster_types::query::Force;
use muster_types::{Code, Problem};

use crate::App;
use crate::rest::os_inputs::{self, Values};
use crate::rest::write::permit;
use crate::rest::write::settle::settle_together;

/// Checked keys and user data.
pub struct InstallInputs {
    params: Values,
    /// What may not work as the user expects.
    pub warnings: Vec<String>,
}

impl InstallInputs {
    /// Checks them as those of a claim. None if there are none.
    pub fn read(
        app: &App,
        permissions: &Permissions,
        ssh_keys: &[String],
        user_data: Option<&str>,
    ) -> Result<Option<Self>, Problem> {
        if ssh_keys.is_empty() && user_data.is_none() {
            return Ok(None);
        }
        let (params, warnings) = os_inputs::read(
            app,
            permissions,
            &Values::new(),
            ssh_keys,
            user_data,
            &Values::new(),
        )?;
        Ok(Some(Self { params, warnings }))
    }

    /// The machine with these params in plain text, for the checks of its bootenv.
    pub fn given_to(
        &self,
        app: &App,
        permissions: &Permissions,
        machine: &Machine,
        bootenv: &str,
    ) -> Result<Machine, Problem> {
        permissions.require(Verb::Write, &AccessTarget::machine(machine).field("params"))?;
        // They would outlast the claim, and the next holder would get them.
        if app
            .cluster
            .read(|state| state.pooled(machine.uuid).is_some())
        {
            let detail = format!(
                "machine `{}` is in a pool; give keys and user data with `muster machines claim` or `muster machines rebuild`",
                machine.name
            );
            return Err(Problem::new(Code::Conflict, detail));
        }
        if !self.params.contains_key(MachineClaim::USER_DATA) {
            let checked = app
                .cluster
                .read(|state| state.check_user_data_stays_secret(machine, bootenv));
            checked.map_err(|rejection| Problem::new(Code::Conflict, rejection.to_string()))?;
        }
        let mut machine = machine.clone();
        machine
            .sealed
            .retain(|name, _| !self.params.contains_key(name));
        machine.params.extend(self.params.clone());
        Ok(machine)
    }

    /// The write of the machine from [`Self::given_to`], with the user data encrypted.
    pub fn put(
        &self,
        app: &App,
        permissions: &Permissions,
        machine: &Machine,
        mode: PutMode,
    ) -> Result<Command, Problem> {
        let mut objects = [Object::Machine(machine.clone())];
        settle_together(app, permissions, &mut objects, Force { force: false })?;
        let [mut object] = objects;
        if self.params.contains_key(MachineClaim::USER_DATA) {
            prepare::seal_user_data(&app.cluster.keyring().or_problem()?, &mut object, None)?;
        }
        let command = Command::Put { object, mode };
        permit::command(app, permissions, &command)?;
        Ok(command)
    }
}

/// Fails the write if somebody has changed the machine since it was read.
pub fn unchanged(app: &App, read: &Machine) -> Command {
    let revision = app.cluster.read(|state| {
        let record = state.machine_record(&read.name)?;
        matches!(&record.object, Object::Machine(stored) if stored == read)
            .then_some(record.revision)
    });
    Command::Expect {
        kind: ObjectKind::Machine,
        key: read.name.clone(),
        revision: revision.unwrap_or_default(),
    }
}
