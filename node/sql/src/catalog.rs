//! What tools ask before they ask for data: `pg_catalog`, `information_schema`, and the functions around them. It is the
//! same for every caller and says nothing of any site.

pub(crate) mod functions;
mod information_schema;
pub(crate) mod settings;
pub(crate) mod tools;

use std::sync::Arc;

use datafusion::{
    common::Result as EngineResult, datasource::empty::EmptyTable, prelude::SessionContext,
};
use datafusion_postgres::datafusion_pg_catalog::pg_catalog::{
    context::EmptyContextProvider, setup_pg_catalog,
};

use crate::tables;

pub(crate) const DATABASE: &str = "ringtail";
pub(crate) const PUBLIC: &str = "public";
pub(crate) const UTC: &str = "UTC";

/// The catalog describes tables without rows; each statement has the real ones in their place.
pub(crate) fn register(context: &SessionContext) -> EngineResult<()> {
    let tables = tables::schemas(&UTC.into());
    for (name, schema) in &tables {
        context.register_table(*name, Arc::new(EmptyTable::new(Arc::clone(schema))))?;
    }
    if let Some(database) = context.catalog(DATABASE) {
        database.register_schema("information_schema", information_schema::of(&tables)?)?;
    }
    setup_pg_catalog(context, DATABASE, EmptyContextProvider).map_err(|error| *error)?;
    functions::register(context);
    Ok(())
}
