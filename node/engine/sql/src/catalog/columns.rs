//! Adds the comments and the precisions of columns to `pg_catalog`, which contains only their names and types.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _, Int32Array, RecordBatch, StringArray},
        compute::{cast, concat_batches},
        datatypes::{DataType, Field, Int32Type, SchemaRef},
    },
    catalog::{MemorySchemaProvider, SchemaProvider, TableProvider},
    common::{DataFusionError, Result as EngineResult},
    datasource::MemTable,
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDFImpl, Signature, Volatility},
    physical_plan::collect,
    prelude::SessionContext,
};
use futures::FutureExt as _;
use tokio::task::unconstrained;

use super::{DATABASE, PUBLIC, add_schema, comment, type_modifier};
use crate::error::SqlErrorKind;

pub(super) const COL_DESCRIPTION: &str = "col_description";
const PG_CATALOG: &str = "pg_catalog";

/// A column of a table in `public`.
struct Column<'a> {
    table: &'a str,
    table_id: i32,
    /// The position in the table, starting at 1.
    number: i32,
    field: &'a Field,
}

/// Replaces `pg_attribute` and `pg_description` with completed copies, and registers `col_description`.
pub(super) fn register(context: &SessionContext, tables: &[(&str, SchemaRef)]) -> EngineResult<()> {
    // The catalog is in memory, so reading it never waits.
    let completed = unconstrained(build_pg_catalog(context, tables)).now_or_never();
    let schema = completed.ok_or_else(|| missing("data"))??;
    add_schema(&mut context.state_ref().write(), PG_CATALOG, schema)
}

async fn build_pg_catalog(
    context: &SessionContext,
    tables: &[(&str, SchemaRef)],
) -> EngineResult<Arc<dyn SchemaProvider>> {
    let original = context
        .catalog(DATABASE)
        .and_then(|it| it.schema(PG_CATALOG));
    let original = original.ok_or_else(|| missing(PG_CATALOG))?;
    let classes = read(context, &*original, "pg_class").await?;
    let (names, ids) = (
        column(&classes, "relname", &DataType::Utf8)?,
        integers(&classes, "oid")?,
    );
    let ids: HashMap<_, _> = names.as_string::<i32>().iter().zip(&ids).collect();
    let id_of = |name: &str| {
        ids.get(&Some(name))
            .copied()
            .flatten()
            .ok_or_else(|| missing(name))
    };
    let mut columns = Vec::new();
    for (table, schema) in tables {
        let table_id = id_of(table)?;
        let fields = (1..).zip(schema.fields());
        columns.extend(fields.map(|(number, field)| Column {
            table,
            table_id,
            number,
            field,
        }));
    }
    context.register_udf(ColumnDescription::new(&columns).into());

    let class_id = id_of("pg_class")?;
    let schema = MemorySchemaProvider::new();
    for name in original.table_names() {
        let table = match name.as_str() {
            "pg_attribute" => with_modifiers(&read(context, &*original, &name).await?, &columns)?,
            "pg_description" => {
                with_comments(read(context, &*original, &name).await?, &columns, class_id)?
            }
            _ => original.table(&name).await?.ok_or_else(|| missing(&name))?,
        };
        schema.register_table(name, table)?;
    }
    Ok(Arc::new(schema))
}

