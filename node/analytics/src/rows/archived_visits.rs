//! The visits of an hour, for the archive and for SQL.

use ringtail_proto::{
    HourStart, Text, UnixMillis, VisitAttributes, VisitPart, VisitTotals, VisitorId,
};

use super::stored_hour::{RowError, StoredHour};
use crate::{
    Dimension, SiteView, ValueId, Values,
    rows::Touches,
    visit::{
        derive::{VisitFacts, visits},
        part::Part,
        sums::Sums,
    },
};

/// What visits did in an hour, from its stored [`ringtail_proto::SiteRow::Rows`]. Values that the hour has folded into its
/// remainder are unknown.
///
/// # Errors
/// When the row is damaged or of a newer version.
pub fn archived_visits(row: &[u8]) -> Result<Vec<VisitPart>, RowError> {
    let hour = StoredHour::decode(row)?;
    let values = hour.interner.values();
    // A visit of engagement alone does not count.
    let parts = hour.rows.iter().filter_map(|row| {
        let (sums, facts) = row.counted(values, Touches::Of(Dimension::Total))?;
        Some(part_of(&row.part, &sums, &facts, values))
    });
    Ok(parts.collect())
}

impl SiteView {
    /// The same of the hours in memory.
    pub fn hot_visits(&self) -> impl Iterator<Item = (HourStart, VisitPart)> + '_ {
        self.chains().flat_map(visits).flat_map(move |visit| {
            let parts = visit.parts.clone().into_iter().enumerate();
            let visit = visit.summed(self.values(), Touches::Of(Dimension::Total));
            let hot = parts.filter(|(_, part)| part.hour >= self.hot_from());
            hot.filter_map(move |(position, part)| {
                let (sums, facts) = (visit.sums(position)?, visit.facts(position)?);
                Some((part.hour, part_of(part, sums, &facts, self.values())))
            })
        })
    }
}

fn part_of(part: &Part, sums: &Sums, facts: &VisitFacts, values: &Values) -> VisitPart {
    let page = |id: ValueId| -> Option<Text> { values.text(id).cloned() };
    VisitPart {
        // Over midnight a visit goes on under another id: events of the hour have this one.
        visitor: VisitorId(part.first.visitor),
        first: UnixMillis(part.first.time_ms),
        last: UnixMillis(part.last_ms),
        events: sums.events,
        pageviews: sums.pageviews,
        engaged_ms: sums.engaged_ms,
        attributes: VisitAttributes {
            entry_page: page(facts.entry_page),
            exit_page: page(facts.exit_page),
            client: values.client(facts.client).cloned().unwrap_or_default(),
            geo: values.place(facts.place).cloned().unwrap_or_default(),
            acquisition: values
                .acquisition(facts.acquisition)
                .cloned()
                .unwrap_or_default(),
        },
        start: facts.start.map(VisitTotals::from),
    }
}
