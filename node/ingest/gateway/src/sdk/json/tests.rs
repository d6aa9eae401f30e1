use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::*;

fn json() -> impl Strategy<Value = Json> {
    let scalar = prop_oneof![
        Just(Json::Null),
        any::<bool>().prop_map(Json::from),
        any::<i64>().prop_map(Json::from),
        (-1_000_000..1_000_000).prop_map(|cents| Json::from(f64::from(cents) / 100.0)),
        any::<String>().prop_map(Json::from),
        "[\"\\\\\n\u{1}a/é😀]{0,6}".prop_map(Json::from),
    ];
    scalar.prop_recursive(5, 40, 6, |inner| {
        let members = prop::collection::vec(("[a-c\"\\\\é]{0,3}", inner.clone()), 0..6);
        prop_oneof![
            prop::collection::vec(inner, 0..6).prop_map(Json::Array),
            members.prop_map(|members| Json::Object(members.into_iter().collect())),
        ]
    })
}

/// Returns true if both parsers have read the same value.
fn is_same(ours: Value<'_>, theirs: &Json) -> bool {
    match theirs {
        Json::Null => !ours.is_present(),
        Json::Bool(flag) => ours.flag() == Some(*flag),
        Json::Number(number) => ours.number() == number.as_f64(),
        Json::String(text) => ours.text() == *text,
        Json::Array(elements) => {
            ours.elements().count() == elements.len()
                && ours.elements().zip(elements).all(|(a, b)| is_same(a, b))
        }
        Json::Object(members) => {
            ours.members().count() == members.len()
                && members.iter().all(|(key, b)| is_same(ours.get(key), b))
        }
    }
}

proptest! {
    #[test]
    fn valid_json_is_read_as_serde_reads_it(value in json(), is_pretty in any::<bool>()) {
        let text = if is_pretty { format!("{value:#}") } else { value.to_string() };
        let document = Document::parse("body", &text).unwrap();
        prop_assert!(is_same(document.root(), &value), "{text}");
    }

    #[test]
    fn a_truncated_document_is_refused(value in json(), cut in any::<prop::sample::Index>()) {
        let text = json!([value]).to_string();
        let text = &text[..text.floor_char_boundary(cut.index(text.len()))];
        prop_assert!(Document::parse("body", text).is_err(), "{text}");
    }

    #[test]
    fn json_that_serde_accepts_is_never_refused(text in r#"[\[\]{}",:\\u0-9a é-]{0,12}"#) {
        let ours = Document::parse("body", &text).map(|document| document.root().text().len());
        prop_assert!(ours.is_ok() || serde_json::from_str::<Json>(&text).is_err());
    }
}

#[test]
fn syntax_errors_are_refused_with_their_position() {
    for (text, byte) in [
        ("", 0),
        ("[1,]", 3),
        ("[1 2]", 3),
        ("[,1]", 1),
        (r#"{"a" 1}"#, 5),
        (r#"{"a":1,}"#, 7),
        (r#"{a:1}"#, 1),
        (r#"{"a":1]"#, 6),
        ("{} x", 3),
        ("nil", 0),
    ] {
        let error = Document::parse("body", text).unwrap_err().to_string();
        assert_eq!(error, format!("body: is not valid JSON at byte {byte}"));
    }
}

#[test]
fn the_mistakes_of_python_and_javascript_affect_only_their_value() {
    let text = r#"[NaN, -Infinity, "a\ud83d", "\ude00\ud83d\ude00\u00e9", "\u12", "\é"]"#;
    let document = Document::parse("body", text).unwrap();
    let texts: Vec<_> = document.root().elements().map(Value::text).collect();
    assert_eq!(
        texts,
        ["", "", "a\u{fffd}", "\u{fffd}😀é", "\u{fffd}12", "é"]
    );
}

#[test]
fn excessive_nesting_marks_only_the_values_around_it() {
    let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
    let (within, beyond) = (nested(DEPTH_MAX - 1), nested(DEPTH_MAX));
    let text = format!("[{within},{beyond},{},{{}}]", nested(100_000));
    let document = Document::parse("body", &text).unwrap();
    let marks: Vec<_> = document.root().elements().map(Value::is_too_deep).collect();
    assert_eq!(marks, [false, true, true, false]);
}

#[test]
fn a_quote_or_an_escape_is_found_at_every_position() {
    // The fillers differ from the wanted bytes by one bit or by one, where a test of whole words could go wrong.
    for filler in [b'a', b'!', b'#', b']', b'"' | 0x80, 0, 0xff] {
        assert_eq!(find_quote_or_escape(&[filler; 43]), None);
        for (position, wanted) in (0..43).flat_map(|at| [(at, b'"'), (at, b'\\')]) {
            let mut bytes = [filler; 43];
            bytes[position] = wanted;
            assert_eq!(find_quote_or_escape(&bytes), Some(position));
        }
    }
}
