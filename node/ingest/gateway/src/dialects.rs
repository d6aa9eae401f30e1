//! The formats in which events arrive, one per file. A dialect only parses; the pipeline makes all decisions.

mod amplitude;
pub(crate) mod collector;
mod collector_extras;
pub(crate) mod collector_messages;
pub(crate) mod events;
pub(crate) mod extras;
mod ga4;
mod matomo;
mod mixpanel;
mod order_fields;
pub(crate) mod pixel;
pub(crate) mod plausible;
mod posthog;
mod segment;
mod side_routes;
mod snowplow;
mod umami;

use actix_web::web;

use crate::{Gateway, dialect::DialectRoutes};

/// All dialects that are served over HTTP. The gRPC [`collector`] is mounted on its own listener.
///
/// The `is_beacon` rule in `ops/deploy/haproxy/haproxy.cfg` must list the same paths; a test checks that.
const DIALECTS: &[DialectRoutes] = &[
    DialectRoutes::of::<plausible::PlausibleDialect>(),
    DialectRoutes::of::<events::EventsDialect>(),
    DialectRoutes::of::<pixel::PixelDialect>(),
    DialectRoutes::of::<ga4::GtagDialect>(),
    DialectRoutes::of::<ga4::MeasurementDialect>(),
    DialectRoutes::of::<ga4::ValidationDialect>(),
    DialectRoutes::of::<segment::SegmentDialect>(),
    DialectRoutes::of::<posthog::PosthogDialect>(),
    DialectRoutes::of::<amplitude::AmplitudeDialect>(),
    DialectRoutes::of::<amplitude::AmplitudeFormDialect>(),
    DialectRoutes::of::<mixpanel::MixpanelDialect>(),
    DialectRoutes::of::<snowplow::SnowplowDialect>(),
    DialectRoutes::of::<matomo::MatomoDialect>(),
    DialectRoutes::of::<umami::UmamiDialect>(),
];

/// Mounts the routes of all dialects. Install the metrics recorder first.
pub fn configure(config: &mut web::ServiceConfig, gateway: web::Data<Gateway>) {
    config.app_data(gateway);
    for dialect in DIALECTS {
        (dialect.mount)(config);
    }
    side_routes::mount(config);
}

/// Returns the HTTP paths at which events are collected.
pub fn collect_paths() -> impl Iterator<Item = &'static str> {
    DIALECTS.iter().flat_map(|dialect| dialect.paths).copied()
}

/// Returns those of the [`collect_paths`] that belong to the protocols of other products. They are not part of the
/// OpenAPI document.
pub fn vendor_paths() -> impl Iterator<Item = &'static str> {
    let dialects = DIALECTS.iter().filter(|dialect| dialect.is_vendor);
    dialects.flat_map(|dialect| dialect.paths).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn haproxy_routes_exactly_the_collect_paths_as_beacons() {
        let config = include_str!("../../../../ops/deploy/haproxy/haproxy.cfg");
        let rules = config
            .lines()
            .filter_map(|line| line.trim().strip_prefix("acl is_beacon path "));
        let mut routed: Vec<_> = rules.flat_map(str::split_whitespace).collect();
        let mut served: Vec<_> = collect_paths().collect();
        routed.sort_unstable();
        served.sort_unstable();
        assert_eq!(routed, served, "update `is_beacon` in haproxy.cfg");
        served.dedup();
        assert_eq!(routed, served, "two dialects share a path");
    }
}
