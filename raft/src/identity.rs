//! The files in a data directory that say which node it belongs to, and the secrets that only members hold.

use std::fs;
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use uuid::Uuid;
use x509_parser::extensions::GeneralName;

use crate::ClusterError;
use crate::tls::Sealers;

/// Where a recovery or a migration prepares what is to be put in place.
pub const RECOVERED: &str = "recovered";

/// The name of the directory with the stores from before a migration, before their schema.
pub const BEFORE_MIGRATION: &str = "before-migration-";

/// Where a restore prepares the node, until all of it is checked and written.
pub const RESTORING: &str = "restoring";

/// The file with the [`Identity`].
pub const IDENTITY_FILE: &str = "node.json";

/// The file with the [`Successor`].
const SUCCESSOR_FILE: &str = "successor.json";

/// The name of the file with a proof of recovery, before the id of the old cluster.
const PROOF_PREFIX: &str = "recovered-from-";

/// Who this node is. Written last when a directory is set up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// The cluster that it belongs to.
    pub cluster_id: Uuid,
    /// Its number there.
    pub node_id: u64,
    /// False while the cluster is being founded: nothing has been promised yet.
    pub complete: bool,
    /// Whether its log has been created. From then on, a missing log is a lost log.
    pub has_log: bool,
}

impl Identity {
    /// The same as a text, which is noted in the log.
    pub fn mark(&self) -> String {
        format!("{} {}", self.cluster_id, self.node_id)
    }
}

/// A recovered cluster for which this node has stopped.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Successor {
    pub cluster: Uuid,
    /// What the node has noted as the reason why it is out of service.
    pub reason: String,
    /// Whether a person has put the node back into service.
    pub is_overruled: bool,
}

/// The files of a data directory.
#[derive(Clone, Debug)]
pub struct Files {
    dir: PathBuf,
}

impl Files {
    /// The files of `dir`, which is made if it does not exist.
    pub fn open(dir: &Path) -> Result<Self, ClusterError> {
        fs::create_dir_all(dir)
            .map_err(ClusterError::io(format!("cannot create {}", dir.display())))?;
        Ok(Self::at(dir))
    }

    /// The files of `dir`, which may not exist.
    pub fn at(dir: &Path) -> Self {
        Self {
            dir: dir.to_owned(),
        }
    }

    /// The directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The directory into which an interrupted recovery or migration moves the old data.
    pub fn interrupted_recovery(dir: &Path) -> Result<Option<String>, ClusterError> {
        let prepared = Self::at(&dir.join(RECOVERED));
        let name = prepared.read("aside")?;
        Ok(name.map(|name| String::from_utf8_lossy(&name).into_owned()))
    }

    /// Notes that the recovery has prepared everything here, and where the old data goes.
    pub fn set_aside(&self, name: &str) -> Result<(), ClusterError> {
        self.write("aside", name.as_bytes(), 0o644)
    }

    /// Who this node is, if it is in a cluster.
    pub fn identity(&self) -> Result<Option<Identity>, ClusterError> {
        self.check_no_swap()?;
        let Some(text) = self.read(IDENTITY_FILE)? else {
            self.check_no_restore()?;
            if self.dir.join("log").exists() {
                return Err(ClusterError::IdentityMissing(self.dir.clone()));
            }
            return Ok(None);
        };
        serde_json::from_slice(&text)
            .map(Some)
            .map_err(|error| self.bad(IDENTITY_FILE, error))
    }

    /// Fails if a recovery or a migration was interrupted. A start finishes a migration that leaves the identity as it is.
    fn check_no_swap(&self) -> Result<(), ClusterError> {
        let changes_identity = self.dir.join(RECOVERED).join(IDENTITY_FILE).exists();
        let (what, command) = match Self::interrupted_recovery(&self.dir)? {
            Some(aside) if !aside.starts_with(BEFORE_MIGRATION) => ("recovery", "recover"),
            Some(_) if changes_identity => ("migration", "migrate"),
            _ => return Ok(()),
        };
        Err(ClusterError::Refused(format!(
            "the {what} of this node was interrupted; run `muster node {command}` again"
        )))
    }

    /// Fails if a restore has begun here, and has not ended.
    pub fn check_no_restore(&self) -> Result<(), ClusterError> {
        if !self.dir.join(RESTORING).exists() {
            return Ok(());
        }
        Err(ClusterError::Refused(format!(
            "a restore runs in {}, or was interrupted; if none runs, empty the directory and restore again",
            self.dir.display()
        )))
    }

