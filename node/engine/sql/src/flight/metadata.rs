//! The description of the server and of its (absent) keys, which JDBC and ODBC drivers request.

use std::{collections::BTreeMap, sync::Arc};

use arrow_flight::{
    error::FlightError,
    sql::{
        CommandGetSqlInfo, SqlInfo, SqlSupportsConvert,
        metadata::{SqlInfoData, SqlInfoDataBuilder},
    },
};
use datafusion::arrow::{
    array::{Array as _, ArrayRef, AsArray as _, MapArray, RecordBatch, StructArray, UnionArray},
    datatypes::{DataType, Field, Schema},
};

/// Returns the requested properties of the server.
pub(super) fn sql_info(query: CommandGetSqlInfo) -> Result<RecordBatch, FlightError> {
    let batch = query.into_builder(&properties()?).build()?;
    let mut columns = Vec::new();
    for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
        let column = match column.as_union_opt() {
            Some(values) => Arc::new(with_standard_maps(values.clone())?),
            None => Arc::clone(column),
        };
        columns.push((field.name(), column, field.is_nullable()));
    }
    Ok(RecordBatch::try_from_iter_with_nullable(columns)?)
}

/// Names the parts of each map `key` and `value`. The library names them `keys` and `values`, which Java cannot read.
fn with_standard_maps(values: UnionArray) -> Result<UnionArray, FlightError> {
    let field = |name: &str, array: &ArrayRef, is_nullable| {
        Arc::new(Field::new(name, array.data_type().clone(), is_nullable))
    };
    let (fields, type_ids, offsets, mut children) = values.into_parts();
    for child in &mut children {
        if let Some(map) = child.as_map_opt() {
            let entries = StructArray::from(vec![
                (field("key", map.keys(), false), Arc::clone(map.keys())),
                (field("value", map.values(), true), Arc::clone(map.values())),
            ]);
            let entry = Arc::new(Field::new("entries", entries.data_type().clone(), false));
            *child = Arc::new(MapArray::try_new(
                entry,
                map.offsets().clone(),
                entries,
                map.nulls().cloned(),
                false,
            )?);
        }
    }
    let fields = fields.iter().zip(&children);
    let fields = fields.map(|((id, old), child)| (id, field(old.name(), child, old.is_nullable())));
    Ok(UnionArray::try_new(
        fields.collect(),
        type_ids,
        offsets,
        children,
    )?)
}

/// Returns the server's properties. Arrow's JDBC driver throws an exception for each one that is missing.
fn properties() -> Result<SqlInfoData, FlightError> {
    use SqlInfo::*;
    let mut info = SqlInfoDataBuilder::new();
    #[rustfmt::skip]
    let texts = [
        (FlightSqlServerName, "Ringtail"), (FlightSqlServerVersion, env!("CARGO_PKG_VERSION")),
        (SqlIdentifierQuoteChar, "\""), (SqlSearchStringEscape, "\\"), (SqlExtraNameCharacters, "$"),
        (SqlSchemaTerm, "schema"), (SqlProcedureTerm, "function"), (SqlCatalogTerm, "database"),
    ];
    #[rustfmt::skip]
    let supported = [
        FlightSqlServerReadOnly, FlightSqlServerSql, SqlAllTablesAreSelectable, SqlSupportsColumnAliasing,
        SqlNullPlusNullIsNull, SqlSupportsTableCorrelationNames, SqlSupportsExpressionsInOrderBy,
        SqlSupportsOrderByUnrelated, SqlSupportsLikeEscapeClause, SqlSupportsNonNullableColumns, SqlCatalogAtStart,
        SqlCorrelatedSubqueriesSupported,
    ];
    #[rustfmt::skip]
    let unsupported = [
        FlightSqlServerSubstrait, FlightSqlServerCancel, SqlDdlCatalog, SqlDdlSchema, SqlDdlTable,
        SqlSupportsDifferentTableCorrelationNames, SqlSupportsIntegrityEnhancementFacility, SqlSelectForUpdateSupported,
        SqlStoredProceduresSupported, SqlMaxRowSizeIncludesBlobs, SqlTransactionsSupported,
        SqlDataDefinitionCausesTransactionCommit, SqlDataDefinitionsInTransactionsIgnored, SqlBatchUpdatesSupported,
        SqlSavepointsSupported, SqlNamedParametersSupported, SqlLocatorsUpdateCopy,
        SqlStoredFunctionsUsingCallSyntaxSupported,
    ];
    // These values are enumerations and bit sets of `FlightSql.proto`.
    #[rustfmt::skip]
    let codes = [
        (FlightSqlServerTransaction, 0), (SqlIdentifierCase, 3), (SqlQuotedIdentifierCase, 0), (SqlNullOrdering, 0),
        (SqlSupportedGroupBy, 0b11), (SqlSupportedGrammar, 0b1), (SqlAnsi92SupportedLevel, 0b1),
        (SqlOuterJoinsSupportLevel, 0b110), (SqlSchemasSupportedActions, 0), (SqlCatalogsSupportedActions, 0),
        (SqlSupportedPositionedCommands, 0), (SqlSupportedSubqueries, 0b111), (SqlSupportedUnions, 0b11),
        (SqlSupportedTransactionsIsolationLevels, 0b1),
        (SqlSupportedResultSetTypes, 0b10),
    ];
    texts
        .into_iter()
        .for_each(|(name, text)| info.append(name, text));
    supported
        .into_iter()
        .for_each(|name| info.append(name, true));
    unsupported
        .into_iter()
        .for_each(|name| info.append(name, false));
    codes
        .into_iter()
        .for_each(|(name, code): (_, i32)| info.append(name, code));
    for name in [
        SqlKeywords,
        SqlNumericFunctions,
        SqlStringFunctions,
        SqlSystemFunctions,
        SqlDatetimeFunctions,
    ] {
        info.append(name, Vec::<String>::new());
    }
    // The driver reads this enumeration as a 64-bit integer.
    info.append(SqlDefaultTransactionIsolation, 0_i64);
    info.append(SqlSupportsConvert, conversions());
    // A limit of 0 means that none is specified.
    let limits = SqlMaxBinaryLiteralLength as i32..=SqlMaxUsernameLength as i32;
    for name in limits.filter_map(|code| SqlInfo::try_from(code).ok()) {
        if name != SqlMaxRowSizeIncludesBlobs {
            info.append(name, 0_i64);
        }
    }
    info.build()
}

