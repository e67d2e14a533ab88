//! Builds and queries the resources of a simulated BMC.

use serde_json::{Value, json};

use super::{Simulated, link};

pub fn lists(list: &Value, item: &Value) -> bool {
    list.as_array().is_some_and(|items| items.contains(item))
}

/// Changes a resource as a PATCH does.
pub fn merge(resource: &mut Value, change: &Value) {
    match change {
        Value::Object(members) if resource.is_object() => {
            for (name, value) in members {
                merge(&mut resource[name], value);
            }
        }
        _ => *resource = change.clone(),
    }
}

impl Simulated {
    /// Serves a file from `muster machines bmc check --save`. It refuses every change.
    pub fn from_recording(text: &str) -> Self {
        let recording: Value = serde_json::from_str(text).unwrap();
        assert_eq!(recording["format"], 1, "the format of the recording");
        let mut bmc = Self {
            is_read_only: true,
            ..Self::default()
        };
        for (path, body) in recording["resources"].as_object().unwrap() {
            bmc.put(path.trim_end_matches('/'), body.clone());
        }
        bmc
    }

    /// Adds properties to a resource, which is made if it is new. Returns the link to it.
    pub fn add(&mut self, path: &str, properties: Value) -> Value {
        let new = json!({"@odata.id": path, "Id": path.rsplit('/').next()});
        merge(
            self.resources.entry(path.to_owned()).or_insert(new),
            &properties,
        );
        link(path)
    }

    /// The same, and lists it in the collection above it.
    pub fn add_member(&mut self, path: &str, properties: Value) {
        let member = self.add(path, properties);
        let members = self.siblings(path);
        if !members.contains(&member) {
            members.push(member);
        }
    }

    pub fn remove_member(&mut self, path: &str) {
        self.resources.remove(path);
        self.siblings(path).retain(|member| *member != link(path));
    }

    pub fn remove_property(&mut self, path: &str, name: &str) {
        self.at(path).as_object_mut().unwrap().remove(name);
    }

    fn siblings(&mut self, path: &str) -> &mut Vec<Value> {
        let (list, _) = path.rsplit_once('/').unwrap();
        let list = self
            .resources
            .entry(list.to_owned())
            .or_insert(json!({"Members": []}));
        list["Members"].as_array_mut().unwrap()
    }

    /// The parameters in the `ActionInfo` of an action.
    pub fn parameters(&self, action: &Value) -> &[Value] {
        let info = action["@Redfish.ActionInfo"]
            .as_str()
            .map(|path| &self.resources[path]);
        info.and_then(|info| info["Parameters"].as_array())
            .map_or(&[], Vec::as_slice)
    }

    /// The values that an action allows for a parameter. Null if it allows any.
    pub fn allowed(&self, action: &Value, name: &str) -> Value {
        match self
            .parameters(action)
            .iter()
            .find(|parameter| parameter["Name"] == name)
        {
            Some(parameter) => parameter["AllowableValues"].clone(),
            None => action[format!("{name}@Redfish.AllowableValues")].clone(),
        }
    }
}
