//! The explanations in a list of visits.

use ringtail_testkit::assert_wording;

use super::*;

/// The link, the referrer, and parts of the expected rules for the source and the channel.
#[rustfmt::skip]
const ARRIVALS: [[&str; 4]; 8] = [
    ["/", "", "no utm_source and no external referrer", "Direct applies"],
    ["/", "https://www.google.de/", "google.de, which the list of known sources names Google", "Organic Search applies"],
    ["/", "https://blog.example/post", "blog.example/post, which is not in the list", "Referral applies"],
    ["/?utm_source=facebook&utm_medium=cpc", "https://www.google.de/", "utm_source “facebook”", "Paid Social applies"],
    ["/?gclid=1", "https://www.google.de/", "The referrer was google.de", "implies the medium “cpc”"],
    ["/?msclkid=1", "", "probably came from a click id", "Paid Search applies"],
    ["/?dclid=1", "", "probably came from a click id", "implies the medium “display”"],
    ["/?ref=newsletter", "", "probably came from the parameter “ref”", "Email applies"],
];

async fn assert_rule(node: &TestNode, visitor: usize, field: &str, expected: &str) {
    let list = analyze(node, "visits", json!({"visitor": visitor.to_string()})).await;
    let rule = list["visits"][0][field].as_str();
    assert!(
        rule.is_some_and(|rule| rule.contains(expected)),
        "{expected}: {list}"
    );
}

#[tokio::test]
async fn visits_name_the_built_in_rules_and_the_rules_of_the_site() {
    let arrivals = ARRIVALS.iter().enumerate();
    let events = arrivals.clone().map(|(visitor, [link, referrer, ..])| {
        event(&visitor.to_string(), 1, link, json!({"referrer": referrer}))
    });
    let node = node_with(Host::InProcess, &events.collect::<Vec<_>>()).await;
    for (visitor, [_, _, source, channel]) in arrivals {
        assert_rule(&node, visitor, "source_rule", source).await;
        assert_rule(&node, visitor, "channel_rule", channel).await;
    }

    let file = tempfile::NamedTempFile::new().unwrap();
    let rules = "[[channels]]\nchannel = 'Blogs'\nreferrer_host = 'blog.*'\n\
        [[channels]]\nchannel = 'Ads'\nwas = 'Paid Search'\n";
    std::fs::write(&file, rules).unwrap();
    cli(
        &node,
        &["reprocess", "--rules", file.path().to_str().unwrap()],
    );
    assert_rule(&node, 2, "channel_rule", "Referral applies").await;
    wait_until(async || {
        node.cli(&["reprocess", "switch", "--site", SITE])
            .status
            .success()
    })
    .await;
    assert_rule(&node, 1, "channel_rule", "Organic Search applies").await;
    assert_rule(
        &node,
        2,
        "channel_rule",
        "Rule 1 of the site's own channel rules assigns “Blogs”",
    )
    .await;
    assert_rule(
        &node,
        4,
        "channel_rule",
        "Rule 2 of the site's own channel rules assigns “Ads”",
    )
    .await;
}

#[tokio::test]
async fn visits_list_dropped_events_with_the_time_that_they_cover() {
    let node = shop(Host::InProcess).await;
    let bot = event(
        "e",
        0,
        "/",
        json!({"user_agent": "Googlebot/2.1 (+http://www.google.com/bot.html)"}),
    );
    let spam = event("f", 0, "/", json!({"referrer": "https://semalt.com/"}));
    send(
        &node,
        &[bot.clone(), bot, spam, event("d", 0, "/", json!({}))],
    )
    .await;
    let list = analyze(&node, "visits", json!({"filters": [page("/cart")]})).await;
    let left_out = &list["left_out"];
    assert_eq!(
        column(left_out, "reason"),
        ["filtered", "bot", "spam_referrer"]
    );
    assert_eq!(column(left_out, "count"), [1, 2, 1]);
    assert!(
        left_out[1]["explanation"]
            .as_str()
            .unwrap()
            .contains("whole history")
    );
    assert_wording(
        "analysis_rule_for_visits",
        left_out[2]["explanation"].as_str().unwrap(),
    );
}
