//! Makes joins interruptible. A many-to-many join can run for hours without yielding its thread, so no timer can stop
//! it. Its condition therefore also checks whether the statement was cancelled.

use std::{
    cell::Cell,
    fmt,
    hash::{Hash, Hasher},
    sync::{Arc, Weak},
    thread::sleep,
    time::{Duration, Instant},
};

use datafusion::{
    arrow::datatypes::DataType,
    common::{Result as EngineResult, tree_node::Transformed},
    logical_expr::{
        ColumnarValue, Filter, LogicalPlan, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
        Signature, Volatility, utils::conjunction,
    },
};
use ringtail_runtime::pause_for_urgent;
use tokio::task::block_in_place;

use crate::{error::SqlErrorKind, runtime::Deadline};

/// After this time a join hands its thread's other tasks to another thread, which has `PAUSE` to pick them up.
const TIME_SLICE: Duration = Duration::from_millis(100);
const PAUSE: Duration = Duration::from_millis(1);

thread_local! {
    static TIME_SLICE_START: Cell<Instant> = Cell::new(Instant::now());
}

/// Creates a function that returns true, or fails once the deadline has passed or `caller_token` is dropped. Plans
/// refer to it only by name, and each worker registers its own.
pub(crate) fn cancellation_check(
    deadline: Deadline,
    caller_token: Option<Weak<()>>,
) -> Arc<ScalarUDF> {
    let signature = Signature::nullary(Volatility::Volatile);
    Arc::new(
        CancellationCheck {
            deadline,
            caller_token,
            signature,
        }
        .into(),
    )
}

/// Adds a call to `cancellation_check` to every operator that multiplies rows in an optimized plan.
pub(crate) fn interruptible(
    plan: LogicalPlan,
    cancellation_check: &ScalarUDF,
) -> EngineResult<LogicalPlan> {
    let call = || cancellation_check.call(Vec::new());
    let transformed = plan.transform_up_with_subqueries(|node| {
        Ok(match node {
            // The check goes into the join condition, because a join can compare rows without emitting any.
            LogicalPlan::Join(mut join) if join.filter.is_some() || !join.on.is_empty() => {
                join.filter = conjunction(std::iter::once(call()).chain(join.filter));
                Transformed::yes(LogicalPlan::Join(join))
            }
            LogicalPlan::Join(_) | LogicalPlan::Unnest(_) => Transformed::yes(LogicalPlan::Filter(
                Filter::try_new(call(), Arc::new(node))?,
            )),
            _ => Transformed::no(node),
        })
    });
    Ok(transformed?.data)
}

struct CancellationCheck {
    deadline: Deadline,
    caller_token: Option<Weak<()>>,
    signature: Signature,
}

impl ScalarUDFImpl for CancellationCheck {
    fn name(&self) -> &str {
        "is_wanted"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> EngineResult<DataType> {
        Ok(DataType::Boolean)
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        pause_for_urgent();
        if TIME_SLICE_START.get().elapsed() >= TIME_SLICE {
            block_in_place(|| sleep(PAUSE));
            TIME_SLICE_START.set(Instant::now());
        }
        self.deadline.check()?;
        match &self.caller_token {
            Some(caller_token) if caller_token.strong_count() == 0 => Err(SqlErrorKind::Cancelled
                .error("the client is no longer waiting for the result")
                .into()),
            _ => Ok(ColumnarValue::Scalar(true.into())),
        }
    }
}

// All instances are equal, because a plan has only one.
impl PartialEq for CancellationCheck {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for CancellationCheck {}

impl Hash for CancellationCheck {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for CancellationCheck {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
