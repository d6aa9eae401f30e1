//! Typed access to the cells of a row.

use std::{borrow::Cow, cell::Cell, fmt::Display};

use ringtail_fields::{DecimalMark, NumberUnit, parse_fixed};
use ringtail_proto::CurrencyCode;
use ringtail_table::{Notation, Row, TableError, preview};

use super::{
    columns::{Columns, TableSchema},
    field::Field,
    header_currency::currency_of_sign,
};
use crate::{FileOptions, json::values::read_currency};

/// A row with the context that is needed to read it.
#[derive(Clone, Copy)]
pub(super) struct Cells<'a> {
    pub(super) row: &'a Row,
    pub(super) columns: &'a Columns,
    pub(super) notation: Notation,
    pub(super) options: &'a FileOptions,
    /// Receives the default currency when an amount uses it.
    pub(super) assumed_currency: &'a Cell<Option<CurrencyCode>>,
}

impl<'a> Cells<'a> {
    /// Returns a cell. The null markers of databases are empty.
    pub(super) fn get(&self, field: Field) -> &'a str {
        match self.columns.cell(self.row, field) {
            "NULL" | "null" | "\\N" => "",
            cell => cell,
        }
    }

    /// Returns a text, without the apostrophe that keeps spreadsheets from evaluating it.
    pub(super) fn text(&self, field: Field) -> Cow<'a, str> {
        let cell = match self.columns.schema {
            TableSchema::Export => self.columns.cell(self.row, field),
            _ => self.get(field),
        };
        let formula = cell
            .strip_prefix('\'')
            .filter(|it| it.starts_with(['=', '+', '-', '@', '\t', '\r']));
        Cow::Borrowed(formula.unwrap_or(cell))
    }

    /// Returns an id. Fails if a spreadsheet has rounded it, because different ids would become one.
    pub(super) fn id(&self, field: Field) -> Result<Cow<'a, str>, TableError> {
        match self.get(field).as_bytes() {
            [b'1'..=b'9', b'.' | b',', .., b'E', b'+', _, _] => Err(self.invalid(
                field,
                "was rounded by a spreadsheet; format the column as text",
            )),
            // Data frames store a column of whole numbers with gaps as floating-point numbers.
            [digits @ .., b'.', b'0']
                if digits.iter().all(u8::is_ascii_digit)
                    && self.columns.schema != TableSchema::Export =>
            {
                Ok(self.get(field).trim_end_matches(".0").into())
            }
            _ => Ok(self.text(field)),
        }
    }

    pub(super) fn is_any(&self, field: Field, words: &[&str]) -> bool {
        let cell = self.get(field);
        !cell.is_empty() && words.iter().any(|word| cell.eq_ignore_ascii_case(word))
    }

    pub(super) fn flag(&self, field: Field) -> Result<Option<bool>, TableError> {
        match self.get(field) {
            "" => Ok(None),
            _ if self.is_any(field, &["true", "yes", "1"]) => Ok(Some(true)),
            _ if self.is_any(field, &["false", "no", "0"]) => Ok(Some(false)),
            _ => Err(self.invalid(field, "is neither true nor false")),
        }
    }

    /// Reads a number, multiplied by 10 to the power of `decimals`.
    pub(super) fn number<T: TryFrom<i64>>(
        &self,
        field: Field,
        decimals: u32,
    ) -> Result<Option<T>, TableError> {
        let number = match self.get(field) {
            "" => return Ok(None),
            cell => self.notation.fixed(split_currency(cell).0, decimals),
        };
        let number = T::try_from(number.map_err(|error| self.error(field, error))?);
        number
            .map(Some)
            .map_err(|_| self.invalid(field, "is out of range"))
    }

    /// Reads an amount in millionths. [`Self::currency`] checks its unit.
    pub(super) fn amount(&self, field: Field) -> Result<Option<i64>, TableError> {
        let cell = Some(self.get(field)).filter(|cell| !cell.is_empty());
        let amount = cell.map(|cell| self.notation.amount(cell)).transpose();
        amount.map_err(|error| self.error(field, error))
    }

    /// Reads a time in Unix milliseconds.
    pub(super) fn time(&self, field: Field, text: &str) -> Result<i64, TableError> {
        match self.notation.timestamp(text, &self.options.zone) {
            Ok(time) => Ok(time.as_millisecond()),
            Err(_) if text.is_empty() => Err(self.error(field, "the time is missing")),
            Err(error) => Err(self.error(field, error)),
        }
    }

    /// Returns the currency of the row's amounts. Fails if the amount or the price has the unit of another currency.
    pub(super) fn currency(&self) -> Result<CurrencyCode, TableError> {
        let amount = Field::MONEY
            .into_iter()
            .find(|it| !self.get(*it).is_empty())
            .unwrap_or(Field::Total);
        let currency = self.currency_of(amount)?;
        self.check_unit(amount, currency)?;
        // A column with a currency in its name can be converted, so that the price is in another currency.
        if [amount, Field::ItemPrice]
            .iter()
            .all(|it| self.columns.currency(*it).is_none())
        {
            self.check_unit(Field::ItemPrice, currency)?;
        }
        Ok(currency)
    }

    /// Fails if a cell holds an amount in another currency. Any other content passes, such as a refund's flag.
    fn check_unit(&self, field: Field, currency: CurrencyCode) -> Result<(), TableError> {
        let is_valid = |unit| {
            let mut marks = [DecimalMark::Point, DecimalMark::Comma].into_iter();
            marks.any(|mark| parse_fixed(self.get(field), unit, mark, 0).is_some())
        };
        if !is_valid(NumberUnit::Currency(currency)) && is_valid(NumberUnit::AnyCurrency) {
            return Err(self.invalid(field, &format!("is not an amount in {currency}")));
        }
        Ok(())
    }

    /// Returns the code in the currency column, if it has one.
    pub(super) fn stated_currency(&self) -> Option<CurrencyCode> {
        read_currency(self.get(Field::Currency)).ok()
    }

    fn currency_of(&self, amount: Field) -> Result<CurrencyCode, TableError> {
        // A column such as `Total (EUR)` can be converted from the currency that another column states.
        if let Some(currency) = self.columns.currency(amount) {
            return Ok(split_currency(self.get(amount)).1.unwrap_or(currency));
        }
        let stated = self.get(Field::Currency);
        if stated.chars().count() > 1 {
            return read_currency(stated).map_err(|cause| self.error(Field::Currency, cause));
        }
        let cells = [
            Field::Currency,
            Field::Total,
            Field::LineTotal,
            Field::ItemPrice,
            Field::Refunded,
        ]
        .map(|it| self.get(it));
        // Many currencies share these signs. The codes of dollars end in D.
        let fits = |code: &CurrencyCode| {
            cells
                .iter()
                .flat_map(|cell| cell.chars())
                .chain(self.columns.name(amount).chars())
                .all(|sign| match sign {
                    '$' => code.as_str().ends_with('D'),
                    '¥' => matches!(code.as_str(), "JPY" | "CNY"),
                    sign => !('\u{20a0}'..='\u{20bf}').contains(&sign),
                })
        };
        (cells.iter().find_map(|cell| split_currency(cell).1))
            .or_else(|| {
                Field::MONEY
                    .into_iter()
                    .find_map(|it| self.columns.currency(it))
            })
            .or_else(|| {
                let default = self
                    .options
                    .currency
                    .or(self.options.site_currency.filter(fits));
                default.inspect(|it| self.assumed_currency.set(Some(*it)))
            })
            .ok_or_else(|| {
                TableError::new(
                    self.row.line,
                    "the amount has no currency; add a `currency` column or specify --currency",
                )
            })
    }

    pub(super) fn error(&self, field: Field, cause: impl Display) -> TableError {
        TableError::new(
            self.row.line,
            format!("column `{}`: {cause}", preview(self.columns.name(field))),
        )
    }

    /// Returns an error that quotes the cell.
    pub(super) fn invalid(&self, field: Field, problem: &str) -> TableError {
        self.error(
            field,
            format_args!("`{}` {problem}", preview(self.get(field))),
        )
    }
}

/// Returns an amount without its currency code, and the currency if its code or sign identifies one.
fn split_currency(cell: &str) -> (&str, Option<CurrencyCode>) {
    let leading = cell
        .split_at_checked(3)
        .map(|(code, number)| (number, code));
    let trailing = cell.split_at_checked(cell.len().saturating_sub(3));
    let is_code = |(number, code): &(&str, &str)| {
        !number.is_empty() && code.bytes().all(|it| it.is_ascii_uppercase())
    };
    match leading.into_iter().chain(trailing).find(is_code) {
        Some((number, code)) => (number, CurrencyCode::parse(code.as_bytes())),
        None => (cell, currency_of_sign(cell)),
    }
}
