mod orders;
mod placeholders;
mod statements;

use jiff::{Timestamp, tz::TimeZone};
use rand::{Rng, SeedableRng, rngs::StdRng};

use crate::*;

const SHOPIFY: &str = "\
Name,Email,Financial Status,Currency,Total,Created at,Lineitem quantity,Lineitem name,Lineitem price,Refunded Amount,Notes
#1,Jo@x.test,partially_refunded,USD,45.50,2024-03-01 10:00:00 -0500,2,Pan 🍳,15.00,10.00,\"ring\r\ntwice\"
#1,Jo@x.test,,,,2024-03-01 10:00:00 -0500,1,Lid,10.00,,
#2,,voided,USD,5.00,2024-03-01 11:00:00 -0500,1,Lid,5.00,0.00,
#3,,paid,EUR,9.00,2024-03-02 10:00:00 -0500,1,Lid,4.00,0.00,
#3,,,,,,1,Cup,5.00,,
#4,,paid,EUR,9.00,2024-03-03 10:00:00 -0500,1,Lid,4.00,0.00,
#4,,,,,,some,Cup,5.00,,
";
const GA4: &str = r#"{"event_name":"session_start","event_timestamp":"1709287200000000","user_pseudo_id":"1.2"}
{"event_name":"page_view","event_timestamp":1709287200000000,"user_pseudo_id":"1.2","geo":null,"items":[]}
{"event_name":"purchase","event_timestamp":"1709287260000000","user_pseudo_id":"1.2","ecommerce":{"transaction_id":"T1","purchase_revenue_in_usd":2.5E1},"items":[{"item_name":"Pan","quantity":"2"},{"item_id":"(not set)"}]}
{"event_name":"page_view","event_timestamp":"1709287300000000","user_pseudo_id":null}
{"event_name":"page_view","event_timestamp":"soon"}
"#;

/// Reads a file in chunks of `size` bytes and prints its records, followed by the error that ended it.
fn read_in_chunks(file: &[u8], size: usize) -> Vec<String> {
    read_with(file, size, false, print)
}

