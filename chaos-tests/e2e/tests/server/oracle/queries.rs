//! Queries for `POST /api/v2/query`, and their equivalents in SQL over `visits.sql`.

use jiff::{ToSpan as _, civil::Date, tz::TimeZone};
use rand::{
    Rng as _,
    seq::{IndexedRandom as _, SliceRandom as _},
};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};

use super::{
    conversions::{Conversions, group_key},
    fields::{Field, OracleSite},
    filters::{PageScope, condition, quoted, random_filter, refers_to},
};
use crate::support::TestNode;

const HOUR_MS: i64 = 3_600_000;
/// The maximum number of time buckets that the server accepts.
const BUCKETS_MAX: i64 = 10_000;
const INTERVALS: [(&str, i64); 5] = [
    ("time:minute", HOUR_MS / 60),
    ("time:hour", HOUR_MS),
    ("time:day", 24 * HOUR_MS),
    ("time:week", 7 * 24 * HOUR_MS),
    ("time:month", 28 * 24 * HOUR_MS),
];

/// A query and the time range that it covers.
pub(super) struct OracleQuery<'a> {
    site: &'a OracleSite,
    date_range: Value,
    /// The date that the query treats as today.
    date: Option<Date>,
    range_ms: (i64, i64),
    dimensions: Vec<String>,
    filters: Vec<Value>,
    /// The id of a segment that holds the filters and is sent in their place.
    segment: Option<Value>,
    pub(super) metrics: Vec<&'static str>,
}

impl<'a> OracleQuery<'a> {
    /// Generates queries for random pairs of dimension and period, with random filters and extra dimensions.
    pub(super) fn generate(
        site: &'a OracleSite,
        count: usize,
        random: &mut ChaCha8Rng,
    ) -> Vec<Self> {
        let names = dimensions(site);
        let mut pairs: Vec<_> = pairs(site).collect();
        pairs.shuffle(random);
        let queries = pairs.into_iter().take(count).map(|(name, period)| {
            let mut dimensions = vec![name];
            for _ in 0..[0, 0, 1, 2].choose(random).copied().unwrap() {
                dimensions.push(names.choose(random).unwrap());
            }
            let filters = random.random_range(0..4);
            let filters = (0..filters)
                .map(|_| random_filter(site, random, 2))
                .collect();
            Self::new(site, period, &dimensions, filters)
        });
        queries.collect()
    }

    /// Returns a query for each pair of dimension and period with every compatible metric. A page dimension and a goal
    /// filter are added because some metrics need them.
    pub(super) fn with_every_metric(site: &'a OracleSite) -> impl Iterator<Item = Self> {
        pairs(site).map(move |(name, period)| {
            let goals = json!(["is", "event:goal", site.field("event:goal").values]);
            Self::new(site, period, &[name, "event:page"], vec![goals])
        })
    }

    fn new(site: &'a OracleSite, period: Period, dimensions: &[&str], filters: Vec<Value>) -> Self {
        let (date_range, date, range_ms) = period;
        let mut query = Self {
            site,
            date_range,
            date,
            range_ms,
            dimensions: valid_dimensions(dimensions, range_ms),
            filters,
            segment: None,
            metrics: Vec::new(),
        };
        query.metrics = query.possible_metrics();
        query
    }

    /// Saves the query's filters as a segment, if it has any.
    pub(super) async fn save_filters(&mut self, node: &TestNode, name: String) {
        if !self.filters.is_empty() {
            let path = format!("/api/v1/sites/{}/segments", self.site.domain);
            let segment = json!({"name": name, "filters": self.filters});
            self.segment = Some(node.admin(Method::POST, &path, segment).await["id"].take());
        }
    }

    pub(super) fn body(&self) -> Value {
        let mut body = json!({
            "site_id": self.site.domain,
            "date_range": self.date_range,
            "dimensions": self.dimensions,
            "filters": self.filters,
            "metrics": self.metrics,
        });
        if let Some(id) = &self.segment {
            body["filters"] = json!([["is", "segment", [id]]]);
        }
        if let Some(date) = self.date {
            body["date"] = json!(date.to_string());
        }
        body
    }

