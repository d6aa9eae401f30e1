//! Aggregation of an hour's rows into cells.

use std::borrow::Cow;

use hashbrown::HashMap;
use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};

use super::{
    rollup::HourRollup,
    sums::Cell,
    table::{CellTable, Remainder},
    uniques::Uniques,
};
use crate::{Dimension, DimensionHit, NO_VALUE, REMAINDER, ValueId, VisitHour};

/// Resolves the value ids that a set of rows uses. An unknown id counts as "no value".
pub trait Dictionary {
    /// Returns a value of an event dimension, or a page path.
    fn text(&self, dimension: Dimension, id: ValueId) -> Option<Text>;
    /// Returns the client with this id.
    fn client(&self, id: ValueId) -> Option<&ClientInfo>;
    /// Returns the geographic location with this id.
    fn geo(&self, id: ValueId) -> Option<&Geo>;
    /// Returns the acquisition with this id.
    fn acquisition(&self, id: ValueId) -> Option<&Acquisition>;

    /// Returns an upper bound on the number of the dimension's values that [`REMAINDER`] represents in these rows.
    fn remainder_values(&self, dimension: Dimension) -> u64 {
        let _ = dimension;
        0
    }
}

/// Folds rows into the cells of one dimension. The rows may span several hours if they share a dictionary.
pub fn fold_dimension<'a>(
    rows: impl IntoIterator<Item = VisitHour<'a>>,
    dictionary: &impl Dictionary,
    dimension: Dimension,
    sketch_key: u64,
) -> CellTable {
    let mut fold = DimensionFold::new(dimension);
    fold.add_rows(rows, dictionary, sketch_key);
    fold.finish(dictionary)
}

/// Folds the rows of an hour into the cells of every dimension.
pub fn fold_hour<'a>(
    rows: impl IntoIterator<Item = VisitHour<'a>>,
    dictionary: &impl Dictionary,
    sketch_key: u64,
) -> HourRollup {
    let properties = (0..Dimension::PROPERTY_SLOTS).map(Dimension::Property);
    let mut folds: Vec<DimensionFold> = Dimension::ALL
        .into_iter()
        .chain(properties)
        .map(DimensionFold::new)
        .collect();
    for row in rows {
        let hash = row.is_visit.then(|| Uniques::hash(row.visitor, sketch_key));
        for fold in &mut folds {
            fold.add_visit(&row, hash, dictionary);
        }
        for hit in row.hits {
            if let Some(fold) = folds.get_mut(dimension_index(hit.dimension)) {
                fold.add_hit(hit, hash, dictionary);
            }
        }
    }
    let tables = folds
        .into_iter()
        .map(|fold| (fold.dimension, fold.finish(dictionary)));
    HourRollup::new(tables.collect())
}

/// Returns the index of a dimension in [`Dimension::ALL`] followed by the properties.
const fn dimension_index(dimension: Dimension) -> usize {
    match dimension {
        Dimension::Property(slot) => Dimension::ALL.len() + slot as usize,
        other => other.code() as usize,
    }
}

/// Accumulates the cells of one dimension. Each value id is resolved to text only once.
pub(crate) struct DimensionFold {
    dimension: Dimension,
    /// Maps a value id to an index into `cells`.
    index_by_id: HashMap<ValueId, usize>,
    /// Several ids can have the same text, for example clients with the same browser.
    index_by_text: HashMap<Text, usize>,
    cells: Vec<(Text, Cell)>,
    remainder: Option<Cell>,
}

impl DimensionFold {
    pub(crate) fn new(dimension: Dimension) -> Self {
        Self {
            dimension,
            index_by_id: HashMap::new(),
            index_by_text: HashMap::new(),
            cells: Vec::new(),
            remainder: None,
        }
    }

    /// Adds rows that share a dictionary.
    pub(crate) fn add_rows<'a>(
        &mut self,
        rows: impl IntoIterator<Item = VisitHour<'a>>,
        dictionary: &impl Dictionary,
        sketch_key: u64,
    ) {
        for row in rows {
            let hash = row.is_visit.then(|| Uniques::hash(row.visitor, sketch_key));
            self.add_visit(&row, hash, dictionary);
            for hit in row.hits {
                if hit.dimension == self.dimension {
                    self.add_hit(hit, hash, dictionary);
                }
            }
        }
    }

    /// Adds the row to the cell of its visit's attribute value.
    fn add_visit(&mut self, row: &VisitHour<'_>, hash: Option<u64>, dictionary: &impl Dictionary) {
        if self.dimension.is_event_dimension() {
            self.add_page_entrance(row, dictionary);
            return;
        }
        let cell = self.cell(visit_value_id(self.dimension, row), dictionary);
        cell.events += u64::from(row.events);
        cell.pageviews += u64::from(row.pageviews);
        cell.add_money(row.revenue);
        if let Some(totals) = &row.start {
            cell.visits += 1;
            cell.add_entrance(totals);
        }
        if let Some(hash) = hash.filter(|_| row.events > 0) {
            cell.visitors.insert(hash);
        }
    }

    /// Counts an entrance for the entry page. Bounce rate and similar metrics "by page" mean "by entry page".
    fn add_page_entrance(&mut self, row: &VisitHour<'_>, dictionary: &impl Dictionary) {
        if self.dimension != Dimension::Page || row.entry_page == NO_VALUE {
            return;
        }
        if let Some(totals) = &row.start {
            self.cell(row.entry_page, dictionary).add_entrance(totals);
        }
    }

    /// Adds the sums of one visit's events in this hour to the cell of one value.
    fn add_hit(&mut self, hit: &DimensionHit, hash: Option<u64>, dictionary: &impl Dictionary) {
        let cell = self.cell(hit.value, dictionary);
        cell.events += u64::from(hit.events);
        cell.pageviews += u64::from(hit.pageviews);
        cell.visits += u64::from(hit.is_first && hash.is_some());
        cell.engaged_ms += hit.engaged_ms;
        cell.add_money(&hit.revenue);
        if let Some(depth) = hit.scroll_depth {
            cell.scroll_sum += u64::from(depth);
            cell.scroll_count += 1;
        }
        if let Some(hash) = hash.filter(|_| hit.events > 0) {
            cell.visitors.insert(hash);
        }
    }

    fn cell(&mut self, id: ValueId, dictionary: &impl Dictionary) -> &mut Cell {
        let precision = CellTable::precision_of(self.dimension);
        if id == REMAINDER {
            return self.remainder.get_or_insert_with(|| Cell::new(precision));
        }
        let index = match self.index_by_id.get(&id) {
            Some(index) => *index,
            None => {
                let text = value_text(self.dimension, id, dictionary);
                let next = self.cells.len();
                let index = *self.index_by_text.entry(text.clone()).or_insert(next);
                if index == next {
                    self.cells.push((text, Cell::new(precision)));
                }
                self.index_by_id.insert(id, index);
                index
            }
        };
        let (_, cell) = self
            .cells
            .get_mut(index)
            .expect("every mapped index refers to a pushed cell");
        cell
    }

    pub(crate) fn finish(self, dictionary: &impl Dictionary) -> CellTable {
        let remainder = self.remainder.map(|cell| Remainder {
            values: dictionary.remainder_values(self.dimension).max(1),
            cell,
        });
        let precision = CellTable::precision_of(self.dimension);
        CellTable::from_cells(self.cells, remainder, precision)
    }
}

