//! The pure analytics core: turns accepted events into report data without a clock, I/O, threads or actors.
//!
//! This crate implements the *aggregate* stage (events → site state → rows and rollups) and the sums of the *query*
//! stage (rows and rollups → cells). It deliberately does not depend on Raft, actors, stores, the network or
//! `ringtail-scan`. The caller passes in log entries and a reader of rows, and stores the writes that come back.
//!
//! # The path of one visit
//!
//! A visitor of a shop opens `/` at 9:50, views `/cart` at 9:58 and places order 1001 at 10:05.
//!
//! 1. **Hot state.** [`SiteState::apply_events`] gives each event a verdict, and remembers its id to recognize a
//!    duplicate. No gap exceeds the visit timeout, so the three events form one *run*. The run has one *segment* for
//!    each local hour: two events in the hour from 9:00, and one in the next. The current and the previous hour stay in
//!    memory, where queries read them through a [`SiteView`].
//! 2. **Journal.** If the site is *cold*, its hot state is in the store. The page views are then only appended to a
//!    journal. An order, a command or a query loads the hot state and replays the journal, with the same result.
//! 3. **Ledger.** The order is an event of the visit, and also a [`Sale`] in the ledger, which is keyed by order id. A
//!    refund or a second copy of the order finds it there weeks later. The ledger also links visitors to users.
//! 4. **Hour row.** Once the site has applied an entry from 11:00 or later, [`SiteState::checkpoint`] writes the
//!    segments of the hour from 9:00 as one row, by column and with its own dictionary. The first segment carries the
//!    totals of the whole visit, so the row can be summed alone. Scans read such rows as [blocks](block).
//! 5. **Rollup.** The same checkpoint folds the row into a [`Cell`] of sums and distinct visitors, and stores it as the
//!    hour's rollup. In the background, [`roll_up`] merges hours into days and months, with one cell for each value of
//!    each [`Dimension`].
//!
//! An event of 9:55 that arrives at noon is *late*. The next checkpoint loads the run from its rows, adds the event,
//! writes both hours again, and removes the rollups of the day and month. Adding an event to a run is a union, so the
//! rows are the same as if it had arrived in time.
//!
//! # Modules
//!
//! | Module | Contents |
//! |---|---|
//! | `visit` | runs, segments and the totals of a visit |
//! | `cell` | sums, distinct visitors and rollups |
//! | `rows` | the stored form of runs and hours |
//! | `dedup`, `ledger` | event ids; orders, refunds, users, summaries and imported totals |
//! | `state` | [`SiteState`]: applying entries, checkpoints, the journal, expiry and erasure |
//! | `rules`, `rule_file` | the rules with which a generation rewrites events before they are applied |
//! | [`block`] | hours decoded for scans |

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
pub use ledger::{
    Alias, CopyStatus, ExpiredPurchase, ExpiredVisit, Link, LinkIndex, LinkReach, MergedUsers,
    OrderAttributes, OrderSender, ReportingCurrency, Sale, SaleOrigin, SalesKind, SalesTotal,
    Summary, SummaryContent, TOTALS_ID_BITS, TotalsCatalog, VisitorHistory, build_link_index,
    check_link_index, remove_overridden,
};
pub use money::Money;
pub use ringtail_proto::VisitTotals;
pub use rows::event_amounts::{EventAmount, OrderAmounts};
pub use rows::{
    FoundVisit, HourRows, HourVisits, Minute, RowError, VisitFinder, archived_visits,
    decode_minutes, fold_row, has_unlisted_events,
};
pub use rule_file::{RuleFile, RuleFileError};
pub use rules::{
    BotRules, ChannelRule, CompiledRules, DefaultAction, Exclusion, ExclusionFilter, ExclusionKey,
    ExclusionSubject, FirstCopies, GenerationState, GoalRule, PageRewrite, Pattern,
    RewrittenEvents, RuleSet, RuleSetError, SettingsRules, ZoneRule, stored_visitors_of,
};
pub use settings::AppliedSettings;
pub use state::{
    ContentHashes, DICTIONARY_BYTES_MAX, ErasedEventSearch, ErasurePlan, ErasurePlanner,
    ExpiryBounds, HistoryItem, IMPORT_SOURCES_MAX, ImportProgress, LATE_EVENTS_HARD_MAX,
    LATE_EVENTS_MAX, PlanError, RECENT_MINUTES, RangeVersion, RecentCell, RecentTable,
    SiteErasures, SiteHeader, SiteState, SiteView, StateError, VisitSpan, check_rollups,
    discard_unreadable_hot_state, has_capped_hours,
};
pub use values::Values;
pub use visit::{extras::ItemField, hit_sum::HitSelection, sums::SEGMENT_HITS_MAX};
pub use visit_hour::{DimensionHit, NO_VALUE, REMAINDER, ValueId, VisitHour};
pub use zone::{DAY_MS, HOUR_MS, Zone};
