//! The column `person`, which follows from the links between a site's visitors and users.

use std::{collections::HashMap, sync::Arc};

use datafusion::arrow::{
    array::{ArrayRef, AsArray as _, Int64Array},
    datatypes::{Int64Type, UInt64Type},
};
use ringtail_proto::SiteId;
use ringtail_scan::UserLinks;
use tokio::{sync::Mutex, task::spawn_blocking};

use super::{GroupScan, convert::site_runs, visit_columns::RowVisit};
use crate::{
    error::{Result, SqlErrorKind, unavailable},
    tables::columns::Rowset,
};

/// The links that a scan has loaded. None are evicted, so that all rows of a site see the same links.
#[derive(Default)]
pub(super) struct UserLinksCache(Mutex<HashMap<SiteId, Arc<UserLinks>>>);

impl GroupScan {
    /// Returns the person of each row. `keys` holds the sites, by which the rows are sorted, the visitors and the times.
    pub(super) async fn find_people(
        &self,
        rowset: Rowset,
        keys: &[ArrayRef; 3],
        user_ids: Option<&ArrayRef>,
        visits: &[RowVisit],
    ) -> Result<ArrayRef> {
        let [sites, visitors, times] = keys;
        let sites: &[u64] = sites.as_primitive::<UInt64Type>().values();
        let visitors = visitors.as_primitive::<UInt64Type>();
        let times = times.as_primitive::<Int64Type>();
        let mut user_ids = user_ids.map(|ids| ids.as_string_view().iter());
        let mut people: Vec<Option<i64>> = Vec::with_capacity(sites.len());
        for (site, rows) in site_runs(sites) {
            let links = self.load_user_links(site).await?;
            let first = people.len();
            for row in first..first + rows {
                let (visitor, time_ms) = (visitors.value(row), times.value(row));
                let user_id = user_ids
                    .as_mut()
                    .and_then(Iterator::next)
                    .flatten()
                    .unwrap_or_default();
                let visit = visits.get(row).and_then(|(_, visit)| visit.as_ref());
                let person = match rowset {
                    Rowset::Events => Some(links.person_of_event(user_id, visitor, time_ms, visit)),
                    Rowset::Visits => Some(links.person_of_visit(visitor, time_ms, visit)),
                    // As in `UserLinks::buyer`, an order without an origin has no buyer.
                    Rowset::Orders | Rowset::Items => (visitor != 0)
                        .then(|| links.person_of_event(user_id, visitor, time_ms, None)),
                };
                people.push(person.map(u64::cast_signed));
            }
        }
        let people: ArrayRef = Arc::new(Int64Array::from(people));
        Ok(people)
    }

    async fn load_user_links(&self, site: SiteId) -> Result<Arc<UserLinks>> {
        let mut loaded = self.user_links.0.lock().await;
        if let Some(links) = loaded.get(&site) {
            return Ok(Arc::clone(links));
        }
        let memory = Arc::clone(&self.scanner.ring.memory);
        let snapshot = self.snapshot(site).await?;
        // Dropping this future drops `alive`, which cancels the loading.
        let alive = Arc::new(());
        let weak_alive = Arc::downgrade(&alive);
        let links = spawn_blocking(move || {
            UserLinks::load(&snapshot.view, &snapshot.reader, &memory, &|| {
                weak_alive.strong_count() == 0
            })
        });
        let links = links.await.map_err(unavailable)?;
        let Some(links) = links.map_err(unavailable)?.map(Arc::new) else {
            let message =
                "there are too many users for the column person; omit it or select fewer sites";
            return Err(SqlErrorKind::Memory.error(message));
        };

        loaded.insert(site, Arc::clone(&links));
        Ok(links)
    }
}
