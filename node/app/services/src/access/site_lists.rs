//! Lists the sites that a caller can reach.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_metadata::{Domain, Site};
use ringtail_proto::SiteId;
use tokio::task::spawn_blocking;

use super::{AccessControl, ApiCaller, CallerSites};
use crate::{error::ApiError, paging::PageRequest};

impl AccessControl {
    /// Returns all sites that the caller can reach, ordered by id.
    pub fn sites(&self, caller: &ApiCaller) -> Vec<Arc<Site>> {
        let mut sites = match self.site_ids(caller) {
            Some(ids) => ids
                .into_iter()
                .filter_map(|id| self.metadata_view.site(id))
                .collect(),
            None => self.metadata_view.sites(),
        };
        sites.retain(|site| !self.metadata_view.is_deleted(site.id));
        sites
    }

    /// Returns the ids of the caller's sites, including deleted ones, or `None` if it can reach all sites.
    pub(crate) fn site_ids(&self, caller: &ApiCaller) -> Option<Vec<SiteId>> {
        match caller.sites() {
            CallerSites::All => None,
            CallerSites::One(site) => Some(vec![site]),
            CallerSites::OfUser(user) => {
                Some(self.directory().sites_of_user(user).into_iter().collect())
            }
        }
    }

    /// Returns one page of the given sites, or of all sites, ordered by domain. Also returns the next page's cursor.
    pub(crate) async fn site_page(
        &self,
        ids: Option<Vec<SiteId>>,
        request: PageRequest,
    ) -> Result<(Vec<Arc<Site>>, Option<String>), ApiError> {
        let view = Arc::clone(&self.metadata_view);
        // Visiting a million sites would block a request thread for too long.
        let page = spawn_blocking(move || {
            let (search, mut first) = (
                Domain::normalise(&request.search),
                BTreeMap::<Domain, Arc<Site>>::new(),
            );
            let mut visit = |site: &Arc<Site>| {
                let is_too_late =
                    first.len() > request.count && first.keys().next_back() < Some(&site.domain);
                if *site.domain > *request.after
                    && !is_too_late
                    && site.domains().any(|name| name.contains(&*search))
                    && !view.is_deleted(site.id)
                {
                    first.insert(site.domain.clone(), Arc::clone(site));
                    if first.len() > request.count + 1 {
                        first.pop_last();
                    }
                }
            };
            match ids {
                Some(ids) => ids
                    .into_iter()
                    .filter_map(|id| view.site(id))
                    .for_each(|site| visit(&site)),
                None => view.for_each_site(visit),
            }
            request.select(first.into_values(), |site| site.domain.to_string())
        });
        page.await.map_err(ApiError::internal)
    }
}