    fn fields(&self) -> impl Iterator<Item = &'a Field> {
        let site = self.site;
        let dimensions = self
            .dimensions
            .iter()
            .filter(|name| interval(name).is_none());
        dimensions.map(|name| site.field(name))
    }

    fn conversions(&self) -> Conversions<'a> {
        Conversions::new(self.site, &self.filters, self.fields().any(Field::is_goal))
    }

    /// Returns the metrics that are compatible with the dimensions and filters.
    fn possible_metrics(&self) -> Vec<&'static str> {
        let is_filtered = |predicate: &dyn Fn(&Field) -> bool| {
            let mut filters = self.filters.iter();
            filters.any(|filter| refers_to(self.site, filter, predicate))
        };
        let is_page = |field: &Field| field.name == "event:page";
        let is_requested = |predicate: &dyn Fn(&Field) -> bool| {
            self.fields().any(predicate) || is_filtered(predicate)
        };
        let mut metrics = vec!["visitors", "visits", "pageviews", "events", "total_revenue"];
        if self
            .fields()
            .all(|field| !field.is_event_dimension || field.is_page_dimension())
        {
            metrics.extend([
                "bounce_rate",
                "visit_duration",
                "engaged_visits",
                "views_per_visit",
            ]);
        }
        if is_requested(&is_page) {
            metrics.extend(["scroll_depth", "time_on_page"]);
        }
        if self.conversions().has_goal() {
            metrics.extend([
                "average_revenue",
                "conversion_rate",
                "group_conversion_rate",
            ]);
        }
        if !self.dimensions.is_empty() {
            metrics.push("percentage");
        }
        metrics
    }

    /// Returns SQL that yields one row per combination of dimension values: the values, then the metrics.
    pub(super) fn sql(&self) -> String {
        let time = self.dimensions.iter().find_map(|name| interval(name));
        let time_key = |time_ms: &str| match time {
            Some(interval) => format!("{} AS time,", self.label(interval, time_ms)),
            None => String::new(),
        };
        let keys = |page: PageScope| {
            let fields = self.fields().enumerate();
            let keys = fields.map(|(position, field)| {
                if field.is_goal() {
                    format!("unnest(goals) AS key{position},")
                } else {
                    format!("{} AS key{position},", field.sql(page))
                }
            });
            keys.collect::<String>()
        };
        let names = || {
            let positions = 0..self.fields().count();
            let names = positions.map(|position| format!("key{position},"));
            names.collect::<String>()
        };
        let of_site =
            |condition: String| format!("site = {} AND ({condition})", quoted(self.site.domain));
        let passing =
            |filters: &[Value], page: PageScope| of_site(condition(self.site, filters, page));
        let within = |time_ms: &str| {
            let (start, end) = self.range_ms;
            format!("{time_ms} >= {start} AND {time_ms} < {end}")
        };
        let conversions = self.conversions();
        let visitors = |metric: &str, passing: String| {
            if !self.metrics.contains(&metric) {
                return "0".to_owned();
            }
            let within = within("time_ms");
            format!(
                "(SELECT count(DISTINCT visitor) FROM seen WHERE NOT is_engagement AND {passing} AND {within})"
            )
        };
        let is_requested = |metric: &str| self.metrics.contains(&metric);
        let is_page_field = |field: &Field| field.is_page_dimension();
        let is_by_page = self.fields().any(is_page_field);
        let mut filters = self.filters.iter();
        let needs_entry =
            is_by_page || filters.any(|filter| refers_to(self.site, filter, &is_page_field));
        // Selects the visits that start in the range and have a matching event. Where the entry page applies, the
        // filters must also match with the entry page.
        let whole_visits = |page: PageScope, sums: &str| {
            let passing = match (is_requested("bounce_rate"), page) {
                (false, _) => "false".to_owned(),
                (true, PageScope::Entry) if needs_entry => {
                    format!(
                        "{} AND entry_page IS NOT NULL AND visit IN (SELECT visit FROM of_visit)",
                        passing(&self.filters, page)
                    )
                }
                (true, _) => passing(&self.filters, page),
            };
            format!(
                "SELECT {} {} {sums} FROM seen
                 WHERE part IN (SELECT min(part) FROM seen WHERE NOT is_engagement AND {passing} AND {} GROUP BY visit)
                 GROUP BY ALL HAVING count(*) > 0",
                time_key("first_ms"),
                if is_requested("bounce_rate") {
                    keys(PageScope::Entry)
                } else {
                    names().replace("key", "NULL AS key")
                },
                within("first_ms"),
            )
        };
        let group_columns = |value: &dyn Fn(usize, &Field) -> String| {
            let columns = self.fields().enumerate().map(|(position, field)| {
                let key = group_key(field, &value(position, field));
                format!("{key} AS group{position},")
            });
            columns.collect::<String>()
        };
        let group_names = names().replace("key", "group");
        let group_keys = format!("{}{group_names}", time.map_or("", |_| "time,"));
        let groups = match group_keys.strip_suffix(',') {
            _ if !is_requested("group_conversion_rate") => String::new(),
            None => "CROSS JOIN might".to_owned(),
            Some(keys) => format!("LEFT JOIN might USING ({keys})"),
        };
        let shown = |position: usize| match interval(&self.dimensions[position]) {
            Some(_) => "time,".to_owned(),
            None => {
                let before = self.dimensions[..position].iter();
                let before = before.filter(|name| interval(name).is_none()).count();
                format!("key{before},")
            }
        };
        let shown: String = (0..self.dimensions.len()).map(shown).collect();
        let metrics: Vec<&str> = self.metrics.iter().map(|metric| formula(metric)).collect();
        format!(
            "WITH passed AS MATERIALIZED (
                SELECT {all_keys} part, visit, visitor, time_ms, name, is_engagement, amount, currency
                FROM seen WHERE {passing}
            ), of_visit AS MATERIALIZED (
                SELECT {all_names} visit, min(time_ms) AS met_ms, max(scroll_depth) AS depth,
                    min(time_ms) FILTER (name = 'pageview') AS viewed_ms
                FROM passed LEFT JOIN reading USING (part) WHERE NOT is_engagement GROUP BY ALL
            ), counted AS (
                SELECT {time} {all_names}
                    count(*) AS events, count_if(name = 'pageview') AS pageviews, count(DISTINCT visitor) AS visitors,
                    sum(amount) FILTER (currency = 'EUR') AS eur, count(amount) FILTER (currency = 'EUR') AS eur_events,
                    sum(amount) FILTER (currency = 'JPY') AS jpy, count(amount) FILTER (currency = 'JPY') AS jpy_events
                FROM passed WHERE NOT is_engagement AND {within} GROUP BY ALL
              UNION ALL BY NAME
                SELECT {met} {all_names} count(*) AS visits FROM of_visit WHERE {met_within} GROUP BY ALL
              UNION ALL BY NAME
                {whole_visits}
              UNION ALL BY NAME
                {entrances}
              UNION ALL BY NAME
                SELECT {read} {all_names} sum(engaged_ms) AS engaged_ms,
                    count(DISTINCT visit) FILTER (engaged_ms > 0) AS readers
                FROM reading JOIN passed USING (part) WHERE {read_within} GROUP BY ALL
              UNION ALL BY NAME
                SELECT {viewed} {all_names} sum(depth) AS depths, count(*) AS scrolled
                FROM of_visit WHERE depth IS NOT NULL AND {viewed_within} GROUP BY ALL
            ), narrowing AS (
                {narrowing}
            ), might AS (
                SELECT {time} {event_groups} count(DISTINCT visitor) AS group_visitors
                FROM seen CROSS JOIN narrowing WHERE NOT is_engagement AND {converting} AND {within} GROUP BY ALL
            ), summed AS (
                SELECT {time_name} {all_names} {sums} FROM counted GROUP BY ALL
            )
            SELECT {shown} {metrics}
            FROM (SELECT {row_groups} summed.* FROM summed CROSS JOIN narrowing) AS keyed {groups}
            CROSS JOIN (SELECT {visitors} AS all_visitors, {converting_visitors} AS converting_visitors)",
            all_keys = keys(PageScope::Event),
            all_names = names(),
            passing = passing(&self.filters, PageScope::Event),
            time = time_key("time_ms"),
            within = within("time_ms"),
            met = time_key("met_ms"),
            met_within = within("met_ms"),
            whole_visits = whole_visits(
                if is_by_page { PageScope::Entry } else { PageScope::Event },
                "count(*) AS whole_visits, count_if(is_engaged) AS engaged_visits, sum(duration_ms) AS duration_ms,
                 sum(pageviews) AS visit_pageviews"
            ),
            entrances = whole_visits(
                PageScope::Entry,
                "count(*) AS entrances, count_if(is_bounce) AS bounces"
            ),
            read = time_key("read_ms"),
            read_within = within("read_ms"),
            viewed = time_key("viewed_ms"),
            viewed_within = within("viewed_ms"),
            narrowing = conversions.narrowing_sql(&of_site(within("time_ms"))),
            event_groups = group_columns(&|_, field| field.sql(PageScope::Event)),
            row_groups = group_columns(&|position, _| format!("key{position}")),
            converting = of_site(conversions.group_condition()),
            time_name = time.map_or("", |_| "time,"),
            sums = SUMS,
            metrics = metrics.join(", "),
            visitors = visitors("percentage", passing(&self.filters, PageScope::Event)),
            converting_visitors = visitors("conversion_rate", of_site(conversions.range_condition())),
        )
    }

    /// Returns SQL for the label that reports give a time bucket.
    fn label(&self, interval: &str, time_ms: &str) -> String {
        let local = |time_ms: &str| format!("epoch_ms({time_ms} + {})", self.site.offset_ms);
        let (at, start) = (
            local(time_ms),
            local(&format!("{}::BIGINT", self.range_ms.0)),
        );
        match interval {
            "time:minute" => format!("strftime({at}, '%Y-%m-%d %H:%M:00')"),
            "time:hour" => format!("strftime({at}, '%Y-%m-%d %H:00:00')"),
            "time:day" => format!("strftime({at}, '%Y-%m-%d')"),
            // A week is labelled with its Monday, or with the first day of the range if that is later.
            "time:week" => {
                format!("strftime(greatest(date_trunc('week', {at}), {start}), '%Y-%m-%d')")
            }
            _ => format!("strftime({at}, '%Y-%m-01')"),
        }
    }
}

