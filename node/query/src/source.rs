//! What a report reads of a site's hot state: a seam, so that tests can feed it without a server.

use ringtail_analytics::{
    CellTable, GoalTrigger, Dimension, Goal, Minute, RangeVersion, ReadHours, RecentCell,
    RecentTable, SiteView, SiteVisits, Zone, fold_dimension,
};
use ringtail_proto::{
    Generation, HourStart, LogIndex, RowReader, SiteId, Text, UnixMillis, page_name,
};

use crate::{error::QueryError, standing::Standing};

/// A site's state at one moment of its log. Hours before [`Self::hot_from`] lie in pages, all later ones here.
pub trait SiteSource: Sync {
    /// The first log entry with an event that no page shows yet.
    fn incomplete_since(&self) -> Option<LogIndex>;
    /// Late events that no page shows yet.
    fn pending_late(&self) -> u64;
    /// The site's zone as the log knows it: pages are keyed by its days and months.
    fn zone(&self) -> &Zone;
    /// The IANA name of that zone; none when the log holds no settings of the site yet.
    fn timezone(&self) -> Option<&str>;
    /// The first hour that is not in pages.
    fn hot_from(&self) -> HourStart;
    /// The earliest hour with data, hot or cold.
    fn first_hour(&self) -> Option<HourStart>;
    /// Folds the hot hours in `from..to` into cells of a dimension.
    fn fold(&self, from: HourStart, to: HourStart, dimension: Dimension) -> CellTable;
    /// Folds the visits of an hour that began before an instant in it, whether the hour is hot or not. What such a visit did
    /// later in the hour is in the sums, too.
    ///
    /// # Errors
    /// When the rows of the hour cannot be read.
    fn fold_until(
        &self,
        hour: HourStart,
        until: UnixMillis,
        dimension: Dimension,
        rows: &dyn RowReader,
    ) -> Result<CellTable, QueryError>;
    /// The minutes with data in `from..to`, in order, by their start.
    ///
    /// # Errors
    /// When the rows of an hour that is not hot cannot be read.
    fn minutes(
        &self,
        from: UnixMillis,
        to: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Vec<(UnixMillis, Minute)>, QueryError>;
    /// What the minutes from `since` on say by value; last what was counted together.
    fn recent(
        &self,
        table: RecentTable,
        since: UnixMillis,
        now: UnixMillis,
    ) -> (Vec<(Text, RecentCell)>, RecentCell);
    /// The slot of a property that has cells.
    fn property_slot(&self, key: &str) -> Option<u8>;
    /// The site's goals.
    fn goals(&self) -> Vec<GoalInfo>;
    /// What meets them.
    fn goal_conditions(&self) -> &[Goal];
    /// Key of the site's unique-visitor hashes.
    fn sketch_key(&self) -> u64;
    /// Another one whenever something may have changed about the visits with an event in a range.
    fn version(&self, from: UnixMillis, to: UnixMillis) -> RangeVersion;
    /// The visits with an event in a range; none when they take more memory than allowed.
    ///
    /// # Errors
    /// When the rows of an hour that is not hot cannot be read.
    fn visits(
        &self,
        range: (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
        read: &dyn ReadHours,
        bytes_max: usize,
    ) -> Result<Option<SiteVisits>, QueryError>;
}

/// A site as one replica has it at one moment.
#[derive(Clone, Copy)]
pub struct Replica<'a> {
    /// Its state in memory.
    pub source: &'a dyn SiteSource,
    /// Its rows of the same moment.
    pub rows: &'a dyn RowReader,
    /// Where the replica stood then.
    pub standing: Standing,
}

/// A goal as reports name it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GoalInfo {
    /// Its id; as decimal text it is the value in cells.
    pub id: u64,
    /// Its name.
    pub name: String,
    /// The pattern of its pages; none where events of a name meet it.
    pub page: Option<String>,
    /// When it was set.
    pub since: UnixMillis,
}

