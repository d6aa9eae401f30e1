//! The tables as one caller sees them. Rows of other tenants' sites are never read.

mod bounds;
pub(crate) mod columns;
mod comments;
mod reports;
pub(crate) mod revenue;

use std::{collections::BTreeMap, fmt, sync::Arc};

use datafusion::{
    arrow::{
        array::{ArrayRef, BooleanArray, Int64Array, RecordBatch, StringViewArray},
        compute::cast,
        datatypes::{DataType, Field, Schema, SchemaRef},
    },
    catalog::{MemorySchemaProvider, SchemaProvider, Session, TableProvider},
    common::Result as EngineResult,
    datasource::{memory::MemorySourceConfig, source_as_provider},
    logical_expr::{Expr, TableProviderFilterPushDown, TableScan, TableType},
    physical_plan::ExecutionPlan,
};
use futures::{
    FutureExt as _,
    future::{BoxFuture, ready},
};
use ringtail_metadata::Site;
use ringtail_proto::{GroupId, SiteId};

use crate::{
    SqlCaller,
    error::{Result, SqlErrorKind},
    scan::{ScanSpec, Scanner, exec::ScanExec},
};
use bounds::ScanBounds;
use columns::{Rowset, instant};
use reports::Report;
pub(crate) use reports::report;

/// The name of the table function that returns any report.
pub(crate) const REPORT: &str = "report";
/// The names of all tables and functions that contain site data.
pub(crate) const DATA_TABLE_NAMES: [&str; 7] = [
    "events", "visits", "orders", "items", "metrics", "sites", REPORT,
];
/// The maximum number of sites in a scan of a table that loads each site into memory.
const LOADED_SITES_MAX: usize = 10_000;

/// The caller and time zone of a statement, and the scanner that it reads with.
#[derive(Clone)]
pub(crate) struct TableReader {
    pub(crate) scanner: Arc<Scanner>,
    pub(crate) caller: Arc<dyn SqlCaller>,
    pub(crate) zone: Arc<str>,
}

struct SiteTable {
    reader: TableReader,
    content: TableContent,
    schema: SchemaRef,
}

#[derive(Clone, Debug)]
enum TableContent {
    Rows(Rowset),
    Metrics,
    Sites,
    Report(Report),
}

/// Returns the tables of the `public` schema with their columns and the columns' comments.
pub(crate) fn schemas(zone: &Arc<str>) -> Vec<(&'static str, SchemaRef)> {
    let tables = contents(zone).into_iter();
    let tables = tables.map(|(name, _, schema)| (name, comments::with_comments(name, &schema)));
    tables.collect()
}

