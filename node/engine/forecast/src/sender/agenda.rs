//! The sites whose alerts and email reports are due.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use jiff::Timestamp;
use ringtail_metadata::{Alert, MailedReport, MetadataView, SiteSchedule};
use ringtail_proto::{GroupId, SiteId, UnixMillis};

use crate::NextCheck;

/// How long a site that awaits an event is checked in every round after it has received one. An event can be dated a minute
/// ahead or be merged minutes later, and a silence alert repeats its lookback once an hour.
const FOLLOW_UP: Duration = Duration::from_mins(65);

/// The earliest occasions on which any of a site's records needs attention.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct NextRound {
    time: Option<Timestamp>,
    awaits_event: bool,
}

impl NextRound {
    /// Makes a site due again at once.
    pub(super) const RETRY: Self = Self {
        time: Some(Timestamp::UNIX_EPOCH),
        awaits_event: true,
    };

    pub(super) fn add(&mut self, check: NextCheck) {
        match check {
            NextCheck::At(time) => {
                self.time = Some(self.time.map_or(time, |known| known.min(time)))
            }
            NextCheck::OnEvent => self.awaits_event = true,
        }
    }
}

/// Tracks when each site is due, by the wall clock.
pub(super) struct Agenda {
    view: Arc<MetadataView>,
    schedule: SiteSchedule,
    /// The sites that await an event, each with the end of its follow-up. A site is also listed while it is processed, because
    /// its evaluation may miss an event that arrives meanwhile.
    awaiting: HashMap<SiteId, Duration>,
}

impl Agenda {
    pub(super) fn new(view: Arc<MetadataView>) -> Self {
        Self {
            schedule: SiteSchedule::new(Arc::clone(&view)),
            view,
            awaiting: HashMap::new(),
        }
    }

    /// Returns the due sites of `groups`. Each needs a call of [`Self::finish`]. `written` are the sites that have received
    /// events since the last call.
    pub(super) fn take_due(
        &mut self,
        groups: BTreeSet<GroupId>,
        written: &[SiteId],
        now: UnixMillis,
    ) -> Vec<SiteId> {
        let now = since_epoch(now.0);
        for site in written {
            if let Some(follow_up_end) = self.awaiting.get_mut(site) {
                *follow_up_end = now + FOLLOW_UP;
                self.schedule.schedule(*site, now);
            }
        }
        let mut due = self.schedule.take_due(groups, now);
        due.retain(|site| {
            let records = self.view.records(*site);
            let is_own = (records.has::<Alert>() || records.has::<MailedReport>())
                && self.schedule.is_responsible_for(*site);
            if is_own {
                self.awaiting.entry(*site).or_default();
            } else {
                self.awaiting.remove(site);
            }
            is_own
        });
        due
    }

    /// Schedules a site that [`Self::take_due`] has returned. If `sees_events` is false, this node is not told of its events.
    pub(super) fn finish(
        &mut self,
        site: SiteId,
        next_round: NextRound,
        sees_events: bool,
        now: UnixMillis,
    ) {
        let now = since_epoch(now.0);
        if let Some(time) = next_round.time {
            self.schedule
                .schedule(site, since_epoch(time.as_millisecond()));
        }
        if !next_round.awaits_event {
            self.awaiting.remove(&site);
        } else if !sees_events || self.awaiting.get(&site).is_none_or(|end| now < *end) {
            self.schedule.schedule(site, now);
        }
    }
}

fn since_epoch(milliseconds: i64) -> Duration {
    Duration::from_millis(milliseconds.try_into().unwrap_or_default())
}
