//! When an alert begins and ends, and what it says then.

use async_trait::async_trait;
use jiff::{SignedDuration, civil::DateTime};
use ringtail_metadata::{Alert, Interval, Notice, Outbox, Trigger};
use ringtail_proto::ErrorKind;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{
    Block, ForecastError, Forecaster, Letter, Line, Outgoing, Source,
    answer::Odd,
    forecaster::{Question, in_time},
    grid::Grid,
    measure::Measure,
    model::Direction,
    words,
};

/// A bucket is judged so long after its end: late events are merged by then.
const GRACE: SignedDuration = SignedDuration::from_mins(15);
/// After a pause of the sender, older buckets are no news any more.
const CATCH_UP_DAYS: i64 = 2;
/// Who sent nothing for so long is not missed.
const REMEMBERED: SignedDuration = SignedDuration::from_hours(30 * 24);

/// What a notice of an alert holds; a webhook gets it as it is.
#[derive(Serialize, Deserialize)]
struct Content {
    on: Trigger,
    is_firing: bool,
    metric: String,
    currency: Option<String>,
    /// The bucket that set it off.
    odd: Option<Odd>,
}

type Found = Option<(String, Value)>;

#[async_trait]
impl Outgoing for Alert {
    async fn check_reports(&self, source: &Source) -> Result<(), ForecastError> {
        let query = measure(self)?.query(&json!("day"), "time:day", 1);
        source.ask(query).await.map(drop)
    }

    async fn look(
        &self,
        source: &Source,
        forecaster: &Forecaster,
        outbox: &mut Outbox,
    ) -> Result<Found, ForecastError> {
        match self.on {
            Trigger::Drop => {
                look_at_buckets(self, Direction::Drop, source, forecaster, outbox).await
            }
            Trigger::Spike => {
                look_at_buckets(self, Direction::Spike, source, forecaster, outbox).await
            }
            Trigger::Silence => listen(self, source, outbox).await,
        }
    }

    fn skip(&self, source: &Source, outbox: &mut Outbox) -> Result<(), ForecastError> {
        outbox.is_firing = false;
        if self.on != Trigger::Silence {
            outbox.covered_until = Some(judged_until(Grid(self.interval), source)?);
        }
        Ok(())
    }

    async fn letter(
        &self,
        source: &Source,
        _: &Forecaster,
        notice: &Notice,
    ) -> Result<Letter, ForecastError> {
        let content = Content::deserialize(&notice.content).map_err(ForecastError::internal)?;
        let measure = Measure::new(&content.metric, &[], content.currency.as_deref())?;
        let mut blocks = vec![Block::Text(notice.reason.clone())];
        let rows = content.odd.iter().flat_map(|odd| odd.rows.iter().flatten());
        let lines: Vec<Line> = rows
            .map(|cause| Line {
                name: format!("{} {}", words::dimension(&cause.dimension), cause.name),
                value: words::instead(&measure, cause),
                bar: cause.share,
            })
            .collect();
        blocks.push(Block::List("Where it comes from".to_owned(), lines));
        let state = match (content.is_firing, content.on) {
            (false, _) => "over",
            (true, Trigger::Drop) => "a drop",
            (true, Trigger::Spike) => "a spike",
            (true, Trigger::Silence) => "silence",
        };
        let (site, name) = (&source.site.domain, &self.name);
        Ok(Letter {
            subject: format!("{site}: {name} ({state})"),
            site: site.to_string(),
            title: format!("{name}: {state}"),
            blocks,
            footer: format!(
                "You get this from the alert “{name}”. An administrator of {site} can mute or remove it under Alerts on the \
                 dashboard. Times are those of {}.",
                source.site.timezone
            ),
        })
    }
}

fn measure(alert: &Alert) -> Result<Measure, ForecastError> {
    let metric = match alert.on {
        Trigger::Silence => "events",
        _ => &alert.metric,
    };
    Measure::new(metric, &alert.filters, alert.currency.as_deref())
}

/// The end of the last bucket that can be judged.
fn judged_until(grid: Grid, source: &Source) -> Result<DateTime, ForecastError> {
    Ok(grid.floor(source.local(source.now.checked_sub(GRACE)?)))
}

