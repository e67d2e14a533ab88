//! Checks the sections of a kickstart file, and whether each line can stand in its section. It knows no options of commands.

use super::AnswerFault;

pub const END: &str = "%end";
const PACKAGES: &str = "%packages";

/// The sections that pykickstart notices even within another one.
const SECTIONS: [&str; 6] = [
    PACKAGES,
    "%pre",
    "%pre-install",
    "%post",
    "%onerror",
    "%traceback",
];

const INCLUDES: [&str; 2] = ["%include", "%ksappend"];

/// The commands of pykickstart 3.78 for RHEL and Fedora. A later version may know more.
const COMMANDS: &str = "auth authconfig authselect autopart autostep bootc bootloader btrfs cdrom clearpart cmdline \
    device deviceprobe dmraid driverdisk eula fcoe firewall firstboot graphical group halt harddrive hmc ignoredisk \
    install iscsi iscsiname keyboard lang liveimg logging logvol mediacheck method module mount multipath network nfs \
    nvdimm ostreecontainer ostreesetup part partition poweroff raid rdp realm reboot repo reqpart rescue rhsm rootpw \
    selinux services shutdown skipx snapshot sshkey sshpw stratisfs stratispool text timesource timezone updates url \
    user vnc volgroup xconfig zerombr zfcp zipl";

/// The commands with which hardly a line of another kind of file begins.
const TYPICAL_COMMANDS: &str = "autopart bootloader clearpart firstboot ignoredisk keyboard lang liveimg logvol ostreecontainer \
    ostreesetup part rootpw sshkey timezone volgroup zerombr";

struct Section<'a> {
    line: usize,
    header: &'a str,
    /// Whether it includes a file, which may end it.
    has_include: bool,
}

impl Section<'_> {
    fn unended(&self) -> AnswerFault {
        AnswerFault {
            is_fatal: !self.has_include,
            ..AnswerFault::doubt(self.line, "this section has no `%end`")
        }
    }
}

pub fn check(text: &str) -> Vec<AnswerFault> {
    let (mut faults, mut section) = (Vec::new(), None::<Section<'_>>);
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        let Some(word) = line
            .split_whitespace()
            .next()
            .filter(|word| !word.starts_with('#'))
        else {
            continue;
        };
        if word == END {
            section = None;
        } else if INCLUDES.contains(&word) {
            section
                .iter_mut()
                .for_each(|section| section.has_include = true);
        } else if SECTIONS.contains(&word) || (section.is_none() && word.starts_with('%')) {
            let before = section.replace(Section {
                line: number,
                header: line,
                has_include: false,
            });
            faults.extend(before.map(|before| AnswerFault {
                line: number,
                problem: "a section begins here, but the one before has no `%end`".to_owned(),
                ..before.unended()
            }));
        } else if let Some(section) = &section {
            faults.extend(check_package(section, number, line));
        } else {
            faults.extend(check_command(number, word));
        }
    }
    faults.extend(section.map(|section| section.unended()));
    faults
}

/// Whether a text has two different commands that only a kickstart has. One with `liveimg` needs no section.
pub fn has_typical_commands(text: &str) -> bool {
    let has = |command: &&str| {
        text.lines()
            .any(|line| line.split_whitespace().next() == Some(command))
    };
    TYPICAL_COMMANDS.split_whitespace().filter(has).count() >= 2
}

fn check_command(number: usize, word: &str) -> Option<AnswerFault> {
    if word.contains([':', '{', '[', '=', '@']) || ["-", "d-i"].contains(&word) {
        return Some(AnswerFault::fatal(
            number,
            "this is not a kickstart command",
        ));
    }
    let problem = "the installer stops if it does not know this command; check its spelling";
    let is_known = COMMANDS.split_whitespace().any(|command| command == word);
    (!is_known).then(|| AnswerFault::doubt(number, problem))
}

/// The whole line counts as the name of a package, and the installer stops if it finds none.
fn check_package(section: &Section<'_>, number: usize, line: &str) -> Option<AnswerFault> {
    let name = line.split('#').next()?.trim();
    let is_name = name.starts_with('@') || !(name.contains(' ') || name.ends_with(':'));
    if is_name || !section.header.starts_with(PACKAGES) {
        return None;
    }
    let is_command = name.contains(" --") && !name.starts_with('-');
    let problem = "this line is in `%packages`, but is not one package; put commands between the lines `%end` and `%packages`";
    Some(AnswerFault {
        is_fatal: is_command && !section.header.contains("--ignoremissing"),
        ..AnswerFault::doubt(number, problem)
    })
}
