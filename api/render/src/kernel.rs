//! The command line of a kernel, and the names that boot loaders give its files. The kernel gets the same
//! command line from each loader.
//!
//! iPXE and pxelinux copy the line as it is. GRUB splits it into words and writes them again: it puts
//! quotes around each word that has a space, and a backslash before each quote and backslash. So we always
//! put the quotes of a value around the whole word. Kernels and programs read both forms alike. If a loader
//! cannot pass the line on unchanged, the machine is held.

mod files;
mod loaders;

use std::fmt;
use std::iter;
use std::net::IpAddr;

use muster_storage::model::{Mac, Sha256};

pub use files::{in_medium, loaded, pinned};
pub use loaders::Loaders;

/// Longest line that every loader passes on completely, in bytes. Kernels take 2048 with the 0 at the end,
/// and iPXE drops one more.
const LINE_MAX: usize = 2046;

/// Longest file name that pxelinux takes (FILENAME_MAX of Syslinux, with the 0 at its end).
pub const PXELINUX_NAME_MAX: usize = 255;

/// Why a machine with pxelinux waits if its bootenv has named initrds. Only the module `linux.c32` could load them.
pub const PXELINUX_LACKS_NAMED_INITRDS: &str =
    "pxelinux cannot load the named_initrds of this bootenv; give the machine iPXE or GRUB";

/// The settings that iPXE replaces with a value, as in `${ip}`, `${net0/mac}` or `${netX/mac:hexhyp}`. It
/// also replaces numbers, which are DHCP options. Everything else it replaces with nothing.
const SETTINGS: &str = "\
    active-scan asset board-serial buildarch busid busloc bustype cert chip cpumodel cpuvendor crosscert \
    cwduri cwuri dhcp-server dmesg dns dns6 dnssl domain errno filename gateway gateway6 hostname hwaddr \
    ifname initiator-iqn ip ip6 keep-san key keymap len6 linktype mac manufacturer memsize mtu netmask \
    next-server ntp password peerdist peerhost platform priority privkey product reverse-password \
    reverse-username root-path san-drive san-filename san-retries scriptlet serial skip-san-boot ssid \
    static-routes syslog syslog6 syslogs sysmac trust unixtime use-cached user-class username uuid \
    vendor-class version vlan vram";

/// Groups of settings whose names the firmware or a hypervisor defines, as in `${efi/SecureBoot}`.
const GROUPS: [&str; 2] = ["efi/", "guestinfo/"];

/// A boot loader, and the language of its configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// iPXE.
    Ipxe,
    /// The pxelinux of Syslinux, and its `syslinux.efi`.
    Pxelinux,
    /// GRUB 2.
    Grub,
}

impl Language {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Ipxe, Self::Pxelinux, Self::Grub];

    /// The names that the loader uses for a kernel and its initrds on a node. For iPXE these are names of
    /// files in its memory, for the others the paths from which they are fetched.
    pub fn names(self, node: IpAddr, files: &[(&str, Sha256)]) -> Vec<String> {
        let last = |path: &str| path.rsplit('/').next().unwrap_or_default().to_owned();
        let files = files.iter().enumerate();
        let all = files.clone().map(|(_, (path, _))| last(path));
        let all: Vec<String> = all.collect();
        files
            .map(|(position, (path, sha256))| match (self, node) {
                (Self::Ipxe, _) => {
                    let name = last(path);
                    match all.iter().filter(|other| **other == name).count() {
                        1 => name,
                        _ => format!("{position}-{name}"),
                    }
                }
                (Self::Pxelinux, node) => format!("{node}::/{}", pinned(path, sha256)),
                (Self::Grub, IpAddr::V4(node)) => {
                    format!("(tftp,{node})/{}", pinned(path, sha256))
                }
                (Self::Grub, IpAddr::V6(node)) => {
                    format!("(tftp,[{node}])/{}", pinned(path, sha256))
                }
            })
            .collect()
    }

    /// How many bytes the loader itself adds to the line, with these names of the kernel and its initrds.
    fn added(self, kernel: &str, initrds: &[String]) -> usize {
        let initrds = initrds.iter().map(String::len);
        match self {
            // iPXE passes this name to EFI kernels, and the names of the initrds.
            Self::Ipxe => {
                "vmlinuz ".len() + initrds.map(|name| " initrd=".len() + name).sum::<usize>()
            }
            Self::Pxelinux => {
                let initrds: usize = initrds.map(|name| name + 1).sum();
                "BOOT_IMAGE= initrd= ".len() + kernel.len() + initrds
            }
            Self::Grub => "BOOT_IMAGE= ".len() + kernel.len(),
        }
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ipxe => "iPXE",
            Self::Pxelinux => "pxelinux",
            Self::Grub => "GRUB",
        })
    }
}

