//! The system catalog that tools inspect: `pg_catalog`, `information_schema` and related functions. It is the same for
//! every caller and contains no site data.

mod columns;
pub(crate) mod functions;
mod information_schema;
pub(crate) mod settings;
pub(crate) mod tools;

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::{DECIMAL128_MAX_PRECISION, DataType, Field},
    catalog::{
        CatalogProvider as _, CatalogProviderList as _, MemoryCatalogProvider,
        MemoryCatalogProviderList, SchemaProvider,
    },
    common::Result as EngineResult,
    datasource::empty::EmptyTable,
    execution::SessionState,
    prelude::SessionContext,
};
use datafusion_postgres::datafusion_pg_catalog::pg_catalog::{
    context::EmptyContextProvider, setup_pg_catalog,
};

use crate::tables;

pub(crate) const DATABASE: &str = "ringtail";
pub(crate) const PUBLIC: &str = "public";
pub(crate) const UTC: &str = "UTC";

/// Registers the catalog. It describes empty placeholder tables, which each statement replaces with the real ones.
pub(crate) fn register(context: &SessionContext) -> EngineResult<()> {
    let tables = tables::schemas(&UTC.into());
    for (name, schema) in &tables {
        context.register_table(*name, Arc::new(EmptyTable::new(Arc::clone(schema))))?;
    }
    setup_pg_catalog(context, DATABASE, EmptyContextProvider).map_err(|error| *error)?;
    functions::register(context);
    columns::register(context, &tables)?;
    // Added after `pg_catalog` is set up, so that tools do not list the standard views as user tables.
    let standard_views = information_schema::build(&tables)?;
    add_schema(
        &mut context.state_ref().write(),
        "information_schema",
        standard_views,
    )
}

/// Returns the comment of a table's column.
pub(crate) fn comment(column: &Field) -> Option<&str> {
    column.metadata().get("comment").map(String::as_str)
}

/// Returns the precision and scale of a decimal type as Postgres encodes them, or -1 for a type without them. The widest
/// decimal stands for a `numeric` of any precision.
pub(crate) fn type_modifier(data_type: &DataType) -> i32 {
    match *data_type {
        DataType::Decimal128(precision, scale @ 0..) if precision < DECIMAL128_MAX_PRECISION => {
            (i32::from(precision) << 16 | i32::from(scale)) + 4
        }
        _ => -1,
    }
}

/// Adds a schema to `state` without affecting other states.
pub(crate) fn add_schema(
    state: &mut SessionState,
    name: &str,
    schema: Arc<dyn SchemaProvider>,
) -> EngineResult<()> {
    let database = MemoryCatalogProvider::new();
    if let Some(shared) = state.catalog_list().catalog(DATABASE) {
        for name in shared.schema_names() {
            if let Some(schema) = shared.schema(&name) {
                database.register_schema(&name, schema)?;
            }
        }
    }
    database.register_schema(name, schema)?;
    let catalogs = MemoryCatalogProviderList::new();
    catalogs.register_catalog(DATABASE.to_owned(), Arc::new(database));
    state.register_catalog_list(Arc::new(catalogs));
    Ok(())
}
