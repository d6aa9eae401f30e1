//! The ids that senders use when they have none. Stored data depends on these lists.

const BEFORE_ORDER_RECORDS: [&str; 8] = [
    "[object Object]",
    "anonymous",
    "false",
    "guest",
    "none",
    "null",
    "undefined",
    "unknown",
];
const SINCE_ORDER_RECORDS: [&str; 14] = [
    "-1",
    "anon",
    "distinct_id",
    "empty",
    "n/a",
    "nan",
    "nil",
    "not set",
    "not_authenticated",
    "not_set",
    "object Object",
    "order_id",
    "true",
    "user_id",
];

/// Returns true if a visitor, user or order id identifies nothing, such as `null`, `(not set)` or the zero UUID.
#[must_use]
pub fn is_placeholder_id(id: &[u8]) -> bool {
    let mut id = id.trim_ascii();
    let is_template = (id.starts_with(b"{{") || id.starts_with(b"${")) && id.ends_with(b"}");
    while let [
        b'"' | b'\'' | b'(' | b'<' | b'[' | b'{',
        inner @ ..,
        b'"' | b'\'' | b')' | b'>' | b']' | b'}',
    ] = id
    {
        id = inner.trim_ascii();
    }
    is_template
        || id.iter().all(|byte| b"0-.".contains(byte))
        || is_listed(id, &BEFORE_ORDER_RECORDS)
        || is_listed(id, &SINCE_ORDER_RECORDS)
}

/// Like [`is_placeholder_id`], for the user ids of events that are counted by the rules before level 9.
#[must_use]
pub fn is_placeholder_before_order_records(user_id: &[u8]) -> bool {
    is_listed(user_id, &BEFORE_ORDER_RECORDS)
}

fn is_listed(id: &[u8], list: &[&str]) -> bool {
    list.iter()
        .any(|word| id.eq_ignore_ascii_case(word.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_recognized_in_any_wrapping() {
        for id in [
            "0",
            " ",
            "-1",
            "NaN",
            "<nil>",
            "\"null\"",
            "(not set)",
            "[object Object]",
            "{{ customer.id }}",
            "00000000-0000-0000-0000-000000000000",
        ] {
            assert!(is_placeholder_id(id.as_bytes()), "{id}");
        }
        for id in ["1", "10", "-10", "nancy", "guest-7", "{7f3a}", "0.1"] {
            assert!(!is_placeholder_id(id.as_bytes()), "{id}");
        }
    }
}
