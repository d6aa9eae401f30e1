//! `to_char` for dates, times, intervals and numbers.

mod numbers;

use std::sync::Arc;

use datafusion::{
    arrow::{
        array::{ArrayRef, AsArray as _, StringArray},
        datatypes::{DataType, Time64NanosecondType, TimeUnit::Nanosecond},
    },
    common::Result as EngineResult,
    logical_expr::Expr,
};
use jiff::{Zoned, civil::Time};

use super::{
    function::{Function, convert, exactly, floats, map_pairs, strings, unsupported},
    intervals::{HOUR_NANOS, MINUTE_NANOS, SECOND_NANOS, intervals},
    scope::{NumberKind, Scope},
    text,
    times::{instant, time_zone, timestamps},
};

pub(crate) const TO_CHAR: Function = Function {
    name: "postgres_to_char",
    returns: |_| DataType::Utf8,
    body: to_char,
};

/// `to_char` of a `double precision` value, as opposed to a `numeric` that is stored as a float.
pub(super) const FLOAT_TO_CHAR: Function = Function {
    name: "float8_to_char",
    returns: |_| DataType::Utf8,
    body: |arguments| {
        let [values, patterns] = exactly(arguments)?;
        let texts: StringArray =
            map_pairs(&floats(values)?, &strings(patterns)?, numbers::format_float)?;
        Ok(Arc::new(texts))
    },
};

/// The supported patterns. Each one comes before its prefixes.
const PATTERNS: [&str; 39] = [
    "HH24", "HH12", "HH", "MI", "SSSSS", "SSSS", "SS", "MS", "US", "AM", "PM", "A.M.", "P.M.",
    "YYYY", "YYY", "YY", "Y", "IYYY", "IYY", "IY", "IDDD", "ID", "IW", "I", "MONTH", "MON", "MM",
    "DAY", "DY", "DDD", "DD", "D", "WW", "W", "Q", "TZH", "TZM", "TZ", "OF",
];
/// The patterns that can also be capitalized.
const NAME_PATTERNS: [&str; 4] = ["Month", "Mon", "Day", "Dy"];

/// The value to format.
#[derive(Default)]
struct Fields {
    /// The time of day, or the time part of an interval.
    nanos: i64,
    /// The months and days of an interval.
    interval: Option<(i32, i32)>,
    date: Option<Zoned>,
    has_zone: bool,
}

enum Part {
    /// A number and the width to which it is padded with zeros.
    Number(i64, usize),
    /// A capitalized word and the width to which it is padded with spaces.
    Word(String, usize),
}

/// Selects the function for floats by the Postgres type of the argument. Returns true if the expression changed.
pub(super) fn rewrite(expression: &mut Expr, scope: &Scope<'_>) -> bool {
    if let Expr::ScalarFunction(call) = expression
        && call.name() == TO_CHAR.name
        && let Some(value) = call.args.first()
        && scope.data_type(value).is_floating()
        && scope.kind(value) == NumberKind::Float
    {
        call.func = Arc::new(FLOAT_TO_CHAR.udf());
        return true;
    }
    false
}

fn to_char(arguments: &[ArrayRef]) -> EngineResult<ArrayRef> {
    let [values, patterns] = exactly(arguments)?;
    let patterns = strings(patterns)?;
    let texts: StringArray = match values.data_type() {
        DataType::Interval(_) | DataType::Duration(_) => {
            map_pairs(&intervals(values)?, &patterns, |value, pattern| {
                let fields = Fields {
                    nanos: value.nanoseconds,
                    interval: Some((value.months, value.days)),
                    ..Fields::default()
                };
                fields.format(pattern)
            })?
        }
        DataType::Time32(_) | DataType::Time64(_) => {
            let times = convert(values, &DataType::Time64(Nanosecond))?;
            let times = times.as_primitive::<Time64NanosecondType>();
            map_pairs(times, &patterns, |nanos, pattern| {
                let fields = Fields {
                    nanos,
                    ..Fields::default()
                };
                fields.format(pattern)
            })?
        }
        data_type if data_type.is_floating() => {
            map_pairs(&floats(values)?, &patterns, |value, pattern| {
                numbers::format(&value.to_string(), pattern)
            })?
        }
        data_type if data_type.is_numeric() => {
            map_pairs(&strings(values)?, &patterns, numbers::format)?
        }
        data_type => {
            let zone = time_zone(data_type)?;
            map_pairs(&timestamps(values)?, &patterns, |nanos, pattern| {
                let time = instant(nanos)?.to_zoned(zone.clone());
                let fields = Fields {
                    nanos: time.time().duration_since(Time::midnight()).as_nanos() as i64,
                    interval: None,
                    date: Some(time),
                    has_zone: matches!(data_type, DataType::Timestamp(_, Some(_))),
                };
                fields.format(pattern)
            })?
        }
    };
    Ok(Arc::new(texts))
}

impl Fields {
    fn format(&self, pattern: &str) -> EngineResult<String> {
        let (mut rest, mut output, mut is_quoted) = (pattern, String::new(), false);
        while let Some(character) = rest.chars().next() {
            if character.is_ascii_alphabetic() && !is_quoted {
                rest = self.write_part(rest, &mut output).ok_or_else(|| {
                    unsupported(format!(
                        "to_char does not support the pattern {rest:?} for this value; put literal text in double \
                         quotes"
                    ))
                })?;
                continue;
            }
            let mut characters = rest.chars();
            characters.next();
            match character {
                '"' => is_quoted = !is_quoted,
                '\\' if is_quoted || rest.starts_with("\\\"") => output.extend(characters.next()),
                other => output.push(other),
            }
            rest = characters.as_str();
        }
        Ok(output)
    }

