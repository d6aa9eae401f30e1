//! Errors that name the invalid field of a request.

use serde::de::{DeserializeOwned, Error as _};
use serde_json::{Deserializer, Error, Value, json};

use super::{AnalysisOptions, AnalysisScope};

/// Adds the name of the invalid field to an error. Serde loses that name in flattened structs, so this parses the scope
/// and the options separately.
pub(super) fn name_field<Options: DeserializeOwned>(error: Error, body: &[u8]) -> Error {
    if !error.is_data() {
        return error;
    }
    field_error::<AnalysisScope>(body)
        .or_else(|| field_error::<Options>(body))
        .unwrap_or(error)
}

fn field_error<T: DeserializeOwned>(body: &[u8]) -> Option<Error> {
    let mut deserializer = Deserializer::from_slice(body);
    let error = serde_path_to_error::deserialize::<_, T>(&mut deserializer).err()?;
    let message = error
        .to_string()
        .replace("expected usize", "expected a whole number")
        .replace("expected u64", "expected a whole number")
        .replace(
            "data did not match any variant of untagged enum DateRangeSpec",
            "expected the name of a period, or two dates",
        );
    Some(Error::custom(message))
}

/// Rejects unknown fields in `cell.options`. The types of options cannot do so, because they are also flattened.
pub(super) fn check_cell(options: &AnalysisOptions, body: &[u8]) -> Result<(), Error> {
    let AnalysisOptions::Visits(options) = options else {
        return Ok(());
    };
    let (sent, parsed) = (serde_json::from_slice::<Value>(body)?, json!(options));
    let fields = [&sent, &parsed].map(|request| request.get("cell")?.get("options")?.as_object());
    let [Some(sent), Some(parsed)] = fields else {
        return Ok(());
    };
    for (name, value) in sent {
        if !value.is_null() && !parsed.contains_key(name) {
            return Err(Error::custom(format!(
                "cell.options: unknown field `{name}`"
            )));
        }
    }
    Ok(())
}