/// The arguments of a kernel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KernelLine {
    words: Vec<String>,
}

impl KernelLine {
    /// Reads arguments as people write them, on one line or several.
    pub fn read(text: &str) -> Result<Self, String> {
        let odd = |c: &char| !c.is_whitespace() && !c.is_ascii_graphic();
        if let Some(odd) = text.chars().find(odd) {
            return Err(format!(
                "the kernel arguments contain the character {odd:?}, which some boot loaders change; use \
                 only printable ASCII"
            ));
        }
        let words = words(text).map(|word| whole(&word));
        let line = Self {
            words: words.filter(|word| !word.is_empty()).collect(),
        };
        let mut references = line.words.iter().flat_map(|word| references(word));
        if let Some(unknown) = references.find(|name| !is_setting(name)) {
            return Err(format!(
                "the kernel arguments contain ${{{unknown}}}, which iPXE replaces with nothing; to insert a \
                 value from Muster, write {{{{ … }}}}"
            ));
        }
        drop(references);
        match line.len() {
            length if length > LINE_MAX => Err(format!(
                "the kernel arguments are {length} bytes long, and kernels take at most {LINE_MAX}; {SHORTER}"
            )),
            _ => Ok(line),
        }
    }

    /// Its words; one that has a space has quotes around it.
    pub fn words(&self) -> impl Iterator<Item = &str> {
        self.words.iter().map(String::as_str)
    }

    /// The same without the words that name initrds for iPXE. Other loaders would look for such files.
    pub fn words_without_initrds(&self) -> impl Iterator<Item = &str> {
        self.words().filter(|word| !word.starts_with(INITRD))
    }

    /// With this NIC in `BOOTIF=01-…`, if the line has such a word. Installers set up the NIC that it names.
    #[must_use]
    pub fn booted_from(mut self, nic: Mac) -> Self {
        for word in self
            .words
            .iter_mut()
            .filter(|word| word.starts_with(BOOTIF))
        {
            *word = format!("{BOOTIF}{}", nic.to_string().replace(':', "-"));
        }
        self
    }

    /// Its length in bytes.
    fn len(&self) -> usize {
        let words: usize = self.words.iter().map(|word| word.len() + 1).sum();
        words.saturating_sub(1)
    }

    /// The loaders that cannot pass it on unchanged, each with the reason. `files` are the kernel, which comes
    /// first, and its initrds.
    pub fn held_by(&self, node: IpAddr, files: &[(String, Sha256)]) -> Vec<(Language, String)> {
        let files = files.iter().map(|(path, sha256)| (path.as_str(), *sha256));
        let files: Vec<_> = files.collect();
        let problem = |language: Language| {
            let names = language.names(node, &files);
            let (kernel, initrds) = names.split_first()?;
            Some((language, self.problem(language, kernel, initrds)?))
        };
        Language::ALL.into_iter().filter_map(problem).collect()
    }

