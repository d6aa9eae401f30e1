use serde_json::json;

use super::*;

const VISIT: &str = "idsite=shop&rec=1&_id=a&url=https://shop.example/";

#[actix_web::test]
async fn the_parameters_decide_the_kind_of_an_event() {
    let items = form(&[(
        "ec_items",
        r#"[["M","Mug",["Home","Tea"],19.9,2],["P",false,false,"1",false]]"#,
    )]);
    let requests = [
        "action_name=Home&urlref=https://www.google.com/&dimension1=pro".to_owned(),
        "action_name=Home&ping=1".to_owned(),
        "uid=u&e_c=Account&e_a=Login&e_v=2&ca=1".to_owned(),
        "link=https://other.example/".to_owned(),
        "search=wok".to_owned(),
        "c_n=Banner".to_owned(),
        "idgoal=3&revenue=2.5".to_owned(),
        format!("idgoal=0&revenue=40.8&{items}"),
        format!("idgoal=0&ec_id=7&revenue=40.8&{items}"),
        "idgoal=0&ec_id=8&revenue=1&ec_items=[[".to_owned(),
        "cdt=noon".to_owned(),
    ];
    let requests = requests.map(|request| format!("?{VISIT}&{request}"));
    let sent = TestGateway::new()
        .exchange(post("/matomo.php", json!({"requests": requests})))
        .await;
    assert_eq!(
        sent.json(),
        json!({"status": "success", "tracked": 10, "invalid": 1, "invalid_indices": [10]})
    );
    assert_eq!(sent.header("x-ringtail-left-out"), "items");
    assert_eq!(
        sent.lines(),
        [
            "pageview / visitor=a from=Google title=Home dimension1:pro",
            "engagement / visitor=a",
            "Login / visitor=a user=u category:Account value:2",
            "Outbound Link: Click / visitor=a url:https://other.example/",
            "search / visitor=a search=wok",
            "Goal 3 / visitor=a 2.5 EUR",
            "add_to_cart / visitor=a [M|Mug|Home|2x19.9] [P|||1x1]",
            "purchase / visitor=a 40.8 EUR order=7 [M|Mug|Home|2x19.9] [P|||1x1]",
            "purchase / visitor=a 1 EUR order=8",
        ]
    );
}

#[actix_web::test]
async fn an_event_has_the_same_id_in_every_transport() {
    let timed = format!("{VISIT}&cdt=2026-11-21+11:59:00");
    let object = json!({"idsite": "shop", "_id": "a", "url": "https://shop.example/", "cdt": NOW / 1_000 - 60});
    let harness = TestGateway::new();
    let mut ids = Vec::new();
    for (request, status, content_type) in [
        (
            get(&format!("/matomo.php?{timed}&rand=1")),
            200,
            "image/gif",
        ),
        (
            post("/piwik.php?send_image=0", format!("{timed}&rand=2")),
            204,
            "",
        ),
        (
            post(
                "/matomo.php",
                json!({"requests": [format!("https://old.example/matomo.php?{timed}")]}),
            ),
            200,
            "application/json",
        ),
        (
            post("/matomo.php", json!({"requests": [object]})),
            200,
            "application/json",
        ),
    ] {
        let sent = harness.exchange(request).await;
        assert_eq!(
            (sent.status, sent.header("content-type"), sent.ages()),
            (status, content_type, vec![60])
        );
        ids.extend(sent.ids());
    }
    ids.dedup();
    assert_eq!(ids.len(), 1);
}

#[actix_web::test]
async fn a_crawler_that_loads_the_image_is_a_bot() {
    let request = get("/matomo.php?idsite=example&rec=1&url=https://example.com/");
    let sent = TestGateway::new()
        .exchange(request.insert_header(("user-agent", "Googlebot-Image/1.0")))
        .await;
    assert_eq!(sent.header("x-ringtail-dropped"), "bot");
}

#[actix_web::test]
async fn an_app_names_its_campaign_in_parameters() {
    let request = get("/matomo.php?idsite=example&_id=a&e_a=tap&_rcn=spring");
    let sent = TestGateway::new().exchange(request).await;
    assert_eq!(&*sent.event(0).acquisition.utm_campaign, "spring");
}

#[actix_web::test]
async fn an_image_without_a_url_counts_for_its_referring_page() {
    let request = from_browser(get("/matomo.php?idsite=example&rec=1"));
    let request = request.insert_header(("referer", "https://example.com/a?b=1&utm_source=radio"));
    assert_eq!(
        TestGateway::new().exchange(request).await.lines(),
        ["pageview /a from=radio"]
    );
}

#[actix_web::test]
async fn a_crawler_with_a_visitor_id_is_a_bot() {
    let agent = "Mozilla/5.0 AppleWebKit/537.36 (KHTML, like Gecko; compatible; Googlebot/2.1) Chrome/140.0.0.0 Safari/537.36";
    let request = get("/matomo.php?idsite=example&_id=a&url=https://example.com/");
    let sent = TestGateway::new()
        .exchange(request.insert_header(("user-agent", agent)))
        .await;
    assert_eq!(sent.header("x-ringtail-dropped"), "bot");
}
