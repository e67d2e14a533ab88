//! A create goes on with an existing claim only if it has made that claim.
//!
//! Its proof is the random `creation` of its request. OpenTofu stores nothing of a create that is killed, so the token is in
//! a file of the working directory until the create has ended.

use std::env;
use std::fs::{self, File};
use std::io::{self, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::Code;
use muster_types::claims::{
    CLAIM_MACHINES, Claim, ClaimsQuery, CreationPhase, LIST_CLAIMS, NewClaim,
};
use muster_types::headers::EXCLUSIVE_CREATION_HEADER;
use serde_json::json;
use uuid::Uuid;

use crate::site::has_code;

/// The `creation` of one instance in one workspace.
pub struct CreationToken {
    pub id: Uuid,
    /// It is locked, so that a create which runs at the same time gets another token.
    file: Option<(PathBuf, File)>,
}

impl CreationToken {
    /// The token of an earlier create that has not ended, or a new one.
    pub fn of(order: &NewClaim) -> Self {
        let variable = |name: &str| env::var(name).ok().filter(|value| !value.is_empty());
        let data_dir = variable("TF_DATA_DIR").unwrap_or_else(|| ".terraform".to_owned());
        let data_dir = Path::new(&data_dir);
        let workspace = variable("TF_WORKSPACE")
            .or_else(|| fs::read_to_string(data_dir.join("environment")).ok());
        let workspace = workspace.as_deref().map_or("default", str::trim);
        Self::in_folder(&data_dir.join("muster"), workspace, order)
    }

    /// If the file cannot be used, no later create can go on with the claim. It can still be imported.
    fn in_folder(folder: &Path, workspace: &str, order: &NewClaim) -> Self {
        let key = json!([workspace, order.pool, order.holder]).to_string();
        let name = Uuid::new_v5(&Uuid::NAMESPACE_OID, key.as_bytes());
        let path = folder.join(name.to_string());
        let kept = fs::create_dir_all(folder).and_then(|()| Self::kept_in(path));
        kept.unwrap_or_else(|_| Self {
            id: Uuid::new_v4(),
            file: None,
        })
    }

    fn kept_in(path: PathBuf) -> io::Result<Self> {
        let mut file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)?;
        file.try_lock().map_err(io::Error::other)?;
        let earlier = Uuid::try_parse(io::read_to_string(&file)?.trim());
        let id = earlier.unwrap_or_else(|_| Uuid::new_v4());
        file.rewind()?;
        write!(file, "{id}")?;
        Ok(Self {
            id,
            file: Some((path, file)),
        })
    }

    /// Deletes its file, once the claim is finished. A file that stays gives no claim to a later create.
    pub fn discard(self) {
        if let Some((path, _locked)) = self.file {
            let _ = fs::remove_file(path);
        }
    }
}

/// Sends a claim once. None if its holder has a claim that this creation has not made.
pub async fn send_claim(
    client: &ApiClient,
    order: &NewClaim,
    is_dry_run: bool,
) -> Result<Option<Claim>, ClientError> {
    // Otherwise the later of two creates that both see no claim would take over that of the earlier one.
    let call = ApiCall::to(&CLAIM_MACHINES, &[])
        .header(EXCLUSIVE_CREATION_HEADER, "true")
        .body(order);
    if is_dry_run {
        return unless_taken(client.ask(call.dry_run()).await);
    }
    let query = ClaimsQuery {
        holder: Some(order.holder.clone()),
        pool: Some(order.pool.clone()),
    };
    let list = ApiCall::to(&LIST_CLAIMS, &[]).with(&query);
    let claims = client.ask(list).await?.items;
    if let Some(known) = claims.first() {
        let repeated = unless_taken(client.ask(call.clone().dry_run()).await)?;
        if !repeated.is_some_and(|repeated| goes_on(known, &repeated)) {
            return Ok(None);
        }
    }
    unless_taken(client.ask(call).await)
}

fn unless_taken(answer: Result<Claim, ClientError>) -> Result<Option<Claim>, ClientError> {
    match answer {
        Err(error) if has_code(&error, Code::Exists.word()) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Whether a dry run shows a creation that goes on with its own claim. A node that is not upgraded yet would also let it
/// take over the unfinished claim of another one, but gives that a new id. A finished claim is in a state, whoever has made it.
fn goes_on(known: &Claim, repeated: &Claim) -> bool {
    known.creation == Some(CreationPhase::Unfinished) && repeated.id == known.id
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(folder: &Path, workspace: &str, holder: &str) -> CreationToken {
        let order = NewClaim {
            pool: "lab".to_owned(),
            holder: holder.to_owned(),
            ..NewClaim::default()
        };
        CreationToken::in_folder(folder, workspace, &order)
    }

    #[test]
    fn only_the_successor_of_a_create_that_has_not_ended_gets_its_token() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path();
        let running = token(folder, "default", "web");
        let id = running.id;
        assert_ne!(token(folder, "default", "web").id, id);
        drop(running);
        assert_ne!(token(folder, "other", "web").id, id);
        assert_ne!(token(folder, "default", "db").id, id);

        let successor = token(folder, "default", "web");
        assert_eq!(successor.id, id);
        successor.discard();
        assert_ne!(token(folder, "default", "web").id, id);
    }

    #[test]
    fn creates_that_cannot_keep_their_tokens_have_different_ones() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let id = || token(file.path(), "default", "web").id;
        assert_ne!(id(), id());
    }

    #[test]
    fn a_creation_goes_on_only_with_its_own_unfinished_claim() {
        let claim = |id: u64, creation: Option<CreationPhase>| Claim {
            id,
            creation,
            ..Claim::default()
        };
        for (creation, id_of_dry_run, expected) in [
            (Some(CreationPhase::Unfinished), 7, true),
            (Some(CreationPhase::Unfinished), 8, false),
            (Some(CreationPhase::Finished), 7, false),
            (None, 7, false),
        ] {
            let (known, repeated) = (claim(7, creation), claim(id_of_dry_run, None));
            assert_eq!(
                goes_on(&known, &repeated),
                expected,
                "{known:?} {id_of_dry_run}"
            );
        }
    }
}
