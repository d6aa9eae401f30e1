//! Builds the OpenAPI document from the route table and the schemas that utoipa derives.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use utoipa::ToSchema;

use crate::{AccessPolicy, ApiRoute, ErrorBody, routes::describe_routes};

pub(crate) mod media_types {
    pub(crate) const CSV: &str = "text/csv";
    pub(crate) const EVENT_STREAM: &str = "text/event-stream";
    pub(crate) const GIF: &str = "image/gif";
    pub(crate) const HTML: &str = "text/html";
    pub(crate) const ICON: &str = "image/x-icon";
    pub(crate) const JAVASCRIPT: &str = "text/javascript";
    pub(crate) const JSON_LINES: &str = "application/x-ndjson";
    pub(crate) const TEXT: &str = "text/plain";
}

pub(super) const JSON: &str = "application/json";

type Schemas = BTreeMap<String, Value>;

/// Collects the operations and schemas of the API.
#[derive(Default)]
pub(crate) struct ApiDescription {
    sections: Vec<&'static str>,
    paths: Value,
    request_schemas: Schemas,
    response_schemas: Schemas,
}

/// Adds parameters and bodies to one operation.
pub(crate) struct OperationBuilder<'a> {
    operation: &'a mut Value,
    request_schemas: &'a mut Schemas,
    response_schemas: &'a mut Schemas,
}

pub(super) fn document() -> Value {
    let mut api = ApiDescription::default();
    describe_routes(&mut api);
    let mut schemas = api.response_schemas;
    schemas.values_mut().for_each(require_nullable_fields);
    // A type that also occurs in requests keeps its optional fields.
    schemas.extend(api.request_schemas);
    let tags: Vec<Value> = api
        .sections
        .iter()
        .map(|name| json!({"name": name}))
        .collect();
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Ringtail",
            "version": env!("CARGO_PKG_VERSION"),
            "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"},
            "description": include_str!("introduction.md"),
        },
        "tags": tags,
        "paths": api.paths,
        "components": {
            "schemas": schemas,
            "securitySchemes": {"key": {"type": "http", "scheme": "bearer"}},
        },
    })
}

impl ApiDescription {
    /// Adds an operation. The first paragraph of `doc_lines` is its summary.
    pub(crate) fn route(
        &mut self,
        route: ApiRoute,
        section: &'static str,
        doc_lines: &[&str],
    ) -> OperationBuilder<'_> {
        if !self.sections.contains(&section) {
            self.sections.push(section);
        }
        let doc: Vec<&str> = doc_lines.iter().map(|line| line.trim()).collect();
        let doc = doc.join("\n");
        let (summary, description) = doc.split_once("\n\n").unwrap_or((&doc, ""));
        let path_parameters = route.path().split(['{', '}']).skip(1).step_by(2);
        let path_parameters: Vec<Value> = path_parameters
            .map(|name| json!({"name": name, "in": "path", "required": true, "schema": {"type": "string"}}))
            .collect();
        let security = match route.policy() {
            AccessPolicy::Public => json!([]),
            AccessPolicy::OptionalWriteKey => json!([{}, {"key": []}]),
            _ => json!([{"key": []}]),
        };
        let error = register::<ErrorBody>(&mut self.response_schemas);
        let operation = &mut self.paths[route.path()][route.method().to_lowercase()];
        *operation = json!({
            "operationId": format!("{route:?}"),
            "tags": [section],
            "summary": summary,
            "description": description,
            "security": security,
            "x-access": route.policy().description(),
            "parameters": path_parameters,
            "responses": {"default": {"description": "An error.", "content": {JSON: {"schema": error}}}},
        });
        OperationBuilder {
            operation,
            request_schemas: &mut self.request_schemas,
            response_schemas: &mut self.response_schemas,
        }
    }
}

