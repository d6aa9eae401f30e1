//! The leaf operator that runs a scan in a plan.

use std::{fmt, sync::Arc};

use datafusion::{
    arrow::array::RecordBatch,
    common::{Result as EngineResult, Statistics, stats::Precision, tree_node::TreeNodeRecursion},
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::{EquivalenceProperties, Partitioning, PhysicalExpr},
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, StatisticsArgs,
        execution_plan::{Boundedness, EmissionType},
        stream::RecordBatchStreamAdapter,
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_runtime::pause_for_urgent;
use tokio::sync::Mutex;

use super::{Chunks, ScanSpec, Scanner};
use crate::{error::SqlError, tables::columns::Rowset};

/// The scan operator. Its partitions take chunks from a shared queue, so that all of them stay busy however large some
/// sites are.
pub(crate) struct ScanExec {
    pub(crate) scanner: Arc<Scanner>,
    pub(crate) scan: Arc<ScanSpec>,
    chunks: Arc<Mutex<Chunks>>,
    properties: Arc<PlanProperties>,
}

impl ScanExec {
    pub(crate) fn new(scanner: Arc<Scanner>, scan: ScanSpec) -> Self {
        let properties = PlanProperties::new(
            EquivalenceProperties::new(scan.schema()),
            Partitioning::UnknownPartitioning(scan.partitions),
            EmissionType::Incremental,
            Boundedness::Bounded,
        );
        let scan = Arc::new(scan);
        Self {
            chunks: Arc::new(Mutex::new(scanner.chunks(Arc::clone(&scan)).fuse().boxed())),
            properties: Arc::new(properties),
            scanner,
            scan,
        }
    }

    /// Creates an operator for another scan on the same node.
    pub(crate) fn with_scan(&self, scan: ScanSpec) -> Arc<dyn ExecutionPlan> {
        Arc::new(Self::new(Arc::clone(&self.scanner), scan))
    }
}

impl ExecutionPlan for ScanExec {
    fn name(&self) -> &str {
        "ScanExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        Vec::new()
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> EngineResult<TreeNodeRecursion>,
    ) -> EngineResult<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(
        self: Arc<Self>,
        _: Vec<Arc<dyn ExecutionPlan>>,
    ) -> EngineResult<Arc<dyn ExecutionPlan>> {
        Ok(self)
    }

    /// Returns rough estimates that only express that the tables are large and how their sizes compare.
    /// A join then keeps the smaller side in memory.
    fn statistics_from_inputs(
        &self,
        _: &[Arc<Statistics>],
        _: &StatisticsArgs,
    ) -> EngineResult<Arc<Statistics>> {
        let rows_per_site = match self.scan.rowset {
            Rowset::Events => 5_000_000,
            Rowset::Visits => 1_000_000,
            Rowset::Items => 400_000,
            Rowset::Orders => 200_000,
        };
        let sites: usize = self.scan.sites.values().map(Vec::len).sum();
        let rows = Precision::Inexact(rows_per_site * sites.max(1));
        Ok(Arc::new(
            Statistics::new_unknown(&self.schema()).with_num_rows(rows),
        ))
    }

    /// Restarts the scan, because a recursive query reads it in every iteration.
    fn reset_state(self: Arc<Self>) -> EngineResult<Arc<dyn ExecutionPlan>> {
        Ok(self.with_scan(ScanSpec::clone(&self.scan)))
    }

    fn execute(
        &self,
        _: usize,
        context: Arc<TaskContext>,
    ) -> EngineResult<SendableRecordBatchStream> {
        let rows_max = context.session_config().batch_size();
        let chunks = stream::unfold(Arc::clone(&self.chunks), |chunks| async {
            let chunk = chunks.lock().await.next().await?;
            Some((chunk, chunks))
        });
        let batches = chunks.try_flatten().map_ok(move |batch: RecordBatch| {
            let rows = batch.num_rows();
            let slice_from = move |from: usize| {
                pause_for_urgent();
                Ok::<_, SqlError>(batch.slice(from, rows_max.min(rows - from)))
            };
            stream::iter((0..rows).step_by(rows_max).map(slice_from))
        });
        let batches = batches.try_flatten().err_into();
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            batches,
        )))
    }
}

impl DisplayAs for ScanExec {
    fn fmt_as(&self, _: DisplayFormatType, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, formatter)
    }
}

impl fmt::Debug for ScanExec {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scan = &self.scan;
        let sites: usize = scan.sites.values().map(Vec::len).sum();
        let [from, to] = [scan.times.0, scan.times.1].map(|time| {
            let instant = jiff::Timestamp::from_millisecond(time);
            instant
                .map(|instant| instant.to_string())
                .unwrap_or_default()
        });
        write!(
            formatter,
            "ScanExec: table={}, sites={sites}, partitions={}, time=[{from}..{to}], columns=[{}]",
            scan.rowset.name(),
            scan.sites.len(),
            scan.columns.join(", "),
        )
    }
}
