//! Generates random analyses, each as a request and as SQL.

use std::{
    fs,
    path::{Path, PathBuf},
};

use jiff::{Timestamp, ToSpan as _, civil::Date};
use rand::{Rng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::history::{CLOCK_CHANGES_MS, HOSTS, NAMES, PAGES, SITE, SOURCES, VARIANTS, ZONE};
use crate::oracle::{
    fields::{Field, OracleSite},
    filters::{PageScope, condition, random_filter},
};

/// The routes in the proportion in which they are tested.
pub(super) const ROUTES: [&str; 10] = [
    "funnel",
    "journeys",
    "retention",
    "attribution",
    "funnel",
    "journeys",
    "retention",
    "attribution",
    "funnel",
    "experiment",
];
const VISIT_DIMENSIONS: [&str; 5] = [
    "visit:source",
    "visit:device",
    "visit:entry_page",
    "visit:first_source",
    "visit:visitor_type",
];
const EVENT_DIMENSIONS: [&str; 4] = [
    "event:page",
    "event:name",
    "event:hostname",
    "event:props:variant",
];

/// An analysis with the SQL for its period and, if it has one, for its comparison period.
pub(super) struct AnalysisCase {
    pub(super) route: &'static str,
    pub(super) scope: Value,
    pub(super) options: Value,
    pub(super) statements: Vec<String>,
}

/// Returns `count` analyses of the history that ends at `now_ms`.
pub(super) fn generate(count: usize, now_ms: i64, random: &mut ChaCha8Rng) -> Vec<AnalysisCase> {
    let fields = vec![
        Field::new("event:page", "page", &PAGES),
        Field::new("event:hostname", "hostname", &HOSTS),
        Field::new(
            "event:name",
            "name",
            &[&NAMES[..], &["pageview", "repeated_order"]].concat(),
        ),
        Field::new("event:goal", "goals", &["Signup", "Thanks"]),
        Field::new("event:props:variant", "props", &VARIANTS),
        Field::new(
            "visit:source",
            "source",
            &[&SOURCES[..], &["Direct / None"]].concat(),
        ),
        Field::new("visit:device", "device", &["Desktop", "Mobile", "Tablet"]),
        Field::new("visit:entry_page", "entry_page", &PAGES),
        Field::new("visit:first_source", "first_source", &SOURCES),
        Field::new("visit:visitor_type", "visitor_type", &["new", "returning"]),
    ];
    let site = OracleSite {
        domain: SITE,
        offset_ms: 0,
        last: local_date(now_ms),
        events: Vec::new(),
        fields,
    };
    let routes = ROUTES.into_iter().cycle().take(count);
    routes
        .map(|route| {
            CaseBuilder {
                site: &site,
                random,
                options: json!({}),
                parameters: Vec::new(),
            }
            .build(route)
        })
        .collect()
}

/// Returns the path of a SQL file in this folder.
pub(super) fn sql_file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/server/oracle/analyses/{name}.sql"))
}

pub(super) fn local_date(time_ms: i64) -> Date {
    Timestamp::from_millisecond(time_ms)
        .unwrap()
        .in_tz(ZONE)
        .unwrap()
        .date()
}

struct CaseBuilder<'a> {
    site: &'a OracleSite,
    random: &'a mut ChaCha8Rng,
    options: Value,
    /// The SQL for each `$name` in the templates.
    parameters: Vec<(&'static str, String)>,
}

