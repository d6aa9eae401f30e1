//! Postgres functions that DataFusion and its catalog lack.

use std::{collections::HashMap, sync::Arc};

use datafusion::{
    arrow::{
        array::{AsArray as _, StringArray},
        datatypes::DataType,
    },
    common::{Result as EngineResult, ScalarValue},
    logical_expr::{
        ColumnarValue, ScalarFunctionArgs, ScalarUDFImpl, Signature, TypeSignature, Volatility,
        create_udf,
    },
    prelude::SessionContext,
};
use datafusion_postgres::datafusion_pg_functions::numeric::{
    aliases::{create_ceiling_udf, create_sign_udf},
    width_bucket::create_width_bucket_udf,
};
use serde_json::Value;

use super::{
    DATABASE,
    settings::{self, TIME_ZONE, VERSION},
};
use crate::{error::SqlErrorKind, zone_names};

/// The function that implements `->>`.
pub(crate) const JSON_EXTRACT_TEXT: &str = "json_extract_path_text";

/// These functions always return true, because all schemas are on the search path.
const VISIBILITY_FUNCTIONS: [&str; 3] = [
    "pg_type_is_visible",
    "pg_function_is_visible",
    "pg_collation_is_visible",
];

pub(super) fn register(context: &SessionContext) {
    let version = format!(
        "PostgreSQL {VERSION} (Ringtail {})",
        env!("CARGO_PKG_VERSION")
    );
    let constants = [
        ("version", version.into()),
        ("current_catalog", DATABASE.into()),
        ("pg_is_in_recovery", false.into()),
        ("pg_my_temp_schema", 0_i32.into()),
        // Connection pools call this on release. There are no advisory locks.
        ("pg_advisory_unlock_all", "".into()),
        ("pg_is_other_temp_schema", false.into()),
    ];
    let constants = constants
        .into_iter()
        .chain(["current_user", "session_user", "user"].map(|name| (name, DATABASE.into())))
        .chain(VISIBILITY_FUNCTIONS.map(|name| (name, true.into())));
    let any = || {
        Signature::one_of(
            vec![TypeSignature::Nullary, TypeSignature::VariadicAny],
            Volatility::Stable,
        )
    };
    for (name, value) in constants {
        let signature = any();
        context.register_udf(
            ConstantFunction {
                name,
                value,
                signature,
            }
            .into(),
        );
    }
    context.register_udf(CurrentSetting(any()).into());
    for function in [create_ceiling_udf, create_sign_udf, create_width_bucket_udf] {
        context.register_udf(function());
    }
    let texts = vec![DataType::Utf8View; 2];
    let function = Arc::new(extract_property);
    context.register_udf(create_udf(
        JSON_EXTRACT_TEXT,
        texts,
        DataType::Utf8,
        Volatility::Immutable,
        function,
    ));
}

/// Returns the value of a key in a JSON object as text.
fn extract_property(arguments: &[ColumnarValue]) -> EngineResult<ColumnarValue> {
    let arrays = ColumnarValue::values_to_arrays(arguments)?;
    let [objects, keys] = arrays.as_slice() else {
        return Err(SqlErrorKind::Invalid
            .error("->> requires a JSON object and a key")
            .into());
    };
    let pairs = objects.as_string_view().iter().zip(keys.as_string_view());
    let values = pairs.map(|(object, key)| {
        let mut object: HashMap<String, Value> = serde_json::from_str(object?).ok()?;
        match object.remove(key?)? {
            Value::Null => None,
            Value::String(text) => Some(text),
            other => Some(other.to_string()),
        }
    });
    Ok(ColumnarValue::Array(Arc::new(
        values.collect::<StringArray>(),
    )))
}

/// A function that returns a constant for any arguments.
#[derive(Debug, PartialEq, Eq, Hash)]
struct ConstantFunction {
    name: &'static str,
    value: ScalarValue,
    signature: Signature,
}

impl ScalarUDFImpl for ConstantFunction {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> EngineResult<DataType> {
        Ok(self.value.data_type())
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        Ok(ColumnarValue::Scalar(self.value.clone()))
    }
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct CurrentSetting(Signature);

impl ScalarUDFImpl for CurrentSetting {
    fn name(&self) -> &str {
        "current_setting"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> EngineResult<DataType> {
        Ok(DataType::Utf8)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> EngineResult<ColumnarValue> {
        let name = match call.args.first() {
            Some(ColumnarValue::Scalar(name)) => name.try_as_str().flatten(),
            _ => None,
        };
        let value = name
            .and_then(settings::find)
            .and_then(|setting| match setting.name {
                TIME_ZONE => call
                    .config_options
                    .execution
                    .time_zone
                    .as_deref()
                    .map(zone_names::to_postgres),
                _ => Some(setting.default.to_owned()),
            });
        Ok(ColumnarValue::Scalar(ScalarValue::Utf8(value)))
    }
}
