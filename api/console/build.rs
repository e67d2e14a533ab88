//! Puts the files that `make console` has built into the binary. Without them, the console is one page that says so.

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    // This folder is in git. Cargo would compile again and again if it watched one that is missing.
    println!("cargo::rerun-if-changed=dist");
    let built = Path::new("dist/site");
    let is_built = built.join("index.html").exists();
    let page = match is_built {
        true => built.join("index.html"),
        false => "not-built.html".into(),
    };
    let mut assets = String::new();
    if is_built {
        let entries = fs::read_dir(built.join("assets"))?;
        let mut files: Vec<_> = entries
            .map(|it| Ok(it?.path()))
            .collect::<io::Result<_>>()?;
        files.sort();
        for file in files {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            if let Some(name) = name.strip_suffix(".gz") {
                assets += &format!("({name:?}, include_bytes!({})),\n", in_package(&file));
            }
        }
    }
    let out = env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?;
    let code = format!(
        "const PAGE: &str = include_str!({});\nconst ASSETS: &[(&str, &[u8])] = &[{assets}];\n",
        in_package(&page)
    );
    fs::write(Path::new(&out).join("files.rs"), code)
}

/// The code for the path of a file of this package. It stays right when the checkout is copied with its build.
fn in_package(file: &Path) -> String {
    format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {file:?})")
}