    /// Writes the part for the pattern at the start of `text` and returns the remaining text.
    fn write_part<'a>(&self, text: &'a str, output: &mut String) -> Option<&'a str> {
        let unpadded = text.strip_prefix("FM").or_else(|| text.strip_prefix("fm"));
        let (is_padded, text) = (unpadded.is_none(), unpadded.unwrap_or(text));
        let is_upper = |it: &str| !it.bytes().any(|byte| byte.is_ascii_lowercase());
        let is_lower = |it: &str| !it.bytes().any(|byte| byte.is_ascii_uppercase());
        let (pattern, written, rest) = PATTERNS.iter().find_map(|pattern| {
            let (written, rest) = text.split_at_checked(pattern.len())?;
            let is_match = written.eq_ignore_ascii_case(pattern)
                && (is_upper(written) || is_lower(written) || NAME_PATTERNS.contains(&written));
            is_match.then_some((*pattern, written, rest))
        })?;
        match self.part(pattern).filter(|_| !text.starts_with("Y,YYY"))? {
            Part::Word(word, width) => {
                let word = match (is_upper(written), is_lower(written)) {
                    (true, _) => word.to_uppercase(),
                    (_, true) => word.to_lowercase(),
                    _ => word,
                };
                let width = if is_padded { width } else { 0 };
                *output += &format!("{word:width$}");
                Some(rest)
            }
            Part::Number(number, width) => {
                let is_padded = is_padded || matches!(pattern, "MS" | "US");
                let width = usize::from(is_padded) * (width + usize::from(number < 0));
                *output += &format!("{number:0width$}");
                match rest.get(..2) {
                    Some("th") => *output += ordinal_suffix(number),
                    Some("TH") => *output += &ordinal_suffix(number).to_uppercase(),
                    _ => return Some(rest),
                }
                rest.get(2..)
            }
        }
    }

    fn part(&self, pattern: &str) -> Option<Part> {
        let (nanos, hours) = (self.nanos, self.nanos / HOUR_NANOS);
        let half_day = |words: [&str; 2]| {
            let [morning, afternoon] = words.map(str::to_owned);
            Part::Word(if hours % 24 < 12 { morning } else { afternoon }, 0)
        };
        Some(match (pattern, self.interval) {
            ("HH24", _) => Part::Number(hours, 2),
            ("HH12" | "HH", _) if hours % 12 == 0 => Part::Number(12, 2),
            ("HH12" | "HH", _) => Part::Number(hours % 12, 2),
            ("MI", _) => Part::Number(nanos % HOUR_NANOS / MINUTE_NANOS, 2),
            ("SS", _) => Part::Number(nanos % MINUTE_NANOS / SECOND_NANOS, 2),
            ("SSSS" | "SSSSS", _) => Part::Number(nanos / SECOND_NANOS, 0),
            ("MS", _) => Part::Number(nanos % SECOND_NANOS / 1_000_000, 3),
            ("US", _) => Part::Number(nanos % SECOND_NANOS / 1_000, 6),
            ("AM" | "PM", _) => half_day(["AM", "PM"]),
            ("A.M." | "P.M.", _) => half_day(["A.M.", "P.M."]),
            ("YYYY", Some((months, _))) => Part::Number((months / 12).into(), 4),
            ("MM", Some((months, _))) => Part::Number((months % 12).into(), 2),
            ("DD", Some((_, days @ 0..))) => Part::Number(days.into(), 2),
            _ => return self.date_part(pattern),
        })
    }

    fn date_part(&self, pattern: &str) -> Option<Part> {
        let time = self.date.as_ref()?;
        let (date, week_date) = (time.date(), time.date().iso_week_date());
        let word = |format: &str, width| Part::Word(time.strftime(format).to_string(), width);
        let year = |year: i16| {
            let width = pattern.len();
            Part::Number(i64::from(year) % 10_i64.pow(width as u32), width)
        };
        let (week, day) = (i64::from(week_date.week()), i64::from(date.day()));
        let weekday = i64::from(date.weekday().to_monday_one_offset());
        let offset_minutes = time.offset().seconds() / 60;
        Some(match pattern {
            "YYYY" | "YYY" | "YY" | "Y" => year(date.year()),
            "IYYY" | "IYY" | "IY" | "I" => year(week_date.year()),
            "MONTH" => word("%B", 9),
            "MON" => word("%b", 0),
            "DAY" => word("%A", 9),
            "DY" => word("%a", 0),
            "Q" => Part::Number((i64::from(date.month()) + 2) / 3, 0),
            "MM" => Part::Number(date.month().into(), 2),
            "WW" => Part::Number((i64::from(date.day_of_year()) + 6) / 7, 2),
            "W" => Part::Number((day + 6) / 7, 0),
            "IW" => Part::Number(week, 2),
            "DDD" => Part::Number(date.day_of_year().into(), 3),
            "DD" => Part::Number(day, 2),
            "D" => Part::Number(weekday % 7 + 1, 0),
            "IDDD" => Part::Number((week - 1) * 7 + weekday, 3),
            "ID" => Part::Number(weekday, 0),
            _ if !self.has_zone => return None,
            "TZ" => word("%Z", 0),
            "TZH" => Part::Word(text::offset(time.offset()).chars().take(3).collect(), 0),
            "TZM" => Part::Number((offset_minutes.abs() % 60).into(), 2),
            "OF" => Part::Word(text::offset(time.offset()), 0),
            _ => return None,
        })
    }
}

const fn ordinal_suffix(number: i64) -> &'static str {
    match (number.abs() % 100, number.abs() % 10) {
        (11..=13, _) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
        _ => "th",
    }
}
