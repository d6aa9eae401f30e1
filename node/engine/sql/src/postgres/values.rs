//! Conversion of parameters and result columns to and from the wire format.

use std::sync::Arc;

use bytes::Bytes;
use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _, BinaryArray, RecordBatch, StringArray},
        compute::{CastOptions, cast_with_options},
        datatypes::{DataType, Schema, SchemaRef},
        util::display::FormatOptions,
    },
    common::ParamValues,
};
use datafusion_postgres::arrow_pg::datatypes::{
    arrow_schema_to_pg_fields, df::deserialize_parameters,
};
use jiff::civil::Date;
use pgwire::{
    api::{
        Type,
        portal::{Format, Portal},
        results::{FieldFormat, FieldInfo},
        stmt::StoredStatement,
    },
    messages::{data::RowDescription, extendedquery::Bind},
};

use crate::{
    casts::zone_of,
    catalog::type_modifier,
    error::{Result, SqlErrorKind},
    semantics::{intervals::intervals, text},
    statement::parameters::{literal, quoted},
};

/// The format code of binary values.
pub(super) const BINARY: i16 = 1;

/// Returns one format code per value. The protocol allows no code, one code for all values, or one code each.
pub(super) fn formats(codes: &[i16], values: usize) -> Result<Vec<i16>> {
    match codes {
        [] => Ok(vec![0; values]),
        [code] => Ok(vec![*code; values]),
        codes if codes.len() == values => Ok(codes.to_vec()),
        codes => Err(SqlErrorKind::Protocol.error(format!(
            "received {} format codes for {values} values",
            codes.len()
        ))),
    }
}

pub(super) fn fields(schema: &Schema, codes: &[i16]) -> Result<Vec<FieldInfo>> {
    let formats = Format::Individual(formats(codes, schema.fields().len())?);
    let fields = arrow_schema_to_pg_fields(schema, &formats, None)?.into_iter();
    let fields = fields.zip(schema.fields());
    Ok(fields
        .map(|(field, column)| field.with_type_modifier(type_modifier(column.data_type())))
        .collect())
}

/// Returns the described columns, but with the actual type where both are decimals. The client sees one `numeric` type,
/// and the scale of a parameter is not known when a statement is described.
pub(super) fn with_decimals_of(described: &Schema, actual: &Schema) -> SchemaRef {
    let fields = described.fields().iter().enumerate().map(|(index, field)| {
        let is_decimal = |data_type: &DataType| matches!(data_type, DataType::Decimal128(..));
        match actual.fields().get(index).map(|it| it.data_type()) {
            Some(own) if is_decimal(own) && is_decimal(field.data_type()) => {
                Arc::new((**field).clone().with_data_type(own.clone()))
            }
            _ => Arc::clone(field),
        }
    });
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}

/// Encodes the columns that the library would send differently from Postgres. It omits the minutes of offsets, sends
/// NULL intervals as zero, and writes intervals and floats in other forms.
pub(super) fn in_postgres_form(batch: &RecordBatch, fields: &[FieldInfo]) -> Result<RecordBatch> {
    let mut columns = Vec::new();
    for (column, field) in batch.columns().iter().zip(fields) {
        let is_text = field.format() == FieldFormat::Text;
        let column: ArrayRef = match column.data_type() {
            DataType::Interval(_) | DataType::Duration(_) if !is_text => {
                Arc::new(binary_intervals(column)?)
            }
            DataType::Interval(_) | DataType::Duration(_) | DataType::Float64 if is_text => {
                Arc::new(text::format(column)?)
            }
            data_type if is_text && zone_of(data_type).is_some() => {
                Arc::new(with_full_offsets(column)?)
            }
            _ => Arc::clone(column),
        };
        columns.push((field.name(), column));
    }
    if columns.is_empty() {
        Ok(batch.clone())
    } else {
        Ok(RecordBatch::try_from_iter(columns)?)
    }
}

fn with_full_offsets(instants: &ArrayRef) -> Result<StringArray> {
    let options = CastOptions {
        format_options: FormatOptions::new()
            .with_timestamp_tz_format(Some("%Y-%m-%d %H:%M:%S%.6f%:z")),
        ..CastOptions::default()
    };
    let texts = cast_with_options(instants, &DataType::Utf8, &options)?;
    let texts = texts.as_string::<i32>().iter();
    Ok(texts
        .map(|text| text.map(|text| text.strip_suffix(":00").unwrap_or(text)))
        .collect())
}

/// Encodes each interval as its microseconds, days and months.
fn binary_intervals(column: &ArrayRef) -> Result<BinaryArray> {
    let intervals = intervals(column)?;
    let encoded = intervals.iter().map(|interval| {
        let interval = interval?;
        let micros = (interval.nanoseconds / 1_000).to_be_bytes();
        Some(
            [
                &micros[..],
                &interval.days.to_be_bytes(),
                &interval.months.to_be_bytes(),
            ]
            .concat(),
        )
    });
    Ok(encoded.collect())
}

