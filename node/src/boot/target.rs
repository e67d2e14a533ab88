//! The URL layout: what a path means. The same for HTTP and TFTP.

use muster_storage::model::{CONFIRM_INSTALL, Mac, Sha256, machine_of_iso_path};
use percent_encoding::percent_decode_str;
use uuid::Uuid;

use super::names::{self, Config, Named};

/// The [`BootPathTarget::kind`] of all that is below `/media/`.
pub(super) const MEDIA: &str = "media";

/// What a path names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BootPathTarget {
    /// `/boot.ipxe`: the script for the machine with this MAC, or else the one that leases the client's
    /// address.
    Script {
        /// `?mac=`
        mac: Option<Mac>,
    },
    /// `autoexec.ipxe` in any directory: what iPXE runs before it has opened a NIC.
    Autoexec {
        /// `?mac=`
        mac: Option<Mac>,
    },
    /// The configuration of a loader other than iPXE, under the loader's own name for it, in any directory.
    Config(Config),
    /// `/artifacts/PATH`, or `/sha256/DIGEST/PATH` for clients that need the file name at the end.
    Artifact {
        /// Path of the artifact.
        path: String,
        /// `?sha256=`: these bytes and no others.
        sha256: Option<Sha256>,
    },
    /// `/media/NAME/PATH`
    Medium {
        /// Name of the medium.
        name: String,
        /// Path in it. That of a folder's listing is empty or ends in a slash.
        path: String,
        /// `?sha256=`: only from the artifact with this digest.
        sha256: Option<Sha256>,
    },
    /// `/media/NAME.iso`, and the folders `/media/NAME`, `/media/` and `/media`.
    Media {
        /// What follows `/media/`.
        name: Option<String>,
        /// `?sha256=`: these bytes and no others.
        sha256: Option<Sha256>,
    },
    /// `/machines/UUID/PATH`
    File {
        /// The machine.
        machine: Uuid,
        /// Path in it.
        path: String,
        /// The machine's token, from `?token=` or from `/machines/UUID/t/TOKEN/PATH`. The second form is for clients
        /// that append names to a base URL.
        token: Option<String>,
        /// Whether an installer asks by this request if it may write to the disks.
        confirms_install: bool,
    },
    /// `/machines/UUID/report`
    Report {
        /// The machine.
        machine: Uuid,
        /// As for a file.
        token: Option<String>,
    },
    /// `/iso/UUID.iso`: the iPXE ISO that the BMC of a machine mounts.
    VirtualMedia {
        /// The machine.
        machine: Uuid,
    },
    /// Any other path: a loader, or a file that it loads. It is a file at the top of the loader directory, or an
    /// artifact with this path.
    Loader {
        /// Name of the file.
        name: String,
    },
}

impl BootPathTarget {
    /// Parses a path with its query. None for an invalid path.
    ///
    /// TFTP clients write `\` for `/`, and begin with any number of them. Firmware may read past the end of the name
    /// that it was given.
    pub fn parse(path: &str, query: Option<&str>) -> Option<Self> {
        let path = normalized(&name(path)?);
        if path.split('/').any(|segment| segment == "..") || path.contains(char::is_control) {
            return None;
        }
        let path = path.as_str();
        if let Some(machine) = machine_of_iso_path(path) {
            return Some(Self::VirtualMedia { machine });
        }
        if let Some(artifact) = Self::of_pinned_path(path) {
            return Some(artifact);
        }
        let pinned = || parameter(query, "sha256").map(|it| it.parse()).transpose();
        match path.split_once('/') {
            None if path == "media" => Some(Self::of_media(None, None)),
            Some(("media", _)) if mac(query).is_some() && is_autoexec(path) => {
                Self::of_loader(path, query)
            }
            Some(("media", rest)) => Some(Self::of_media(Some(rest), pinned().ok()?)),
            _ if path.is_empty() || path.ends_with('/') => None,
            None if path == "boot.ipxe" => Some(Self::Script { mac: mac(query) }),
            Some(("artifacts", path)) => Some(Self::Artifact {
                path: path.to_owned(),
                sha256: pinned().ok()?,
            }),
            Some(("machines", rest)) => {
                let (uuid, path) = rest.split_once('/')?;
                let machine = uuid.parse().ok()?;
                let (token, path) = match path
                    .strip_prefix(TOKEN_SEGMENT)
                    .map(|rest| rest.split_once('/'))
                {
                    Some(Some((token, path))) => (Some(token.to_owned()), path),
                    Some(None) => return None,
                    None => (parameter(query, TOKEN), path),
                };
                Some(match path {
                    "report" => Self::Report { machine, token },
                    path => Self::File {
                        machine,
                        path: path.to_owned(),
                        confirms_install: token.is_some()
                            && query.is_some_and(|query| {
                                CONFIRM_INSTALL.split_once('?') == Some((path, query))
                            }),
                        token,
                    },
                })
            }
            _ => Self::of_loader(path, query),
        }
    }