fn read_with(
    file: &[u8],
    size: usize,
    has_order_records: bool,
    print: fn(FileRecord<'_>) -> String,
) -> Vec<String> {
    let options = FileOptions {
        has_order_records,
        zone: TimeZone::get("Europe/Berlin").unwrap(),
        notation: ringtail_table::Notation::default(),
        currency: None,
        site_currency: ringtail_proto::CurrencyCode::parse(b"CHF"),
    };
    let (mut records, mut cursor) = (Vec::new(), None::<FileCursor>);
    loop {
        let rest = &file[cursor.as_ref().map_or(0, |it| it.next_offset() as usize)..];
        let mut sink =
            |line, record: FileRecord<'_>| records.push(format!("{line} {}", print(record)));
        match read_chunk(
            &rest[..size.min(rest.len())],
            cursor,
            rest.len() <= size,
            &options,
            &mut sink,
        ) {
            Ok(end) if end.is_finished => return records,
            Ok(end) => cursor = Some(end.cursor),
            Err(error) => return [records, vec![error.to_string()]].concat(),
        }
    }
}

fn print(record: FileRecord<'_>) -> String {
    let event = match record {
        FileRecord::Event(event) => event,
        FileRecord::Api(text) | FileRecord::Skipped(text) => return text.to_owned(),
        FileRecord::Invalid(cause) => return cause,
        FileRecord::Warning(cause) => return format!("warning: {cause}"),
    };
    let time = Timestamp::from_millisecond(event.time_ms)
        .unwrap()
        .strftime("%m-%d %H:%M");
    let mut parts = vec![
        time.to_string(),
        event.name.into(),
        event.extras.order_id,
        event.visitor.into(),
    ];
    parts.extend(
        event
            .revenue
            .map(|it| format!("{} {}", it.amount_micros as f64 / 1e6, it.currency)),
    );
    parts.extend(
        event
            .extras
            .items
            .iter()
            .map(|it| format!("{}x{}", it.quantity, it.name)),
    );
    parts.retain(|part| !part.is_empty());
    parts.join(" ")
}

#[track_caller]
fn check(file: &str, expected: &[&str]) {
    assert_eq!(read_in_chunks(file.as_bytes(), usize::MAX), expected);
}

/// Like [`check`], but an expected record that ends with `...` is the start of a message, whose text is in the snapshot.
#[track_caller]
fn check_with_messages(snapshot: &str, file: &str, expected: &[&str]) {
    let records = read_in_chunks(file.as_bytes(), usize::MAX);
    assert_eq!(records.len(), expected.len(), "{records:?}");
    let mut messages = Vec::new();
    for (record, expected) in records.iter().zip(expected) {
        if let Some(start) = expected.strip_suffix("...") {
            assert!(record.starts_with(start), "{record}");
            messages.push(record.as_str());
        } else {
            assert_eq!(record, expected);
        }
    }
    ringtail_testkit::assert_wording(snapshot, messages.join("\n"));
}

#[test]
fn shopify_rows_become_orders_with_items_and_refunds() {
    check_with_messages(
        "invalid_quantity",
        SHOPIFY,
        &[
            "2 03-01 15:00 purchase #1 jo@x.test 45.5 USD 2xPan 🍳 1xLid",
            "2 03-01 15:00 refund #1 jo@x.test 10 USD",
            "5 cancelled_order",
            "6 03-02 15:00 purchase #3 9 EUR 1xLid 1xCup",
            "9 column `Lineitem quantity`: `some`...",
        ],
    );
}

#[test]
fn order_amount_is_the_total_or_the_sum_of_the_rows() {
    for (first, second, amount) in [
        ("12", "12", 12),
        ("12", "", 12),
        ("", "12", 12),
        ("", "", 10),
        ("5", "5", 10),
        ("4", "5", 9),
    ] {
        let file = format!(
            "Order,Date,Product,Price,Amount\n1,2024-03-02,A,5,{first}\n1,2024-03-02,A,5,{second}"
        );
        let records = read_in_chunks(file.as_bytes(), usize::MAX);
        assert!(
            matches!(&*records, [order] if order.ends_with(&format!("1 {amount} CHF 1xA 1xA"))),
            "{file}: {records:?}"
        );
    }
}

#[test]
fn orders_are_read_as_spreadsheets_save_them() {
    let file = "Sales\nOrder No.;Date;Time;Name;Total\n1;1.7.2024;12:00;Jo;1.234,50 €\n1;2.7.2024;12:00;Jo;-4,5 EUR\n\
                2;2.7.2024;;Al;$3\n1,2E+15;2.7.2024;;Al;3";
    check_with_messages(
        "invalid_spreadsheet_orders",
        file,
        &[
            "3 07-01 10:00 purchase 1 1234.5 EUR",
            "4 07-02 10:00 refund 1 -4.5 EUR",
            "5 ...",
            "6 column `Order No.`: `1,2E+15`...",
        ],
    );
}

#[test]
fn rows_of_an_order_are_joined_unless_they_repeat_or_contradict_it() {
    let rows = "1.0,2024-03-02,A,5,paid\n1.0,2024-03-02,B,5,Shipped\n";
    let file = format!(
        "order,date,item,price,status\n{rows}2,2024-03-02,A,5,paid\n2,2024-03-02,B,5,refunded\n{rows}"
    );
    check_with_messages(
        "contradicting_row",
        &file,
        &[
            "2 03-01 23:00 purchase 1 10 CHF 1xA 1xB",
            "5 column `status`: `refunded`...",
            "6 03-01 23:00 purchase 1 10 CHF 1xA 1xB",
        ],
    );
}

#[test]
fn ga4_rows_become_events_without_bookkeeping() {
    check_with_messages(
        "invalid_ga4_timestamp",
        GA4,
        &[
            "1 bookkeeping",
            "2 03-01 10:00 pageview 1.2",
            "3 03-01 10:01 purchase T1 1.2 25 USD 2xPan",
            "4 no_visitor",
            "5 `event_timestamp`: `soon`...",
        ],
    );
}

#[test]
fn json_is_read_as_lines_arrays_and_request_bodies() {
    for file in [
        "\n{\"a\":1}\r\n{}",
        "[\n {\"a\":1},\n {}]",
        "{\"site\":\"x\",\"events\":[\n{\"a\":1},\n{}]}",
        "\n{\"events\":[{\"a\":1}]}\n{}",
    ] {
        check(file, &["2 {\"a\":1}", "3 {}"]);
    }
    check_with_messages(
        "line_without_object",
        "1}\n{\"a\":1}",
        &["1 ...", "2 {\"a\":1}"],
    );
    check_with_messages("invalid_json", "[{},\n{\n\"a\" 1}]", &["line 3: ..."]);
    check_with_messages(
        "incomplete_export",
        "{\"cursor\":\"x\"}\n{\"error\":\"no leader\"}",
        &["1 cursor", "2 ..."],
    );
    let long = format!("{{}}\n{{\"a\":\"{}\"}}", "x".repeat(200));
    let error = &read_in_chunks(long.as_bytes(), 100)[1];
    assert!(
        error.starts_with("line 2: ") && error.contains("100 bytes"),
        "{error}"
    );
}

#[test]
fn ambiguous_values_are_settled_by_a_later_chunk_or_refused() {
    let rows = |first: u32| {
        (first..first + 20)
            .map(|id| format!("{id};01/02/2024 13:00;1.250\n"))
            .collect::<String>()
    };
    let read = |dates: &str, numbers: &str| {
        read_in_chunks(
            format!("order;date;total\n{}{dates}{}{numbers}", rows(1), rows(21)).as_bytes(),
            100,
        )
    };
    let settled = read("a;01/13/2024;1\n", "b;01/02/2024;1,5");
    assert_eq!(
        (settled.len(), &*settled[0]),
        (42, "2 01-02 12:00 purchase 1 1250 CHF")
    );
    assert_eq!(
        read("a;13/01/2024;1.5\n", "")[0],
        "2 02-01 12:00 purchase 1 1.25 CHF"
    );
    for (records, option) in [
        (read("", ""), "--date-order"),
        (read("a;01/13/2024;1\n", ""), "--decimal-mark"),
    ] {
        assert!(
            records[0].starts_with("line 2: column") && records[0].contains(option),
            "{records:?}"
        );
    }
}

#[test]
fn records_do_not_depend_on_chunk_borders_or_the_encoding() {
    let array = format!("[{}]", GA4.trim().replace('\n', ",\r\n"));
    for file in [SHOPIFY, GA4, &GA4.replace('\n', "\r\n"), &array] {
        let expected = read_in_chunks(file.as_bytes(), usize::MAX);
        let wide: Vec<u8> = format!("\u{feff}{file}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect();
        for size in 360..file.len() {
            assert_eq!(read_in_chunks(file.as_bytes(), size), expected, "{size}");
            assert_eq!(read_in_chunks(&wide, 2 * size), expected, "{size}");
        }
    }
}

#[test]
fn damaged_files_yield_records_or_errors_with_their_lines() {
    let alphabet = b"\"',;\n\r{}[]:-.09eE\\ \xff\0";
    for seed in 0..2_000 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut file = [SHOPIFY, GA4][seed as usize % 2].as_bytes().to_vec();
        for _ in 0..random.random_range(1..8) {
            let position = random.random_range(0..file.len());
            file[position] = alphabet[random.random_range(0..alphabet.len())];
        }
        let records = read_in_chunks(&file, random.random_range(200..700));
        assert!(!records.is_empty(), "seed {seed}");
        for record in records {
            let line = record
                .trim_start_matches("line ")
                .split([' ', ':'])
                .next()
                .unwrap();
            let lines = 1..=ringtail_table::count_line_ends(&file) + 1;
            assert!(
                lines.contains(&line.parse().unwrap()),
                "seed {seed}: {record}"
            );
        }
    }
}
