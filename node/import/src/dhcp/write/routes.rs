//! Clients that understand classless routes ignore the routers (RFC 3442). So Muster adds a default route to these, which
//! the old servers do not.

use muster_input::options;

use crate::dhcp::{Dhcp, ScopeKey};
use crate::report::{FindingKind, MigrationReport};

/// Classless static routes, under both codes that clients use.
const ROUTES: [ScopeKey; 2] = [ScopeKey::Option(121), ScopeKey::Option(249)];

const ADDED: &str =
    "Muster adds a default route to these routes, through the first router of the client.";

/// Reports the statements whose routes will get one more.
pub fn explain(dhcp: &mut Dhcp, report: &mut MigrationReport) {
    for values in dhcp.all_values() {
        for (key, source) in values.sources() {
            let routes = values.get(&key).filter(|_| ROUTES.contains(&key));
            let lacks_default = routes.is_some_and(|routes| {
                !routes.is_empty() && options::has_default_route(routes) == Some(false)
            });
            // A rule that is no statement has no file.
            if lacks_default && !source.file.is_empty() {
                let field = key.field();
                report.note(
                    FindingKind::Differs,
                    &[field],
                    source,
                    &field.to_string(),
                    ADDED,
                );
            }
        }
    }
}
