//! The examples of the page about the API run as they are printed. A line `#> TEXT` is what they must print.

use std::fs;

use crate::process::said;
use crate::process::workstation::{PASSWORD, Workstation};

#[test]
#[ignore = "needs jq"]
fn the_examples_for_programs_print_what_the_page_says() {
    let page = include_str!("../../../docs/reference/api.md");
    let blocks = page.split("```bash\n").skip(1);
    let script: String = blocks
        .map(|rest| rest.split_once("```").unwrap().0)
        .collect();
    let expected: Vec<&str> = script
        .lines()
        .filter_map(|line| line.strip_prefix("#> "))
        .collect();
    assert!(expected.len() > 10, "{expected:?}");

    let user = Workstation::new();
    let site = user.site("a");
    user.done("--data-dir a machines delete a-1");
    fs::copy(site.dir.join("ca.pem"), user.path("ca.pem")).unwrap();
    let mut shell = user.program("timeout");
    shell
        .args(["120", "bash", "-euc", &script])
        .env("NODE", &site.url)
        .env("PASSWORD", PASSWORD);
    let output = shell.output().unwrap();
    assert!(output.status.success(), "{}", said(&output));
    assert_eq!(
        String::from_utf8_lossy(&output.stdout)
            .lines()
            .collect::<Vec<_>>(),
        expected,
        "{}",
        said(&output)
    );
}
