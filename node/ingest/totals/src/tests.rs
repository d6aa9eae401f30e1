use std::{io::Write, sync::Arc};

use flate2::{Compression, write::DeflateEncoder};
use rawzip::{CompressionMethod, ZipArchiveWriter};
use ringtail_analytics::{DailyTotals, Dimension};
use ringtail_gateway::{ImportedNames, SiteRules, SiteRulesInput};
use ringtail_table::Notation;

use crate::{
    ExportProduct::{self, Ga4, Plausible},
    ExportReader, TotalsExport,
};

const VISITORS: &str = "\"date\",\"visitors\",\"pageviews\",\"bounces\",\"visits\",\"visit_duration\"\n\"2024-01-31\",10,1250,4,12,306\n";
const DASHBOARD: &str =
    "date,visitors,pageviews,visits,views_per_visit,bounce_rate,visit_duration\n";

fn read(product: ExportProduct, file: impl AsRef<[u8]>) -> Result<TotalsExport, String> {
    let reader = ExportReader {
        product,
        notation: Notation::default(),
        names: ImportedNames::new(Arc::new(SiteRules::new(SiteRulesInput::default()))),
        last_date: jiff::civil::date(2025, 1, 1),
    };
    reader
        .read(file.as_ref())
        .map_err(|error| error.to_string())
}

/// Returns a line for each date and value of a dimension.
fn lines(export: &TotalsExport, dimension: Dimension) -> Vec<String> {
    let mut lines = Vec::new();
    for (date, _, totals) in export.tables().filter(|table| table.1 == dimension) {
        let totals = DailyTotals::decode(totals).unwrap();
        for (value, row) in &totals.rows {
            let cells = totals
                .columns
                .keys()
                .map(|&column| match row[column].samples {
                    0 => format!(" {column:?}={}", row[column].sum),
                    samples => format!(" {column:?}={}/{samples}", row[column].sum),
                });
            let value = value.as_deref().unwrap_or("remainder");
            lines.push(format!("{date} [{value}]{}", String::from_iter(cells)));
        }
    }
    lines
}

fn zip(files: &[(&str, &str)], method: CompressionMethod) -> Vec<u8> {
    let mut archive = ZipArchiveWriter::new(Vec::new());
    for (name, text) in files {
        let (mut entry, config) = archive
            .new_file(*name)
            .compression_method(method)
            .start()
            .unwrap();
        let encoder: Box<dyn Write> = match method {
            CompressionMethod::DEFLATE => {
                Box::new(DeflateEncoder::new(&mut entry, Compression::fast()))
            }
            _ => Box::new(&mut entry),
        };
        let mut writer = config.wrap(encoder);
        writer.write_all(text.as_bytes()).unwrap();
        let (encoder, descriptor) = writer.finish().unwrap();
        drop(encoder);
        entry.finish(descriptor).unwrap();
    }
    archive.finish().unwrap()
}

#[test]
fn both_exports_of_plausible_give_numerators() {
    let dashboard =
        format!("{DASHBOARD}2024-01-31,10,1250,12,104.17,33,25.5\n2025-02-02,0,0,0,0.0,0.0,\n");
    for file in [VISITORS, &dashboard] {
        assert_eq!(
            lines(&read(Plausible, file).unwrap(), Dimension::Total),
            [
                "2024-01-31 [] Visitors=10 Visits=12 Pageviews=1250 Bounces=4/12 DurationMs=306000/12 VisitPageviews=1250/12"
            ]
        );
    }
}

