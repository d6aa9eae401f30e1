//! Access logs as people have them, through the command line into a real node.

use std::{io::Write as _, path::Path};

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::TestNode;

const AGENT: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
const REFUSED: Option<i32> = Some(4);

/// A combined line; the minute counts from 9:00.
fn line(day: u32, minute: u32, client: &str, path: &str) -> String {
    let (hour, minute) = (9 + minute / 60, minute % 60);
    format!(
        "{client} - - [{day:02}/Mar/2026:{hour:02}:{minute:02}:00 +0000] \"GET {path} HTTP/1.1\" 200 512 \"-\" \"{AGENT}\"\n"
    )
}

/// What a command said.
struct Said {
    code: Option<i32>,
    counts: Value,
    remarks: String,
}

/// A node and the site of one test.
struct Stand<'a> {
    node: &'a TestNode,
    site: &'a str,
}

impl<'a> Stand<'a> {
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

    fn run(&self, arguments: &[&str]) -> Said {
        let begin = ["import", "access-log", "--json", "--site", self.site];
        let output = self.node.cli(&[&begin, arguments].concat());
        Said {
            code: output.status.code(),
            counts: serde_json::from_slice(&output.stdout).unwrap_or_default(),
            remarks: String::from_utf8(output.stderr).unwrap(),
        }
    }

    #[track_caller]
    fn import(&self, arguments: &[&str]) -> Value {
        let said = self.run(arguments);
        assert_eq!(said.code, Some(0), "{}", said.remarks);
        said.counts
    }

    /// Visitors, visits and page views.
    async fn numbers(&self) -> Value {
        self.ask(json!(["visitors", "visits", "pageviews"])).await
    }

    async fn ask(&self, metrics: Value) -> Value {
        let query = json!({"site_id": self.site, "metrics": metrics, "date_range": "all"});
        self.node.metrics(query).await
    }
}

#[tokio::test]
async fn a_log_gives_the_same_numbers_however_it_comes() {
    let node = TestNode::start();
    let reader = |day, minute| line(day, minute, "192.0.2.1", &format!("/{day}-{minute}"));
    // One visit over midnight is the hardest to keep whole: the days are cut within it.
    let night = reader(10, 14 * 60 + 50) + &reader(10, 14 * 60 + 58);
    let morning = reader(10, 14 * 60 + 59).replace("10/Mar/2026:23:59:00", "11/Mar/2026:00:05:00")
        + &reader(11, 5)
        + &line(11, 6, "192.0.2.2", "/");
    let whole = format!("{night}{morning}");
    let expect = json!([2, 3, 5]);

    let at_once = Stand::new(&node, "at-once.test").await;
    at_once.import(&[&at_once.write("log", &whole)]);
    assert_eq!(at_once.numbers().await, expect);

    let growing = Stand::new(&node, "growing.test").await;
    for (end, _) in whole.match_indices('\n') {
        let counts = growing.import(&[&growing.write("log", &whole[..=end])]);
        assert_eq!(counts["accepted"], 1, "{counts}");
    }
    assert_eq!(growing.numbers().await, expect);

    for (site, arguments) in [
        ("rotated.test", vec![]),
        ("named.test", vec!["--source", "web"]),
    ] {
        let rotated = Stand::new(&node, site).await;
        for (name, day) in [("log.1", &night), ("log", &morning)] {
            rotated.import(&[&arguments[..], &[&rotated.write(name, day)]].concat());
        }
        assert_eq!(rotated.numbers().await, expect, "{site}");
        // Then the whole month, and a day again out of its middle.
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
        assert_eq!(rotated.numbers().await, expect, "{site}");
    }
    assert_eq!(
        at_once.ask(json!(["bounce_rate", "visit_duration"])).await,
        growing.ask(json!(["bounce_rate", "visit_duration"])).await
    );
}

