//! The network interfaces of a machine.

use axum::Json;
use axum::extract::State;
use muster_render::template;
use muster_site::visible;
use muster_storage::access::AccessTarget;
use muster_types::interfaces::{self as api, MachineInterfaces};
use muster_types::{Code, Problem, fields};

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::extract::KeyInPath;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::GET_MACHINE_INTERFACES, interfaces);
}

async fn interfaces(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Json<MachineInterfaces>, Problem> {
    let permissions = &access.permissions;
    app.cluster.read(|state| {
        let machine = lookup::machine(permissions, state, &key)?;
        let reads_fields = ["address", "macs", fields::HARDWARE]
            .into_iter()
            .all(|field| visible::field(permissions, &AccessTarget::machine(machine), field));
        let network = [state.install_param("network")];
        if !reads_fields || !template::reads_params(permissions, state, machine, &network) {
            return Err(Problem::new(
                Code::Forbidden,
                "you may not read this machine's address, MACs, hardware or param `network`; ask for `read` on it and on its profiles",
            ));
        }
        Ok(Json(visible::interfaces(permissions, state, machine)))
    })
}