fn contents(zone: &Arc<str>) -> [(&'static str, TableContent, SchemaRef); 6] {
    let rows = |rowset: Rowset| {
        let schema = columns::schema(rowset.columns(), zone);
        (rowset.name(), TableContent::Rows(rowset), schema)
    };
    let sites = Schema::new(vec![
        Field::new("site", DataType::Utf8View, false),
        Field::new("id", DataType::Int64, false),
        Field::new("timezone", DataType::Utf8View, false),
        Field::new("created", instant(zone), false),
        Field::new("is_paused", DataType::Boolean, false),
    ]);
    [
        rows(Rowset::Events),
        rows(Rowset::Items),
        ("metrics", TableContent::Metrics, reports::metrics_schema()),
        rows(Rowset::Orders),
        ("sites", TableContent::Sites, Arc::new(sites)),
        rows(Rowset::Visits),
    ]
}

/// Builds the `public` schema for a reader.
pub(crate) fn public_schema(reader: &TableReader) -> EngineResult<Arc<dyn SchemaProvider>> {
    let tables = MemorySchemaProvider::new();
    for (name, content, schema) in contents(&reader.zone) {
        let reader = reader.clone();
        let table = SiteTable {
            reader,
            content,
            schema,
        };
        tables.register_table(name.to_owned(), Arc::new(table))?;
    }
    Ok(Arc::new(tables))
}

/// Returns the groups that a scan reads, or `None` if the table is not one of Ringtail's.
pub(crate) fn groups_of(scan: &TableScan) -> Option<Vec<GroupId>> {
    let provider = source_as_provider(&scan.source).ok()?;
    let table = provider.downcast_ref::<SiteTable>()?;
    Some(match table.content {
        TableContent::Rows(_) => table
            .by_group(&table.sites(&ScanBounds::from_filters(&scan.filters)))
            .into_keys()
            .collect(),
        _ => Vec::new(),
    })
}

impl SiteTable {
    fn sites(&self, bounds: &ScanBounds) -> Vec<Arc<Site>> {
        let TableReader {
            scanner, caller, ..
        } = &self.reader;
        if bounds.times.0 <= bounds.times.1 {
            scanner.ring.sites(&**caller, bounds.domains.as_deref())
        } else {
            Vec::new()
        }
    }

    fn by_group(&self, sites: &[Arc<Site>]) -> BTreeMap<GroupId, Vec<SiteId>> {
        let slots = self.reader.scanner.ring.partitions.slots();
        let mut groups: BTreeMap<GroupId, Vec<SiteId>> = BTreeMap::new();
        for site in sites {
            groups
                .entry(slots.group_of(site.id))
                .or_default()
                .push(site.id);
        }
        groups
    }

    fn plan(
        &self,
        projection: Option<Vec<usize>>,
        bounds: &ScanBounds,
        partitions: usize,
    ) -> Result<BoxFuture<'static, Result<Arc<dyn ExecutionPlan>>>> {
        let schema = match &projection {
            Some(projection) => Arc::new(self.schema.project(projection)?),
            None => Arc::clone(&self.schema),
        };
        let reader = self.reader.clone();
        let batches = match &self.content {
            TableContent::Rows(rowset) => {
                let sites = match rowset {
                    Rowset::Events => self.sites(bounds),
                    Rowset::Visits | Rowset::Orders | Rowset::Items => self.loaded_sites(bounds)?,
                };
                let scan = ScanSpec {
                    rowset: *rowset,
                    columns: schema.fields().iter().map(|it| it.name().clone()).collect(),
                    zone: reader.zone,
                    sites: self.by_group(&sites),
                    times: bounds.times,
                    partitions,
                };
                let exec: Arc<dyn ExecutionPlan> = Arc::new(ScanExec::new(reader.scanner, scan));
                return Ok(ready(Ok(exec)).boxed());
            }
            TableContent::Metrics => {
                let sites = self.loaded_sites(bounds)?;
                reports::metrics(reader, sites, bounds.times, Arc::clone(&schema)).boxed()
            }
            TableContent::Report(report) => {
                report.clone().rows(reader, Arc::clone(&schema)).boxed()
            }
            TableContent::Sites => {
                let all = sites_batch(&self.sites(bounds), &self.schema)?;
                let batch = projection.map_or(Ok(all.clone()), |it| all.project(&it))?;
                ready(Ok(vec![batch])).boxed()
            }
        };
        Ok(Box::pin(async move {
            let exec: Arc<dyn ExecutionPlan> =
                MemorySourceConfig::try_new_exec(&[batches.await?], schema, None)?;
            Ok(exec)
        }))
    }

    fn loaded_sites(&self, bounds: &ScanBounds) -> Result<Vec<Arc<Site>>> {
        let sites = self.sites(bounds);
        if sites.len() <= LOADED_SITES_MAX {
            return Ok(sites);
        }
        Err(SqlErrorKind::Limit.error(format!(
            "orders, items, visits and metrics can be read for at most {LOADED_SITES_MAX} sites at a time; add WHERE site IN (…)"
        )))
    }
}

fn sites_batch(sites: &[Arc<Site>], schema: &SchemaRef) -> Result<RecordBatch> {
    let sites = || sites.iter();
    let created = Int64Array::from_iter_values(sites().map(|it| it.created.0 * 1_000_000));
    let columns: Vec<ArrayRef> = vec![
        Arc::new(StringViewArray::from_iter_values(
            sites().map(|it| &*it.domain),
        )),
        Arc::new(Int64Array::from_iter_values(
            sites().map(|it| it.id.0.cast_signed()),
        )),
        Arc::new(StringViewArray::from_iter_values(
            sites().map(|it| &*it.timezone),
        )),
        cast(&created, schema.field_with_name("created")?.data_type())?,
        Arc::new(
            sites()
                .map(|it| Some(it.is_paused))
                .collect::<BooleanArray>(),
        ),
    ];
    Ok(RecordBatch::try_new(Arc::clone(schema), columns)?)
}

impl TableProvider for SiteTable {
    fn schema(&self) -> SchemaRef {
        Arc::clone(&self.schema)
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    fn supports_filters_pushdown(
        &self,
        filters: &[&Expr],
    ) -> EngineResult<Vec<TableProviderFilterPushDown>> {
        let kinds = filters.iter().map(|filter| match &self.content {
            TableContent::Report(_) => TableProviderFilterPushDown::Unsupported,
            _ if bounds::domains(filter).is_some() => TableProviderFilterPushDown::Exact,
            _ => TableProviderFilterPushDown::Inexact,
        });
        Ok(kinds.collect())
    }

    // This is the expansion of `async_trait`, written out so that the future does not hold the arguments.
    fn scan<'table, 'session, 'projection, 'filters, 'future>(
        &'table self,
        session: &'session dyn Session,
        projection: Option<&'projection Vec<usize>>,
        filters: &'filters [Expr],
        _: Option<usize>,
    ) -> BoxFuture<'future, EngineResult<Arc<dyn ExecutionPlan>>>
    where
        'table: 'future,
        'session: 'future,
        'projection: 'future,
        'filters: 'future,
        Self: 'future,
    {
        let partitions = session.config().target_partitions();
        let planned = self.plan(
            projection.cloned(),
            &ScanBounds::from_filters(filters),
            partitions,
        );
        Box::pin(async move { Ok(planned?.await?) })
    }
}

impl fmt::Debug for SiteTable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.content.fmt(formatter)
    }
}
