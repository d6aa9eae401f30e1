//! Reads text fields from the archive's column of extras.

use std::collections::HashMap;

use datafusion::arrow::{
    array::{ArrayRef, AsArray as _, StringViewArray, StringViewBuilder},
    datatypes::Int32Type,
};
use ringtail_proto::EventExtras;
use serde_json::Value;

/// Returns one field of each row, or NULL if the row does not have it. Each distinct object is parsed at most once.
pub(super) fn texts(extras: &ArrayRef, field: &str) -> StringViewArray {
    if extras.null_count() == extras.len() {
        return StringViewArray::new_null(extras.len());
    }
    let extras = extras.as_dictionary::<Int32Type>();
    let objects = extras.values().as_string::<i32>();
    let (mut texts, mut known) = (StringViewBuilder::new(), HashMap::new());
    for key in extras.keys_iter() {
        let text = key.map(|key| {
            known
                .entry(key)
                .or_insert_with(|| read_field(objects.value(key), field))
        });
        texts.append_option(text.and_then(|text| text.as_deref()));
    }
    texts.finish()
}

/// Returns all extras of a row.
pub(super) fn of_row(extras: &ArrayRef, row: usize) -> Option<EventExtras> {
    let extras = extras.as_dictionary_opt::<Int32Type>()?;
    let objects = extras.values().as_string::<i32>();
    EventExtras::decode(objects.value(extras.key(row)?).as_bytes())
}

fn read_field(object: &str, field: &str) -> Option<String> {
    // Searching is much faster than parsing, and most objects have only one field.
    if !object.contains(field) {
        return None;
    }
    let object: Value = serde_json::from_str(object).ok()?;
    Some(object.get(field)?.as_str()?.to_owned())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use datafusion::arrow::array::Int32DictionaryArray;

    use super::*;

    #[test]
    fn missing_fields_and_invalid_objects_are_null() {
        let titled = Some(r#"{"title":"a \"b\""}"#);
        let rows = [
            titled,
            None,
            Some(r#"{"search_term":"title"}"#),
            Some("title"),
            titled,
        ];
        let extras: ArrayRef = Arc::new(Int32DictionaryArray::from_iter(rows));
        let title = Some("a \"b\"");
        assert_eq!(
            Vec::from_iter(&texts(&extras, "title")),
            [title, None, None, None, title]
        );
    }
}
