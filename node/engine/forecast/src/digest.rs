//! The weekly or monthly email report of a site.

use async_trait::async_trait;
use jiff::{ToSpan as _, civil::Weekday};
use ringtail_api_model::{
    DateRangeSpec, Metric, StatsDimension, StatsFilter, StatsRow, format_count,
};
use ringtail_metadata::{Interval, MailedReport, Notice, Outbox, Period};
use ringtail_notify::{Email, EmailBlock, EmailFigure, EmailLine, sanitize};
use ringtail_proto::{CurrencyCode, ErrorKind};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{
    ForecastError, Forecaster, NextCheck, Notification, ReportSource,
    explain::change_blocks,
    forecaster::{ForecastQuery, with_timeout},
    grid::Grid,
    measure::Measure,
    response::Anomaly,
    schedule::ReportPeriod,
};

const TOTALS: [Metric; 5] = [
    Metric::Visitors,
    Metric::Pageviews,
    Metric::BounceRate,
    Metric::VisitDuration,
    Metric::TotalRevenue,
];
const LISTS: [(&str, StatsDimension); 4] = [
    ("Sources", StatsDimension::Source),
    ("Pages", StatsDimension::Page),
    ("Countries", StatsDimension::CountryName),
    ("Goals", StatsDimension::Goal),
];
const LINES_MAX: usize = 5;
/// The text for a figure without a value.
const NO_VALUE: &str = "–";
const ANOMALIES_MAX: usize = 3;
const DAYS: Grid = Grid(Interval::Day);

#[async_trait]
impl Notification for MailedReport {
    async fn check_reports(&self, source: &ReportSource) -> Result<(), ForecastError> {
        let query = source
            .query(&TOTALS, DateRangeSpec::named("day"))
            .filtered(&StatsFilter::from_stored(&self.filters));
        source.run_query(query).await.map(drop)
    }

    async fn evaluate(
        &self,
        source: &ReportSource,
        _: &Forecaster,
        outbox: &mut Outbox,
    ) -> Result<Option<(String, Value)>, ForecastError> {
        let period = ReportPeriod::due(self.every, source.local(source.now));
        if outbox
            .covered_until
            .is_some_and(|covered| covered >= period.end())
        {
            return Ok(None);
        }
        outbox.covered_until = Some(period.end());
        Ok(Some((period.name(), json!(period))))
    }

    async fn next_check(
        &self,
        source: &ReportSource,
        _: &Outbox,
    ) -> Result<NextCheck, ForecastError> {
        let period = ReportPeriod::due(self.every, source.local(source.now));
        Ok(NextCheck::At(source.instant(period.next_due())?))
    }

    fn skip(&self, source: &ReportSource, outbox: &mut Outbox) -> Result<(), ForecastError> {
        outbox.covered_until = Some(ReportPeriod::due(self.every, source.local(source.now)).end());
        Ok(())
    }

    async fn email(
        &self,
        source: &ReportSource,
        forecaster: &Forecaster,
        notice: &Notice,
    ) -> Result<Email, ForecastError> {
        let period = ReportPeriod::deserialize(&notice.content).map_err(ForecastError::internal)?;
        let filters = StatsFilter::from_stored(&self.filters);
        let digest = Digest {
            source,
            filters: &filters,
            days: period,
        };
        let (summary, figures) = digest.totals().await?;
        let mut blocks = vec![
            EmailBlock::Text(format!("{summary}.")),
            EmailBlock::Figures(figures),
        ];
        match with_timeout(change_blocks(source, &filters, period)).await {
            Ok(change_blocks) => blocks.extend(change_blocks),
            Err(error) => {
                tracing::warn!(site = %source.site.id, %error, "cannot explain the change; sending the report without it")
            }
        }
        // The forecast reads months of history, so it can fail even if the period itself is small.
        match with_timeout(digest.forecast_blocks(forecaster)).await {
            Ok(forecast_blocks) => blocks.extend(forecast_blocks),
            Err(error) => {
                tracing::warn!(site = %source.site.id, %error, "cannot compute the forecast; sending the report without it")
            }
        }
        blocks.push(digest.time_series().await?);
        for (title, dimension) in LISTS {
            blocks.push(digest.list(title, dimension).await?);
        }
        let (site, name) = (&source.site.domain, &self.name);
        let filter_suffix = if self.filters.is_empty() {
            ""
        } else {
            ", which only counts events that match its filters"
        };
        Ok(Email {
            subject: format!("{site}, {}: {summary}", period.name()),
            site: site.to_string(),
            title: format!("{name}: {}", period.name()),
            blocks,
            footer: format!(
                "You are receiving this email because of the report “{name}”{filter_suffix}. The lists show \
                 visitor counts. An administrator of {site} can mute or remove the report under Alerts on the \
                 dashboard."
            ),
        })
    }
}

struct Digest<'a> {
    source: &'a ReportSource,
    filters: &'a [StatsFilter],
    days: ReportPeriod,
}

