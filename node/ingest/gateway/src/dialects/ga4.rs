//! Google Analytics 4: the requests of `gtag.js`, the Measurement Protocol and its validation endpoint.

mod gtag;
mod measurement;
mod validation;

use std::borrow::Cow;

pub(super) use gtag::GtagDialect;
pub(super) use measurement::MeasurementDialect;
pub(super) use validation::ValidationDialect;

use crate::sdk::{EventKind, SdkEvent, Value};

/// Returns the meaning of an event's name, and reads the sample of a Web Vital.
fn kind<'a>(name: Value<'a>, event: &mut SdkEvent<'a>) -> EventKind<'a> {
    match name.raw() {
        "" => EventKind::invalid("name", "is required"),
        "page_view" => EventKind::PageView,
        "screen_view" => {
            let mut properties = event.properties.iter();
            let screen = properties.find(|(key, _)| key == "screen_name");
            EventKind::Screen(screen.map_or(Value::Absent, |(_, name)| *name))
        }
        "user_engagement" | "scroll" => EventKind::Engagement,
        "LCP" | "INP" | "CLS" => {
            let number = |key: &str| {
                event
                    .properties
                    .iter()
                    .find(|(known, _)| known == key)?
                    .1
                    .number()
            };
            let Some(value) = number("metric_value").or_else(|| number("value")) else {
                return EventKind::Passive(name);
            };
            // Older examples of the web-vitals library send the CLS in whole thousandths.
            let value = if name.raw() == "CLS" && value.fract() == 0.0 {
                value / 1e3
            } else {
                value
            };
            event.vitals =
                ["LCP", "INP", "CLS"].map(|vital| (vital == name.raw()).then_some(value));
            event.properties.clear();
            EventKind::Engagement
        }
        "session_start" | "first_visit" | "first_open" => EventKind::Unmapped,
        "view_item"
        | "view_item_list"
        | "view_promotion"
        | "view_search_results"
        | "campaign_details"
        | "exception" => EventKind::Passive(name),
        _ => EventKind::Action(name),
    }
}

/// Reads an event parameter. Both protocols use the same names.
fn set_parameter<'a>(event: &mut SdkEvent<'a>, key: Cow<'a, str>, value: Value<'a>) {
    let [source, medium, campaign, content, term] = &mut event.campaign;
    match &*key {
        "page_location" => event.url = value,
        "page_path" => event.url = event.url.or(value),
        "page_referrer" => event.referrer = value,
        "page_title" => event.title = value,
        "language" => event.language = value,
        "screen_resolution" => event.screen = value,
        "search_term" => event.search_term = value,
        "percent_scrolled" => event.scroll_percent = value.number(),
        "engagement_time_msec" => event.engaged_ms = value.number(),
        "timestamp_micros" => event.time = value,
        "campaign_source" => *source = value,
        "campaign_medium" => *medium = value,
        "campaign_name" => *campaign = value,
        "campaign_content" => *content = value,
        "campaign_term" => *term = value,
        "session_id" | "session_number" | "ga_session_id" | "ga_session_number" | "debug_mode" => {}
        _ => event.add_property(key, value),
    }
}
