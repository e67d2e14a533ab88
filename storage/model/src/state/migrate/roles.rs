//! Permissions: clusters before schema 4 have no roles, and before schema 6 a job outlasts the permissions of its user.

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::access::ADMIN;
use crate::state::access::lost_permissions::can_lose_permissions;
use crate::state::table::{Context, State};
use crate::{Object, Settings, User};

impl State {
    /// Gives an upgraded cluster roles, so that everything still works that its users and programs did.
    pub(super) fn introduce_roles(&mut self, context: Context<'_>) {
        let roles = Some(vec![ADMIN.to_owned()]);
        for user in self.all::<User>().cloned().collect::<Vec<_>>() {
            self.write_object(
                context,
                Object::User(User {
                    roles: roles.clone(),
                    ..user
                }),
            );
        }
        let settings = Settings {
            default_roles: roles,
            password_min_length: Some(1),
            ..self.settings().clone()
        };
        self.write_object(context, Object::Settings(Box::new(settings)));
    }

    /// Pauses the jobs whose users have lost their permissions under an older schema.
    pub(super) fn hold_older_jobs(&mut self, context: Context<'_>) {
        let deleted: BTreeSet<String> = self
            .all_jobs()
            .map(|(job, _)| &job.ordered_by)
            .filter(|it| can_lose_permissions(it) && self.user(&it.0).is_none())
            .map(|it| it.0.clone())
            .collect();
        let machines: BTreeSet<Uuid> = self.machines_by_uuid.keys().copied().collect();
        self.hold_jobs(context, &machines, &deleted);
    }
}
