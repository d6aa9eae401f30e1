//! Renders the OpenAPI document as the HTTP reference: an index, and one page for each section of the route table.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    openapi::{JSON, description, is_required, items, members},
    typescript::type_of,
};
use crate::{ApiRoute, RPC_POLICIES, generated_file::table_cell};

const NOTICE: &str = "<!-- Generated from node/interface/api-model. Do not edit. -->";

/// The named types, and the section whose page describes each.
struct Types<'a> {
    schemas: &'a Value,
    sections: BTreeMap<&'a str, &'a str>,
}

impl<'a> Types<'a> {
    /// Assigns the types that `value` refers to, directly or not, to a section unless an earlier section has them.
    fn assign(&mut self, value: &'a Value, section: &'a str) {
        let name = value["$ref"]
            .as_str()
            .and_then(|path| path.rsplit('/').next());
        if let Some(name) = name.filter(|name| !self.sections.contains_key(name)) {
            self.sections.insert(name, section);
            self.assign(&self.schemas[name], section);
        }
        for part in members(value).map(|(_, part)| part).chain(items(value)) {
            self.assign(part, section);
        }
    }
}

/// Returns the path and the text of each page.
pub(super) fn reference(document: &Value) -> Vec<(String, String)> {
    let mut types = Types {
        schemas: &document["components"]["schemas"],
        sections: BTreeMap::new(),
    };
    let routes = ApiRoute::ALL
        .iter()
        .filter(|route| route.method() != "OPTIONS");
    let operations = routes.map(|route| {
        (
            *route,
            &document["paths"][route.path()][route.method().to_lowercase()],
        )
    });
    let operations: Vec<_> = operations.collect();
    for (_, operation) in &operations {
        types.assign(operation, section_of(operation));
    }
    let (mut pages, mut contents) = (Vec::new(), String::new());
    for operations in
        operations.chunk_by(|(_, one), (_, other)| section_of(one) == section_of(other))
    {
        let section = section_of(operations[0].1);
        let path = format!("http/{}", file_name(section));
        contents += &format!("- [{section}]({path})\n");
        pages.push((path, section_page(section, operations, &types)));
    }
    pages.push(("http-api.md".to_owned(), index_page(document, &contents)));
    pages
}

fn section_of(operation: &Value) -> &str {
    operation["tags"][0].as_str().unwrap()
}

/// Returns a name such as `googles-data-api.md`.
fn file_name(section: &str) -> String {
    section.to_lowercase().replace('\'', "").replace(' ', "-") + ".md"
}

fn index_page(document: &Value, contents: &str) -> String {
    let mut text = format!(
        "# HTTP API\n\n{NOTICE}\n\nThis page has the rules that all routes share. The routes and their types are listed by \
         topic:\n\n{contents}\n[Metrics and dimensions](catalog.md) have a page of their own.\n\n{}",
        description(&document["info"])
    );
    text += "\n## gRPC\n\nThe services are defined in [proto/ringtail/v1](../../../proto/ringtail/v1) and support reflection. \
             Send the key in the metadata as `authorization: Bearer KEY`.\n\n| Call | Access |\n|---|---|\n";
    for (call, policy) in RPC_POLICIES {
        text += &format!("| `{call}` | {} |\n", policy.description());
    }
    text
}

fn section_page(section: &str, operations: &[(ApiRoute, &Value)], types: &Types<'_>) -> String {
    let mut text = format!(
        "# HTTP API: {section}\n\n{NOTICE}\n\nThe [index](../http-api.md) describes authentication, errors and the query \
         language. A field or parameter that is marked with `?` may be absent.\n\n## Routes\n"
    );
    for (route, operation) in operations {
        text += &format!("\n### `{} {}`\n\n", route.method(), route.path());
        text += &operation_text(operation, types);
    }
    let mut heading = "\n## Types\n";
    for (name, _) in types.sections.iter().filter(|(_, own)| **own == section) {
        let schema = &types.schemas[name];
        text += std::mem::take(&mut heading);
        text += &format!(
            "\n### {name}\n\n{}\n{}",
            description(schema),
            schema_text(schema, types)
        );
    }
    text
}

