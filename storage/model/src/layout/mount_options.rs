//! Which mount options each file system takes. The lists follow mount(8), swapon(8), and the kernel's `ext4_param_specs`
//! and `xfs_fs_parameters`. A later kernel may know more.

use super::{DiskGroup, FileSystem, Volume};

/// The most findings of each kind, so that a long list of options gives no huge answer.
const FINDINGS_MAX: usize = 50;

/// What mount, swapon, systemd and the kernel take for any file system.
const GENERAL: &str = "_netdev async atime auto comment context defaults defcontext dev diratime dirsync discard exec \
    fscontext group iversion lazytime loud mand noatime noauto nodev nodiratime noexec nofail noiversion nolazytime nomand \
    norelatime nostrictatime nosuid nosymfollow nouser owner pri relatime ro rootcontext rw seclabel silent strictatime suid \
    sw sync user users";

const EXT4_AND_XFS: &str = "bsdgroups dax grpid grpquota nodiscard nogrpid noquota norecovery prjquota quota sysvgroups usrquota";

const ONLY_EXT4: &str = "acl auto_da_alloc barrier block_validity commit data data_err delalloc dioread_lock \
    dioread_nolock errors grpjquota i_version init_itable inode_readahead_blks journal_async_commit journal_checksum \
    journal_ioprio jqfmt max_batch_time max_dir_size_kb min_batch_time noacl noauto_da_alloc nobarrier noblock_validity \
    nodelalloc noinit_itable nojournal_checksum noload nombcache nouser_xattr resgid resuid stripe user_xattr usrjquota";

const ONLY_XFS: &str = "allocsize attr2 filestreams gqnoenforce gquota inode32 inode64 largeio logbsize logbufs noalign \
    nolargeio nouuid pqnoenforce pquota qnoenforce sunit swalloc swidth uqnoenforce uquota wsync";

/// What is wrong with the mount options of a layout.
#[derive(Default)]
pub(super) struct OptionFindings {
    /// The kernel would not mount these volumes.
    pub errors: Vec<String>,
    /// Options that are in no list.
    pub warnings: Vec<String>,
}

pub(super) fn check(groups: &[DiskGroup]) -> OptionFindings {
    let mut findings = OptionFindings::default();
    for group in groups {
        for volume in &group.volumes {
            for option in volume.options.joined().split(',') {
                findings.check_option(group, volume, option);
            }
        }
    }
    findings
}

impl OptionFindings {
    fn check_option(&mut self, group: &DiskGroup, volume: &Volume, option: &str) {
        let key = option.split_once('=').map_or(option, |(key, _)| key);
        let is_in = |list: &str| list.split(' ').any(|known| known == key);
        let name = volume.name();
        let needed = match volume.file_system() {
            FileSystem::Xfs if is_in(ONLY_EXT4) => Some(FileSystem::Ext4),
            FileSystem::Ext4 if is_in(ONLY_XFS) => Some(FileSystem::Xfs),
            // This needs features that the installers of the vendors do not turn on. Muster formats kept volumes itself.
            FileSystem::Ext4 if key == "prjquota" && !group.keep => Some(FileSystem::Xfs),
            _ => None,
        };
        let is_known = key.to_ascii_lowercase().starts_with("x-")
            || [GENERAL, EXT4_AND_XFS, ONLY_EXT4, ONLY_XFS]
                .into_iter()
                .any(is_in);
        if let Some(needed) = needed {
            if self.errors.len() < FINDINGS_MAX {
                self.errors.push(format!(
                    "volume `{name}` cannot be mounted, because its {} does not take the option `{option}`; take that out, \
                     or use `fs: {}`",
                    volume.file_system().name(),
                    needed.name()
                ));
            }
        } else if !is_known && self.warnings.len() < FINDINGS_MAX {
            self.warnings.push(format!(
                "volume `{name}` has the unknown option `{option}`, with which it may not be mounted"
            ));
        }
    }
}
