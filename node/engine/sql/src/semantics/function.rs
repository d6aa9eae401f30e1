//! A compact way to define scalar functions.

use std::{
    fmt::Display,
    hash::{Hash, Hasher},
    sync::Arc,
};

use datafusion::{
    arrow::{
        array::{Array, ArrayRef, AsArray as _, Float64Array, StringArray},
        compute::{CastOptions, cast_with_options},
        datatypes::{DataType, Field, FieldRef},
    },
    common::{DataFusionError, Result as EngineResult},
    logical_expr::{
        ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
        Signature, Volatility,
    },
};

use crate::{error::SqlErrorKind, limits::growth::first_argument};

/// An immutable function that accepts arguments of any type and converts them itself. Its result is NULL only if an
/// argument is NULL.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Function {
    pub(crate) name: &'static str,
    /// Returns the result type for the type of the first argument.
    pub(super) returns: fn(&DataType) -> DataType,
    pub(super) body: fn(&[ArrayRef]) -> EngineResult<ArrayRef>,
}

impl Function {
    pub(super) fn udf(self) -> ScalarUDF {
        ScalarUDF::from(FunctionAdapter {
            function: self,
            signature: Signature::variadic_any(Volatility::Immutable),
        })
    }

    pub(crate) fn call(self, arguments: Vec<Expr>) -> Expr {
        self.udf().call(arguments)
    }

    /// Replaces an expression with a call that has it as the only argument.
    pub(crate) fn wrap(self, expression: &mut Expr) {
        *expression = self.call(vec![std::mem::take(expression)]);
    }
}

#[derive(Debug)]
struct FunctionAdapter {
    function: Function,
    signature: Signature,
}

impl PartialEq for FunctionAdapter {
    fn eq(&self, other: &Self) -> bool {
        self.function.name == other.function.name
    }
}

impl Eq for FunctionAdapter {}

impl Hash for FunctionAdapter {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.function.name.hash(hasher);
    }
}

impl ScalarUDFImpl for FunctionAdapter {
    fn name(&self) -> &str {
        self.function.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        first_argument(types).map(self.function.returns)
    }

    fn return_field_from_args(&self, call: ReturnFieldArgs<'_>) -> EngineResult<FieldRef> {
        let data_type = (self.function.returns)(first_argument(call.arg_fields)?.data_type());
        let is_nullable = call.arg_fields.iter().any(|field| field.is_nullable());
        Ok(Arc::new(Field::new(self.name(), data_type, is_nullable)))
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let arguments = ColumnarValue::values_to_arrays(&call.args)?;
        (self.function.body)(&arguments).map(ColumnarValue::Array)
    }
}

pub(super) fn invalid(message: impl Display) -> DataFusionError {
    SqlErrorKind::Invalid.error(message).into()
}

pub(super) fn unsupported(message: impl Display) -> DataFusionError {
    SqlErrorKind::NotSupported.error(message).into()
}

/// Creates the error for a result that does not fit its type.
pub(super) fn out_of_range(type_name: &str) -> DataFusionError {
    SqlErrorKind::OutOfRange
        .error(format!("{type_name} out of range"))
        .into()
}

/// Returns the arguments of a call. Fails unless there are exactly `N`.
pub(super) fn exactly<const N: usize>(arguments: &[ArrayRef]) -> EngineResult<&[ArrayRef; N]> {
    let wrong_count = |_| invalid(format!("the function takes {N} arguments"));
    arguments.try_into().map_err(wrong_count)
}

/// Casts an array. Fails if a value cannot be converted.
pub(super) fn convert(values: &dyn Array, data_type: &DataType) -> EngineResult<ArrayRef> {
    let strict = CastOptions {
        safe: false,
        ..CastOptions::default()
    };
    Ok(cast_with_options(values, data_type, &strict)?)
}

pub(super) fn strings(values: &dyn Array) -> EngineResult<StringArray> {
    Ok(convert(values, &DataType::Utf8)?.as_string::<i32>().clone())
}

/// Converts numbers to the nearest floats. Decimals go through text, because Arrow's cast can miss the nearest float.
pub(super) fn floats(values: &dyn Array) -> EngineResult<Float64Array> {
    let floats = if values.data_type().is_decimal() {
        convert(&strings(values)?, &DataType::Float64)?
    } else {
        convert(values, &DataType::Float64)?
    };
    Ok(floats.as_primitive().clone())
}

/// Applies a function to the values that are not NULL.
pub(super) fn map<A, T, C: FromIterator<Option<T>>>(
    values: impl IntoIterator<Item = Option<A>>,
    mut function: impl FnMut(A) -> EngineResult<T>,
) -> EngineResult<C> {
    let results = values.into_iter().map(|value| value.map(&mut function));
    results.map(Option::transpose).collect()
}

/// Applies a function to the pairs in which neither value is NULL.
pub(super) fn map_pairs<A, B, T, C: FromIterator<Option<T>>>(
    left: impl IntoIterator<Item = Option<A>>,
    right: impl IntoIterator<Item = Option<B>>,
    mut function: impl FnMut(A, B) -> EngineResult<T>,
) -> EngineResult<C> {
    let pairs = left.into_iter().zip(right).map(|(a, b)| a.zip(b));
    map(pairs, |(a, b)| function(a, b))
}