/// Judges the buckets that are new, up to the first at which the alert begins or ends.
async fn look_at_buckets(
    alert: &Alert,
    direction: Direction,
    source: &Source,
    forecaster: &Forecaster,
    outbox: &mut Outbox,
) -> Result<Found, ForecastError> {
    let grid = Grid(alert.interval);
    let end = judged_until(grid, source)?;
    let first = outbox.covered_until.unwrap_or_else(|| grid.shift(end, -1));
    let first = grid
        .floor(first)
        .max(grid.shift(end, -CATCH_UP_DAYS * grid.per_day()));
    if first >= end {
        return Ok(None);
    }
    let question = Question {
        measure: measure(alert)?,
        grid,
        first,
        end,
        horizon: 0,
    };
    let outlook = forecaster.outlook(source, question).await?;
    let (answer, measure) = (outlook.answer(source), &outlook.question.measure);
    require_fresh(answer.is_fresh)?;
    outbox.covered_until = Some(end);
    outbox.problem = answer.unavailable.map(|lack| lack.message);
    let is_large = |odd: &&Odd| {
        let change = (odd.value - odd.band.expected).abs() * 100.0;
        odd.direction == direction
            && change >= f64::from(alert.change_percent_min) * odd.band.expected.abs()
    };
    for bucket in &answer.past {
        let Some(value) = bucket.value else {
            continue;
        };
        let mut odd = answer
            .odd
            .iter()
            .filter(is_large)
            .find(|odd| odd.time == bucket.time)
            .cloned();
        if odd.is_some() == outbox.is_firing {
            continue;
        }
        let time: DateTime = bucket.time.parse()?;
        let reason = match &mut odd {
            Some(odd) => {
                // The news matters more than its explanation.
                if let Err(error) = in_time(outlook.explain(source, odd)).await {
                    tracing::warn!(site = %source.site.id, %error, "an alert goes without its rows");
                }
                odd.reason.clone()
            }
            None => format!(
                "It is over. {}",
                words::bucket(measure, grid, time, value, bucket.band)
            ),
        };
        outbox.covered_until = Some(grid.shift(time, 1));
        outbox.is_firing = odd.is_some();
        return Ok(found(alert, measure, outbox, odd, reason));
    }
    Ok(None)
}

/// Finds the beginning and the end of silence.
async fn listen(
    alert: &Alert,
    source: &Source,
    outbox: &mut Outbox,
) -> Result<Found, ForecastError> {
    let (measure, hours) = (measure(alert)?, Grid(Interval::Hour));
    let since = source
        .now
        .checked_sub(SignedDuration::from_mins(alert.silence_minutes.into()))?;
    let query =
        json!({"metrics": ["events"], "date_range": [since, source.now], "filters": alert.filters});
    let report = source.ask(query).await?;
    require_fresh(report.meta.is_fresh)?;
    let is_silent = report.results.iter().all(|row| row.number(0) == 0.0);
    if !is_silent || outbox.is_firing {
        outbox.problem = None;
    }
    let this_hour = hours.floor(source.local(source.now));
    // The long look back is taken once an hour while it finds nothing.
    let was_never_heard = outbox.problem.is_some() && outbox.covered_until == Some(this_hour);
    if is_silent == outbox.is_firing || was_never_heard {
        return Ok(None);
    }
    let which = if alert.filters.is_empty() {
        ""
    } else {
        " under the alert's filters"
    };
    let reason = if is_silent {
        let Some(last) = last_hour(alert, source).await? else {
            outbox.covered_until = Some(this_hour);
            outbox.problem =
                Some("no event came in the last 30 days, so none is missed".to_owned());
            return Ok(None);
        };
        format!(
            "No event has come{which} for {} minutes or more. The last hour with one was {}.",
            alert.silence_minutes,
            words::time(hours, last)
        )
    } else {
        format!("It is over. Events come again{which}.")
    };
    (outbox.is_firing, outbox.problem) = (is_silent, None);
    Ok(found(alert, &measure, outbox, None, reason))
}

async fn last_hour(alert: &Alert, source: &Source) -> Result<Option<DateTime>, ForecastError> {
    let days = [source.now.checked_sub(REMEMBERED)?, source.now].map(|at| source.local(at).date());
    let query = json!({
        "metrics": ["events"],
        "date_range": days,
        "dimensions": ["time:hour"],
        "filters": alert.filters,
        "order_by": [["time:hour", "desc"]],
    });
    let report = source.ask(query).await?;
    let last = report.results.iter().find(|row| row.number(0) > 0.0);
    Ok(last.map(|row| row.label().parse()).transpose()?)
}

/// A replica that was left behind sees a drop that is none.
fn require_fresh(is_fresh: bool) -> Result<(), ForecastError> {
    let message = "no replica with the latest events answers";
    is_fresh
        .then_some(())
        .ok_or_else(|| ForecastError::new(ErrorKind::Unavailable, message))
}

fn found(
    alert: &Alert,
    measure: &Measure,
    outbox: &Outbox,
    odd: Option<Odd>,
    reason: String,
) -> Found {
    let content = Content {
        on: alert.on,
        is_firing: outbox.is_firing,
        metric: measure.metric.clone(),
        currency: measure.currency.as_deref().map(words::plain),
        odd,
    };
    Some((reason, json!(content)))
}
