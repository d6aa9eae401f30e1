//! Runs a statement on both servers and compares the results.

use tokio_postgres::{
    Client, Error, SimpleQueryMessage,
    error::{DbError, SqlState},
    types::Type,
};

use crate::generator::Statement;

/// The error that a float may have, relative to its magnitude or to 1, whichever is greater. It allows for another
/// order of summation.
const FLOAT_TOLERANCE: f64 = 1e-11;
/// PostgreSQL rounds a `numeric` quotient to at least this many digits, so a value of this length counts as a float.
const QUOTIENT_DIGITS_MIN: usize = 16;
/// Text that shows a defect or the engine's structures instead of explaining an error.
const UNCLEAR_TEXTS: [&str; 6] = ["Internal error", "bug", "panic", " { ", "Some(", "bounded("];
const MESSAGE_BYTES_MAX: usize = 500;

type Row = Vec<Option<String>>;

pub(crate) enum Verdict {
    SameValues,
    /// Both servers failed, or returned nothing but NULL.
    NoValues,
    /// Only the node failed, with a clear error.
    Refused(String),
    Failed(String),
}

pub(crate) async fn rows(client: &Client, sql: &str) -> Result<Vec<Row>, Error> {
    let messages = client.simple_query(sql).await?;
    let rows = messages.iter().filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => {
            let values = (0..row.len()).map(|index| row.get(index).map(str::to_owned));
            Some(values.collect())
        }
        _ => None,
    });
    Ok(rows.collect())
}

pub(crate) async fn compare(
    statement: &Statement,
    ringtail: &Client,
    postgres: &Client,
) -> Verdict {
    let sql = &statement.sql;
    let (found, expected) = tokio::join!(rows(ringtail, sql), rows(postgres, sql));
    let reason = |error: Error| {
        error
            .as_db_error()
            .unwrap_or_else(|| panic!("{sql}: {error:?}"))
            .clone()
    };
    match (found.map_err(reason), expected.map_err(reason)) {
        (_, Err(error)) if !error.code().code().starts_with("22") => Verdict::Failed(format!(
            "the generated statement is invalid: {}",
            error.message()
        )),
        (Err(error), _) if !is_clear(&error) => {
            Verdict::Failed(format!("unclear error: {}", error.message()))
        }
        (Err(_), Err(_)) => Verdict::NoValues,
        (Err(error), Ok(_)) => Verdict::Refused(error.message().to_owned()),
        // The manual says that integer literals are `bigint`, so fewer results overflow.
        (Ok(_), Err(error)) if error.message() == "integer out of range" => Verdict::NoValues,
        (Ok(found), Err(error)) => Verdict::Failed(format!(
            "expected the error {:?}, found {:?}",
            error.message(),
            found.first()
        )),
        (Ok(found), Ok(expected)) => {
            let types = column_types(postgres, sql).await;
            let mut columns: Vec<_> = types.iter().map(Equality::of).collect();
            let is_ordered = statement.is_ordered;
            let mut result = difference(&found, &expected, &columns, is_ordered);
            if result.is_some() {
                // The manual says that some `numeric` values are sent as floats.
                for (column, sent) in columns.iter_mut().zip(column_types(ringtail, sql).await) {
                    if *column == Equality::Numeric && sent == Type::FLOAT8 {
                        *column = Equality::Float;
                    }
                }
                result = difference(&found, &expected, &columns, is_ordered);
            }
            match result {
                Some(difference) => Verdict::Failed(difference),
                None if found.iter().flatten().any(Option::is_some) => Verdict::SameValues,
                None => Verdict::NoValues,
            }
        }
    }
}

fn is_clear(error: &DbError) -> bool {
    let message = error.message();
    *error.code() != SqlState::INTERNAL_ERROR
        && message.len() <= MESSAGE_BYTES_MAX
        && !UNCLEAR_TEXTS.iter().any(|text| message.contains(text))
}

async fn column_types(client: &Client, sql: &str) -> Vec<Type> {
    let described = client.prepare(sql).await;
    let described = described.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
    let columns = described.columns().iter();
    columns.map(|column| column.type_().clone()).collect()
}