    /// Why this loader cannot pass it on unchanged to a kernel and initrds with these names.
    pub fn problem(&self, language: Language, kernel: &str, initrds: &[String]) -> Option<String> {
        let mut files = iter::once(kernel).chain(initrds.iter().map(String::as_str));
        if language == Language::Pxelinux
            && let Some(file) = files.find(|file| file.len() > PXELINUX_NAME_MAX)
        {
            return Some(format!(
                "pxelinux cannot load {file}, because its name is too long; shorten the path of the artifact"
            ));
        }
        let mut words = self.words();
        let own = match language {
            Language::Ipxe => self
                .words()
                .flat_map(str::split_whitespace)
                .find(|word| matches!(*word, "||" | "&&" | ";") || word.starts_with('#'))
                .map(|word| format!("the word {word}, which iPXE treats as a command of its own")),
            Language::Pxelinux => words.find_map(|word| match references(word).next() {
                Some(name) => Some(format!("${{{name}}}, which only iPXE understands")),
                None if !word.starts_with(INITRD) && word.contains(INITRD) => Some(format!(
                    "the word {word}, which pxelinux would take for the name of an initrd"
                )),
                None => None,
            }),
            Language::Grub => words.find_map(|word| match references(word).next() {
                Some(name) => Some(format!("${{{name}}}, which only iPXE understands")),
                None if is_escaped(word) => Some(format!(
                    "the word {word}, in which GRUB would add a backslash before ', \" and \\"
                )),
                None => None,
            }),
        };
        if let Some(own) = own {
            return Some(format!(
                "the kernel arguments contain {own}; change kernel_args of the bootenv"
            ));
        }
        let most = LINE_MAX.saturating_sub(language.added(kernel, initrds));
        let length = self.len();
        (length > most).then(|| {
            format!(
                "the kernel arguments are {length} bytes long, and {language} takes at most {most}; {SHORTER}"
            )
        })
    }
}

impl fmt::Display for KernelLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.words.join(" "))
    }
}

/// Comes before the name of an initrd.
const INITRD: &str = "initrd=";

/// Comes before the MAC of the Ethernet NIC from which a machine has booted.
const BOOTIF: &str = "BOOTIF=01-";

/// Installers copy the words after this one to the OS that they install.
pub const KEPT_AFTER: &str = "---";

/// What to do about a line that is too long.
const SHORTER: &str = "move some of them into a file that the machine fetches";

/// Splits a text at white space, but not within quotes: kernels know no other way to write a space. White
/// space within quotes becomes one space, as iPXE does it.
fn words(text: &str) -> impl Iterator<Item = String> {
    let mut words = vec![String::new()];
    let mut inside = false;
    for c in text.chars() {
        inside ^= c == '"';
        match (words.last_mut(), c.is_whitespace()) {
            (Some(word), true) if inside => {
                if !word.ends_with(' ') {
                    word.push(' ');
                }
            }
            (_, true) => words.push(String::new()),
            (Some(word), false) => word.push(c),
            (None, false) => {}
        }
    }
    words.into_iter()
}

/// Moves the quotes of a value around the whole word, and removes them where they are not needed. Quotes
/// inside a value, as in JSON, stay.
fn whole(word: &str) -> String {
    let ended = match word.matches('"').count() % 2 {
        0 => word.to_owned(),
        _ => format!("{word}\""),
    };
    let quoted = ended.split_once('"').and_then(|(name, value)| {
        let value = value.strip_suffix('"')?;
        let is_whole = name.is_empty() || name.ends_with('=');
        (is_whole && !value.contains('"')).then(|| format!("{name}{value}"))
    });
    match quoted {
        Some(plain) if plain.contains(' ') => format!("\"{plain}\""),
        Some(plain) => plain,
        None => ended,
    }
}

/// Whether GRUB would add a backslash to a word. It does so before each backslash, and before quotes that are
/// not around the whole word. Some releases leave escapes such as `\x20` as they are, but 2.06 does not.
fn is_escaped(word: &str) -> bool {
    let plain = word.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
    plain.unwrap_or(word).contains(['\'', '"', '\\'])
}

/// The names in `${…}`, which iPXE would replace.
fn references(word: &str) -> impl Iterator<Item = &str> {
    // iPXE ignores quotes here: it looks at each part between white space.
    word.split(' ').flat_map(|part| {
        let ended = part.split_inclusive('}').filter(|it| it.ends_with('}'));
        ended.filter_map(|it| {
            let (_, name) = it.trim_end_matches('}').rsplit_once("${")?;
            Some(name)
        })
    })
}