#[tokio::test]
async fn a_half_written_line_waits_and_repeats_of_a_line_stay() {
    let node = TestNode::start();
    let stand = Stand::new(&node, "half.test").await;
    let whole: String = (0..5)
        .map(|minute| line(10, minute, "192.0.2.1", "/"))
        .collect();
    let said = stand.run(&[&stand.write("log", &whole[..whole.len() - 60])]);
    assert_eq!(said.counts["accepted"], 4, "{}", said.remarks);
    assert_eq!(said.counts["unfinished"], 1, "{}", said.remarks);
    assert_eq!(stand.import(&[&stand.write("log", &whole)])["accepted"], 1);
    // The end of the last line may come later than the rest of it.
    let repeat = line(10, 5, "192.0.2.1", "/");
    assert_eq!(
        stand.import(&[&stand.write("log", format!("{whole}{}", repeat.trim_end()))])["accepted"],
        1
    );
    let log = format!("{whole}{repeat}{repeat}{repeat}");
    assert_eq!(stand.import(&[&stand.write("log", &log)])["accepted"], 2);
    assert_eq!(
        stand.import(&[&stand.write("copy", format!("{}{log}", line(9, 0, "192.0.2.1", "/")))])["accepted"],
        1
    );
    assert_eq!(stand.numbers().await, json!([1, 2, 9]));
}

#[tokio::test]
async fn an_import_goes_on_only_from_where_it_stands() {
    let node = TestNode::start();
    let stand = Stand::new(&node, "log.test").await;
    let page = |path: &str| line(17, 0, "192.0.2.1", path);
    let first = page("/a") + &page("/a");
    let import = |content: &str| stand.import(&[&stand.write("log", content)]);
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
    // Another log that begins with the same line: what is known of it counts no more.
    let counts = import(&(page("/a") + &page("/other") + &page("/c") + &page("/d") + &page("/e")));
    assert_eq!(
        (&counts["accepted"], &counts["duplicates"]),
        (&json!(4), &json!(1))
    );
    assert_eq!(stand.ask(json!(["pageviews"])).await, json!([7]));
    let path = "/api/v1/imports/lines?site=log.test&source=s&after_line=5&after_hash=";
    let path = format!("{path}{}", "0".repeat(64));
    let (status, _) = node
        .send(Method::POST, &path, Some(&node.token()), page("/z"))
        .await;
    assert_eq!(status, StatusCode::CONFLICT);
}

/// The same log, as other programs save it.
fn saved_again(log: &str) -> Vec<(&'static str, Vec<u8>)> {
    let utf_16 = |text: &str| {
        text.encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>()
    };
    let packed = |write: &dyn Fn(&mut Vec<u8>)| {
        let mut bytes = Vec::new();
        write(&mut bytes);
        bytes
    };
    vec![
        ("as it was", log.into()),
        ("mark", format!("\u{feff}{log}").into()),
        ("UTF-16", utf_16(&format!("\u{feff}{log}"))),
        ("UTF-16 without mark", utf_16(log)),
        ("CRLF", log.replace('\n', "\r\n").into()),
        ("old Mac", log.replace('\n', "\r").into()),
        ("blank lines", log.replace('\n', "\n\n").into()),
        ("no last line end", log.trim_end().into()),
        ("other blanks", log.replace(' ', "\u{a0}").into()),
        (
            "gz",
            packed(&|bytes| {
                let mut writer = flate2::write::GzEncoder::new(bytes, flate2::Compression::fast());
                writer.write_all(log.as_bytes()).unwrap();
                writer.finish().unwrap();
            }),
        ),
        (
            "bz2",
            packed(&|bytes| {
                let mut writer = bzip2::write::BzEncoder::new(bytes, bzip2::Compression::fast());
                writer.write_all(log.as_bytes()).unwrap();
                writer.finish().unwrap();
            }),
        ),
        ("zst", zstd::encode_all(log.as_bytes(), 1).unwrap()),
        ("xz", XZ.to_vec()),
    ]
}

/// [`LOG`] as `xz` packs it.
const XZ: &[u8] = include_bytes!("import.log.xz");
const LOG: &str = include_str!("import.log");

#[tokio::test]
async fn a_log_that_was_saved_again_says_the_same() {
    let node = TestNode::start();
    for (number, (name, bytes)) in saved_again(LOG).into_iter().enumerate() {
        let site = format!("s{number}.test");
        let stand = Stand::new(&node, &site).await;
        stand.import(&[&stand.write("log", bytes)]);
        assert_eq!(stand.numbers().await, json!([2, 2, 3]), "{name}");
    }
}

