//! DataFusion names an expression without its casts, and so takes `sum(a)` and `sum(a::float)` for one and the same.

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

use crate::limits::growth::only;

/// Stands around a cast until all is named.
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
        only(arguments).map(Expr::to_string)
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        only(types).cloned()
    }

    fn return_field_from_args(&self, call: ReturnFieldArgs<'_>) -> EngineResult<FieldRef> {
        only(call.arg_fields).map(Arc::clone)
    }

    fn simplify(
        &self,
        arguments: Vec<Expr>,
        _: &SimplifyContext,
    ) -> EngineResult<ExprSimplifyResult> {
        only(&arguments)
            .cloned()
            .map(ExprSimplifyResult::Simplified)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        only(&call.args).cloned()
    }
}
