//! Tests of reading exchange rates.

use jiff::civil::date;

use super::*;

fn read(file: impl AsRef<[u8]>) -> Result<Vec<RateMonth>, TableError> {
    parse(file.as_ref(), Notation::default(), date(2026, 12, 28))
}

#[test]
fn all_ways_of_saving_a_file_give_the_same_rates() {
    let mut expected = RateMonth::containing(date(2026, 12, 1));
    for (code, day, rate) in [
        (b"USD", 3, 1_099_000_000),
        (b"USD", 24, 1_093_900_000),
        (b"KRW", 24, 1_475_510_000_000),
    ] {
        expected.insert(
            CurrencyCode::parse(code).unwrap(),
            date(2026, 12, day),
            rate,
        );
    }
    let expected = [expected];
    for file in [
        "Date,USD,CYP,KRW,\n2026-12-24,1.0939,N/A,1475.51,\n2026-12-03,1.099,N/A,N/A,\n",
        "Date, USD, KRW, \n24 December 2026, 1.0939, 1475.51, \n03 December 2026, 1.0990, N/A, \n",
        "\u{feff}Euro rates;;\r\n;;\r\nDate;USD;KRW\r\n03.12.2026;1,099;\r\n24.12.2026;1,0939;1.475,51\r\n;;\r\n",
        "Date,USD,KRW\n12/3/26,1.099,#N/A\n12/24/26,1.0939,\"1,475.51\"",
        "date\tEUR\tusd\tkrw\n3-Dec-26\t1\t1.099\t-\n24-Dec-26\t1\t1.0939\t1475.51\n3-Dec-26\t1\t1.099\t-\n",
        ",Date,USD,KRW\n0,2026-12-24,1.0939,1475.51\n1,2026-12-03,1.099,\n",
    ] {
        assert_eq!(read(file).expect(file), expected, "{file}");
        let text = format!("\u{feff}{}", file.trim_start_matches('\u{feff}'));
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(read(utf16).expect(file), expected, "{file}");
    }
}

#[test]
fn errors_name_the_line_and_the_cause() {
    let wide = format!("Date{}\n", ",USD".repeat(COLUMNS_MAX + 1));
    let mut messages = Vec::new();
    for (file, line, cause) in [
        ("", 1, "Date,USD,JPY"),
        ("<html>", 1, "Date,USD,JPY"),
        ("PK\x03\x04", 1, "unzip"),
        (&wide, 1, "200"),
        ("Date,USD\n2026-12-24,N/A", 1, "no rates"),
        ("Rates\nDate,USD,Pound\n", 2, "`Pound`"),
        ("Date,USD\n2026-02-30,1.1", 2, "2026-02-30"),
        ("Date,USD\n2026-12-29,1.1", 2, "and today"),
        ("Date,USD\n03/04/2026,1.1", 2, "--date-order"),
        ("Date;USD\n2026-12-24;1,099", 2, "--decimal-mark"),
        ("Date,USD\n2026-12-24,high", 2, "high"),
        ("Date,USD\n2026-12-24,0", 2, "above 0"),
        ("Date,USD\n2026-12-24,-1.1", 2, "above 0"),
        ("Date,USD\n2026-12-24,100000001", 2, "100000000"),
        ("Date,EUR\n2026-12-24,0.91", 2, "one euro"),
        ("Date,USD,\n2026-12-24,1,0939,", 2, "cells"),
        ("Date,JPY,USD,\n2026-12-24,17", 2, "2 cells"),
        ("Date,USD\n2026-12-24,1.1\n2026-12-24,1.2", 3, "USD"),
    ] {
        let error = read(file).expect_err(file);
        assert!(
            error.line == line && error.cause.contains(cause),
            "{file}: {error}"
        );
        messages.push(format!(
            "{:.60} => {error}",
            file.escape_debug().to_string()
        ));
    }
    ringtail_testkit::assert_wording("invalid_rate_files", messages.join("\n"));
}
