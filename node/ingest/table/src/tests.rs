use jiff::tz::TimeZone;
use rand::{Rng, SeedableRng, rngs::StdRng};

use crate::*;

fn read(file: &[u8]) -> Vec<String> {
    let text = decode(file);
    let table = match Table::open(&text, |keys| keys.contains(&"orderid".to_owned())) {
        Ok(table) => table,
        Err(error) => return vec![error.to_string()],
    };
    let print = |row: Row| format!("{}|{}", row.cell(0), row.cell(1));
    table
        .map(|row| row.map_or_else(|error| error.to_string(), print))
        .collect()
}

#[test]
fn saved_forms_of_a_table_have_the_same_rows() {
    let plain = "order_id,name\n#1,\"Café, \"\"x\"\"\ny\"\n#2,b\n";
    let marked = format!("\u{feff}{plain}");
    let files: [Vec<u8>; 9] = [
        plain.into(),
        marked.clone().into(),
        plain.replace('\n', "\r\n").into(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        plain.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        b"Order ID;Name;\r#1; \"Caf\xe9, \"\"x\"\"\ny\";\r;;\r#2;b".into(),
        "sep=:\nORDER-ID:name\n#1:\"Café, \"\"x\"\"\ny\"\n#2:b".into(),
        "Sales, May\n\n# order id\norder id\tname\n#1\t\"Café, \"\"x\"\"\ny\"\n# note\n#2\tb"
            .into(),
        plain.replace("#2", "\u{feff}order_id,name\n#2").into(),
    ];
    for file in files {
        assert_eq!(
            read(&file),
            ["#1|Café, \"x\"\ny", "#2|b"],
            "{}",
            decode_line(&file)
        );
    }
}

#[test]
fn errors_name_the_line_and_do_not_hide_later_rows() {
    let rows = read(b"order_id,name\n1,\"a\nb\"\n2,\"open\n3,\"c\"\n4,1,5\n5,\"d");
    assert_eq!(rows[2], "3|c");
    let long = format!("order_id,name\n1,{}\n2,b", "x".repeat(ROW_BYTES_MAX));
    let (long, empty) = (read(long.as_bytes()), read(b""));
    assert_eq!(long[1..], ["2|b"]);
    assert_eq!(empty.len(), 1);
    let errors = [
        (&rows[1], 4),
        (&rows[3], 6),
        (&rows[4], 7),
        (&empty[0], 1),
        (&long[0], 2),
    ];
    for (error, line) in errors {
        assert!(error.starts_with(&format!("line {line}: ")), "{error}");
    }
    let messages = errors.map(|(error, _)| error.as_str());
    ringtail_testkit::assert_wording("invalid_rows", messages.join("\n"));
    assert!(read(b"a,b\n1,2")[0].ends_with("`a,b`"));
    assert!(read(b"PK\x03\x04")[0].contains("workbook"));
}

#[test]
fn spellings_of_a_time_are_equal() {
    let zone = TimeZone::get("Europe/Berlin").unwrap();
    let read = |cell| {
        Notation::default()
            .timestamp(cell, &zone)
            .map(|it| it.to_string())
    };
    for cell in [
        "2024-01-31T11:00:00Z",
        "2024-01-31 12:00",
        "2024/1/31 12:00:00.000",
        "2024-01-31 06:00:00 -0500",
        "2024-01-31T16:30:00+05:30",
        "2024-01-31 11:00:00 UTC",
        "31.01.24 12:00",
        "31/01/2024, 12:00",
        "1/31/2024 12:00 PM",
        "Wed, 31 Jan 2024 11:00:00 GMT",
        "January 31st, 2024 12:00",
        "20240131 12:00",
        "45322.5",
        "45322,5",
        "1706698800",
        "1706698800000",
        "1706698800000000",
    ] {
        assert_eq!(read(cell).as_deref(), Ok("2024-01-31T11:00:00Z"), "{cell}");
    }
    for cell in [
        "",
        "2024",
        "2024-02-30",
        "2024-01-31 25:00",
        "2024-01-31 12:00 CST",
        "1.7067E+12",
        "Total",
    ] {
        assert_eq!(read(cell), Err(ValueError::Date(cell.to_owned())));
    }
}

#[test]
fn spellings_of_a_number_are_equal() {
    let read = |cell| Notation::default().fixed(cell, 2);
    for cell in [
        "1234.5",
        "1234,50",
        "$1,234.50",
        "1.234,5 €",
        "1\u{a0}234,5",
        "1'234.495",
        "1.2345E3",
    ] {
        assert_eq!(read(cell), Ok(123_450), "{cell}");
    }
    for cell in ["-0.500", "\u{2212},5", "($0.50)", "0,5-", "-$0.5"] {
        assert_eq!(read(cell), Ok(-50), "{cell}");
    }
    for cell in ["", ".", "NaN", "1,2,3", "about 5", "--1", "1e30"] {
        assert_eq!(read(cell), Err(ValueError::Number(cell.to_owned())));
    }
}

#[test]
fn ambiguous_values_fail_until_another_value_settles_them() {
    let mut notation = Notation::default();
    notation.observe_date("01/02/2024");
    notation.observe_number("1.234");
    assert!(notation.date("01/02/2024").unwrap_err().is_ambiguous());
    assert!(notation.fixed("1.234", 0).unwrap_err().is_ambiguous());
    assert!(notation.count("1.000").unwrap_err().is_ambiguous());
    assert_eq!(notation.count("1.234"), Ok(1_234));
    notation.observe_date("1/13/2024");
    notation.observe_number("2,5");
    assert_eq!(
        notation.date("01/02/2024").unwrap().to_string(),
        "2024-01-02"
    );
    assert_eq!(notation.fixed("1.234", 0), Ok(1_234));
    assert!(notation.date("13/01/2024").is_err());
    assert!(matches!(
        notation.fixed("2.5", 1),
        Err(ValueError::OtherDecimalMark(_))
    ));
    assert!(notation.count("2,5").is_err() && notation.count("-1").is_err());
}

#[test]
fn random_text_has_the_same_rows_wherever_it_is_cut() {
    let alphabet = b"\"\",,\n\r 0129-/:.eT\xe9";
    for seed in 0..2_000 {
        let mut random = StdRng::seed_from_u64(seed);
        let text: Vec<u8> = (0..60)
            .map(|_| alphabet[random.random_range(0..alphabet.len())])
            .collect();
        let describe = |row: Result<Row, TableError>| {
            row.map(|row| {
                let notation = Notation::default();
                let values = row
                    .cells()
                    .map(|it| (it.to_owned(), notation.date(it), notation.fixed(it, 6)));
                (row.line, values.collect::<Vec<_>>())
            })
        };
        let mut head = Rows::new(&text[..random.random_range(0..60)], b',', 1).partial(true);
        let mut rows: Vec<_> = head.by_ref().map(describe).collect();
        let (offset, line) = head.position();
        rows.extend(Rows::new(&text[offset..], b',', line).map(describe));
        assert_eq!(
            rows,
            Rows::new(&text, b',', 1).map(describe).collect::<Vec<_>>(),
            "seed {seed}"
        );
    }
}
