//! Checks of a zone that the rules of the state cannot make.

use muster_client::guard;
use muster_storage::model::Object;
use muster_types::Problem;

/// Checks where a zone sends its updates, and its secret before that is encrypted. Contacts nobody.
pub fn check(object: &Object) -> Result<(), Problem> {
    let Object::Zone(zone) = object else {
        return Ok(());
    };
    for server in zone.update_addresses() {
        guard::check(server.ip()).map_err(|why| Problem::invalid("update_servers", why))?;
    }
    zone.against_secret()
        .map_or(Ok(()), |wrong| Err(wrong.into()))
}
