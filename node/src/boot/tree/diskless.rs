//! What a diskless machine needs before it gets its private files (ADR 53).
//!
//! Each user of its OS has its address, and can read the token on the kernel's line. So that token is worth something only
//! together with a port below 1024, which only root can use.

use muster_raft::{Keyring, Purpose};
use muster_storage::command::LifecycleCommand;
use muster_storage::model::ObjectKind;
use muster_storage::state::Owner;
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use ssh_key::private::Ed25519Keypair;
use ssh_key::{LineEnding, PrivateKey};
use uuid::Uuid;

use super::{Problem, Requester, Tree, addressee};
use crate::boot::report;

impl Tree {
    /// Gives a diskless machine its SSH host key, unless it has one. The caller has checked the client's token.
    pub(super) async fn provide_host_key(
        &self,
        uuid: Uuid,
        client: Requester,
        keyring: &Keyring,
    ) -> Result<(), Problem> {
        let lacking = self.cluster.read(|state| {
            let machine = state.machine_with_uuid(uuid)?;
            let param = state.host_key_param()?;
            (state.lacks_host_key(machine) && addressee::is_of(state, machine, client.address))
                .then(|| (machine.name.clone(), param.to_owned()))
        });
        let Some((name, param)) = lacking else {
            return Ok(());
        };
        let owner = Owner {
            kind: ObjectKind::Machine,
            key: &name,
        };
        let value = serde_json::Value::from(new_host_key().ok_or(Problem::Interrupted)?);
        let place = owner.place(&param);
        let key = keyring.seal(Purpose::Params, value.to_string().as_bytes(), &place);
        let key = key.map_err(|_| Problem::Interrupted)?;
        let command = LifecycleCommand::KeepHostKey { name, key };
        match report::propose(self, uuid, command.into()).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(Problem::Interrupted),
            Err(_) => Err(Problem::NoHostKey),
        }
    }
}

/// A private key for Ed25519, as OpenSSH stores it.
fn new_host_key() -> Option<String> {
    let seed: [u8; 32] = rand::random();
    let pair = Ed25519KeyPair::from_seed_unchecked(&seed).ok()?;
    let both = [&seed, pair.public_key().as_ref()].concat();
    let key = PrivateKey::from(Ed25519Keypair::try_from(both.as_slice()).ok()?);
    Some(key.to_openssh(LineEnding::LF).ok()?.to_string())
}