#[tokio::test]
async fn days_whose_logs_begin_alike_are_told_apart() {
    let node = TestNode::start();
    let stand = Stand::new(&node, "iis.test").await;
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
        stand.import(&[&stand.write(&format!("{number}.log"), log)])["accepted"].clone()
    });
    assert_eq!(days, [json!(5), json!(2)]);
    assert_eq!(stand.numbers().await[2], 7);
}

#[tokio::test]
async fn lines_of_other_hosts_are_left_out_and_told() {
    let node = TestNode::start();
    let (shop, blog) = (
        Stand::new(&node, "shop.test").await,
        Stand::new(&node, "blog.test").await,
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
    let Said {
        code,
        counts,
        remarks,
    } = shop.run(&[&file]);
    assert_eq!(code, Some(0), "{remarks}");
    assert!(remarks.contains("--all-hosts"), "{remarks}");
    assert_eq!(counts["form"], "combined with host");
    assert_eq!(counts["dropped"], json!({"other_host": 2}));
    assert_eq!(
        counts["other_hosts"],
        json!({"alien.test": 1, "www.blog.test": 1})
    );
    assert_eq!(shop.numbers().await[2], 2);
    // Beacons may count that site already.
    assert_eq!(blog.numbers().await[2], 0);
    assert_eq!(blog.import(&[&file])["accepted"], 1);
    let empty = Stand::new(&node, "empty.test").await;
    let said = empty.run(&[&file]);
    assert_eq!(said.code, REFUSED);
    assert!(
        said.remarks.contains("no page is of empty.test"),
        "{}",
        said.remarks
    );
    assert_eq!(empty.import(&["--all-hosts", &file])["accepted"], 4);
}

#[tokio::test]
async fn a_log_that_is_not_understood_fails_and_can_be_told_how_to_be_read() {
    let node = TestNode::start();
    let stand = Stand::new(&node, "own.test").await;
    let log: String = (0..3)
        .map(|minute| format!("GET|/page{minute}|192.0.2.1|2026-03-10T10:0{minute}:00Z|{AGENT}\n"))
        .collect();
    let file = stand.write("log", log);
    let said = stand.run(&[&file]);
    assert_eq!(said.code, REFUSED);
    assert!(
        said.remarks.contains("line 1: `GET|/page0|"),
        "{}",
        said.remarks
    );
    assert!(said.remarks.contains("--format"), "{}", said.remarks);
    let said = stand.run(&["--format", "%h", &file]);
    assert!(
        said.remarks.contains("the format has no time"),
        "{}",
        said.remarks
    );
    let format = "%m|%U|%a|%{%FT%TZ}t|%{User-Agent}i";
    let trial = stand.import(&["--dry-run", "--format", format, &file]);
    assert_eq!(
        (&trial["accepted"], &trial["form"]),
        (&json!(3), &json!("own format"))
    );
    assert_eq!(stand.numbers().await, json!([0, 0, 0]), "nothing is stored");
    assert_eq!(stand.import(&["--format", format, &file])["accepted"], 3);
    assert_eq!(stand.numbers().await, json!([1, 1, 3]));
}

#[tokio::test]
async fn limits_have_an_answer() {
    let node = TestNode::start();
    let stand = Stand::new(&node, "limits.test").await;
    let long = line(10, 0, "192.0.2.1", &format!("/{}", "x".repeat(40_000)));
    let log = format!(
        "{}{long}{}",
        line(10, 0, "192.0.2.1", "/"),
        line(10, 1, "192.0.2.1", "/")
    );
    let counts = stand.import(&[&stand.write("long", log)]);
    assert_eq!(
        (&counts["accepted"], &counts["dropped"]),
        (&json!(2), &json!({"too_long": 1}))
    );
    for (name, bytes, expect) in [
        ("zip", b"PK\x03\x04".as_slice(), "zip archive"),
        (
            "broken.gz",
            b"\x1f\x8b\x08\x00 this is none",
            "cannot be read",
        ),
        ("broken.xz", b"\xfd7zXZ\x00 this is none", "cannot be read"),
    ] {
        let said = stand.run(&[&stand.write(name, bytes)]);
        assert_eq!(said.code, Some(8), "{name}: {}", said.remarks);
        assert!(said.remarks.contains(expect), "{name}: {}", said.remarks);
    }
    assert!(Path::new(&stand.write("empty", "")).exists());
    assert_eq!(stand.import(&[&stand.write("empty", "")])["lines"], 0);
}
