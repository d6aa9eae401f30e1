//! The interface through which reports read a site's hot state. Tests can implement it without a server.

use ringtail_analytics::{
    CellTable, Dimension, Goal, GoalTrigger, Minute, RangeVersion, RecentCell, RecentTable,
    ReportingCurrency, SiteView, Zone, fold_dimension,
};
use ringtail_proto::{
    Generation, HourStart, LogIndex, RowReader, SiteId, Text, UnixMillis, page_name,
};
use ringtail_scan::{ReadHours, SiteVisits};

use crate::{error::QueryError, replica_position::ReplicaPosition};

/// A site's state at one log position. Hours before [`Self::hot_from`] are in rollups, and all later hours are read
/// through this trait.
pub trait SiteSource: Sync {
    /// Returns the whole view, from which sales and people are read.
    fn view(&self) -> &SiteView;
    /// Returns the first log entry with an event that is not in any rollup yet.
    fn incomplete_since(&self) -> Option<LogIndex>;
    /// Returns the number of late events that are not in any rollup yet.
    fn pending_late(&self) -> u64;
    /// Returns the site's time zone according to the log. Rollups are keyed by its days and months.
    fn zone(&self) -> &Zone;
    /// Returns the IANA name of the time zone, or `None` if the log has no settings for the site yet.
    fn timezone(&self) -> Option<&str>;
    /// Returns the first hour that is not in rollups.
    fn hot_from(&self) -> HourStart;
    /// Returns the earliest hour with data, hot or stored.
    fn first_hour(&self) -> Option<HourStart>;
    /// Returns the hour before which only totals remain.
    fn expired_before(&self) -> HourStart;

    /// Folds the hot hours in `from..to` into cells of a dimension.
    fn fold(&self, from: HourStart, to: HourStart, dimension: Dimension) -> CellTable;
    /// Folds the visits of a hot or stored hour that began before `until`. The sums include the later events of those
    /// visits in that hour.
    ///
    /// # Errors
    ///
    /// Fails if the rows of the hour cannot be read.
    fn fold_until(
        &self,
        hour: HourStart,
        until: UnixMillis,
        dimension: Dimension,
        rows: &dyn RowReader,
    ) -> Result<CellTable, QueryError>;
    /// Returns the minutes with data in `from..to` with their start times, in order.
    ///
    /// # Errors
    ///
    /// Fails if the rows of a stored hour cannot be read.
    fn minutes(
        &self,
        from: UnixMillis,
        to: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Vec<(UnixMillis, Minute)>, QueryError>;
    /// Returns the per-value counts of the minutes from `since` on, and their remainder.
    fn recent(
        &self,
        table: RecentTable,
        since: UnixMillis,
        now: UnixMillis,
    ) -> (Vec<(Text, RecentCell)>, RecentCell);
    /// Returns the slot of a property that has cells.
    fn property_slot(&self, key: &str) -> Option<u8>;
    /// Returns the site's goals.
    fn goals(&self) -> Vec<GoalInfo>;
    /// Returns the site's goals with their conditions.
    fn goal_conditions(&self) -> &[Goal];
    /// Returns the key of the site's unique-visitor hashes.
    fn sketch_key(&self) -> u64;
    /// Returns a version that changes whenever the visits with an event in `from..to` may have changed.
    fn version(&self, from: UnixMillis, to: UnixMillis) -> RangeVersion;
    /// Returns the visits with an event in `range`, or `None` if they need more than `bytes_max` bytes.
    ///
    /// # Errors
    ///
    /// Fails if the rows of a stored hour cannot be read.
    fn visits(
        &self,
        range: (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
        reader: &dyn ReadHours,
        bytes_max: usize,
    ) -> Result<Option<SiteVisits>, QueryError>;
}

/// A consistent view of a site on one replica.
#[derive(Clone, Copy)]
pub struct ReplicaView<'a> {
    /// The site's in-memory state.
    pub source: &'a dyn SiteSource,
    /// The site's stored rows at the same moment.
    pub rows: &'a dyn RowReader,
    /// The replica's log position at that moment.
    pub position: ReplicaPosition,
}

/// A goal as it appears in reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GoalInfo {
    /// The goal's id. Cells use its decimal form as their value.
    pub id: u64,
    /// The display name.
    pub name: String,
    /// The page pattern, or `None` for an event goal.
    pub page: Option<String>,
    /// The time at which the goal was created.
    pub since: UnixMillis,
}

impl GoalInfo {
    /// Returns the name of the goal whose id is `value`, or the id itself if the goal has been removed.
    pub(crate) fn name_of(goals: &[Self], value: &str) -> String {
        let goal = goals.iter().find(|goal| goal.id.to_string() == value);
        goal.map_or_else(|| value.to_owned(), |goal| goal.name.clone())
    }

    /// Returns true if `name` is Plausible's name for this page goal, such as `Visit /register`.
    pub(crate) fn has_plausible_name(&self, name: &str) -> bool {
        let pages = self.page.as_deref().zip(name.strip_prefix("Visit "));
        pages.is_some_and(|(own, requested)| page_name(own) == page_name(requested))
    }
}

/// The site that a query targets.
#[derive(Clone, Debug)]
pub struct SiteInfo {
    /// The site's id, which separates its cache entries from those of other sites.
    pub id: SiteId,
    /// The domain as given in the request.
    pub domain: String,
    /// The IANA time zone name, or empty for UTC. A time zone in the log takes precedence.
    pub timezone: String,
    /// The generation to query.
    pub generation: Generation,
    /// The number of times that the site has switched generations.
    pub switches: u64,
    /// The site's reporting currency and the exchange rates, if it has a reporting currency.
    pub currency: Option<ReportingCurrency>,
}

impl SiteSource for SiteView {
    fn view(&self) -> &SiteView {
        self
    }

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

    fn expired_before(&self) -> HourStart {
        self.expiry().expired_before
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
        let infos = goals.map(|goal| GoalInfo {
            id: goal.id,
            name: goal.name.clone(),
            page: match goal.condition() {
                GoalTrigger::EventName(_) => None,
                GoalTrigger::PagePattern(pattern) => Some(pattern.clone()),
            },
            since: goal.since,
        });
        infos.collect()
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
        reader: &dyn ReadHours,
        bytes_max: usize,
    ) -> Result<Option<SiteVisits>, QueryError> {
        Ok(SiteVisits::load(self, range, rows, reader, bytes_max)?)
    }
}
