//! Refuses a name in a pool's `shared_secrets` that means no secret. Holders would lack the one that was meant, and get
//! whatever is given that name later.

use muster_storage::State;
use muster_storage::model::{
    BIOS_PARAM, Listed as _, MachineClaim, MachinePool, Object, Param, Task, Template,
};
use muster_types::Problem;
use muster_types::nearest::is_misspelling;

use super::check::FoundProblem;
use super::param_typos::{all, built_in_secrets, mentions};

/// Only new names are refused, so that a stored pool can be applied again.
pub fn check(state: &State, objects: &[Object]) -> Vec<FoundProblem> {
    let mut found = Vec::new();
    for (index, object) in objects.iter().enumerate() {
        let Some(pool) = MachinePool::of(object) else {
            continue;
        };
        let stored = state.get::<MachinePool>(&pool.name);
        for name in &pool.shared_secrets {
            let is_stored = stored.is_some_and(|stored| stored.shares(name));
            if !is_stored
                && !is_secret_param(state, objects, name)
                && !is_secret_output(state, objects, name)
            {
                found.push((index, refusal(name)));
            }
        }
    }
    found
}

/// People name a built-in param before its pack is installed.
fn is_secret_param(state: &State, written: &[Object], name: &str) -> bool {
    let mut declarations = written.iter().filter_map(Param::of);
    let declared = declarations.find(|param| param.name == name);
    let is_secure = declared.or(state.param(name)).map(|param| param.secure);
    [MachineClaim::USER_DATA, BIOS_PARAM].contains(&name)
        || is_secure.unwrap_or_else(|| built_in_secrets().any(|known| known == name))
}

/// Whether a script writes an output with this name as a secret.
fn is_secret_output(state: &State, written: &[Object], name: &str) -> bool {
    let path = format!("secrets/{name}");
    all::<Task>(state, written).any(|task| mentions(&task.script, &path))
        || all::<Template>(state, written).any(|template| mentions(&template.contents, &path))
}

/// Only built-in names are suggested, because the user may have no permission to read the others.
fn refusal(name: &str) -> Problem {
    let meant = built_in_secrets().find(|known| is_misspelling(name, known));
    let advice = match meant {
        Some(meant) => format!("did you mean `{meant}`?"),
        None => "correct the name, or declare the param with `secure: true`".to_owned(),
    };
    let why =
        format!("`{name}` is no secure param, and no script writes `secrets/{name}`; {advice}");
    Problem::invalid("shared_secrets", why)
}
