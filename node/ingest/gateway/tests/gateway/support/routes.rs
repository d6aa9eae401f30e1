//! Sends single events through either JSON route, and returns the outcomes in one form.

use actix_web::{App, test, web};
use ringtail_gateway::configure;
use ringtail_proto::Event;
use serde_json::{Value, json};

use super::{BROWSER, TestGateway};

pub type Headers<'a> = &'a [(&'static str, &'static str)];

#[derive(Clone, Copy, Debug)]
pub enum Route {
    Beacon,
    Batch,
}

/// An event that reached the sink, and the fields that the response lists as left out.
#[derive(Debug)]
pub struct Delivery {
    pub event: Event,
    pub left_out: String,
}

impl Delivery {
    pub fn extras(&self) -> Value {
        serde_json::from_str(self.event.extras.as_deref().unwrap_or("null")).unwrap()
    }
}

impl TestGateway {
    /// Sends a `purchase` from a browser in the US. `headers` and `fields` override these defaults. Fails with the
    /// response's message if nothing reaches the sink.
    pub async fn deliver(
        &self,
        route: Route,
        site: &str,
        headers: Headers<'_>,
        fields: &Value,
    ) -> Result<Delivery, String> {
        let mut event = json!({"name": "purchase", "url": format!("https://{site}/")});
        for (name, value) in fields.as_object().unwrap() {
            event[name] = value.clone();
        }
        let (path, body) = match route {
            Route::Beacon => ("/api/event", event),
            Route::Batch => ("/api/v1/events", json!({"site": site, "events": [event]})),
        };
        let mut request = test::TestRequest::post()
            .uri(path)
            .peer_addr(([8, 8, 8, 8], 1).into())
            .insert_header(("user-agent", BROWSER))
            .set_json(body);
        for header in headers {
            request = request.insert_header(*header);
        }
        let gateway = web::Data::from(self.gateway.clone());
        let app =
            test::init_service(App::new().configure(|config| configure(config, gateway))).await;
        let response = test::call_service(&app, request.to_request()).await;
        let header = response.headers().get("x-ringtail-left-out").cloned();
        let body: Value =
            serde_json::from_slice(&test::read_body(response).await).unwrap_or_default();
        let stored = self.sink.events.lock().unwrap().pop();
        let (_, event) = stored.ok_or_else(|| error_message(&body))?;
        let parts = body["left_out"][0]["parts"]
            .as_array()
            .into_iter()
            .flatten();
        let mut parts: Vec<_> = parts.filter_map(Value::as_str).collect();
        parts.extend(header.iter().map(|header| header.to_str().unwrap()));
        Ok(Delivery {
            event,
            left_out: parts.join(", "),
        })
    }
}

fn error_message(body: &Value) -> String {
    match body["errors"]
        .as_object()
        .and_then(|errors| errors.iter().next())
    {
        Some((field, messages)) => format!("{field}: {}", messages[0].as_str().unwrap()),
        None => {
            let dropped = &body["dropped"][0];
            let message = dropped["error"].as_str().or(dropped["reason"].as_str());
            message.unwrap().to_owned()
        }
    }
}
