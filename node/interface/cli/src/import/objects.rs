//! Reformats JSON that does not have one object per line: an array on one line, or objects that span several lines.

use std::io::{self, BufRead, BufReader, Read};

use serde::de::IgnoredAny;

use super::source_file::BUFFER_BYTES;

/// Returns a reader with each object on its own line. Input that already has this form is unchanged.
pub(super) fn one_object_per_line(mut raw: Box<dyn BufRead>) -> io::Result<Box<dyn BufRead>> {
    if !needs_reformatting(raw.fill_buf()?) {
        return Ok(raw);
    }
    let lines = JsonLinesReader {
        raw,
        depth: 0,
        list_depth: 0,
        is_in_string: false,
        is_escaped: false,
    };
    Ok(Box::new(BufReader::with_capacity(BUFFER_BYTES, lines)))
}

/// Returns true if the first object spans several lines or shares its line with another object.
fn needs_reformatting(first: &[u8]) -> bool {
    let first = first.trim_ascii_start();
    let first = first.strip_prefix(b"[").unwrap_or(first).trim_ascii_start();
    if !first.starts_with(b"{") {
        return false;
    }
    let mut objects = serde_json::Deserializer::from_slice(first).into_iter::<IgnoredAny>();
    if !matches!(objects.next(), Some(Ok(_))) {
        return false;
    }
    let (object, rest) = first.split_at(objects.byte_offset());
    let mut rest = rest.iter().take_while(|byte| **byte != b'\n');
    object.contains(&b'\n') || rest.any(|byte| *byte == b'{')
}

/// A reader that puts line breaks between objects and replaces those within objects with spaces. The number of bytes is
/// unchanged.
struct JsonLinesReader {
    raw: Box<dyn BufRead>,
    depth: usize,
    /// 1 inside a top-level array of objects, and 0 otherwise.
    list_depth: usize,
    is_in_string: bool,
    is_escaped: bool,
}

impl JsonLinesReader {
    fn translate(&mut self, byte: u8) -> u8 {
        if self.is_in_string {
            let is_escape = byte == b'\\' && !self.is_escaped;
            self.is_in_string = byte != b'"' || self.is_escaped;
            self.is_escaped = is_escape;
            return byte;
        }
        match byte {
            b'"' => self.is_in_string = true,
            b'[' if self.depth == 0 => {
                (self.depth, self.list_depth) = (1, 1);
                return b' ';
            }
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' => {
                self.depth = self.depth.saturating_sub(1);
                if self.depth < self.list_depth {
                    self.list_depth = 0;
                    return b' ';
                }
            }
            b',' if self.depth == self.list_depth => return b'\n',
            b'\n' | b'\r' if self.depth > 0 => return b' ',
            _ => {}
        }
        byte
    }
}

impl Read for JsonLinesReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.raw.read(buffer)?;
        for byte in buffer.iter_mut().take(count) {
            *byte = self.translate(*byte);
        }
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> String {
        let raw = io::Cursor::new(text.as_bytes().to_vec());
        let mut lines = String::new();
        let mut reader = one_object_per_line(Box::new(raw)).unwrap();
        reader.read_to_string(&mut lines).unwrap();
        lines
    }

    #[test]
    fn each_object_gets_a_line() {
        let first = r#"{"a":"],\\\"{[","b":[1,2]}"#;
        let second = r#"{"c":{"d":","}}"#;
        let wide = "{\n  \"c\": {\n    \"d\": \",\"\n  }\n}";
        for text in [
            format!("[{first},{second}]"),
            format!("[{first}, {second}]\n"),
            format!("[\n{wide},\n{first},\n{wide}\n]\n"),
            format!("{wide}\n{first}\n{wide}\n"),
        ] {
            let lines = read(&text);
            assert_eq!(lines.len(), text.len());
            let objects: Vec<serde_json::Value> = lines
                .lines()
                .filter(|line| !line.trim().is_empty())
                .map(|line| serde_json::from_str(line).unwrap())
                .collect();
            let expected = text.matches("\"a\"").count() + text.matches("\"c\"").count();
            assert_eq!(objects.len(), expected, "{text}");
        }
    }

    #[test]
    fn line_oriented_input_is_unchanged() {
        for text in [
            "",
            "{\"a\":1}\n{\"b\":2}\n",
            "[{\"a\":1},\n{\"b\":2}]\n",
            "[\n{\"a\":1},\n{\"b\":2}\n]\n",
            "[pod/web-1] 192.0.2.1 - - [x] \"GET / HTTP/1.1\" {\n",
            "{\"a\":\n",
        ] {
            assert_eq!(read(text), text);
        }
    }
}
