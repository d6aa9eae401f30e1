//! Unlisted events, which exist only in sums. A visit lists only its orders and its first thousand events per hour, and none
//! that predate event lists.

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};

use super::visit_block::{BlockSegment, VisitBlock};
use crate::{
    Money, money,
    rows::event_columns::{EventColumn, kind_code},
    visit::{
        derive::SegmentTotals, event_kind::EventKind, hit_sum::HitKind, sums::SegmentSums,
        views::EntryExitViews,
    },
};

/// The unlisted events of one segment. Joined days store this type, so its fields and their order are a format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnlistedEvents {
    /// Their sums.
    pub totals: SegmentTotals,
    /// Their revenue in each currency.
    pub revenue: Vec<Money>,
    /// The first and last page view among all of the segment's events.
    pub views: EntryExitViews,
    /// The hour of the events, if they predate event lists.
    pub legacy_hour: Option<HourStart>,
}

impl UnlistedEvents {
    /// Subtracts a segment's listed events from its sums over all events.
    pub(super) fn new(
        block: &VisitBlock,
        segment: &BlockSegment,
        all: &SegmentSums,
        legacy_hour: Option<HourStart>,
    ) -> Self {
        let (views, all) = (all.views, &all.sums);
        let listed = block.totals(segment);
        let (mut goals, mut listed_revenue) = (0, Vec::new());
        let details = block.segment_values(EventColumn::Details, segment);
        for (kind, details) in block.kinds(segment).iter().zip(details) {
            let is_counted = *kind != kind_code(EventKind::Engagement);
            let values = block.values().filter(|_| is_counted);
            let Some(details) = values.and_then(|values| values.details(details)) else {
                continue;
            };
            let is_goal = details.values.iter().map(|it| it.kind == HitKind::GOAL);
            goals += is_goal.map(u32::from).sum::<u32>();
            if let Some(money) = details.revenue {
                money::add(&mut listed_revenue, money);
            }
        }
        let mut revenue = all.revenue.clone();
        for money in listed_revenue {
            // Sums wrap, so the subtraction always gives the correct rest.
            money::subtract(&mut revenue, money);
        }
        Self {
            totals: SegmentTotals {
                events: all.events.saturating_sub(listed.events),
                pageviews: all.pageviews.saturating_sub(listed.pageviews),
                interactions: all.interactions.saturating_sub(listed.interactions),
                goals: all.goals.saturating_sub(goals),
                engaged_ms: all.engaged_ms.saturating_sub(listed.engaged_ms),
            },
            revenue,
            views,
            legacy_hour,
        }
    }
}