pub(super) fn description(fields: &[FieldInfo]) -> RowDescription {
    RowDescription::new(fields.iter().map(Into::into).collect())
}

/// Casts an expression to a type. Text and untyped values are left to take their type from the context.
pub(super) fn with_cast(expression: &str, kind: Option<&Type>) -> String {
    let name = match kind {
        Some(&Type::BOOL) => "BOOLEAN",
        Some(&Type::INT2 | &Type::INT4 | &Type::INT8 | &Type::OID) => "BIGINT",
        Some(&Type::FLOAT4 | &Type::FLOAT8) => "DOUBLE PRECISION",
        Some(&Type::NUMERIC) => "NUMERIC",
        Some(&Type::DATE) => "DATE",
        Some(&Type::TIMESTAMP) => "TIMESTAMP",
        Some(&Type::TIMESTAMPTZ) => "TIMESTAMPTZ",
        Some(&Type::INTERVAL) => "INTERVAL",
        _ => return expression.to_owned(),
    };
    format!("CAST({expression} AS {name})")
}

/// Converts a parameter to a SQL expression.
pub(super) fn expression(bytes: Option<&Bytes>, code: i16, kind: Option<&Type>) -> Result<String> {
    let value = match (bytes, kind) {
        // A cast to `NUMERIC` would keep only ten decimals.
        (Some(bytes), Some(&Type::NUMERIC)) if code == BINARY => {
            return decode_binary(bytes, &Type::NUMERIC);
        }
        (Some(bytes), Some(&Type::NUMERIC)) if let Some(number) = exact_decimal(bytes) => {
            return Ok(number);
        }
        (None, _) => "NULL".to_owned(),
        (Some(bytes), Some(kind)) if code == BINARY => decode_binary(bytes, kind)?,
        (Some(bytes), _) => {
            let text = str::from_utf8(bytes)
                .map_err(|_| SqlErrorKind::Invalid.error("a parameter is not valid UTF-8"))?;
            quoted(if matches!(kind, None | Some(&Type::DATE)) {
                without_offset(text)
            } else {
                text
            })
        }
    };
    Ok(with_cast(&value, kind))
}

/// Converts text such as `-1.25` or `1E-12` to a decimal of the same scale. Returns `None` for an integer and for any
/// other form.
fn exact_decimal(bytes: &[u8]) -> Option<String> {
    const DIGITS_MAX: usize = 38;
    let text = str::from_utf8(bytes)
        .ok()
        .filter(|it| it.contains(['.', 'e', 'E']))?;
    let (sign, text) = text
        .strip_prefix('-')
        .map_or(("", text), |rest| ("-", rest));
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = [whole, fraction].concat();
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let scale = i64::try_from(fraction.len()).ok()? - i64::from(exponent.parse::<i8>().ok()?);
    let digits = digits + &"0".repeat(usize::try_from(-scale).unwrap_or_default());
    let scale = usize::try_from(scale).unwrap_or_default();
    let precision = digits.len().max(scale + 1);
    let digits = (precision <= DIGITS_MAX).then(|| format!("{digits:0>precision$}"))?;
    let (whole, fraction) = digits.split_at_checked(precision - scale)?;
    let point = if scale == 0 { "" } else { "." };
    Some(format!(
        "CAST('{sign}{whole}{point}{fraction}' AS NUMERIC({precision}, {scale}))"
    ))
}

/// Strips the UTC offset that JDBC appends to an untyped date, as in `2026-01-31 +01`.
fn without_offset(text: &str) -> &str {
    let is_offset = |rest: &str| {
        let digits = rest.strip_prefix(['+', '-']).unwrap_or("?");
        digits
            .chars()
            .all(|character| character.is_ascii_digit() || character == ':')
    };
    match text.split_once(' ') {
        Some((date, rest))
            if date.len() == 10 && date.parse::<Date>().is_ok() && is_offset(rest) =>
        {
            date
        }
        _ => text,
    }
}

/// Decodes a binary parameter through a temporary portal, because the library only decodes the parameters of portals.
fn decode_binary(bytes: &Bytes, kind: &Type) -> Result<String> {
    let statement = StoredStatement::new(String::new(), (), vec![Some(kind.clone())]);
    let bind = Bind::new(
        None,
        None,
        vec![BINARY],
        vec![Some(bytes.clone())],
        Vec::new(),
    );
    let portal = Portal::try_new(&bind, Arc::new(statement))?;
    let value = match deserialize_parameters(&portal, &[None])? {
        ParamValues::List(values) => values.into_iter().next(),
        ParamValues::Map(_) => None,
    };
    literal(
        &value
            .ok_or_else(|| SqlErrorKind::Invalid.error("cannot decode a parameter"))?
            .value,
    )
}
