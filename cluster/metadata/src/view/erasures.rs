//! The erasures in the view.

use std::sync::Arc;

use ringtail_proto::SiteId;

use super::MetadataView;
use crate::{
    ids::ErasureId,
    site::erasure::{Erasure, ErasureStage},
};

impl MetadataView {
    /// Returns all erasures, ordered by id and including finished ones.
    #[must_use]
    pub fn erasures(&self) -> Vec<Arc<Erasure>> {
        self.tables().erasures.load().to_vec()
    }

    /// Returns true while a generation of the site is being built for an erasure.
    #[must_use]
    pub fn is_erasing(&self, site: SiteId) -> bool {
        let tables = self.tables();
        let erasures = tables.erasures.load();
        let mut erasures = erasures.iter();
        erasures.any(|erasure| erasure.site == site && erasure.stage == ErasureStage::Building)
    }

    /// Returns the erasure with this id.
    #[must_use]
    pub fn erasure(&self, id: ErasureId) -> Option<Arc<Erasure>> {
        let tables = self.tables();
        let erasures = tables.erasures.load();
        let position = erasures.binary_search_by_key(&id, |erasure| erasure.id);
        erasures.get(position.ok()?).cloned()
    }

    /// Inserts or replaces an erasure. Only one thread applies commands, so this read-modify-write cannot race.
    pub(crate) fn put_erasure(&self, erasure: Arc<Erasure>) {
        let (mut erasures, site, is_open) = (self.erasures(), erasure.site, erasure.is_open());
        match erasures.binary_search_by_key(&erasure.id, |existing| existing.id) {
            Ok(position) => erasures
                .splice(position..=position, [erasure])
                .for_each(drop),
            Err(position) => erasures.insert(position, erasure),
        }
        self.tables().erasures.store(Arc::new(erasures));
        if !is_open {
            self.subscribers.site_changed(site);
        }
    }

    pub(crate) fn remove_erasure(&self, id: ErasureId) {
        let mut erasures = self.erasures();
        erasures.retain(|erasure| erasure.id != id);
        self.tables().erasures.store(Arc::new(erasures));
    }
}