#[test]
#[rustfmt::skip]
fn values_get_the_names_of_live_events() {
    use Dimension::*;
    for (product, header, row, dimension, expected) in [
        (Plausible, "source,utm_medium,visitors", "Google,cpc,3", Channel, "[Paid Search] Visitors=3"),
        (Plausible, "source,referrer,visitors", "a.org,www.a.org/b/,3", Referrer, "[a.org/b] Visitors=3"),
        (Plausible, "page,total_time_on_page,total_time_on_page_visits", "/caf%C3%A9,9,2", Page, "[/café] TimeOnPageMs=9000/2"),
        (Plausible, "hostname,page,visitors,pageviews", "a.org,/,3,4", Hostname, "[a.org] Pageviews=4"),
        (Plausible, "entry_page,entrances,bounces", "/#/a,3,1", EntryPage, "[/#/a] Visits=3 Bounces=1/3"),
        (Plausible, "exit_page,exits", "/,3", ExitPage, "[/] Visits=3"),
        (Plausible, "country,region,city,visitors", "DE,DE-BE,2950159,3", Region, "[DE-BE] Visitors=3"),
        (Plausible, "device,visitors", "Laptop,3", Device, "[Desktop] Visitors=3"),
        (Plausible, "browser,browser_version,visitors", "Microsoft Edge,120.0,3", BrowserVersion, "[Edge 120.0] Visitors=3"),
        (Plausible, "operating_system,operating_system_version,visitors", "Mac,,3", OsVersion, "[macOS] Visitors=3"),
        (Plausible, "name,link_url,path,visitors,events", "Signup,,,3,4", EventName, "[Signup] Visitors=3 Events=4"),
        (Ga4, "Session source / medium,Sessions", "t.co / referral,3", Source, "[Twitter] Visits=3"),
        (Ga4, "Session source / medium,Sessions", "(direct) / (none),3", Channel, "[Direct] Visits=3"),
        (Ga4, "Country,Users", "St. Kitts & Nevis,3", Country, "[KN] Visitors=3"),
        (Ga4, "Page location,Views", "https://a.org/b?token=1,3", Page, "[/b] Pageviews=3"),
        (Ga4, "Page path and screen class,Views", "(other),3", Page, "[remainder] Pageviews=3"),
        (Ga4, "Page path and screen class,Users,Views", "/,2,3", Total, "[] Pageviews=3"),
        (Ga4, "Sessions,Engagement rate", "8,62.5%", Total, "[] Visits=8 EngagedVisits=5 Bounces=3/8"),
    ] {
        let export = read(product, format!("date,{header}\n20240131,{row}")).unwrap();
        assert_eq!(lines(&export, dimension), [format!("2024-01-31 {expected}")]);
    }
}

#[test]
fn the_daily_tables_of_a_ga4_report_are_joined_and_the_others_are_named() {
    let tables = [
        "Nth day,Active users\n0000,5\n0001,0\n0002,7",
        "Nth week,Active users\n0000,11",
        "Nth day,Views\n0000,9\n0001,0\n0002,0",
        "Item name,Items purchased\nWok,3",
        "Nth day,30 days,7 days,1 day\n0000,50,20,5",
        "Date,Week 0,Week 1\nFeb 25 - Mar 2,4,-1",
    ];
    let tables = tables
        .map(|table| format!("#  \n# Start date: 20240228\n# End date: 20240301\n{table}\n\n"));
    let export = read(Ga4, format!("# Account: Woks, Inc.\n{}", tables.concat())).unwrap();
    assert_eq!(
        lines(&export, Dimension::Total),
        [
            "2024-02-28 [] Visitors=5 Pageviews=9",
            "2024-03-01 [] Visitors=7 Pageviews=0"
        ]
    );
    assert_eq!(
        export.notes[0],
        "line 13: skipped the table `Nth week,Active users`, because it has no column of days"
    );
    assert_eq!((export.notes.len(), &*export.notes[4]), (5, Ga4.advice()));
}

#[test]
fn stated_totals_replace_the_sums_of_an_exploration() {
    let exploration = "# Shop-Free form 1\n# 20240101-20240131\n\nSession campaign,Date,Total users,Sessions,Bounce rate\n\
        ,,8,10,0.3,Grand total\n#sale,20240131,5,6,0.16666666666666666\nTotal,20240131,4,4,0.5\n";
    let total = |file: &str| lines(&read(Ga4, file).unwrap(), Dimension::Total);
    assert_eq!(
        total(exploration),
        ["2024-01-31 [] Visitors=9 Visits=10 Bounces=3/10"]
    );
    assert_eq!(
        total(&format!("{exploration}\nDate,Total users\n20240131,8")),
        ["2024-01-31 [] Visitors=8 Visits=10 Bounces=3/10"]
    );
}

#[test]
fn saved_forms_of_a_file_are_the_same_import() {
    let saved = "\u{feff}My site\r\n\r\nDate;Visits;Visitors;Pageviews;Bounces;Visit duration\r\n31.01.2024;12;10;1.250;4;306,0\r\nTotal;12;;;;";
    let files = [
        ("a/visitors.csv", VISITORS),
        ("__MACOSX/._visitors.csv", "\""),
        ("pages.csv", "name,visitors\n/,3"),
    ];
    for file in [
        saved.into(),
        saved.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        zip(&files, CompressionMethod::STORE),
        zip(&files, CompressionMethod::DEFLATE),
    ] {
        assert_eq!(
            read(Plausible, file).unwrap().commands(),
            read(Plausible, VISITORS).unwrap().commands()
        );
    }
}

