//! A node answers as its OpenAPI document says.

use anyhow::Result;
use muster_chaos::lab::node;

use crate::run_script;

#[test]
#[ignore = "needs the lab"]
fn a_generated_client_and_generated_requests_get_the_documented_answers() -> Result<()> {
    run_script("test-api.sh", &[node::binary()?])
}
