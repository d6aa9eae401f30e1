//! Reads the CSV files of the European Central Bank: a column of dates, and a column of euro rates for each currency.

use std::collections::BTreeMap;

use jiff::civil::Date;
use ringtail_metadata::RateMonth;
use ringtail_proto::CurrencyCode;
use ringtail_table::{Header, Notation, Row, Table, TableError, preview};

const DATE_COLUMNS: [&str; 4] = ["date", "day", "datum", "timeperiod"];
/// The spellings of a missing rate.
const MISSING: [&str; 6] = ["", "N/A", "#N/A", "NA", "NaN", "-"];
const FIRST_DAY: Date = Date::constant(1970, 1, 1);
/// The maximum number of currencies in a file, including those that ended long ago.
const COLUMNS_MAX: usize = 200;

/// Returns the rates of a file by month. Fails at the first invalid line.
pub(super) fn parse(
    bytes: &[u8],
    mut notation: Notation,
    today: Date,
) -> Result<Vec<RateMonth>, TableError> {
    if bytes.starts_with(b"PK\x03\x04") {
        return Err(TableError::new(
            1,
            "this is a zip file or a workbook; unzip it or save it as CSV",
        ));
    }
    let bytes = ringtail_table::decode(bytes);
    let table = open(&bytes)?;
    let (header_line, columns) = (table.header().line, RateColumns::new(table.header())?);
    for row in table {
        let row = row?;
        notation.observe_date(row.cell(columns.date));
        columns
            .cells(&row)
            .for_each(|(_, cell)| notation.observe_number(cell));
    }
    let mut months = BTreeMap::new();
    for row in open(&bytes)? {
        let row = row?;
        let day = read_day(row.cell(columns.date), row.line, notation, today)?;
        columns.check_length(&row)?;
        for (currency, cell) in columns.cells(&row) {
            let Some(rate) = read_rate(currency, cell, row.line, notation)? else {
                continue;
            };
            let month = months
                .entry(day.first_of_month())
                .or_insert_with(|| RateMonth::containing(day));
            if month
                .insert(currency, day, rate)
                .is_some_and(|other| other != rate)
            {
                return Err(TableError::new(
                    row.line,
                    format!("the file has two different rates for {currency} on {day}"),
                ));
            }
        }
    }
    if months.is_empty() {
        return Err(TableError::new(header_line, "no rates follow the header"));
    }
    Ok(months.into_values().collect())
}

fn open(bytes: &[u8]) -> Result<Table<'_>, TableError> {
    let is_date = |key: &String| DATE_COLUMNS.contains(&key.as_str());
    let is_currency = |key: &String| !is_date(key) && CurrencyCode::parse(key.as_bytes()).is_some();
    let table = Table::open(bytes, |keys: &[String]| {
        keys.iter().any(is_date) && keys.iter().any(is_currency)
    });
    table.map_err(|error| {
        TableError::new(
            error.line,
            format!("{}; expected a header such as Date,USD,JPY", error.cause),
        )
    })
}

/// The positions of the columns of a file.
struct RateColumns {
    date: usize,
    currencies: Vec<(usize, CurrencyCode)>,
}

impl RateColumns {
    fn new(header: &Header) -> Result<Self, TableError> {
        let date = header.column(&DATE_COLUMNS).unwrap_or_default();
        let mut currencies = Vec::new();
        for (position, name) in header.names.iter().map(|name| name.trim()).enumerate() {
            if position == date || name.is_empty() {
                continue;
            }
            let Some(currency) = CurrencyCode::parse(name.as_bytes()) else {
                let cause = format!(
                    "the column `{}` is not a currency code such as USD",
                    preview(name)
                );
                return Err(TableError::new(header.line, cause));
            };
            currencies.push((position, currency));
        }
        if currencies.len() > COLUMNS_MAX {
            return Err(TableError::new(
                header.line,
                format!("the file has more than {COLUMNS_MAX} currencies"),
            ));
        }
        Ok(Self { date, currencies })
    }

    /// Returns the cells of a row that have a rate.
    fn cells<'a>(&'a self, row: &'a Row) -> impl Iterator<Item = (CurrencyCode, &'a str)> {
        let cells = self
            .currencies
            .iter()
            .map(|(position, currency)| (*currency, row.cell(*position)));
        cells.filter(|(_, cell)| !is_missing(cell))
    }

    /// Fails if a row is truncated, or if its cells have shifted into the unnamed column after the trailing comma.
    fn check_length(&self, row: &Row) -> Result<(), TableError> {
        let last = self.currencies.last().map_or(0, |(position, _)| *position);
        let count = last.max(self.date) + 1;
        if row.len() >= count && is_missing(row.cell(count)) {
            return Ok(());
        }
        Err(TableError::new(
            row.line,
            format!(
                "the row has {} cells, but the header names {count} columns",
                row.len()
            ),
        ))
    }
}

fn is_missing(cell: &str) -> bool {
    MISSING.iter().any(|word| word.eq_ignore_ascii_case(cell))
}

fn read_day(cell: &str, line: u64, notation: Notation, today: Date) -> Result<Date, TableError> {
    let day = notation
        .date(cell)
        .map_err(|error| error.at(line, "Date"))?;
    if !(FIRST_DAY..=today).contains(&day) {
        return Err(TableError::new(
            line,
            format!("the date {day} is not between {FIRST_DAY} and today"),
        ));
    }
    Ok(day)
}

/// Returns `None` for the rate of the euro itself.
fn read_rate(
    currency: CurrencyCode,
    cell: &str,
    line: u64,
    notation: Notation,
) -> Result<Option<u64>, TableError> {
    let rate = notation
        .fixed(cell, RateMonth::DECIMALS)
        .map_err(|error| error.at(line, currency.as_str()))?;
    let expected = match (currency.as_str(), u64::try_from(rate)) {
        (RateMonth::BASE, Ok(RateMonth::ONE)) => return Ok(None),
        (RateMonth::BASE, _) => "1, because rates are values of one euro".to_owned(),
        (_, Ok(rate @ 1..=RateMonth::RATE_MAX)) => return Ok(Some(rate)),
        _ => format!(
            "above 0 and at most {}",
            RateMonth::RATE_MAX / RateMonth::ONE
        ),
    };
    Err(TableError::new(
        line,
        format!(
            "the rate of {currency} is `{}`, but must be {expected}",
            preview(cell)
        ),
    ))
}

#[cfg(test)]
mod tests;
