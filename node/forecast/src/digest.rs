//! A week or a month of a site, as a mail.

use async_trait::async_trait;
use jiff::{ToSpan as _, civil::Weekday};
use ringtail_metadata::{Interval, MailedReport, Notice, Outbox, Period};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{
    Block, Figure, ForecastError, Forecaster, Letter, Line, Outgoing, Source,
    answer::Odd,
    forecaster::{Question, in_time},
    grid::Grid,
    measure::{Measure, amounts},
    schedule::Days,
    source::Row,
    words,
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
const ODD_DAYS_MAX: usize = 3;
const DAYS: Grid = Grid(Interval::Day);

#[async_trait]
impl Outgoing for MailedReport {
    async fn check_reports(&self, source: &Source) -> Result<(), ForecastError> {
        let query = json!({"metrics": TOTALS, "date_range": "day", "filters": self.filters});
        source.ask(query).await.map(drop)
    }

    async fn look(
        &self,
        source: &Source,
        _: &Forecaster,
        outbox: &mut Outbox,
    ) -> Result<Option<(String, Value)>, ForecastError> {
        let days = Days::due(self.every, source.local(source.now));
        if outbox
            .covered_until
            .is_some_and(|covered| covered >= days.end())
        {
            return Ok(None);
        }
        outbox.covered_until = Some(days.end());
        Ok(Some((days.name(), json!(days))))
    }

    fn skip(&self, source: &Source, outbox: &mut Outbox) -> Result<(), ForecastError> {
        outbox.covered_until = Some(Days::due(self.every, source.local(source.now)).end());
        Ok(())
    }

    async fn letter(
        &self,
        source: &Source,
        forecaster: &Forecaster,
        notice: &Notice,
    ) -> Result<Letter, ForecastError> {
        let days = Days::deserialize(&notice.content).map_err(ForecastError::internal)?;
        let digest = Digest {
            source,
            filters: &self.filters,
            days,
        };
        let (summary, figures) = digest.totals().await?;
        let mut blocks = vec![Block::Text(format!("{summary}.")), Block::Figures(figures)];
        // It reads months of history, which may be too much where the period itself is not.
        match in_time(digest.outlook(forecaster)).await {
            Ok(outlook) => blocks.extend(outlook),
            Err(error) => {
                tracing::warn!(site = %source.site.id, %error, "a report goes without its outlook")
            }
        }
        blocks.push(digest.course().await?);
        for (title, dimension) in LISTS {
            blocks.push(digest.list(title, dimension).await?);
        }
        let (site, name) = (&source.site.domain, &self.name);
        let which = if self.filters.is_empty() {
            ""
        } else {
            ", which counts only what passes its filters"
        };
        Ok(Letter {
            subject: format!("{site}, {}: {summary}", days.name()),
            site: site.to_string(),
            title: format!("{name}: {}", days.name()),
            blocks,
            footer: format!(
                "You get this from the report “{name}”{which}. Lists show visitors. An administrator of {site} can mute or \
                 remove it under Alerts on the dashboard."
            ),
        })
    }
}

struct Digest<'a> {
    source: &'a Source,
    filters: &'a [Value],
    days: Days,
}

