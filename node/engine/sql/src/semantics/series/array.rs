//! A series as an array, which `generate_series` in a select list expands into rows.

use std::iter::successors;

use datafusion::{
    arrow::{
        array::{AsArray as _, Int64Array, ListArray},
        datatypes::{DataType, Int64Type, TimeUnit::Nanosecond},
    },
    common::{Result as EngineResult, config::ConfigOptions},
    logical_expr::{
        ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
    },
};

use crate::{
    error::SqlErrorKind,
    limits::growth::first_argument,
    local_time::LOCAL_TIMESTAMP,
    semantics::{
        function::{convert, exactly, invalid, unsupported},
        intervals::{INTERVAL, intervals, length},
        times::{add_interval, time_zone},
    },
};

/// The name of the function, which takes a start, an end and a step.
pub(crate) const SERIES_ARRAY: &str = "series_array";
/// The length of a series that stays within the size limit for computed arrays.
const VALUES_MAX: usize = 3_000;

/// Creates the function for a connection in this time zone.
pub(crate) fn function(zone: &str) -> ScalarUDF {
    ScalarUDF::from(SeriesArray {
        signature: Signature::user_defined(Volatility::Immutable),
        instant: DataType::Timestamp(Nanosecond, Some(zone.into())),
    })
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct SeriesArray {
    signature: Signature,
    /// The timestamp type in the connection's time zone.
    instant: DataType,
}

impl ScalarUDFImpl for SeriesArray {
    fn name(&self) -> &str {
        SERIES_ARRAY
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn with_updated_config(&self, options: &ConfigOptions) -> Option<ScalarUDF> {
        options.execution.time_zone.as_deref().map(function)
    }

    fn coerce_types(&self, types: &[DataType]) -> EngineResult<Vec<DataType>> {
        let has_any = |test: fn(&DataType) -> bool| types.iter().any(test);
        if has_any(|it| it.is_numeric() && !it.is_integer()) {
            return Err(unsupported(
                "generate_series supports only integers and timestamps",
            ));
        }
        if has_any(DataType::is_integer) {
            return if has_any(DataType::is_temporal) {
                Err(invalid(
                    "a series of timestamps requires an interval as its step",
                ))
            } else {
                Ok(vec![DataType::Int64; types.len()])
            };
        }
        let is_local = has_any(|it| matches!(it, DataType::Timestamp(_, None)))
            && !has_any(|it| matches!(it, DataType::Timestamp(_, Some(_))));
        let time = if is_local {
            LOCAL_TIMESTAMP
        } else {
            self.instant.clone()
        };
        Ok(vec![time.clone(), time, INTERVAL])
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        Ok(DataType::new_list(first_argument(types)?.clone(), true))
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let arguments = ColumnarValue::values_to_arrays(&call.args)?;
        let [starts, ends, steps] = exactly(&arguments)?;
        let (data_type, zone) = (starts.data_type(), time_zone(starts.data_type())?);
        let integers = |values| -> EngineResult<Int64Array> {
            Ok(convert(values, &DataType::Int64)?.as_primitive().clone())
        };
        let (starts, ends) = (integers(starts)?, integers(ends)?);
        let bounds = starts.iter().zip(&ends).map(|(start, end)| start.zip(end));
        let lists: EngineResult<Vec<_>> = match steps.as_primitive_opt::<Int64Type>() {
            Some(steps) => bounds
                .zip(steps)
                .map(|(bounds, step)| {
                    series(bounds, step.map(i128::from), |value| {
                        value.checked_add(step?)
                    })
                })
                .collect(),
            None => bounds
                .zip(&intervals(steps)?)
                .map(|(bounds, step)| {
                    series(bounds, step.map(length), |time| {
                        add_interval(time, step?, &zone)
                    })
                })
                .collect(),
        };
        let lists = lists?
            .into_iter()
            .map(|values| Some(values.into_iter().map(Some)));
        let lists = ListArray::from_iter_primitive::<Int64Type, _, _>(lists);
        // The integers count nanoseconds since the epoch, so this cast only changes their type.
        convert(&lists, &DataType::new_list(data_type.clone(), true)).map(ColumnarValue::Array)
    }
}

/// Returns the values between the bounds, or no values if an argument is NULL.
fn series(
    bounds: Option<(i64, i64)>,
    step: Option<i128>,
    next: impl Fn(i64) -> Option<i64>,
) -> EngineResult<Vec<i64>> {
    let Some(((start, end), direction)) = bounds.zip(step.map(|step| step.cmp(&0))) else {
        return Ok(Vec::new());
    };
    if direction.is_eq() {
        return Err(invalid("the step of a series cannot be zero"));
    }
    let values = successors(Some(start), |value| next(*value));
    let values = values.take_while(|value| value.cmp(&end) != direction);
    let values: Vec<i64> = values.take(VALUES_MAX + 1).collect();
    if values.len() > VALUES_MAX {
        let message = format!(
            "a series in a select list can have at most {VALUES_MAX} values; move it to FROM"
        );
        return Err(SqlErrorKind::Limit.error(message).into());
    }
    Ok(values)
}
