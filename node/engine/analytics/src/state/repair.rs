//! The repair of a site whose hot rows do not match its site row.
//!
//! A checkpoint is atomic in the store, but the mirror writes a large hot state in several batches. A site that is
//! restored after an interrupted write may therefore have missing hot rows, or rows of another kind in their slots.

use ringtail_proto::{RowReader, RowWrite, SiteId, SiteRow};

use super::{error::StateError, load::read_site_row, recent::RecentMinutes, site_state::SiteState};
use crate::interner::Interner;

/// Returns the writes that remove a site's hot state if it cannot be loaded, and no writes otherwise. The site keeps its
/// stored hours, settings and event ids. Stale hot rows that still decode are not detected.
///
/// # Errors
///
/// Fails if the store cannot be read, or if the first missing or damaged row is not a hot row.
pub fn discard_unreadable_hot_state(
    site: SiteId,
    rows: &dyn RowReader,
) -> Result<Vec<RowWrite>, StateError> {
    match SiteState::load(site, rows).and_then(|mut state| state.load_hot_state(rows)) {
        Ok(()) => return Ok(Vec::new()),
        Err(StateError::Missing { row } | StateError::Row { row, .. })
            if matches!(row, SiteRow::Hot(_)) => {}
        Err(error) => return Err(error),
    }
    let row = SiteRow::Site;
    let mut body = read_site_row(row, rows)?.ok_or(StateError::Missing { row })?;
    body.journal = None;
    body.trailer.runs = None;
    body.hot_slots.clear();
    body.hours.clear();
    (body.recent, body.recent_values) =
        RecentMinutes::default().to_stored(Interner::default().values());
    let removals = (0..=u8::MAX).map(|slot| RowWrite {
        row: SiteRow::Hot(slot),
        value: None,
    });
    let value = Some(body.encode());
    Ok(removals.chain([RowWrite { row, value }]).collect())
}
