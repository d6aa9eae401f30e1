//! Bounds on computed values. The memory pool counts what operators keep, not what expressions make: `repeat` or a text
//! that is doubled thirty times would take all that the machine has.
//!
//! So no computed value may be long, functions that multiply are asked beforehand what they would make, and a plan with many
//! such values gets batches of few rows.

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

use crate::error::{Kind, SqlError};

/// The name of the function that stands around all that is computed.
pub(crate) const BOUNDED: &str = "bounded";
/// Of one text or array that a statement computes or spells out.
pub(crate) const VALUE_BYTES_MAX: usize = 32 << 10;
/// About the longest text in the tables: an address.
const STORED_BYTES_MAX: usize = 2 << 10;
/// What a batch or a call may come to if all its values are as long as they can be.
const BATCH_BYTES_MAX: usize = 256 << 20;
const BATCH_ROWS_MIN: usize = 2;
const BATCH_ROWS_MAX: usize = 8 << 10;

/// Functions whose result is as long as a product of their arguments.
const MULTIPLYING: [(&str, Product); 8] = [
    ("repeat", Product::Count),
    ("lpad", Product::Length),
    ("rpad", Product::Length),
    ("replace", Product::Sizes(0, 2)),
    ("regexp_replace", Product::Sizes(0, 2)),
    ("regexp_match", Product::Sizes(0, 1)),
    ("array_to_string", Product::Sizes(0, 1)),
    ("string_to_array", Product::Sizes(0, 1)),
];

/// Of the functions on arrays and maps these stay; among the others are many that multiply.
const OF_ARRAYS: [&str; 20] = [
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
/// Others that take memory or time without a bound. The two series stay as tables.
const UNBOUNDED: [&str; 4] = ["range", "generate_series", "make_map", "levenshtein"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Product {
    /// The first argument's size times the number in the second.
    Count,
    /// As many signs as the second says.
    Length,
    /// The sizes of two arguments.
    Sizes(usize, usize),
}

/// Takes away the functions that cannot be bounded, and bounds the others.
pub(crate) fn register(state: &mut SessionState) -> EngineResult<()> {
    let functions: Vec<Arc<ScalarUDF>> = state.scalar_functions().values().cloned().collect();
    for function in functions {
        let name = function.name();
        let is_nested = name.starts_with("array") || name.starts_with("map");
        if is_nested && !OF_ARRAYS.contains(&name) || UNBOUNDED.contains(&name) {
            state.deregister_udf(name)?;
        }
    }
    let with_lambdas: Vec<String> = state.higher_order_functions().keys().cloned().collect();
    for name in with_lambdas {
        state.deregister_higher_order_function(&name)?;
    }
    for (name, product) in MULTIPLYING {
        let inner = state.udf(name)?;
        state.register_udf(Arc::new(Multiplying { inner, product }.into()))?;
    }
    let bounded = Bounded(Signature::any(1, Volatility::Immutable));
    state.register_udf(Arc::new(bounded.into()))?;
    Ok(())
}

/// How many rows a batch of an optimised plan may have.
pub(crate) fn batch_rows(plan: &LogicalPlan) -> EngineResult<usize> {
    let (mut columns, mut computed) = (1, 0);
    plan.apply_with_subqueries(|node| {
        columns = node.schema().fields().len().max(columns);
        node.apply_expressions(|expression| {
            expression.apply(|part| {
                computed += match part {
                    Expr::ScalarFunction(call) if call.name() == BOUNDED => {
                        call.args.first().map_or(0, operands)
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

fn operands(expression: &Expr) -> usize {
    match expression {
        Expr::ScalarFunction(call) => call.args.len(),
        _ => 2,
    }
}

pub(crate) fn too_long() -> SqlError {
    Kind::Limit.error(format!(
        "a text or an array would be longer than {VALUE_BYTES_MAX} bytes"
    ))
}

/// Hands its argument on unless a value is too long.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Bounded(Signature);

impl ScalarUDFImpl for Bounded {
    fn name(&self) -> &str {
        BOUNDED
    }

    /// Columns are named as if it were not there.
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
        Ok(Arc::clone(only(call.arg_fields)?))
    }

    fn simplify(
        &self,
        arguments: Vec<Expr>,
        context: &SimplifyContext,
    ) -> EngineResult<ExprSimplifyResult> {
        let argument = only(&arguments)?;
        let kind = context.get_data_type(argument)?;
        Ok(match kind.is_primitive() || kind == DataType::Boolean {
            true => ExprSimplifyResult::Simplified(argument.clone()),
            false => ExprSimplifyResult::Original(arguments),
        })
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let value = only(&call.args)?;
        match longest(&values_of(value)?) <= VALUE_BYTES_MAX {
            true => Ok(value.clone()),
            false => Err(too_long().into()),
        }
    }
}

/// A function that is not called when its result might be too large.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Multiplying {
    inner: Arc<ScalarUDF>,
    product: Product,
}

impl ScalarUDFImpl for Multiplying {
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
        let size = |at: usize| arguments.get(at).map_or(0, |it| longest(it)).max(1);
        let number = || -> EngineResult<usize> {
            let numbers = cast(
                only(arguments.get(1..).unwrap_or_default())?,
                &DataType::Int64,
            )?;
            let largest = max(numbers.as_primitive::<Int64Type>()).unwrap_or_default();
            Ok(usize::try_from(largest).unwrap_or_default())
        };
        let bytes = match self.product {
            Product::Count => size(0).saturating_mul(number()?),
            Product::Length => number()?.saturating_mul(size_of::<char>()),
            Product::Sizes(one, other) => size(one).saturating_mul(size(other)),
        };
        match bytes.saturating_mul(call.number_rows.max(1)) <= BATCH_BYTES_MAX {
            true => self.inner.invoke_with_args(call),
            false => Err(too_long().into()),
        }
    }
}

pub(crate) fn only<T>(arguments: &[T]) -> EngineResult<&T> {
    let missing = || Kind::Invalid.error("an argument is missing").into();
    arguments.first().ok_or_else(missing)
}

/// A constant is one value.
fn values_of(argument: &ColumnarValue) -> EngineResult<ArrayRef> {
    argument.to_array(match argument {
        ColumnarValue::Array(array) => array.len(),
        ColumnarValue::Scalar(_) => 1,
    })
}

fn longest(values: &dyn Array) -> usize {
    sizes(values).max().unwrap_or_default()
}

/// About how many bytes each value has once it is written out.
fn sizes(values: &dyn Array) -> Box<dyn Iterator<Item = usize> + '_> {
    let whole = |part: &dyn Array| sizes(part).map(|size| size + 1).sum::<usize>();
    let rows = 0..values.len();
    match values.data_type() {
        DataType::Utf8View => Box::new(values.as_string_view().lengths().map(|it| it as usize)),
        DataType::BinaryView => Box::new(values.as_binary_view().lengths().map(|it| it as usize)),
        DataType::Utf8 => Box::new(values.as_string::<i32>().offsets().lengths()),
        DataType::List(_) => {
            Box::new(rows.map(move |row| whole(&values.as_list::<i32>().value(row))))
        }
        DataType::Struct(_) => Box::new(rows.map(move |row| {
            let fields = values.as_struct().columns().iter();
            fields.map(|field| whole(&field.slice(row, 1))).sum()
        })),
        _ => Box::new(rows.map(|row| {
            let value = values.slice(row, 1).to_data();
            value.get_slice_memory_size().unwrap_or(usize::MAX)
        })),
    }
}