fn with_modifiers(
    attributes: &RecordBatch,
    columns: &[Column<'_>],
) -> EngineResult<Arc<dyn TableProvider>> {
    let (tables, numbers) = (
        integers(attributes, "attrelid")?,
        integers(attributes, "attnum")?,
    );
    let modifiers = tables
        .values()
        .iter()
        .zip(numbers.values())
        .map(|(table, number)| {
            let found = columns
                .iter()
                .find(|it| (it.table_id, it.number) == (*table, *number));
            found.map_or(-1, |it| type_modifier(it.field.data_type()))
        });
    let (schema, mut arrays) = (attributes.schema(), attributes.columns().to_vec());
    if let Some(array) = arrays.get_mut(schema.index_of("atttypmod")?) {
        *array = Arc::new(Int32Array::from_iter_values(modifiers));
    }
    let batch = RecordBatch::try_new(Arc::clone(&schema), arrays)?;
    Ok(Arc::new(MemTable::try_new(schema, vec![vec![batch]])?))
}

fn with_comments(
    descriptions: RecordBatch,
    columns: &[Column<'_>],
    class_id: i32,
) -> EngineResult<Arc<dyn TableProvider>> {
    let commented = || columns.iter().filter(|it| comment(it.field).is_some());
    let arrays: Vec<ArrayRef> = vec![
        Arc::new(commented().map(|it| it.table_id).collect::<Int32Array>()),
        Arc::new(commented().map(|_| class_id).collect::<Int32Array>()),
        Arc::new(commented().map(|it| it.number).collect::<Int32Array>()),
        Arc::new(
            commented()
                .map(|it| comment(it.field))
                .collect::<StringArray>(),
        ),
    ];
    let schema = descriptions.schema();
    let comments = RecordBatch::try_new(Arc::clone(&schema), arrays)?;
    Ok(Arc::new(MemTable::try_new(
        schema,
        vec![vec![descriptions, comments]],
    )?))
}

async fn read(
    context: &SessionContext,
    schema: &dyn SchemaProvider,
    name: &str,
) -> EngineResult<RecordBatch> {
    let table = schema.table(name).await?.ok_or_else(|| missing(name))?;
    let scan = table.scan(&context.state(), None, &[], None).await?;
    let batches = collect(scan, context.task_ctx()).await?;
    Ok(concat_batches(&table.schema(), &batches)?)
}

fn column(batch: &RecordBatch, name: &str, data_type: &DataType) -> EngineResult<ArrayRef> {
    let values = batch.column_by_name(name).ok_or_else(|| missing(name))?;
    Ok(cast(values, data_type)?)
}

fn integers(batch: &RecordBatch, name: &str) -> EngineResult<Int32Array> {
    Ok(column(batch, name, &DataType::Int32)?
        .as_primitive()
        .clone())
}

fn missing(name: &str) -> DataFusionError {
    SqlErrorKind::Internal
        .error(format!("the catalog has no {name}"))
        .into()
}

/// `col_description(table, number)`. The table is given by its id or its name.
#[derive(Debug, PartialEq, Eq, Hash)]
struct ColumnDescription {
    signature: Signature,
    comments: BTreeMap<(String, i32), String>,
}

impl ColumnDescription {
    fn new(columns: &[Column<'_>]) -> Self {
        let mut comments = BTreeMap::new();
        for Column {
            table,
            table_id,
            number,
            field,
        } in columns
        {
            for key in [
                table_id.to_string(),
                (*table).to_owned(),
                format!("{PUBLIC}.{table}"),
            ] {
                comments.extend(comment(field).map(|text| ((key, *number), text.to_owned())));
            }
        }
        Self {
            signature: Signature::any(2, Volatility::Immutable),
            comments,
        }
    }
}

impl ScalarUDFImpl for ColumnDescription {
    fn name(&self) -> &str {
        COL_DESCRIPTION
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> EngineResult<DataType> {
        Ok(DataType::Utf8)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let arguments = ColumnarValue::values_to_arrays(&call.args)?;
        let [tables, numbers] = arguments.as_slice() else {
            return Err(SqlErrorKind::Invalid
                .error("col_description requires a table and a column number")
                .into());
        };
        let (tables, numbers) = (
            cast(tables, &DataType::Utf8)?,
            cast(numbers, &DataType::Int32)?,
        );
        let keys = tables
            .as_string::<i32>()
            .iter()
            .zip(numbers.as_primitive::<Int32Type>());
        let comments =
            keys.map(|(table, number)| self.comments.get(&(table?.replace('"', ""), number?)));
        Ok(ColumnarValue::Array(Arc::new(
            comments.collect::<StringArray>(),
        )))
    }
}
