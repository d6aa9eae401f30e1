//! Divides the visits of a device among its users, so that an erasure spares the others.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
};

use ringtail_analytics::{Link, SiteView, StateError, Summary};
use ringtail_archive::{IndexKey, RowView};
use ringtail_metadata::DeviceSpan;
use ringtail_partition::ViewAt;
use ringtail_proto::{LogIndex, RowReader, SiteId, UnixMillis, is_placeholder_id, subject_hash};
use ringtail_runtime::spawn_background;

use super::{ErasureError, ErasureJob, identity::ResolvedIdentity};

/// The devices by the hash of their visitor id.
type Devices = BTreeMap<u64, Device>;

#[derive(Default)]
struct Device {
    /// The times of all events, which show where visits end.
    times: BTreeSet<i64>,
    /// Each time at which a user was seen, with the key of that user.
    sightings: BTreeSet<(i64, u64)>,
    /// The keys of placeholder ids. The ledger has linked some of them before feature level 9.
    placeholders: BTreeSet<u64>,
    /// The spans of the erased user's summaries that have no user id.
    summaries: Vec<DeviceSpan>,
}

impl ErasureJob {
    /// Adds the visitors that only the ledger links to the erased user, who has the keys `erased`. Then replaces each
    /// visitor that has other users with the periods in which the erased user had it.
    pub(super) async fn resolve_devices(
        &self,
        identity: &mut ResolvedIdentity,
        site: SiteId,
        erased: BTreeSet<u64>,
        end: LogIndex,
    ) -> Result<(), ErasureError> {
        if identity.visitors.is_empty() {
            return Ok(());
        }
        let generation = self.metadata.view().serving(site);
        let snapshot: ViewAt<SiteView> = self.partitions.view(generation).await?;
        let timeout_ms = snapshot.view.settings().visit_timeout_ms;
        let (visitors, users) = (std::mem::take(&mut identity.visitors), erased.clone());
        let read = spawn_background(move || {
            read_ledger(&snapshot.view, &snapshot.reader, visitors, &users)
        });
        let devices = read.await.map_err(|_| ErasureError::Stopping)??;
        let keys = Vec::from_iter(
            devices
                .keys()
                .map(|visitor| IndexKey::visitor(site, *visitor)),
        );
        let _permit = self.searches.acquire().await;
        let history = self.history(site, end)?;
        let devices = history.search(&keys, devices, add_row).await?;
        for (visitor, device) in devices {
            match device.spans(visitor, &erased, timeout_ms) {
                Some(spans) => identity
                    .shared_devices
                    .extend(spans.into_iter().chain(device.summaries)),
                None => _ = identity.visitors.insert(visitor),
            }
        }
        Ok(())
    }
}

/// Returns the given visitors and those that the ledger links to the erased user, with the sightings of all their users.
fn read_ledger(
    view: &SiteView,
    rows: &dyn RowReader,
    mut visitors: BTreeSet<u64>,
    erased: &BTreeSet<u64>,
) -> Result<Devices, StateError> {
    let users = Vec::from_iter(erased.iter().copied());
    let own = view.counted_links_near(&users, rows, |(link, user)| {
        erased.contains(user) && link.as_alias(*user).is_none()
    })?;
    let own = BTreeSet::from_iter(
        own.iter()
            .map(|(link, _)| subject_hash::visitor(link.visitor)),
    );
    // The index cannot find a visitor of which only the hash is known.
    let are_all_linked = visitors.is_subset(&own);
    visitors.extend(own);
    let mut devices = Devices::from_iter(visitors.into_iter().map(|it| (it, Device::default())));
    let mut linked = BTreeSet::new();
    let is_of_device = |(link, user): &Link| {
        link.as_alias(*user).is_none() && devices.contains_key(&subject_hash::visitor(link.visitor))
    };
    let links = if are_all_linked {
        view.counted_links_near(&users, rows, is_of_device)?
    } else {
        view.counted_links(rows, is_of_device)?
    };
    for (link, user) in links {
        let device = devices
            .entry(subject_hash::visitor(link.visitor))
            .or_default();
        device.add_sighting(link.first_ms, user);
        device.add_sighting(link.last_ms, user);
        linked.insert(link.visitor);
    }
    for visitor in linked {
        let device = devices.entry(subject_hash::visitor(visitor)).or_default();
        for sighting in view.sightings(visitor, rows)? {
            device.add_sighting(sighting.first_ms, sighting.user);
            device.add_sighting(sighting.last_ms, sighting.user);
        }
    }
    view.for_each_history(rows, &mut |summary, history| {
        if history.user.is_some_and(|user| erased.contains(&user))
            && let Some(device) = devices.get_mut(&subject_hash::visitor(summary.visitor))
        {
            device.summaries.extend(span_of_anonymous(summary));
        }
        ControlFlow::Continue(())
    })?;
    Ok(devices)
}

/// Returns the span that selects a summary without a user id, whose time can be in another user's period.
pub(super) fn span_of_anonymous(summary: &Summary) -> Option<DeviceSpan> {
    let time = UnixMillis(summary.needed_until_ms);
    summary.user_id.is_none().then(|| DeviceSpan {
        visitor: subject_hash::visitor(summary.visitor),
        from: time,
        until: time,
    })
}

