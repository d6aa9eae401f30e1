//! Fixes event times before spooling, so that an entry means the same when it is applied hours later.

use bytes::Bytes;
use ringtail_proto::{
    UnixMillis,
    stored::{EntryError, PartitionEntry, partition_entry::Body},
};

/// A client time further ahead than this is replaced by the receive time, just as apply replaces it with the leader
/// timestamp.
const AHEAD_MS_MAX: i64 = 60_000;

/// Assigns the receive time to events without a time or with a time in the future. Otherwise apply would use the leader
/// timestamp, which may be hours later.
pub(crate) fn fix_event_times(entry: Bytes, received: UnixMillis) -> Result<Bytes, EntryError> {
    let mut entry = PartitionEntry::from_log(entry)?;
    if let Some(Body::Events(batch)) = &mut entry.body {
        let ahead = received.0.saturating_add(AHEAD_MS_MAX);
        for event in batch.sites.iter_mut().flat_map(|site| &mut site.events) {
            if event.time_ms == 0 || event.time_ms > ahead {
                event.time_ms = received.0;
            }
        }
    }
    Ok(entry.to_log())
}

#[cfg(test)]
mod tests {
    use ringtail_proto::stored::{EventBatch, SiteEvents, StoredEvent};

    use super::*;

    #[test]
    fn missing_and_future_times_become_the_receive_time() {
        let entry = |times: &[i64]| {
            let events = times.iter().map(|time_ms| StoredEvent {
                time_ms: *time_ms,
                ..StoredEvent::default()
            });
            let sites = vec![SiteEvents {
                events: events.collect(),
                ..SiteEvents::default()
            }];
            let body = Body::Events(EventBatch {
                sites,
                ..EventBatch::default()
            });
            PartitionEntry {
                stamp_ms: 0,
                body: Some(body),
            }
            .to_log()
        };
        let fixed = fix_event_times(
            entry(&[0, 5, 100_000, 160_000, 160_001]),
            UnixMillis(100_000),
        );
        assert_eq!(fixed, Ok(entry(&[100_000, 5, 100_000, 160_000, 100_000])));
        assert!(fix_event_times(Bytes::from_static(b"\x01\xff"), UnixMillis(1)).is_err());
    }
}
