//! Memory accounting for window functions. DataFusion's implementation buffers its input without reserving memory, so
//! an extra operator reserves it.

use std::{fmt, sync::Arc};

use datafusion::{
    common::{
        Result as EngineResult,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext, memory_pool::MemoryConsumer},
    physical_expr::PhysicalExpr,
    physical_plan::{
        ChildrenPropertiesMode, DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties,
        ReplaceChildrenOptions,
        stream::RecordBatchStreamAdapter,
        windows::{BoundedWindowAggExec, WindowAggExec},
    },
};
use futures::StreamExt as _;

use crate::error::SqlErrorKind;

type Plan = Arc<dyn ExecutionPlan>;

/// Reserves memory for all input rows of window operators until the statement ends.
pub(crate) fn with_reservations(plan: Plan) -> EngineResult<Plan> {
    let transformed = plan.transform_up(|node| {
        if !node.is::<WindowAggExec>() && !node.is::<BoundedWindowAggExec>() {
            return Ok(Transformed::no(node));
        }
        let inputs = node.children().into_iter();
        let inputs = inputs.map(|input| Arc::new(ReserveExec(Arc::clone(input))) as Plan);
        let inputs = inputs.collect();
        let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
        node.replace_children(inputs, options).map(Transformed::yes)
    });
    Ok(transformed?.data)
}

#[derive(Debug)]
struct ReserveExec(Plan);

impl ExecutionPlan for ReserveExec {
    fn name(&self) -> &str {
        "ReserveExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.0.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.0]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> EngineResult<TreeNodeRecursion>,
    ) -> EngineResult<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, mut inputs: Vec<Plan>) -> EngineResult<Plan> {
        let input = inputs
            .pop()
            .ok_or_else(|| SqlErrorKind::Internal.error("a window operator has no input"))?;
        Ok(Arc::new(Self(input)))
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> EngineResult<SendableRecordBatchStream> {
        let reservation = MemoryConsumer::new("window").register(context.memory_pool());
        let batches = self.0.execute(partition, context)?.map(move |batch| {
            let batch = batch?;
            // A batch may be a slice of a larger one.
            for column in batch.columns() {
                reservation.try_grow(column.to_data().get_slice_memory_size()?)?;
            }
            Ok(batch)
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            batches,
        )))
    }
}

impl DisplayAs for ReserveExec {
    fn fmt_as(&self, _: DisplayFormatType, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
