//! Finds where a loader fetches the named initrds of a bootenv.

use muster_raft::Placement;
use muster_render::kernel::pinned;
use muster_storage::State;
use muster_storage::model::{Bootenv, InitrdSource, Machine, Medium, NamedInitrd};

use crate::boot::script::{NamedFile, Places};

/// What the named initrds of one boot can come from.
pub(super) struct InitrdSources<'a> {
    pub state: &'a State,
    pub placement: &'a Placement,
    pub medium: Option<&'a Medium>,
    pub machine: Option<&'a Machine>,
    pub token: Option<&'a str>,
}

impl InitrdSources<'_> {
    /// All named initrds of a bootenv, or why the machine has to wait.
    pub fn files(&self, bootenv: &Bootenv) -> Result<Vec<NamedFile>, String> {
        let find = |initrd: &NamedInitrd| {
            let needed = match initrd.source {
                InitrdSource::Artifact => "its artifact",
                InitrdSource::File => "a registered machine that asks from its own address",
                InitrdSource::Iso => "an installer image that is an ISO",
            };
            let file = self.file(initrd);
            file.ok_or_else(|| format!("the named initrd {} needs {needed}", initrd.name))
        };
        bootenv.named_initrds.iter().map(find).collect()
    }

    fn file(&self, initrd: &NamedInitrd) -> Option<NamedFile> {
        let path = initrd.path.as_deref();
        let (location, places) = match initrd.source {
            InitrdSource::Artifact => self.stored(path?, path?)?,
            InitrdSource::Iso => {
                let medium = self.medium?;
                self.stored(&format!("/media/{}.iso", medium.name), medium.iso.as_ref()?)?
            }
            InitrdSource::File => {
                let (uuid, token, path) = (self.machine?.uuid, self.token?, path?);
                (
                    format!("machines/{uuid}/t/{token}/{path}"),
                    Places::default(),
                )
            }
        };
        Some(NamedFile {
            name: initrd.name.clone(),
            location,
            places,
        })
    }

    fn stored(&self, served_as: &str, artifact: &str) -> Option<(String, Places)> {
        let sha256 = &self.state.artifact(artifact)?.sha256;
        Some((
            pinned(served_as, sha256),
            Places::of(self.placement, sha256),
        ))
    }
}