fn operation_text(operation: &Value, types: &Types<'_>) -> String {
    let summary = operation["summary"].as_str().unwrap();
    let mut text = format!("{summary}\n\n{}", description(operation))
        .trim_end()
        .to_owned();
    text += &format!(
        "\n\n- Access: {}\n",
        operation["x-access"].as_str().unwrap()
    );
    if let Some(body) = operation.get("requestBody") {
        text += &format!("- Body: {}\n", content_text(body, types));
    }
    for (status, response) in
        members(&operation["responses"]).filter(|(status, _)| *status != "default")
    {
        text += &format!("- Response {status}: {}\n", content_text(response, types));
    }
    let parameters = items(&operation["parameters"]).iter();
    let rows = parameters
        .filter(|parameter| parameter["in"] == "query")
        .map(|parameter| {
            let name = parameter["name"].as_str().unwrap();
            row(
                name,
                parameter["required"] == true,
                &type_text(&parameter["schema"], types),
                description(parameter),
            )
        });
    text + &table("Parameter", &rows.collect::<String>())
}

fn content_text(body: &Value, types: &Types<'_>) -> String {
    let alternatives: Vec<String> = members(&body["content"])
        .map(
            |(media_type, content)| match content["schema"].get("$ref") {
                None => format!("`{media_type}`"),
                Some(_) if media_type == JSON => type_text(&content["schema"], types),
                Some(_) => format!("`{media_type}` of {}", type_text(&content["schema"], types)),
            },
        )
        .collect();
    if alternatives.is_empty() {
        "no content".to_owned()
    } else {
        alternatives.join(", or ")
    }
}

fn schema_text(schema: &Value, types: &Types<'_>) -> String {
    let variants = items(&schema["oneOf"]);
    if variants
        .iter()
        .any(|variant| variant.get("properties").is_some())
    {
        let variant_text = |variant| {
            format!(
                "\n{}\n{}",
                description(variant),
                schema_text(variant, types)
            )
        };
        return variants.iter().map(variant_text).collect();
    }
    match field_rows(schema, types).as_str() {
        "" => format!("\nType: {}\n", type_text(schema, types)),
        rows => table("Field", rows),
    }
}

/// Returns a table row for each field, including the fields of flattened types.
fn field_rows(schema: &Value, types: &Types<'_>) -> String {
    if schema.get("$ref").is_some() {
        return field_rows(&types.schemas[type_of(schema)], types);
    }
    let flattened = items(&schema["allOf"])
        .iter()
        .map(|part| field_rows(part, types));
    let own = members(&schema["properties"]).map(|(name, field)| {
        row(
            name,
            is_required(schema, name),
            &type_text(field, types),
            description(field),
        )
    });
    flattened.chain(own).collect()
}

/// Returns the TypeScript notation of a type, with links to named types.
fn type_text(schema: &Value, types: &Types<'_>) -> String {
    let is_separator = |sign: char| !sign.is_alphanumeric();
    let notation = type_of(schema)
        .replace(" | ", " or ")
        .replace("unknown", "any");
    let words = notation.split_inclusive(is_separator).map(|word| {
        let name = word.trim_end_matches(is_separator);
        let escaped = word.replace('[', "\\[").replace('<', "\\<");
        match types.sections.get(name) {
            Some(section) => escaped.replacen(
                name,
                &format!("[{name}]({}#{})", file_name(section), name.to_lowercase()),
                1,
            ),
            None => escaped,
        }
    });
    words.collect()
}

fn row(name: &str, is_required: bool, type_text: &str, description: &str) -> String {
    let optional = if is_required { "" } else { "?" };
    format!(
        "| `{name}`{optional} | {type_text} | {} |\n",
        table_cell(description)
    )
}

fn table(first_column: &str, rows: &str) -> String {
    match rows {
        "" => String::new(),
        rows => format!("\n| {first_column} | Type | Description |\n|---|---|---|\n{rows}"),
    }
}