fn is_setting(name: &str) -> bool {
    let name = name.split(':').next().unwrap_or_default();
    let last = name.rsplit('/').next().unwrap_or_default();
    SETTINGS.split(' ').any(|setting| setting == last)
        || last.starts_with(|c: char| c.is_ascii_digit())
        || GROUPS.iter().any(|group| name.starts_with(group))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    fn check(text: &str, line: &str) {
        assert_eq!(KernelLine::read(text).unwrap().to_string(), line, "{text}");
    }

    #[test]
    fn quotes_are_around_whole_words() {
        check("  quiet\n\tro  a=1 ", "quiet ro a=1");
        check(r#"a="b c" d"#, r#""a=b c" d"#);
        check(r#""a=b c" d"#, r#""a=b c" d"#);
        check(r#"a="b" ""  c"#, "a=b c");
        check("dyndbg=\"file x\n  +p\"", r#""dyndbg=file x +p""#);
        check(r#"a="b c"#, r#""a=b c""#);
        check(r#"it's="b c" a\x20b"#, r#""it's=b c" a\x20b"#);
        check(r#"root=LABEL="my disk""#, r#""root=LABEL=my disk""#);
        check("", "");
    }

    #[test]
    fn quotes_within_a_value_stay() {
        for text in [
            r#"a={"b":"c"}"#,
            r#"a=["b","c d"] e"#,
            r#"a="b","c""#,
            r#"a=b" "c"#,
        ] {
            check(text, text);
        }
        check(r#"a=5" b"#, r#"a=5" b""#);
    }

    #[test]
    fn what_no_loader_hands_over_says_why() {
        for (text, reason) in [
            (
                "a=x${nix}b",
                "contain ${nix}, which iPXE replaces with nothing",
            ),
            ("a=${}", "contain ${}"),
            ("a=\"b ${net0/nix:hex} c\"", "contain ${net0/nix:hex}"),
            ("a=é", "the character 'é'"),
            ("a=\u{1}", "the character '\\u{1}'"),
            (
                &"y".repeat(2047),
                "are 2047 bytes long, and kernels take at most 2046",
            ),
        ] {
            let problem = KernelLine::read(text).unwrap_err();
            assert!(problem.contains(reason), "{problem}");
        }
        for text in [
            "a=$x{b}",
            "a=${x",
            "a=}",
            "$",
            "a=${net0/mac:hexhyp} ${175.176} ${sysmac} ${efi/SecureBoot}",
            "a=${x y}",
        ] {
            check(text, text);
        }
        check(&"y".repeat(2046), &"y".repeat(2046));
    }

    #[test]
    fn what_one_loader_does_not_hand_over_says_which() {
        let reason = |text: &str, language: Language| {
            let line = KernelLine::read(text).unwrap();
            line.problem(language, "kernel", &["initrd.img".to_owned()])
        };
        let held = |text: &str| {
            let held = Language::ALL.into_iter();
            let held = held.filter(|language| reason(text, *language).is_some());
            held.map(|it| it.to_string()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(held("quiet a=\"b c\" $x `y` (z) <a> ~ * ? ! & | ;a"), "");
        assert_eq!(held("a='b'"), "GRUB");
        for word in ["a=\\b", "a=\\x20", "a={\"b\":1}", "a=\"b\",\"c d\""] {
            assert_eq!(held(word), "GRUB", "{word}");
        }
        assert_eq!(held("initrd=b"), "");
        assert_eq!(held("url=http://a/?initrd=b"), "pxelinux");
        assert_eq!(held("mac=${netX/mac}"), "pxelinux GRUB");
        for word in ["||", "&&", ";", "#a", "\"b ; c\""] {
            assert_eq!(held(word), "iPXE", "{word}");
        }
        assert_eq!(held(&"y".repeat(2046)), "iPXE pxelinux GRUB");
        assert_eq!(
            reason(&"y".repeat(2030), Language::Ipxe).unwrap(),
            "the kernel arguments are 2030 bytes long, and iPXE takes at most 2020; move some of them into \
             a file that the machine fetches"
        );
    }
}
