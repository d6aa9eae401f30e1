//! Page views for the erasure tests.

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use serde_json::json;
use uuid::Uuid;

use crate::support::{
    TestNode,
    ring::{BROWSER, SITE},
    wait_long_for,
};

/// Jane's user id when she is signed in.
pub(crate) const JANE: &str = "jane.doe.4711";

/// A page view. Its event id is derived from `number`.
#[derive(Clone)]
pub(crate) struct PageView {
    pub(crate) site: &'static str,
    pub(crate) number: u64,
    pub(crate) page: String,
    pub(crate) visitor: String,
    pub(crate) user: &'static str,
    pub(crate) time: Option<String>,
}

pub(crate) fn view(number: u64, page: &str, visitor: &str, user: &'static str) -> PageView {
    PageView {
        site: SITE,
        number,
        page: page.to_owned(),
        visitor: visitor.to_owned(),
        user,
        time: None,
    }
}

/// Returns a page view of a visitor who is not erased.
pub(crate) fn unrelated_view(number: u64) -> PageView {
    let page = format!("/page-{}", number % 3);
    view(number, &page, &format!("visitor {}", number % 5), "")
}

impl PageView {
    pub(crate) fn id(&self) -> Uuid {
        Uuid::from_u128(u128::from(self.number) + (1 << 90))
    }
}

/// Retries until the event is accepted. The returned status shows whether it was counted or spooled.
pub(crate) async fn send(node: &TestNode, token: &str, view: &PageView) -> StatusCode {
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
    wait_long_for(async || {
        let path = "/api/v1/events";
        let (status, response) = node
            .send(Method::POST, path, Some(token), body.clone())
            .await;
        ensure!(
            status == StatusCode::OK || status == StatusCode::ACCEPTED,
            "{status} {response}"
        );
        Ok(status)
    })
    .await
}