const SUMS: &str = "
    coalesce(sum(events), 0) AS events, coalesce(sum(pageviews), 0) AS pageviews,
    coalesce(sum(visitors), 0) AS visitors, coalesce(sum(visits), 0) AS visits, sum(entrances) AS entrances,
    sum(whole_visits) AS whole_visits,
    sum(bounces) AS bounces, coalesce(sum(engaged_visits), 0) AS engaged_visits, sum(duration_ms) AS duration_ms,
    sum(visit_pageviews) AS visit_pageviews, sum(engaged_ms) AS engaged_ms, sum(readers) AS readers,
    sum(depths) AS depths, sum(scrolled) AS scrolled, sum(eur) AS eur, sum(eur_events) AS eur_events, sum(jpy) AS jpy,
    sum(jpy_events) AS jpy_events";

/// Returns SQL for an unrounded metric, which is null if the divisor is zero.
fn formula(metric: &str) -> &'static str {
    match metric {
        "visitors" => "visitors::DOUBLE",
        "visits" => "visits::DOUBLE",
        "pageviews" => "pageviews::DOUBLE",
        "events" => "events::DOUBLE",
        "engaged_visits" => "engaged_visits::DOUBLE",
        "bounce_rate" => "100 * bounces / entrances",
        "visit_duration" => "duration_ms / whole_visits / 1000",
        "views_per_visit" => "visit_pageviews / whole_visits",
        "scroll_depth" => "depths / scrolled",
        "time_on_page" => "engaged_ms / readers / 1000",
        "percentage" => "100 * visitors / all_visitors",
        "conversion_rate" => "100 * visitors / converting_visitors",
        "group_conversion_rate" => "100 * visitors / group_visitors",
        "total_revenue" => "{'EUR': eur, 'JPY': jpy}",
        "average_revenue" => "{'EUR': eur / eur_events, 'JPY': jpy / jpy_events}",
        _ => panic!("{metric}"),
    }
}

