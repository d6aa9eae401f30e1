//! Access logs become events with their original times.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_gateway::{ImportChunk, ImportKey, ImportOptions, Importer, LineSkipReason};
use ringtail_proto::{DropReason, EventId, VisitorId};

use crate::support::TestGateway;

/// Lines from a real server's log, and one malformed line.
const LINES: &str = r#"83.149.9.216 - - [17/May/2015:10:05:03 +0000] "GET /presentations/logstash-monitorama-2013/images/kibana-search.png HTTP/1.1" 200 203023 "http://semicomplete.com/presentations/logstash-monitorama-2013/" "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_9_1) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/32.0.1700.77 Safari/537.36"
83.149.9.216 - - [17/May/2015:10:05:12 +0000] "GET /presentations/ HTTP/1.1" 200 7697 "http://www.google.com/search?q=logstash" "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_9_1) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/32.0.1700.77 Safari/537.36"
83.149.9.216 - - [17/May/2015:10:05:12 +0000] "GET /presentations/ HTTP/1.1" 200 7697 "http://www.google.com/search?q=logstash" "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_9_1) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/32.0.1700.77 Safari/537.36"
66.249.73.135 - - [17/May/2015:11:05:32 +0000] "GET /blog/tags/ipv6 HTTP/1.1" 200 12251 "-" "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)"
50.16.19.13 - - [17/May/2015:10:05:10 +0000] "GET /blog/tags/puppet?flav=rss20 HTTP/1.1" 200 14872 "-" "-"
a broken line
192.0.2.1 - - [17/May/2015:12:05:10 +0200] "GET / HTTP/1.1" 200 14872
"#;
const AGENT: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

fn importer(harness: &TestGateway, source: &str) -> Importer {
    let site = harness.gateway.site("example.com").unwrap();
    let options = ImportOptions::default();
    harness.gateway.importer(site, source, options).unwrap()
}

/// Returns a page view line at the given second of a fixed minute.
fn line(second: u32, client: &str, path: &str) -> String {
    format!(
        "{client} - - [17/May/2015:10:05:{second:02} +0000] \"GET {path} HTTP/1.1\" 200 1 \"-\" \"{AGENT}\"\n"
    )
}

fn ids_and_visitors(chunk: &ImportChunk) -> Vec<(EventId, VisitorId)> {
    let events = chunk.events.iter();
    events.map(|event| (event.id, event.visitor)).collect()
}

#[test]
fn each_line_becomes_an_event_or_is_skipped_with_a_reason() {
    let harness = TestGateway::new();
    let chunk = importer(&harness, "access.log").enrich(LINES.as_bytes(), 1);
    assert_eq!(chunk.lines, 7);
    assert_eq!(
        chunk.skipped,
        [
            (0, LineSkipReason::Dropped(DropReason::NotAPageview)),
            (5, LineSkipReason::Dropped(DropReason::Malformed))
        ]
    );
    assert_eq!(chunk.event_lines, [1, 2, 3, 4, 6]);
    let dropped: Vec<_> = chunk.events.iter().map(|event| event.dropped).collect();
    let bot = Some(DropReason::Bot);
    assert_eq!(dropped, [None, None, bot, bot, None]);
    let (first, repeat) = (&chunk.events[0], &chunk.events[1]);
    assert_eq!(
        (first.page.as_str(), first.hostname.as_str()),
        ("/presentations/", "example.com")
    );
    assert_eq!(first.acquisition.channel.as_str(), "Organic Search");
    assert_eq!(
        (first.client.browser.as_str(), first.geo.country.as_str()),
        ("Chrome", "RU")
    );
    // The same line twice is two hits of one visitor, in the order of the file.
    assert_ne!(first.id, repeat.id);
    assert_eq!(first.visitor, repeat.visitor);
    assert_eq!(first.time.unwrap().0, 1_431_857_112_000);
    assert_eq!(repeat.time.unwrap().0, 1_431_857_112_001);
    // The common format has no user agent, so there is no bot detection.
    assert_eq!(chunk.events[4].client.browser.as_str(), "");
}

#[test]
fn ids_and_visitors_do_not_depend_on_how_the_log_is_split() {
    let harness = TestGateway::new();
    let whole = ids_and_visitors(&importer(&harness, "whole").enrich(LINES.as_bytes(), 1));
    assert!(harness.salts_file().contains("import 1/period-"));
    let ends = LINES.match_indices('\n').map(|(position, _)| position + 1);
    for split in ends {
        let (known, new) = LINES.split_at(split);
        let lines = known.matches('\n').count() as u64;
        let mut from_parts =
            ids_and_visitors(&importer(&harness, "part").enrich(known.as_bytes(), 1));
        let mut importer = importer(&harness, "another");
        importer.replay(known.as_bytes());
        from_parts.extend(ids_and_visitors(
            &importer.enrich(new.as_bytes(), 1 + lines),
        ));
        assert_eq!(from_parts, whole, "split at {split}");
    }
}

#[test]
fn equal_lines_are_identified_by_repeat_count_and_then_by_line_number() {
    let harness = TestGateway::new();
    let ids = |source: &str, log: &str| {
        let chunk = importer(&harness, source).enrich(log.as_bytes(), 1);
        let ids: Vec<EventId> = chunk.events.iter().map(|event| event.id).collect();
        ids
    };
    let (a, b) = (line(1, "192.0.2.1", "/"), line(1, "192.0.2.2", "/"));
    let merged = ids("one", &format!("{a}{b}{a}"));
    let apart = [ids("two", &format!("{a}{a}")), ids("three", &b)].concat();
    assert_eq!(merged, [apart[0], apart[2], apart[1]]);
    let many = a.repeat(1_000);
    let mut all = [ids("one", &many), ids("two", &many)].concat();
    all.sort_unstable();
    all.dedup();
    assert_eq!(all.len(), 100 + 900 + 900);
}

