//! Reads what a script has left in its folder.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read as _;
use std::path::Path;

use muster_agent_protocol::mask::Mask;
use muster_agent_protocol::messages::{OUTPUT_OCTETS_MAX, OUTPUTS_MAX, ScriptEnding};
use nix::sys::statvfs::{FsFlags, statvfs};

/// Where scripts write, besides their own folder.
const USUAL_PLACES: [&str; 4] = ["/", "/var", "/tmp", "/boot"];

/// The ending of a script, without its ticket and its log. `failure` is why it has failed.
pub fn read(work: &Path, failure: Option<String>, mask: &Mask) -> ScriptEnding {
    let done = failure.is_none();
    let failure = failure.map(|why| with_full_disk(why, work));
    let said = text(&work.join("message")).map(|it| mask.text(&it));
    let (mut secrets, plain): (BTreeMap<_, _>, _) = outputs(&work.join("outputs"))
        .into_iter()
        .partition(|(_, it)| mask.finds(it));
    secrets.extend(outputs(&work.join("secrets")));
    ScriptEnding {
        done,
        reboot: asks_for(work, "reboot"),
        again: asks_for(work, "again"),
        message: Vec::from_iter(failure.into_iter().chain(said)).join(": "),
        outputs: plain,
        secrets,
        ..ScriptEnding::default()
    }
}

/// A script works in this folder, and may make a folder or a link with such a name for other reasons.
fn asks_for(work: &Path, name: &str) -> bool {
    fs::symlink_metadata(work.join(name)).is_ok_and(|it| it.is_file())
}

fn with_full_disk(why: String, work: &Path) -> String {
    let mut places = USUAL_PLACES.into_iter().map(Path::new).chain([work]);
    match places.find(|it| is_full(it)) {
        Some(place) => format!("{why}, and the disk of {} is full", place.display()),
        None => why,
    }
}

/// A file system that does not count its blocks or its files says 0 for all of them.
fn is_full(place: &Path) -> bool {
    statvfs(place).is_ok_and(|disk| {
        let lacks_blocks = disk.blocks() > 0 && disk.blocks_available() == 0;
        let lacks_files = disk.files() > 0 && disk.files_available() == 0;
        (lacks_blocks || lacks_files) && !disk.flags().contains(FsFlags::ST_RDONLY)
    })
}

/// The beginning of a file, without its last line end. It is long enough for a node to see that it is too long.
fn text(file: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    file.is_file()
        .then(|| File::open(file))?
        .ok()?
        .take(OUTPUT_OCTETS_MAX as u64 + 2)
        .read_to_end(&mut bytes)
        .ok()?;
    Some(String::from_utf8_lossy(bytes.strip_suffix(b"\n").unwrap_or(&bytes)).into_owned())
}

/// The files of a folder, up to the first one that is beyond the limits of a node.
pub fn outputs(dir: &Path) -> BTreeMap<String, String> {
    let (mut all, mut octets) = (BTreeMap::new(), 0);
    for file in fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .take(OUTPUTS_MAX + 1)
    {
        if let Some(text) = text(&file.path()).filter(|_| octets <= OUTPUT_OCTETS_MAX) {
            octets += text.len();
            all.insert(file.file_name().to_string_lossy().into_owned(), text);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_regular_file_asks_for_a_reboot_or_another_run() {
        let work = tempfile::tempdir().unwrap();
        let work = work.path();
        let asked = || {
            let ending = read(work, None, &Mask::default());
            [ending.reboot, ending.again]
        };
        fs::write(work.join("script"), "").unwrap();
        fs::create_dir(work.join("reboot")).unwrap();
        std::os::unix::fs::symlink("script", work.join("again")).unwrap();
        assert_eq!(asked(), [false, false]);

        fs::remove_dir(work.join("reboot")).unwrap();
        fs::write(work.join("reboot"), "").unwrap();
        assert_eq!(asked(), [true, false]);
    }
}
