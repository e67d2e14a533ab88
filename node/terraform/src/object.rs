//! Machines, subnets, reservations and profiles as resources and data sources: their requests to the cluster.

mod plan;

use std::collections::BTreeSet;

use muster_client::{ApiCall, ApiClient};
use muster_model::ObjectKind;
use muster_types::fields::CONFIGURED_BOOTENV;
use muster_types::headers::JSON_PATCH;
use muster_types::machines::{NewName, RENAME_MACHINE};
use muster_types::objects::{
    CREATE_OBJECT, DELETE_OBJECT, GET_OBJECT, Item, ObjectBody, PATCH_OBJECT, PatchBody, SEARCH,
};
use muster_types::selector::quoted;
use serde_json::{Map, Value as Json, json};

use crate::change::{Applied, ResourceChange, ResourcePlan, ResourceState};
use crate::site::{self, has_code, told};
use crate::value::Value;
pub use plan::Objects;
use plan::{ID, PARAMS, own_params};

/// A machine is found by its UUID, because another machine may have its name by now.
fn key_of(state: &Value) -> &str {
    state
        .get("uuid")
        .text()
        .or(state.get(ID).text())
        .unwrap_or_default()
}

impl Objects {
    async fn get(&self, client: &ApiClient, key: &str) -> Result<Option<Json>, String> {
        let call: ApiCall = ApiCall::to(&GET_OBJECT, &[self.kind.plural(), key]).cast();
        Ok(site::read(client, &call).await?)
    }

    /// The object as it is now.
    pub async fn read(
        &self,
        client: &ApiClient,
        kept: &ResourceState,
    ) -> Result<ResourceState, String> {
        Ok(match self.get(client, key_of(&kept.state)).await? {
            Some(mut answer) => {
                let is_other = kept.state.get("bootenv").json() != answer["bootenv"];
                if self.kind == ObjectKind::Machine && is_other {
                    add_configured_bootenv(client, &mut answer).await?;
                }
                self.refreshed(kept, answer)
            }
            None => ResourceState::of(Value::Null),
        })
    }

    /// An object that must exist.
    pub async fn import(&self, client: &ApiClient, key: &str) -> Result<ResourceState, String> {
        let answer = self.existing(client, key).await?;
        Ok(self.refreshed(&ResourceState::of(Value::Null), answer))
    }

    async fn existing(&self, client: &ApiClient, key: &str) -> Result<Json, String> {
        let missing = || {
            let (kind, all) = (self.kind, self.kind.plural());
            format!("{kind} `{key}` does not exist; `muster {all} list` shows those that do")
        };
        self.get(client, key).await?.ok_or_else(missing)
    }

    /// The data source. Its key stays as it was written.
    pub async fn look_up(&self, client: &ApiClient, config: &Value) -> Result<Value, String> {
        let field = self.kind.key_field();
        let key = config.get(field);
        let found = self.import(client, key.text().unwrap_or_default()).await?;
        Ok(Value::object(&self.attributes, |it| {
            match it.name == field {
                true => key.clone(),
                false => found.state.get(&it.name).clone(),
            }
        }))
    }

    /// The plan. There is no client while the login is unknown.
    pub async fn plan(
        &self,
        client: Option<&ApiClient>,
        prior: &ResourceState,
        config: &Value,
    ) -> ResourcePlan {
        let mut same = self.respelt(prior, config);
        for name in self.doubtful(prior, config) {
            let fields = Map::from_iter([(name.clone(), config.get(&name).json())]);
            if let Some(client) = client
                && !same.contains(&name)
                && self.has_already(client, prior, fields).await
            {
                same.insert(name);
            }
        }
        self.planned(prior, config, &same)
    }

    /// Whether a dry run says that writing these fields would change nothing.
    async fn has_already(
        &self,
        client: &ApiClient,
        prior: &ResourceState,
        fields: Map<String, Json>,
    ) -> bool {
        let tried = client.ask(self.patch(prior, fields).rehearsed()).await;
        tried.is_ok_and(|report| report.items.is_empty())
    }

    /// Replaces whole fields, but params one by one. It leaves the others as they are.
    fn patch(
        &self,
        prior: &ResourceState,
        mut fields: Map<String, Json>,
    ) -> ApiCall<Item, PatchBody> {
        let params = fields.remove(PARAMS);
        let mut operations = Vec::from_iter(
            fields
                .into_iter()
                .map(|(name, value)| add(&format!("/{name}"), value)),
        );
        if let Some(params) = params {
            operations.extend(param_operations(&params, own_params(prior)));
        }
        ApiCall::to(&PATCH_OBJECT, &[self.kind.plural(), key_of(&prior.state)])
            .body(&PatchBody(operations.into()))
            .header("content-type", JSON_PATCH)
    }

