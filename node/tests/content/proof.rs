//! The table of proofs in the docs says what tests have shown, and no more. `make proof` writes it.

use std::fs;

use crate::expected::{difference, files, rewrite_if_asked};
use crate::folders::{Os, oses, repository};
use crate::renderings::{ALL, Rendering};
use crate::validators::VERDICTS;

const PAGE: &str = "docs/start/support-matrix.md";

/// What emulated machines have shown. It is in the repository, because most of them run only in long tests.
const RECORDS: &str = "chaos-tests/proof.txt";

/// How a verdict begins if the checkers leave answers unread. That is not enough for `validated`.
const IN_PART: &str = "only in part";

const HEAD: &str = "| system | x86_64, BIOS | x86_64, UEFI | x86_64, Secure Boot | arm64, UEFI | checkers |\n|---|---|---|---|---|---|\n";
const COLUMNS: [(&str, &str); 4] = [
    ("x86_64", "bios"),
    ("x86_64", "uefi"),
    ("x86_64", "secure-boot"),
    ("arm64", "uefi"),
];

fn checkers(os: Os) -> Option<&'static str> {
    VERDICTS.get(os.name)?.as_deref().ok()
}

fn is_as_expected(rendering: &Rendering) -> bool {
    let files = files(rendering);
    files.iter().any(|(path, _)| !path.ends_with("checks"))
        && files
            .iter()
            .all(|(path, text)| difference(path, text).is_none())
}

fn degree(records: &str, os: Os, (arch, firmware): (&str, &str)) -> &'static str {
    let is_recorded = |degree| {
        records
            .lines()
            .any(|line| line.split(' ').eq([os.name, arch, firmware, degree]))
    };
    let mut renderings = ALL.iter().filter(|it| {
        it.os.name == os.name
            && it.is_accepted()
            && it.params["architecture"].as_str().unwrap_or("x86_64") == arch
            && (it.params["secure-boot"] == true) == (firmware == "secure-boot")
    });
    let degrees = [
        ("**installed**", is_recorded("installed")),
        ("**started**", is_recorded("started")),
        (
            "validated",
            checkers(os).is_some_and(|it| !it.starts_with(IN_PART))
                && renderings.clone().next().is_some(),
        ),
        ("rendered", renderings.any(is_as_expected)),
    ];
    degrees
        .into_iter()
        .find(|(_, holds)| *holds)
        .map_or("–", |(name, _)| name)
}

#[test]
#[ignore = "needs the lab"]
fn the_table_claims_what_was_tested() {
    let records = fs::read_to_string(repository().join(RECORDS)).unwrap();
    let rows = Vec::from_iter(oses().map(|os| {
        let cells = COLUMNS
            .map(|column| degree(&records, os, column))
            .join(" | ");
        format!(
            "| `{}` | {cells} | {} |",
            os.name,
            checkers(os).unwrap_or("–")
        )
    }));
    let path = repository().join(PAGE);
    let page = fs::read_to_string(&path).unwrap();
    let (before, rest) = page.split_once(HEAD).unwrap();
    let (_, after) = rest.split_once("\n\n").unwrap();
    let page = format!("{before}{HEAD}{}\n\n{after}", rows.join("\n"));
    rewrite_if_asked(&path, &page);
    crate::assert_none(difference(&path, &page).map(|diff| diff + "run `make proof`"));
}