impl Digest<'_> {
    async fn rows(
        &self,
        period: ReportPeriod,
        metrics: &[Metric],
        dimension: Option<StatsDimension>,
        limit: usize,
    ) -> Result<Vec<StatsRow>, ForecastError> {
        let days = DateRangeSpec::between([period.first, period.last]);
        let mut query = self.source.query(metrics, days).filtered(self.filters);
        query.dimensions.extend(dimension.map(String::from));
        query.pagination.limit = limit as u64;
        Ok(self.source.run_query(query).await?.results)
    }

    /// Returns the net sales of this period and the previous one. Returns `None` if this period has none, or if the
    /// filters or the site's retention rule the metric out.
    async fn net_sales(&self) -> Result<Option<[Option<StatsRow>; 2]>, ForecastError> {
        let mut totals = [None, None];
        for (total, period) in totals.iter_mut().zip([self.days, self.days.previous()]) {
            *total = match self.rows(period, &[Metric::NetRevenue], None, 1).await {
                Err(error) if error.kind == ErrorKind::InvalidRequest => return Ok(None),
                rows => rows?.pop(),
            };
        }
        let has_sales = matches!(&totals, [Some(now), _] if now.cell(0).is_some());
        Ok(has_sales.then_some(totals))
    }

    /// Returns a short summary of the visitors, and each total compared with the previous period.
    async fn totals(&self) -> Result<(String, Vec<EmailFigure>), ForecastError> {
        let now = self.rows(self.days, &TOTALS, None, 1).await?.pop();
        let before = self
            .rows(self.days.previous(), &TOTALS, None, 1)
            .await?
            .pop();
        let pair = |index| {
            [&now, &before].map(|row| {
                row.as_ref()
                    .and_then(|row| row.number(index))
                    .unwrap_or_default()
            })
        };
        // A period in which no visit began has no averages.
        let averages = |index| {
            [&now, &before].map(|row| row.as_ref().filter(|row| row.count(0) > 0)?.number(index))
        };
        let mut figures = vec![
            figure(Metric::Visitors, pair(0).map(Some), None),
            figure(Metric::Pageviews, pair(1).map(Some), None),
            figure(Metric::BounceRate, averages(2), None),
            figure(Metric::VisitDuration, averages(3), None),
        ];
        let net_sales = self.net_sales().await?;
        let (rows, column) = net_sales
            .as_ref()
            .map_or(([&now, &before], 4), |rows| (rows.each_ref(), 0));
        let revenue = rows.map(|row| {
            row.iter()
                .flat_map(|row| row.amounts(column))
                .map(|amount| (amount.currency.as_str(), amount.value))
                .collect()
        });
        figures.extend(revenue_figures(&revenue));
        let period = match self.days.every {
            Period::Week => "week",
            Period::Month => "month",
        };
        let change = match percent_change(pair(0)) {
            None => String::new(),
            Some(0) => format!(", about the same as the previous {period}"),
            Some(change @ 1..) => format!(", {change}% more than the previous {period}"),
            Some(change) => format!(", {}% fewer than the previous {period}", -change),
        };
        let [visitors, _] = pair(0);
        let plural = if visitors == 1.0 { "" } else { "s" };
        Ok((
            format!("{} visitor{plural}{change}", format_count(visitors)),
            figures,
        ))
    }

    /// Returns the blocks with anomalous days, their explanations and the forecast. Returns none for a site with too
    /// little history.
    async fn forecast_blocks(
        &self,
        forecaster: &Forecaster,
    ) -> Result<Vec<EmailBlock>, ForecastError> {
        let query = ForecastQuery {
            measure: Measure::visitors(self.filters.to_vec()),
            grid: DAYS,
            first: self.days.first.into(),
            end: self.days.end(),
            horizon: 7,
        };
        let fitted = forecaster.fit(self.source, query).await?;
        let response = fitted.to_response(self.source);
        let Some(error) = response.error else {
            return Ok(Vec::new());
        };
        let mut blocks = vec![EmailBlock::Heading("Unusual days".to_owned())];
        let mut anomalies = response.odd;
        if anomalies.is_empty() {
            blocks.push(EmailBlock::Text(
                "All days were close to their expected values.".to_owned(),
            ));
        }
        let distance = |anomaly: &Anomaly| (anomaly.value - anomaly.band.expected).abs();
        anomalies.sort_by(|a, b| distance(b).total_cmp(&distance(a)));
        let unlisted = anomalies.len().saturating_sub(ANOMALIES_MAX);
        for mut anomaly in anomalies.into_iter().take(ANOMALIES_MAX) {
            fitted.explain(self.source, &mut anomaly).await?;
            blocks.push(EmailBlock::Text(anomaly.reason));
        }
        match unlisted {
            0 => {}
            1 => blocks.push(EmailBlock::Text("One more day was unusual.".to_owned())),
            _ => blocks.push(EmailBlock::Text(format!(
                "{unlisted} more days were unusual."
            ))),
        }
        let expected: f64 = response.forecast.iter().map(|day| day.band.expected).sum();
        blocks.push(EmailBlock::Heading("Forecast".to_owned()));
        blocks.push(EmailBlock::Text(format!(
            "About {} visitors per day are expected over the next seven days. So far, daily forecasts have \
             been off by {:.0}% on average.",
            format_count(expected / 7.0),
            error.relative * 100.0,
        )));
        Ok(blocks)
    }

    /// Returns the visitors per day for a weekly report, or per week for a monthly one.
    async fn time_series(&self) -> Result<EmailBlock, ForecastError> {
        let (title, dimension, date_format) = match self.days.every {
            Period::Week => ("Day by day", StatsDimension::Day, "%A"),
            Period::Month => ("Week by week", StatsDimension::Week, "From %-d %B"),
        };
        let rows = self
            .rows(self.days, &[Metric::Visitors], Some(dimension), 7)
            .await?;
        let days = self.days.first.series(1.day());
        let starts = days.take_while(|day| *day <= self.days.last).filter(|day| {
            self.days.every == Period::Week || day.day() == 1 || day.weekday() == Weekday::Monday
        });
        let values = starts.map(|day| {
            let row = rows.iter().find(|row| row.label() == day.to_string());
            (
                day.strftime(date_format).to_string(),
                row.map_or(0.0, |row| row.count(0) as f64),
            )
        });
        Ok(list(title, values.collect()))
    }

    async fn list(
        &self,
        title: &str,
        dimension: StatsDimension,
    ) -> Result<EmailBlock, ForecastError> {
        let rows = self
            .rows(self.days, &[Metric::Visitors], Some(dimension), LINES_MAX)
            .await?;
        let values = rows
            .iter()
            .map(|row| (sanitize(row.label()), row.count(0) as f64));
        Ok(list(title, values.collect()))
    }
}

