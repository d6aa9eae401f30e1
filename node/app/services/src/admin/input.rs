//! Converts typed or pasted domains and patterns to their stored form.

use ringtail_api_model::SitePatch;
use ringtail_gateway::stored_page_name;
use ringtail_metadata::{Domain, GoalCondition};
use serde_json::{Map, Value};

use crate::error::ApiError;

/// Returns the host of a web address. Other text is returned unchanged, to be validated as a domain.
pub(crate) fn host_of(text: &str) -> &str {
    let text = text.trim();
    let is_web = |scheme: &str| {
        ["http", "https"]
            .iter()
            .any(|web| web.eq_ignore_ascii_case(scheme))
    };
    match text.split_once("://") {
        Some((scheme, rest)) if is_web(scheme) => {
            let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
            let host = authority.rsplit('@').next().unwrap_or_default();
            host.split(':').next().unwrap_or_default()
        }
        _ => text.strip_suffix('/').unwrap_or(text),
    }
}

/// Returns the part of a change that belongs to the site's settings record.
pub(super) fn config_patch(change: &SitePatch) -> Map<String, Value> {
    let list = |list: &Option<Vec<String>>, normalize: fn(&str) -> String| {
        Some(
            list.as_ref()?
                .iter()
                .map(|entry| normalize(entry.trim()))
                .collect(),
        )
    };
    let host = |entry: &str| Domain::normalise(host_of(entry)).into_owned();
    let currency = |code: &str| Value::String(code.trim().to_ascii_uppercase());
    let settings: [(&str, Option<Value>); 12] = [
        ("client_ids", change.client_ids.map(Value::Bool)),
        ("sales_need_key", change.sales_need_key.map(Value::Bool)),
        ("currency", change.currency.as_deref().map(currency)),
        ("mask_urls", change.mask_urls.map(Value::Bool)),
        ("public", change.public.map(Value::Bool)),
        ("excluded_paths", list(&change.excluded_paths, widened)),
        ("ignored_referrers", list(&change.ignored_referrers, host)),
        ("counted_referrers", list(&change.counted_referrers, host)),
        (
            "excluded_addresses",
            list(&change.excluded_addresses, str::to_owned),
        ),
        (
            "excluded_countries",
            list(&change.excluded_countries, str::to_ascii_uppercase),
        ),
        ("excluded_hosts", list(&change.excluded_hosts, page_host)),
        ("embed_origins", list(&change.embed_origins, origin_of)),
    ];
    let given = settings
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)));
    given.collect()
}

/// Returns a host as events store it, which is without `www.`.
fn page_host(text: &str) -> String {
    let host = Domain::normalise(host_of(text));
    host.strip_prefix("www.")
        .filter(|bare| bare.contains('.'))
        .unwrap_or(&host)
        .to_owned()
}

/// Returns the origin of a web address. HTTPS is assumed if it has no scheme.
fn origin_of(text: &str) -> String {
    let (scheme, rest) = text.split_once("://").unwrap_or(("https", text));
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let (host, port) = authority.split_at(authority.find(':').unwrap_or(authority.len()));
    format!(
        "{}://{}{port}",
        scheme.to_ascii_lowercase(),
        Domain::normalise(host)
    )
}

/// Turns `/blog*` into `/blog**`. People mean everything under `/blog`, but a single star stops at the next slash.
fn widened(pattern: &str) -> String {
    let pattern = pattern.trim();
    let ends_a_name = pattern
        .strip_suffix('*')
        .is_some_and(|rest| rest.ends_with(char::is_alphanumeric));
    if ends_a_name && !pattern.contains('?') {
        format!("{pattern}*")
    } else {
        pattern.to_owned()
    }
}

/// Returns the condition of a new page goal. Fails if no page of a site that keeps these query parameters can match.
pub(super) fn page_condition(
    pattern: &str,
    kept_parameters: &[String],
) -> Result<GoalCondition, ApiError> {
    let mut pattern = widened(pattern);
    let (path, query) = pattern.split_once('?').unwrap_or((&pattern, ""));
    let names = query
        .split('&')
        .map(|pair| pair.split('=').next().unwrap_or_default());
    let is_kept = |name: &&str| {
        let mut kept = kept_parameters.iter();
        name.is_empty()
            || name.contains('*')
            || kept.any(|kept| stored_page_name(kept) == stored_page_name(name))
    };
    if let Some(name) = names.into_iter().find(|name| !is_kept(name)) {
        return Err(ApiError::invalid(format!(
            "the pattern can never match, because the query parameter {name:?} is not stored; add it to the site's \
             allowed_query_parameters first, or use the pattern {path:?}"
        )));
    }
    if !pattern.is_ascii() {
        pattern = stored_page_name(&pattern);
    }
    Ok(GoalCondition::PagePattern(pattern))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_stands_for_its_host() {
        for (text, host) in [
            (
                " HTTPS://www.bakery.test/menu?day=1#top ",
                "www.bakery.test",
            ),
            ("http://jo:secret@bakery.test:8080", "bakery.test"),
            ("bakery.test/", "bakery.test"),
            ("bakery.test/menu", "bakery.test/menu"),
            ("ftp://bakery.test", "ftp://bakery.test"),
        ] {
            assert_eq!(host_of(text), host);
        }
    }

    #[test]
    fn new_page_goal_can_match() {
        let kept = ["step".to_owned()];
        for (pattern, stored) in [
            ("/docs*", "/docs**"),
            ("/docs/*", "/docs/*"),
            ("/item-*", "/item-*"),
            ("/docs**", "/docs**"),
            (" /pay?step=3* ", "/pay?step=3*"),
            ("/cafe\u{301}", "/café"),
        ] {
            let condition = page_condition(pattern, &kept).unwrap();
            assert_eq!(condition, GoalCondition::PagePattern(stored.to_owned()));
        }
        let error = page_condition("/pay?step=3&ok=1", &kept).unwrap_err();
        assert!(error.message.contains("\"ok\""), "{error}");
        ringtail_testkit::assert_wording("goal_with_unstored_parameter", &error.message);
    }
}