impl Digest<'_> {
    async fn rows(
        &self,
        days: Days,
        metrics: &[&str],
        by: &[&str],
        limit: usize,
    ) -> Result<Vec<Row>, ForecastError> {
        let query = json!({
            "metrics": metrics,
            "date_range": [days.first, days.last],
            "dimensions": by,
            "filters": self.filters,
            "pagination": {"limit": limit},
        });
        Ok(self.source.ask(query).await?.results)
    }

    /// The visitors in a few words, and each total beside that of the period before.
    async fn totals(&self) -> Result<(String, Vec<Figure>), ForecastError> {
        let now = self.rows(self.days, &TOTALS, &[], 1).await?.pop();
        let before = self.rows(self.days.before(), &TOTALS, &[], 1).await?.pop();
        let pair =
            |place| [&now, &before].map(|row| row.as_ref().map_or(0.0, |row| row.number(place)));
        let mut figures = vec![
            figure("Visitors", pair(0), words::whole),
            figure("Pageviews", pair(1), words::whole),
            bounce_rate(pair(2), pair(0)),
            figure("Visit duration", pair(3), words::duration),
        ];
        for (currency, amount) in now
            .iter()
            .flat_map(|row| amounts(row.metric(4)))
            .take(LINES_MAX)
        {
            let mut earlier = before.iter().flat_map(|row| amounts(row.metric(4)));
            let earlier = earlier
                .find(|(other, _)| *other == currency)
                .map_or(0.0, |(_, amount)| amount);
            figures.push(figure("Revenue", [amount, earlier], |amount| {
                words::money(amount, currency)
            }));
        }
        let period = match self.days.every {
            Period::Week => "week",
            Period::Month => "month",
        };
        let change = match percent(pair(0)) {
            None => String::new(),
            Some(0) => format!(", as many as the {period} before"),
            Some(change @ 1..) => format!(", {change}% more than the {period} before"),
            Some(change) => format!(", {}% fewer than the {period} before", -change),
        };
        let [visitors, _] = pair(0);
        let plural = if visitors == 1.0 { "" } else { "s" };
        Ok((
            format!("{} visitor{plural}{change}", words::whole(visitors)),
            figures,
        ))
    }

    /// The odd days with their reasons, and what comes next. Nothing for a young site.
    async fn outlook(&self, forecaster: &Forecaster) -> Result<Vec<Block>, ForecastError> {
        let question = Question {
            measure: Measure::new("visitors", self.filters, None)?,
            grid: DAYS,
            first: self.days.first.into(),
            end: self.days.end(),
            horizon: 7,
        };
        let outlook = forecaster.outlook(self.source, question).await?;
        let answer = outlook.answer(self.source);
        let Some(error) = answer.error else {
            return Ok(Vec::new());
        };
        let mut blocks = vec![Block::Heading("What stood out".to_owned())];
        let mut odd = answer.odd;
        if odd.is_empty() {
            blocks.push(Block::Text(
                "No day was far from what was expected.".to_owned(),
            ));
        }
        let distance = |odd: &Odd| (odd.value - odd.band.expected).abs();
        odd.sort_by(|a, b| distance(b).total_cmp(&distance(a)));
        for mut odd in odd.into_iter().take(ODD_DAYS_MAX) {
            outlook.explain(self.source, &mut odd).await?;
            blocks.push(Block::Text(odd.reason));
        }
        let expected: f64 = answer.forecast.iter().map(|day| day.band.expected).sum();
        blocks.push(Block::Heading("What comes next".to_owned()));
        blocks.push(Block::Text(format!(
            "The seven days that follow should bring about {} visitors a day. What was expected of a day has been off by {:.0}% so far.",
            words::whole(expected / 7.0),
            error.relative * 100.0,
        )));
        Ok(blocks)
    }

    /// Each day of a week; each week of a month.
    async fn course(&self) -> Result<Block, ForecastError> {
        let (title, dimension, form) = match self.days.every {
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
                day.strftime(form).to_string(),
                row.map_or(0.0, |row| row.number(0)),
            )
        });
        Ok(list(title, values.collect()))
    }

    async fn list(&self, title: &str, dimension: &str) -> Result<Block, ForecastError> {
        let rows = self
            .rows(self.days, &["visitors"], &[dimension], LINES_MAX)
            .await?;
        let values = rows
            .iter()
            .map(|row| (words::plain(row.label()), row.number(0)));
        Ok(list(title, values.collect()))
    }
}

fn list(title: &str, values: Vec<(String, f64)>) -> Block {
    let largest = values.iter().map(|(_, value)| *value).fold(1.0, f64::max);
    let lines = values.into_iter().map(|(name, value)| Line {
        name,
        value: words::whole(value),
        bar: value / largest,
    });
    Block::List(title.to_owned(), lines.collect())
}

/// None when there was nothing before.
fn percent([now, before]: [f64; 2]) -> Option<i64> {
    (before > 0.0).then(|| ((now - before) / before * 100.0).round() as i64)
}

fn figure(name: &str, values: [f64; 2], written: impl Fn(f64) -> String) -> Figure {
    let ([now, _], change) = (values, percent(values).filter(|change| *change != 0));
    Figure {
        name: name.to_owned(),
        value: written(now),
        change: change.map(|change| (format!("{change:+}%"), change > 0)),
    }
}

/// It changes by points, and less is better.
fn bounce_rate([now, before]: [f64; 2], visitors: [f64; 2]) -> Figure {
    let points = (now - before).round() as i64;
    let is_told = points != 0 && visitors.iter().all(|visitors| *visitors > 0.0);
    let plural = if points.abs() == 1 { "" } else { "s" };
    Figure {
        name: "Bounce rate".to_owned(),
        value: format!("{now:.0}%"),
        change: is_told.then(|| (format!("{points:+} point{plural}"), points < 0)),
    }
}
