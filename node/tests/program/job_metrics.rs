//! What the metrics say of jobs and releases that fail.

use std::fs;

use crate::process::said;
use crate::process::workstation::until;
use crate::site_files::{logged_in, machines};

const POOL: &str = "\
kind: workflow
name: ask
steps: [{approve: Clean}]
---
kind: pool
name: ci
release_workflow: ask
allow_unerased_disks: true
";

#[test]
fn failed_jobs_and_failed_releases_are_counted() {
    let (user, site) = logged_in();
    let objects = format!("{POOL}{}", machines(9..=10));
    fs::write(user.path("site.yaml"), objects).unwrap();
    for command in [
        "apply -f site.yaml",
        "run ask m9 m10",
        "jobs cancel 1 m9",
        "jobs approve 1",
        "jobs delete 1",
        "machines offer m9 --pool ci",
        "machines claim --pool ci --holder db",
        "machines release m9",
        "jobs cancel 2",
    ] {
        user.done(command);
    }
    let expected = [
        r#"muster_jobs_total{outcome="done"} 0"#,
        r#"muster_jobs_total{outcome="failed"} 1"#,
        r#"muster_jobs_total{outcome="cancelled"} 1"#,
        r#"muster_alerts_total{trouble="release_failed"} 1"#,
    ];
    until("the counters", || {
        let mut scrape = user.program("curl");
        scrape.args(["-sSf", "http://node/metrics", "--unix-socket"]);
        let metrics = said(&scrape.arg(site.dir.join("muster.sock")).output().unwrap());
        expected
            .iter()
            .all(|wanted| metrics.lines().any(|line| line == *wanted))
    });
}
