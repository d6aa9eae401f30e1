//! Converts archive rows, which are sorted by site and time, to SQL rows.

use std::{collections::BTreeMap, iter::repeat_n, sync::Arc};

use datafusion::arrow::{
    array::{
        Array, ArrayRef, ArrowPrimitiveType, AsArray as _, BooleanArray, BooleanBufferBuilder,
        Date32Array, DictionaryArray, Int32Array, RecordBatch, RecordBatchOptions, StringArray,
        StringViewArray,
    },
    buffer::BooleanBuffer,
    compute::{FilterBuilder, cast, nullif, take},
    datatypes::{
        DataType, Decimal128Type, Float64Type, Int32Type, Int64Type, TimestampNanosecondType,
        UInt64Type,
    },
};
use jiff::{Timestamp, tz::TimeZone};
use ringtail_analytics::{DAY_MS, ReportingCurrency};
use ringtail_proto::SiteId;
use uuid::Uuid;

use super::{GroupScan, extras, visit_columns};
use crate::{
    error::{Result, SqlError, SqlErrorKind},
    tables::columns::{Column, ColumnSource, Rowset},
};

const NANOS_PER_MS: i64 = 1_000_000;

impl GroupScan {
    /// Returns the archive columns to read: the sources of the scan's columns, plus `filter_columns`.
    pub(super) fn archive_columns(&self, filter_columns: &[&'static str]) -> Vec<&'static str> {
        let sources = self.columns.iter().map(|column| column.archive_name);
        let visitor = self.visit_column().map(|_| "visitor");
        let conversion =
            self.converts_revenue()
                .then_some(["revenue_micros", "currency", "time_ms"]);
        let person: &[&'static str] = match self.person_column() {
            None | Some((Rowset::Visits, _)) => &[],
            Some(_) => &["visitor", "user_id"],
        };
        let others = filter_columns.iter().copied().chain(visitor);
        sources
            .chain(others)
            .chain(person.iter().copied())
            .chain(conversion.into_iter().flatten())
            .collect()
    }

    /// Returns true if the scan has a column with the converted revenue of events.
    pub(super) fn converts_revenue(&self) -> bool {
        self.columns
            .iter()
            .any(|column| matches!(column.source, ColumnSource::Reported(_)))
    }

    /// Returns the reporting currency of one of the scan's sites.
    pub(super) fn reporting_currency(&self, site: SiteId) -> Option<ReportingCurrency> {
        let code = self.sites.get(&site)?.0.config.reporting_currency()?;
        Some(ReportingCurrency {
            code,
            rates: self.ring().metadata.exchange_rates(),
        })
    }

    /// Returns a column for which the visits of the rows have to be looked up, if the scan has one.
    fn visit_column(&self) -> Option<&'static Column> {
        let mut columns = self.columns.iter().copied();
        columns.find(|column| {
            matches!(
                column.source,
                ColumnSource::Visit(_) | ColumnSource::Person(Rowset::Events | Rowset::Visits)
            )
        })
    }

    /// Returns the table and the archive column of its times, if the scan has the column `person`.
    fn person_column(&self) -> Option<(Rowset, &'static str)> {
        self.columns.iter().find_map(|column| match column.source {
            ColumnSource::Person(rowset) => Some((rowset, column.archive_name)),
            _ => None,
        })
    }

    /// Returns the scan's columns for the rows in `selected`.
    pub(super) async fn convert(
        &self,
        batch: &RecordBatch,
        selected: BooleanBuffer,
    ) -> Result<RecordBatch> {
        metrics::counter!("ringtail_sql_scanned_rows_total").increment(batch.num_rows() as u64);
        let filter = FilterBuilder::new(&BooleanArray::new(selected, None));
        let filter = match self.columns.len() {
            0 | 1 => filter.build(),
            _ => filter.optimize().build(),
        };
        let filtered = |name| filter.filter(column(batch, name)?).map_err(SqlError::from);
        let sites = || filtered("site");
        let mut visits = Vec::new();
        if let Some(time) = self.visit_column() {
            let keys = [sites()?, filtered("visitor")?, filtered(time.archive_name)?];
            let [sites, visitors, times] = &keys;
            let found = self.find_visits(
                sites.as_primitive::<UInt64Type>().values(),
                visitors.as_primitive::<UInt64Type>().values(),
                times.as_primitive::<Int64Type>().values(),
            );
            visits = found.await?;
        }
        let mut people: Option<ArrayRef> = None;
        if let Some((rowset, time)) = self.person_column() {
            let keys = [sites()?, filtered("visitor")?, filtered(time)?];
            let user_ids = match rowset {
                Rowset::Visits => None,
                _ => Some(texts(filtered("user_id")?.as_dictionary())?),
            };
            let found = self.find_people(rowset, &keys, user_ids.as_ref(), &visits);
            people = Some(found.await?);
        }
        let columns = self.columns.iter().zip(self.schema.fields());
        let columns = columns.map(|(target, field)| {
            let stored = match (target.source, &people) {
                (ColumnSource::Person(_), Some(people)) => Arc::clone(people),
                (ColumnSource::Reported(_), _) => filtered(target.name)?,
                _ => filtered(target.archive_name)?,
            };
            self.convert_column(target.source, &stored, &sites, &visits, field.data_type())
        });
        let columns = columns.collect::<Result<_>>()?;
        let rows = RecordBatchOptions::new().with_row_count(Some(filter.count()));
        Ok(RecordBatch::try_new_with_options(
            Arc::clone(&self.schema),
            columns,
            &rows,
        )?)
    }

    fn convert_column(
        &self,
        source: ColumnSource,
        stored: &ArrayRef,
        sites: &dyn Fn() -> Result<ArrayRef>,
        visits: &[visit_columns::RowVisit],
        data_type: &DataType,
    ) -> Result<ArrayRef> {
        let signed = || stored.as_primitive::<Int64Type>();
        let unsigned = || stored.as_primitive::<UInt64Type>();
        Ok(match source {
            ColumnSource::Site => self.domains(unsigned().values())?,
            ColumnSource::Day => self.days(
                sites()?.as_primitive::<UInt64Type>().values(),
                signed().values(),
            ),
            ColumnSource::Instant => {
                let nanos = signed()
                    .unary::<_, TimestampNanosecondType>(|ms| ms.saturating_mul(NANOS_PER_MS));
                Arc::new(nanos.with_data_type(data_type.clone()))
            }
            ColumnSource::Money => {
                let micros = signed().unary::<_, Decimal128Type>(i128::from);
                Arc::new(micros.with_data_type(data_type.clone()))
            }
            ColumnSource::Hash => Arc::new(unsigned().unary::<_, Int64Type>(u64::cast_signed)),
            ColumnSource::Seconds => {
                Arc::new(unsigned().unary::<_, Float64Type>(|ms| ms as f64 / 1e3))
            }
            ColumnSource::Count | ColumnSource::Flag => cast(stored, data_type)?,
            ColumnSource::Text => texts(stored.as_dictionary())?,
            ColumnSource::Id => {
                let ids = stored.as_fixed_size_binary().iter();
                let ids = ids.map(|id| Some(Uuid::from_slice(id?).ok()?.to_string()));
                Arc::new(ids.collect::<StringViewArray>())
            }
            ColumnSource::Properties => Arc::new(properties(stored)),
            ColumnSource::Extra(field) => Arc::new(extras::texts(stored, field)),
            ColumnSource::Amount | ColumnSource::Reported(_) | ColumnSource::Person(_) => {
                Arc::clone(stored)
            }
            ColumnSource::Visit(column) => visit_columns::values(column, visits),
        })
    }

    fn domains(&self, sites: &[u64]) -> Result<ArrayRef> {
        let (mut domains, mut positions) = (Vec::new(), Vec::with_capacity(sites.len()));
        for (position, (site, rows)) in (0..).zip(site_runs(sites)) {
            domains.push(self.sites.get(&site).map_or("", |(site, _)| &site.domain));
            positions.extend(repeat_n(position, rows));
        }
        let domains = StringViewArray::from(domains);
        Ok(take(&domains, &Int32Array::from(positions), None)?)
    }

    fn days(&self, sites: &[u64], times: &[i64]) -> ArrayRef {
        let (mut days, mut times) = (Vec::with_capacity(times.len()), times.iter());
        for (site, rows) in site_runs(sites) {
            let zone = self.sites.get(&site).map(|(_, zone)| zone);
            let mut offset = CachedOffset::default();
            days.extend(times.by_ref().take(rows).map(|time| {
                let local = time.saturating_add(zone.map_or(0, |zone| offset.at(*time, zone)));
                local.div_euclid(DAY_MS) as i32
            }));
        }
        Arc::new(Date32Array::from(days))
    }
}

/// A cached UTC offset and the time range in which it is valid.
#[derive(Default)]
struct CachedOffset {
    valid_range: std::ops::Range<i64>,
    ms: i64,
}

impl CachedOffset {
    fn at(&mut self, time_ms: i64, zone: &TimeZone) -> i64 {
        if !self.valid_range.contains(&time_ms) {
            let instant = Timestamp::from_millisecond(time_ms).unwrap_or_default();
            let next = zone.following(instant).next();
            self.valid_range = time_ms..next.map_or(i64::MAX, |it| it.timestamp().as_millisecond());
            self.ms = i64::from(zone.to_offset(instant).seconds()) * 1_000;
        }
        self.ms
    }
}

/// Returns each site with the length of its run of rows.
pub(super) fn site_runs(mut sites: &[u64]) -> impl Iterator<Item = (SiteId, usize)> {
    std::iter::from_fn(move || {
        let first = *sites.first()?;
        let rows = sites.partition_point(|site| *site == first);
        sites = sites.get(rows..)?;
        Some((SiteId(first), rows))
    })
}

/// Converts a dictionary column to string views without copying. Empty strings become NULL.
fn texts(stored: &DictionaryArray<Int32Type>) -> Result<ArrayRef> {
    let values: &StringArray = stored.values().as_string();
    let is_empty =
        BooleanBuffer::collect_bool(values.len(), |index| values.value_length(index) == 0);
    let values: ArrayRef = match is_empty.count_set_bits() {
        0 => Arc::new(StringViewArray::from(values)),
        _ => nullif(&StringViewArray::from(values), &is_empty.into())?,
    };
    Ok(take(&values, stored.keys(), None)?)
}

/// Converts properties to a JSON object of strings sorted by key, or NULL for an event without properties.
fn properties(stored: &ArrayRef) -> StringViewArray {
    let map = stored.as_map();
    let (keys, values) = (
        map.keys().as_string::<i32>(),
        map.values().as_string::<i32>(),
    );
    let objects = map.offsets().array_windows().map(|[from, to]| {
        let entries = (*from as usize..*to as usize).filter(|index| values.is_valid(*index));
        let object: BTreeMap<&str, &str> = entries
            .rev()
            .map(|index| (keys.value(index), values.value(index)))
            .collect();
        (!object.is_empty()).then(|| serde_json::to_string(&object).ok())?
    });
    objects.collect()
}

pub(super) fn column<'a>(batch: &'a RecordBatch, name: &str) -> Result<&'a ArrayRef> {
    let missing = || SqlErrorKind::Internal.error(format!("column {name} was not read"));
    batch.column_by_name(name).ok_or_else(missing)
}

