//! The totals of one export, and their conversion to log commands.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use jiff::civil::Date;
use ringtail_analytics::{DailyTotals, Dimension, TOTALS_ID_BITS};
use ringtail_proto::stored::{ImportedTable, ImportedTotals};
use ringtail_query::day_number;
use xxhash_rust::xxh3::Xxh3;

use crate::ExportProduct;

/// The maximum size of the tables in one command. A single table is always smaller.
const COMMAND_BYTES_MAX: usize = 1 << 20;
const NOTES_MAX: usize = 50;

/// The daily totals of one file.
#[derive(Debug)]
pub struct TotalsExport {
    /// The product that made the file.
    pub product: ExportProduct,
    /// The number of rows that were read.
    pub rows: u64,
    /// The dates with any activity.
    pub dates: BTreeSet<Date>,
    /// Messages about skipped tables and ignored columns.
    pub notes: Vec<String>,
    pub(crate) has_skipped_tables: bool,
    /// The size of all tables so far, including replaced ones. Its limit bounds both memory and work.
    pub(crate) encoded_bytes: usize,
    /// Encoded tables take a fraction of the memory of decoded ones.
    tables: BTreeMap<(Date, Dimension), Bytes>,
}

impl TotalsExport {
    pub(crate) const fn new(product: ExportProduct) -> Self {
        Self {
            rows: 0,
            dates: BTreeSet::new(),
            notes: Vec::new(),
            has_skipped_tables: false,
            encoded_bytes: 0,
            product,
            tables: BTreeMap::new(),
        }
    }

    /// Returns the id of the import. It depends only on the totals, not on how the file was saved.
    #[must_use]
    pub fn id(&self) -> u64 {
        let mut hash = Xxh3::with_seed(self.product as u64);
        for (date, dimension, totals) in self.tables() {
            hash.update(&day_number(date).to_le_bytes());
            hash.update(&dimension.code().to_le_bytes());
            hash.update(totals);
        }
        hash.digest() >> (u64::BITS - TOTALS_ID_BITS)
    }

    /// Returns the dimensions that have totals.
    #[must_use]
    pub fn dimensions(&self) -> BTreeSet<Dimension> {
        self.tables().map(|(_, dimension, _)| dimension).collect()
    }

    /// Returns the commands that store the totals.
    #[must_use]
    pub fn commands(&self) -> Vec<ImportedTotals> {
        let (import, product) = (self.id(), self.product as u32);
        let (mut commands, mut tables, mut bytes) = (Vec::new(), Vec::new(), 0);
        for (date, dimension, totals) in self.tables() {
            if bytes + totals.len() > COMMAND_BYTES_MAX {
                commands.push(ImportedTotals {
                    import,
                    product,
                    tables,
                });
                (tables, bytes) = (Vec::new(), 0);
            }
            bytes += totals.len();
            tables.push(ImportedTable {
                day: day_number(date),
                dimension: dimension.code(),
                totals: totals.clone(),
            });
        }
        commands.push(ImportedTotals {
            import,
            product,
            tables,
        });
        commands
    }

    pub(crate) fn tables(&self) -> impl Iterator<Item = (Date, Dimension, &Bytes)> {
        let active = self
            .tables
            .iter()
            .filter(|((date, _), _)| self.dates.contains(date));
        active.map(|(&(date, dimension), totals)| (date, dimension, totals))
    }

    pub(crate) fn add(&mut self, date: Date, dimension: Dimension, mut totals: DailyTotals) {
        totals.rows.retain(|_, row| !row.is_zero());
        if !totals.rows.is_empty() {
            self.dates.insert(date);
        }
        if let Some(earlier) = self.tables.get(&(date, dimension)) {
            totals.merge(DailyTotals::decode(earlier).expect("this export encoded the table"));
        }
        totals.truncate();
        let encoded = totals.encode();
        self.encoded_bytes += encoded.len();
        self.tables.insert((date, dimension), encoded);
    }

    pub(crate) fn note(&mut self, note: String) {
        match self.notes.len() {
            ..NOTES_MAX => self.notes.push(note),
            NOTES_MAX => self.notes.push("further notes are omitted".to_owned()),
            _ => {}
        }
    }
}
