//! Files of JSON objects.

mod ga4;
mod ga4_row;
mod objects;
pub(crate) mod values;

use std::collections::BTreeMap;

use memchr::memmem::Finder;
use ringtail_table::{TableError, count_line_ends, decode_line};
use serde::{Deserialize, Serialize, de::IgnoredAny};
use serde_json::value::RawValue;

use self::objects::JsonObjects;
use crate::{
    FileOptions, FileRecord, export,
    reader::{CHUNK_RECORDS_MAX, ChunkText, TextPosition},
    record::RecordSink,
};

/// The number of lines from which the format is detected.
const SAMPLE_LINES: usize = 20;

/// The format of a JSON file.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct JsonLayout {
    schema: JsonSchema,
    /// False for an array and for indented objects.
    is_line_delimited: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum JsonSchema {
    Api,
    Export,
    Ga4,
}

impl JsonLayout {
    /// Returns `None` if the text is not JSON.
    pub(crate) fn detect(text: &[u8]) -> Option<Self> {
        let lines = text
            .split(|byte| b"\r\n".contains(byte))
            .map(<[u8]>::trim_ascii_end);
        let mut lines = lines
            .filter(|line| !line.is_empty())
            .take(SAMPLE_LINES)
            .peekable();
        let is_line_delimited = match lines.peek()?.trim_ascii_start() {
            [b'[', rest @ ..] if matches!(rest.trim_ascii_start(), [] | [b'{' | b']', ..]) => false,
            [b'{'] | [b'{', .., b'[' | b','] => false,
            [b'{', ..] => true,
            // The first line can be damaged. A quoted cell of a table has its quotes doubled.
            _ if lines.any(|line| matches!(line, [b'{', b'"', b'a'..=b'z', .., b'}'])) => true,
            _ => return None,
        };
        let text = ChunkText {
            bytes: text,
            first_line: 1,
            is_last: true,
        };
        let sample = JsonObjects::new(text, is_line_delimited).take(SAMPLE_LINES);
        let schema = sample
            .map_while(Result::ok)
            .find_map(|object| schema_of(object.bytes));
        Some(Self {
            schema: schema.unwrap_or(JsonSchema::Api),
            is_line_delimited,
        })
    }

    pub(crate) const fn name(self) -> &'static str {
        match self.schema {
            JsonSchema::Api => "JSON events",
            JsonSchema::Export => export::FORMAT_NAME,
            JsonSchema::Ga4 => "GA4 BigQuery export",
        }
    }

    /// Reads the complete objects and returns the position of the first unread one.
    pub(crate) fn read(
        self,
        text: ChunkText<'_>,
        options: &FileOptions,
        sink: &mut RecordSink<'_>,
    ) -> Result<TextPosition, TableError> {
        let mut splitter = JsonObjects::new(text, self.is_line_delimited);
        let mut objects: Vec<_> = splitter
            .by_ref()
            .take(CHUNK_RECORDS_MAX)
            .collect::<Result<_, _>>()?;
        let mut end = splitter.position;
        // Equal events are numbered within a chunk, so the events of one instant stay together.
        if let Some(time) = objects.last().and_then(|last| time_of(last.bytes))
            && !text.is_end_of_file(end)
            && let Some(last) = objects
                .iter()
                .rposition(|it| time_of(it.bytes) != Some(time))
        {
            end = objects.get(last + 1).map_or(end, |next| next.position);
            objects.truncate(last + 1);
        }
        let events_key = Finder::new("\"events\"");
        for object in objects {
            let (json, line) = (decode_line(object.bytes), object.position.1);
            let record = match self.schema {
                _ if !json.starts_with('{') => Err("the line is not a JSON object".to_owned()),
                JsonSchema::Api if events_key.find(object.bytes).is_some() => {
                    read_request_body(&json, line, sink);
                    continue;
                }
                JsonSchema::Api => Ok(FileRecord::Api(&json)),
                JsonSchema::Export => export::read_line(&json, options),
                JsonSchema::Ga4 => ga4::read_line(&json, options),
            };
            sink(line, record.unwrap_or_else(FileRecord::Invalid));
        }
        Ok(end)
    }
}

fn schema_of(object: &[u8]) -> Option<JsonSchema> {
    let fields: BTreeMap<String, IgnoredAny> = serde_json::from_str(&decode_line(object)).ok()?;
    fields.keys().find_map(|key| match key.as_str() {
        "event_timestamp" => Some(JsonSchema::Ga4),
        "verdict" | "cursor" => Some(JsonSchema::Export),
        _ => None,
    })
}

fn time_of(object: &[u8]) -> Option<&str> {
    #[derive(Deserialize)]
    struct Timed<'a> {
        #[serde(borrow, alias = "event_timestamp")]
        time: &'a RawValue,
    }
    Some(serde_json::from_slice::<Timed<'_>>(object).ok()?.time.get())
}

/// Reads the events of a request body. An object of another shape is a single event.
fn read_request_body(json: &str, mut line: u64, sink: &mut RecordSink<'_>) {
    #[derive(Deserialize)]
    struct Body<'a> {
        #[serde(borrow)]
        events: Vec<&'a RawValue>,
    }
    let Ok(Body { events }) = serde_json::from_str(json) else {
        return sink(line, FileRecord::Api(json));
    };
    let mut rest = json.as_bytes();
    for event in events {
        let (before, from_event) =
            rest.split_at(event.get().as_ptr().addr() - rest.as_ptr().addr());
        (line, rest) = (line.saturating_add(count_line_ends(before)), from_event);
        sink(line, FileRecord::Api(event.get()));
    }
}
