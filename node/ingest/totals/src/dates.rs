//! Groups the rows of a table by date.

use std::collections::BTreeMap;

use jiff::{
    Span,
    civil::{Date, Weekday},
};
use ringtail_table::{Notation, Row, TableError};

use crate::{
    columns::ColumnRole,
    sections::{RowPosition, SectionedFile, TableSection},
};

const DAY_ROWS_MAX: usize = 200_000;

pub(crate) fn rows_by_date(
    file: &SectionedFile<'_>,
    section: &TableSection,
) -> Result<BTreeMap<Date, Vec<RowPosition>>, TableError> {
    let mut days: BTreeMap<Date, Vec<RowPosition>> = BTreeMap::new();
    for &position in &section.rows {
        let date = read_date(&file.row(position)?, section, file.notation)?;
        let rows = days.entry(date).or_default();
        if rows.len() == DAY_ROWS_MAX {
            return Err(TableError::new(
                position.line,
                format!("{date} has more than {DAY_ROWS_MAX} rows"),
            ));
        }
        rows.push(position);
    }
    if section.layout.is_dashboard_export()
        && are_weeks_or_months(&Vec::from_iter(days.keys().copied()))
    {
        let cause =
            "the rows are weeks or months; set the graph's interval to days and export it again";
        return Err(TableError::new(section.layout.header.line, cause));
    }
    Ok(days)
}

fn read_date(row: &Row, section: &TableSection, notation: Notation) -> Result<Date, TableError> {
    let layout = &section.layout;
    let column = layout
        .date_column()
        .expect("a table without dates has no rows");
    let (cell, name) = (row.cell(column), layout.header.cell(column));
    if layout.position(ColumnRole::Date).is_some() {
        return notation
            .date(cell)
            .map_err(|error| error.at(row.line, name));
    }
    let Some(start) = section
        .start_date
        .as_ref()
        .and_then(|date| notation.date(date).ok())
    else {
        let cause = "`Nth day` requires a line such as `# Start date: 20240131` above the table";
        return Err(TableError::new(layout.header.line, cause));
    };
    let days = notation
        .count(cell)
        .map_err(|error| error.at(row.line, name))?;
    let span = Span::new().try_days(i64::try_from(days).unwrap_or(i64::MAX));
    span.and_then(|span| start.checked_add(span))
        .map_err(|_| TableError::new(row.line, format!("day {days} is out of range")))
}

/// Plausible's dashboard labels each interval with its first date. The first interval can start on any day.
fn are_weeks_or_months(dates: &[Date]) -> bool {
    let is_daily =
        dates.is_sorted_by(|date, next| date.tomorrow().is_ok_and(|tomorrow| tomorrow == *next));
    let later = || dates.iter().skip(1);
    !is_daily
        && (later().all(|date| date.day() == 1)
            || later().all(|date| date.weekday() == Weekday::Monday))
}
