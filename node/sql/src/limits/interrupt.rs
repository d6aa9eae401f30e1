//! A join of many rows with many can compute for hours without once giving its thread back, so that no timer ends it. Its
//! condition therefore also asks whether the statement is still wanted.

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

use crate::{error::Kind, runtime::Deadline};

/// After so long a join hands its thread's other tasks to another thread, which has the pause to take them.
const TURN: Duration = Duration::from_millis(100);
const PAUSE: Duration = Duration::from_millis(1);

thread_local! {
    static TURN_BEGAN: Cell<Instant> = Cell::new(Instant::now());
}

/// A function that is true, and fails when the time is over or `asker` is gone. It travels by its name alone: each worker
/// has its own.
pub(crate) fn is_wanted(deadline: Deadline, asker: Option<Weak<()>>) -> Arc<ScalarUDF> {
    let signature = Signature::nullary(Volatility::Volatile);
    Arc::new(
        IsWanted {
            deadline,
            asker,
            signature,
        }
        .into(),
    )
}

/// An optimised plan in which all that multiplies rows calls that function.
pub(crate) fn interruptible(plan: LogicalPlan, is_wanted: &ScalarUDF) -> EngineResult<LogicalPlan> {
    let call = || is_wanted.call(Vec::new());
    let asking = plan.transform_up_with_subqueries(|node| {
        Ok(match node {
            // It may pair rows and give none.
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
    Ok(asking?.data)
}

struct IsWanted {
    deadline: Deadline,
    asker: Option<Weak<()>>,
    signature: Signature,
}

impl ScalarUDFImpl for IsWanted {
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
        if TURN_BEGAN.get().elapsed() >= TURN {
            block_in_place(|| sleep(PAUSE));
            TURN_BEGAN.set(Instant::now());
        }
        self.deadline.check()?;
        match &self.asker {
            Some(asker) if asker.strong_count() == 0 => {
                Err(Kind::Cancelled.error("nobody waits for the answer").into())
            }
            _ => Ok(ColumnarValue::Scalar(true.into())),
        }
    }
}

// A plan has one of them.
impl PartialEq for IsWanted {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for IsWanted {}

impl Hash for IsWanted {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for IsWanted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
