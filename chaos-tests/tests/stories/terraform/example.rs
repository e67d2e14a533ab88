//! The examples of the guides to claims and Terraform run as they are printed, with the role that they show.

use anyhow::{Context, Result, ensure};

use super::site::TerraformSite;
use super::workstation::KEY;

const PAGE: &str = concat!(
    include_str!("../../../../docs/guides/automation/claims.md"),
    include_str!("../../../../docs/guides/automation/terraform.md")
);

/// A part of the user data in the example.
const USER_DATA: &str = "packages: [nginx]";

/// The block of the page that is in this language, and has these words.
fn block(language: &str, words: &str) -> Result<&'static str> {
    let fence = format!("```{language}\n");
    let rests = PAGE.split(fence.as_str()).skip(1);
    let mut blocks = rests.filter_map(|rest| rest.split("```").next());
    let found = blocks.find(|block| block.contains(words));
    found.with_context(|| format!("the page has no {language} with {words:?}"))
}

/// Does the part of the operator, which offers four of ten machines, and goes on as the service account.
fn prepare(site: &TerraformSite) -> Result<()> {
    let desk = &site.desk;
    desk.run(block("bash", "machines offer")?)?;
    desk.write("role.yaml", block("yaml", "kind: role")?)?;
    desk.run(block("bash", "tokens create")?)?;
    desk.use_token("ci.token")
}

#[test]
#[ignore = "needs the lab"]
fn the_configuration_of_the_manual_is_applied_and_destroyed() -> Result<()> {
    TerraformSite::run(10, |site| {
        let desk = &site.desk;
        prepare(site)?;
        desk.write("main.tf", block("hcl", "muster_instance")?)?;
        desk.run(block("bash", "tofu apply")?)?;
        for name in site.check_instances(2)? {
            let seed = site.history(&name)?.seed.unwrap_or_default();
            ensure!(
                seed.contains(KEY) && seed.contains(USER_DATA),
                "{name} has: {seed}"
            );
        }
        desk.plans(&[])?;
        desk.run("tofu destroy")?;
        site.check_all_free()?;
        site.check_totals(2, 2)
    })
}

#[test]
#[ignore = "needs the lab"]
fn the_commands_of_the_manual_claim_and_release() -> Result<()> {
    TerraformSite::run(10, |site| {
        prepare(site)?;
        site.desk.run(block("bash", "machines claim ")?)?;
        site.check_all_free()?;
        site.check_totals(2, 2)
    })
}
