//! Page views of somebody.

use reqwest::{Method, StatusCode};
use serde_json::json;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::PATIENCE;
use crate::support::{
    TestNode,
    ring::{BROWSER, LOOK, SITE},
};

/// The user id that Jane has where she is logged in.
pub(crate) const JANE: &str = "jane.doe.4711";

/// A page view; the number makes its id.
#[derive(Clone)]
pub(crate) struct View {
    pub(crate) site: &'static str,
    pub(crate) number: u64,
    pub(crate) page: String,
    pub(crate) visitor: String,
    pub(crate) user: &'static str,
    pub(crate) time: Option<String>,
}

pub(crate) fn view(number: u64, page: &str, visitor: &str, user: &'static str) -> View {
    View {
        site: SITE,
        number,
        page: page.to_owned(),
        visitor: visitor.to_owned(),
        user,
        time: None,
    }
}

/// One of those who stay.
pub(crate) fn other(number: u64) -> View {
    let page = format!("/page-{}", number % 3);
    view(number, &page, &format!("visitor {}", number % 5), "")
}

impl View {
    pub(crate) fn id(&self) -> Uuid {
        Uuid::from_u128(u128::from(self.number) + (1 << 90))
    }
}

/// Sends until it is taken; says whether it is counted or waits in a spool.
pub(crate) async fn send(node: &TestNode, token: &str, view: &View) -> StatusCode {
    let begin = Instant::now();
    let mut event = json!({
        "id": view.id(),
        "name": "pageview",
        "url": format!("https://{}{}", view.site, view.page),
        "user_agent": BROWSER,
        "visitor": view.visitor,
        "user_id": view.user,
    });
    if let Some(time) = &view.time {
        event["time"] = json!(time);
    }
    let body = json!({"site": view.site, "events": [event]}).to_string();
    loop {
        let path = "/api/v1/events";
        let (status, answer) = node
            .send(Method::POST, path, Some(token), body.clone())
            .await;
        if status == StatusCode::OK || status == StatusCode::ACCEPTED {
            return status;
        }
        assert!(begin.elapsed() < PATIENCE, "{status} {answer}");
        sleep(LOOK).await;
    }
}
