//! Drops events with a field that is too long, an invalid field that decides how they count, or an implausible time.

pub(crate) use ringtail_fields::PROPERTIES_MAX;
use ringtail_proto::{DropReason, EventRole, UnixMillis, is_placeholder_id};

use crate::{
    Hit,
    enricher::{EnrichMode, StepContext},
    ignored_fields::OptionalField,
    steps::extras::are_items_valid,
};

/// The maximum number of characters in the stored part of a page URL.
pub(crate) const URL_CHARS_MAX: usize = 2_000;
/// The maximum number of characters in an event's name.
pub(crate) const NAME_CHARS_MAX: usize = 120;
/// The maximum number of characters in a property's key.
pub(crate) const PROPERTY_KEY_CHARS_MAX: usize = 300;
/// The maximum number of characters in a property's value.
pub(crate) const PROPERTY_VALUE_CHARS_MAX: usize = 2_000;
/// The maximum number of bytes in a visitor, user or order id that a client chose.
pub(crate) const CLIENT_ID_BYTES_MAX: usize = 256;

/// The earliest accepted time, 1995-01-01, which is before any log worth importing.
const EARLIEST: UnixMillis = UnixMillis(788_918_400_000);
/// The maximum time that an event may lie in the future. Clocks are off by hours or time zones, not by days.
const AHEAD_MS_MAX: i64 = 24 * 3_600_000;

const UPGRADE_PENDING: &str =
    "cannot be counted until all nodes are upgraded; send the event again then";

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let hit = context.hit;
    check_fields(hit)?;
    // Most of a long URL is usually a query that is not stored.
    if is_longer(&hit.url, URL_CHARS_MAX) {
        let page = context.page()?;
        if is_longer(&page.path, URL_CHARS_MAX) || is_longer(&page.hostname, URL_CHARS_MAX) {
            return Err(DropReason::TooLong);
        }
    }
    if hit.time.is_none() && !matches!(context.mode, EnrichMode::Live) {
        return Err(DropReason::AbsurdTime);
    }
    check_time(hit, context.received_at)
}

/// Checks all fields except the URL and the time.
pub(crate) fn check_fields(hit: &Hit<'_>) -> Result<(), DropReason> {
    if hit.name.trim().is_empty() || invalid_field(hit).is_some() {
        return Err(DropReason::Malformed);
    }
    match long_field(hit) {
        Some(_) => Err(DropReason::TooLong),
        None => Ok(()),
    }
}

/// Checks that the time, if there is one, is plausible.
pub(crate) fn check_time(hit: &Hit<'_>, received_at: UnixMillis) -> Result<(), DropReason> {
    match hit.time {
        Some(time) if time < EARLIEST => Err(DropReason::AbsurdTime),
        // Apply replaces a time that is slightly ahead with the receive time. An import has no receive time to fall
        // back on.
        Some(time) if time.0 > received_at.0.saturating_add(AHEAD_MS_MAX) => {
            Err(DropReason::AbsurdTime)
        }
        _ => Ok(()),
    }
}

/// Returns the field that caused a drop and a description of the problem, or `None` if no field did.
pub(crate) fn explain(hit: &Hit<'_>, reason: DropReason) -> Option<(&'static str, String)> {
    let (field, message) = match reason {
        DropReason::Malformed if hit.name.trim().is_empty() => ("name", "is required"),
        DropReason::Malformed => invalid_field(hit).unwrap_or(("url", "is not a valid page URL")),
        DropReason::UpgradePending => match hit.role() {
            EventRole::Identify => ("user_id", UPGRADE_PENDING),
            EventRole::Plain => ("presence", UPGRADE_PENDING),
            _ => ("order_id", UPGRADE_PENDING),
        },
        DropReason::AbsurdTime => ("time", "is before 1995 or more than a day ahead"),
        DropReason::TooLong => {
            let page = || ("url", format!("{URL_CHARS_MAX} characters of a page"));
            let (field, limit) = long_field(hit).unwrap_or_else(page);
            return Some((field, format!("is longer than {limit}")));
        }
        _ => return None,
    };
    Some((field, message.to_owned()))
}

/// Returns an invalid field without which the event would be miscounted, and a description of the problem.
fn invalid_field(hit: &Hit<'_>) -> Option<(&'static str, &'static str)> {
    let is_ignored = |field| hit.ignored_fields.contains(field);
    if is_ignored(OptionalField::UserId) && hit.name.trim() == "identify" {
        return Some(("user_id", "must be a string of at most 256 bytes"));
    }
    let needs_order = || matches!(hit.role(), EventRole::Refund | EventRole::Update);
    if is_ignored(OptionalField::OrderId)
        || is_placeholder_id(hit.order_id()?.as_bytes()) && needs_order()
    {
        return Some((
            "order_id",
            "must be a string or a number that identifies the order",
        ));
    }
    if hit.role() == EventRole::Update && is_ignored(OptionalField::Order) {
        return Some(("order", "must have only valid fields in an update"));
    }
    // A refund without an amount refunds its items, or else the whole order.
    if hit.revenue.is_some() || hit.role() != EventRole::Refund {
        return None;
    }
    if is_ignored(OptionalField::Revenue) {
        return Some((
            "revenue",
            "must have a valid amount and currency in a refund",
        ));
    }
    let has_invalid_items =
        is_ignored(OptionalField::Items) || !are_items_valid(&hit.extras.as_ref()?.items);
    has_invalid_items.then_some(("items", "must all be valid in a refund without an amount"))
}

