//! One look at one group: what the mirror lacks of it is written.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{FutureExt as _, StreamExt as _, future::BoxFuture, stream};
use ringtail_cassandra::{Mirror, MirrorReader, MirrorState, MirrorWriter};
use ringtail_partition::MirrorRoundInput;
use ringtail_proto::{Generation, GroupId, LogIndex, SiteGeneration, SiteId};
use tokio::{sync::Semaphore, time::timeout};

use crate::{
    MirrorerOptions, MirroringError,
    group_state::GroupState,
    notes::{self, NotedSite, Wanted},
    site_task::{SiteTask, Written},
    tenure::Tenure,
};

/// How long the group may take to agree on how far its mirror is.
pub(crate) const TELL_WAIT_MAX: Duration = Duration::from_secs(30);

/// What one look at a group needs.
pub(crate) struct Turn<'a> {
    pub(crate) group: GroupId,
    pub(crate) moment: &'a MirrorRoundInput,
    pub(crate) reader: MirrorReader,
    pub(crate) writer: MirrorWriter,
    pub(crate) mirror: &'a Mirror,
    pub(crate) options: &'a MirrorerOptions,
    /// Room for writes that nobody waits for.
    pub(crate) long_ones: &'a Arc<Semaphore>,
}

/// A write after the time that is waited for it.
enum WriteState {
    Done(Written),
    GoesOn {
        site: SiteGeneration,
        /// The lowest entry of its notes.
        first: Option<LogIndex>,
        writing: BoxFuture<'static, Written>,
    },
}

/// What it came to.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub(crate) sites: usize,
    pub(crate) left: usize,
    /// Those of them that wait for their next checkpoint.
    pub(crate) waiting: usize,
    /// The lowest entry of a note that the mirror lacks.
    lowest_left: Option<LogIndex>,
    /// The lowest entry of a note that replicas would forget if they knew.
    pub(crate) lowest_kept: Option<LogIndex>,
}

