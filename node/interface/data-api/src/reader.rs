//! Reads all rows of queries from the report engine, and collects warnings about their accuracy.

use std::collections::{BTreeSet, HashSet};

use jiff::Zoned;
use ringtail_api_model::{
    DateRangeSpec, Metric, StatsMetadata, StatsRequest, StatsResponse, StatsRow,
};
use ringtail_proto::CurrencyCode;
use tonic::Code;

use crate::error::{DataApiError, invalid};

/// The maximum number of rows that one call reads. It equals Google's limit for a response.
const ROWS_MAX: usize = 250_000;

/// The note that a [`ReportBackend`] adds to a response in which it could not count people.
pub const DEVICES_NOTE: &str = "a user with several devices counts once for each of them";

/// The report engine, as seen by a caller that is authorized for one site.
pub trait ReportBackend: Sync {
    /// Returns the site.
    fn property(&self) -> &PropertyInfo;

    /// Runs a query. Google's users are people, so `visitors` is counted as `users` where that is possible.
    fn query(
        &self,
        query: StatsRequest,
    ) -> impl Future<Output = Result<StatsResponse, DataApiError>> + Send;
}

/// The site that a property names.
#[derive(Clone, Debug)]
pub struct PropertyInfo {
    /// The domain of the site.
    pub domain: String,
    /// The time of the call, in the site's time zone.
    pub now: Zoned,
    /// The site's reporting currency.
    pub currency: Option<CurrencyCode>,
}

/// The queries of one call.
pub(crate) struct EngineReader<'a, B> {
    backend: &'a B,
    pub(crate) property: &'a PropertyInfo,
    /// The latest consistency token. It keeps a total from being older than its rows.
    session: Option<String>,
    rows_read: usize,
    pub(crate) findings: Findings,
}

/// The facts about a report's numbers that go into its metadata.
#[derive(Default)]
pub(crate) struct Findings {
    /// The reasons why numbers may be inexact or incomplete.
    pub(crate) caveats: BTreeSet<String>,
    /// The currencies of all amounts other than zero.
    pub(crate) currencies: BTreeSet<String>,
    pub(crate) has_other_row: bool,
    pub(crate) is_stale: bool,
}

impl<'a, B: ReportBackend> EngineReader<'a, B> {
    pub(crate) fn new(backend: &'a B) -> Self {
        Self {
            backend,
            property: backend.property(),
            session: None,
            rows_read: 0,
            findings: Findings::default(),
        }
    }

    /// Returns a query without dimensions or filters.
    pub(crate) fn query(&self, metrics: &[Metric], date_range: DateRangeSpec) -> StatsRequest {
        StatsRequest::new(&self.property.domain, metrics, date_range)
    }

    /// Returns the rows of all pages of a query.
    pub(crate) async fn read(
        &mut self,
        query: StatsRequest,
    ) -> Result<Vec<StatsRow>, DataApiError> {
        let mut query = query.ordered_for_paging();
        query.include.total_rows = true;
        let (mut rows, mut offset, mut first_total) = (Vec::<StatsRow>::new(), 0, None);
        loop {
            query.pagination.offset = offset;
            query.session = self.session.take();
            let StatsResponse {
                mut results, meta, ..
            } = self.backend.query(query.clone()).await?;
            let total = meta.total_rows.unwrap_or(results.len());
            if self.rows_read + total > ROWS_MAX {
                return invalid(format!(
                    "the request needs more than {ROWS_MAX} rows; narrow the date range or use fewer dimensions"
                ));
            }
            if *first_total.get_or_insert(total) != total {
                let known: HashSet<_> = rows.iter().map(|row| &row.dimensions).collect();
                results.retain(|row| !known.contains(&row.dimensions));
            }
            rows.append(&mut results);
            self.findings.add(&meta);
            self.session = Some(meta.session);
            offset += StatsRequest::ROWS_MAX;
            if offset >= total as u64 {
                self.rows_read += total;
                return Ok(rows);
            }
        }
    }
}

impl Findings {
    fn add(&mut self, meta: &StatsMetadata) {
        self.has_other_row |= meta.remainder.is_some();
        self.is_stale |= !meta.is_fresh;
        let is_estimated = !meta.approximate.is_empty();
        let caveats = [
            (
                !meta.is_fresh,
                "the numbers are stale, because no up-to-date replica could be reached",
            ),
            (is_estimated, "user counts are estimates"),
            (
                meta.notes.iter().any(|note| note == DEVICES_NOTE),
                DEVICES_NOTE,
            ),
            (
                meta.pending_late > 0,
                "some late events are not counted yet",
            ),
            (
                meta.unlisted_events.is_some(),
                "only the first 1,000 events per session and hour were examined",
            ),
            (
                !meta.is_exact && !is_estimated && meta.unlisted_events.is_none(),
                "some days have only totals, so numbers may be incomplete and user counts may be sums",
            ),
        ];
        let caveats = caveats.into_iter().filter(|(applies, _)| *applies);
        self.caveats
            .extend(caveats.map(|(_, caveat)| caveat.to_owned()));
        self.caveats.extend(meta.imports_warning.clone());
    }

    /// Returns the currency of all amounts. Fails if there are several, or if it is not the requested one.
    pub(crate) fn currency(
        &self,
        requested: Option<CurrencyCode>,
    ) -> Result<Option<String>, DataApiError> {
        let mut currencies = self.currencies.clone();
        currencies.extend(requested.map(|currency| currency.to_string()));
        if currencies.len() <= 1 {
            return Ok(currencies.pop_first());
        }
        let found = Vec::from_iter(self.currencies.iter().map(String::as_str)).join(", ");
        let target = requested.map_or("one currency".to_owned(), |currency| {
            format!("currencyCode {currency}")
        });
        let message = format!(
            "cannot convert revenue in {found} to {target}; filter by the dimension currencyCode, or set the \
             site's reporting currency and load exchange rates"
        );
        Err(DataApiError::new(Code::FailedPrecondition, message))
    }
}
