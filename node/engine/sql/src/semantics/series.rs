//! `generate_series` with steps of days or months in a time zone. DataFusion ends such a series without an error at the
//! first local time that a clock change skips or repeats.

pub(crate) mod array;

use std::sync::Arc;

use datafusion::{
    arrow::array::{ArrayRef, RecordBatch, TimestampNanosecondArray},
    catalog::{MemTable, TableFunctionArgs, TableFunctionImpl, TableProvider},
    common::{Result as EngineResult, ScalarValue},
    execution::SessionState,
};

use super::{
    intervals::length,
    times::{add_interval, time_zone},
};
use crate::{casts::zone_of, error::SqlErrorKind};

const NAME: &str = "generate_series";
/// The values are held in memory outside the memory pool.
const ROWS_MAX: usize = 50_000;

pub(super) fn register(state: &mut SessionState) {
    if let Some(built_in) = state.table_functions().get(NAME) {
        let series = CalendarSeries(Arc::clone(built_in.function()));
        state.register_udtf(NAME, Arc::new(series));
    }
}

/// Wraps the built-in function, which computes all other series.
#[derive(Debug)]
struct CalendarSeries(Arc<dyn TableFunctionImpl>);

impl TableFunctionImpl for CalendarSeries {
    fn call_with_args(
        &self,
        call: TableFunctionArgs<'_, '_>,
    ) -> EngineResult<Arc<dyn TableProvider>> {
        let arguments: Vec<_> = call
            .exprs()
            .iter()
            .map(|it| it.as_literal().cloned())
            .collect();
        let [
            Some(first @ ScalarValue::TimestampNanosecond(Some(start), _)),
            Some(ScalarValue::TimestampNanosecond(Some(end), _)),
            Some(ScalarValue::IntervalMonthDayNano(Some(step))),
        ] = arguments.as_slice()
        else {
            return self.0.call_with_args(call);
        };
        let (data_type, direction) = (first.data_type(), length(*step).cmp(&0));
        if zone_of(&data_type).is_none() || (step.months, step.days) == (0, 0) || direction.is_eq()
        {
            return self.0.call_with_args(call);
        }
        let zone = time_zone(&data_type)?;
        let times = std::iter::successors(Some(*start), |time| add_interval(*time, *step, &zone));
        let times = times.take_while(|time| time.cmp(end) != direction);
        let times = TimestampNanosecondArray::from(times.take(ROWS_MAX + 1).collect::<Vec<_>>());
        if times.len() > ROWS_MAX {
            let message = format!("a series of days or months can have at most {ROWS_MAX} values");
            return Err(SqlErrorKind::Limit.error(message).into());
        }
        let column: ArrayRef = Arc::new(times.with_data_type(data_type));
        let batch = RecordBatch::try_from_iter([("value", column)])?;
        Ok(Arc::new(MemTable::try_new(
            batch.schema(),
            vec![vec![batch]],
        )?))
    }
}
