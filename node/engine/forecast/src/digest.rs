//! The weekly or monthly email report of a site.

use async_trait::async_trait;
use jiff::{ToSpan as _, civil::Weekday};
use ringtail_metadata::{Interval, MailedReport, Notice, Outbox, Period};
use ringtail_notify::{Email, EmailBlock, EmailFigure, EmailLine, sanitize};
use ringtail_proto::ErrorKind;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{
    ForecastError, Forecaster, Notification, ReportSource,
    explain::change_blocks,
    forecaster::{ForecastQuery, with_timeout},
    format,
    grid::Grid,
    measure::{Measure, amounts},
    response::Anomaly,
    schedule::ReportPeriod,
    source::ReportRow,
};

const TOTALS: [&str; 5] = [
    "visitors",
    "pageviews",
    "bounce_rate",
    "visit_duration",
    "total_revenue",
];
const LISTS: [(&str, &str); 4] = [
    ("Sources", "visit:source"),
    ("Pages", "event:page"),
    ("Countries", "visit:country_name"),
    ("Goals", "event:goal"),
];
const LINES_MAX: usize = 5;
/// The text for a figure without a value.
const NO_VALUE: &str = "–";
const ANOMALIES_MAX: usize = 3;
const DAYS: Grid = Grid(Interval::Day);

#[async_trait]
impl Notification for MailedReport {
    async fn check_reports(&self, source: &ReportSource) -> Result<(), ForecastError> {
        let query = json!({"metrics": TOTALS, "date_range": "day", "filters": self.filters});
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
        let digest = Digest {
            source,
            filters: &self.filters,
            days: period,
        };
        let (summary, figures) = digest.totals().await?;
        let mut blocks = vec![
            EmailBlock::Text(format!("{summary}.")),
            EmailBlock::Figures(figures),
        ];
        match with_timeout(change_blocks(source, &self.filters, period)).await {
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
    filters: &'a [Value],
    days: ReportPeriod,
}

impl Digest<'_> {
    async fn rows(
        &self,
        period: ReportPeriod,
        metrics: &[&str],
        dimensions: &[&str],
        limit: usize,
    ) -> Result<Vec<ReportRow>, ForecastError> {
        let query = json!({
            "metrics": metrics,
            "date_range": [period.first, period.last],
            "dimensions": dimensions,
            "filters": self.filters,
            "pagination": {"limit": limit},
        });
        Ok(self.source.run_query(query).await?.results)
    }

    /// Returns the net sales of this period and the previous one. Returns `None` if this period has none, or if the
    /// filters or the site's retention rule the metric out.
    async fn net_sales(&self) -> Result<Option<[Option<ReportRow>; 2]>, ForecastError> {
        let mut totals = [None, None];
        for (total, period) in totals.iter_mut().zip([self.days, self.days.previous()]) {
            *total = match self.rows(period, &["net_revenue"], &[], 1).await {
                Err(error) if error.kind == ErrorKind::InvalidRequest => return Ok(None),
                rows => rows?.pop(),
            };
        }
        let has_sales = matches!(&totals, [Some(now), _] if !now.metric(0).is_null());
        Ok(has_sales.then_some(totals))
    }

    /// Returns a short summary of the visitors, and each total compared with the previous period.
    async fn totals(&self) -> Result<(String, Vec<EmailFigure>), ForecastError> {
        let now = self.rows(self.days, &TOTALS, &[], 1).await?.pop();
        let before = self
            .rows(self.days.previous(), &TOTALS, &[], 1)
            .await?
            .pop();
        let pair =
            |index| [&now, &before].map(|row| row.as_ref().map_or(0.0, |row| row.number(index)));
        // A period in which no visit began has no averages.
        let averages = |index| {
            [&now, &before].map(|row| {
                row.as_ref()?
                    .metric(index)
                    .as_f64()
                    .filter(|_| row.iter().any(|row| row.number(0) > 0.0))
            })
        };
        let mut figures = vec![
            figure("Visitors", pair(0), format::integer),
            figure("Pageviews", pair(1), format::integer),
            bounce_rate(averages(2)),
            visit_duration(averages(3)),
        ];
        let net_sales = self.net_sales().await?;
        let (rows, column) = net_sales
            .as_ref()
            .map_or(([&now, &before], 4), |rows| (rows.each_ref(), 0));
        let revenue = rows.map(|row| {
            row.iter()
                .flat_map(|row| amounts(row.metric(column)))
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
            format!("{} visitor{plural}{change}", format::integer(visitors)),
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
            measure: Measure::new("visitors", self.filters, None)?,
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
            format::integer(expected / 7.0),
            error.relative * 100.0,
        )));
        Ok(blocks)
    }

