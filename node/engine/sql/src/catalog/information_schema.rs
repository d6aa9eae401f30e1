//! The `information_schema` views, with Postgres type names. DataFusion's own version uses Arrow type names.

use std::sync::Arc;

use datafusion::{
    arrow::{
        array::{RecordBatch, StringArray},
        compute::cast,
        datatypes::{DataType, Field, Schema, SchemaRef},
    },
    catalog::{MemorySchemaProvider, SchemaProvider},
    common::Result as EngineResult,
    datasource::MemTable,
};

use super::{DATABASE, PUBLIC, settings::SETTINGS};

/// The view columns that have a numeric type.
const NUMERIC_COLUMNS: [&str; 6] = [
    "ordinal_position",
    "numeric_precision",
    "numeric_scale",
    "character_maximum_length",
    "datetime_precision",
    "position_in_unique_constraint",
];
const TABLE_COLUMNS: &str = "table_catalog table_schema table_name";
const CONSTRAINT_COLUMNS: &str = "constraint_catalog constraint_schema constraint_name";

pub(super) fn build(tables: &[(&str, SchemaRef)]) -> EngineResult<Arc<dyn SchemaProvider>> {
    let row = |values: &[&str]| values.iter().map(|it| (*it).to_owned()).collect::<Vec<_>>();
    let listed = tables
        .iter()
        .map(|(name, _)| row(&[DATABASE, PUBLIC, name, "BASE TABLE", "NO"]));
    let columns = tables.iter().flat_map(|(table, schema)| {
        (1..)
            .zip(schema.fields())
            .map(|(position, field): (u32, _)| {
                let [standard, postgres_name, precision, scale] = describe_type(field.data_type());
                let is_nullable = if field.is_nullable() { "YES" } else { "NO" };
                let (name, position) = (field.name(), position.to_string());
                row(&[
                    DATABASE,
                    PUBLIC,
                    table,
                    name,
                    &position,
                    is_nullable,
                    standard,
                    "pg_catalog",
                    postgres_name,
                    "NO",
                    "NEVER",
                    precision,
                    scale,
                ])
            })
    });
    let views: [(&str, String, Vec<Vec<String>>); 9] = [
        (
            "settings",
            "name setting".into(),
            SETTINGS
                .iter()
                .map(|it| row(&[it.name, it.default]))
                .collect(),
        ),
        (
            "schemata",
            "catalog_name schema_name".into(),
            vec![row(&[DATABASE, PUBLIC])],
        ),
        (
            "tables",
            format!("{TABLE_COLUMNS} table_type is_insertable_into"),
            listed.collect(),
        ),
        (
            "columns",
            format!(
                "{TABLE_COLUMNS} column_name ordinal_position is_nullable data_type udt_schema udt_name is_identity \
                 is_generated numeric_precision numeric_scale column_default character_maximum_length datetime_precision"
            ),
            columns.collect(),
        ),
        (
            "views",
            format!("{TABLE_COLUMNS} view_definition"),
            Vec::new(),
        ),
        (
            "table_constraints",
            format!("{CONSTRAINT_COLUMNS} {TABLE_COLUMNS} constraint_type"),
            Vec::new(),
        ),
        (
            "key_column_usage",
            format!(
                "{CONSTRAINT_COLUMNS} {TABLE_COLUMNS} column_name ordinal_position position_in_unique_constraint"
            ),
            Vec::new(),
        ),
        (
            "constraint_column_usage",
            format!("{TABLE_COLUMNS} column_name {CONSTRAINT_COLUMNS}"),
            Vec::new(),
        ),
        (
            "referential_constraints",
            format!(
                "{CONSTRAINT_COLUMNS} unique_constraint_catalog unique_constraint_schema unique_constraint_name update_rule delete_rule"
            ),
            Vec::new(),
        ),
    ];
    let schema = MemorySchemaProvider::new();
    for (name, columns, rows) in views {
        schema.register_table(name.to_owned(), Arc::new(view(&columns, &rows)?))?;
    }
    Ok(Arc::new(schema))
}

/// Builds a view from rows of text. Missing and empty values become NULL.
fn view(columns: &str, rows: &[Vec<String>]) -> EngineResult<MemTable> {
    let (mut fields, mut arrays) = (Vec::new(), Vec::new());
    for (index, name) in columns.split_whitespace().enumerate() {
        let data_type = if NUMERIC_COLUMNS.contains(&name) {
            DataType::Int32
        } else {
            DataType::Utf8
        };
        let values = rows
            .iter()
            .map(|row| row.get(index).filter(|it| !it.is_empty()));
        arrays.push(cast(&values.collect::<StringArray>(), &data_type)?);
        fields.push(Field::new(name, data_type, true));
    }
    let batch = RecordBatch::try_new(Arc::new(Schema::new(fields)), arrays)?;
    MemTable::try_new(batch.schema(), vec![vec![batch]])
}

/// Returns the SQL standard name, the Postgres name, the precision and the scale of a type.
const fn describe_type(data_type: &DataType) -> [&'static str; 4] {
    match data_type {
        DataType::Int64 => ["bigint", "int8", "64", "0"],
        DataType::Float64 => ["double precision", "float8", "53", ""],
        DataType::Decimal128(..) => ["numeric", "numeric", "19", "6"],
        DataType::Boolean => ["boolean", "bool", "", ""],
        DataType::Date32 => ["date", "date", "", ""],
        DataType::Timestamp(..) => ["timestamp with time zone", "timestamptz", "", ""],
        _ => ["text", "text", "", ""],
    }
}
