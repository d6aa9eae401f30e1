//! The requests that the dashboard sends for its views, and some single questions.

use jiff::{Timestamp, tz::TimeZone};
use ringtail_analytics::DAY_MS;
use serde_json::{Value, json};

use crate::shop::TODAY_MS;

const TRAFFIC: &str = "visitors visits pageviews bounce_rate visit_duration";
const SALES: &str = "net_revenue orders average_order_value gross_revenue refunds";
const BUYERS: &str = "visitors buyers net_revenue";

/// The route below `/api/v2` and the body of a request.
pub type Request = (&'static str, Value);

/// A period of whole days, and the filters of a view.
#[derive(Clone)]
pub struct Scope {
    pub days: i64,
    /// The number of days from the last one to today.
    pub last_ago: i64,
    pub filters: Vec<Value>,
}

pub fn date(ago: i64) -> String {
    let time = Timestamp::from_millisecond(TODAY_MS - ago * DAY_MS).unwrap();
    time.to_zoned(TimeZone::UTC).date().to_string()
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

/// Merges fields into a request. Options and filters are added to those that it has.
fn with((route, mut body): Request, fields: &Value) -> Request {
    for (key, value) in fields.as_object().unwrap() {
        match (key.as_str(), &mut body[key]) {
            ("include", Value::Object(options)) => {
                options.extend(value.as_object().unwrap().clone())
            }
            ("filters", Value::Array(filters)) => filters.extend(value.as_array().unwrap().clone()),
            (_, own) => *own = value.clone(),
        }
    }
    (route, body)
}

fn filtered(request: Request, operator: &str, dimension: &str, value: &str) -> Request {
    with(
        request,
        &json!({"filters": [[operator, dimension, [value]]]}),
    )
}

/// Returns the dashboard's filter for purchases.
fn purchases() -> Value {
    json!([
        "or",
        [
            ["matches", "event:revenue", ["^[0.]*[1-9]"]],
            ["matches", "event:goal", [".^"]]
        ]
    ])
}

impl Scope {
    /// Returns the period, or the one that precedes it by some periods.
    fn range(&self, periods: i64) -> Value {
        let last_ago = self.last_ago + periods * self.days;
        json!([date(last_ago + self.days - 1), date(last_ago)])
    }

    fn request(&self, route: &'static str, fields: &Value) -> Request {
        with(
            (
                route,
                json!({"site_id": "shop.example", "date_range": self.range(0), "filters": self.filters}),
            ),
            fields,
        )
    }

    fn report(&self, metrics: &str, by: &str) -> Request {
        self.request(
            "query",
            &json!({"metrics": words(metrics), "dimensions": words(by)}),
        )
    }

    fn compared(&self, metrics: &str, by: &str) -> Request {
        with(
            self.report(metrics, by),
            &json!({"include": {"compare": self.range(1)}}),
        )
    }

    fn panel(&self, metrics: &str, by: &str) -> Request {
        let order = json!([[words(metrics)[0], "desc"]]);
        with(
            self.compared(metrics, by),
            &json!({"order_by": order, "include": {"total_rows": true}, "pagination": {"limit": 9}}),
        )
    }

    fn charts(&self, metrics: &str) -> [Request; 2] {
        [0, 1].map(|periods| {
            with(
                self.report(metrics, "time:day"),
                &json!({"date_range": self.range(periods), "include": {"time_labels": true}}),
            )
        })
    }

    fn changes(&self, metric: &str) -> Request {
        self.request(
            "changes",
            &json!({"compare": self.range(1), "metric": metric}),
        )
    }

    /// Returns the requests that every view begins with.
    fn frame(&self) -> Vec<Request> {
        let unfiltered = Self {
            filters: Vec::new(),
            ..self.clone()
        };
        let last_day = Self {
            days: 1,
            ..unfiltered.clone()
        };
        vec![
            with(
                unfiltered.report("events total_revenue", "event:name"),
                &json!({"date_range": "all", "pagination": {"limit": 200}}),
            ),
            unfiltered.compared("orders refunds buyers", ""),
            self.compared(TRAFFIC, ""),
            last_day.report("net_revenue", ""),
            self.compared(SALES, ""),
        ]
    }

    /// Returns the requests for the figures, the chart and the panels of the overview.
    fn panels(&self) -> Vec<Request> {
        let mut requests = self.frame();
        requests.extend([
            self.compared("buyers", ""),
            with(
                self.compared("conversion_rate", ""),
                &json!({"filters": [purchases()]}),
            ),
        ]);
        requests.extend(self.charts(SALES));
        requests.extend(
            ["visit:channel", "visit:device", "visit:country"].map(|by| self.panel(BUYERS, by)),
        );
        requests.extend([
            self.panel("visitors events conversion_rate net_revenue", "event:goal"),
            self.panel("visitors pageviews time_on_page scroll_depth", "event:page"),
            with(
                self.report("visitors", "visit:country"),
                &json!({"pagination": {"limit": 300}}),
            ),
        ]);
        requests
    }

    /// Returns the request for the conversion rates of a panel's rows.
    fn rates(&self, by: &str, values: &[&str]) -> Request {
        with(
            self.report("group_conversion_rate", by),
            &json!({"filters": [purchases(), ["is", by, values]]}),
        )
    }

    fn overview(&self) -> Vec<Request> {
        let mut requests = self.panels();
        let unfiltered = Self {
            filters: Vec::new(),
            ..self.clone()
        };
        let pages = [
            "/",
            "/search",
            "/cart",
            "/collections/pan",
            "/collections/mug",
        ];
        requests.extend([
            with(
                unfiltered.report("events", "event:props"),
                &json!({"pagination": {"limit": 200}}),
            ),
            self.rates(
                "visit:channel",
                &[
                    "Direct",
                    "Organic Search",
                    "Paid Search",
                    "Paid Social",
                    "Email",
                    "Referral",
                ],
            ),
            self.rates("visit:device", &["Desktop", "Mobile"]),
            self.rates("visit:country", &["US", "CA", "GB", "DE", "FR", "AU"]),
            with(
                self.report("users", "event:page"),
                &json!({"filters": [["has_done", purchases()], ["is", "event:page", pages]]}),
            ),
            self.plain_sales(),
            self.changes("net_revenue"),
        ]);
        requests
    }

    /// Returns the request that finds revenue without orders.
    fn plain_sales(&self) -> Request {
        filtered(
            self.report("events orders", ""),
            "is_not",
            "event:currency",
            "(none)",
        )
    }

    fn sales(&self) -> Vec<Request> {
        let mut requests = self.frame();
        requests.extend(self.charts(SALES));
        requests.push(self.plain_sales());
        requests.push(self.panel("item_revenue orders item_quantity visitors", "item:name"));
        requests.extend(
            [
                "visit:source",
                "visit:country",
                "visit:device",
                "visit:visitor_type",
            ]
            .map(|by| self.panel("net_revenue orders average_order_value", by)),
        );
        requests.push(self.changes("net_revenue"));
        requests.extend(["view_item", "add_to_cart"].map(|name| {
            filtered(
                filtered(self.report("events", "item:name"), "is", "event:name", name),
                "is",
                "item:name",
                "Glazed Walnut Bowl 6",
            )
        }));
        requests
    }

    fn audience(&self) -> Vec<Request> {
        let mut requests = self.frame();
        requests.extend([
            self.report("visits", "visit:visitor_type"),
            self.compared("users", ""),
        ]);
        requests.extend(["new", "returning"].map(|kind| {
            filtered(
                self.compared("visitors", ""),
                "is",
                "visit:visitor_type",
                kind,
            )
        }));
        requests.extend(self.charts("users"));
        requests
            .extend(["visit:visitor_type", "visit:first_source"].map(|by| self.panel(BUYERS, by)));
        requests.push(filtered(
            self.panel(BUYERS, "visit:region"),
            "is_not",
            "visit:region",
            "",
        ));
        requests.extend([
            self.rates("visit:visitor_type", &["new", "returning"]),
            self.rates("visit:first_source", &["Google", "Direct / None"]),
            self.changes("users"),
        ]);
        requests
    }

    fn content(&self) -> Vec<Request> {
        let mut requests = self.frame();
        requests.extend([
            self.compared("lcp_p75 inp_p75 cls_p75", ""),
            filtered(
                self.panel("visitors pageviews", "event:title"),
                "is_not",
                "event:title",
                "(none)",
            ),
            filtered(
                self.panel("visitors events", "event:search_term"),
                "is_not",
                "event:search_term",
                "(none)",
            ),
            filtered(
                self.panel("visitors events", "event:page"),
                "is",
                "event:name",
                "404",
            ),
        ]);
        requests
    }

    /// Returns a filtered panel that no other number gives, so that its result is not cached.
    pub fn uncached_panel(&self, number: usize) -> Request {
        filtered(
            self.panel("visitors pageviews", "event:page"),
            "is_not",
            "visit:source",
            &number.to_string(),
        )
    }

    /// Returns each question by its name.
    pub fn questions(&self) -> Vec<(&'static str, Vec<Request>)> {
        // Each run has a new filter. These countries have equal shares.
        let country = ["DE", "GB", "FR", "CA", "AU"][(self.last_ago - 1) as usize % 5];
        let with_filter = Self {
            filters: vec![json!(["is", "visit:country", [country]])],
            ..self.clone()
        };
        // An open dashboard repeats its requests for a period that includes today.
        let with_today = Self {
            last_ago: 0,
            ..self.clone()
        };
        let live = Self {
            filters: vec![json!(["is", "visit:country", ["DE"]])],
            ..with_today.clone()
        };
        let steps = ["view_item", "add_to_cart", "purchase"]
            .map(|name| json!(["is", "event:name", [name]]));
        let top = |request, metric: &str| {
            with(
                request,
                &json!({"order_by": [[metric, "desc"]], "include": {"exact": true}, "pagination": {"limit": 10}}),
            )
        };
        let devices = ["Mobile", "Desktop"].map(|it| json!(["is", "visit:device", [it]]));
        let segments = json!({"metrics": ["visitors", "orders"], "segments": devices});
        let single = [
            ("changes", self.changes("visitors")),
            (
                "phones",
                filtered(self.report("visitors", ""), "is", "visit:device", "Mobile"),
            ),
            ("users", self.report("users events", "")),
            ("new", self.report("visitors events", "visit:visitor_type")),
            (
                "new_people",
                filtered(
                    self.report("visitors", ""),
                    "is",
                    "visit:visitor_type",
                    "new",
                ),
            ),
            ("sources", self.report("orders net_revenue", "visit:source")),
            (
                "products",
                top(self.report("item_revenue", "item:name"), "item_revenue"),
            ),
            (
                "pages",
                top(self.report("visitors", "event:page"), "visitors"),
            ),
            (
                "funnel",
                self.request("funnel", &json!({"steps": steps, "within_seconds": 86_400})),
            ),
            ("retention", self.request("retention", &json!({}))),
            ("attribution", self.request("attribution", &json!({}))),
            ("journeys", self.request("journeys", &json!({}))),
            ("visits", self.request("visits", &json!({}))),
            (
                "experiment",
                self.request("experiment", &json!({"property": "layout"})),
            ),
            ("suggestion", self.request("funnel/suggestion", &json!({}))),
            ("segments", self.request("segments", &segments)),
        ];
        let mut questions = vec![
            ("panels", self.panels()),
            ("filtered_panels", with_filter.panels()),
            ("panels_with_today", with_today.panels()),
            ("live_panels", live.panels()),
            ("overview", self.overview()),
            ("filtered_overview", with_filter.overview()),
            ("sales", self.sales()),
            ("audience", self.audience()),
            ("content", self.content()),
        ];
        questions.extend(single.map(|(name, request)| (name, vec![request])));
        questions
    }
}
