//! Renders the OpenAPI document as the HTTP reference.

use serde_json::Value;

use super::{
    openapi::{JSON, description, is_required, items, members},
    typescript::type_of,
};
use crate::{ApiRoute, RPC_POLICIES, generated_file::table_cell};

pub(super) fn reference(document: &Value) -> String {
    let schemas = &document["components"]["schemas"];
    let mut text = format!(
        "# HTTP API\n\n<!-- Generated from node/interface/api-model. Do not edit. -->\n\n{}",
        description(&document["info"])
    );
    let mut section = "";
    for route in ApiRoute::ALL
        .iter()
        .filter(|route| route.method() != "OPTIONS")
    {
        let operation = &document["paths"][route.path()][route.method().to_lowercase()];
        let tag = operation["tags"][0].as_str().unwrap();
        if tag != section {
            section = tag;
            text += &format!("\n## {section}\n");
        }
        text += &format!("\n### `{} {}`\n\n", route.method(), route.path());
        text += &operation_text(operation, schemas);
    }
    text += "\n## gRPC\n\nThe services are defined in [proto/ringtail/v1](../../../proto/ringtail/v1) and support reflection. \
             Send the key in the metadata as `authorization: Bearer KEY`.\n\n| Call | Access |\n|---|---|\n";
    for (call, policy) in RPC_POLICIES {
        text += &format!("| `{call}` | {} |\n", policy.description());
    }
    text += "\n## Types\n\nA field that is marked with `?` may be absent.\n";
    for (name, schema) in members(schemas) {
        text += &format!(
            "\n### {name}\n\n{}\n{}",
            description(schema),
            schema_text(schema, schemas)
        );
    }
    text
}

fn operation_text(operation: &Value, schemas: &Value) -> String {
    let summary = operation["summary"].as_str().unwrap();
    let mut text = format!("{summary}\n\n{}", description(operation))
        .trim_end()
        .to_owned();
    text += &format!(
        "\n\n- Access: {}\n",
        operation["x-access"].as_str().unwrap()
    );
    if let Some(body) = operation.get("requestBody") {
        text += &format!("- Body: {}\n", content_text(body, schemas));
    }
    for (status, response) in
        members(&operation["responses"]).filter(|(status, _)| *status != "default")
    {
        text += &format!("- Response {status}: {}\n", content_text(response, schemas));
    }
    let parameters = items(&operation["parameters"]).iter();
    let rows = parameters
        .filter(|parameter| parameter["in"] == "query")
        .map(|parameter| {
            let name = parameter["name"].as_str().unwrap();
            row(
                name,
                parameter["required"] == true,
                &type_text(&parameter["schema"], schemas),
                description(parameter),
            )
        });
    text + &table("Parameter", &rows.collect::<String>())
}

fn content_text(body: &Value, schemas: &Value) -> String {
    let alternatives: Vec<String> = members(&body["content"])
        .map(
            |(media_type, content)| match content["schema"].get("$ref") {
                None => format!("`{media_type}`"),
                Some(_) if media_type == JSON => type_text(&content["schema"], schemas),
                Some(_) => format!(
                    "`{media_type}` of {}",
                    type_text(&content["schema"], schemas)
                ),
            },
        )
        .collect();
    if alternatives.is_empty() {
        "no content".to_owned()
    } else {
        alternatives.join(", or ")
    }
}

fn schema_text(schema: &Value, schemas: &Value) -> String {
    let variants = items(&schema["oneOf"]);
    if variants
        .iter()
        .any(|variant| variant.get("properties").is_some())
    {
        let variant_text = |variant| {
            format!(
                "\n{}\n{}",
                description(variant),
                schema_text(variant, schemas)
            )
        };
        return variants.iter().map(variant_text).collect();
    }
    match field_rows(schema, schemas).as_str() {
        "" => format!("\nType: {}\n", type_text(schema, schemas)),
        rows => table("Field", rows),
    }
}

/// Returns a table row for each field, including the fields of flattened types.
fn field_rows(schema: &Value, schemas: &Value) -> String {
    if schema.get("$ref").is_some() {
        return field_rows(&schemas[type_of(schema)], schemas);
    }
    let flattened = items(&schema["allOf"])
        .iter()
        .map(|part| field_rows(part, schemas));
    let own = members(&schema["properties"]).map(|(name, field)| {
        row(
            name,
            is_required(schema, name),
            &type_text(field, schemas),
            description(field),
        )
    });
    flattened.chain(own).collect()
}

/// Returns the TypeScript notation of a type, with links to named types.
fn type_text(schema: &Value, schemas: &Value) -> String {
    let is_separator = |sign: char| !sign.is_alphanumeric();
    let notation = type_of(schema)
        .replace(" | ", " or ")
        .replace("unknown", "any");
    let words = notation.split_inclusive(is_separator).map(|word| {
        let name = word.trim_end_matches(is_separator);
        let escaped = word.replace('[', "\\[").replace('<', "\\<");
        match schemas.get(name) {
            Some(_) => escaped.replacen(name, &format!("[{name}](#{})", name.to_lowercase()), 1),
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
