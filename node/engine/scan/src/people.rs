//! The user of each visit, and the visit's place in that person's history.
//!
//! Both are derived from the links, the earlier visits and the summaries of expired ones. Storing them in the visits
//! would make one late event or link rewrite all of the person's later hours.

use std::{ops::Range, sync::Arc};

use crate::{ScanError, ScanSource, SiteLinks, history::History};

/// The users of a site's visits, and optionally their histories.
pub struct People {
    /// The links between visitors and users.
    pub links: SiteLinks,
    pub(crate) history: Option<History>,
}

impl People {
    /// Loads the users, and the histories of the visits in some periods. Only [`HistoryField`](crate::HistoryField) needs those.
    ///
    /// # Errors
    /// Fails if a limit is reached, a row cannot be read, or the query is cancelled.
    pub fn load(
        source: &ScanSource<'_>,
        with_history: &[Range<i64>],
    ) -> Result<Arc<Self>, ScanError> {
        let links = SiteLinks::open(source)?;
        let history = (!with_history.is_empty())
            .then(|| History::load(source, &links, with_history))
            .transpose()?;
        Ok(Arc::new(Self { links, history }))
    }

    /// Returns the memory that the people hold, including cached data.
    pub(crate) fn reserved_bytes(&self) -> usize {
        self.links.all().map_or(0, |it| it.reserved_bytes())
            + self
                .history
                .as_ref()
                .map_or(0, |it| it.index.reserved_bytes())
    }
}
