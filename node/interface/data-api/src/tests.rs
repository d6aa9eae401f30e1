//! Tests of the translation, against an engine with scripted responses. The end-to-end tests use the real engine.

mod fuzz;
mod rejections;
mod translation;

use std::sync::Mutex;

use futures::executor::block_on;
use ringtail_api_model::{StatsRequest, StatsResponse};
use ringtail_query::parse_query;
use serde_json::{Value, json};

use crate::{
    DataApiError, EnumEncoding, JsonResponse as _, PropertyInfo, ReportBackend, parse_json_request,
    run_realtime_report, run_report,
};

/// Returns the rows and the fields of `meta` that differ from those of an exact result.
type Script = Box<dyn Fn(&StatsRequest) -> (Value, Value) + Sync>;

/// An engine that records its queries. It is 00:10 on 1 March in the site's time zone, but still February in UTC.
struct ScriptedEngine {
    property: PropertyInfo,
    script: Script,
    queries: Mutex<Vec<Value>>,
}

impl ScriptedEngine {
    fn new(script: impl Fn(&StatsRequest) -> (Value, Value) + Sync + 'static) -> Self {
        let property = PropertyInfo {
            domain: "shop.test".to_owned(),
            now: "2026-03-01T00:10:30[Europe/Berlin]".parse().unwrap(),
            currency: None,
        };
        Self {
            property,
            script: Box::new(script),
            queries: Mutex::default(),
        }
    }

    /// Creates an engine that returns these rows, each as `[dimensions, metrics]`, for every query.
    fn with_rows(rows: Value) -> Self {
        Self::new(move |_| (rows.clone(), json!({})))
    }

    /// Runs a report. The default date range is today.
    fn report(&self, mut request: Value) -> Result<Value, DataApiError> {
        let fields = request.as_object_mut().unwrap();
        if !fields.contains_key("date_ranges") {
            fields
                .entry("dateRanges")
                .or_insert(json!([{"startDate": "today", "endDate": "today"}]));
        }
        let request = parse_json_request(request.to_string().as_bytes())?;
        let json = block_on(run_report(self, &request))?.into_json(EnumEncoding::Names)?;
        Ok(serde_json::from_slice(&json).unwrap())
    }

    fn realtime(&self, request: &Value) -> Result<Value, DataApiError> {
        let request = parse_json_request(request.to_string().as_bytes())?;
        let json = block_on(run_realtime_report(self, request))?.into_json(EnumEncoding::Names)?;
        Ok(serde_json::from_slice(&json).unwrap())
    }

    /// Returns one field of each query so far.
    fn queried(&self, field: &str) -> Value {
        self.queries
            .lock()
            .unwrap()
            .iter()
            .map(|query| query[field].clone())
            .collect()
    }
}

impl ReportBackend for ScriptedEngine {
    fn property(&self) -> &PropertyInfo {
        &self.property
    }

    async fn query(&self, query: StatsRequest) -> Result<StatsResponse, DataApiError> {
        let (rows, changes) = (self.script)(&query);
        let query = json!(query);
        parse_query(query.to_string().as_bytes()).unwrap();
        self.queries.lock().unwrap().push(query);
        let rows = rows.as_array().unwrap().iter();
        let results: Vec<_> = rows
            .map(|row| json!({"dimensions": row[0], "metrics": row[1]}))
            .collect();
        let mut meta = json!({
            "index": 1, "as_of": "", "as_of_unix_ms": 0, "generation": 0, "is_fresh": true, "session": "token",
            "pending_late": 0, "is_exact": true, "approximate": [], "date_range": ["", ""], "timezone": "",
            "imports_included": false, "total_rows": results.len(),
        });
        meta.as_object_mut()
            .unwrap()
            .extend(changes.as_object().unwrap().clone());
        let echo = json!({
            "site_id": "", "metrics": [], "date_range": ["", ""], "dimensions": [], "filters": [], "order_by": [],
            "include": {}, "pagination": {},
        });
        Ok(
            serde_json::from_value(json!({"results": results, "meta": meta, "query": echo}))
                .unwrap(),
        )
    }
}

/// Returns a list of dimensions or metrics.
fn named(names: &[&str]) -> Value {
    names.iter().map(|name| json!({"name": name})).collect()
}

/// Prints each row as its values, separated by `|`.
fn printed(rows: &Value) -> Vec<String> {
    let print = |row: &Value| {
        let cells = ["dimensionValues", "metricValues"].map(|part| row[part].as_array());
        let cells = cells.into_iter().flatten().flatten();
        Vec::from_iter(cells.map(|cell| cell["value"].as_str().unwrap())).join("|")
    };
    rows.as_array().into_iter().flatten().map(print).collect()
}
