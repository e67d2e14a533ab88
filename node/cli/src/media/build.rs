//! Builds the media that no publisher offers. Only Muster's own scripts run here: content chooses a recipe, and never
//! brings code to the operator's host.

use std::fs::{self, OpenOptions};
use std::io::{self, BufRead as _, BufReader, IsTerminal as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use muster_content::media::rules::Recipe;
use muster_model::Arch;

use super::AgentFile;
use crate::{CliError, progress};

macro_rules! scripts {
    ($($name:literal),*) => {
        &[$(($name, include_str!(concat!("../../../../deploy/media/", $name)))),*]
    };
}

/// `medium.sh` and all that it runs.
const SCRIPTS: &[(&str, &str)] = scripts![
    "medium.sh",
    "assemble.sh",
    "bootstrap.sh",
    "busybox.sh",
    "container-image.sh",
    "debian.sh",
    "discovery.sh",
    "diskless-image.sh",
    "diskless.sh",
    "image.sh",
    "installer-checks.sh",
    "installer-uefi.sh",
    "installer.sh",
    "netboot.sh",
    "network-arguments.sh",
    "repair-cloud-init.sh",
    "repair-keys.sh",
    "repair-network.sh",
    "repair.sh",
    "rescue.sh",
    "root-archive.sh",
    "root-checks.sh",
    "shared-repairs.sh",
    "target.sh"
];

/// How long a build may print nothing into a log.
const LOG_SILENCE: Duration = Duration::from_secs(15);

/// The exit code with which `medium.sh` refuses its input.
const REFUSED: i32 = 2;

/// The flags of `media add` for media that are built.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(id = "build")]
pub struct MediaBuildOptions {
    /// Your own disk image with cloud-init: qcow2, or raw, also compressed with gzip, xz or zstd.
    #[arg(long, value_name = "FILE")]
    disk: Option<PathBuf>,
    /// A root file system with cloud-init: a tar archive, also with gzip, xz or zstd; the archive of a container image; or
    /// docker://REGISTRY/NAME:TAG. Without FILE, Debian is built in this form.
    #[arg(long, value_name = "FILE", conflicts_with = "disk")]
    #[allow(clippy::option_option)] // This is how clap takes a flag whose value is optional.
    root: Option<Option<PathBuf>>,
    /// A private key that may stay in the image of --root, although every host on the boot network can read it. Can be repeated.
    #[arg(long = "allow-key", value_name = "PATH", requires = "root")]
    allowed_keys: Vec<String>,
    /// The agent for an installer image that is built [default: $MUSTER_AGENT, `muster-agent` or `muster-agent-arm64` beside this program, or that of the package].
    #[arg(long, value_name = "FILE")]
    agent: Option<PathBuf>,
    /// A further Debian package for an installer image that is built, such as firmware. Can be repeated.
    #[arg(long = "package", value_name = "NAME", value_parser = package)]
    packages: Vec<String>,
    /// Builds the installer image from new packages, even if this host has built it before.
    #[arg(long)]
    rebuild: bool,
}

impl MediaBuildOptions {
    /// Whether one of the flags was given.
    pub fn any(&self) -> bool {
        self.disk.is_some()
            || self.root.is_some()
            || self.agent.is_some()
            || !self.packages.is_empty()
            || self.rebuild
    }

    /// What to call the OS of an image: the name of its file without the endings, or the OS that the scripts build.
    pub fn title(&self, recipe: &Recipe) -> Option<String> {
        const ENDINGS: [&str; 8] = [
            ".gz", ".xz", ".zst", ".tgz", ".tar", ".img", ".raw", ".qcow2",
        ];
        let Some(file) = self.disk.as_ref().or(self.root.iter().flatten().next()) else {
            return (*recipe == Recipe::Disk).then(|| "Debian 12".to_owned());
        };
        // Lists show the version of a diskless OS, which begins with this name.
        let name = file
            .file_name()
            .filter(|_| *recipe != Recipe::Diskless)?
            .to_str()?;
        let name = name.split_once("@sha256:").map_or(name, |(name, _)| name);
        let stem = ENDINGS.iter().fold(name, |name, ending| {
            name.strip_suffix(ending).unwrap_or(name)
        });
        Some(stem.to_owned())
    }
}

/// Fills the empty directory `out` with the files of a medium, among them `disk_image` if it has one. The scripts show their progress on stderr.
pub fn make(
    recipe: &Recipe,
    options: &MediaBuildOptions,
    (arch, disk_image): (Arch, &str),
    mirror: Option<&str>,
    proxy: Option<&str>,
    out: &Path,
) -> Result<(), CliError> {
    if *recipe == Recipe::Diskless && options.disk.is_some() {
        return Err(CliError::Usage(
            "a disk image cannot run from memory; give a root archive or a container image with --root".to_owned(),
        ));
    }
    let takes_image = matches!(recipe, Recipe::Disk | Recipe::Diskless);
    if !takes_image && (options.disk.is_some() || options.root.is_some()) {
        return Err(CliError::Usage(
            "this OS writes no image; leave out --disk and --root".to_owned(),
        ));
    }
    let cannot_run = |error| CliError::Failed(format!("cannot run the build scripts: {error}"));
    let scripts = unpack().map_err(cannot_run)?;
    let mut command = Command::new("bash");
    command.arg(scripts.path().join("medium.sh"));
    command.args(options.rebuild.then_some("--rebuild"));
    if let Some(disk) = &options.disk {
        command.arg("--disk").arg(own_file("--disk", disk)?);
    }
    if let Some(Some(archive)) = &options.root {
        command.arg("--root").arg(root_source(archive)?);
    }
    command.arg(match recipe {
        Recipe::Disk if options.root.is_some() => "root",
        Recipe::Disk => "disk",
        Recipe::Diskless => "diskless",
        Recipe::Live => "live",
        Recipe::Discovery => "discovery",
    });
    let agent = AgentFile::find(options.agent.as_deref(), Some(arch), "add --agent")?;
    command
        .env("AGENT", agent.path)
        .env("DISK_IMAGE", disk_image);
    command.arg(out).args(&options.packages);
    command.env("MUSTER_ARCH", arch.to_string());
    command.env("ALLOWED_KEYS", options.allowed_keys.join("\n"));
    command.env("MIRROR", mirror.unwrap_or_default());
    if let Some(proxy) = proxy {
        command.env("http_proxy", proxy).env("https_proxy", proxy);
    }
    let status = run_with_progress(command);
    let problem = "the installer image was not built; the reason is above".to_owned();
    match status.map_err(cannot_run)?.code() {
        Some(0) => Ok(()),
        Some(REFUSED) => Err(CliError::Usage(problem)),
        _ => Err(CliError::Failed(problem)),
    }
}

/// Prints each line of the scripts with the elapsed time. A log also gets a line for each long silence.
fn run_with_progress(mut command: Command) -> io::Result<ExitStatus> {
    let (reader, writer) = io::pipe()?;
    let mut child = command
        .stdin(Stdio::null())
        .stdout(writer.try_clone()?)
        .stderr(writer)
        .spawn()?;
    // It holds the pipe open.
    drop(command);
    let (sender, lines) = mpsc::channel();
    std::thread::spawn(move || {
        BufReader::new(reader)
            .split(b'\n')
            .map_while(Result::ok)
            .try_for_each(|line| sender.send(line))
    });
    let (started, is_terminal) = (Instant::now(), io::stdout().is_terminal());
    let print = |text: &str| eprintln!("{}  {text}", progress::clock(started.elapsed()));
    loop {
        match lines.recv_timeout(if is_terminal {
            progress::TICK
        } else {
            LOG_SILENCE
        }) {
            Ok(line) => print(&String::from_utf8_lossy(&line)),
            Err(RecvTimeoutError::Timeout) if is_terminal => progress::tick(),
            Err(RecvTimeoutError::Timeout) => print("still building"),
            Err(RecvTimeoutError::Disconnected) => return child.wait(),
        }
    }
}

/// The user's root archive, or an image in a registry. skopeo would ask Docker Hub for one that names no registry.
fn root_source(given: &Path) -> Result<PathBuf, CliError> {
    let Some(reference) = given
        .to_str()
        .and_then(|text| text.strip_prefix("docker://"))
    else {
        return match given.exists() || !given.to_string_lossy().contains(':') {
            true => own_file("--root", given),
            false => Err(CliError::Usage(format!(
                "--root {}: there is no such file; give the path of an archive, or docker://REGISTRY/NAME:TAG",
                given.display()
            ))),
        };
    };
    let problem = match reference.split_once('/') {
        Some((host, _)) if host.contains('@') => {
            "leave out the login, and run `sudo skopeo login REGISTRY` first"
        }
        Some((host, _)) if host.contains(['.', ':']) || host == "localhost" => {
            return Ok(given.to_owned());
        }
        _ => "name the registry too, as in docker://registry.example.org/os/compute:12",
    };
    Err(CliError::Usage(format!("--root: {problem}")))
}

/// The absolute path of the user's image, which no tool takes for a flag or a URL.
fn own_file(flag: &str, file: &Path) -> Result<PathBuf, CliError> {
    let refused = |problem: &str| CliError::Usage(format!("{flag} {}: {problem}", file.display()));
    if file.is_dir() {
        return Err(refused("this is a directory; name an image or an archive"));
    }
    if !file.is_file() {
        return Err(refused("there is no such file; download the image first"));
    }
    let readable = fs::File::open(file).and_then(|_| std::path::absolute(file));
    readable.map_err(|error| refused(&error.to_string()))
}

fn unpack() -> io::Result<tempfile::TempDir> {
    let dir = tempfile::tempdir()?;
    let mut new = OpenOptions::new();
    new.write(true).create_new(true).mode(0o700);
    for (name, text) in SCRIPTS {
        new.open(dir.path().join(name))?
            .write_all(text.as_bytes())?;
    }
    Ok(dir)
}

/// Debian Policy §5.6.1.
fn package(name: &str) -> Result<String, &'static str> {
    let plain = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit();
    let is_name = name.starts_with(plain) && name.chars().all(|it| plain(it) || "+-.".contains(it));
    let problem = "give the name of one Debian package, such as `firmware-bnx2x`";
    is_name.then(|| name.to_owned()).ok_or(problem)
}
