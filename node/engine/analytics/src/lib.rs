//! The pure analytics core: turns accepted events into report data without a clock, I/O, threads or actors.
//!
//! This crate implements the *aggregate* stage (events → site state → rows and rollups) and the arithmetic of the
//! *query* stage (rows and rollups → cells). It deliberately does not depend on Raft, actors, stores or the network.

pub mod block;
mod cell;
mod compression;
mod daily_totals;
mod dedup;
mod dimension;
mod goal;
mod growth;
mod id_hash;
mod interner;
mod ledger;
mod money;
mod rows;
mod rule_file;
mod rules;
mod settings;
mod state;
mod values;
mod visit;
mod visit_hour;
mod zone;

pub use cell::{
    Cell, CellTable, Dictionary, DimensionRollup, HourRollup, Precision, ROLLUP_VALUES_MAX,
    Remainder, RevenueSum, RollUpError, RollupDecodeError, Uniques, fold_dimension, fold_hour,
    remove_rollups_covering, roll_up, rollup_dimensions,
};
pub use daily_totals::{DailyTotals, Tally, TotalsAccuracy, TotalsColumn, TotalsRow};
pub use dimension::Dimension;
pub use goal::{Goal, GoalRules, GoalTrigger};
pub use ledger::{ReportingCurrency, Sale, SaleOrigin, TOTALS_ID_BITS, TotalsCatalog};
pub use money::Money;
pub use ringtail_proto::VisitTotals;
pub use rows::{
    FoundVisit, HourRows, HourVisits, Minute, RowError, VisitFinder, archived_visits,
    decode_minutes, fold_row, has_unlisted_events,
};
pub use rule_file::{RuleFile, RuleFileError};
pub use rules::{
    BotRules, ChannelRule, CompiledRules, DefaultAction, Exclusion, ExclusionFilter,
    ExclusionSubject, FirstCopies, GenerationState, GoalRule, PageRewrite, Pattern,
    RewrittenEvents, RuleSet, RuleSetError, SettingsRules, ZoneRule,
};
pub use settings::AppliedSettings;
pub use state::{
    DICTIONARY_BYTES_MAX, ErasedEventSearch, ErasurePlan, ErasurePlanner, ExpiryBounds,
    HistoryItem, IMPORT_SOURCES_MAX, ImportProgress, LATE_EVENTS_HARD_MAX, LATE_EVENTS_MAX,
    PlanError, RECENT_MINUTES, RangeVersion, RecentCell, RecentTable, SiteErasures, SiteHeader,
    SiteState, SiteView, StateError, VisitSpan, discard_unreadable_hot_state,
};
pub use values::Values;
pub use visit::{extras::ItemField, hit_sum::HitSelection, sums::SEGMENT_HITS_MAX};
pub use visit_hour::{DimensionHit, NO_VALUE, REMAINDER, ValueId, VisitHour};
pub use zone::{DAY_MS, HOUR_MS, Zone};
