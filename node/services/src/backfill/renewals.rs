//! How far the sites are that are derived anew by themselves.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use ringtail_api_model::{BackfillsDocument, SiteBackfillDocument};
use ringtail_metadata::MetadataView;
use ringtail_proto::SiteId;

/// Sites that are named to operators; all are counted.
const SITES_SHOWN_MAX: usize = 100;

/// The sites of groups led here that lack events; clones are the same.
#[derive(Clone, Default)]
pub(crate) struct Renewals(Arc<Mutex<BTreeMap<SiteId, Renewal>>>);

/// How far a site is.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Renewal {
    /// For its turn, or for this.
    Waiting(Option<String>),
    /// So much of it is built, 0 to 1.
    Building(f64),
    /// It stays as it is, for this reason.
    Refused(String),
}

impl Renewal {
    /// The names of all states, in the order in which operators see them.
    const STATES: [&str; 3] = ["building", "refused", "waiting"];

    const fn state(&self) -> &'static str {
        match self {
            Self::Building(_) => "building",
            Self::Refused(_) => "refused",
            Self::Waiting(_) => "waiting",
        }
    }

    fn document(&self, site: &str) -> SiteBackfillDocument {
        let (progress, reason) = match self {
            Self::Building(progress) => (Some(progress), None),
            Self::Refused(reason) => (None, Some(reason)),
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

impl Renewals {
    pub(super) fn all(&self) -> BTreeMap<SiteId, Renewal> {
        self.0.lock().clone()
    }

    pub(super) fn note(&self, site: SiteId, renewal: Renewal) {
        self.0.lock().insert(site, renewal);
    }

    /// Notes a site of which nothing is known yet.
    pub(super) fn add(&self, site: SiteId) {
        let mut sites = self.0.lock();
        sites.entry(site).or_insert(Renewal::Waiting(None));
    }

    pub(super) fn forget(&self, site: SiteId) {
        self.0.lock().remove(&site);
    }

    pub(super) fn show(&self) {
        for (state, sites) in counts(&self.0.lock()) {
            metrics::gauge!("ringtail_reprocess_renewals", "state" => state).set(sites as f64);
        }
    }

    /// How many sites are in each state, and the first of them.
    pub(crate) fn document(&self, directory: &MetadataView) -> BackfillsDocument {
        let sites = self.all();
        let [building, refused, waiting] = counts(&sites).map(|(_, sites)| sites);
        let mut sites: Vec<(&SiteId, &Renewal)> = sites.iter().collect();
        sites.sort_by_key(|(_, renewal)| renewal.state());
        let shown = sites.into_iter().take(SITES_SHOWN_MAX);
        let shown = shown.filter_map(|(site, renewal)| {
            let site = directory.site(*site)?;
            Some(renewal.document(site.domain.as_str()))
        });
        BackfillsDocument {
            building,
            refused,
            waiting,
            sites: shown.collect(),
        }
    }
}

fn counts(sites: &BTreeMap<SiteId, Renewal>) -> [(&'static str, usize); 3] {
    Renewal::STATES.map(|state| {
        let of_state = sites.values().filter(|renewal| renewal.state() == state);
        (state, of_state.count())
    })
}
