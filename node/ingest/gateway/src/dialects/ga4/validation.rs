//! `/debug/mp/collect`: lists the problems of a Measurement Protocol request, and stores nothing.

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use ringtail_proto::{QUEUED_DAYS_MAX, Vendor, is_placeholder_id};
use serde::Serialize;
use serde_json::json;

use super::measurement::{credential, read, split};
use crate::{
    CollectError, Gateway,
    dialect::Dialect,
    http::cors_response,
    intake::{Deliverable, Intake},
    sdk::{DerivedIds, Document, Query, Refusal, SdkEvent, SdkSender, Value, body_text},
    steps::limits,
};

/// The validation endpoint of the Measurement Protocol.
pub(crate) struct ValidationDialect;

/// The problems of a request.
#[derive(Default, Serialize)]
pub(crate) struct ValidationMessages(Vec<ValidationMessage>);

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ValidationMessage {
    field_path: String,
    description: String,
    validation_code: &'static str,
}

impl Dialect for ValidationDialect {
    const NAME: &'static str = "ga4";
    const PATHS: &'static [&'static str] = &["/debug/mp/collect", "/_debug_/mp/collect"];
    const IS_VENDOR: bool = true;

    type Events = ValidationMessages;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<ValidationMessages, CollectError> {
        intake.has_hits = true;
        let mut messages = ValidationMessages::default();
        match messages.check_request(
            &Query::parse(request.query_string()),
            &body_text(body),
            intake,
        ) {
            Err(CollectError::Malformed { field, message }) => {
                messages.add(field, message, "VALUE_INVALID")
            }
            other => other?,
        }
        Ok(messages)
    }

    fn respond(request: &HttpRequest, messages: ValidationMessages) -> HttpResponse {
        cors_response(request, StatusCode::OK).json(json!({"validationMessages": messages}))
    }
}

impl Deliverable for ValidationMessages {
    type Outcome = Self;

    async fn deliver(self, _: &Gateway) -> Result<Self, CollectError> {
        Ok(self)
    }
}

impl ValidationMessages {
    fn check_request(
        &mut self,
        query: &Query<'_>,
        body: &str,
        intake: &Intake<'_>,
    ) -> Result<(), CollectError> {
        let (gateway, context) = (intake.gateway, intake.envelope);
        let addresses = gateway.resolve_addresses(context, true);
        gateway.check_address_rate(addresses.0, 1)?;
        let admission = gateway.admit_credential(Vendor::Ga4, credential(query), context);
        let admission = admission.map_err(|refusal| match refusal {
            Refusal::UnknownSource(_) => {
                CollectError::malformed("measurement_id", refusal.message())
            }
            Refusal::WrongSecret(_) => CollectError::malformed("api_secret", refusal.message()),
        })?;
        let document = Document::parse("body", body)?;
        let (person, events) = split(document.root(), intake)?;
        gateway.check_address_rate(addresses.0, events.len().saturating_sub(1))?;
        if !person.visitor.is_present() {
            self.add("client_id", "is required", "VALUE_REQUIRED");
        }
        if events.is_empty() {
            self.add("events", "must have at least one event", "VALUE_REQUIRED");
        }
        let sender = SdkSender {
            vendor: Vendor::Ga4,
            context,
            site: &admission.site,
            is_trusted: admission.is_trusted,
            addresses,
            receipt: gateway.enricher.clock.now(),
        };
        for (position, event) in events.into_iter().enumerate() {
            let path = format!("events[{position}]");
            self.check_name(&path, event.get("name"));
            self.check_event(&path, read(&person, event), &sender);
        }
        Ok(())
    }

    /// Applies Google's rule, so that a team's tests of its events keep their results.
    fn check_name(&mut self, path: &str, name: Value<'_>) {
        let name = name.text();
        let is_valid = name.starts_with(char::is_alphabetic)
            && name
                .chars()
                .all(|letter| letter.is_alphanumeric() || letter == '_')
            && !limits::is_longer(&name, 40);
        if !is_valid && !name.is_empty() {
            let description = "GA4 requires a name of at most 40 letters, digits and underscores that starts with a \
                               letter; Ringtail accepts any name of up to 120 characters";
            self.add(path, description, "NAME_INVALID");
        }
    }

    fn check_event<'a>(&mut self, path: &str, event: SdkEvent<'a>, sender: &SdkSender<'a>) {
        let hit = match sender.hit(event, &mut DerivedIds::default()) {
            Ok(Some(hit)) => hit,
            Ok(None) => return,
            Err(error) => return self.add(path, error.error, "VALUE_INVALID"),
        };
        let reason =
            limits::check_fields(&hit).and_then(|()| limits::check_time(&hit, sender.receipt));
        if let Some((field, message)) = reason
            .err()
            .and_then(|reason| limits::explain(&hit, reason))
        {
            self.add(path, format!("{field}: {message}"), "VALUE_INVALID");
        } else if hit
            .time
            .is_some_and(|time| sender.receipt.0 - time.0 > QUEUED_DAYS_MAX * 86_400_000)
        {
            self.add(
                path,
                format!("time: is more than {QUEUED_DAYS_MAX} days ago"),
                "VALUE_OUT_OF_BOUNDS",
            );
        }
        if reason.is_ok()
            && hit
                .order_id()
                .is_some_and(|id| is_placeholder_id(id.as_bytes()))
        {
            let description =
                "transaction_id: is a placeholder, so copies of the order cannot be recognized";
            self.add(path, description, "VALUE_INVALID");
        }
        if !hit.ignored_fields.is_empty() {
            let description = format!(
                "the event counts without its invalid {}",
                hit.ignored_fields
            );
            self.add(path, description, "VALUE_INVALID");
        }
    }

    fn add(&mut self, path: &str, description: impl Into<String>, validation_code: &'static str) {
        self.0.push(ValidationMessage {
            field_path: path.to_owned(),
            description: description.into(),
            validation_code,
        });
    }
}