impl OperationBuilder<'_> {
    /// Adds the fields of `T` as query parameters.
    pub(crate) fn query<T: ToSchema>(self) -> Self {
        let schema = json!(T::schema());
        let parameters = self.operation["parameters"].as_array_mut().unwrap();
        for (name, field) in schema["properties"].as_object().unwrap() {
            let kind = field["type"].get(0).unwrap_or(&field["type"]);
            parameters.push(json!({
                "name": name,
                "in": "query",
                "required": is_required(&schema, name),
                "description": description(field),
                "schema": {"type": kind},
            }));
        }
        self
    }

    pub(crate) fn body<T: ToSchema>(self) -> Self {
        let schema = register::<T>(self.request_schemas);
        self.operation["requestBody"] =
            json!({"required": true, "content": {JSON: {"schema": schema}}});
        self
    }

    pub(crate) fn binary_body(self) -> Self {
        self.operation["requestBody"] =
            json!({"required": true, "content": {"application/octet-stream": {}}});
        self
    }

    pub(crate) fn empty(self, status: u16) -> Self {
        let description = if status < 400 {
            "Success."
        } else {
            "An error."
        };
        self.operation["responses"][status.to_string()]["description"] = json!(description);
        self
    }

    pub(crate) fn content(self, status: u16, media_type: &str) -> Self {
        self.response(status, media_type, json!({}))
    }

    pub(crate) fn json<T: ToSchema>(self, status: u16) -> Self {
        let schema = register::<T>(self.response_schemas);
        self.response(status, JSON, json!({"schema": schema}))
    }

    /// Replaces the type of the error responses.
    pub(crate) fn errors<T: ToSchema>(self) -> Self {
        let schema = register::<T>(self.response_schemas);
        self.operation["responses"]["default"]["content"][JSON]["schema"] = schema;
        self
    }

    /// Adds a streamed response whose items have the type `T`.
    pub(crate) fn stream<T: ToSchema>(self, media_type: &str) -> Self {
        let schema = register::<T>(self.response_schemas);
        self.response(200, media_type, json!({"schema": schema}))
    }

    fn response(self, status: u16, media_type: &str, content: Value) -> Self {
        self.operation["responses"][status.to_string()]["content"][media_type] = content;
        self.empty(status)
    }
}

/// Adds the schemas of `T` and of the types within it, and returns a reference to `T`.
fn register<T: ToSchema>(schemas: &mut Schemas) -> Value {
    if T::name() == Value::name() {
        return json!({});
    }
    let mut found = vec![(T::name().into_owned(), T::schema())];
    T::schemas(&mut found);
    schemas.extend(
        found
            .into_iter()
            .map(|(name, schema)| (name, json!(schema))),
    );
    json!({"$ref": format!("#/components/schemas/{}", T::name())})
}

/// Marks nullable fields as required, because responses send them as null. Fields that are omitted instead are declared
/// with `schema(nullable = false)`.
fn require_nullable_fields(schema: &mut Value) {
    if let Some(Value::Array(parts)) = schema.get_mut("allOf") {
        parts.iter_mut().for_each(require_nullable_fields);
    }
    let Some(fields) = schema["properties"].as_object() else {
        return;
    };
    let is_nullable = |field: &Value| {
        items(&field["type"]).contains(&json!("null"))
            || items(&field["oneOf"])
                .iter()
                .any(|part| part["type"] == "null")
    };
    let required = fields
        .iter()
        .filter(|(name, field)| is_required(schema, name) || is_nullable(field));
    schema["required"] = required.map(|(name, _)| name.as_str()).collect();
}

pub(super) fn is_required(object: &Value, field: &str) -> bool {
    items(&object["required"]).contains(&json!(field))
}

/// Returns the description of a schema. For an optional reference, utoipa puts it on the reference.
pub(super) fn description(schema: &Value) -> &str {
    let mut candidates = std::iter::once(schema).chain(items(&schema["oneOf"]));
    candidates
        .find_map(|schema| schema["description"].as_str())
        .unwrap_or_default()
}

/// Returns the items of an array, or nothing for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the members of an object, or nothing for any other value.
pub(super) fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}
