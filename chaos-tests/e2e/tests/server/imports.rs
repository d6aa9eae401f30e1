//! Tests of importing realistic access logs into a real node through the CLI.

use std::{io::Write as _, path::Path};

use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::support::TestNode;

const AGENT: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
const REJECTED_EXIT_CODE: Option<i32> = Some(4);

/// Returns a line in the combined log format. `minute` counts from 9:00.
fn line(day: u32, minute: u32, client: &str, path: &str) -> String {
    let (hour, minute) = (9 + minute / 60, minute % 60);
    format!(
        "{client} - - [{day:02}/Mar/2026:{hour:02}:{minute:02}:00 +0000] \"GET {path} HTTP/1.1\" 200 512 \"-\" \"{AGENT}\"\n"
    )
}

/// The result of an import command.
struct ImportOutput {
    code: Option<i32>,
    counts: Value,
    stderr: String,
}

/// A node and the site of one test.
struct ImportFixture<'a> {
    node: &'a TestNode,
    site: &'a str,
}

impl<'a> ImportFixture<'a> {
    async fn new(node: &'a TestNode, site: &'a str) -> Self {
        let body = json!({"domain": site, "timezone": "UTC"});
        node.admin(Method::POST, "/api/v1/sites", body).await;
        Self { node, site }
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> String {
        let path = self.node.path(&format!("{}-{name}", self.site));
        std::fs::write(&path, content).unwrap();
        path.to_str().unwrap().to_owned()
    }

    fn run(&self, arguments: &[&str]) -> ImportOutput {
        let command = ["import", "access-log", "--json", "--site", self.site];
        let output = self.node.cli(&[&command, arguments].concat());
        ImportOutput {
            code: output.status.code(),
            counts: serde_json::from_slice(&output.stdout).unwrap_or_default(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }

    #[track_caller]
    fn import(&self, arguments: &[&str]) -> Value {
        let result = self.run(arguments);
        assert_eq!(result.code, Some(0), "{}", result.stderr);
        result.counts
    }

    /// Returns visitors, visits and page views.
    async fn totals(&self) -> Value {
        self.query_metrics(json!(["visitors", "visits", "pageviews"]))
            .await
    }

    async fn query_metrics(&self, metrics: Value) -> Value {
        let query = json!({"site_id": self.site, "metrics": metrics, "date_range": "all"});
        self.node.metrics(query).await
    }
}

#[tokio::test]
async fn log_gives_the_same_numbers_however_it_is_split() {
    let node = TestNode::in_process();
    let reader = |day, minute| line(day, minute, "192.0.2.1", &format!("/{day}-{minute}"));
    // A visit across midnight is the hardest case, because the daily files split it.
    let night = reader(10, 14 * 60 + 50) + &reader(10, 14 * 60 + 58);
    let morning = reader(10, 14 * 60 + 59).replace("10/Mar/2026:23:59:00", "11/Mar/2026:00:05:00")
        + &reader(11, 5)
        + &line(11, 6, "192.0.2.2", "/");
    let whole = format!("{night}{morning}");
    let expected = json!([2, 3, 5]);

    let at_once = ImportFixture::new(&node, "at-once.test").await;
    at_once.import(&[&at_once.write("log", &whole)]);
    assert_eq!(at_once.totals().await, expected);

    let growing = ImportFixture::new(&node, "growing.test").await;
    for (end, _) in whole.match_indices('\n') {
        let counts = growing.import(&[&growing.write("log", &whole[..=end])]);
        assert_eq!(counts["accepted"], 1, "{counts}");
    }
    assert_eq!(growing.totals().await, expected);

    for (site, arguments) in [
        ("rotated.test", vec![]),
        ("named.test", vec!["--source", "web"]),
    ] {
        let rotated = ImportFixture::new(&node, site).await;
        for (name, day) in [("log.1", &night), ("log", &morning)] {
            rotated.import(&[&arguments[..], &[&rotated.write(name, day)]].concat());
        }
        assert_eq!(rotated.totals().await, expected, "{site}");
        // Then import the whole month, and a part from its middle again.
        let month = rotated.import(&[&arguments[..], &[&rotated.write("month", &whole)]].concat());
        assert_eq!(
            (&month["accepted"], &month["lines"]),
            (&json!(0), &json!(5)),
            "{month}"
        );
        let part = whole
            .split_inclusive('\n')
            .skip(1)
            .take(3)
            .collect::<String>();
        rotated.import(&[&rotated.write("part", part)]);
        assert_eq!(rotated.totals().await, expected, "{site}");
    }
    assert_eq!(
        at_once
            .query_metrics(json!(["bounce_rate", "visit_duration"]))
            .await,
        growing
            .query_metrics(json!(["bounce_rate", "visit_duration"]))
            .await
    );
}

#[tokio::test]
async fn half_written_line_is_deferred_and_repeated_lines_are_counted() {
    let node = TestNode::in_process();
    let fixture = ImportFixture::new(&node, "half.test").await;
    let whole: String = (0..5)
        .map(|minute| line(10, minute, "192.0.2.1", "/"))
        .collect();
    let result = fixture.run(&[&fixture.write("log", &whole[..whole.len() - 60])]);
    assert_eq!(result.counts["accepted"], 4, "{}", result.stderr);
    assert_eq!(result.counts["unfinished"], 1, "{}", result.stderr);
    assert_eq!(
        fixture.import(&[&fixture.write("log", &whole)])["accepted"],
        1
    );
    // The newline of the last line may be written later than the line itself.
    let repeat = line(10, 5, "192.0.2.1", "/");
    assert_eq!(
        fixture.import(&[&fixture.write("log", format!("{whole}{}", repeat.trim_end()))])["accepted"],
        1
    );
    let log = format!("{whole}{repeat}{repeat}{repeat}");
    assert_eq!(
        fixture.import(&[&fixture.write("log", &log)])["accepted"],
        2
    );
    assert_eq!(
        fixture.import(&[&fixture.write("copy", format!("{}{log}", line(9, 0, "192.0.2.1", "/")))])
            ["accepted"],
        1
    );
    assert_eq!(fixture.totals().await, json!([1, 2, 9]));
}

#[tokio::test]
async fn import_resumes_only_from_its_recorded_position() {
    let node = TestNode::in_process();
    let fixture = ImportFixture::new(&node, "log.test").await;
    let page = |path: &str| line(17, 0, "192.0.2.1", path);
    let first = page("/a") + &page("/a");
    let import = |content: &str| fixture.import(&[&fixture.write("log", content)]);
    assert_eq!(
        import(&first)["accepted"],
        2,
        "exact repeats of a line are real hits"
    );
    assert_eq!(
        import(&first),
        json!({"lines": 2, "accepted": 0, "duplicates": 2, "dropped": {}})
    );
    let counts = import(&(first.clone() + &page("/b") + "broken\n"));
    assert_eq!(
        (&counts["lines"], &counts["accepted"], &counts["duplicates"]),
        (&json!(4), &json!(1), &json!(2))
    );
    assert_eq!(counts["dropped"], json!({"malformed": 1}));
    assert_eq!(counts["first_unread"], json!({"line": 4, "text": "broken"}));
    // In another log that starts with the same line, the known line is not counted again.
    let counts = import(&(page("/a") + &page("/other") + &page("/c") + &page("/d") + &page("/e")));
    assert_eq!(
        (&counts["accepted"], &counts["duplicates"]),
        (&json!(4), &json!(1))
    );
    assert_eq!(
        fixture.query_metrics(json!(["pageviews"])).await,
        json!([7])
    );
    let path = "/api/v1/imports/lines?site=log.test&source=s&after_line=5&after_hash=";
    let path = format!("{path}{}", "0".repeat(64));
    let (status, _) = node
        .send(Method::POST, &path, Some(&node.token()), page("/z"))
        .await;
    assert_eq!(status, StatusCode::CONFLICT);
}

/// Returns the log in the encodings and compression formats that other programs produce.
fn encoding_variants(log: &str) -> Vec<(&'static str, Vec<u8>)> {
    let utf_16 = |text: &str| {
        text.encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>()
    };
    let compressed = |write: &dyn Fn(&mut Vec<u8>)| {
        let mut bytes = Vec::new();
        write(&mut bytes);
        bytes
    };
    vec![
        ("unchanged", log.into()),
        ("mark", format!("\u{feff}{log}").into()),
        ("UTF-16", utf_16(&format!("\u{feff}{log}"))),
        ("UTF-16 without BOM", utf_16(log)),
        ("CRLF", log.replace('\n', "\r\n").into()),
        ("old Mac", log.replace('\n', "\r").into()),
        ("blank lines", log.replace('\n', "\n\n").into()),
        ("no final newline", log.trim_end().into()),
        ("non-breaking spaces", log.replace(' ', "\u{a0}").into()),
        (
            "gz",
            compressed(&|bytes| {
                let mut writer = flate2::write::GzEncoder::new(bytes, flate2::Compression::fast());
                writer.write_all(log.as_bytes()).unwrap();
                writer.finish().unwrap();
            }),
        ),
        (
            "bz2",
            compressed(&|bytes| {
                let mut writer = bzip2::write::BzEncoder::new(bytes, bzip2::Compression::fast());
                writer.write_all(log.as_bytes()).unwrap();
                writer.finish().unwrap();
            }),
        ),
        ("zst", zstd::encode_all(log.as_bytes(), 1).unwrap()),
        ("xz", XZ.to_vec()),
    ]
}

/// [`LOG`] compressed with `xz`.
const XZ: &[u8] = include_bytes!("import.log.xz");
const LOG: &str = include_str!("import.log");

#[tokio::test]
async fn encoding_and_compression_do_not_change_the_numbers() {
    let node = TestNode::in_process();
    for (number, (name, bytes)) in encoding_variants(LOG).into_iter().enumerate() {
        let site = format!("s{number}.test");
        let fixture = ImportFixture::new(&node, &site).await;
        fixture.import(&[&fixture.write("log", bytes)]);
        assert_eq!(fixture.totals().await, json!([2, 2, 3]), "{name}");
    }
}

#[tokio::test]
async fn daily_logs_with_the_same_header_are_distinguished() {
    let node = TestNode::in_process();
    let fixture = ImportFixture::new(&node, "iis.test").await;
    let day = |day: u32, pages: u32| -> String {
        let head = format!(
            "#Software: Microsoft Internet Information Services 10.0\r\n#Version: 1.0\r\n#Date: 2026-03-{day} 09:00:00\r\n\
             #Fields: date time cs-method cs-uri-stem c-ip cs(User-Agent) sc-status\r\n"
        );
        let agent = AGENT.replace(' ', "+");
        let line =
            |page| format!("2026-03-{day} 09:{page:02}:00 GET /{page} 192.0.2.1 {agent} 200\r\n");
        head + &(0..pages).map(line).collect::<String>()
    };
    let days = [(10, 5), (11, 2)].map(|(number, pages)| {
        let log = day(number, pages);
        fixture.import(&[&fixture.write(&format!("{number}.log"), log)])["accepted"].clone()
    });
    assert_eq!(days, [json!(5), json!(2)]);
    assert_eq!(fixture.totals().await[2], 7);
}

#[tokio::test]
async fn lines_of_other_hosts_are_skipped_and_reported() {
    let node = TestNode::in_process();
    let (shop, blog) = (
        ImportFixture::new(&node, "shop.test").await,
        ImportFixture::new(&node, "blog.test").await,
    );
    let log: String = [
        "shop.test:443",
        "www.blog.test:443",
        "www.shop.test:80",
        "alien.test:443",
    ]
    .map(|host| format!("{host} {}", line(10, 0, "192.0.2.1", "/")))
    .concat();
    let file = shop.write("log", &log);
    let ImportOutput {
        code,
        counts,
        stderr,
    } = shop.run(&[&file]);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(stderr.contains("--all-hosts"), "{stderr}");
    assert_eq!(counts["form"], "combined with host");
    assert_eq!(counts["dropped"], json!({"other_host": 2}));
    assert_eq!(
        counts["other_hosts"],
        json!({"alien.test": 1, "www.blog.test": 1})
    );
    assert_eq!(shop.totals().await[2], 2);
    // The other site is not imported into, because beacons may already count its traffic.
    assert_eq!(blog.totals().await[2], 0);
    assert_eq!(blog.import(&[&file])["accepted"], 1);
    let empty = ImportFixture::new(&node, "empty.test").await;
    let result = empty.run(&[&file]);
    assert_eq!(result.code, REJECTED_EXIT_CODE);
    assert!(
        result.stderr.contains("empty.test") && result.stderr.contains("--all-hosts"),
        "{}",
        result.stderr
    );
    assert_eq!(empty.import(&["--all-hosts", &file])["accepted"], 4);
}

#[tokio::test]
async fn unrecognized_log_fails_and_can_be_imported_with_a_custom_format() {
    let node = TestNode::in_process();
    let fixture = ImportFixture::new(&node, "own.test").await;
    let log: String = (0..3)
        .map(|minute| format!("GET|/page{minute}|192.0.2.1|2026-03-10T10:0{minute}:00Z|{AGENT}\n"))
        .collect();
    let file = fixture.write("log", log);
    let result = fixture.run(&[&file]);
    assert_eq!(result.code, REJECTED_EXIT_CODE);
    assert!(
        result.stderr.contains("line 1: `GET|/page0|"),
        "{}",
        result.stderr
    );
    assert!(result.stderr.contains("--format"), "{}", result.stderr);
    let result = fixture.run(&["--format", "%h", &file]);
    assert_wording("log_format_without_time", &result.stderr);
    let format = "%m|%U|%a|%{%FT%TZ}t|%{User-Agent}i";
    let trial = fixture.import(&["--dry-run", "--format", format, &file]);
    assert_eq!(
        (&trial["accepted"], &trial["form"]),
        (&json!(3), &json!("own format"))
    );
    assert_eq!(
        fixture.totals().await,
        json!([0, 0, 0]),
        "nothing is stored"
    );
    assert_eq!(fixture.import(&["--format", format, &file])["accepted"], 3);
    assert_eq!(fixture.totals().await, json!([1, 1, 3]));
}

#[tokio::test]
async fn overlong_lines_and_unreadable_files_are_reported() {
    let node = TestNode::in_process();
    let fixture = ImportFixture::new(&node, "limits.test").await;
    let long = line(10, 0, "192.0.2.1", &format!("/{}", "x".repeat(40_000)));
    let log = format!(
        "{}{long}{}",
        line(10, 0, "192.0.2.1", "/"),
        line(10, 1, "192.0.2.1", "/")
    );
    let counts = fixture.import(&[&fixture.write("long", log)]);
    assert_eq!(
        (&counts["accepted"], &counts["dropped"]),
        (&json!(2), &json!({"too_long": 1}))
    );
    let mut errors = Vec::new();
    for (name, bytes) in [
        ("zip", b"PK\x03\x04".as_slice()),
        ("broken.gz", b"\x1f\x8b\x08\x00 this is none"),
        ("broken.xz", b"\xfd7zXZ\x00 this is none"),
    ] {
        let result = fixture.run(&[&fixture.write(name, bytes)]);
        assert_eq!(result.code, Some(8), "{name}: {}", result.stderr);
        errors.push(format!("{name} => {}", result.stderr));
    }
    assert_wording("unreadable_logs", errors.concat());
    assert!(Path::new(&fixture.write("empty", "")).exists());
    assert_eq!(fixture.import(&[&fixture.write("empty", "")])["lines"], 0);
}
