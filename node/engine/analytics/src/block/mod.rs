//! Blocks: the visits of one or more hours by column, which is the form in which `ringtail-scan` reads them.
//!
//! A block hides where its visits come from: the hot state, a stored hour of any version, or a joined day. This module also
//! exports the types that describe a block's events. Nothing in it changes a site's state.

mod attribute;
mod excerpt;
mod hot_blocks;
mod joined;
mod unlisted;
mod values;
mod visit_block;
mod visitor_list;
mod writer;

pub use attribute::Attribute;
pub use excerpt::{Excerpt, ExcerptWriter};
pub use hot_blocks::HotBlocks;
pub(crate) use joined::check_joined_days;
pub use joined::{JoinLimits, JoinedDay, JoinedDictionary, JoinedHours, join_days};
pub use unlisted::UnlistedEvents;
pub use values::BlockValues;
pub use visit_block::{BlockSegment, ColumnSet, ENGAGEMENT, PAGEVIEW, PASSIVE, VisitBlock};
pub use visitor_list::{VisitorEntry, VisitorList};

pub use crate::{
    id_hash::{IdHash, IdHasher, IdMap, IdSet},
    ledger::{Sighting, VisitorLink, key_of},
    rows::{
        columns::{PackedColumn, decode_id},
        event_columns::{EventColumn, kind_code},
        packed_values::PackedValues,
        texts::TextTable,
    },
    visit::{
        attendance::{Attendance, absent_id},
        derive::{SegmentTotals, VISIT_HOURS_MAX, visit_totals},
        details::{Detail, Details},
        event_kind::EventKind,
        extras::{CAMPAIGN_DIMENSIONS, campaign_field, campaign_text, item_field, parse_rate},
        hit_sum::{Description, HitKind},
        views::{EntryExitViews, PageView, page_hash},
    },
};
