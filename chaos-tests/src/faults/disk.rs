//! Disks that lose power or fail. Each is a file system in an image file, and holds the data directory of one node. At
//! any moment, the image has what was synced and little else.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use nix::errno::Errno;
use nix::libc;
use nix::mount::{MntFlags, umount2};
use nix::sys::statvfs::statvfs;

use crate::lab::{Lab, run};

/// The size of a node's disk; the file is sparse.
const SIZE: u64 = 1 << 30;

/// The free space that a full disk has left.
const LEFT: u64 = 2 << 20;

/// Linux's `EXT4_IOC_SHUTDOWN`, and the flag that stops all further writes to the disk.
const SHUTDOWN: libc::Ioctl = 0x8004_587d;
const NO_LOG_FLUSH: u32 = 2;

/// A file system in a file, mounted on a directory.
#[derive(Debug)]
pub struct LoopDisk {
    image: PathBuf,
    at: PathBuf,
}

impl LoopDisk {
    /// Makes a disk and mounts it where a node of this name keeps its data.
    pub fn for_node(lab: &Lab, name: &str) -> Result<Self> {
        Self::of_size(lab, name, SIZE)
    }

    /// As [`LoopDisk::for_node`], with a total of `size` bytes.
    pub fn of_size(lab: &Lab, name: &str, size: u64) -> Result<Self> {
        let image = lab.dir().join(format!("{name}.img"));
        let file = File::create(&image).context("making an image")?;
        file.set_len(size).context("making room in an image")?;
        run(Command::new("mkfs.ext4")
            .args(["-q", "-E", "nodiscard"])
            .arg(&image))?;
        Self::mount(image, lab.dir().join(name))
    }

    /// The journal commits by itself only after ten minutes: what reaches the image was synced.
    fn mount(image: PathBuf, at: PathBuf) -> Result<Self> {
        fs::create_dir_all(&at).with_context(|| format!("making {}", at.display()))?;
        run(Command::new("mount")
            .args(["-o", "loop,commit=600,noatime,errors=remount-ro"])
            .arg(&image)
            .arg(&at))?;
        Ok(Self { image, at })
    }

    /// From now on reads, writes and syncs fail with EIO.
    pub fn fail(&self) -> Result<()> {
        let dir = File::open(&self.at).context("opening the disk")?;
        // SAFETY: the call reads one u32, which lives until it returns.
        let done = unsafe { libc::ioctl(dir.as_raw_fd(), SHUTDOWN, &NO_LOG_FLUSH) };
        Errno::result(done).context("shutting the disk down")?;
        Ok(())
    }

    /// Makes the file system read-only by an error, as a broken disk would.
    pub fn become_read_only(&self) -> Result<()> {
        let mounts = fs::read_to_string("/proc/self/mounts").context("reading the mounts")?;
        let mount = mounts.lines().map(|line| line.split(' '));
        let device = mount
            .filter_map(|mut fields| Some((fields.next()?, fields.next()?)))
            .find(|(_, at)| Path::new(at) == self.at)
            .and_then(|(device, _)| Path::new(device).file_name())
            .context("the disk is not mounted")?;
        let trigger = Path::new("/sys/fs/ext4").join(device);
        fs::write(trigger.join("trigger_fs_error"), "1").context("making an error")?;
        let written = fs::write(self.at.join("written"), "");
        ensure!(written.is_err(), "the disk can be written to still");
        Ok(())
    }

    /// Fills the disk almost completely, until the result is dropped.
    pub fn fill(&self) -> Result<Filled> {
        self.fill_but(LEFT)
    }

    /// Fills the disk until only `octets` bytes are free. Dropping the result frees the space.
    pub fn fill_but(&self, octets: u64) -> Result<Filled> {
        let found = statvfs(&self.at).context("looking at the disk")?;
        let left = found.blocks_available() * found.fragment_size();
        let path = self.at.join("filler");
        let length = left.saturating_sub(octets).to_string();
        run(Command::new("fallocate")
            .arg("--length")
            .arg(length)
            .arg(&path))?;
        Ok(Filled(path))
    }

    /// Blocks every write and sync until the result is dropped.
    pub fn hang(&self) -> Result<Hanging> {
        hang(&self.at)
    }

    /// Returns a function that does what [`LoopDisk::hang`] does. It can be called repeatedly while the disk exists.
    pub fn staller(&self) -> impl Fn() -> Result<Hanging> + Send + use<> {
        let at = self.at.clone();
        move || hang(&at)
    }

    /// Replaces a failed disk by a copy. Other processes may hold the old mount, and mounting it again would keep the
    /// failure. Its node must not run.
    pub fn repair(self) -> Result<Self> {
        let image = self.image.clone();
        self.restore(&image)
    }

    /// Throws a disk away. Nothing may use it any more.
    pub fn discard(self) -> Result<()> {
        fs::remove_file(&self.image).context("removing an image")
    }

    /// Writes out all that was written so far, as minutes without a power cut would.
    pub fn settle(&self) -> Result<()> {
        run(Command::new("sync").arg("-f").arg(&self.at)).map(drop)
    }

    /// Takes a named snapshot of what a power cut at this moment would leave.
    pub fn snapshot(&self, name: &str) -> Result<PathBuf> {
        let snapshot = self.image.with_extension(name);
        copy(&self.image, &snapshot)?;
        Ok(snapshot)
    }

    /// Rolls back to a snapshot. Nothing may use the disk meanwhile.
    pub fn restore(self, snapshot: &Path) -> Result<Self> {
        let (image, at) = (self.image.clone(), self.at.clone());
        // The kernel may still write to the old image file.
        let next = image.with_extension("next");
        copy(snapshot, &next)?;
        drop(self);
        fs::rename(&next, &image).context("putting a snapshot in place")?;
        Self::mount(image, at)
    }
}

fn hang(at: &Path) -> Result<Hanging> {
    run(Command::new("fsfreeze").arg("--freeze").arg(at))?;
    Ok(Hanging(at.to_owned()))
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    run(Command::new("cp").arg("--sparse=always").arg(from).arg(to)).map(drop)
}

impl Drop for LoopDisk {
    fn drop(&mut self) {
        // The mount is detached at once, even if it is in use.
        let _ = umount2(&self.at, MntFlags::MNT_DETACH);
    }
}

/// A full disk.
#[derive(Debug)]
pub struct Filled(PathBuf);

impl Drop for Filled {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.0) {
            eprintln!("cannot remove {}: {error:#}", self.0.display());
        }
    }
}

/// A frozen disk.
#[derive(Debug)]
pub struct Hanging(PathBuf);

impl Drop for Hanging {
    fn drop(&mut self) {
        if let Err(error) = run(Command::new("fsfreeze").arg("--unfreeze").arg(&self.0)) {
            eprintln!("cannot thaw {}: {error:#}", self.0.display());
        }
    }
}