/// Returns the types to which each type can be cast.
fn conversions() -> BTreeMap<i32, Vec<i32>> {
    use SqlSupportsConvert::*;
    #[rustfmt::skip]
    let families: [&[SqlSupportsConvert]; 3] = [
        &[SqlConvertSmallint, SqlConvertInteger, SqlConvertBigint, SqlConvertDecimal, SqlConvertNumeric, SqlConvertReal, SqlConvertFloat],
        &[SqlConvertDate, SqlConvertTimestamp],
        &[SqlConvertTime],
    ];
    let with_text = |types: &[SqlSupportsConvert]| {
        types
            .iter()
            .chain([&SqlConvertVarchar])
            .map(|it| *it as i32)
            .collect()
    };
    let mut targets = BTreeMap::from([(SqlConvertVarchar as i32, with_text(&families.concat()))]);
    for family in families {
        targets.extend(
            family
                .iter()
                .map(|source| (*source as i32, with_text(family))),
        );
    }
    targets
}

/// Returns the empty list of primary keys.
pub(super) fn primary_keys() -> RecordBatch {
    let names = [
        "catalog_name",
        "db_schema_name",
        "table_name",
        "column_name",
        "key_name",
    ];
    let texts = names.map(|name| (name, DataType::Utf8));
    empty(texts.into_iter().chain([("key_sequence", DataType::Int32)]))
}

/// Returns the empty list of foreign keys.
pub(super) fn foreign_keys() -> RecordBatch {
    #[rustfmt::skip]
    let names = [
        "pk_catalog_name", "pk_db_schema_name", "pk_table_name", "pk_column_name",
        "fk_catalog_name", "fk_db_schema_name", "fk_table_name", "fk_column_name",
    ];
    let others = [
        ("key_sequence", DataType::Int32),
        ("fk_key_name", DataType::Utf8),
        ("pk_key_name", DataType::Utf8),
        ("update_rule", DataType::UInt8),
        ("delete_rule", DataType::UInt8),
    ];
    empty(
        names
            .map(|name| (name, DataType::Utf8))
            .into_iter()
            .chain(others),
    )
}

fn empty(columns: impl Iterator<Item = (&'static str, DataType)>) -> RecordBatch {
    let fields = columns.map(|(name, data_type)| Field::new(name, data_type, true));
    RecordBatch::new_empty(Arc::new(Schema::new(fields.collect::<Vec<_>>())))
}