/// Returns the dictionary id of the row's value for a visit dimension.
const fn visit_value_id(dimension: Dimension, row: &VisitHour<'_>) -> ValueId {
    match dimension {
        Dimension::EntryPage => row.entry_page,
        Dimension::ExitPage => row.exit_page,
        Dimension::Referrer
        | Dimension::Source
        | Dimension::Channel
        | Dimension::UtmSource
        | Dimension::UtmMedium
        | Dimension::UtmCampaign
        | Dimension::UtmContent
        | Dimension::UtmTerm => row.acquisition,
        Dimension::Country | Dimension::Region | Dimension::City => row.geo,
        Dimension::Browser
        | Dimension::BrowserVersion
        | Dimension::Os
        | Dimension::OsVersion
        | Dimension::Device
        | Dimension::Screen
        | Dimension::Language => row.client,
        Dimension::Total
        | Dimension::Page
        | Dimension::Hostname
        | Dimension::EventName
        | Dimension::Goal
        | Dimension::Property(_) => NO_VALUE,
    }
}

/// Returns the text of a value, which is empty for "none".
pub(crate) fn value_text(dimension: Dimension, id: ValueId, dictionary: &impl Dictionary) -> Text {
    if id == NO_VALUE {
        return Text::default();
    }
    match dimension {
        Dimension::Total => Some(Text::default()),
        Dimension::Page
        | Dimension::Hostname
        | Dimension::EventName
        | Dimension::Goal
        | Dimension::Property(_)
        | Dimension::EntryPage
        | Dimension::ExitPage => dictionary.text(dimension, id),
        Dimension::Country | Dimension::Region | Dimension::City => {
            dictionary.geo(id).map(|geo| geo_text(dimension, geo))
        }
        Dimension::Browser
        | Dimension::BrowserVersion
        | Dimension::Os
        | Dimension::OsVersion
        | Dimension::Device
        | Dimension::Screen
        | Dimension::Language => dictionary
            .client(id)
            .map(|client| client_text(dimension, client)),
        _ => dictionary
            .acquisition(id)
            .map(|acquisition| acquisition_text(dimension, acquisition)),
    }
    .unwrap_or_default()
}

fn geo_text(dimension: Dimension, geo: &Geo) -> Text {
    match dimension {
        Dimension::Country => geo.country.clone(),
        Dimension::Region => geo.region.clone(),
        _ => geo.city.clone(),
    }
}

fn client_text(dimension: Dimension, client: &ClientInfo) -> Text {
    match dimension {
        Dimension::Browser => client.browser.clone(),
        Dimension::BrowserVersion => {
            Text::from(with_version(&client.browser, &client.browser_version).into_owned())
        }
        Dimension::Os => client.os.clone(),
        Dimension::OsVersion => {
            Text::from(with_version(&client.os, &client.os_version).into_owned())
        }
        Dimension::Device => client.device.clone(),
        Dimension::Screen => client.screen.clone(),
        _ => client.language.clone(),
    }
}

fn acquisition_text(dimension: Dimension, acquisition: &Acquisition) -> Text {
    match dimension {
        Dimension::Referrer => acquisition.referrer.clone(),
        Dimension::Source => acquisition.source.clone(),
        Dimension::Channel => acquisition.channel.clone(),
        Dimension::UtmSource => acquisition.utm_source.clone(),
        Dimension::UtmMedium => acquisition.utm_medium.clone(),
        Dimension::UtmCampaign => acquisition.utm_campaign.clone(),
        Dimension::UtmContent => acquisition.utm_content.clone(),
        _ => acquisition.utm_term.clone(),
    }
}

/// Prefixes a version with its family, as in `Firefox 130`. A version alone is meaningless.
pub(crate) fn with_version<'a>(family: &'a str, version: &'a str) -> Cow<'a, str> {
    match (family, version) {
        (family, "") => Cow::Borrowed(family),
        ("", version) => Cow::Borrowed(version),
        both => Cow::Owned(format!("{} {}", both.0, both.1)),
    }
}
