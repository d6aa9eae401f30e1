//! The column `person`, which follows from the links between a site's visitors and users.

use std::{collections::HashMap, sync::Arc};

use datafusion::arrow::{
    array::{ArrayRef, AsArray as _, Int64Array},
    datatypes::{Int64Type, UInt64Type},
};
use ringtail_analytics::{LinkIndex, LinkReach, SiteView};
use ringtail_partition::ViewAt;
use ringtail_proto::SiteId;
use ringtail_scan::{Identity, LinkSource, LookupCount, ScanError, UserLinks};
use tokio::{sync::Mutex, task::spawn_blocking};

use super::{GroupScan, convert::site_runs, visit_columns::RowVisit};
use crate::{
    error::{Result, SqlErrorKind, unavailable},
    tables::columns::Rowset,
};

/// All links of a site with an index are loaded only if the memory for queries can hold this many times as much.
const SITES_PER_BUDGET_MIN: usize = 4;

type CountedIndex = (LookupCount, LinkIndex);

/// The links of a site, or the snapshot in which they are looked up.
enum KnownLinks {
    All(Arc<UserLinks>),
    Indexed(Box<ViewAt<SiteView>>, CountedIndex),
}

/// The links that a scan has loaded. None are evicted, so that all rows of a site see the same links.
#[derive(Default)]
pub(super) struct UserLinksCache(Mutex<HashMap<SiteId, KnownLinks>>);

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
            let (first, mut identities) = (people.len(), Vec::with_capacity(rows));
            for row in first..first + rows {
                let (visitor, time_ms) = (visitors.value(row), times.value(row));
                let user_id = user_ids
                    .as_mut()
                    .and_then(Iterator::next)
                    .flatten()
                    .unwrap_or_default();
                let visit = visits.get(row).and_then(|(_, visit)| visit.as_ref());
                let identity = match rowset {
                    Rowset::Events => Some(Identity::of_event(user_id, visitor, time_ms, visit)),
                    Rowset::Visits => Some(Identity::of_visit(visitor, time_ms, visit)),
                    // As in `Identity::of_buyer`, an order without an origin has no buyer.
                    Rowset::Orders | Rowset::Items => {
                        (visitor != 0).then(|| Identity::of_event(user_id, visitor, time_ms, None))
                    }
                };
                identities.push(identity);
            }
            let ids = identities.iter().flatten().map(Identity::id).collect();
            let links = self.links_of(site, ids).await?;
            people.extend(
                identities
                    .into_iter()
                    .map(|it| Some(it?.person(&links).cast_signed())),
            );
        }
        let people: ArrayRef = Arc::new(Int64Array::from(people));
        Ok(people)
    }

    /// Returns links that cover some ids of a site.
    async fn links_of(&self, site: SiteId, ids: Vec<u64>) -> Result<Arc<UserLinks>> {
        let mut sites = self.user_links.0.lock().await;
        let (snapshot, index) = match sites.remove(&site) {
            Some(KnownLinks::All(links)) => {
                sites.insert(site, KnownLinks::All(Arc::clone(&links)));
                return Ok(links);
            }
            Some(KnownLinks::Indexed(snapshot, index)) => (snapshot, Some(index)),
            None => (Box::new(self.snapshot(site).await?), None),
        };
        let memory = Arc::clone(&self.scanner.ring.memory);
        // Dropping this future drops `alive`, which cancels the loading.
        let alive = Arc::new(());
        let weak_alive = Arc::downgrade(&alive);
        let loaded = spawn_blocking(move || {
            let source = LinkSource {
                view: &snapshot.view,
                rows: &snapshot.reader,
                memory: &memory,
                is_cancelled: &|| weak_alive.strong_count() == 0,
            };
            let (links, index) = load(&source, index, ids)?;
            let links = Arc::new(links);
            let known = index.map_or_else(
                || KnownLinks::All(Arc::clone(&links)),
                |it| KnownLinks::Indexed(snapshot, it),
            );
            Ok((links, known))
        });
        let (links, known) = loaded
            .await
            .map_err(unavailable)?
            .map_err(|error| match error {
                ScanError::TooManyEvents => SqlErrorKind::Memory.error(
                    "there are too many users for the column person; omit it or select fewer sites",
                ),
                error => unavailable(error),
            })?;
        sites.insert(site, known);
        Ok(links)
    }
}

/// Returns the links of some ids and the index for further lookups, or all links and no index.
fn load(
    source: &LinkSource<'_>,
    known: Option<CountedIndex>,
    ids: Vec<u64>,
) -> std::result::Result<(UserLinks, Option<CountedIndex>), ScanError> {
    let (count, index) = match known {
        Some(known) => known,
        None => match source.view.link_index(source.rows)? {
            Some(index) => (LookupCount::new(&index, source.rows)?, index),
            None => return Ok((source.load_all()?, None)),
        },
    };
    if count.add(ids.len(), source.memory.bytes_max() / SITES_PER_BUDGET_MIN) {
        match source.load_all() {
            Err(ScanError::TooManyEvents) => count.reset(),
            all => return Ok((all?, None)),
        }
    }
    Ok((
        source.look_up(&index, ids, LinkReach::Users)?,
        Some((count, index)),
    ))
}
