//! Tests of the Parquet schema, which is a contract with external tools that read the files.

use std::fmt::Write;

use bytes::Bytes;
use parquet::{
    basic::Compression,
    file::{
        metadata::{PageIndexPolicy, ParquetMetaDataReader},
        page_index::column_index::ColumnIndexMetaData,
        reader::{FileReader, SerializedFileReader},
    },
    record::Field,
    schema::types::Type,
};
use ringtail_archive::{ArchiveBuilder, TableKind, VisitRow};
use ringtail_proto::{
    Generation, GroupId, HourStart, LogIndex, SiteId, UnixMillis, VisitAttributes, VisitPart,
    VisitTotals, VisitorId,
};

use crate::common::log::{LogGenerator, build_objects};

/// Returns one visit and a marker for an hour without visits.
fn visits() -> [VisitRow; 2] {
    let hour = HourStart(crate::common::log::NOON_MS);
    let part = VisitPart {
        visitor: VisitorId(9),
        first: UnixMillis(hour.0 + 1),
        last: UnixMillis(hour.0 + 2),
        events: 3,
        pageviews: 2,
        engaged_ms: 11_000,
        attributes: VisitAttributes {
            entry_page: Some("/".into()),
            ..VisitAttributes::default()
        },
        start: Some(VisitTotals::default()),
    };
    [Some(part), None].map(|part| VisitRow {
        site: SiteId(1),
        generation: Generation(0),
        hour,
        index: LogIndex(4),
        part,
    })
}

#[test]
fn columns_match_the_golden_file() {
    let mut text = String::new();
    let mut builder = ArchiveBuilder::new(GroupId(1));
    crate::common::log::add(&mut builder, &LogGenerator::new(1, 3).entries(40));
    for row in visits() {
        builder.visit(row);
    }
    let built = builder.finish().unwrap();
    let tables: Vec<Option<TableKind>> = built
        .iter()
        .map(|built| TableKind::from_stored(built.object.table))
        .collect();
    assert_eq!(tables, TableKind::ALL.map(Some));
    for built in built {
        let file = SerializedFileReader::new(built.bytes).unwrap();
        let metadata = file.metadata().file_metadata();
        let table = TableKind::from_stored(built.object.table).unwrap();
        writeln!(text, "table {table}").unwrap();
        for column in metadata.schema_descr().columns() {
            let logical = column
                .logical_type_ref()
                .map_or_else(String::new, |logical| format!(" {logical:?}"));
            let presence = match column.max_def_level() {
                0 => "required",
                _ => "optional",
            };
            let (path, kind) = (column.path(), column.physical_type());
            writeln!(text, "  {path} {kind}{logical} {presence}").unwrap();
        }
    }
    let golden = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/columns.txt");
    if std::env::var("RINGTAIL_UPDATE").is_ok_and(|value| value == "1") {
        std::fs::write(golden, &text).unwrap();
    }
    assert_eq!(text, std::fs::read_to_string(golden).unwrap());
}

/// Returns the values of these columns, row by row in file order.
fn rows(bytes: Bytes, columns: &[&str]) -> Vec<Vec<Option<i128>>> {
    let file = SerializedFileReader::new(bytes).unwrap();
    let schema = file.metadata().file_metadata().schema();
    let fields = schema.get_fields().iter();
    let projection = fields.filter(|field| columns.contains(&field.name()));
    let projection =
        Type::group_type_builder(schema.name()).with_fields(projection.cloned().collect());
    let number = |field: &Field| match field {
        Field::Null => None,
        Field::UInt(number) => Some(i128::from(*number)),
        Field::ULong(number) => Some(i128::from(*number)),
        Field::Long(number) => Some(i128::from(*number)),
        other => panic!("{other} is not a number"),
    };
    let rows = file
        .get_row_iter(Some(projection.build().unwrap()))
        .unwrap();
    rows.map(|row| {
        let row = row.unwrap();
        row.get_column_iter()
            .map(|(_, field)| number(field))
            .collect()
    })
    .collect()
}

#[test]
fn rows_are_sorted_by_site_then_time_then_log_position() {
    let mut builder = ArchiveBuilder::new(GroupId(1));
    crate::common::log::add(&mut builder, &LogGenerator::new(1, 3).entries(40));
    let [visit, _] = visits();
    for (site, hour) in [(2, 3), (2, 1), (1, 4), (1, 2)] {
        builder.visit(VisitRow {
            site: SiteId(site),
            hour: HourStart(visit.hour.0 + hour * 3_600_000),
            ..visit.clone()
        });
    }
    let built = builder.finish().unwrap();
    assert_eq!(built.len(), TableKind::ALL.len());
    for built in built {
        let table = TableKind::from_stored(built.object.table).unwrap();
        // The keys are listed in the order of their columns.
        let keys: &[&str] = match table {
            TableKind::Events => &["site", "time_ms", "log_index", "slice", "slice_offset"],
            TableKind::Visits => &["site", "hour_ms", "log_index"],
            TableKind::Changes => &["site", "stamp_ms", "log_index", "slice"],
        };
        let rows = rows(built.bytes, keys);
        assert_eq!(rows.len() as u64, built.object.rows);
        assert!(rows.is_sorted(), "{table}: {rows:?}");
        assert!(!rows.is_sorted_by_key(|row| row[1]), "{table}: one site");
    }
}

#[test]
fn object_metadata_matches_its_rows() {
    let entries = LogGenerator::new(1, 3).entries(40);
    for built in build_objects(9, &entries) {
        let path = std::str::from_utf8(&built.object.path).unwrap();
        let path = ringtail_archive::ObjectPath::parse(path).unwrap();
        assert_eq!(path.group, GroupId(9));
        assert_eq!(path.first.0, built.object.first_index);
        assert_eq!(path.last.0, built.object.last_index);
        assert_eq!(path.received.to_string(), "2026-11-22");
        assert_eq!(&built.object.hash[..8], path.hash);
        assert_eq!(built.object.bytes, built.bytes.len() as u64);
        assert!(built.object.first_index >= entries[0].head().index.0);
        assert!(built.object.last_index <= entries[39].head().index.0);
        assert!(built.object.last_site <= 2);
        let file = SerializedFileReader::new(built.bytes).unwrap();
        let rows = file.metadata().file_metadata().num_rows();
        assert_eq!(built.object.rows, rows as u64);
    }
}

#[test]
fn visitors_have_bloom_filters_and_key_columns_have_page_statistics() {
    let built = build_objects(9, &LogGenerator::new(1, 3).entries(40));
    let reader = ParquetMetaDataReader::new()
        .with_page_index_policy(PageIndexPolicy::Required)
        .parse_and_finish(&built[0].bytes)
        .unwrap();
    let group = reader.row_group(0);
    for (position, column) in group.columns().iter().enumerate() {
        let name = column.column_path().string();
        let is_visitor = name == "visitor";
        assert_eq!(column.bloom_filter_offset().is_some(), is_visitor, "{name}");
        let bounds = &reader.column_index().unwrap()[0][position];
        let is_key = [
            "site",
            "time_ms",
            "stamp_ms",
            "log_index",
            "visitor",
            "name",
        ];
        let has_bounds = !matches!(bounds, ColumnIndexMetaData::NONE);
        assert_eq!(has_bounds, is_key.contains(&name.as_str()), "{name}");
        assert!(matches!(column.compression(), Compression::ZSTD(_)));
    }
}
