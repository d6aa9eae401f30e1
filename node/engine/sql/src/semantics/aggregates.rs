//! Aggregates of intervals, and `avg` and `percentile_cont` at full precision.

use std::{
    cmp::Ordering,
    mem::take,
    sync::{Arc, LazyLock},
};

use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _, ListArray},
        datatypes::{DataType, Float64Type, Int64Type, IntervalMonthDayNano as Interval},
    },
    common::{Result as EngineResult, ScalarValue},
    logical_expr::{
        Accumulator, AggregateUDF, Expr, Volatility, WindowFunctionDefinition, cast, create_udaf,
        expr::AggregateFunction, function::AccumulatorArgs, lit,
    },
};

use super::{
    function::{exactly, floats, invalid, unsupported},
    intervals::{self, INTERVAL, intervals, out_of_range},
    scope::Scope,
};

type SharedAggregate = LazyLock<Arc<AggregateUDF>>;

static AVERAGE: SharedAggregate = LazyLock::new(|| of_intervals("interval_avg", None));
pub(super) static MINIMUM: SharedAggregate =
    LazyLock::new(|| of_intervals("interval_min", Some(Ordering::Less)));
static MAXIMUM: SharedAggregate =
    LazyLock::new(|| of_intervals("interval_max", Some(Ordering::Greater)));
static PERCENTILE: SharedAggregate = LazyLock::new(|| {
    Arc::new(create_udaf(
        "exact_percentile",
        vec![DataType::Float64; 2],
        Arc::new(DataType::Float64),
        Volatility::Immutable,
        Arc::new(|_: AccumulatorArgs<'_>| Ok(Box::new(Percentile::default()) as _)),
        Arc::new(vec![
            DataType::new_list(DataType::Float64, true),
            DataType::Float64,
        ]),
    ))
});

pub(super) fn functions() -> [Arc<AggregateUDF>; 4] {
    [&AVERAGE, &MINIMUM, &MAXIMUM, &PERCENTILE].map(|function| Arc::clone(function))
}

/// Rewrites aggregate and window function calls. Returns true if the expression changed.
pub(super) fn rewrite(expression: &mut Expr, scope: &Scope<'_>) -> bool {
    let for_intervals = |name: &str, arguments: &[Expr]| {
        let function = match name {
            "avg" => &AVERAGE,
            "min" => &MINIMUM,
            "max" => &MAXIMUM,
            _ => return None,
        };
        intervals::is_interval(arguments.first()?, scope).then(|| Arc::clone(function))
    };
    match expression {
        Expr::AggregateFunction(call) if call.func.name() == "percentile_cont" => {
            use_exact_percentile(call).is_some()
        }
        Expr::AggregateFunction(call) => {
            let function = for_intervals(call.func.name(), &call.params.args);
            let is_replaced = function.map(|function| call.func = function).is_some();
            let (name, params) = (call.func.name(), &mut call.params);
            let is_widened = widen_average(name, &mut params.args, scope);
            let is_counting_values = name == "count" && params.distinct;
            let counted = params.args.iter_mut().filter(|_| is_counting_values);
            let keys = params.order_by.iter_mut().map(|key| &mut key.expr);
            intervals::compare_by_length(keys.chain(counted), scope) || is_replaced || is_widened
        }
        Expr::WindowFunction(call) => {
            let (name, params) = (call.fun.name(), &mut call.params);
            let is_widened = widen_average(name, &mut params.args, scope);
            // Only the average can remove values from a moving frame.
            let is_supported = name == "avg" || params.window_frame.start_bound.is_unbounded();
            let function = for_intervals(name, &params.args).filter(|_| is_supported);
            let function = function.map(WindowFunctionDefinition::AggregateUDF);
            let is_replaced = function.map(|function| call.fun = function).is_some();
            let keys = params.order_by.iter_mut().map(|key| &mut key.expr);
            intervals::compare_by_length(keys.chain(&mut params.partition_by), scope)
                || is_replaced
                || is_widened
        }
        _ => false,
    }
}

/// Gives the average of decimals at least 16 places. DataFusion cuts it off four places after its argument.
fn widen_average(function: &str, arguments: &mut [Expr], scope: &Scope<'_>) -> bool {
    let ("avg", [value]) = (function, arguments) else {
        return false;
    };
    let is_short = matches!(scope.data_type(value), DataType::Decimal128(_, ..12));
    if is_short {
        *value = cast(take(value), DataType::Decimal128(34, 12));
    }
    is_short
}

/// DataFusion's implementation interpolates with only six digits.
fn use_exact_percentile(call: &mut AggregateFunction) -> Option<()> {
    let params = &mut call.params;
    let [value, fraction] = params.args.as_mut_slice() else {
        return None;
    };
    if params.distinct || fraction.any_column_refs() {
        return None;
    }
    *value = cast(take(value), DataType::Float64);
    *fraction = cast(take(fraction), DataType::Float64);
    if take(&mut params.order_by)
        .first()
        .is_some_and(|key| !key.asc)
    {
        *fraction = lit(1.0) - take(fraction);
    }
    call.func = Arc::clone(&PERCENTILE);
    Some(())
}

fn of_intervals(name: &str, extreme: Option<Ordering>) -> Arc<AggregateUDF> {
    let accumulator = move |call: AccumulatorArgs<'_>| -> EngineResult<Box<dyn Accumulator>> {
        if call.is_distinct && extreme.is_none() {
            return Err(unsupported(
                "avg(DISTINCT …) is not supported for intervals",
            ));
        }
        Ok(Box::new(IntervalSummary {
            extreme,
            value: None,
            count: 0,
        }))
    };
    Arc::new(create_udaf(
        name,
        vec![INTERVAL],
        Arc::new(INTERVAL),
        Volatility::Immutable,
        Arc::new(accumulator),
        Arc::new(vec![INTERVAL, DataType::Int64]),
    ))
}