impl CaseBuilder<'_> {
    fn build(mut self, route: &'static str) -> AnalysisCase {
        let (period, intervals) = self.period();
        match route {
            "funnel" => self.funnel(intervals),
            "journeys" => self.journeys(),
            "retention" => self.retention(intervals),
            "attribution" => self.attribution(),
            _ => self.experiment(),
        }
        let filter_count = self.pick(&[0, 0, 0, 1, 1, 1, 2]);
        let filters: Vec<Value> = (0..filter_count).map(|_| self.filter()).collect();
        self.bind("filters", self.sql(&filters));
        let salt = self.random.random::<u32>();
        self.bind("salt", salt);
        self.bind("interval", "month");
        let dates = |period: [Date; 2]| json!(period.map(|date| date.to_string()));
        let mut scope = json!({"site_id": SITE, "date_range": dates(period), "filters": filters});
        let mut periods = vec![period];
        // The comparison of an unfinished period depends on the time of the request.
        if period[1] < self.site.last && self.random.random_bool(0.3) {
            let days = (period[1] - period[0]).get_days() + 1;
            let shift = self.pick(&[days, 2]);
            periods.push(period.map(|date| date - shift.days()));
            scope["compare"] = if shift == days {
                json!("previous_period")
            } else {
                dates(periods[1])
            };
        }
        let template = |name| fs::read_to_string(sql_file(name)).unwrap();
        let mut sql = template("scope").replace("$analysis", &template(route));
        for (name, value) in &self.parameters {
            sql = sql.replace(&format!("${name}"), value);
        }
        let statements = periods.iter().map(|[first, last]| {
            sql.replace("$first", &first.to_string())
                .replace("$last", &last.to_string())
        });
        AnalysisCase {
            route,
            scope,
            options: self.options,
            statements: statements.collect(),
        }
    }

    /// Returns the first and last day of a period, and the intervals that suit its length.
    fn period(&mut self) -> ([Date; 2], &'static [&'static str]) {
        let [spring, autumn] = CLOCK_CHANGES_MS.map(local_date);
        let (change, today) = (self.pick(&[spring, autumn]), self.site.last);
        let mut days = |days_max: i32| self.random.random_range(0..=days_max).days();
        match days(5).get_days() {
            0 => ([change - days(2), change + days(1)], &["hour", "day"]),
            1 => ([today - 1.day() - days(1), today], &["day", "week"]),
            2 => ([spring - days(8), autumn + days(4)], &["week", "month"]),
            3 => ([autumn - days(3), today], &["month"]),
            _ => (
                [change - days(6), change + 2.days() + days(7)],
                &["day", "day", "week", "month"],
            ),
        }
    }

    fn funnel(&mut self, intervals: &[&str]) {
        let mut steps: Vec<Vec<Value>> = Vec::new();
        for _ in 0..self.pick(&[2, 2, 3, 3, 4, 5, 10]) {
            steps.push(match (self.random.random_range(0..8), steps.last()) {
                (0 | 1, Some(previous)) => previous.clone(),
                (2, _) => vec![self.event_filter(), self.filter()],
                _ => vec![self.event_filter()],
            });
        }
        let conditions: Vec<String> = steps.iter().map(|step| self.sql(step)).collect();
        self.bind("steps", format!("[{}]", conditions.join(", ")));
        self.bind("count", steps.len());
        let steps = steps.iter().map(|step| {
            if let [one] = &step[..] {
                one.clone()
            } else {
                json!(step)
            }
        });
        self.options["steps"] = steps.collect();
        let has_window = self
            .option(
                "within_seconds",
                &[1, 60, 60, 120, 1_800, 86_400, 86_400, 365 * 86_400],
                "NULL",
            )
            .is_some();
        self.bind("sequence", if has_window { "person" } else { "visit" });
        self.option("consecutive", &[true, false], "false");
        let has_trend = self.option("interval", intervals, "month").is_some();
        self.bind("has_trend", has_trend);
        self.breakdown(
            &[&VISIT_DIMENSIONS[..], &EVENT_DIMENSIONS].concat(),
            "NULL::TEXT",
        );
    }

    fn journeys(&mut self) {
        let only = self.choose("only", &["page", "event"]);
        let only = only.map_or("true".to_owned(), |kind| format!("kind = '{kind}'"));
        self.filter_option("point", &only);
        self.bind("only", only);
        self.option("before", &[0, 1, 2, 6], "0");
        self.option("after", &[0, 1, 2, 4, 6], "3");
        self.option("limit", &[1, 3, 50], "6");
    }

    fn retention(&mut self, intervals: &[&str]) {
        if intervals == ["month"] {
            // The period may have too many weeks for the default.
            self.options["interval"] = json!("month");
        } else {
            self.option("interval", intervals, "week");
        }
        if self.choose("cohort", &["first_visit", "first_order", "first_order"])
            == Some("first_order")
        {
            self.bind("activity", "is_purchase");
            self.breakdown(
                &[&VISIT_DIMENSIONS[..], &EVENT_DIMENSIONS].concat(),
                "NULL::TEXT",
            );
        } else {
            self.bind("activity", "time = start");
            self.breakdown(&VISIT_DIMENSIONS, "NULL::TEXT");
        }
    }

    fn attribution(&mut self) {
        self.filter_option("conversion", "is_purchase");
        self.option("lookback_days", &[1, 1, 3, 365], "30");
        self.breakdown(&VISIT_DIMENSIONS, "source");
    }

    fn experiment(&mut self) {
        self.options["property"] = json!("variant");
        self.filter_option("conversion", "is_purchase");
        let has_control = self.option("control", &VARIANTS, "control").is_some();
        self.bind("has_control", has_control);
    }

    fn breakdown(&mut self, dimensions: &[&str], default: &str) {
        let dimension = self.choose("dimension", dimensions);
        let sql = dimension.map(|name| self.site.field(name).sql(PageScope::Event));
        self.bind("dimension", sql.as_deref().unwrap_or(default));
        self.option("limit", &[2, 1_000], "100");
    }

    fn filter_option(&mut self, name: &'static str, default: &str) {
        let filter = self.event_filter();
        let sql = self
            .choose(name, &[filter])
            .map(|filter| self.sql(&[filter]));
        self.bind(name, sql.as_deref().unwrap_or(default));
    }

    /// Returns a filter that usually selects a page or an event name.
    fn event_filter(&mut self) -> Value {
        match self.random.random_range(0..4) {
            0 => json!(["is", "event:page", [self.pick(&PAGES)]]),
            1 => json!(["is", "event:name", [self.pick(&NAMES)]]),
            2 => json!(["is_not", "event:page", [self.pick(&PAGES)]]),
            _ => self.filter(),
        }
    }

    fn filter(&mut self) -> Value {
        loop {
            let filter = random_filter(self.site, self.random, 1);
            // The manual does not say whether patterns search the labels of these two dimensions.
            let text = filter.to_string();
            let reads_history = text.contains("first_source") || text.contains("visitor_type");
            if !reads_history || !(text.contains("contains") || text.contains("matches")) {
                return filter;
            }
        }
    }

    /// Like [`Self::choose`], and binds the choice or else `default` to the parameter with the same name.
    fn option<T: Clone + Into<Value> + ToString>(
        &mut self,
        name: &'static str,
        choices: &[T],
        default: &str,
    ) -> Option<T> {
        let choice = self.choose(name, choices);
        self.bind(
            name,
            choice.as_ref().map_or(default.to_owned(), T::to_string),
        );
        choice
    }

    /// Sets an option of the request to one of `choices`, or omits it.
    fn choose<T: Clone + Into<Value>>(&mut self, name: &str, choices: &[T]) -> Option<T> {
        let choice = self.random.random_bool(0.6).then(|| self.pick(choices))?;
        self.options[name] = choice.clone().into();
        Some(choice)
    }

    /// Sets a parameter of the SQL. The first value of a name is used.
    fn bind(&mut self, name: &'static str, sql: impl std::fmt::Display) {
        self.parameters.push((name, sql.to_string()));
    }

    fn sql(&self, filters: &[Value]) -> String {
        condition(self.site, filters, PageScope::Event)
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices.choose(self.random).unwrap().clone()
    }
}
