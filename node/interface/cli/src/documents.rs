//! JSON documents and tables that are shared by the API and the commands that do not call a node.

use ringtail_archive::GroupBackup;
use ringtail_proto::UnixMillis;
use serde_json::{Value, json};

use super::output::{field, table};

/// Returns the JSON description of one group in a backup.
#[must_use]
pub fn group_document(group: &GroupBackup) -> Value {
    json!({
        "group": group.group,
        "index": group.through.index,
        "as_of": time_text(UnixMillis(group.stamp_ms)),
        "parts": group.parts,
        "bytes": group.bytes,
    })
}

/// Formats the groups of a backup as a table. A group without events has no time.
#[must_use]
pub fn groups_table(document: &Value) -> String {
    let columns = ["group", "index", "as_of", "parts", "bytes"];
    let never = time_text(UnixMillis(0));
    let row = |group: &Value| {
        let cells = columns.iter().map(|column| field(group, column));
        let cells = cells.map(|cell| if cell == never { "-".into() } else { cell });
        cells.collect()
    };
    let groups = document.get("groups").and_then(Value::as_array);
    let rows: Vec<Vec<String>> = groups.into_iter().flatten().map(row).collect();
    table(&columns, &rows)
}

/// Formats a time as RFC 3339 in UTC, or as a plain number if it is out of range.
#[must_use]
pub fn time_text(time: UnixMillis) -> String {
    jiff::Timestamp::from_millisecond(time.0)
        .map_or_else(|_| time.to_string(), |timestamp| timestamp.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_without_events_has_no_time() {
        let group = |group: u32, time_ms: i64| json!({"group": group, "index": 10, "as_of": time_text(UnixMillis(time_ms))});
        let table = groups_table(&json!({"groups": [group(1, 0), group(2, 1_797_781_437_015)]}));
        assert_eq!(
            table,
            "group  index  as_of                     parts  bytes\n\
             1      10     -                         -      -\n\
             2      10     2026-12-20T15:43:57.015Z  -      -\n"
        );
    }
}