    /// Sets the token from a header, if the target takes one. It wins over a token in the URL.
    #[must_use]
    pub fn with_token(mut self, from_header: Option<String>) -> Self {
        if let Self::File { token, .. } | Self::Report { token, .. } = &mut self
            && from_header.is_some()
        {
            *token = from_header;
        }
        self
    }

    fn of_pinned_path(path: &str) -> Option<Self> {
        let (digest, path) = path.strip_prefix("sha256/")?.split_once('/')?;
        Some(Self::Artifact {
            path: path.to_owned(),
            sha256: Some(digest.parse().ok()?),
        })
    }

    fn of_media(rest: Option<&str>, sha256: Option<Sha256>) -> Self {
        match rest.and_then(|rest| rest.split_once('/')) {
            Some((name, path)) => Self::Medium {
                name: name.to_owned(),
                path: path.to_owned(),
                sha256,
            },
            None => Self::Media {
                name: rest.map(str::to_owned),
                sha256,
            },
        }
    }

    /// What a path below `/media` means if no medium has a file there. Loaders pin nothing.
    pub(super) fn as_loader(&self) -> Option<Self> {
        let path = match self {
            Self::Medium {
                name,
                path,
                sha256: None,
            } => format!("media/{name}/{path}"),
            Self::Media {
                name: Some(name),
                sha256: None,
            } => format!("media/{name}"),
            Self::Media { name: None, .. } => "media".to_owned(),
            _ => return None,
        };
        Self::of_loader(&path, None).filter(|_| !path.ends_with('/'))
    }

    /// Parses the built-in names that loaders ask for.
    fn of_loader(path: &str, query: Option<&str>) -> Option<Self> {
        if is_autoexec(path) {
            return Some(Self::Autoexec { mac: mac(query) });
        }
        match names::parse(path) {
            Some(Named::Config(config)) => Some(Self::Config(config)),
            Some(Named::Nothing) => None,
            None if path.starts_with('.') => None,
            None => Some(Self::Loader {
                name: path.to_owned(),
            }),
        }
    }

    /// The kind of target, for metrics.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Script { .. } | Self::Autoexec { .. } => "script",
            Self::Config(_) => "config",
            Self::Artifact { .. } => "artifact",
            Self::Medium { .. } | Self::Media { .. } => MEDIA,
            Self::File { .. } => "file",
            Self::Report { .. } => "report",
            Self::VirtualMedia { .. } => "virtual_media",
            Self::Loader { .. } => "loader",
        }
    }
}

fn is_autoexec(path: &str) -> bool {
    path.rsplit('/').next() == Some("autoexec.ipxe")
}

/// The MAC in the query. An invalid one counts as missing, and the script then asks for it.
fn mac(query: Option<&str>) -> Option<Mac> {
    parameter(query, "mac")?.parse().ok()
}

/// The query parameter for a token, for clients that cannot send a header.
pub(super) const TOKEN: &str = "token";

/// The path segment before a token.
const TOKEN_SEGMENT: &str = "t/";

/// Normalizes a path: removes leading and repeated slashes, and `.` segments. A trailing slash stays, because it names
/// a directory.
fn normalized(path: &str) -> String {
    let mut normalized = String::with_capacity(path.len());
    for segment in path.split(['/', '\\']) {
        if !normalized.is_empty() && !normalized.ends_with('/') {
            normalized.push('/');
        }
        if segment != "." {
            normalized.push_str(segment);
        }
    }
    normalized
}

/// A path as it may be logged: decoded, without its query, and without the token.
pub fn without_token(path: &str) -> String {
    let path = path.split('?').next().unwrap_or_default();
    let path = name(path).map_or_else(|| path.to_owned(), |path| path.replace('\\', "/"));
    let normalized = normalized(&path);
    let token = normalized.split_once("machines/").and_then(|(_, machine)| {
        let (_, rest) = machine.split_once('/')?;
        rest.strip_prefix(TOKEN_SEGMENT)?.split('/').next()
    });
    match token {
        Some(token) if !token.is_empty() => path.replace(token, "…"),
        _ => path,
    }
}