    /// Writes who this node is.
    pub fn set_identity(&self, identity: &Identity) -> Result<(), ClusterError> {
        let text =
            serde_json::to_vec_pretty(identity).map_err(|error| self.bad(IDENTITY_FILE, error))?;
        self.write(IDENTITY_FILE, &text, 0o644)
    }

    /// Removes what an interrupted founding left behind.
    pub fn clear_unfinished(&self) -> Result<(), ClusterError> {
        for name in ["log", "state", "snapshots"] {
            let path = self.dir.join(name);
            if path.exists() {
                fs::remove_dir_all(&path).map_err(ClusterError::io(format!(
                    "cannot remove {}",
                    path.display()
                )))?;
            }
        }
        Ok(())
    }

    /// The keys under which the cluster's secrets are sealed.
    pub fn sealers(&self) -> Result<Sealers, ClusterError> {
        Sealers::parse(&self.required_text("keyring")?).ok_or_else(|| {
            self.bad(
                "keyring",
                "the file does not have 64 hexadecimal digits in each line",
            )
        })
    }

    /// Writes these keys.
    pub fn set_sealers(&self, sealers: &Sealers) -> Result<(), ClusterError> {
        self.write("keyring", sealers.text().as_bytes(), 0o600)
    }

    /// The cluster's certificate authority, PEM. During a rotation, the next one follows it.
    pub fn ca_pem(&self) -> Result<String, ClusterError> {
        self.required_text("ca.pem")
    }

