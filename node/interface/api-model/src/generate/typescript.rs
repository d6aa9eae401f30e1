//! Translates the schemas of the OpenAPI document to TypeScript.
//!
//! `openapi-typescript` needs the compiler API of TypeScript 5, which the dashboard's TypeScript 7 does not have.

use serde_json::Value;

use super::openapi::{is_required, members};

pub(super) fn module(document: &Value) -> String {
    let mut text = "// Generated from node/interface/api-model/openapi.json, which documents these types. Do not edit.\n".to_owned();
    for (name, schema) in members(&document["components"]["schemas"]) {
        text += &format!("\nexport type {name} = {};\n", type_of(schema));
    }
    text
}

/// Returns the TypeScript type of a schema.
pub(super) fn type_of(schema: &Value) -> String {
    let join = |parts: &[Value], separator: &str, format: &dyn Fn(&Value) -> String| {
        parts.iter().map(format).collect::<Vec<_>>().join(separator)
    };
    if let Some(reference) = schema["$ref"].as_str() {
        return reference.rsplit('/').next().unwrap().to_owned();
    }
    if let Some(values) = schema["enum"].as_array() {
        return join(values, " | ", &Value::to_string);
    }
    if let Some(parts) = schema["oneOf"].as_array() {
        return join(parts, " | ", &type_of);
    }
    if let Some(parts) = schema["allOf"].as_array() {
        return join(parts, " & ", &type_of);
    }
    match &schema["type"] {
        Value::Null => "unknown".to_owned(),
        Value::Array(kinds) => join(kinds, " | ", &|kind| type_of_kind(kind, schema)),
        kind => type_of_kind(kind, schema),
    }
}

fn type_of_kind(kind: &Value, schema: &Value) -> String {
    match kind.as_str().unwrap() {
        "integer" => "number".to_owned(),
        "array" => array_type(schema),
        "object" => object_type(schema),
        kind @ ("string" | "number" | "boolean" | "null") => kind.to_owned(),
        kind => panic!("the JSON type {kind} has no translation"),
    }
}

fn array_type(schema: &Value) -> String {
    if let Some(items) = schema["prefixItems"].as_array() {
        let items: Vec<String> = items.iter().map(type_of).collect();
        return format!("[{}]", items.join(", "));
    }
    let item = type_of(&schema["items"]);
    if item.contains(" | ") {
        format!("({item})[]")
    } else {
        format!("{item}[]")
    }
}

fn object_type(schema: &Value) -> String {
    if schema["additionalProperties"].is_object() {
        return format!(
            "Record<string, {}>",
            type_of(&schema["additionalProperties"])
        );
    }
    let fields = members(&schema["properties"]).map(|(name, field)| {
        let optional = if is_required(schema, name) { "" } else { "?" };
        format!("  {name}{optional}: {};\n", type_of(field))
    });
    format!("{{\n{}}}", fields.collect::<String>())
}
