//! Which texts are names of machines does not depend on the version of a library.

use serde_json::json;

use super::{World, has, mac, put};

const UUID: &str = "67e55044-10b1-426f-9247-bb680e5fe0c8";

#[test]
fn a_urn_in_capitals_is_a_name_and_one_in_small_letters_is_a_uuid() {
    let mut world = World::new();
    let mut add = |prefix: &str, number| {
        let machine = json!({"name": format!("{prefix}{UUID}"), "macs": [mac(number)]});
        world.try_as("admin", put("machine", machine)).map(drop)
    };
    assert_eq!(add("URN:UUID:", 1), Ok(()));
    has(add("urn:uuid:", 2).unwrap_err(), "a MAC or a UUID");
}
