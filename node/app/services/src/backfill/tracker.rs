//! Progress tracking for backfills.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use ringtail_api_model::{BackfillsDocument, SiteBackfillDocument};
use ringtail_metadata::MetadataView;
use ringtail_proto::SiteId;

/// The maximum number of sites listed in the status. The counts include all sites.
const SITES_SHOWN_MAX: usize = 100;

/// The backfill states of the sites whose groups this node leads. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct BackfillTracker(Arc<Mutex<BTreeMap<SiteId, BackfillState>>>);

/// The state of one site's backfill.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum BackfillState {
    /// The site is queued, or is blocked for the given reason.
    Waiting(Option<String>),
    /// The successor is being built. The progress ranges from 0 to 1.
    Building(f64),
    /// The site cannot be backfilled, for the given reason.
    Rejected(String),
}

impl BackfillState {
    /// The names of all states, in display order.
    const STATES: [&str; 3] = ["building", "refused", "waiting"];

    const fn state(&self) -> &'static str {
        match self {
            Self::Building(_) => "building",
            Self::Rejected(_) => "refused",
            Self::Waiting(_) => "waiting",
        }
    }

    fn document(&self, site: &str) -> SiteBackfillDocument {
        let (progress, reason) = match self {
            Self::Building(progress) => (Some(progress), None),
            Self::Rejected(reason) => (None, Some(reason)),
            Self::Waiting(reason) => (None, reason.as_ref()),
        };
        SiteBackfillDocument {
            site: site.to_owned(),
            state: self.state().to_owned(),
            progress: progress.copied(),
            reason: reason.cloned(),
        }
    }
}

impl BackfillTracker {
    pub(super) fn all(&self) -> BTreeMap<SiteId, BackfillState> {
        self.0.lock().clone()
    }

    pub(super) fn set(&self, site: SiteId, backfill: BackfillState) {
        self.0.lock().insert(site, backfill);
    }

    /// Adds a site as waiting, unless it is already tracked.
    pub(super) fn add(&self, site: SiteId) {
        let mut sites = self.0.lock();
        sites.entry(site).or_insert(BackfillState::Waiting(None));
    }

    pub(super) fn remove(&self, site: SiteId) {
        self.0.lock().remove(&site);
    }

    pub(super) fn export_metrics(&self) {
        for (state, sites) in counts(&self.0.lock()) {
            metrics::gauge!("ringtail_reprocess_renewals", "state" => state).set(sites as f64);
        }
    }

    /// Returns the number of sites in each state and the first sites as JSON.
    pub(crate) fn document(&self, metadata_view: &MetadataView) -> BackfillsDocument {
        let sites = self.all();
        let [building, refused, waiting] = counts(&sites).map(|(_, sites)| sites);
        let mut sites: Vec<(&SiteId, &BackfillState)> = sites.iter().collect();
        sites.sort_by_key(|(_, backfill)| backfill.state());
        let shown = sites.into_iter().take(SITES_SHOWN_MAX);
        let shown = shown.filter_map(|(site, backfill)| {
            let site = metadata_view.site(*site)?;
            Some(backfill.document(site.domain.as_str()))
        });
        BackfillsDocument {
            building,
            refused,
            waiting,
            sites: shown.collect(),
        }
    }
}

fn counts(sites: &BTreeMap<SiteId, BackfillState>) -> [(&'static str, usize); 3] {
    BackfillState::STATES.map(|state| {
        let of_state = sites.values().filter(|backfill| backfill.state() == state);
        (state, of_state.count())
    })
}