/// Describes the first expected row that is missing, and a row that the node returned instead.
fn difference(
    found: &[Row],
    expected: &[Row],
    columns: &[Equality],
    is_ordered: bool,
) -> Option<String> {
    let is_same = |found: &Row, expected: &Row| {
        let mut values = columns.iter().zip(found).zip(expected);
        found.len() == expected.len()
            && values.all(|((column, found), expected)| match (found, expected) {
                (Some(found), Some(expected)) => column.holds(found, expected),
                _ => found == expected,
            })
    };
    let (mut surplus, mut missing): (Vec<&Row>, Vec<&Row>) = (found.iter().collect(), Vec::new());
    for row in expected {
        let candidates = if is_ordered { 1 } else { surplus.len() };
        match surplus
            .iter()
            .take(candidates)
            .position(|it| is_same(it, row))
        {
            Some(index) => drop(surplus.remove(index)),
            None if is_ordered => {
                return Some(format!("expected {row:?}, found {:?}", surplus.first()));
            }
            None => missing.push(row),
        }
    }
    let (missing, surplus) = (missing.first(), surplus.first());
    let counts = format!("{} and {} rows", expected.len(), found.len());
    missing
        .or(surplus)
        .map(|_| format!("expected {missing:?}, found {surplus:?} ({counts})"))
}

/// How the texts of a column's values are compared.
#[derive(Clone, Copy, PartialEq)]
enum Equality {
    Text,
    /// Trailing zeros in the fraction of a second do not count.
    Time,
    /// Trailing zeros in the fraction do not count.
    Numeric,
    Float,
}

impl Equality {
    fn of(column_type: &Type) -> Self {
        match *column_type {
            Type::TIME | Type::TIMESTAMP | Type::TIMESTAMPTZ => Self::Time,
            Type::INT2 | Type::INT4 | Type::INT8 | Type::NUMERIC => Self::Numeric,
            Type::FLOAT8 => Self::Float,
            _ => Self::Text,
        }
    }

    fn holds(self, found: &str, expected: &str) -> bool {
        let is_close = || match (found.parse::<f64>(), expected.parse::<f64>()) {
            (Ok(found), Ok(expected)) => {
                (found - expected).abs() <= FLOAT_TOLERANCE * expected.abs().max(1.0)
            }
            _ => false,
        };
        let is_equal = || without_trailing_zeros(found) == without_trailing_zeros(expected);
        let is_quotient = || {
            let digits = expected.bytes().filter(u8::is_ascii_digit).count();
            expected.contains('.') && digits >= QUOTIENT_DIGITS_MIN
        };
        found == expected
            || match self {
                Self::Text => false,
                Self::Time => is_equal(),
                Self::Numeric => is_equal() || is_quotient() && is_close(),
                Self::Float => expected.parse().is_ok_and(f64::is_finite) && is_close(),
            }
    }
}

fn without_trailing_zeros(text: &str) -> String {
    let Some((whole, rest)) = text.split_once('.') else {
        return text.to_owned();
    };
    let (fraction, offset) = rest.split_at(rest.find(['+', '-']).unwrap_or(rest.len()));
    match fraction.trim_end_matches('0') {
        "" => format!("{whole}{offset}"),
        fraction => format!("{whole}.{fraction}{offset}"),
    }
}

#[test]
fn only_floats_and_quotients_have_a_tolerance() {
    assert!(Equality::Float.holds("0.30000000000000004", "0.3"));
    assert!(!Equality::Float.holds("0.3000000001", "0.3"));
    assert!(!Equality::Float.holds("1", "Infinity"));
    assert!(Equality::Numeric.holds("100", "100.00"));
    assert!(Equality::Numeric.holds("0.3333333333333333", "0.33333333333333333333"));
    assert!(!Equality::Numeric.holds("0.3000000000001", "0.3"));
    assert!(!Equality::Numeric.holds("9007199254740993", "9007199254740992"));
    assert!(Equality::Time.holds("10:00:00.500000+01", "10:00:00.5+01"));
    assert!(!Equality::Time.holds("10:00:00.000000+01", "10:00:00+02"));
    assert!(!Equality::Text.holds("1.50", "1.5"));
}

#[test]
fn rows_are_counted_and_ordered() {
    let rows = |texts: &str| -> Vec<Row> {
        texts
            .split(' ')
            .map(|it| vec![Some(it.to_owned())])
            .collect()
    };
    let differs = |found, is_ordered| {
        difference(&rows(found), &rows("a a b"), &[Equality::Text], is_ordered).is_some()
    };
    assert!(!differs("b a a", false) && !differs("a a b", true));
    assert!(differs("b a a", true) && differs("a a b b", true));
    assert!(differs("a b b", false) && differs("a b", false) && differs("a a b c", false));
}
