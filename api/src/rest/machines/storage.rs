//! What the next install does with the disks of a machine.

use axum::Json;
use axum::extract::State;
use muster_raft::Keyring;
use muster_render::template;
use muster_site::cluster_error::OrProblem as _;
use muster_site::view;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::state::{Kept, ParamValue};
use muster_types::storage::{self as api, MachineStorage};
use muster_types::{Code, Problem, fields};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::extract::KeyInPath;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_MACHINE_STORAGE, storage);
}

async fn storage(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<MachineStorage>, Problem> {
    let (permissions, keyring) = (&access.permissions, app.cluster.keyring().or_problem()?);
    app.cluster.read(|state| {
        let machine = lookup::machine(permissions, state, &key)?;
        permissions.require(Verb::Read, &AccessTarget::machine(machine).field(fields::HARDWARE))?;
        // The install may have params that the machine lacks now, and these need the permission too.
        let install = state.next_install(machine);
        let (machine, params) = match &install {
            Some(install) => (&*install.machine, install.params()),
            None => (machine, state.params(Some(machine))),
        };
        if !template::reads_storage_plan(permissions, state, machine) {
            return Err(Problem::new(
                Code::Forbidden,
                "you may not read all params that choose this machine's disks; ask for `read` on them and on its profiles",
            ));
        }
        let name = state.install_param("install-passphrase");
        let has_passphrase = params.get(name).is_some_and(|found| is_passphrase(&keyring, name, found));
        let bootenv = install.as_ref().map(|install| install.bootenv);
        Ok(Json(MachineStorage {
            layout_param: state.layout_param().map(str::to_owned),
            ..view::storage(state, machine, bootenv, has_passphrase, app.cluster.now())
        }))
    })
}

/// An empty passphrase turns off that of a profile.
fn is_passphrase(keyring: &Keyring, name: &str, found: &ParamValue<'_>) -> bool {
    match found.value {
        Kept::Plain(value) => value != "",
        Kept::Sealed(sealed) => {
            let place = found.from.place(name);
            let opened = keyring.open_sealed(muster_raft::Purpose::Params, sealed, &place);
            !opened.is_ok_and(|json| json == br#""""#)
        }
    }
}