fn interval(dimension: &str) -> Option<&'static str> {
    let mut intervals = INTERVALS.iter();
    intervals
        .find(|(name, _)| *name == dimension)
        .map(|(name, _)| *name)
}

/// Removes duplicate dimensions, keeps at most one time dimension, and coarsens it until the bucket count is within the
/// limit.
fn valid_dimensions(names: &[&str], (start, end): (i64, i64)) -> Vec<String> {
    let mut dimensions: Vec<String> = Vec::new();
    for name in names.iter().filter(|name| !name.is_empty()) {
        let is_time = interval(name).is_some();
        let name = match INTERVALS.iter().position(|(known, _)| known == name) {
            Some(position) => {
                let mut intervals = INTERVALS[position..].iter();
                let fits = |(_, length): &&(&str, i64)| (end - start) / length < BUCKETS_MAX;
                intervals.find(fits).unwrap().0
            }
            None => name,
        };
        let has_time = dimensions.iter().any(|known| interval(known).is_some());
        if !(is_time && has_time || dimensions.iter().any(|known| known == name)) {
            dimensions.push(name.to_owned());
        }
    }
    dimensions
}

/// Returns all dimensions of a site. The empty name stands for totals.
fn dimensions(site: &OracleSite) -> Vec<&str> {
    let fields = site.fields.iter().map(|field| field.name.as_str());
    let times = INTERVALS.iter().map(|(name, _)| *name);
    [""].into_iter().chain(times).chain(fields).collect()
}

