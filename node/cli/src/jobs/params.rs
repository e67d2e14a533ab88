//! The params of an order, from flags, files and prompts.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use serde_json::Value;

use crate::params::read_for_order;
use crate::{CliError, Context};

/// Params for one job or claim. Each flag can be repeated.
#[derive(Debug, Args)]
pub struct Params {
    /// Give a param this value, for this job or claim only. Repeat the flag for several.
    #[arg(short, long = "param", value_name = "NAME=VALUE", value_parser = pair)]
    params: Vec<(String, String)>,
    /// As --param, with the value from a file; `-` for standard input.
    #[arg(long = "param-file", value_name = "NAME=FILE", value_parser = pair)]
    param_files: Vec<(String, String)>,
    /// As --param, but ask for the value of this secure param without showing it.
    #[arg(long = "param-ask", value_name = "NAME")]
    asked_params: Vec<String>,
}

fn pair(text: &str) -> Result<(String, String), &'static str> {
    let parts = text.split_once('=').filter(|(name, _)| !name.is_empty());
    parts
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .ok_or("write NAME=VALUE")
}

impl Params {
    /// All values, by name. The node reads a text as the schema of its param wants it.
    pub async fn read(self, context: &Context) -> Result<BTreeMap<String, Value>, CliError> {
        let from_input = self.param_files.iter().filter(|(_, file)| file == "-");
        if from_input.count() > 1 {
            return Err(CliError::Usage(
                "only one param can come from standard input".to_owned(),
            ));
        }
        let mut values = BTreeMap::new();
        for (name, text) in self.params {
            values.insert(name, Value::String(text));
        }
        let files = self.param_files.into_iter();
        let files = files.map(|(name, file)| (name, Some(PathBuf::from(file))));
        let prompts = self.asked_params.into_iter().map(|name| (name, None));
        for (name, file) in files.chain(prompts) {
            if values.contains_key(&name) {
                return Err(CliError::Usage(format!("param `{name}` is given twice")));
            }
            let value = read_for_order(context, &name, file).await?;
            values.insert(name, value);
        }
        Ok(values)
    }
}