impl Turn<'_> {
    /// Writes what can be written now.
    pub(crate) async fn run(&self, tenure: &mut Tenure) -> Result<Outcome, MirroringError> {
        let mut outcome = Outcome::default();
        if self.is_away() {
            // One question finds out whether the servers are back; until then no rows are read for them.
            self.mirror.ping().await?;
        }
        self.take_long_ones(tenure, &mut outcome);
        let mut wanted = Wanted {
            after: None,
            written: Arc::clone(&tenure.written),
            mirrored: self.moment.mirrored,
            keys_max: self.options.noted_keys_max,
        };
        // One that was built since this node leads has left no notes.
        for site in self.moment.reprocessed() {
            if !tenure.written.contains_key(&site) {
                tenure.unknown.insert(site);
            }
        }
        let mut silent = tenure.unknown.clone();
        loop {
            let noted = notes::read(Arc::clone(&self.moment.rows), wanted.clone()).await?;
            let kept = outcome.lowest_kept.into_iter().chain(noted.lowest_kept);
            outcome.lowest_kept = kept.min();
            for noted in &noted.sites {
                silent.remove(&noted.site);
            }
            self.write_sites(tenure, noted.sites, &mut outcome).await?;
            match noted.rest_after {
                Some(site) => wanted.after = Some(site),
                None => break,
            }
        }
        let silent = silent.into_iter().map(NotedSite::silent).collect();
        self.write_sites(tenure, silent, &mut outcome).await?;
        self.advance(tenure, &outcome);
        self.show(tenure).await?;
        self.remove_ended(tenure).await?;
        Ok(outcome)
    }

    /// Lets the mirror say what the group is, once it has all sites: so a ring can begin with them.
    async fn show(&self, tenure: &mut Tenure) -> Result<(), MirroringError> {
        let interval = Duration::from_millis(self.options.tell_interval_ms);
        let applied = self.moment.applied.index;
        let is_due = tenure
            .shown
            .is_none_or(|(known, at)| known < applied && at.elapsed() >= interval);
        let is_fed = |site: &SiteGeneration| self.moment.is_active(*site);
        let named = tenure.named.iter().flatten();
        let has_news = tenure.has_news || !named.copied().all(|site| is_fed(&site));
        if !has_news || !is_due || tenure.unknown.iter().any(is_fed) {
            return Ok(());
        }
        let sites: BTreeSet<_> = tenure.written.keys().copied().filter(is_fed).collect();
        let (position, stamp) = (self.moment.applied, self.moment.leader_time);
        let rows = self.moment.group_rows();
        let state = GroupState::new(position, stamp, sites.iter().copied(), rows);
        let written = self
            .writer
            .write_group(self.group, applied, state.encode())
            .await;
        written?;
        tenure.shown = Some((applied, Instant::now()));
        tenure.named = Some(sites);
        tenure.has_news = false;
        Ok(())
    }

    /// The mirror has everything below the first note that it lacks, once nothing is unknown any more.
    fn advance(&self, tenure: &mut Tenure, outcome: &Outcome) {
        let mut unknown = tenure.unknown.iter();
        if unknown.any(|site| self.moment.is_active(*site)) {
            return;
        }
        let settled = self.moment.checkpointed;
        let through = match outcome.lowest_left {
            Some(left) => settled.min(LogIndex(left.0.saturating_sub(1))),
            None => settled,
        };
        tenure.through = tenure.through.max(through);
    }

    /// Takes note of writes that took so long that earlier looks did not wait for them.
    fn take_long_ones(&self, tenure: &mut Tenure, outcome: &mut Outcome) {
        while let Some(written) = tenure.take_long_one() {
            if let Err(error) = self.take(tenure, written, outcome) {
                // It may be over; the site still has its notes.
                tracing::debug!(group = %self.group, %error, "checkpoint: a site is written again");
            }
        }
    }

    /// Writes some sites, a few at once; ends at the first sign of an outage. One that takes long goes on by itself.
    async fn write_sites(
        &self,
        tenure: &mut Tenure,
        sites: Vec<NotedSite>,
        outcome: &mut Outcome,
    ) -> Result<(), MirroringError> {
        let mut due = Vec::new();
        for noted in sites {
            // What is still being built is written as a whole once it is complete.
            if !self.moment.is_active(noted.site) {
                continue;
            }
            let is_waiting = tenure.waits_for_checkpoint(self.moment, noted.site);
            outcome.waiting += usize::from(is_waiting);
            match !is_waiting && tenure.can_be_tried(noted.site) {
                true => due.push(self.task(tenure, noted)),
                false => outcome.leave(&noted),
            }
        }
        let mut writing = stream::iter(due)
            .map(|task| self.run_patiently(task))
            .buffer_unordered(self.options.sites_at_once.max(1));
        while let Some(state) = writing.next().await {
            match state {
                WriteState::Done(written) => self.take(tenure, written, outcome)?,
                WriteState::GoesOn {
                    site,
                    first,
                    writing,
                } => {
                    outcome.leave_from(first);
                    tenure.let_go_on(site, writing);
                }
            }
        }
        Ok(())
    }

    fn task(&self, tenure: &Tenure, noted: NotedSite) -> SiteTask {
        SiteTask {
            rows: self.moment.reader(noted.site),
            reader: self.reader.clone(),
            writer: self.writer.clone(),
            settled: self.moment.checkpointed_index(noted.site),
            noted_since: tenure.noted_since,
            layout: tenure.layout(noted.site),
            is_new: !tenure.unknown.contains(&noted.site),
            piece_bytes_max: self.options.piece_bytes_max,
            noted,
        }
    }

    /// The servers did not answer lately.
    fn is_away(&self) -> bool {
        self.mirror.state() != MirrorState::Up
    }

    /// Waits for a write, but not for one that takes long, as far as there is room for such ones.
    async fn run_patiently(&self, task: SiteTask) -> WriteState {
        let site = task.noted.site;
        let first = task.noted.entries.map(|(first, _)| first);
        let mut writing = task.run().boxed();
        let patience = Duration::from_millis(self.options.site_wait_ms_max);
        if let Ok(written) = timeout(patience, &mut writing).await {
            return WriteState::Done(written);
        }
        match Arc::clone(self.long_ones).try_acquire_owned() {
            Ok(permit) => WriteState::GoesOn {
                site,
                first,
                writing: writing.inspect(move |_| drop(permit)).boxed(),
            },
            Err(_) => WriteState::Done(writing.await),
        }
    }

    /// Takes note of what became of a write; fails when it was an outage, which no other write would survive.
    fn take(
        &self,
        tenure: &mut Tenure,
        written: Written,
        outcome: &mut Outcome,
    ) -> Result<(), MirroringError> {
        let Written {
            noted,
            at,
            outcome: ended,
        } = written;
        match ended {
            Ok((is_sent, layout)) => {
                outcome.sites += usize::from(is_sent);
                tenure.note_written(noted.site, at, layout);
            }
            // One that alone gets no answer is no outage: others go on.
            Err(error) if error.is_outage() && self.is_away() => return Err(error),
            Err(error) => {
                let (group, site) = (self.group, noted.site);
                tracing::warn!(%group, %site, %error, "checkpoint: a site is not mirrored");
                metrics::counter!("ringtail_mirror_site_failures_total").increment(1);
                outcome.leave(&noted);
                tenure.note_failure(noted.site, &error);
            }
        }
        Ok(())
    }

    /// Removes generations that are fed no longer, as far as the mirror has them, once it has those that are.
    async fn remove_ended(&self, tenure: &mut Tenure) -> Result<(), MirroringError> {
        let mut known: Option<(SiteId, BTreeSet<Generation>)> = None;
        for site in self.moment.ended.iter().copied() {
            let mut unknown = tenure.unknown.iter();
            if self.moment.is_active(site)
                || unknown.any(|other| other.site == site.site && self.moment.is_active(*other))
                || !tenure.can_be_removed(site, Instant::now())
            {
                continue;
            }
            let there = match known.take().filter(|(of, _)| *of == site.site) {
                Some((_, there)) => there,
                None => self.reader.generations(site.site).await?,
            };
            if there.contains(&site.generation) {
                let applied = self.moment.applied.index;
                self.writer.remove_site(site, applied).await?;
                tracing::info!(group = %self.group, %site, "checkpoint: an ended generation is gone from the mirror");
            }
            known = Some((site.site, there));
            tenure.note_removed(site);
        }
        Ok(())
    }
}

impl Outcome {
    fn leave(&mut self, noted: &NotedSite) {
        self.leave_from(noted.entries.map(|(first, _)| first));
    }

    /// The mirror lacks a site's changes from an entry on.
    fn leave_from(&mut self, first: Option<LogIndex>) {
        self.left += 1;
        let lowest = self.lowest_left.into_iter().chain(first);
        self.lowest_left = lowest.min();
    }
}
