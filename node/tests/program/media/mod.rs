//! `muster media`, with made-up ISOs and mirrors.

mod architectures;
mod archive;
mod diskless;
mod ignition;
mod import;
mod listed;
mod mirror;
mod root_archives;

use std::fs;
use std::ops::Deref;

use serde_json::Value;

use crate::process::said;
use crate::process::workstation::{Workstation, WorkstationSite};

const EL_BOOT: &str = "images/pxeboot/vmlinuz images/pxeboot/initrd.img";

/// A user who is logged in to an empty site.
struct Lab {
    site: WorkstationSite,
    user: Workstation,
}

impl Deref for Lab {
    type Target = Workstation;

    fn deref(&self) -> &Workstation {
        &self.user
    }
}

impl Lab {
    fn new() -> Self {
        let user = Workstation::new();
        let site = user.site("a");
        user.done(&site.login);
        Self { site, user }
    }

    /// Runs a script in the home directory, and returns what it prints.
    fn shell(&self, script: &str) -> String {
        let output = self.program("sh").args(["-ec", script]).output().unwrap();
        assert!(output.status.success(), "{script}: {}", said(&output));
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), text).unwrap();
    }

    /// Makes an ISO of the folder `tree` and these files. Each of them contains its path and the volume id.
    fn iso(&self, file: &str, volume: &str, paths: &str) {
        for path in paths.split_whitespace() {
            self.write(&format!("tree/{path}"), &format!("{path} of {volume}"));
        }
        self.write(file, "");
        self.shell(&format!(
            "xorriso -as mkisofs -r -V '{volume}' -o '{file}' tree; rm -r tree"
        ));
    }

    /// Makes a Debian package of the folder `package`.
    fn package(&self, file: &str) {
        self.write(
            "package/DEBIAN/control",
            "Package: made-up\nVersion: 1\nArchitecture: all\n",
        );
        self.write(file, "");
        self.shell(&format!(
            "dpkg-deb --nocheck -b package {file}; rm -r package"
        ));
    }

    fn digest(&self, file: &str) -> String {
        self.shell(&format!("sha256sum {file}"))[..64].to_owned()
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.shell(&format!("muster -o json {line}"))).unwrap()
    }

    fn served(&self, path: &str) -> String {
        let port = &self.site.record["boot_port"];
        self.shell(&format!("curl -fsS http://127.0.0.1:{port}/media/{path}"))
    }

    fn artifacts(&self) -> usize {
        self.json("artifacts list").as_array().unwrap().len()
    }
}