fn add_row(devices: &mut Devices, row: RowView<'_>) {
    // The time of a summary is not a time at which its user had the device.
    if row.flags.is_summary() {
        return;
    }
    for visitor in row.visitor.into_iter().chain(row.visitor_previous) {
        let Some(device) = devices.get_mut(&subject_hash::visitor(visitor.0)) else {
            continue;
        };
        device.times.insert(row.time.0);
        if let Some(id) = row.user_id.map(str::as_bytes) {
            let user = subject_hash::key_of(id);
            device.add_sighting(row.time.0, user);
            device
                .placeholders
                .extend(is_placeholder_id(id).then_some(user));
        }
    }
}

impl Device {
    fn add_sighting(&mut self, time_ms: i64, user: u64) {
        self.times.insert(time_ms);
        self.sightings.insert((time_ms, user));
    }

    /// Returns the periods in which the erased user had the device, or `None` if it has no other user.
    fn spans(
        &self,
        visitor: u64,
        erased: &BTreeSet<u64>,
        timeout_ms: i64,
    ) -> Option<Vec<DeviceSpan>> {
        let sightings: BTreeSet<(i64, bool)> = self
            .sightings
            .iter()
            .filter(|(_, user)| erased.contains(user) || !self.placeholders.contains(user))
            .map(|(time_ms, user)| (*time_ms, erased.contains(user)))
            .collect();
        if sightings.iter().all(|(_, is_erased)| *is_erased) {
            return None;
        }
        let (mut spans, mut from) = (Vec::new(), UnixMillis(i64::MIN));
        let mut sightings = sightings.into_iter().peekable();
        while let Some((time_ms, is_erased)) = sightings.next() {
            let until = UnixMillis(match sightings.peek().copied() {
                Some((_, is_next_erased)) if is_next_erased == is_erased => continue,
                Some((next_ms, _)) => self.end_of_use(time_ms, next_ms, timeout_ms),
                None => i64::MAX,
            });
            spans.extend(is_erased.then_some(DeviceSpan {
                visitor,
                from,
                until,
            }));
            from = UnixMillis(until.0.saturating_add(1));
        }
        Some(spans)
    }

    /// Returns the last time that belongs to the user seen at `seen_ms`, if another user is seen at `next_ms`. As in reports,
    /// a visit with both users is divided at the login, and any other visit belongs to the nearer user as a whole.
    fn end_of_use(&self, seen_ms: i64, next_ms: i64, timeout_ms: i64) -> i64 {
        let times = Vec::from_iter(self.times.range(seen_ms..=next_ms).copied());
        let visits = times.chunk_by(|one, other| other - one <= timeout_ms);
        let mut end_ms = seen_ms;
        for (first_ms, last_ms) in visits.filter_map(|it| Some((*it.first()?, *it.last()?))) {
            if first_ms > seen_ms && first_ms - seen_ms >= next_ms - last_ms {
                return seen_ms
                    .midpoint(next_ms)
                    .max(end_ms + timeout_ms)
                    .min(first_ms - 1);
            }
            end_ms = last_ms;
        }
        next_ms - 1
    }
}

#[cfg(test)]
mod tests {
    use ringtail_archive::TableKind;
    use ringtail_proto::{EventFlags, VisitorId};

    use super::*;

    const fn minute(number: i64) -> i64 {
        number * 60_000
    }

    fn row(number: i64, user_id: Option<&'static str>) -> RowView<'static> {
        RowView {
            table: TableKind::Events,
            site: SiteId(1),
            time: UnixMillis(minute(number)),
            index: LogIndex(1),
            visitor: Some(VisitorId(7)),
            visitor_previous: None,
            user_id,
            import_source: None,
            generation: None,
            flags: EventFlags(0),
        }
    }

    fn periods_of_ada(rows: impl IntoIterator<Item = RowView<'static>>) -> Vec<(i64, i64)> {
        let visitor = subject_hash::visitor(7);
        let mut devices = Devices::from([(visitor, Device::default())]);
        for row in rows {
            add_row(&mut devices, row);
        }
        let erased = BTreeSet::from([subject_hash::key_of(b"ada")]);
        let spans = devices[&visitor]
            .spans(visitor, &erased, minute(30))
            .unwrap();
        spans
            .iter()
            .map(|span| (span.from.0, span.until.0))
            .collect()
    }

    #[test]
    fn device_changes_hands_halfway_or_at_a_prompt_login() {
        let events = [
            (0, "ada"),
            (10, "ada"),
            (210, "bob"),
            (215, "ada"),
            (220, "bob"),
        ];
        assert_eq!(
            periods_of_ada(events.map(|(number, user)| row(number, Some(user)))),
            [(i64::MIN, minute(110)), (minute(215), minute(220) - 1)]
        );
    }

    #[test]
    fn a_visit_belongs_to_one_user_as_a_whole() {
        for (anonymous, until_ms) in [
            (&[40, 60, 80, 100][..], minute(40) - 1),
            (&[20, 40, 60, 80], minute(110)),
            (&[40, 70], minute(100)),
            (&[55, 80], minute(55) - 1),
        ] {
            let rows = anonymous.iter().map(|number| row(*number, None));
            let logins = [row(0, Some("ada")), row(120, Some("bob"))];
            assert_eq!(periods_of_ada(rows.chain(logins)), [(i64::MIN, until_ms)]);
        }
    }

    #[test]
    fn a_summary_is_not_a_sighting() {
        let summary = RowView {
            flags: EventFlags(EventFlags::SUMMARY),
            ..row(500, Some("ada"))
        };
        let rows = [row(0, Some("ada")), row(120, Some("bob")), summary];
        assert_eq!(periods_of_ada(rows), [(i64::MIN, minute(60))]);
    }
}
