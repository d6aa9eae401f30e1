//! The secret keys with which the visitors and lines of a site's imports are hashed.
//!
//! All imports of a site share the keys, so that a visitor has the same id regardless of how the log is split. A key
//! covers everything that was logged until its [`ImportPeriod`] ends, and is deleted at the end of the next period.

use ringtail_proto::{ImportPeriod, SiteId, UnixMillis};

use crate::{Gateway, ImportKey, SaltsError, enricher::Enricher, salts::Secret, salts::random};

/// The maximum time for which a visit that began under one key can continue under the next.
const VISIT_MS_MAX: i64 = UnixMillis::DAY;

/// The current import keys of a site.
pub(super) struct ImportKeys {
    current: Secret,
    /// The key of the previous period, and the time from which the current key applies.
    former: Option<(Secret, UnixMillis)>,
}

impl ImportKeys {
    pub(super) fn load(enricher: &Enricher, site: SiteId) -> Result<Self, SaltsError> {
        let period = ImportPeriod::containing(enricher.clock.now());
        let former = enricher
            .salts
            .existing_import_key(&key_name(site, period.previous()));
        Ok(Self {
            current: enricher.salts.import_key(&key_name(site, period))?.0,
            former: former.map(|key| (key.0, UnixMillis(period.start().0))),
        })
    }

    /// Creates random keys that are not stored.
    pub(super) fn random() -> Self {
        Self {
            current: random(),
            former: None,
        }
    }

    /// Returns the key for a log time, and the previous key if a visit may have begun under it.
    pub(super) fn at(&self, time: UnixMillis) -> (&Secret, Option<&Secret>) {
        match &self.former {
            Some((former, end)) if time < *end => (former, None),
            Some((former, end)) if time.0 - end.0 < VISIT_MS_MAX => (&self.current, Some(former)),
            _ => (&self.current, None),
        }
    }
}

impl Gateway {
    /// Returns the current import period.
    #[must_use]
    pub fn import_period(&self) -> ImportPeriod {
        ImportPeriod::containing(self.enricher.clock.now())
    }

    /// Returns a site's import key for a period, creating it on first use.
    ///
    /// # Errors
    ///
    /// Returns a [`SaltsError`] if the key cannot be stored.
    pub fn import_key(&self, site: SiteId, period: ImportPeriod) -> Result<ImportKey, SaltsError> {
        self.enricher.salts.import_key(&key_name(site, period))
    }

    /// Returns true if this node has a site's import key for a period.
    #[must_use]
    pub fn holds_import_key(&self, site: SiteId, period: ImportPeriod) -> bool {
        let key = self
            .enricher
            .salts
            .existing_import_key(&key_name(site, period));
        key.is_some()
    }

    /// Stores a key that another node created, unless this node already has one.
    ///
    /// # Errors
    ///
    /// Returns a [`SaltsError`] if the key cannot be stored.
    pub fn adopt_import_key(
        &self,
        site: SiteId,
        period: ImportPeriod,
        key: ImportKey,
    ) -> Result<(), SaltsError> {
        let salts = &self.enricher.salts;
        let stored = salts.import_key_or_insert(&key_name(site, period), || key.0);
        stored.map(drop)
    }
}

fn key_name(site: SiteId, period: ImportPeriod) -> String {
    format!("{site}/{period}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_keys_are_used_just_after_a_key_change() {
        let (former, current) = ([1; 16], [2; 16]);
        let keys = ImportKeys {
            current,
            former: Some((former, UnixMillis(0))),
        };
        let check = |time: i64, key: Secret, previous: Option<&Secret>| {
            assert!(keys.at(UnixMillis(time)) == (&key, previous), "{time}");
        };
        check(-1, former, None);
        check(0, current, Some(&former));
        check(VISIT_MS_MAX - 1, current, Some(&former));
        check(VISIT_MS_MAX, current, None);
    }
}
