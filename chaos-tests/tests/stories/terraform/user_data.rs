//! Compressed multipart user data reaches the machine, and its mistakes show as diagnostics.

use anyhow::{Context, Result, ensure};

use super::site::TerraformSite;

const INSTANCE: &str = include_str!("../../../fixtures/terraform/user-data.tf");
const MULTIPART: &str = include_str!("../../../fixtures/user-data.mime");

#[test]
#[ignore = "needs the lab"]
fn multipart_user_data_is_delivered_and_a_mistake_in_it_erases_nothing() -> Result<()> {
    TerraformSite::run(1, |site| {
        let desk = &site.desk;
        site.offer_all()?;
        desk.write("parts", &MULTIPART.replace("users: [default]\n", ""))?;
        desk.init(INSTANCE)?;
        let output = desk.run("tofu apply")?;
        ensure!(output.contains("`disable_root`"), "no warning in: {output}");
        let name = site
            .held()?
            .remove("web-0")
            .context("web-0 holds nothing")?;
        let seed = site.history(&name)?.seed.unwrap_or_default();
        for words in ["hostname: shop", "X-Merge-Type", "ssh-ed25519"] {
            ensure!(seed.contains(words), "{name} has no {words}: {seed}");
        }
        desk.plans(&[])?;

        desk.write("parts", &MULTIPART.replace("true", "true: yes"))?;
        desk.run_in_vain("tofu apply", "part 1, line 2")?;
        site.check_totals(1, 0)
    })
}
