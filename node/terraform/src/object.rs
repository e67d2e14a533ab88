//! Machines, subnets, reservations and profiles as resources and data sources: their requests to the cluster.

mod plan;

use muster_client::{Call, Client};
use muster_types::headers::JSON_PATCH;
use muster_types::objects::{
    CREATE_OBJECT, DELETE_OBJECT, GET_OBJECT, Item, ObjectBody, PATCH_OBJECT, PatchBody,
};
use serde_json::{Map, Value as Json, json};

use crate::change::{Applied, Change, Kept, Plan};
use crate::site::{self, has_code, told};
use crate::value::Value;
use plan::ID;
pub use plan::Objects;

fn key_of(state: &Value) -> &str {
    state.get(ID).text().unwrap_or_default()
}

impl Objects {
    async fn get(&self, client: &Client, key: &str) -> Result<Option<Json>, String> {
        let call: Call = Call::to(&GET_OBJECT, &[self.kind.plural(), key]).cast();
        Ok(site::read(client, &call).await?)
    }

    /// The object as it is now.
    pub async fn read(&self, client: &Client, kept: &Kept) -> Result<Kept, String> {
        Ok(match self.get(client, key_of(&kept.state)).await? {
            Some(answer) => self.refreshed(kept, answer),
            None => Kept::of(Value::Null),
        })
    }

    /// An object that must exist.
    pub async fn import(&self, client: &Client, key: &str) -> Result<Kept, String> {
        let missing = || {
            let (kind, all) = (self.kind, self.kind.plural());
            format!("{kind} `{key}` does not exist; `muster {all} list` shows those that do")
        };
        let answer = self.get(client, key).await?.ok_or_else(missing)?;
        Ok(self.refreshed(&Kept::of(Value::Null), answer))
    }

    /// The data source. Its key stays as it was written.
    pub async fn look_up(&self, client: &Client, config: &Value) -> Result<Value, String> {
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
    pub async fn plan(&self, client: Option<&Client>, prior: &Kept, config: &Value) -> Plan {
        let mut same = self.respelt(prior, config);
        for name in self.doubtful(prior, config) {
            let fields = Map::from_iter([(name.clone(), config.get(&name).json())]);
            if let Some(client) = client
                && !same.contains(&name)
                && self.has_already(client, key_of(&prior.state), fields).await
            {
                same.insert(name);
            }
        }
        self.planned(prior, config, &same)
    }

    /// Whether a dry run says that writing these fields would change nothing.
    async fn has_already(&self, client: &Client, key: &str, fields: Map<String, Json>) -> bool {
        let tried = client.ask(self.patch(key, fields).rehearsed()).await;
        tried.is_ok_and(|report| report.items.is_empty())
    }

    /// Replaces whole fields, and leaves the others as they are.
    fn patch(&self, key: &str, fields: Map<String, Json>) -> Call<Item, PatchBody> {
        let operation = |(name, value): (String, Json)| json!({"op": "add", "path": format!("/{name}"), "value": value});
        let operations = Json::Array(fields.into_iter().map(operation).collect());
        Call::to(&PATCH_OBJECT, &[self.kind.plural(), key])
            .body(&PatchBody(operations))
            .header("content-type", JSON_PATCH)
    }

    /// Creates, changes or deletes the object.
    pub async fn apply(&self, client: &Client, change: &Change) -> Result<Applied, String> {
        let Change {
            prior,
            planned,
            config,
        } = change;
        let key = key_of(&prior.state);
        if planned.is_null() {
            let call = Call::to(&DELETE_OBJECT, &[self.kind.plural(), key]);
            return match client.json(call).await {
                Err(error) if !has_code(&error, "not_found") => Err(told(error)),
                _ => Ok(Applied::to(Kept::of(Value::Null))),
            };
        }
        let fields = self.changed(&prior.state, planned);
        let answer = match prior.state.is_null() {
            true => self.create(client, fields).await?,
            false => client.json(self.patch(key, fields)).await.map_err(told)?,
        };
        let warnings = answer["warnings"].as_array().into_iter().flatten();
        let warnings: Vec<String> = warnings
            .filter_map(Json::as_str)
            .map(str::to_owned)
            .collect();
        Ok(Applied {
            kept: self.written(prior, planned, config, answer),
            warnings,
            error: None,
        })
    }

    /// An object that exists is not taken over, because a destroy would then delete what others have made.
    async fn create(&self, client: &Client, fields: Map<String, Json>) -> Result<Json, String> {
        let body = ObjectBody(Json::Object(fields));
        let call = Call::to(&CREATE_OBJECT, &[self.kind.plural()]).body(&body);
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
