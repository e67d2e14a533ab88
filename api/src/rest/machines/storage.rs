//! What the next install does with the disks of a machine.

use axum::Json;
use axum::extract::State;
use muster_raft::Keyring;
use muster_render::template;
use muster_site::cluster_error::OrProblem as _;
use muster_site::view;
use muster_storage::access::{Target, Verb};
use muster_storage::model::Machine;
use muster_storage::state::Kept;
use muster_types::storage::{self as api, MachineStorage};
use muster_types::{Code, Problem, fields};

use crate::Shared;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::extract::Key;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_MACHINE_STORAGE, storage);
}

async fn storage(
    State(app): State<Shared>,
    access: Access,
    Key(key): Key,
) -> Result<Json<MachineStorage>, Problem> {
    let (rights, keyring) = (&access.rights, app.cluster.keyring().or_problem()?);
    app.cluster.read(|state| {
        let machine = lookup::machine(rights, state, &key)?;
        rights.require(Verb::Read, &Target::machine(machine).field(fields::HARDWARE))?;
        if !template::reads_storage_plan(rights, state, machine) {
            return Err(Problem::new(
                Code::Forbidden,
                "you may not read all params that choose this machine's disks; ask for `read` on them and on its profiles",
            ));
        }
        Ok(Json(view::storage(state, machine, has_passphrase(state, &keyring, machine), app.cluster.now())))
    })
}

/// An empty passphrase turns off that of a profile.
fn has_passphrase(state: &muster_storage::State, keyring: &Keyring, machine: &Machine) -> bool {
    let name = state.install_param("install-passphrase");
    state
        .params(Some(machine))
        .get(name)
        .is_some_and(|found| match found.value {
            Kept::Plain(value) => value != "",
            Kept::Sealed(sealed) => {
                let opened = keyring.open_sealed(
                    muster_raft::Purpose::Params,
                    sealed,
                    &found.from.place(name),
                );
                !opened.is_ok_and(|json| json == br#""""#)
            }
        })
}
