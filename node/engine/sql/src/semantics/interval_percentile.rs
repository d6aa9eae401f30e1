//! `percentile_cont` of intervals, such as the median time until a purchase.

use std::{
    mem::take,
    sync::{Arc, LazyLock},
};

use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _, ListArray},
        datatypes::{
            DataType, FieldRef, IntervalMonthDayNano as Interval, IntervalMonthDayNanoType,
        },
    },
    common::{Result as EngineResult, ScalarValue},
    execution::{FunctionRegistry as _, SessionState},
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, Expr, Signature, Volatility, cast,
        create_udaf,
        function::{AccumulatorArgs, StateFieldsArgs},
    },
};

use super::{
    function::{exactly, floats, invalid},
    intervals::{INTERVAL, intervals, is_interval, length, out_of_range, scale},
    scope::Scope,
};
use crate::limits::growth::first_argument;

const NAME: &str = "percentile_cont";

// The direction matters, because months and days are interpolated from the first of two neighbors.
static ASCENDING: LazyLock<Arc<AggregateUDF>> =
    LazyLock::new(|| function("interval_percentile", 1));
static DESCENDING: LazyLock<Arc<AggregateUDF>> =
    LazyLock::new(|| function("interval_percentile_desc", -1));

fn function(name: &str, direction: i128) -> Arc<AggregateUDF> {
    Arc::new(create_udaf(
        name,
        vec![INTERVAL, DataType::Float64],
        Arc::new(INTERVAL),
        Volatility::Immutable,
        Arc::new(move |_: AccumulatorArgs<'_>| {
            Ok(Box::new(Percentile {
                direction,
                values: Vec::new(),
                fraction: None,
            }) as _)
        }),
        Arc::new(vec![DataType::new_list(INTERVAL, true), DataType::Float64]),
    ))
}

pub(super) fn register(state: &mut SessionState) -> EngineResult<()> {
    let widened = AcceptsIntervals {
        built_in: state.udaf(NAME)?,
        signature: Signature::user_defined(Volatility::Immutable),
    };
    state.register_udaf(Arc::new(widened.into()))?;
    state.register_udaf(Arc::clone(&ASCENDING))?;
    state.register_udaf(Arc::clone(&DESCENDING)).map(drop)
}

/// Replaces the function in a call over intervals. Returns true if the expression changed.
pub(super) fn rewrite(expression: &mut Expr, scope: &Scope<'_>) -> bool {
    if let Expr::AggregateFunction(call) = expression
        && call.func.name() == NAME
        && !call.params.distinct
        && let [value, fraction] = call.params.args.as_mut_slice()
        && is_interval(value, scope)
        && !fraction.any_column_refs()
    {
        *fraction = cast(take(fraction), DataType::Float64);
        let is_ascending = take(&mut call.params.order_by)
            .first()
            .is_none_or(|key| key.asc);
        call.func = Arc::clone(if is_ascending {
            &ASCENDING
        } else {
            &DESCENDING
        });
        return true;
    }
    false
}

/// The built-in function with a signature that lets a call over intervals be planned, so that it can be rewritten.
#[derive(Debug, PartialEq, Eq, Hash)]
struct AcceptsIntervals {
    built_in: Arc<AggregateUDF>,
    signature: Signature,
}

impl AggregateUDFImpl for AcceptsIntervals {
    fn name(&self) -> &str {
        NAME
    }

    fn aliases(&self) -> &[String] {
        self.built_in.aliases()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn supports_within_group_clause(&self) -> bool {
        true
    }

    fn coerce_types(&self, types: &[DataType]) -> EngineResult<Vec<DataType>> {
        let is_number = |it: &DataType| it.is_numeric() || it.is_null();
        match types {
            [DataType::Interval(_) | DataType::Duration(_), fraction] if is_number(fraction) => {
                Ok(vec![INTERVAL, DataType::Float64])
            }
            [value, fraction] if is_number(value) && is_number(fraction) => {
                Ok(vec![DataType::Float64; 2])
            }
            _ => Err(invalid(
                "percentile_cont requires a fraction, and numbers or intervals to order by",
            )),
        }
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        first_argument(types).cloned()
    }

    fn state_fields(&self, call: StateFieldsArgs<'_>) -> EngineResult<Vec<FieldRef>> {
        self.built_in.state_fields(call)
    }

    fn accumulator(&self, call: AccumulatorArgs<'_>) -> EngineResult<Box<dyn Accumulator>> {
        if *first_argument(call.expr_fields)?.data_type() == INTERVAL {
            return Err(invalid(
                "percentile_cont of intervals requires a constant fraction, without DISTINCT or OVER",
            ));
        }
        self.built_in.accumulator(call)
    }
}

#[derive(Debug)]
struct Percentile {
    /// 1 for ascending and -1 for descending order.
    direction: i128,
    values: Vec<Interval>,
    fraction: Option<f64>,
}

impl Percentile {
    fn add(&mut self, values: &ArrayRef, fractions: &ArrayRef) -> EngineResult<()> {
        self.values.extend(intervals(values)?.iter().flatten());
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
        let mut lists = lists.as_list::<i32>().iter().flatten();
        lists.try_for_each(|values| self.add(&values, fractions))
    }

    fn state(&mut self) -> EngineResult<Vec<ScalarValue>> {
        let values = self.values.iter().copied().map(Some);
        let list = ListArray::from_iter_primitive::<IntervalMonthDayNanoType, _, _>([Some(values)]);
        Ok(vec![
            ScalarValue::List(Arc::new(list)),
            ScalarValue::Float64(self.fraction),
        ])
    }

    fn evaluate(&mut self) -> EngineResult<ScalarValue> {
        let (Some(fraction), Some(last)) = (self.fraction, self.values.len().checked_sub(1)) else {
            return Ok(ScalarValue::IntervalMonthDayNano(None));
        };
        let direction = self.direction;
        let key = |interval: &Interval| length(*interval) * direction;
        let position = fraction * last as f64;
        let (_, &mut low, above) = self
            .values
            .select_nth_unstable_by_key(position as usize, key);
        let high = above.iter().copied().min_by_key(key);
        let Some(high) = high.filter(|_| position.fract() > 0.0) else {
            return Ok(ScalarValue::IntervalMonthDayNano(Some(low)));
        };
        let part = scale(high.checked_sub(low).ok_or_else(out_of_range)?, |it| {
            it * position.fract()
        })?;
        Ok(ScalarValue::IntervalMonthDayNano(Some(
            low.checked_add(part).ok_or_else(out_of_range)?,
        )))
    }

    fn size(&self) -> usize {
        size_of::<Self>() + self.values.capacity() * size_of::<Interval>()
    }
}