    /// Returns the visitors per day for a weekly report, or per week for a monthly one.
    async fn time_series(&self) -> Result<EmailBlock, ForecastError> {
        let (title, dimension, date_format) = match self.days.every {
            Period::Week => ("Day by day", "time:day", "%A"),
            Period::Month => ("Week by week", "time:week", "From %-d %B"),
        };
        let rows = self.rows(self.days, &["visitors"], &[dimension], 7).await?;
        let days = self.days.first.series(1.day());
        let starts = days.take_while(|day| *day <= self.days.last).filter(|day| {
            self.days.every == Period::Week || day.day() == 1 || day.weekday() == Weekday::Monday
        });
        let values = starts.map(|day| {
            let row = rows.iter().find(|row| row.label() == day.to_string());
            (
                day.strftime(date_format).to_string(),
                row.map_or(0.0, |row| row.number(0)),
            )
        });
        Ok(list(title, values.collect()))
    }

    async fn list(&self, title: &str, dimension: &str) -> Result<EmailBlock, ForecastError> {
        let rows = self
            .rows(self.days, &["visitors"], &[dimension], LINES_MAX)
            .await?;
        let values = rows
            .iter()
            .map(|row| (sanitize(row.label()), row.number(0)));
        Ok(list(title, values.collect()))
    }
}

fn list(title: &str, values: Vec<(String, f64)>) -> EmailBlock {
    let largest = values.iter().map(|(_, value)| *value).fold(1.0, f64::max);
    let lines = values.into_iter().map(|(name, value)| EmailLine {
        name,
        value: format::integer(value),
        bar: value / largest,
    });
    EmailBlock::List(title.to_owned(), lines.collect())
}

/// Returns the change in percent, or `None` if the previous value is zero.
fn percent_change([now, before]: [f64; 2]) -> Option<i64> {
    (before != 0.0).then(|| ((now - before) / before.abs() * 100.0).round() as i64)
}

fn figure(name: &str, values: [f64; 2], format_value: impl Fn(f64) -> String) -> EmailFigure {
    let ([now, _], change) = (values, percent_change(values).filter(|change| *change != 0));
    EmailFigure {
        name: name.to_owned(),
        value: format_value(now),
        change: change.map(|change| (format!("{change:+}%"), change > 0)),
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
    let revenue = |currency| {
        let amount = |period: &Vec<(&str, f64)>| {
            period
                .iter()
                .find(|(other, _)| *other == currency)
                .map_or(0.0, |(_, amount)| *amount)
        };
        figure("Revenue", periods.each_ref().map(amount), |amount| {
            format::money(amount, currency)
        })
    };
    currencies.into_iter().map(revenue).collect()
}

fn visit_duration([now, before]: [Option<f64>; 2]) -> EmailFigure {
    let name = "Visit duration";
    match now {
        Some(now) => figure(name, [now, before.unwrap_or_default()], format::duration),
        None => figure(name, [0.0; 2], |_| NO_VALUE.to_owned()),
    }
}

/// Builds the bounce rate figure. Its change is in percentage points, and lower is better.
fn bounce_rate([now, before]: [Option<f64>; 2]) -> EmailFigure {
    let points = now
        .zip(before)
        .map_or(0, |(now, before)| (now - before).round() as i64);
    let plural = if points.abs() == 1 { "" } else { "s" };
    EmailFigure {
        name: "Bounce rate".to_owned(),
        value: now.map_or_else(|| NO_VALUE.to_owned(), |now| format!("{now:.0}%")),
        change: (points != 0).then(|| (format!("{points:+} point{plural}"), points < 0)),
    }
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
            pairs.map(|pair| text(&bounce_rate(pair))),
            ["–", "50%", "50% +10 points"]
        );
        assert_eq!(
            pairs.map(|pair| text(&visit_duration(pair))),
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
        assert_eq!(texts, ["20.00 EUR +125%", "5.00 CHF", "0.00 USD -100%"]);
    }
}