#[test]
#[rustfmt::skip]
fn errors_name_the_line_and_the_cause() {
    let dashboard = |dates: [&str; 2]| DASHBOARD.to_owned() + &dates.map(|date| format!("{date},1,1,1,1,0,0\n")).concat();
    let mut messages = Vec::new();
    for (product, file, line) in [
        (Plausible, "date,visitors\n2024-01-01,-1", 2),
        (Plausible, "date,visitors\n01/02/2024,1", 2),
        (Plausible, "date,visitors\n2024-01-01,1,250", 2),
        (Plausible, "date,visitors\n2042-01-01,1", 2),
        (Plausible, &dashboard(["2024-01-01", "2024-02-01"]), 1),
        (Plausible, &dashboard(["2024-01-03", "2024-01-08"]), 1),
        (Plausible, &dashboard(["2024-01-01 09:00:00", "2024-01-01 10:00:00"]), 3),
        (Ga4, "Date,Segment,Views\n20240101,All,5\n20240101,Buyers,2", 3),
        (Ga4, "Nth day,Views\n0000,1", 1),
        (Ga4, "# Start date: 20240101\nNth day,Views\n99999999999,1", 3),
        (Ga4, "Date,Sessions,Bounce rate\n20240101,5,40", 2),
        (Ga4, &"Date,Views\nDate,Users\n".repeat(101), 201),
        (Ga4, &format!("Date,Views\n1{}", ",".repeat(200)), 2),
    ] {
        let error = read(product, file).unwrap_err();
        assert!(error.starts_with(&format!("line {line}: ")), "{error}");
        messages.push(error);
    }
    ringtail_testkit::assert_wording("invalid_tables", messages.join("\n"));
}

#[test]
fn tables_without_daily_totals_are_skipped_with_advice() {
    for (product, file) in [
        (Plausible, ""),
        (Plausible, "name,visitors\nGoogle,5"),
        (
            Plausible,
            "date,property,value,visitors,events\n2024-01-01,plan,pro,1,1",
        ),
        (Ga4, VISITORS),
        (
            Ga4,
            "Device category,desktop,mobile,Totals\nDate,Views,Views,Views\n20240101,1,2,3",
        ),
    ] {
        let export = read(product, file).unwrap();
        assert!(export.dates.is_empty(), "{file}");
        assert_eq!(export.notes.last().unwrap(), product.advice());
    }
}

#[test]
fn damaged_and_oversized_archives_are_rejected() {
    let archive = zip(&[("a.csv", VISITORS)], CompressionMethod::DEFLATE);
    let with_size = |size: u32| {
        let mut archive = archive.clone();
        let directory = archive
            .windows(4)
            .rposition(|bytes| bytes == b"PK\x01\x02")
            .unwrap();
        archive[directory + 24..][..4].copy_from_slice(&size.to_le_bytes());
        archive
    };
    let stored = |files: &[(&str, &str)]| zip(files, CompressionMethod::STORE);
    let mut messages = Vec::new();
    for (case, file) in [
        ("truncated", archive[..60].to_vec()),
        ("understated size", with_size(20)),
        ("1 GiB", with_size(1 << 30)),
        ("201 files", stored(&[("a.csv", ""); 201])),
        ("workbook", stored(&[("xl/workbook.xml", "")])),
        (
            "invalid date",
            stored(&[("a.csv", "date,visitors\nsoon,1")]),
        ),
    ] {
        let error = read(Plausible, file).unwrap_err();
        messages.push(format!("{case} => {error}"));
    }
    ringtail_testkit::assert_wording("invalid_archives", messages.join("\n"));
}

#[test]
fn a_large_export_is_split_into_commands() {
    let rows = (0..900).map(|row| format!("2024-01-0{},{row:x>1500},1\n", row % 9 + 1));
    let export = read(
        Plausible,
        format!("date,name,events\n{}", String::from_iter(rows)),
    )
    .unwrap();
    let tables = export
        .commands()
        .into_iter()
        .map(|command| command.tables.len());
    assert_eq!(Vec::from_iter(tables), [6, 3]);
}
