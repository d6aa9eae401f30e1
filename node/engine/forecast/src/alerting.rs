//! Decides when an alert fires and resolves, and builds its notifications.

mod incident;
mod silence;

use async_trait::async_trait;
use jiff::{SignedDuration, Timestamp, civil::DateTime};
use ringtail_api_model::{DateRangeSpec, Metric, StatsFilter};
use ringtail_metadata::{Alert, Interval, Notice, Outbox, Stored, Trigger};
use ringtail_notify::{Email, EmailBlock, EmailLine, sanitize};
use ringtail_proto::{ErrorKind, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use self::{
    incident::Incident,
    silence::{evaluate_silence, next_silence_check},
};
use crate::{
    ForecastError, Forecaster, NextCheck, Notification, ReportSource,
    forecaster::{ForecastQuery, with_timeout},
    format,
    grid::Grid,
    measure::Measure,
    model::BandSide,
    response::Anomaly,
};

/// A bucket is evaluated this long after its end, when late events have been merged.
const GRACE: SignedDuration = SignedDuration::from_mins(15);
/// After the sender was paused, buckets older than this are not evaluated.
const CATCH_UP_DAYS: i64 = 2;

/// The content of an alert's notice. Webhooks receive everything except `internal`.
#[derive(Serialize, Deserialize)]
struct AlertContent {
    on: Trigger,
    is_firing: bool,
    metric: String,
    currency: Option<String>,
    /// The bucket that triggered the alert.
    odd: Option<Anomaly>,
    #[serde(default)]
    internal: InternalContent,
}

/// The part of a notice that only later evaluations and emails use.
#[derive(Default, Serialize, Deserialize)]
struct InternalContent {
    /// The bucket in which the alert first fired, if this notice reports a further anomaly.
    first_fired: Option<DateTime>,
    /// The display name of each contributor.
    labels: Vec<Option<String>>,
}

type Finding = Option<(String, Value)>;

#[async_trait]
impl Notification for Alert {
    async fn check_reports(&self, source: &ReportSource) -> Result<(), ForecastError> {
        let query = measure(self)?.query(source, DateRangeSpec::named("day"), Grid(Interval::Day));
        source.run_query(query).await.map(drop)
    }

    async fn evaluate(
        &self,
        source: &ReportSource,
        forecaster: &Forecaster,
        outbox: &mut Outbox,
    ) -> Result<Finding, ForecastError> {
        match self.on {
            Trigger::Drop => {
                evaluate_buckets(self, BandSide::Drop, source, forecaster, outbox).await
            }
            Trigger::Spike => {
                evaluate_buckets(self, BandSide::Spike, source, forecaster, outbox).await
            }
            Trigger::Silence => evaluate_silence(self, source, outbox).await,
        }
    }

    async fn next_check(
        &self,
        source: &ReportSource,
        outbox: &Outbox,
    ) -> Result<NextCheck, ForecastError> {
        if self.on == Trigger::Silence {
            return next_silence_check(self, source, outbox).await;
        }
        let (grid, Some(covered)) = (Grid(self.interval), outbox.covered_until) else {
            return Ok(NextCheck::At(source.now));
        };
        let end = source.instant(grid.shift(grid.floor(covered), 1))?;
        Ok(NextCheck::At(end.checked_add(GRACE)?))
    }

    fn skip(&self, source: &ReportSource, outbox: &mut Outbox) -> Result<(), ForecastError> {
        outbox.is_firing = false;
        if self.on != Trigger::Silence {
            outbox.covered_until = Some(evaluable_until(Grid(self.interval), source)?);
        }
        Ok(())
    }

    async fn email(
        &self,
        source: &ReportSource,
        _: &Forecaster,
        notice: &Notice,
    ) -> Result<Email, ForecastError> {
        let content =
            AlertContent::deserialize(&notice.content).map_err(ForecastError::internal)?;
        let measure = Measure::parse(&content.metric, Vec::new(), content.currency.as_deref())?;
        let mut blocks = vec![EmailBlock::Text(notice.reason.clone())];
        let rows = content
            .odd
            .iter()
            .flat_map(|anomaly| anomaly.rows.iter().flatten());
        let labels = content
            .internal
            .labels
            .iter()
            .chain(std::iter::repeat(&None));
        let lines: Vec<EmailLine> = rows
            .zip(labels)
            .map(|(cause, label)| EmailLine {
                name: format!(
                    "{} {}",
                    format::dimension(&cause.dimension),
                    label.as_ref().unwrap_or(&cause.name)
                ),
                value: format::versus_usual(&measure, cause),
                bar: cause.share,
            })
            .collect();
        blocks.push(EmailBlock::List("Main contributors".to_owned(), lines));
        let state = match (content.is_firing, content.on) {
            (false, _) => "over",
            (true, Trigger::Drop) => "drop detected",
            (true, Trigger::Spike) => "spike detected",
            (true, Trigger::Silence) => "silence",
        };
        let (site, name) = (&source.site.domain, &self.name);
        Ok(Email {
            subject: format!("{site}: {name} ({state})"),
            site: site.to_string(),
            title: format!("{name}: {state}"),
            blocks,
            footer: format!(
                "You are receiving this email because of the alert “{name}”. An administrator of {site} can \
                 mute or remove it under Alerts on the dashboard. Times are in the {} time zone.",
                source.site.timezone
            ),
        })
    }
}

/// Returns a notice that has all fields of a real one, and `is_test`.
///
/// # Errors
///
/// Fails if `now` is outside the calendar.
pub fn test_notice(
    site: SiteId,
    alert: &Stored<Alert>,
    now: UnixMillis,
) -> Result<Notice, ForecastError> {
    let now = Timestamp::from_millisecond(now.0)?;
    let mut content = json!(AlertContent {
        on: alert.record.on,
        is_firing: false,
        metric: measure(&alert.record).map_or_else(
            |_| alert.record.metric.clone(),
            |measure| measure.metric.into()
        ),
        currency: alert.record.currency.clone(),
        odd: None,
        internal: InternalContent::default(),
    });
    if let Value::Object(content) = &mut content {
        content.insert("is_test".to_owned(), true.into());
    }
    Ok(Notice {
        id: format!("{site}-{}-{}-test", alert.id, now.as_millisecond()),
        at: now,
        reason: "This is a test. The alert has not fired.".to_owned(),
        content,
        deliveries: Vec::new(),
    })
}

fn measure(alert: &Alert) -> Result<Measure, ForecastError> {
    let metric = match alert.on {
        Trigger::Silence => Metric::Events.name(),
        _ => &alert.metric,
    };
    Measure::parse(
        metric,
        StatsFilter::from_stored(&alert.filters),
        alert.currency.as_deref(),
    )
}

/// Returns the end of the last bucket that is ready to be evaluated.
fn evaluable_until(grid: Grid, source: &ReportSource) -> Result<DateTime, ForecastError> {
    Ok(grid.floor(source.local(source.now.checked_sub(GRACE)?)))
}

/// Evaluates new buckets, stopping at the first one in which the alert fires or resolves.
async fn evaluate_buckets(
    alert: &Alert,
    direction: BandSide,
    source: &ReportSource,
    forecaster: &Forecaster,
    outbox: &mut Outbox,
) -> Result<Finding, ForecastError> {
    let grid = Grid(alert.interval);
    let end = evaluable_until(grid, source)?;
    let first = outbox.covered_until.unwrap_or_else(|| grid.shift(end, -1));
    let first = grid
        .floor(first)
        .max(grid.shift(end, -CATCH_UP_DAYS * grid.per_day()));
    if first >= end {
        return Ok(None);
    }
    let forecast_query = ForecastQuery {
        measure: measure(alert)?,
        grid,
        first,
        end,
        horizon: 0,
    };
    let fitted = forecaster.fit(source, forecast_query).await?;
    let (response, measure) = (fitted.to_response(source), &fitted.query.measure);
    require_fresh(response.is_fresh)?;
    let incident = if outbox.is_firing {
        Incident::load(alert, source, forecaster, outbox).await?
    } else {
        None
    };
    outbox.is_firing = incident.is_some();
    outbox.covered_until = Some(end);
    let omitted = response.other_currencies.join(", ");
    // An alert that names its currency leaves out the others on purpose. The dashboard translates this message.
    let currency_problem = (!omitted.is_empty() && alert.currency.is_none()).then(|| {
        format!("amounts in {omitted} are left out; set a reporting currency and load exchange rates, or add an alert for each currency")
    });
    outbox.problem = response
        .unavailable
        .map(|unavailable| unavailable.message)
        .or(currency_problem);
    let change_min = f64::from(alert.change_percent_min) / 100.0;
    let series = &fitted.series;
    for index in series.index(first)..series.observations.len() {
        let time = series.time(index);
        let is_large = |anomaly: &&Anomaly| {
            let shift = fitted.shift_until(index);
            (anomaly.value - anomaly.band.expected).abs()
                >= change_min * anomaly.band.expected.abs()
                || shift.is_some_and(|(_, change)| change.abs() >= change_min)
        };
        let label = grid.label(time);
        let anomaly = response
            .odd
            .iter()
            .find(|anomaly| anomaly.time == label && anomaly.direction == direction);
        let recovery = incident
            .as_ref()
            .and_then(|incident| incident.recovery(&fitted, index, direction, change_min));
        let (anomaly, mut reason) = match (recovery, anomaly.filter(is_large)) {
            (Some((value, band)), _) => {
                let bucket = format::bucket(measure, grid, time, value, band);
                (None, format!("The alert has ended. {bucket}"))
            }
            (None, Some(anomaly))
                if incident
                    .as_ref()
                    .is_none_or(|incident| incident.is_separate(&fitted, index, direction)) =>
            {
                let mut anomaly = anomaly.clone();
                // Send the alert even if the explanation fails.
                if let Err(error) = with_timeout(fitted.explain(source, &mut anomaly)).await {
                    tracing::warn!(site = %source.site.id, %error, "cannot explain the anomaly; sending the alert without contributors");
                }
                let reason = anomaly.reason.clone();
                (Some(anomaly), reason)
            }
            _ => continue,
        };
        if !omitted.is_empty() {
            reason = format!("{reason} Amounts in {omitted} are left out.");
        }
        outbox.covered_until = Some(grid.shift(time, 1));
        outbox.is_firing = anomaly.is_some();
        let first_fired = incident.map(|incident| incident.fired);
        return Ok(finding(
            alert,
            measure,
            outbox,
            (anomaly, first_fired),
            reason,
        ));
    }
    Ok(None)
}

/// Fails for a stale report, in which missing events would look like a drop.
fn require_fresh(is_fresh: bool) -> Result<(), ForecastError> {
    let message = "no replica with the latest events is reachable";
    is_fresh
        .then_some(())
        .ok_or_else(|| ForecastError::new(ErrorKind::Unavailable, message))
}

fn finding(
    alert: &Alert,
    measure: &Measure,
    outbox: &Outbox,
    (anomaly, first_fired): (Option<Anomaly>, Option<DateTime>),
    reason: String,
) -> Finding {
    let causes = anomaly
        .iter()
        .flat_map(|anomaly| anomaly.rows.iter().flatten());
    let labels = causes.map(|cause| cause.label.clone()).collect();
    let content = AlertContent {
        on: alert.on,
        is_firing: outbox.is_firing,
        metric: measure.metric.into(),
        currency: measure.currency.as_deref().map(sanitize),
        odd: anomaly,
        internal: InternalContent {
            first_fired,
            labels,
        },
    };
    Some((reason, json!(content)))
}
