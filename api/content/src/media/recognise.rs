//! Finds out which OS some files belong to, and how it boots.

use std::cmp::Reverse;

use muster_model::{Arch, BootFiles, Medium};

use super::rules::{Form, Probe, Rules};
use super::source::MediumSource;
use crate::ContentRefusal;

/// The medium, if its volume id or its files tell which of these OSes it is.
pub fn among(source: &mut MediumSource, rules: &[Rules]) -> Result<Option<Medium>, ContentRefusal> {
    for (rules, form) in bootable(source, rules) {
        if matches(source, form)? {
            return describe(source, rules, form).map(Some);
        }
    }
    Ok(None)
}

/// The medium, if the caller knows its OS. It only has to have the boot files.
pub fn as_os(source: &mut MediumSource, rules: &[Rules]) -> Result<Medium, ContentRefusal> {
    if let Some(medium) = among(source, rules)? {
        return Ok(medium);
    }
    // Architectures often differ only in the names of shim and GRUB.
    let best = bootable(source, rules)
        .into_iter()
        .min_by_key(|(rules, form)| {
            let present = form.boot.paths().filter(|path| source.has(path)).count();
            Reverse((present, arch_in_volume(source) == Some(rules.arch)))
        });
    let Some((rules, form)) = best else {
        let forms = rules.iter().take(1).flat_map(|it| &it.forms);
        let lacking: Vec<_> = forms
            .filter_map(|form| lacking(source, &form.boot))
            .collect();
        return Err(ContentRefusal::Usage(format!(
            "this is not an installer image of that OS: it has no {}; if its boot files are elsewhere, import it with \
             --kernel and --initrd",
            lacking.join(" and no ")
        )));
    };
    describe(source, rules, form)
}

/// Unpacks the kernel of an arm64 medium, because firmware and older iPXE cannot start a compressed one.
pub fn make_bootable(source: &mut MediumSource, medium: &mut Medium) -> Result<(), ContentRefusal> {
    if let (Arch::Arm64, Some(boot)) = (medium.arch, &mut medium.boot) {
        boot.kernel = source.unpack(&boot.kernel)?;
    }
    Ok(())
}

/// The name that a medium gets by default. One of an unknown OS is called like its file.
pub fn name(medium: &Medium, stem: &str) -> String {
    match &medium.os {
        _ if !medium.name.is_empty() => medium.name.clone(),
        Some(os) => Medium::default_name(os, medium.arch),
        None => super::valid_name(stem),
    }
}

/// What can be said of any medium.
pub fn unknown(source: &MediumSource) -> Medium {
    let volume = source
        .volume()
        .map(|it| ("volume".to_owned(), it.to_owned()));
    Medium {
        arch: arch_in_volume(source).unwrap_or_default(),
        facts: volume.into_iter().collect(),
        ..Medium::default()
    }
}

/// The first missing file of those without which nothing boots.
pub fn lacking<'a>(source: &MediumSource, boot: &'a BootFiles) -> Option<&'a str> {
    let needed = std::iter::once(&boot.kernel).chain(&boot.initrds);
    needed.map(String::as_str).find(|path| !source.has(path))
}

fn arch_in_volume(source: &MediumSource) -> Option<Arch> {
    source
        .volume()?
        .split([' ', '-'])
        .find_map(|word| word.parse().ok())
}

fn bootable<'a>(source: &MediumSource, rules: &'a [Rules]) -> Vec<(&'a Rules, &'a Form)> {
    let forms = rules
        .iter()
        .flat_map(|rules| rules.forms.iter().map(move |form| (rules, form)));
    forms
        .filter(|(_, form)| lacking(source, &form.boot).is_none())
        .collect()
}

/// Either sign is enough: small ISOs lack the files, and rebuilt ones have another volume id.
fn matches(source: &MediumSource, form: &Form) -> Result<bool, ContentRefusal> {
    if let (Some(pattern), Some(volume)) = (&form.volume, source.volume())
        && pattern.find(volume.as_bytes()).is_some()
    {
        return Ok(true);
    }
    for (path, patterns) in &form.has {
        let bytes = if patterns.is_empty() {
            Vec::new()
        } else {
            source.read(path)?
        };
        if !source.has(path) || patterns.iter().any(|it| it.find(&bytes).is_none()) {
            return Ok(false);
        }
    }
    Ok(!form.has.is_empty())
}

fn describe(
    source: &mut MediumSource,
    rules: &Rules,
    form: &Form,
) -> Result<Medium, ContentRefusal> {
    for (path, packed) in &form.extract {
        if let Err(error) = source.extract(path, packed) {
            source.warnings.push(format!(
                "going on without {path}, which cannot be taken from {}: {error}",
                packed.package
            ));
        }
    }
    let mut boot = form.boot.clone();
    for optional in [&mut boot.bios_kernel, &mut boot.shim, &mut boot.grub] {
        optional.take_if(|path| !source.has(path));
    }
    let mut medium = Medium {
        name: form.name.clone().unwrap_or_default(),
        os: Some(rules.os.clone()),
        arch: rules.arch,
        boot: Some(boot),
        ..unknown(source)
    };
    medium.version = form
        .version
        .iter()
        .find_map(|it| probe(source, it).transpose())
        .transpose()?;
    for (name, how) in &form.facts {
        medium
            .facts
            .extend(probe(source, how)?.map(|text| (name.clone(), text)));
    }
    Ok(medium)
}

fn probe(source: &MediumSource, probe: &Probe) -> Result<Option<String>, ContentRefusal> {
    let found = match probe {
        Probe::Text(text) => Some(text.clone()),
        Probe::Volume { volume } => source.volume().and_then(|it| volume.find(it.as_bytes())),
        Probe::File { file, find } => find.find(&source.read(file)?),
        Probe::Folders { folders_with: path } => {
            // These names go into answer files, as words.
            let is_word = |name: &str| {
                name.chars()
                    .all(|it| it.is_ascii_alphanumeric() || "._-".contains(it))
            };
            let below = source
                .top()
                .into_iter()
                .filter(|it| is_word(it) && source.has(&format!("{it}/{path}")));
            let folders: Vec<_> = source
                .has(path)
                .then_some(".")
                .into_iter()
                .chain(below)
                .collect();
            Some(folders.join(" "))
        }
    };
    Ok(found.filter(|text| !text.is_empty()))
}
