//! Divides the events of a device among its users, so that an erasure spares the others.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_archive::IndexKey;
use ringtail_metadata::{DeviceSpan, Erasure, ErasureSubject};
use ringtail_proto::{LogIndex, UnixMillis, is_placeholder_id, subject_hash};

use super::{ErasureError, ErasureJob, identity::ResolvedIdentity};

/// How long a device stays with a user after their last event, unless another user appears.
const STAY_MS_MIN: i64 = 30 * 60_000;

/// The time of each event of a device that names a user, and whether that user is the erased one.
type UserEvents = BTreeSet<(i64, bool)>;

impl ErasureJob {
    /// Replaces each visitor that has other users with the periods in which the erased user had it.
    pub(super) async fn separate_shared_devices(
        &self,
        identity: &mut ResolvedIdentity,
        erasure: &Erasure,
        end: LogIndex,
    ) -> Result<(), ErasureError> {
        let ErasureSubject::User(user) = erasure.subject else {
            return Ok(());
        };
        if identity.visitors.is_empty() {
            return Ok(());
        }
        let keys = Vec::from_iter(
            identity
                .visitors
                .iter()
                .map(|visitor| IndexKey::visitor(erasure.site, *visitor)),
        );
        let devices = BTreeMap::from_iter(
            identity
                .visitors
                .iter()
                .map(|visitor| (*visitor, UserEvents::new())),
        );
        let mut users = identity.other_user_ids.clone();
        users.insert(user);
        let _permit = self.searches.acquire().await;
        let history = self.history(erasure.site, end)?;
        let searched = history.search(&keys, (devices, users), |(devices, users), row| {
            let Some(id) = row.user_id.map(str::as_bytes) else {
                return;
            };
            let is_erased = users.contains(&subject_hash::user(id));
            for visitor in row.visitor.into_iter().chain(row.visitor_previous) {
                if let Some(events) = devices.get_mut(&subject_hash::visitor(visitor.0))
                    && (is_erased || !is_placeholder_id(id))
                {
                    events.insert((row.time.0, is_erased));
                }
            }
        });
        for (visitor, events) in searched.await?.0 {
            if events.iter().any(|(_, is_erased)| !is_erased) {
                identity.visitors.remove(&visitor);
                identity.shared_devices.extend(spans(visitor, &events));
            }
        }
        Ok(())
    }
}

/// Returns the periods in which the erased user is the nearest one in time.
fn spans(visitor: u64, events: &UserEvents) -> Vec<DeviceSpan> {
    let (mut spans, mut from) = (Vec::new(), UnixMillis(i64::MIN));
    let mut events = events.iter().copied().peekable();
    while let Some((time_ms, is_erased)) = events.next() {
        let until = UnixMillis(match events.peek().copied() {
            Some((_, is_next_erased)) if is_next_erased == is_erased => continue,
            Some((next_ms, _)) => time_ms
                .midpoint(next_ms)
                .max(time_ms + STAY_MS_MIN)
                .min(next_ms - 1),
            None => i64::MAX,
        });
        spans.extend(is_erased.then_some(DeviceSpan {
            visitor,
            from,
            until,
        }));
        from = UnixMillis(until.0.saturating_add(1));
    }
    spans
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn device_changes_hands_halfway_or_at_a_prompt_login() {
        let minute = |number: i64| number * 60_000;
        let events = [
            (0, true),
            (10, true),
            (210, false),
            (215, true),
            (220, false),
        ]
        .map(|(number, is_erased)| (minute(number), is_erased));
        let periods = spans(1, &events.into())
            .into_iter()
            .map(|span| (span.from.0, span.until.0));
        assert_eq!(
            Vec::from_iter(periods),
            [(i64::MIN, minute(110)), (minute(215), minute(220) - 1)]
        );
    }
}