fn list(title: &str, values: Vec<(String, f64)>) -> EmailBlock {
    let largest = values.iter().map(|(_, value)| *value).fold(1.0, f64::max);
    let lines = values.into_iter().map(|(name, value)| EmailLine {
        name,
        value: format_count(value),
        bar: value / largest,
    });
    EmailBlock::List(title.to_owned(), lines.collect())
}

/// Returns the change in percent, or `None` if the previous value is zero.
fn percent_change([now, before]: [f64; 2]) -> Option<i64> {
    (before != 0.0).then(|| ((now - before) / before.abs() * 100.0).round() as i64)
}

/// Builds the figure of a metric from its value in this period and in the previous one.
fn figure(
    metric: Metric,
    [now, before]: [Option<f64>; 2],
    currency: Option<CurrencyCode>,
) -> EmailFigure {
    let change = now.zip(before).and_then(|(now, before)| {
        if metric.is_rate() {
            Some((now - before).round() as i64)
        } else {
            percent_change([now, before])
        }
    });
    let change = change.filter(|change| *change != 0).map(|change| {
        let suffix = match change.abs() {
            _ if !metric.is_rate() => "%",
            1 => " point",
            _ => " points",
        };
        (
            format!("{change:+}{suffix}"),
            (change < 0) == metric.is_lower_better(),
        )
    });
    EmailFigure {
        name: metric.label().to_owned(),
        value: now.map_or_else(
            || NO_VALUE.to_owned(),
            |now| metric.unit().format(now, currency),
        ),
        change,
    }
}

/// Builds a figure for each currency of either period.
fn revenue_figures(periods: &[Vec<(&str, f64)>; 2]) -> Vec<EmailFigure> {
    let mut currencies = Vec::new();
    for (currency, _) in periods.iter().flatten() {
        if currencies.len() < LINES_MAX && !currencies.contains(currency) {
            currencies.push(*currency);
        }
    }
    let revenue = |currency: &str| {
        let amount = |period: &Vec<(&str, f64)>| {
            period
                .iter()
                .find(|(other, _)| *other == currency)
                .map_or(0.0, |(_, amount)| *amount)
        };
        figure(
            Metric::TotalRevenue,
            periods.each_ref().map(amount).map(Some),
            CurrencyCode::parse(currency.as_bytes()),
        )
    };
    currencies.into_iter().map(revenue).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(figure: &EmailFigure) -> String {
        let change = figure.change.iter().map(|(change, _)| format!(" {change}"));
        figure.value.clone() + &change.collect::<String>()
    }

    #[test]
    fn missing_average_has_no_value_and_no_change() {
        let pairs = [
            [None, Some(40.0)],
            [Some(50.0), None],
            [Some(50.0), Some(40.0)],
        ];
        assert_eq!(
            pairs.map(|pair| text(&figure(Metric::BounceRate, pair, None))),
            ["–", "50%", "50% +10 points"]
        );
        assert_eq!(
            pairs.map(|pair| text(&figure(Metric::VisitDuration, pair, None))),
            ["–", "50s", "50s +25%"]
        );
    }

    #[test]
    fn revenue_is_compared_with_negative_and_missing_amounts() {
        let figures = revenue_figures(&[
            vec![("EUR", 20.0), ("CHF", 5.0)],
            vec![("USD", 70.0), ("EUR", -80.0)],
        ]);
        let texts: Vec<String> = figures.iter().map(text).collect();
        assert_eq!(texts, ["€20.00 +125%", "CHF 5.00", "$0.00 -100%"]);
    }
}
