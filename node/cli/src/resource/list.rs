//! `muster RESOURCE list`: the node filters, sorts and counts.

use std::time::Duration;

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_types::fields::ADDRESSES6;
use muster_types::limits::PAGE_MAX;
use muster_types::objects::{LIST_OBJECTS, Matches, SEARCH, SearchQuery};
use muster_types::values::to_json;
use serde_json::Value;

use super::select::Selector;
use super::tables::ObjectTable;
use crate::output::yaml;
use crate::requests::{columns, each_page, pages};
use crate::{CliError, Context, overview};

/// How long a node may search for one page. Searches give way to all other work.
const SEARCH_WAIT: Duration = Duration::from_secs(60);

/// What `list` takes.
#[derive(Debug, Default, Args)]
pub struct ListOptions {
    #[command(flatten)]
    pub selector: Selector,
    /// Sort by these fields, separated by commas. `-FIELD` puts the largest value first.
    #[arg(long, value_name = "FIELD", allow_hyphen_values = true)]
    pub sort: Option<String>,
    /// Print only these fields, as in `name,labels.rack`.
    #[arg(long, value_name = "A,B", value_delimiter = ',')]
    pub fields: Vec<String>,
    /// Print only how many there are.
    #[arg(long)]
    pub count: bool,
}

/// A request for a page of a list or a search.
pub type Listing = ApiCall<Matches, (), SearchQuery>;

/// A search for the items that meet a condition.
pub fn search(resource: &str, condition: Option<&str>) -> Listing {
    let call = ApiCall::to(&SEARCH, &[resource]);
    match condition {
        Some(condition) => call.query("where", condition).patience(SEARCH_WAIT),
        None => call,
    }
}

pub async fn run(context: &Context, resource: &str, options: &ListOptions) -> Result<(), CliError> {
    let condition = options.selector.condition()?;
    let mut call = search(resource, condition.as_deref());
    if let Some(sort) = &options.sort {
        // Each page of a sorted list costs a whole search.
        call = call.query("sort", sort).patience(SEARCH_WAIT);
        if !options.count {
            call = call.query("limit", PAGE_MAX.to_string());
        }
    }
    if options.count {
        let call = call.query("count", "true").query("limit", "1");
        let page = context.client.ask(call.patience(SEARCH_WAIT)).await?;
        return context.printer.text(&format!("{}\n", to_json(&page.count)));
    }
    if !options.fields.is_empty() {
        let fields: Vec<&str> = options.fields.iter().map(|name| name.trim()).collect();
        let call = call.query("fields", fields.join(","));
        if context.printer.is_table() {
            return context
                .printer
                .fields(pages(context, call, None).await?, &fields);
        }
        return print(context, &call, &fields).await;
    }
    let is_plain = condition.is_none() && options.sort.is_none();
    let plain = is_plain.then(|| ApiCall::to(&LIST_OBJECTS, &[resource]).cast());
    print_usual(context, resource, call, plain).await
}

/// Prints the usual fields. `plain` lists the same items without a search, if that is possible.
pub async fn print_usual(
    context: &Context,
    resource: &str,
    search: Listing,
    plain: Option<Listing>,
) -> Result<(), CliError> {
    if context.printer.for_programs() {
        return print(context, &plain.unwrap_or(search), &[]).await;
    }
    if context.printer.is_table() {
        if let Some(table) = ObjectTable::of(resource) {
            let mut rows = pages(context, plain.unwrap_or(search), None).await?;
            rows.iter_mut()
                .filter(|row| row.is_object())
                .for_each(table.rewrite);
            return context.printer.list(rows, &table.columns());
        }
        if resource == "machines" {
            return overview::print_list(context, search).await;
        }
    }
    let columns = columns(resource);
    let mut fields = columns.to_vec();
    // There is a column for these only if a machine has an IPv6 address.
    fields.extend((resource == "machines").then_some(ADDRESSES6));
    print(context, &search.query("fields", fields.join(",")), columns).await
}

/// A table needs all rows for its widths. JSON and YAML are printed page by page.
async fn print(context: &Context, call: &Listing, columns: &[&str]) -> Result<(), CliError> {
    let printer = context.printer;
    if !printer.for_programs() {
        return printer.list(pages(context, call.clone(), None).await?, columns);
    }
    let (is_json, mut is_empty) = (printer.is_json(), true);
    let as_item = move |item: Value| match is_json {
        true => {
            let text = serde_json::to_string_pretty(&item).map_err(ClientError::Unreadable)?;
            Ok(format!("\n{text}").replace('\n', "\n  "))
        }
        false => Ok(yaml(&Value::Array(vec![item]))),
    };
    let print_page = |items: Vec<String>| {
        let mut text = String::new();
        for item in items {
            if is_json {
                text += if is_empty { "[" } else { "," };
            }
            text += &item;
            is_empty = false;
        }
        printer.text(&text)
    };
    each_page(
        context,
        call.clone(),
        (None, usize::MAX),
        as_item,
        print_page,
    )
    .await?;
    printer.text(match (is_empty, printer.is_json()) {
        (true, _) => "[]\n",
        (false, true) => "\n]\n",
        (false, false) => "",
    })
}