    /// Creates, changes or deletes the object.
    pub async fn apply(
        &self,
        client: &ApiClient,
        change: &ResourceChange,
    ) -> Result<Applied, String> {
        let ResourceChange {
            prior,
            planned,
            config,
        } = change;
        if planned.is_null() {
            return self.delete(client, &prior.state).await;
        }
        let mut fields = self.changed(&prior.state, planned);
        let mut warnings = Vec::new();
        if self.is_renamed(&prior.state, planned)
            && let Some(Json::String(name)) = fields.remove("name")
        {
            let call =
                ApiCall::to(&RENAME_MACHINE, &[key_of(&prior.state)]).body(&NewName { name });
            warnings = client.ask(call).await.map_err(told)?.warnings;
        }
        let answer = match prior.state.is_null() {
            true => self.create(client, fields).await?,
            false if fields.is_empty() => self.existing(client, key_of(&prior.state)).await?,
            false => client.json(self.patch(prior, fields)).await.map_err(told)?,
        };
        let of_write = answer["warnings"].as_array().into_iter().flatten();
        warnings.extend(of_write.filter_map(Json::as_str).map(str::to_owned));
        Ok(Applied {
            kept: self.written(prior, planned, config, answer),
            warnings,
            error: None,
        })
    }

    /// Whom the deletion of the object would hurt, by a dry run. If that fails, the deletion itself says why.
    pub async fn deletion_warnings(&self, client: &ApiClient, state: &Value) -> Vec<String> {
        let call = ApiCall::to(&DELETE_OBJECT, &[self.kind.plural(), key_of(state)]);
        let tried = client.ask(call.rehearsed()).await;
        tried.map(|report| report.hurts).unwrap_or_default()
    }

    async fn delete(&self, client: &ApiClient, state: &Value) -> Result<Applied, String> {
        // The machine may have come into use since the plan, and the answer to a deletion is empty.
        let warnings = self.deletion_warnings(client, state).await;
        let call = ApiCall::to(&DELETE_OBJECT, &[self.kind.plural(), key_of(state)]);
        match client.json(call).await {
            Err(error) if !has_code(&error, "not_found") => Err(told(error)),
            _ => Ok(Applied {
                warnings,
                ..Applied::to(ResourceState::of(Value::Null))
            }),
        }
    }

    /// An object that exists is not taken over, because a destroy would then delete what others have made.
    async fn create(&self, client: &ApiClient, fields: Map<String, Json>) -> Result<Json, String> {
        let body = ObjectBody(Json::Object(fields));
        let call = ApiCall::to(&CREATE_OBJECT, &[self.kind.plural()]).body(&body);
        match client.json(call).await {
            Err(error) if has_code(&error, "exists") => Err(format!(
                "{error}\n\nTo manage the existing {} here, import it by its {}.",
                self.kind,
                self.kind.key_field()
            )),
            result => result.map_err(told),
        }
    }
}

fn add(path: &str, value: Json) -> Json {
    json!({"op": "add", "path": path, "value": value})
}

/// Sets these params, and removes those of `own` that are not among them.
fn param_operations(params: &Json, mut own: BTreeSet<String>) -> Vec<Json> {
    let path = |name: &str| format!("/{PARAMS}/{}", name.replace('~', "~0").replace('/', "~1"));
    let mut operations = Vec::new();
    for (name, value) in params.as_object().into_iter().flatten() {
        own.remove(name);
        operations.push(add(&path(name), value.clone()));
    }
    for name in own {
        // `remove` alone fails if somebody else has removed it.
        operations.push(add(&path(&name), Json::Null));
        operations.push(json!({"op": "remove", "path": path(&name)}));
    }
    operations
}

/// Adds to a machine the bootenv that it is configured with. Both bootenvs are read anew, so that they fit together.
async fn add_configured_bootenv(client: &ApiClient, machine: &mut Json) -> Result<(), String> {
    let condition = format!(
        "name={}",
        quoted(machine["name"].as_str().unwrap_or_default())
    );
    let search = ApiCall::to(&SEARCH, &["machines"]).query("where", condition);
    let search = search.query("fields", format!("bootenv,{CONFIGURED_BOOTENV}"));
    let page = client.json(search).await.map_err(told)?;
    if let (Json::Object(fields), Json::Object(found)) = (machine, &page["items"][0]) {
        fields.extend(found.clone());
    }
    Ok(())
}