    /// Writes it. Anybody may read it, whatever the umask is.
    pub fn set_ca_pem(&self, pem: &str) -> Result<(), ClusterError> {
        self.write("ca.pem", pem.as_bytes(), 0o644)?;
        let path = self.dir.join("ca.pem");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644))
            .map_err(ClusterError::io(format!("cannot write {}", path.display())))
    }

    /// The private key of this node, PEM; absent in a new directory.
    pub fn node_key(&self) -> Result<Option<String>, ClusterError> {
        self.text("node.key")
    }

    /// Writes it.
    pub fn set_node_key(&self, pem: &str) -> Result<(), ClusterError> {
        self.write("node.key", pem.as_bytes(), 0o600)
    }

    /// The certificate of this node, PEM; absent when it was lost.
    pub fn node_certificate(&self) -> Result<Option<String>, ClusterError> {
        self.text("node.crt")
    }

    /// Writes it.
    pub fn set_node_certificate(&self, pem: &str) -> Result<(), ClusterError> {
        self.write("node.crt", pem.as_bytes(), 0o644)
    }

    /// How this node's key follows from earlier ones; empty if it is its first.
    pub fn succession(&self) -> Result<String, ClusterError> {
        let text = self.read("succession")?.unwrap_or_default();
        String::from_utf8(text).map_err(|error| self.bad("succession", error))
    }

    /// Writes it.
    pub fn set_succession(&self, text: &str) -> Result<(), ClusterError> {
        self.write("succession", text.as_bytes(), 0o644)
    }

    /// Why the answers of this node cannot be trusted, if that is so.
    pub fn diverged(&self) -> Result<Option<String>, ClusterError> {
        let text = self.read("diverged")?;
        Ok(text.map(|bytes| String::from_utf8_lossy(bytes.trim_ascii()).into_owned()))
    }

    /// Notes why the answers of this node cannot be trusted. From then on it does not start.
    pub fn set_diverged(&self, why: &str) -> Result<(), ClusterError> {
        self.write("diverged", format!("{why}\n").as_bytes(), 0o644)
    }

    /// Lets the node start again.
    pub fn clear_diverged(&self) -> Result<(), ClusterError> {
        let path = self.dir.join("diverged");
        fs::remove_file(&path).map_err(ClusterError::io(format!(
            "cannot remove {}",
            path.display()
        )))
    }

    /// The recovered cluster for which this node has stopped last.
    pub fn successor(&self) -> Result<Option<Successor>, ClusterError> {
        let parsed = self
            .read(SUCCESSOR_FILE)?
            .map(|text| serde_json::from_slice(&text));
        parsed
            .transpose()
            .map_err(|error| self.bad(SUCCESSOR_FILE, error))
    }

    /// Writes it.
    pub fn set_successor(&self, successor: &Successor) -> Result<(), ClusterError> {
        let text = serde_json::to_vec_pretty(successor)
            .map_err(|error| self.bad(SUCCESSOR_FILE, error))?;
        self.write(SUCCESSOR_FILE, &text, 0o644)
    }

    /// The clusters for which this node has a proof of recovery.
    pub fn recovered_from(&self) -> Vec<Uuid> {
        let entries = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        let old_cluster = |name: String| name.strip_prefix(PROOF_PREFIX)?.parse().ok();
        names.filter_map(old_cluster).collect()
    }

    /// The proof that this node's cluster was recovered from another one.
    pub fn recovery_proof(&self, old_cluster: Uuid) -> Result<Option<Vec<u8>>, ClusterError> {
        self.read(&format!("{PROOF_PREFIX}{old_cluster}"))
    }

    /// Writes it.
    pub fn set_recovery_proof(&self, old_cluster: Uuid, proof: &[u8]) -> Result<(), ClusterError> {
        self.write(&format!("{PROOF_PREFIX}{old_cluster}"), proof, 0o600)
    }

    /// The key with which this node binds that proof to its own key.
    pub fn proof_signer(&self, old_cluster: Uuid) -> Result<Option<Vec<u8>>, ClusterError> {
        self.read(&format!("{PROOF_PREFIX}{old_cluster}.key"))
    }

    /// Writes it.
    pub fn set_proof_signer(&self, old_cluster: Uuid, signer: &[u8]) -> Result<(), ClusterError> {
        self.write(&format!("{PROOF_PREFIX}{old_cluster}.key"), signer, 0o600)
    }

    /// What is wrong with one of them.
    pub fn bad(&self, name: &str, problem: impl ToString) -> ClusterError {
        ClusterError::BadIdentity {
            file: self.dir.join(name).display().to_string(),
            problem: problem.to_string(),
        }
    }

    fn read(&self, name: &str) -> Result<Option<Vec<u8>>, ClusterError> {
        match fs::read(self.dir.join(name)) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                Err(ClusterError::NotOwner(self.dir.join(name)))
            }
            Err(error) => Err(self.bad(name, error)),
        }
    }

    fn text(&self, name: &str) -> Result<Option<String>, ClusterError> {
        let text = self.read(name)?.map(String::from_utf8).transpose();
        text.map_err(|error| self.bad(name, error))
    }

    fn required_text(&self, name: &str) -> Result<String, ClusterError> {
        self.text(name)?
            .ok_or_else(|| self.bad(name, "the file is missing"))
    }

    /// Replaces a file so that after a crash it is either the old or the new one.
    fn write(&self, name: &str, bytes: &[u8], mode: u32) -> Result<(), ClusterError> {
        let path = self.dir.join(name);
        muster_common::file::replace(&path, bytes, mode)
            .map_err(ClusterError::io(format!("cannot write {}", path.display())))
    }
}

/// Whether a data directory belongs to a cluster already.
pub fn belongs_to_cluster(data_dir: &Path) -> Result<bool, ClusterError> {
    let files = Files::at(data_dir);
    Ok(files.identity()?.is_some_and(|identity| identity.complete))
}

/// Why the node in a data directory has taken itself out of service, if it has. It then refuses to start.
pub fn out_of_service(data_dir: &Path) -> Option<String> {
    Files::at(data_dir).diverged().ok()?
}

/// The address at which the member in a data directory was last started, by its certificate. None if the certificate is
/// missing or damaged, or if the member has had only a loopback address, as after a restore.
pub fn certified_address(data_dir: &Path) -> Option<IpAddr> {
    let pem = Files::at(data_dir).node_certificate().ok()??;
    let (_, pem) = x509_parser::pem::parse_x509_pem(pem.as_bytes()).ok()?;
    let certificate = pem.parse_x509().ok()?;
    let names = certificate.subject_alternative_name().ok()??;
    let mut addresses = names
        .value
        .general_names
        .iter()
        .filter_map(|name| match name {
            GeneralName::IPAddress(octets) => {
                let v4 = <[u8; 4]>::try_from(*octets).map(IpAddr::from);
                v4.or_else(|_| <[u8; 16]>::try_from(*octets).map(IpAddr::from))
                    .ok()
            }
            _ => None,
        });
    // The advertised address comes before the addresses on other links.
    addresses.find(|address| !address.is_loopback())
}
