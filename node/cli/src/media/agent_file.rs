//! Finds the program of the agent on this host, and makes sure that no machine gets one that it cannot run.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use muster_model::Arch;

use crate::CliError;

/// Where the packages have the agent.
const PACKAGED: &str = "/usr/lib/muster";

/// The program of the agent.
pub struct AgentFile {
    /// Its absolute path.
    pub path: PathBuf,
    /// What it is built for.
    pub arch: Arch,
}

impl AgentFile {
    /// The file that the user has named, or else the one that came with this program. It must be for `wanted`.
    /// `how_to_name` is the advice that comes before the path of such a file.
    pub fn find(
        given: Option<&Path>,
        wanted: Option<Arch>,
        how_to_name: &str,
    ) -> Result<Self, CliError> {
        let usual = wanted.unwrap_or_default();
        let path = given.map(Path::to_owned).or_else(|| installed(usual));
        let Some(path) = path.and_then(|path| path.canonicalize().ok()) else {
            let suffix = suffix(usual);
            return Err(CliError::Usage(format!(
                "the agent is not there; get it from a release or run `make agent{suffix}` in a clone of Muster, then \
                 {how_to_name} target/bin/muster-agent{suffix}"
            )));
        };
        match arch_of(&path).filter(|arch| wanted.is_none_or(|wanted| wanted == *arch)) {
            Some(arch) => Ok(Self { path, arch }),
            None => Err(CliError::Usage(format!(
                "{} is no Linux program for {}",
                path.display(),
                wanted.map_or_else(|| "x86_64 or arm64".to_owned(), |arch| arch.to_string())
            ))),
        }
    }
}

/// What the names of the file and of its make target end with.
fn suffix(arch: Arch) -> &'static str {
    match arch {
        Arch::X86_64 => "",
        Arch::Arm64 => "-arm64",
    }
}

fn installed(arch: Arch) -> Option<PathBuf> {
    let name = format!("muster-agent{}", suffix(arch));
    let beside = std::env::current_exe().map(|own| own.with_file_name(&name));
    let named = std::env::var_os("MUSTER_AGENT").map(PathBuf::from);
    let named = named.filter(|path| arch_of(path) == Some(arch));
    let mut places = named
        .into_iter()
        .chain(beside)
        .chain([Path::new(PACKAGED).join(&name)]);
    places.find(|path| path.is_file())
}

/// Reads the low byte of the field `e_machine` of an ELF header.
fn arch_of(program: &Path) -> Option<Arch> {
    let mut header = [0; 19];
    File::open(program).ok()?.read_exact(&mut header).ok()?;
    match header {
        [0x7f, b'E', b'L', b'F', .., 62] => Some(Arch::X86_64),
        [0x7f, b'E', b'L', b'F', .., 183] => Some(Arch::Arm64),
        _ => None,
    }
}
