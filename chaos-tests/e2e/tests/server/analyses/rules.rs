//! The explanations in a list of visits.

use ringtail_testkit::assert_wording;

use super::*;

/// The link, the referrer and the channel or medium that the rule for the channel must name.
#[rustfmt::skip]
const ARRIVALS: [[&str; 3]; 8] = [
    ["/", "", "Direct"],
    ["/", "https://www.google.de/", "Organic Search"],
    ["/", "https://blog.example/post", "Referral"],
    ["/?utm_source=facebook&utm_medium=cpc", "https://www.google.de/", "Paid Social"],
    ["/?gclid=1", "https://www.google.de/", "“cpc”"],
    ["/?msclkid=1", "", "Paid Search"],
    ["/?dclid=1", "", "“display”"],
    ["/?ref=newsletter", "", "Email"],
];

/// Returns the rules for the source and the channel of a visitor's visit. The latter must name `expected`.
async fn explain(node: &TestNode, visitor: usize, expected: &str) -> String {
    let list = analyze(node, "visits", json!({"visitor": format!("v{visitor}")})).await;
    let [source, channel] =
        ["source_rule", "channel_rule"].map(|field| list["visits"][0][field].as_str().unwrap());
    assert!(channel.contains(expected), "{expected}: {list}");
    format!("{source} | {channel}")
}

#[tokio::test]
async fn visits_name_the_built_in_rules_and_the_rules_of_the_site() {
    let arrivals = ARRIVALS.iter().enumerate();
    let events = arrivals.clone().map(|(visitor, [link, referrer, ..])| {
        event(
            &format!("v{visitor}"),
            1,
            link,
            json!({"referrer": referrer}),
        )
    });
    let node = node_with(Host::InProcess, &events.collect::<Vec<_>>()).await;
    let mut explanations = Vec::new();
    for (visitor, [link, referrer, channel]) in arrivals {
        let explanation = explain(&node, visitor, channel).await;
        explanations.push(format!("{link} {referrer:?} => {explanation}"));
    }
    assert_wording("built_in_source_rules", explanations.join("\n"));

    let file = tempfile::NamedTempFile::new().unwrap();
    let rules = "[[channels]]\nchannel = 'Blogs'\nreferrer_host = 'blog.*'\n\
        [[channels]]\nchannel = 'Ads'\nwas = 'Paid Search'\n";
    std::fs::write(&file, rules).unwrap();
    cli(
        &node,
        &["reprocess", "--rules", file.path().to_str().unwrap()],
    );
    explain(&node, 2, "Referral").await;
    wait_until(async || {
        node.cli(&["reprocess", "switch", "--site", SITE])
            .status
            .success()
    })
    .await;
    explain(&node, 1, "Organic Search").await;
    assert_wording("first_channel_rule", explain(&node, 2, "Rule 1").await);
    assert_wording("second_channel_rule", explain(&node, 4, "Rule 2").await);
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
