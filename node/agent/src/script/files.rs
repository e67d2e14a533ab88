//! The files that a script sends back. They are never copied or read into memory: links to them outlive the folder of the
//! script and a restart of the service.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::symlink;
use std::path::Path;

use muster_agent_protocol::messages::LeftFile;
use muster_agent_protocol::{Sha256, printable};
use ring::digest::{Context, SHA256};

use crate::home;

/// The folder in which a script leaves them.
pub const FOLDER: &str = "returns";

/// How many bytes are read at a time.
const PIECE: usize = 256 << 10;

/// Describes what a script has left in `work`, and links it into `kept`. The error is why it cannot come back.
pub fn collect(work: &Path, kept: &Path) -> Result<Vec<LeftFile>, String> {
    let folder = work.join(FOLDER);
    let entries = fs::read_dir(&folder).into_iter().flatten().flatten();
    let mut files = Vec::new();
    for entry in entries.take(LeftFile::COUNT_MAX + 1) {
        let name = entry.file_name().to_string_lossy().into_owned();
        let size = length_of(&entry.path()).map_err(|error| trouble(&name, &error))?;
        files.push(LeftFile {
            name,
            size,
            ..LeftFile::default()
        });
    }
    files.sort_by(|one, other| one.name.cmp(&other.name));
    LeftFile::check(&files)?;
    for file in &mut files {
        let digest = link(&folder, kept, &file.name).and_then(|()| digest_of(kept, file));
        file.sha256 = digest.map_err(|error| trouble(&file.name, &error))?;
    }
    Ok(files)
}

/// Opens a file that was collected into `kept`.
pub fn open(kept: &Path, file: &LeftFile) -> Result<File, String> {
    let path = kept.join(&file.name);
    let opened = length_of(&path).and_then(|size| match size == file.size {
        true => File::open(&path),
        false => Err(changed()),
    });
    opened.map_err(|error| trouble(&file.name, &error))
}

fn trouble(name: &str, error: &io::Error) -> String {
    format!("`{FOLDER}/{}`: {error}", printable(name))
}

fn changed() -> io::Error {
    io::Error::other("it has changed meanwhile; send a copy")
}

/// Reading a pipe or a device might never end.
fn length_of(path: &Path) -> io::Result<u64> {
    let metadata = fs::metadata(path)?;
    match metadata.is_file() {
        true => Ok(metadata.len()),
        false => Err(io::Error::other(
            "it is no regular file; put a folder into an archive",
        )),
    }
}

/// What is in the folder of the script gets a hard link, because that folder is deleted.
fn link(folder: &Path, kept: &Path, name: &str) -> io::Result<()> {
    home::make_private(kept)?;
    let source = folder.join(name).canonicalize()?;
    let link = kept.join(name);
    fs::hard_link(&source, &link).or_else(|_| symlink(&source, &link))
}

fn digest_of(kept: &Path, file: &LeftFile) -> io::Result<Sha256> {
    let mut bytes = File::open(kept.join(&file.name))?.take(file.size + 1);
    let mut context = Context::new(&SHA256);
    let mut buffer = vec![0; PIECE];
    let mut size = 0;
    while let length @ 1.. = bytes.read(&mut buffer)? {
        context.update(buffer.get(..length).unwrap_or_default());
        size += length as u64;
    }
    if size != file.size {
        return Err(changed());
    }
    Ok(context.finish().into())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use tempfile::TempDir;

    use super::*;

    /// A home in whose folder `work` a script has run.
    fn after(script: &str) -> TempDir {
        let home = tempfile::tempdir().unwrap();
        let work = home.path().join("work");
        fs::create_dir_all(work.join(FOLDER)).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(work);
        assert!(shell.status().unwrap().success(), "{script}");
        home
    }

    #[test]
    fn files_and_links_outlive_the_folder_of_the_script() {
        let home = after(
            "printf a >returns/a; printf bb >b; ln -s ../b returns/b; printf ccc >../c; ln -s ../../c returns/c",
        );
        let work = home.path().join("work");
        let kept = home.path().join("kept");
        let files = collect(&work, &kept).unwrap();
        fs::remove_dir_all(work).unwrap();
        assert_eq!(files.len(), 3);
        for (file, text) in files.iter().zip(["a", "bb", "ccc"]) {
            let opened = open(&kept, file).unwrap();
            assert_eq!(io::read_to_string(opened).unwrap(), text);
            assert_eq!(
                file.sha256.to_string(),
                crate::nodes::sha256(text.as_bytes())
            );
        }
        fs::write(home.path().join("c"), "c").unwrap();
        assert!(open(&kept, &files[2]).unwrap_err().contains("has changed"));
    }

    #[test]
    fn what_cannot_come_back_is_named() {
        for (script, words) in [
            ("mkdir returns/a", "`returns/a`: it is no regular file"),
            ("mkfifo returns/a", "no regular file"),
            ("ln -s nothing returns/a", "No such file"),
            ("touch 'returns/a b'", "cannot be called `a b`"),
            ("cd returns; touch $(seq 17)", "more than 16"),
            ("truncate -s 3G returns/a", "the limit is 2 GiB"),
        ] {
            let home = after(script);
            let home = home.path();
            let why = collect(&home.join("work"), &home.join("kept")).unwrap_err();
            assert!(why.contains(words), "{script}: {why}");
        }
    }
}