/// Returns every pair of dimension and period.
fn pairs(site: &OracleSite) -> impl Iterator<Item = (&str, Period)> {
    periods(site).into_iter().flat_map(move |period| {
        let names = dimensions(site).into_iter();
        names.map(move |name| (name, period.clone()))
    })
}

type Period = (Value, Option<Date>, (i64, i64));

/// Returns date ranges of every kind, except those that end at the current time.
fn periods(site: &OracleSite) -> Vec<Period> {
    let last = site.last;
    let zone =
        TimeZone::fixed(jiff::tz::Offset::from_seconds((site.offset_ms / 1000) as i32).unwrap());
    let midnight = |date: Date| {
        date.to_zoned(zone.clone())
            .unwrap()
            .timestamp()
            .as_millisecond()
    };
    let days = |from: Date, to: Date| (midnight(from), midnight(to));
    let instant = |ms: i64| jiff::Timestamp::from_millisecond(ms).unwrap().to_string();
    let (yesterday, tomorrow) = (last - 1.day(), last + 1.day());
    let (first_of_month, first_of_year) = (last.first_of_month(), last.first_of_year());
    let next_month = first_of_month + 1.month();
    let named =
        |name: &str, date: Date, from: Date, to: Date| (json!(name), Some(date), days(from, to));
    let first = site
        .events
        .iter()
        .map(|event| event["time"].as_str().unwrap())
        .min();
    let first: jiff::Timestamp = first.unwrap().parse().unwrap();
    let first = first.to_zoned(zone.clone()).date();
    let today = jiff::Timestamp::now().to_zoned(zone.clone()).date();
    // This range neither starts nor ends on a full hour.
    let unaligned = (
        midnight(yesterday) + 617 * 60_000,
        midnight(last) + 523 * 60_000,
    );
    let short = (
        midnight(yesterday) + 10 * 60_000,
        midnight(yesterday) + 95 * 60_000,
    );
    let instants =
        |(start, end): (i64, i64)| (json!([instant(start), instant(end)]), None, (start, end));
    vec![
        (
            json!([(last - 3.days()).to_string(), last.to_string()]),
            None,
            days(last - 3.days(), tomorrow),
        ),
        (json!("all"), None, days(first, today + 1.day())),
        instants(unaligned),
        named("day", yesterday, yesterday, last),
        named("7d", last, last - 7.days(), last),
        named("month", last, first_of_month, next_month),
        instants(short),
        named("28d", tomorrow, last - 27.days(), tomorrow),
        named("year", last, first_of_year, first_of_year + 1.year()),
        named("12mo", next_month, next_month - 12.months(), next_month),
    ]
}
