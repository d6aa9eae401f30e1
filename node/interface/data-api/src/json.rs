//! The JSON form of the messages, which the REST routes use.

use prost::Name;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, SerializeOptions};
use serde::Serialize;
use serde_json::Value;
use tonic::Code;

use crate::{
    codec::check_supported,
    condition::too_deep,
    error::{DataApiError, invalid},
    wire::{
        BatchRunReportsResponse, Metadata, Row, RunRealtimeReportResponse, RunReportResponse,
        descriptor,
    },
};

/// The system parameters that do not affect the numbers. `fields` selects a part of the response, and gets all of it.
#[rustfmt::skip]
const IGNORED_PARAMETERS: [&str; 7] = [".xgafv", "apiVersion", "fields", "key", "prettyPrint", "quotaUser", "userProject"];

/// The form of enum values in a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnumEncoding {
    /// Names, such as `TYPE_INTEGER`.
    Names,
    /// Numbers, which Google's generated clients request.
    Numbers,
}

impl EnumEncoding {
    /// Reads the encoding from the parameters of a URL.
    ///
    /// # Errors
    /// Fails for an unknown parameter, and for a format other than JSON.
    pub fn from_parameters(parameters: &[(String, String)]) -> Result<Self, DataApiError> {
        let mut encoding = Self::Names;
        for (name, value) in parameters {
            match (name.trim_start_matches('$'), value.as_str()) {
                ("alt", "json") => {}
                ("alt", "json;enum-encoding=int") => encoding = Self::Numbers,
                ("alt", _) => return invalid(format!("{name}={value} is not supported; use json")),
                (name, _) if IGNORED_PARAMETERS.contains(&name) => {}
                _ => return invalid(format!("the URL parameter {name:?} is not supported")),
            }
        }
        Ok(encoding)
    }
}

/// Parses a request body. The server limits its size.
///
/// # Errors
/// Fails if the body is not the JSON form of `M`, or if it sets an unknown or unsupported field.
pub fn parse_json_request<M: Name + Default>(body: &[u8]) -> Result<M, DataApiError> {
    if body.trim_ascii().is_empty() {
        return Ok(M::default());
    }
    let malformed = |error: &dyn std::error::Error| match error.to_string() {
        // Only filters can be nested, and the parsers' limits are far above theirs.
        error if error.contains("recursion limit") => too_deep(),
        error => DataApiError::invalid(format!("invalid JSON request: {error}")),
    };
    let mut json: Value = serde_json::from_slice(body).map_err(|error| malformed(&error))?;
    normalize(&mut json, &descriptor::<M>())?;
    let mut track = serde_path_to_error::Track::new();
    let json = serde_path_to_error::Deserializer::new(json, &mut track);
    let message = DynamicMessage::deserialize(descriptor::<M>(), json)
        .map_err(|error| malformed(&serde_path_to_error::Error::new(track.path(), error)))?;
    message.transcode_to().map_err(|error| malformed(&error))
}

/// Rejects unsupported fields, and rewrites two forms that Google accepts beyond proto3 JSON: a single item in place
/// of a list, and an enum name in lower case.
fn normalize(json: &mut Value, message: &MessageDescriptor) -> Result<(), DataApiError> {
    let mut seen: Vec<FieldDescriptor> = Vec::new();
    for (name, value) in json.as_object_mut().into_iter().flatten() {
        let field = message.get_field_by_json_name(name);
        let Some(field) = field.or_else(|| message.get_field_by_name(name)) else {
            let message = message.name();
            return invalid(format!("field {name:?} of {message} is not supported"));
        };
        if seen.contains(&field) {
            return invalid(format!("{} is given twice", field.json_name()));
        }
        if field.is_list() && !value.is_array() && !value.is_null() {
            *value = Value::Array(vec![value.take()]);
        }
        let items = match value {
            Value::Null => &mut [],
            Value::Array(items) => items.as_mut_slice(),
            value => std::slice::from_mut(value),
        };
        for item in items {
            check_supported(&field)?;
            match (field.kind(), item) {
                (Kind::Message(inner), item) => normalize(item, &inner)?,
                (Kind::Enum(_), Value::String(name)) => name.make_ascii_uppercase(),
                _ => {}
            }
        }
        seen.push(field);
    }
    Ok(())
}

/// A response that has a JSON form.
pub trait JsonResponse {
    /// Serializes the response.
    ///
    /// # Errors
    /// Fails with `INTERNAL` if the message does not match its descriptor.
    fn into_json(self, enums: EnumEncoding) -> Result<Vec<u8>, DataApiError>;
}

impl JsonResponse for RunReportResponse {
    fn into_json(mut self, enums: EnumEncoding) -> Result<Vec<u8>, DataApiError> {
        let rows = std::mem::take(&mut self.rows);
        let rest = reflect(&self, enums)?;
        serde_json::to_vec(&ReportJson { rest, rows }).map_err(internal)
    }
}

impl JsonResponse for RunRealtimeReportResponse {
    fn into_json(mut self, enums: EnumEncoding) -> Result<Vec<u8>, DataApiError> {
        let rows = std::mem::take(&mut self.rows);
        let rest = reflect(&self, enums)?;
        serde_json::to_vec(&ReportJson { rest, rows }).map_err(internal)
    }
}

impl JsonResponse for BatchRunReportsResponse {
    fn into_json(self, enums: EnumEncoding) -> Result<Vec<u8>, DataApiError> {
        let reports = self.reports.into_iter().map(|mut report| {
            let rows = std::mem::take(&mut report.rows);
            reflect(&report, enums).map(|rest| ReportJson { rest, rows })
        });
        let reports = reports.collect::<Result<_, _>>()?;
        let kind = self.kind;
        serde_json::to_vec(&BatchJson { reports, kind }).map_err(internal)
    }
}

impl JsonResponse for Metadata {
    fn into_json(self, enums: EnumEncoding) -> Result<Vec<u8>, DataApiError> {
        serde_json::to_vec(&reflect(&self, enums)?).map_err(internal)
    }
}

/// A report whose rows bypass reflection, which would need about a kilobyte for each cell.
#[derive(Serialize)]
struct ReportJson {
    #[serde(flatten)]
    rest: Value,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rows: Vec<Row>,
}

#[derive(Serialize)]
struct BatchJson {
    reports: Vec<ReportJson>,
    kind: String,
}

fn reflect<M: Name>(message: &M, enums: EnumEncoding) -> Result<Value, DataApiError> {
    let mut dynamic = DynamicMessage::new(descriptor::<M>());
    dynamic.transcode_from(message).map_err(internal)?;
    let options = SerializeOptions::new().use_enum_numbers(enums == EnumEncoding::Numbers);
    let json = dynamic.serialize_with_options(serde_json::value::Serializer, &options);
    json.map_err(internal)
}

fn internal(error: impl std::fmt::Display) -> DataApiError {
    let message = format!("cannot serialize the response: {error}");
    DataApiError::new(Code::Internal, message)
}