#[test]
fn lines_of_other_hosts_are_skipped_and_counted() {
    let harness = TestGateway::new();
    let log = [
        "example.com",
        "www.example.com:443",
        "shop.example.com",
        "web1",
        "192.0.2.99",
        "other.example",
        "foreign.example",
        "other.example:80",
    ]
    .map(|host| format!("{host} {}", line(1, "192.0.2.1", "/")))
    .concat();
    let mut own = importer(&harness, "log");
    let chunk = own.enrich(log.as_bytes(), 1);
    let hosts: Vec<_> = chunk
        .events
        .iter()
        .map(|event| event.hostname.as_str())
        .collect();
    let domain = "example.com";
    assert_eq!(hosts.len(), 5, "{hosts:?}");
    assert_eq!(
        (hosts[0], hosts[2], hosts[3], hosts[4]),
        (domain, "shop.example.com", domain, domain)
    );
    assert!(
        chunk
            .skipped
            .iter()
            .all(|(_, reason)| *reason == LineSkipReason::OtherHost)
    );
    let expected = [("foreign.example", 1), ("other.example", 2)];
    let expected: BTreeMap<String, u64> = expected
        .map(|(host, lines)| (host.to_owned(), lines))
        .into();
    assert_eq!(*own.other_hosts(), expected);
    let site = harness.gateway.site(domain).unwrap();
    let options = ImportOptions {
        takes_all_hosts: true,
        ..ImportOptions::default()
    };
    let mut all = harness.gateway.importer(site, "log", options).unwrap();
    assert_eq!(all.enrich(log.as_bytes(), 1).events.len(), 8);
}

#[test]
fn visitors_behind_proxies_are_distinguished() {
    let harness = TestGateway::new();
    let visitors = |lines: &[(&str, &str)]| {
        let line = |(client, forwarded): &(&str, &str)| {
            let line = line(1, client, "/");
            format!("{} \"{forwarded}\"\n", line.trim_end())
        };
        let log: String = lines.iter().map(line).collect();
        let chunk = importer(&harness, "log").enrich(log.as_bytes(), 1);
        let places = chunk.events.iter();
        let places = places.map(|event| event.geo.country.as_str().to_owned());
        let visitors: BTreeSet<VisitorId> = ids_and_visitors(&chunk)
            .into_iter()
            .map(|ids| ids.1)
            .collect();
        (visitors.len(), places.collect::<Vec<_>>())
    };
    let (russian, american) = ("83.149.9.216", "50.16.19.13");
    // A proxy in the server's private network, and a public one.
    for proxy in ["10.0.0.2", "162.158.1.1"] {
        assert_eq!(
            visitors(&[(proxy, russian), (proxy, american)]),
            (2, vec!["RU".to_owned(), "US".to_owned()])
        );
    }
}

#[test]
fn client_host_names_identify_visitors() {
    let harness = TestGateway::new();
    let line =
        |host: &str| format!("{host} - - [17/May/2015:10:05:03 +0000] \"GET / HTTP/1.1\" 200 1");
    let log = format!(
        "{}\r\n{}\n\n{}",
        line("a.example"),
        line("b.example"),
        line("a.example")
    );
    let mut importer = importer(&harness, "with blanks in its name");
    let chunk = importer.enrich(log.as_bytes(), 1);
    assert_eq!(
        (chunk.lines, &*chunk.skipped),
        (4, &[(2, LineSkipReason::Blank)][..])
    );
    let visitors: Vec<_> = chunk.events.iter().map(|event| event.visitor).collect();
    assert_eq!(visitors[0], visitors[2]);
    assert_ne!(visitors[0], visitors[1]);
    assert_eq!(importer.enrich(b"", 1).lines, 0);
}

#[test]
fn two_nodes_that_share_a_key_see_the_same_visitors() {
    let (first, second) = (TestGateway::new(), TestGateway::new());
    let visitors = |harness: &TestGateway| {
        ids_and_visitors(&importer(harness, "access.log").enrich(LINES.as_bytes(), 1))
    };
    let id = first.gateway.site("example.com").unwrap().id();
    let period = first.gateway.import_period();
    let key = first.gateway.import_key(id, period).unwrap();
    let adopt = |key| second.gateway.adopt_import_key(id, period, key).unwrap();
    adopt(ImportKey::from_bytes(key.to_bytes()));
    assert_eq!(visitors(&first), visitors(&second));
    // An existing key is not replaced.
    adopt(ImportKey::from_bytes([7; 16]));
    assert_eq!(visitors(&first), visitors(&second));
}

#[test]
fn dry_run_stores_nothing() {
    let harness = TestGateway::new();
    let site = harness.gateway.site("example.com").unwrap();
    let mut dry_run = harness
        .gateway
        .dry_run_importer(site, ImportOptions::default());
    assert_eq!(dry_run.enrich(LINES.as_bytes(), 1).events.len(), 5);
    assert_eq!(dry_run.format(), Some("combined"));
    assert!(!harness.salts_file().contains("import"));
}
