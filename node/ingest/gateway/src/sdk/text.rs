//! Decoding of the text layers in which SDKs wrap their events. Invalid characters become U+FFFD, so that they do not
//! cost the rest of a batch.

use std::borrow::Cow;

use base64::{
    Engine as _, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};

use crate::CollectError;

const LENIENT: GeneralPurposeConfig = GeneralPurposeConfig::new()
    .with_decode_padding_mode(DecodePaddingMode::Indifferent)
    .with_decode_allow_trailing_bits(true);
const BASE64: GeneralPurpose = GeneralPurpose::new(&alphabet::STANDARD, LENIENT);

/// Returns a body as text, without a byte order mark.
pub(crate) fn body_text(body: &[u8]) -> Cow<'_, str> {
    let body = body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(body);
    // Validation alone is several times faster than the lossy conversion.
    str::from_utf8(body).map_or_else(|_| String::from_utf8_lossy(body), Cow::Borrowed)
}

/// Decodes either alphabet of Base64, with or without padding and line breaks. A space stands for a `+` that the sender
/// did not escape in a form.
pub(crate) fn base64_text(text: &str) -> Option<String> {
    let bytes = BASE64.decode(text).or_else(|_| {
        let standard = text.trim().bytes().filter_map(|byte| match byte {
            b'\r' | b'\n' => None,
            b'-' | b' ' => Some(b'+'),
            b'_' => Some(b'/'),
            byte => Some(byte),
        });
        BASE64.decode(standard.collect::<Vec<_>>())
    });
    let text = String::from_utf8(bytes.ok()?);
    Some(text.unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
}

/// Returns the JSON in a `data` field, which holds either JSON or its Base64 encoding.
pub(crate) fn json_payload(data: &str) -> Result<Cow<'_, str>, CollectError> {
    match data.trim_start().as_bytes() {
        [] => Err(CollectError::malformed("data", "is required")),
        [b'{' | b'[', ..] => Ok(Cow::Borrowed(data)),
        _ => base64_text(data)
            .map(Cow::Owned)
            .ok_or_else(|| CollectError::malformed("data", "is neither JSON nor Base64")),
    }
}

/// Decodes the escapes of a JSON string.
pub(super) fn unescape(mut raw: &str) -> String {
    let mut text = String::with_capacity(raw.len());
    while let Some((plain, escaped)) = raw.split_once('\\') {
        text.push_str(plain);
        let mut letters = escaped.chars();
        let letter = letters.next();
        raw = letters.as_str();
        text.extend(letter.map(|letter| match letter {
            'b' => '\u{8}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'u' => take_code_point(&mut raw).unwrap_or(char::REPLACEMENT_CHARACTER),
            other => other,
        }));
    }
    text + raw
}

/// Consumes the digits of a `\u` escape, and the escape after it if the two form a surrogate pair.
fn take_code_point(rest: &mut &str) -> Option<char> {
    fn split_unit(text: &str) -> Option<(u16, &str)> {
        let (digits, rest) = text.split_at_checked(4)?;
        Some((u16::from_str_radix(digits, 16).ok()?, rest))
    }
    let (first, after_first) = split_unit(rest)?;
    *rest = after_first;
    char::from_u32(first.into()).or_else(|| {
        let (second, after_second) = split_unit(after_first.strip_prefix("\\u")?)?;
        let letter = char::decode_utf16([first, second]).next()?.ok()?;
        *rest = after_second;
        Some(letter)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_base64_is_decoded() {
        for text in [
            "Pz8/Pj4+YQ==",
            "Pz8_Pj4-YQ",
            "Pz8/Pj4 YQ==",
            "Pz8/\r\nPj4+YQ==\n",
        ] {
            assert_eq!(base64_text(text).as_deref(), Some("???>>>a"), "{text:?}");
        }
        assert_eq!(base64_text("not*base64"), None);
    }
}
