//! The latest steps of many machines in one answer.

use axum::Json;
use axum::extract::State;
use muster_site::visible;
use muster_storage::access::{AccessTarget, Permissions, Verb};
use muster_storage::model::{Listed as _, Machine, ObjectKind};
use muster_storage::{State as Remembered, Timestamp};
use muster_types::limits::PAGE_DEFAULT;
use muster_types::machines::{self as api, Boot, BootsQuery};
use muster_types::values::Page;

use crate::SharedApp;
use crate::access::Access;
use crate::rest::handlers::Handlers;
use crate::rest::request::extract::Params;

const WITHIN_SECS_DEFAULT: u64 = 3600;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_BOOTS, list);
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    Params(asked): Params<BootsQuery>,
) -> Json<Page<Boot>> {
    // An item can have many steps, so a page is never larger than the default.
    let limit = asked.limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_DEFAULT);
    let within = asked.within_secs.unwrap_or(WITHIN_SECS_DEFAULT);
    let since = Timestamp(
        app.cluster
            .now()
            .0
            .saturating_sub(within.saturating_mul(1000)),
    );
    Json(app.cluster.read(|state| {
        let (names, after) = state.name_order().resume(asked.after.as_deref());
        let records = state.listed_after(ObjectKind::Machine, names, after);
        let may = |machine: &&Machine| {
            let target = AccessTarget::machine(machine).field("timeline");
            access.permissions.may(Verb::Read, &target)
        };
        let machines = records.filter_map(|it| Machine::of(&it.object));
        let booted = machines.filter(|it| state.timeline(it.uuid).is_some());
        let mut boots = booted
            .filter(may)
            .filter_map(|machine| boot(&access.permissions, state, machine, since));
        let mut page = Page::whole(boots.by_ref().take(limit).collect(), state.revision());
        page.next = boots
            .next()
            .and(page.items.last())
            .map(|it: &Boot| names.cursor(&it.machine));
        page
    }))
}

fn boot(
    permissions: &Permissions,
    state: &Remembered,
    machine: &Machine,
    since: Timestamp,
) -> Option<Boot> {
    let timeline = state.timeline(machine.uuid)?;
    let install = state.install(machine.uuid);
    let install = install.filter(|it| it.ended.as_ref().is_none_or(|end| end.at >= since));
    let starts = [
        install.map(|it| it.ordered_at),
        timeline.under_way.as_ref().map(|it| it.progress_at),
    ];
    let start = starts.into_iter().flatten().fold(since, Timestamp::min);
    let facts = timeline.facts.iter();
    let mut facts = Vec::from_iter(facts.filter(|it| it.until.unwrap_or(it.at) >= start));
    facts.sort_by_key(|it| it.at);
    (!facts.is_empty()).then(|| Boot {
        machine: machine.name.clone(),
        uuid: machine.uuid.to_string(),
        steps: facts
            .into_iter()
            .map(|fact| visible::step(permissions, state, machine.uuid, fact))
            .collect(),
    })
}