/// Returns the first field that exceeds its limit, and the limit.
fn long_field(hit: &Hit<'_>) -> Option<(&'static str, String)> {
    let characters = |max: usize| format!("{max} characters");
    let is_long_id = |id: &Option<&str>| id.is_some_and(|id| id.len() > CLIENT_ID_BYTES_MAX);
    if is_longer(&hit.name, NAME_CHARS_MAX) {
        return Some(("name", characters(NAME_CHARS_MAX)));
    }
    if hit.properties.len() > PROPERTIES_MAX {
        return Some(("props", format!("{PROPERTIES_MAX} entries")));
    }
    for (key, value) in &hit.properties {
        if is_longer(key, PROPERTY_KEY_CHARS_MAX) {
            return Some((
                "props",
                format!("{PROPERTY_KEY_CHARS_MAX} characters in a key"),
            ));
        }
        if is_longer(value, PROPERTY_VALUE_CHARS_MAX) {
            return Some((
                "props",
                format!("{PROPERTY_VALUE_CHARS_MAX} characters in a value"),
            ));
        }
    }
    let ids = [
        ("visitor", hit.client_id()),
        ("user_id", hit.user()),
        ("order_id", hit.order_id()),
    ];
    let long_id = ids.into_iter().find(|(_, id)| is_long_id(id));
    long_id.map(|(field, _)| (field, format!("{CLIENT_ID_BYTES_MAX} bytes")))
}

/// Returns true if the text has more than `chars_max` characters. Counts them only if the byte length exceeds the
/// limit.
pub(crate) fn is_longer(text: &str, chars_max: usize) -> bool {
    text.len() > chars_max && text.chars().count() > chars_max
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::steps::fixture::{NOW, StepFixture};

    #[test]
    fn values_at_the_limit_pass_and_larger_ones_are_dropped() {
        let fixture = StepFixture::new();
        let check = |change: &dyn Fn(&mut Hit<'_>), expected: Result<(), DropReason>| {
            let mut hit = Hit::new("example.com", "https://example.com/");
            change(&mut hit);
            assert_eq!(fixture.run(run, &hit).0, expected, "{hit:?}");
        };
        let page = |chars: usize| {
            format!(
                "https://example.com/{}",
                "a.".repeat(chars / 2) + &"b".repeat(chars % 2)
            )
        };
        check(&|hit| hit.url = page(1_999).into(), Ok(()));
        check(
            &|hit| hit.url = page(2_000).into(),
            Err(DropReason::TooLong),
        );
        // A discarded query may be long, but a stored one may not.
        let query = |name: &str| format!("https://example.com/?{name}={}", "a ".repeat(9_000));
        check(&|hit| hit.url = query("state").into(), Ok(()));
        check(&|hit| hit.url = query("q").into(), Err(DropReason::TooLong));
        check(
            &|hit| hit.url = format!("app://{}/", "a".repeat(2_001)).into(),
            Err(DropReason::TooLong),
        );
        check(&|hit| hit.url = "".into(), Ok(()));
        check(&|hit| hit.name = "n".repeat(120).into(), Ok(()));
        check(
            &|hit| hit.name = "n".repeat(121).into(),
            Err(DropReason::TooLong),
        );
        check(&|hit| hit.name = " ".into(), Err(DropReason::Malformed));
        let properties = |count: usize, key: usize, value: usize| {
            vec![("k".repeat(key).into(), "v".repeat(value).into()); count]
        };
        check(&|hit| hit.properties = properties(30, 300, 2_000), Ok(()));
        check(
            &|hit| hit.properties = properties(31, 1, 1),
            Err(DropReason::TooLong),
        );
        check(
            &|hit| hit.properties = properties(1, 301, 1),
            Err(DropReason::TooLong),
        );
        check(
            &|hit| hit.properties = properties(1, 1, 2_001),
            Err(DropReason::TooLong),
        );
        check(
            &|hit| hit.visitor = Some("v".repeat(257).into()),
            Err(DropReason::TooLong),
        );
        check(
            &|hit| hit.user_id = Some("u".repeat(257).into()),
            Err(DropReason::TooLong),
        );
        for (time, expected) in [
            (NOW.0, Ok(())),
            (NOW.0 - 400 * 86_400_000, Ok(())),
            (NOW.0 + 86_400_000, Ok(())),
            (NOW.0 + 86_400_001, Err(DropReason::AbsurdTime)),
            (0, Err(DropReason::AbsurdTime)),
            (i64::MIN, Err(DropReason::AbsurdTime)),
            (i64::MAX, Err(DropReason::AbsurdTime)),
        ] {
            check(&|hit| hit.time = Some(UnixMillis(time)), expected);
        }
    }
}