impl GoalInfo {
    /// The name of the goal whose id is the value in cells. One that was removed since is its id.
    pub(crate) fn name_of(goals: &[Self], value: &str) -> String {
        let goal = goals.iter().find(|goal| goal.id.to_string() == value);
        goal.map_or_else(|| value.to_owned(), |goal| goal.name.clone())
    }

    /// True for the name that Plausible gives a goal of these pages: `Visit /register`.
    pub(crate) fn is_visit(&self, name: &str) -> bool {
        let pages = self.page.as_deref().zip(name.strip_prefix("Visit "));
        pages.is_some_and(|(own, asked)| page_name(own) == page_name(asked))
    }
}

/// The site that a query asks about.
#[derive(Clone, Debug)]
pub struct SiteInfo {
    /// Its id: keeps its pages apart from other sites' in the cache.
    pub id: SiteId,
    /// The domain as asked for.
    pub domain: String,
    /// IANA name of its zone; empty is UTC. The log's own word counts where it has one.
    pub timezone: String,
    /// The generation of its history that is asked.
    pub generation: Generation,
    /// How often it was switched to another one.
    pub switches: u64,
}

impl SiteSource for SiteView {
    fn incomplete_since(&self) -> Option<LogIndex> {
        Self::incomplete_since(self)
    }

    fn pending_late(&self) -> u64 {
        Self::pending_late(self) as u64
    }

    fn zone(&self) -> &Zone {
        Self::zone(self)
    }

    fn timezone(&self) -> Option<&str> {
        let settings = self.settings();
        (settings.revision > 0).then(|| settings.zone.name())
    }

    fn hot_from(&self) -> HourStart {
        Self::hot_from(self)
    }

    fn first_hour(&self) -> Option<HourStart> {
        Self::first_hour(self)
    }

    fn fold(&self, from: HourStart, to: HourStart, dimension: Dimension) -> CellTable {
        let hours = self.hot_hours().filter(|hour| (from..to).contains(hour));
        let tables = hours.map(|hour| self.fold_hour(hour, dimension));
        let tables: Vec<CellTable> = tables.collect();
        CellTable::merge_all(CellTable::precision_of(dimension), &tables)
    }

    fn fold_until(
        &self,
        hour: HourStart,
        until: UnixMillis,
        dimension: Dimension,
        rows: &dyn RowReader,
    ) -> Result<CellTable, QueryError> {
        let visits = self.hour_rows_until(hour, until, dimension, rows)?;
        let key = self.sketch_key();
        Ok(fold_dimension(visits.iter(), &visits, dimension, key))
    }

    fn minutes(
        &self,
        from: UnixMillis,
        to: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Vec<(UnixMillis, Minute)>, QueryError> {
        Ok(Self::minutes(self, from, to, rows)?)
    }

    fn recent(
        &self,
        table: RecentTable,
        since: UnixMillis,
        now: UnixMillis,
    ) -> (Vec<(Text, RecentCell)>, RecentCell) {
        Self::recent(self, table, since, now)
    }

    fn property_slot(&self, key: &str) -> Option<u8> {
        self.settings().property_slot(key.as_bytes())
    }

    fn goals(&self) -> Vec<GoalInfo> {
        let goals = self.settings().goals.iter();
        let named = goals.map(|goal| GoalInfo {
            id: goal.id,
            name: goal.name.clone(),
            page: match goal.condition() {
                GoalTrigger::EventName(_) => None,
                GoalTrigger::PagePattern(pattern) => Some(pattern.clone()),
            },
            since: goal.since,
        });
        named.collect()
    }

    fn goal_conditions(&self) -> &[Goal] {
        &self.settings().goals
    }

    fn sketch_key(&self) -> u64 {
        self.settings().sketch_key
    }

    fn version(&self, from: UnixMillis, to: UnixMillis) -> RangeVersion {
        Self::version(self, from, to)
    }

    fn visits(
        &self,
        range: (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
        read: &dyn ReadHours,
        bytes_max: usize,
    ) -> Result<Option<SiteVisits>, QueryError> {
        Ok(SiteVisits::load(self, range, rows, read, bytes_max)?)
    }
}
