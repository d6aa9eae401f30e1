//! Reads an exported file into daily totals.

use std::collections::HashMap;

use jiff::civil::Date;
use ringtail_analytics::{DailyTotals, TotalsRow};
use ringtail_gateway::ImportedNames;
use ringtail_table::{Notation, Row, TableError, decode, preview};

use crate::{
    ExportProduct, TotalsExport,
    dates::rows_by_date,
    layout::TableLayout,
    sections::{SectionedFile, TableSection, find_delimiter},
    values::RowValues,
    zip,
};

const FIRST_DATE: Date = Date::constant(2000, 1, 1);
const ENCODED_BYTES_MAX: usize = 256 << 20;

/// Reads the exports of one product for one site.
pub struct ExportReader {
    /// The product that made the exports.
    pub product: ExportProduct,
    /// The date order and decimal mark that the user stated.
    pub notation: Notation,
    /// The site's spelling of pages and sources.
    pub names: ImportedNames,
    /// The last date that may have totals.
    pub last_date: Date,
}

/// The reason why a file cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum TotalsError {
    /// A line is invalid.
    #[error("{0}")]
    Line(#[from] TableError),
    /// A line of the named file in a ZIP archive is invalid.
    #[error("{0}: {1}")]
    ZippedLine(String, TableError),
    /// The ZIP archive is damaged or unsupported.
    #[error("the ZIP archive cannot be read: {0}")]
    Zip(String),
    /// The ZIP archive exceeds a limit.
    #[error("the ZIP archive holds more than {} files or {} MiB; import its files separately", zip::FILES_MAX, zip::UNPACKED_BYTES_MAX >> 20)]
    ZipTooLarge,
}

impl ExportReader {
    /// Reads a CSV file or a ZIP archive of CSV files. Tables without daily totals are skipped with a note, so the
    /// result can be empty.
    ///
    /// # Errors
    ///
    /// Fails at the first invalid row, or if the file exceeds a limit.
    pub fn read(&self, file: &[u8]) -> Result<TotalsExport, TotalsError> {
        let mut export = TotalsExport::new(self.product);
        if zip::is_zip(file) {
            zip::for_each_csv(file, |name, csv| {
                let read = self.read_csv(csv, &format!("{name}: "), &mut export);
                read.map_err(|error| TotalsError::ZippedLine(name.to_owned(), error))
            })?
        } else {
            self.read_csv(file, "", &mut export)?
        }
        if export.has_skipped_tables {
            export.notes.push(self.product.advice().to_owned());
        }
        Ok(export)
    }

    /// Reads one CSV file. Its notes start with `prefix`.
    fn read_csv(
        &self,
        csv: &[u8],
        prefix: &str,
        export: &mut TotalsExport,
    ) -> Result<(), TableError> {
        let text = decode(csv);
        let file = match find_delimiter(&text, self.product) {
            Ok(delimiter) => SectionedFile::split(&text, delimiter, self.product, self.notation)?,
            Err(error) => {
                export.note(format!("{prefix}{error}"));
                export.has_skipped_tables = true;
                return Ok(());
            }
        };
        export.has_skipped_tables |= file.sections.is_empty();
        for section in &file.sections {
            if let Some(note) = note_of(section) {
                export.note(format!(
                    "{prefix}line {}: {note}",
                    section.layout.header.line
                ));
            }
            export.has_skipped_tables |= section.skip_reason.is_some();
            export.rows += section.rows.len() as u64;
            for (date, positions) in rows_by_date(&file, section)? {
                let rows = positions.into_iter().map(|position| file.row(position));
                let rows: Vec<Row> = rows.collect::<Result<_, _>>()?;
                self.add_day(date, &rows, &section.layout, file.notation, export)?;
            }
        }
        Ok(())
    }

    fn add_day(
        &self,
        date: Date,
        rows: &[Row],
        layout: &TableLayout,
        notation: Notation,
        export: &mut TotalsExport,
    ) -> Result<(), TableError> {
        check_distinct(rows, layout)?;
        let tallies = rows.iter().map(|row| read_tallies(row, layout, notation));
        let tallies: Vec<TotalsRow> = tallies.collect::<Result<_, _>>()?;
        let line = rows.first().map_or(0, |row| row.line);
        if !(FIRST_DATE..=self.last_date).contains(&date) {
            // An export of the current month has zeros for the coming days.
            return if tallies.iter().all(TotalsRow::is_zero) {
                Ok(())
            } else {
                Err(TableError::new(
                    line,
                    format!("{date} is before {FIRST_DATE} or in the future"),
                ))
            };
        }
        for (&dimension, columns) in &layout.outputs {
            let mut totals = DailyTotals {
                columns: columns.clone(),
                ..DailyTotals::default()
            };
            for (row, all) in rows.iter().zip(&tallies) {
                let values = RowValues {
                    product: self.product,
                    names: &self.names,
                    layout,
                    row,
                };
                let mut valid = TotalsRow::default();
                columns
                    .keys()
                    .for_each(|&column| valid[column] = all[column]);
                if !values.is_engagement() {
                    totals
                        .rows
                        .entry(values.get(dimension))
                        .or_default()
                        .add(&valid);
                }
            }
            export.add(date, dimension, totals);
        }
        if export.encoded_bytes > ENCODED_BYTES_MAX {
            Err(TableError::new(
                line,
                "the file has too many totals; split it by date",
            ))
        } else {
            Ok(())
        }
    }
}

fn read_tallies(
    row: &Row,
    layout: &TableLayout,
    notation: Notation,
) -> Result<TotalsRow, TableError> {
    let mut tallies = TotalsRow::default();
    for formula in &layout.formulas {
        tallies[formula.column] = formula.read(row, &layout.header, notation)?;
    }
    Ok(tallies)
}

/// Fails if two rows of a date have the same known dimensions. Their sum could count visitors twice.
fn check_distinct(rows: &[Row], layout: &TableLayout) -> Result<(), TableError> {
    let mut lines = HashMap::new();
    for row in rows {
        let key: Vec<&str> = layout
            .key_columns()
            .map(|(column, _)| row.raw_cell(column))
            .collect();
        if let Some(first) = lines.insert(key, row.line) {
            let cause = format!(
                "the row repeats the date and dimensions of line {first}; export whole days, without segments or \
                 unsupported dimensions"
            );
            return Err(TableError::new(row.line, cause));
        }
    }
    Ok(())
}

fn note_of(section: &TableSection) -> Option<String> {
    let layout = &section.layout;
    if let Some(reason) = section.skip_reason {
        let header = preview(&Vec::from_iter(layout.header.cells()).join(","));
        return Some(format!("skipped the table `{header}`, because {reason}"));
    }
    let ignored = layout.ignored_columns();
    (!ignored.is_empty()).then(|| format!("ignored columns: {}", ignored.join(", ")))
}
