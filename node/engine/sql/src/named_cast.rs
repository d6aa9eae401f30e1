//! Gives casts distinct names. DataFusion omits casts from expression names and would treat `sum(a)` and
//! `sum(a::float)` as the same expression.

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::{DataType, FieldRef},
    common::Result as EngineResult,
    logical_expr::{
        ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
        Signature, Volatility,
        simplify::{ExprSimplifyResult, SimplifyContext},
    },
};

use crate::limits::growth::first_argument;

/// The function that wraps a cast until all expressions are named.
pub(crate) const NAMED_CAST: &str = "named_cast";

#[derive(Debug, PartialEq, Eq, Hash)]
struct NamedCast(Signature);

pub(crate) fn function() -> ScalarUDF {
    NamedCast(Signature::any(1, Volatility::Immutable)).into()
}

impl ScalarUDFImpl for NamedCast {
    fn name(&self) -> &str {
        NAMED_CAST
    }

    fn schema_name(&self, arguments: &[Expr]) -> EngineResult<String> {
        first_argument(arguments).map(Expr::to_string)
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        first_argument(types).cloned()
    }

    fn return_field_from_args(&self, call: ReturnFieldArgs<'_>) -> EngineResult<FieldRef> {
        first_argument(call.arg_fields).map(Arc::clone)
    }

    fn simplify(
        &self,
        arguments: Vec<Expr>,
        _: &SimplifyContext,
    ) -> EngineResult<ExprSimplifyResult> {
        first_argument(&arguments)
            .cloned()
            .map(ExprSimplifyResult::Simplified)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        first_argument(&call.args).cloned()
    }
}
