//! A correction of how DataFusion compares the year of a time with a constant.
//!
//! It replaces such a comparison with a range of times, which lets scans skip files. A bound of that range is NULL if
//! the type cannot hold the year, or if a clock change skips or repeats its first midnight. No row would then match.

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::{DataType, FieldRef},
    common::Result as EngineResult,
    logical_expr::{
        ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
        Signature, preimage::PreimageResult, simplify::SimplifyContext,
    },
};

/// Returns a `date_part` whose comparisons become ranges only if both bounds exist.
pub(super) fn checked(date_part: Arc<ScalarUDF>) -> ScalarUDF {
    ScalarUDF::from(DatePart(date_part))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct DatePart(Arc<ScalarUDF>);

impl ScalarUDFImpl for DatePart {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn return_type(&self, types: &[DataType]) -> EngineResult<DataType> {
        self.0.return_type(types)
    }

    fn return_field_from_args(&self, call: ReturnFieldArgs<'_>) -> EngineResult<FieldRef> {
        self.0.return_field_from_args(call)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        self.0.invoke_with_args(call)
    }

    fn preimage(
        &self,
        arguments: &[Expr],
        constant: &Expr,
        context: &SimplifyContext,
    ) -> EngineResult<PreimageResult> {
        Ok(match self.0.preimage(arguments, constant, context)? {
            PreimageResult::Range { interval, .. } if interval.is_unbounded() => {
                PreimageResult::None
            }
            range => range,
        })
    }
}
