//! The secrets under which visitors and lines of a site's imports are hashed.
//!
//! All imports of a site share them, so that a visitor is one however the log comes. A key serves everything that was
//! logged until its [`ImportPeriod`] ends, and is forgotten at the end of the next one.

use ringtail_proto::{ImportPeriod, SiteId, UnixMillis};

use crate::{Gateway, ImportKey, SaltsError, enricher::Enricher, salts::Secret, salts::random};

/// A visit that began under one key may go on for so long under the next.
const VISIT_MS_MAX: i64 = UnixMillis::DAY;

/// The keys that a site's imports hold now.
pub(super) struct Keys {
    current: Secret,
    /// The key of the period before, and the moment from which on the current one serves.
    former: Option<(Secret, UnixMillis)>,
}

impl Keys {
    pub(super) fn of(enricher: &Enricher, site: SiteId) -> Result<Self, SaltsError> {
        let period = ImportPeriod::containing(enricher.clock.now());
        let former = enricher.salts.held_import_key(&name(site, period.previous()));
        Ok(Self {
            current: enricher.salts.import_key(&name(site, period))?.0,
            former: former.map(|key| (key.0, UnixMillis(period.start().0))),
        })
    }

    /// Keys that nobody knows again.
    pub(super) fn random() -> Self {
        Self {
            current: random(),
            former: None,
        }
    }

    /// The key of what was logged at a moment, and the one before it where a visit may have begun under that.
    pub(super) fn at(&self, time: UnixMillis) -> (&Secret, Option<&Secret>) {
        match &self.former {
            Some((former, end)) if time < *end => (former, None),
            Some((former, end)) if time.0 - end.0 < VISIT_MS_MAX => (&self.current, Some(former)),
            _ => (&self.current, None),
        }
    }
}

impl Gateway {
    /// The period whose key imports need now.
    #[must_use]
    pub fn import_period(&self) -> ImportPeriod {
        ImportPeriod::containing(self.enricher.clock.now())
    }

    /// The key of a site's imports in a period, made when it is first asked for.
    ///
    /// # Errors
    /// [`SaltsError`] when it cannot be kept.
    pub fn import_key(&self, site: SiteId, period: ImportPeriod) -> Result<ImportKey, SaltsError> {
        self.enricher.salts.import_key(&name(site, period))
    }

    /// True when this node holds the key of a site's imports in a period.
    #[must_use]
    pub fn holds_import_key(&self, site: SiteId, period: ImportPeriod) -> bool {
        let key = self.enricher.salts.held_import_key(&name(site, period));
        key.is_some()
    }

    /// Takes over the key that another node made, unless this one has its own.
    ///
    /// # Errors
    /// [`SaltsError`] when it cannot be kept.
    pub fn adopt_import_key(
        &self,
        site: SiteId,
        period: ImportPeriod,
        key: ImportKey,
    ) -> Result<(), SaltsError> {
        let salts = &self.enricher.salts;
        let kept = salts.keep_import_key(&name(site, period), || key.0);
        kept.map(drop)
    }
}

fn name(site: SiteId, period: ImportPeriod) -> String {
    format!("{site}/{period}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_has_one_key_and_a_visit_over_their_change_has_both() {
        let (former, current) = ([1; 16], [2; 16]);
        let keys = Keys {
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
