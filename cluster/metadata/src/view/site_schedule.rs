//! The schedule of a job that works on single sites, so that its rounds cost nothing for the sites that are not due.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use ringtail_proto::{GroupId, SiteId};

use super::MetadataView;

/// The step back of the clock beyond which the due times are no longer trusted.
const CLOCK_STEP_MAX: Duration = Duration::from_secs(60);

/// The changes that one schedule has not seen yet.
#[derive(Default)]
struct Changes {
    sites: BTreeSet<SiteId>,
    groups: BTreeSet<GroupId>,
    affects_all: bool,
}

/// The schedules of a view.
#[derive(Default)]
pub(super) struct Subscribers(Mutex<Vec<Weak<Mutex<Changes>>>>);

impl Subscribers {
    /// Reports a change of a site. It must already be visible in the view.
    pub(super) fn site_changed(&self, site: SiteId) {
        self.update(|changes| _ = changes.sites.insert(site));
    }

    /// Reports a change that may affect any site.
    pub(super) fn all_changed(&self) {
        self.update(|changes| changes.affects_all = true);
    }

    fn update(&self, change: impl Fn(&mut Changes)) {
        self.0
            .lock()
            .retain(|changes| changes.upgrade().map(|it| change(&mut it.lock())).is_some());
    }
}

impl MetadataView {
    /// Makes the sites of a group due in the schedules that are responsible for it. Call this when the group's leadership changes,
    /// because a node can lose and regain it between two rounds of a job.
    pub fn reschedule_group(&self, group: GroupId) {
        self.subscribers
            .update(|changes| _ = changes.groups.insert(group));
    }
}

/// The times at which a job must visit sites again.
///
/// A site is also due when it, its records, its quota or its generations change, when one of its erasures ends, when it is
/// deleted, and when the job gains or loses its group. The times are readings of any one clock.
pub struct SiteSchedule {
    view: Arc<MetadataView>,
    changes: Arc<Mutex<Changes>>,
    groups: BTreeSet<GroupId>,
    feature_gate: u32,
    last_round: Duration,
    times: HashMap<SiteId, Duration>,
    queue: BTreeSet<(Duration, SiteId)>,
}

impl SiteSchedule {
    /// Creates a schedule without groups.
    #[must_use]
    pub fn new(view: Arc<MetadataView>) -> Self {
        let changes = Arc::default();
        view.subscribers.0.lock().push(Arc::downgrade(&changes));
        Self {
            feature_gate: view.feature_gate(),
            view,
            changes,
            groups: BTreeSet::new(),
            last_round: Duration::ZERO,
            times: HashMap::new(),
            queue: BTreeSet::new(),
        }
    }

    /// Makes a site due at this time, unless it is due earlier.
    pub fn schedule(&mut self, site: SiteId, time: Duration) {
        let known = self.times.entry(site).or_insert(time);
        self.queue.remove(&(*known, site));
        *known = time.min(*known);
        self.queue.insert((*known, site));
    }

    /// Returns true if the site belongs to one of the groups of the last call of [`Self::take_due`].
    #[must_use]
    pub fn is_responsible_for(&self, site: SiteId) -> bool {
        self.groups.contains(&self.view.group_of(site))
    }

    /// Returns the sites of `groups` that have work left, for a job without due times. A site that has none is not tested again
    /// until it changes.
    pub fn unfinished(
        &mut self,
        groups: BTreeSet<GroupId>,
        has_work: impl Fn(SiteId) -> bool,
    ) -> Vec<SiteId> {
        let mut sites = self.take_due(groups, Duration::ZERO);
        sites.retain(|site| self.is_responsible_for(*site) && has_work(*site));
        sites
            .iter()
            .for_each(|site| self.schedule(*site, Duration::ZERO));
        sites
    }

    /// Removes the sites that are due and returns them in order. `groups` are those for which the job is responsible now. The sites
    /// of a group that it has lost are returned once more, so that it can forget them.
    pub fn take_due(&mut self, groups: BTreeSet<GroupId>, now: Duration) -> Vec<SiteId> {
        let (changes, slots) = (std::mem::take(&mut *self.changes.lock()), self.view.slots());
        let feature_gate = self.view.feature_gate();
        let affects_all = changes.affects_all
            || feature_gate != self.feature_gate
            || now + CLOCK_STEP_MAX < self.last_round;
        let is_own = |site: &SiteId| {
            [&groups, &self.groups]
                .iter()
                .any(|it| it.contains(&slots.group_of(*site)))
        };
        let mut due = Vec::from_iter(changes.sites.into_iter().filter(is_own));
        let renewed = if affects_all {
            &groups | &self.groups
        } else {
            &(&groups ^ &self.groups) | &(&groups & &changes.groups)
        };
        if !renewed.is_empty() {
            let is_renewed = |site: &SiteId| renewed.contains(&slots.group_of(*site));
            self.view
                .for_each_site(|site| due.extend(Some(site.id).filter(is_renewed)));
            // A snapshot may have removed some of these from the view.
            due.extend(self.times.keys().copied().filter(is_renewed));
        }
        due.extend(
            self.queue
                .iter()
                .take_while(|(time, _)| *time <= now)
                .map(|(_, site)| *site),
        );
        due.sort_unstable();
        due.dedup();
        for site in &due {
            if let Some(time) = self.times.remove(site) {
                self.queue.remove(&(time, *site));
            }
        }
        (self.groups, self.feature_gate, self.last_round) = (groups, feature_gate, now);
        due
    }
}