/// A parameter of a query, decoded.
pub(super) fn parameter(query: Option<&str>, name: &str) -> Option<String> {
    query?
        .split('&')
        .filter_map(|pair| pair.split_once('='))
        .find(|(key, _)| *key == name)
        .and_then(|(_, value)| percent_decode_str(value).decode_utf8().ok())
        .map(String::from)
}

/// DHCP's end option. This byte never occurs in UTF-8.
const END: u8 = 255;

/// Decodes a path, and removes what firmware appends when it reads too far in a DHCP packet: the end option, or
/// padding.
fn name(path: &str) -> Option<String> {
    // iPXE encodes more than it must.
    let octets = Vec::from_iter(percent_decode_str(path));
    let name = octets.split(|octet| *octet == END).next()?;
    let name = std::str::from_utf8(name).ok()?;
    let fills = |c: char| c.is_whitespace() || c.is_control();
    Some(name.trim_end_matches(fills).to_owned())
}

#[cfg(test)]
mod tests {
    use super::super::names::Who;
    use super::super::script::Language;
    use super::*;

    const UUID: &str = "6ba7b810-9dad-11d1-80b4-00c04fd430c8";

    fn check(path: &str, query: Option<&str>, expected: Option<BootPathTarget>) {
        assert_eq!(
            BootPathTarget::parse(path, query),
            expected,
            "{path} {query:?}"
        );
    }

    #[test]
    fn a_percent_sign_without_two_digits_stands_for_itself() {
        for name in ["%", "%zz"] {
            let loader = BootPathTarget::Loader {
                name: name.to_owned(),
            };
            check(&format!("/{name}"), None, Some(loader));
        }
    }

    #[test]
    fn scripts() {
        let mac = Some(Mac([0x52, 0x54, 0, 0, 0, 0x50]));
        check(
            "/boot.ipxe",
            None,
            Some(BootPathTarget::Script { mac: None }),
        );
        for query in [
            "mac=52:54:00:00:00:50",
            "a=b&mac=52%3A54%3a00%3A00%3A00%3A50",
        ] {
            check(
                "/boot.ipxe",
                Some(query),
                Some(BootPathTarget::Script { mac }),
            );
        }
        for query in [
            "mac=",
            "mac=%",
            "mac",
            "Mac=52:54:00:00:00:50",
            "mac=${netX/mac}",
        ] {
            check(
                "/boot.ipxe",
                Some(query),
                Some(BootPathTarget::Script { mac: None }),
            );
        }
    }

    #[test]
    fn artifacts() {
        let artifact = |sha256| {
            Some(BootPathTarget::Artifact {
                path: "lab/vmlinuz".to_owned(),
                sha256,
            })
        };
        for path in [
            "/artifacts/lab/vmlinuz",
            "artifacts/lab/vmlinuz",
            "\\artifacts\\lab\\vmlinuz",
            "/artifacts//lab///vmlinuz",
            "/./artifacts/./lab/vmlinuz",
            "//artifacts\\.\\lab%2f/vmlinuz",
        ] {
            check(path, None, artifact(None));
        }
        let digest = format!("sha256={}", "ab".repeat(32));
        check(
            "/artifacts/lab/vmlinuz",
            Some(&digest),
            artifact(Some(Sha256([0xab; 32]))),
        );
        check("/artifacts/lab/vmlinuz", Some("sha256=12"), None);
        let pinned = format!("/sha256/{}/lab/vmlinuz", "ab".repeat(32));
        check(&pinned, None, artifact(Some(Sha256([0xab; 32]))));
        let hidden = BootPathTarget::Artifact {
            path: ".disk/info".to_owned(),
            sha256: None,
        };
        check("/artifacts/.disk/info", None, Some(hidden));
    }

