//! Tests of email delivered to a real SMTP server.

use jiff::ToSpan as _;
use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use super::{
    ALERTS, REPORTS, cli, delivery, has_sent,
    receivers::{SmtpServer, start_token_server},
    shop::{HOSTILE_PAGE, SITE, Shop},
    wait_for_record,
};
use crate::{
    support::{Host, TestNode, serve},
    tls::issue,
};

/// Returns the text and HTML bodies of an email, and saves both in the build folder for inspection.
fn bodies<'a>(mail: &'a Value, name: &str) -> [&'a str; 2] {
    ["text", "html"].map(|kind| {
        let body = mail[kind].as_str().unwrap();
        std::fs::write(
            format!("{}/{name}.{kind}", env!("CARGO_TARGET_TMPDIR")),
            body,
        )
        .unwrap();
        body
    })
}

#[tokio::test]
async fn weekly_and_monthly_reports_are_sent_once_and_match_queries() {
    let mut smtp = SmtpServer::start("starttls");
    let node = TestNode::start_on(Host::Process, &smtp.environment());
    let mut shop = Shop::recent(63, 70.0);
    let monday = shop.days_ago(7 + i32::from(shop.end.weekday().to_monday_zero_offset()));
    shop.forum_spike = Some(monday + 1.day());
    shop.import_into(&node).await;
    let token = node.token();
    let visitors = async |first, last| {
        let query = json!({"site_id": SITE, "metrics": ["visitors"], "date_range": [first, last]});
        node.metrics(query).await[0].to_string()
    };
    cli(
        &node,
        &[
            "report",
            "add",
            "Für <i>alle</i>",
            "--every",
            "week",
            "--mail",
            "owner@shop.test",
        ],
    );
    let mail = smtp.inbox.next().await;
    let ([text, html], headers) = (bodies(&mail, "weekly"), &mail["headers"]);
    assert_eq!(
        (&mail["to"], &headers["From"]),
        (
            &json!(["owner@shop.test"]),
            &json!("Stats <stats@stats.test>")
        )
    );
    let summary = format!(": {} visitors, ", visitors(monday, monday + 6.days()).await);
    assert!(
        headers["Subject"].as_str().unwrap().contains(&summary),
        "{headers} {summary}"
    );
    for part in [
        "on Tuesday",
        "  Sunday",
        "  Google",
        HOSTILE_PAGE,
        "https://stats.test/shop.test",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    // The source explains both the unusual day and the change of the week.
    assert!(text.matches("“forum.example”").count() >= 2, "{text}");
    assert!(
        html.contains("/&lt;b&gt;sale&lt;/b&gt;") && html.contains("Für &lt;i&gt;alle"),
        "{html}"
    );
    assert!(!html.contains("<b>") && !html.contains("<i>"), "{html}");
    wait_for_record(&node, &token, REPORTS, "Für <i>alle</i>", has_sent).await;

    let last = shop.end.first_of_month() - 1.day();
    let filters = json!([["is", "visit:source", ["DuckDuckGo"]]]);
    let query = json!({"site_id": SITE, "metrics": ["visitors"], "date_range": [last.first_of_month(), last], "filters": filters});
    let subject = format!(
        "{SITE}, {}: {} visitors",
        last.strftime("%B %Y"),
        node.metrics(query).await[0]
    );
    let node = TestNode::start_with(node.kill(), &[], &smtp.environment());
    let report =
        json!({"name": "Ducks", "every": "month", "filters": filters, "mail": ["owner@shop.test"]});
    node.admin(Method::POST, REPORTS, report).await;
    // The weekly report is checked first, so a duplicate of it would be the next email.
    let mail = smtp.inbox.next().await;
    assert!(
        mail["headers"]["Subject"]
            .as_str()
            .unwrap()
            .starts_with(&subject),
        "{subject}: {mail}"
    );
    let [text, _] = bodies(&mail, "monthly");
    assert!(
        text.contains("WEEK BY WEEK") && !text.contains("Google"),
        "{text}"
    );
}

#[tokio::test]
async fn alert_delivery_is_tracked_per_recipient() {
    let mut smtp = SmtpServer::start("tls");
    let node = TestNode::in_process_with(&smtp.environment());
    let mut shop = Shop::recent(29, 120.0);
    shop.without_google = Some(shop.days_ago(1));
    shop.import_into(&node).await;
    let mail = ["later@shop.test", "unknown@shop.test", "owner@shop.test"];
    node.admin(
        Method::POST,
        ALERTS,
        json!({"name": "Fewer visitors", "on": "drop", "mail": mail}),
    )
    .await;
    let alert = wait_for_record(&node, &node.token(), ALERTS, "Fewer visitors", has_sent).await;
    let deliveries = alert["notices"][0]["deliveries"].as_array().unwrap();
    let outcomes = deliveries
        .iter()
        .map(|delivery| json!([delivery["state"], delivery["attempts"]]));
    assert_eq!(
        Value::from_iter(outcomes),
        json!([["sent", 2], ["failed", 1], ["sent", 1]])
    );
    assert!(
        deliveries[1]["error"]
            .as_str()
            .unwrap()
            .contains("no such mailbox")
    );
    for to in [mail[2], mail[0]] {
        let mail = smtp.inbox.next().await;
        assert_eq!(
            (&mail["to"], &mail["headers"]["To"]),
            (&json!([to]), &json!(to))
        );
        assert_wording(
            "alert_subject",
            mail["headers"]["Subject"].as_str().unwrap(),
        );
        let reason = alert["notices"][0]["reason"].as_str().unwrap();
        assert!(
            bodies(&mail, "alert")
                .iter()
                .all(|body| body.contains(reason)),
            "{mail}"
        );
    }
}

#[tokio::test]
async fn untrusted_certificate_or_wrong_password_fails_delivery_with_a_reason() {
    let mut smtp = SmtpServer::start("starttls");
    let [other, key] = ["other.pem", "other.key"].map(|name| smtp.folder.path().join(name));
    issue(&other, &key);
    let wrong = smtp.folder.path().join("wrong");
    std::fs::write(&wrong, "sesame").unwrap();
    for (setting, file, expected) in [
        ("RINGTAIL_SMTP_CA_FILE", other, "certificate"),
        ("RINGTAIL_SMTP_PASSWORD_FILE", wrong, "535"),
    ] {
        let node = TestNode::in_process_with(
            &[smtp.environment(), vec![(setting, file.to_str().unwrap())]].concat(),
        );
        Shop::recent(1, 60.0).import_into(&node).await;
        cli(
            &node,
            &[
                "alert",
                "add",
                "Quiet",
                "--on",
                "silence",
                "--mail",
                "owner@shop.test",
            ],
        );
        let alert = wait_for_record(&node, &node.token(), ALERTS, "Quiet", |alert| {
            delivery(alert)["error"].is_string()
        })
        .await;
        let delivery = delivery(&alert);
        assert!(
            delivery["state"] == "waiting"
                && delivery["error"].as_str().unwrap().contains(expected),
            "{delivery}"
        );
    }
    assert_eq!(smtp.inbox.drain(), Vec::<Value>::new());
}

#[tokio::test]
async fn xoauth2_replaces_a_rejected_token_and_reuses_an_accepted_one() {
    let mut smtp = SmtpServer::start("starttls");
    let (url, mut forms) = start_token_server(vec![
        (401, json!({"error": "invalid_client"})),
        (200, json!({"access_token": "revoked", "expires_in": 3599})),
        (200, json!({"access_token": "valid", "expires_in": 3599})),
    ])
    .await;
    let secret = smtp.folder.path().join("password");
    let oauth = vec![
        ("RINGTAIL_SMTP_PASSWORD_FILE", ""),
        ("RINGTAIL_SMTP_OAUTH_TOKEN_URL", url.as_str()),
        ("RINGTAIL_SMTP_OAUTH_CLIENT_ID", "app"),
        (
            "RINGTAIL_SMTP_OAUTH_CLIENT_SECRET_FILE",
            secret.to_str().unwrap(),
        ),
    ];
    let node = TestNode::in_process_with(&[smtp.environment(), oauth].concat());
    Shop::recent(1, 60.0).import_into(&node).await;
    for (name, attempts) in [("First", 3), ("Second", 1)] {
        let alert = json!({"name": name, "on": "silence", "mail": ["owner@shop.test"]});
        node.admin(Method::POST, ALERTS, alert).await;
        let alert = wait_for_record(&node, &node.token(), ALERTS, name, has_sent).await;
        assert_eq!(delivery(&alert)["attempts"], attempts);
        assert_eq!(smtp.inbox.next().await["to"], json!(["owner@shop.test"]));
    }
    let form = "grant_type=client_credentials&client_id=app&client_secret=open+sesame\
                &scope=https%3A%2F%2Foutlook.office365.com%2F.default";
    assert_eq!(forms.drain(), vec![json!(form); 3]);
}

#[test]
fn invalid_mail_settings_prevent_startup() {
    let smtp = SmtpServer::start("starttls");
    let password = smtp.folder.path().join("password");
    let mut errors = Vec::new();
    for (name, value) in [
        ("RINGTAIL_SMTP_SERVER", "127.0.0.1"),
        ("RINGTAIL_SMTP_SECURITY", "ssl"),
        ("RINGTAIL_SMTP_SECURITY", "none"),
        ("RINGTAIL_SMTP_PASSWORD_FILE", ""),
        ("RINGTAIL_SMTP_CA_FILE", password.to_str().unwrap()),
        ("RINGTAIL_SMTP_OAUTH_CLIENT_ID", "app"),
        ("RINGTAIL_MAIL_FROM", ""),
        ("RINGTAIL_PUBLIC_URL", "stats.test"),
        ("RINGTAIL_WEBHOOK_NETWORKS", "[everywhere]"),
    ] {
        let data = tempfile::tempdir().unwrap();
        let output = serve(data.path(), &[])
            .envs(smtp.environment())
            .env(name, value)
            .output()
            .unwrap();
        let printed = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{name}: {printed}");
        errors.push(format!("{name}={value} =>\n{printed}"));
    }
    assert_wording("invalid_mail_settings", errors.concat());
}