pub(super) fn numbers<'a, T: ArrowPrimitiveType>(
    batch: &'a RecordBatch,
    name: &str,
) -> Result<&'a [T::Native]> {
    Ok(column(batch, name)?.as_primitive::<T>().values())
}

/// Returns a mask of the rows whose text in column `name` passes a test. Each distinct text is tested once.
pub(super) fn mask(
    batch: &RecordBatch,
    name: &str,
    passes: fn(&str) -> bool,
) -> Result<BooleanBuffer> {
    let texts = column(batch, name)?.as_dictionary::<Int32Type>();
    let values = texts.values().as_string::<i32>().iter();
    let passing: Vec<bool> = values
        .map(|text| passes(text.unwrap_or_default()))
        .collect();
    if !passing.contains(&false) {
        return Ok(BooleanBuffer::new_set(texts.len()));
    }
    let keys = texts.keys().values();
    Ok(BooleanBuffer::collect_bool(keys.len(), |row| {
        keys.get(row).and_then(|key| passing.get(*key as usize)) == Some(&true)
    }))
}

/// Returns a mask of the rows whose site is selected.
pub(super) fn site_mask(
    batch: &RecordBatch,
    selected: impl Fn(SiteId) -> bool,
) -> Result<BooleanBuffer> {
    let mut mask = BooleanBufferBuilder::new(batch.num_rows());
    for (site, rows) in site_runs(numbers::<UInt64Type>(batch, "site")?) {
        mask.append_n(rows, selected(site));
    }
    Ok(mask.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cached_offset_is_correct_for_times_in_any_order() {
        let zone = TimeZone::get("Europe/Berlin").unwrap();
        let change = "2026-03-29T01:00:00Z"
            .parse::<Timestamp>()
            .unwrap()
            .as_millisecond();
        let mut offset = CachedOffset::default();
        let hours = [-1, 0, 1, -1].map(|ms| offset.at(change + ms, &zone) / 3_600_000);
        assert_eq!(hours, [1, 2, 2, 1]);
    }
}