    #[test]
    fn machines() {
        let machine = UUID.parse().unwrap_or_default();
        let file = |token: Option<&str>| {
            Some(BootPathTarget::File {
                machine,
                path: "a/hello.cfg".to_owned(),
                token: token.map(str::to_owned),
                confirms_install: false,
            })
        };
        let report = |token: Option<&str>| {
            let token = token.map(str::to_owned);
            Some(BootPathTarget::Report { machine, token })
        };
        let (hello, called) = ("a/hello.cfg", "report");
        check(&format!("/machines/{UUID}/{hello}"), None, file(None));
        check(&format!("/machines/{UUID}/{called}"), None, report(None));
        let (query, token) = (Some("token=mbt_1"), Some("mbt_1"));
        check(&format!("/machines/{UUID}/{hello}"), query, file(token));
        check(&format!("/machines/{UUID}/{called}"), query, report(token));
        check(
            &format!("/machines/{UUID}/t/mbt_1/{hello}"),
            None,
            file(token),
        );
        check(
            &format!("/machines/{UUID}/t/mbt_1/{called}"),
            None,
            report(token),
        );
        check(
            &format!("/machines//{UUID}/t/mbt_1//{hello}"),
            None,
            file(token),
        );
        check(&format!("/machines/{UUID}/t/mbt_1"), None, None);
        check(&format!("/machines/{UUID}"), None, None);
        check("/machines/m1/hello.cfg", None, None);
    }

    #[test]
    fn tokens_are_not_logged() {
        for (path, logged) in [
            ("/machines/m/t/mbt_1/a", "/machines/m/t/…/a"),
            ("machines/m/t/mbt_1", "machines/m/t/…"),
            ("/machines/m/t/", "/machines/m/t/"),
            ("/machines/m/a/t/b", "/machines/m/a/t/b"),
            ("/artifacts/t/b", "/artifacts/t/b"),
            ("/machines/m/a?token=mbt_1", "/machines/m/a"),
            ("\\machines\\m\\%74\\mbt%5f1\\a", "/machines/m/t/…/a"),
            ("machines/m/%74/mbt%5f1/a%ff", "machines/m/t/…/a"),
            ("/machines/m/t/%zz/a", "/machines/m/t/…/a"),
            ("/machines//m/./t//mbt_1/a", "/machines//m/./t//…/a"),
        ] {
            assert_eq!(without_token(path), logged);
        }
    }

    #[test]
    fn loaders_are_named_as_they_are_built() {
        let loader = |name: &str| {
            let name = name.to_owned();
            Some(BootPathTarget::Loader { name })
        };
        for (path, name) in [
            ("//undionly.kpxe", "undionly.kpxe"),
            ("/boot/x64/grubx64.efi", "boot/x64/grubx64.efi"),
            ("\\EFI\\BOOT\\grubx64.efi", "EFI/BOOT/grubx64.efi"),
            ("grub/x86_64-efi/command.lst", "grub/x86_64-efi/command.lst"),
            ("/etc/passwd", "etc/passwd"),
            ("/artifacts", "artifacts"),
            // The firmware read past the end of the name.
            ("snponly.efi%FF", "snponly.efi"),
            ("snponly.efi%ff%00%e9", "snponly.efi"),
            ("/snponly.efi%00", "snponly.efi"),
            ("snponly.efi  ", "snponly.efi"),
            ("snponly.efi\r\n", "snponly.efi"),
        ] {
            check(path, None, loader(name));
        }
        let mac = Mac([0x52, 0x54, 0, 0, 0, 0x50]);
        for path in ["autoexec.ipxe", "/boot/x64/autoexec.ipxe"] {
            check(path, None, Some(BootPathTarget::Autoexec { mac: None }));
            let query = Some("mac=52-54-00-00-00-50");
            check(
                path,
                query,
                Some(BootPathTarget::Autoexec { mac: Some(mac) }),
            );
        }
        let config = BootPathTarget::Config(Config {
            language: Language::Pxelinux,
            who: Who::Mac(mac),
            directory: "bios/".to_owned(),
        });
        let path = "\\bios\\pxelinux.cfg\\01-52-54-00-00-00-50";
        check(path, None, Some(config));
        check("/pxelinux.cfg/0A4D00", None, None);
    }

    #[test]
    fn what_leads_elsewhere_is_nothing() {
        for path in [
            "",
            "/",
            "//",
            "/.",
            "/..",
            "/../etc/passwd",
            "/%2e%2e/etc/passwd",
            "/..%2fetc",
            "..\\x",
            "/artifacts/",
            "/artifacts/../x",
            "/artifacts/x/.",
            "/artifacts/%2e%2e/x",
            "/.a/artifacts/x",
            "/artifacts//",
            "/artifacts/a/",
            "/.hidden",
            "/%00",
            "/%ff",
            "/a\nb",
            "/a%00b",
            "/a/ ",
        ] {
            check(path, None, None);
        }
    }
}