/// Computes the minimum, maximum or average of intervals.
#[derive(Debug)]
struct IntervalSummary {
    /// Selects the minimum or the maximum. If it is `None`, `value` is the sum for the average.
    extreme: Option<Ordering>,
    value: Option<Interval>,
    count: i64,
}

impl IntervalSummary {
    fn add(&mut self, value: Interval, count: i64) -> EngineResult<()> {
        self.count += count;
        self.value = match self.extreme {
            Some(wanted) => intervals::extreme(self.value, Some(value), wanted),
            None => {
                let sum = self.value.unwrap_or_default().checked_add(value);
                Some(sum.ok_or_else(out_of_range)?)
            }
        };
        Ok(())
    }
}

impl Accumulator for IntervalSummary {
    fn update_batch(&mut self, arguments: &[ArrayRef]) -> EngineResult<()> {
        let [values] = exactly(arguments)?;
        for value in intervals(values)?.iter().flatten() {
            self.add(value, 1)?;
        }
        Ok(())
    }

    fn retract_batch(&mut self, arguments: &[ArrayRef]) -> EngineResult<()> {
        let [values] = exactly(arguments)?;
        for value in intervals(values)?.iter().flatten() {
            self.add(value.wrapping_neg(), -1)?;
        }
        Ok(())
    }

    fn supports_retract_batch(&self) -> bool {
        self.extreme.is_none()
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> EngineResult<()> {
        let [values, counts] = exactly(states)?;
        let (values, counts) = (intervals(values)?, counts.as_primitive::<Int64Type>());
        for (value, count) in values.iter().zip(counts).filter_map(|(a, b)| a.zip(b)) {
            self.add(value, count)?;
        }
        Ok(())
    }

    fn state(&mut self) -> EngineResult<Vec<ScalarValue>> {
        Ok(vec![
            ScalarValue::IntervalMonthDayNano(self.value),
            self.count.into(),
        ])
    }

    fn evaluate(&mut self) -> EngineResult<ScalarValue> {
        let result = match (self.value.filter(|_| self.count > 0), self.extreme) {
            (Some(sum), None) => Some(intervals::divide(sum, self.count as f64)?),
            (value, _) => value,
        };
        Ok(ScalarValue::IntervalMonthDayNano(result))
    }

    fn size(&self) -> usize {
        size_of::<Self>()
    }
}

#[derive(Debug, Default)]
struct Percentile {
    values: Vec<f64>,
    fraction: Option<f64>,
}

impl Percentile {
    fn add(&mut self, values: &ArrayRef, fractions: &ArrayRef) -> EngineResult<()> {
        self.values.extend(floats(values)?.iter().flatten());
        self.fraction = floats(fractions)?.iter().flatten().next().or(self.fraction);
        if self.fraction.is_none_or(|it| (0.0..=1.0).contains(&it)) {
            Ok(())
        } else {
            Err(invalid("the percentile must be between 0 and 1"))
        }
    }
}

impl Accumulator for Percentile {
    fn update_batch(&mut self, arguments: &[ArrayRef]) -> EngineResult<()> {
        let [values, fractions] = exactly(arguments)?;
        self.add(values, fractions)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> EngineResult<()> {
        let [lists, fractions] = exactly(states)?;
        for values in lists.as_list::<i32>().iter().flatten() {
            self.add(&values, fractions)?;
        }
        Ok(())
    }

    fn state(&mut self) -> EngineResult<Vec<ScalarValue>> {
        let values = self.values.iter().copied().map(Some);
        let list = ListArray::from_iter_primitive::<Float64Type, _, _>([Some(values)]);
        Ok(vec![
            ScalarValue::List(Arc::new(list)),
            ScalarValue::Float64(self.fraction),
        ])
    }

    fn evaluate(&mut self) -> EngineResult<ScalarValue> {
        let (Some(fraction), Some(last)) = (self.fraction, self.values.len().checked_sub(1)) else {
            return Ok(ScalarValue::Float64(None));
        };
        let position = fraction * last as f64;
        let (_, &mut low, above) = self
            .values
            .select_nth_unstable_by(position as usize, f64::total_cmp);
        let high = above.iter().copied().min_by(f64::total_cmp);
        let high = high.filter(|_| position.fract() > 0.0);
        Ok(high
            .map_or(low, |high| low + (high - low) * position.fract())
            .into())
    }

    fn size(&self) -> usize {
        size_of::<Self>() + self.values.capacity() * size_of::<f64>()
    }
}
