//! Limits on the size of computed values. The memory pool tracks data that operators retain, but not the output of
//! expressions, so `repeat` or a string doubled thirty times could exhaust the machine's memory.
//!
//! Computed values therefore have a maximum length, functions that multiply sizes are checked before they run, and
//! plans with many computed values use small batches.

use std::sync::Arc;

use datafusion::{
    arrow::{
        array::{Array, ArrayRef, AsArray as _},
        compute::{cast, max},
        datatypes::{DataType, FieldRef, Int64Type},
    },
    common::{
        Result as EngineResult,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    execution::{FunctionRegistry as _, SessionState},
    logical_expr::{
        ColumnarValue, Expr, LogicalPlan, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF,
        ScalarUDFImpl, Signature, Volatility,
        simplify::{ExprSimplifyResult, SimplifyContext},
    },
};

use crate::error::{SqlError, SqlErrorKind};

/// The name of the function that wraps every computed value to check its size.
pub(crate) const BOUNDED: &str = "bounded";
/// The maximum size of a string or array that a statement computes or contains as a literal.
pub(crate) const VALUE_BYTES_MAX: usize = 32 << 10;
/// The approximate size of the longest stored string, which is a URL.
const STORED_BYTES_MAX: usize = 2 << 10;
/// The size limit of a batch or a function call, assuming that all values have their maximum length.
const BATCH_BYTES_MAX: usize = 256 << 20;
const BATCH_ROWS_MIN: usize = 2;
const BATCH_ROWS_MAX: usize = 8 << 10;

/// Functions whose result size is a product of their arguments.
const MULTIPLYING_FUNCTIONS: [(&str, ResultSize); 8] = [
    ("repeat", ResultSize::Count),
    ("lpad", ResultSize::Length),
    ("rpad", ResultSize::Length),
    ("replace", ResultSize::Sizes(0, 2)),
    ("regexp_replace", ResultSize::Sizes(0, 2)),
    ("regexp_match", ResultSize::Sizes(0, 1)),
    ("array_to_string", ResultSize::Sizes(0, 1)),
    ("string_to_array", ResultSize::Sizes(0, 1)),
];

/// The permitted array and map functions. Many of the others multiply sizes.
const ALLOWED_ARRAY_FUNCTIONS: [&str; 20] = [
    "array_append",
    "array_concat",
    "array_distinct",
    "array_element",
    "array_has",
    "array_has_all",
    "array_has_any",
    "array_length",
    "array_lower",
    "array_max",
    "array_min",
    "array_ndims",
    "array_position",
    "array_prepend",
    "array_remove",
    "array_remove_all",
    "array_slice",
    "array_sort",
    "array_to_string",
    "array_upper",
];
/// Other functions with unbounded memory or time. `range` and `generate_series` remain available as table functions.
const UNBOUNDED_FUNCTIONS: [&str; 4] = ["range", "generate_series", "make_map", "levenshtein"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum ResultSize {
    /// The size of the first argument times the number in the second.
    Count,
    /// As many characters as the second argument specifies.
    Length,
    /// The product of the sizes of the arguments at these indexes.
    Sizes(usize, usize),
}

/// Removes the functions that cannot be bounded and adds size checks to the others.
pub(crate) fn register(state: &mut SessionState) -> EngineResult<()> {
    let functions: Vec<Arc<ScalarUDF>> = state.scalar_functions().values().cloned().collect();
    for function in functions {
        let name = function.name();
        let is_nested = name.starts_with("array") || name.starts_with("map");
        if is_nested && !ALLOWED_ARRAY_FUNCTIONS.contains(&name)
            || UNBOUNDED_FUNCTIONS.contains(&name)
        {
            state.deregister_udf(name)?;
        }
    }
    let with_lambdas: Vec<String> = state.higher_order_functions().keys().cloned().collect();
    for name in with_lambdas {
        state.deregister_higher_order_function(&name)?;
    }
    for (name, result_size) in MULTIPLYING_FUNCTIONS {
        let inner = state.udf(name)?;
        state.register_udf(Arc::new(SizeCheckedFunction { inner, result_size }.into()))?;
    }
    let bounded = Bounded(Signature::any(1, Volatility::Immutable));
    state.register_udf(Arc::new(bounded.into()))?;
    Ok(())
}

/// Returns the maximum number of rows per batch for an optimized plan.
pub(crate) fn batch_rows(plan: &LogicalPlan) -> EngineResult<usize> {
    let (mut columns, mut computed) = (1, 0);
    plan.apply_with_subqueries(|node| {
        columns = node.schema().fields().len().max(columns);
        node.apply_expressions(|expression| {
            expression.apply(|part| {
                computed += match part {
                    Expr::ScalarFunction(call) if call.name() == BOUNDED => {
                        call.args.first().map_or(0, operand_count)
                    }
                    Expr::Literal(value, _) => usize::from(value.size() > STORED_BYTES_MAX),
                    _ => 0,
                };
                Ok(TreeNodeRecursion::Continue)
            })
        })
    })?;
    let row_bytes = match computed {
        0 => columns * STORED_BYTES_MAX,
        _ => (columns + computed) * VALUE_BYTES_MAX,
    };
    Ok((BATCH_BYTES_MAX / row_bytes).clamp(BATCH_ROWS_MIN, BATCH_ROWS_MAX))
}

fn operand_count(expression: &Expr) -> usize {
    match expression {
        Expr::ScalarFunction(call) => call.args.len(),
        _ => 2,
    }
}

pub(crate) fn too_long() -> SqlError {
    SqlErrorKind::Limit.error(format!(
        "a string or array would be longer than {VALUE_BYTES_MAX} bytes"
    ))
}

/// A function that returns its argument, or fails if a value is too long.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Bounded(Signature);

impl ScalarUDFImpl for Bounded {
    fn name(&self) -> &str {
        BOUNDED
    }

    /// Omits the wrapper from column names.
    fn schema_name(&self, arguments: &[Expr]) -> EngineResult<String> {
        let names = arguments.iter().map(|it| it.schema_name().to_string());
        Ok(names.collect())
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        Ok(types.first().cloned().unwrap_or(DataType::Null))
    }

    fn return_field_from_args(&self, call: ReturnFieldArgs<'_>) -> EngineResult<FieldRef> {
        Ok(Arc::clone(first_argument(call.arg_fields)?))
    }

    fn simplify(
        &self,
        arguments: Vec<Expr>,
        context: &SimplifyContext,
    ) -> EngineResult<ExprSimplifyResult> {
        let argument = first_argument(&arguments)?;
        let data_type = context.get_data_type(argument)?;
        Ok(
            if data_type.is_primitive() || data_type == DataType::Boolean {
                ExprSimplifyResult::Simplified(argument.clone())
            } else {
                ExprSimplifyResult::Original(arguments)
            },
        )
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let value = first_argument(&call.args)?;
        if longest(&values_of(value)?) <= VALUE_BYTES_MAX {
            Ok(value.clone())
        } else {
            Err(too_long().into())
        }
    }
}

/// Wraps a function and fails without calling it if its result could be too large.
#[derive(Debug, PartialEq, Eq, Hash)]
struct SizeCheckedFunction {
    inner: Arc<ScalarUDF>,
    result_size: ResultSize,
}

impl ScalarUDFImpl for SizeCheckedFunction {
    fn name(&self) -> &str {
        self.inner.name()
    }

    fn aliases(&self) -> &[String] {
        self.inner.aliases()
    }

    fn signature(&self) -> &Signature {
        self.inner.signature()
    }

    fn coerce_types(&self, types: &[DataType]) -> EngineResult<Vec<DataType>> {
        self.inner.coerce_types(types)
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        self.inner.return_type(types)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let arguments = call.args.iter().map(values_of);
        let arguments: Vec<ArrayRef> = arguments.collect::<EngineResult<_>>()?;
        let size = |index: usize| arguments.get(index).map_or(0, |it| longest(it)).max(1);
        let number = || -> EngineResult<usize> {
            let numbers = cast(
                first_argument(arguments.get(1..).unwrap_or_default())?,
                &DataType::Int64,
            )?;
            let largest = max(numbers.as_primitive::<Int64Type>()).unwrap_or_default();
            Ok(usize::try_from(largest).unwrap_or_default())
        };
        let bytes = match self.result_size {
            ResultSize::Count => size(0).saturating_mul(number()?),
            ResultSize::Length => number()?.saturating_mul(size_of::<char>()),
            ResultSize::Sizes(one, other) => size(one).saturating_mul(size(other)),
        };
        if bytes.saturating_mul(call.number_rows.max(1)) <= BATCH_BYTES_MAX {
            self.inner.invoke_with_args(call)
        } else {
            Err(too_long().into())
        }
    }
}

pub(crate) fn first_argument<T>(arguments: &[T]) -> EngineResult<&T> {
    let missing = || SqlErrorKind::Invalid.error("an argument is missing").into();
    arguments.first().ok_or_else(missing)
}

/// Converts an argument to an array. A scalar becomes a single value.
fn values_of(argument: &ColumnarValue) -> EngineResult<ArrayRef> {
    argument.to_array(match argument {
        ColumnarValue::Array(array) => array.len(),
        ColumnarValue::Scalar(_) => 1,
    })
}

fn longest(values: &dyn Array) -> usize {
    sizes(values).max().unwrap_or_default()
}

/// Returns the approximate size of each value in bytes when materialized.
fn sizes(values: &dyn Array) -> Box<dyn Iterator<Item = usize> + '_> {
    let total_size = |part: &dyn Array| sizes(part).map(|size| size + 1).sum::<usize>();
    let rows = 0..values.len();
    match values.data_type() {
        DataType::Utf8View => Box::new(values.as_string_view().lengths().map(|it| it as usize)),
        DataType::BinaryView => Box::new(values.as_binary_view().lengths().map(|it| it as usize)),
        DataType::Utf8 => Box::new(values.as_string::<i32>().offsets().lengths()),
        DataType::List(_) => {
            Box::new(rows.map(move |row| total_size(&values.as_list::<i32>().value(row))))
        }
        DataType::Struct(_) => Box::new(rows.map(move |row| {
            let fields = values.as_struct().columns().iter();
            fields.map(|field| total_size(&field.slice(row, 1))).sum()
        })),
        _ => Box::new(rows.map(|row| {
            let value = values.slice(row, 1).to_data();
            value.get_slice_memory_size().unwrap_or(usize::MAX)
        })),
    }
}
