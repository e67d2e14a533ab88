//! What can be wrong in a layout, whatever the machine is. Names, paths and options end up in scripts and answer
//! files, so they have only harmless characters.

use std::collections::BTreeSet;

use super::plan::{least_size, selectors};
use super::{BOOT, DiskGroup, FileSystem, NAME_MAX, ROOT, Volume, VolumeSize};

const GROUPS_MAX: usize = 128;
const VOLUMES_MAX: usize = 64;

/// These must be part of the root file system, or belong to the kernel or to Muster.
const NO_MOUNT_POINTS: &str =
    "/bin /boot /dev /etc /lib /lib64 /proc /run /sbin /sys /var/lock /var/run";

/// An install writes to these folders, and to all below the second ones. A kept volume would hide that.
const WRITTEN_FOLDERS: &str = "/ /tmp /var /var/cache /var/lib /var/log /var/tmp";
const WRITTEN_TREES: &str = "/root /usr /var/lib/apt /var/lib/cloud /var/lib/dnf /var/lib/dpkg /var/lib/rpm /var/lib/selinux \
    /var/lib/systemd";

/// No OS starts with these options on these mount points.
const FATAL_OPTIONS: [(&str, &str); 4] = [
    ("/", "noexec"),
    ("/", "ro"),
    ("/usr", "noexec"),
    ("/var", "ro"),
];

pub(super) fn problems(groups: &[DiskGroup]) -> Vec<String> {
    if groups.len() > GROUPS_MAX || groups.iter().any(|group| group.volumes.len() > VOLUMES_MAX) {
        return vec![format!(
            "a layout can have {GROUPS_MAX} groups of disks, each with {VOLUMES_MAX} volumes"
        )];
    }
    let mut problems = Vec::new();
    if !groups.iter().any(DiskGroup::is_for_os) {
        problems.push("no volume has `mount: /`".to_owned());
    }
    let mut mounts = BTreeSet::new();
    for (group, number) in groups.iter().zip(1..) {
        let mut own = disk_problems(group);
        own.extend(size_problems(group));
        for volume in &group.volumes {
            own.extend(mount_problem(group, volume));
            own.extend(format_problem(volume));
            if let Some(mount) = volume.mount().filter(|mount| !mounts.insert(*mount)) {
                own.push(format!("{mount:?} is mounted twice"));
            }
        }
        problems.extend(
            own.iter()
                .map(|problem| format!("group {number}: {problem}")),
        );
    }
    problems
}

fn is_made_of(text: &str, others: &str) -> bool {
    text.chars()
        .all(|sign| sign.is_ascii_alphanumeric() || others.contains(sign))
}

fn disk_problems(group: &DiskGroup) -> Vec<String> {
    let mut problems = Vec::new();
    let name = group.name();
    if !name.starts_with(|sign: char| sign.is_ascii_alphabetic())
        || !is_made_of(&name, "_-")
        || name.len() > NAME_MAX
    {
        problems.push(format!(
            "`name` must begin with a letter, and have up to {NAME_MAX} letters, digits, hyphens and underscores"
        ));
    }
    match &group.disks {
        Some(disks) => problems.extend(selectors(group, Some(disks)).err()),
        None if group.is_for_os() => {}
        None => problems.push(
            "`disks` is missing; only the group with `/` can take them from param `install-disk`"
                .to_owned(),
        ),
    }
    problems
}

fn size_problems(group: &DiskGroup) -> Vec<String> {
    let (mut percent, mut rests, mut others) = (0, 0, 0);
    for volume in group.data_volumes() {
        match volume.size {
            VolumeSize::Share(share) => percent += share,
            VolumeSize::Rest => rests += 1,
            VolumeSize::Fixed(_) => others += 1,
        }
    }
    let mut problems = Vec::new();
    if group.volumes.is_empty() {
        problems.push("it has no volumes; leave out a disk that is not to be written".to_owned());
    }
    if rests > 1 {
        problems.push("only one volume can take the rest; give the others a `size`".to_owned());
    }
    if percent > 100 || (percent == 100 && rests + others > 0) {
        problems.push(format!(
            "its shares add up to {percent}%, so not all volumes fit"
        ));
    }
    problems
}

fn mount_problem(group: &DiskGroup, volume: &Volume) -> Option<String> {
    let Some(mount) = volume.mount() else {
        return (!volume.is_swap()).then(|| "a volume needs `mount`, or `fs: swap`".to_owned());
    };
    let is_below = |folder: &str| {
        mount
            .strip_prefix(folder)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let is_folder = |name: &str| !["", ".", ".."].contains(&name) && is_made_of(name, "_.-");
    let is_path = mount == ROOT
        || mount
            .strip_prefix('/')
            .is_some_and(|rest| rest.split('/').all(is_folder));
    let problem = if !is_path {
        "is not an absolute path of letters, digits, dots, hyphens and underscores"
    } else if volume.is_swap() {
        "has `fs: swap`, which is not mounted"
    } else if mount == BOOT {
        let is_fixed = matches!(volume.size, VolumeSize::Fixed(_));
        if is_fixed && group.is_for_os() {
            return None;
        }
        "needs a fixed size, and must be in the group with `/`; without it, Muster adds one"
    } else if is_below("/boot/efi") {
        "is added by Muster; leave it out"
    } else if NO_MOUNT_POINTS.split(' ').any(is_below) {
        "cannot be a file system of its own"
    } else if group.keep
        && (WRITTEN_FOLDERS.split(' ').any(|folder| folder == mount)
            || WRITTEN_TREES.split(' ').any(is_below))
    {
        "cannot be kept, because the install writes to it"
    } else {
        return None;
    };
    Some(format!("{mount:?} {problem}"))
}

fn format_problem(volume: &Volume) -> Option<String> {
    let (name, least) = (volume.name(), least_size(volume));
    let options = volume.options.joined();
    let mut fatal = options
        .split(',')
        .filter(|option| FATAL_OPTIONS.contains(&(volume.mount().unwrap_or_default(), option)));
    if let Some(option) = fatal.next() {
        Some(format!(
            "no OS starts with the option `{option}` on volume `{name}`"
        ))
    } else if !is_made_of(&options, ",=_.:/@+-") {
        Some(format!(
            "the options of volume `{name}` can have only letters, digits and = _ . : / @ + -"
        ))
    } else if volume.is_swap() && volume.fs.is_some_and(|given| given != FileSystem::Swap) {
        Some("`mount: swap` takes no other `fs`".to_owned())
    } else if matches!(volume.size, VolumeSize::Fixed(size) if size < least) {
        Some(format!("volume `{name}` needs at least {least} MiB"))
    } else {
        None
    }
}
