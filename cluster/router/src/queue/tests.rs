//! Tests of submissions that share entries.

use futures::FutureExt as _;
use proptest::{collection::vec, prelude::*};
use ringtail_proto::{
    EventId, GroupId, UnixMillis, Verdict, VisitorId,
    stored::{PartitionEntry, partition_entry::Body},
};

use super::*;
use crate::{Submission, admission::AdmissionLimit, budget::Budget};

const GROUP: GroupId = GroupId(3);

fn event(id: u128) -> Event {
    Event {
        id: EventId(id),
        visitor: VisitorId(1),
        visitor_previous: None,
        extras: None,
        user_id: None,
        name: "pageview".into(),
        time: None,
        page: "/".into(),
        hostname: "a.example".into(),
        client: Default::default(),
        geo: Default::default(),
        acquisition: Default::default(),
        properties: Vec::new(),
        revenue: None,
        scroll_depth: None,
        engaged_ms: 0,
        flags: Default::default(),
        dropped: None,
    }
}

/// One submission: a site, its number of events, whether it is an import.
type Shape = (u64, usize, bool);

fn submit(queue: &mut SubmissionQueue, shape: Shape, first_id: u128) -> Submission {
    let (site, count, is_import) = shape;
    let options = RouterOptions::default();
    let budget_permit = Budget::new(&options).reserve(SiteId(site), count, 1);
    let (reply_sender, submission) =
        ReplySender::for_events(GROUP, budget_permit.expect("the budget is empty"));
    queue.push(QueuedSubmission::Events {
        beacon_time: None,
        site: SiteId(site),
        events: (0..count as u128)
            .map(|offset| event(first_id + offset))
            .collect(),
        import: is_import.then(ImportMark::default),
        bytes: 10,
        reply_sender,
        admission_permit: AdmissionLimit::new(GROUP, 1)
            .acquire()
            .expect("the line is empty"),
    });
    submission
}

/// Returns the verdict that the test's apply gives, which depends only on the event.
fn verdict_of(id: u128) -> Verdict {
    match id % 3 {
        0 => Verdict::Accepted,
        1 => Verdict::Duplicate,
        _ => Verdict::Late,
    }
}

fn apply(entry: &Bytes) -> (Bytes, Vec<(u64, bool, Vec<u128>)>) {
    let entry = PartitionEntry::from_log(entry.clone()).expect("the entry was just encoded");
    let Some(Body::Events(batch)) = entry.body else {
        panic!("events expected, found {:?}", entry.body)
    };
    let slices: Vec<_> = batch
        .sites
        .iter()
        .map(|slice| {
            let ids = slice
                .events
                .iter()
                .map(|event| u128::from(event.id_low))
                .collect();
            (slice.site, slice.import.is_some(), ids)
        })
        .collect();
    let ids = slices
        .iter()
        .flat_map(|(_, _, ids): &(_, _, Vec<u128>)| ids);
    (ids.map(|id| verdict_of(*id).code()).collect(), slices)
}

proptest! {
    #[test]
    fn every_submission_gets_the_verdicts_of_its_own_events(
        shapes in vec((0..4u64, 0..5usize, proptest::bool::weighted(0.2)), 1..40),
        batch_events_max in 1..30usize,
    ) {
        let options = RouterOptions { batch_events_max, ..RouterOptions::default() };
        let mut queue = SubmissionQueue::default();
        let mut expected = Vec::new();
        let mut next_id = 0;
        for shape in &shapes {
            let submission = submit(&mut queue, *shape, next_id);
            let ids: Vec<_> = (next_id..next_id + shape.1 as u128).collect();
            next_id += shape.1 as u128;
            expected.push((submission, ids));
        }
        let mut ids_by_site = std::collections::BTreeMap::<u64, Vec<u128>>::new();
        while let Some(pending) = queue.take_entry(&options) {
            let entry = pending.encode(GROUP, UnixMillis(1));
            let (reply, slices) = apply(entry.bytes.bytes());
            prop_assert_eq!(reply.len(), entry.events);
            prop_assert!(entry.events <= batch_events_max.max(5));
            let live = slices.iter().filter(|(_, is_import, _)| !is_import).map(|(site, ..)| *site);
            let imports = slices.iter().filter(|(_, is_import, _)| *is_import).count();
            prop_assert!(imports == 0 || imports == slices.len(), "imports do not share an entry with live events");
            if imports == 0 {
                let mut sites: Vec<_> = live.collect();
                let slices = sites.len();
                sites.sort_unstable();
                sites.dedup();
                prop_assert_eq!(sites.len(), slices, "a site has two slices");
            }
            for (site, _, ids) in slices {
                ids_by_site.entry(site).or_default().extend(ids);
            }
            entry.waiting.reply_applied(reply);
        }
        for ids in ids_by_site.values() {
            prop_assert!(ids.is_sorted(), "a site's events changed their order: {ids:?}");
        }
        for (submission, ids) in expected {
            let verdicts: Vec<_> = ids.into_iter().map(verdict_of).collect();
            prop_assert_eq!(submission.applied().now_or_never(), Some(Ok(Applied::Verdicts(verdicts))));
        }
    }
}

#[test]
fn command_gets_its_own_entry_in_order() {
    let mut queue = SubmissionQueue::default();
    let options = RouterOptions::default();
    let first = submit(&mut queue, (1, 2, false), 0);
    let budget_permit = Budget::new(&options)
        .reserve(SiteId(1), 0, 1)
        .expect("the budget is empty");
    let (reply_sender, _submission) = ReplySender::for_command(GROUP, budget_permit);
    let command = SiteCommand {
        site: 1,
        change: None,
    };
    let admission_permit = AdmissionLimit::new(GROUP, 1)
        .acquire()
        .expect("the line is empty");
    queue.push(QueuedSubmission::Command {
        command,
        reply_sender,
        admission_permit,
    });
    let last = submit(&mut queue, (1, 2, false), 2);
    let mut kinds = Vec::new();
    while let Some(pending) = queue.take_entry(&options) {
        kinds.push(matches!(pending, PendingBatch::Command { .. }));
    }
    assert_eq!(kinds, [false, true, false]);
    drop((first, last));
}

#[test]
fn reply_of_the_wrong_length_is_an_error() {
    for reply in [&[0u8][..], &[0, 0, 0], &[0, 15], &[]] {
        let mut queue = SubmissionQueue::default();
        let submission = submit(&mut queue, (1, 2, false), 0);
        let pending = queue
            .take_entry(&RouterOptions::default())
            .expect("one submission is queued");
        let entry = pending.encode(GROUP, UnixMillis(1));
        entry.waiting.reply_applied(Bytes::copy_from_slice(reply));
        let error = submission
            .applied()
            .now_or_never()
            .expect("the submission has a response");
        let error = error.expect_err("the reply is malformed");
        assert!(
            matches!(error, RouteError::MalformedReply { .. }),
            "{error}"
        );
    }
}

#[test]
fn error_of_a_dropped_submission_depends_on_whether_it_was_proposed() {
    let mut queue = SubmissionQueue::default();
    let waiting = submit(&mut queue, (1, 1, false), 0);
    drop(queue);
    assert_eq!(
        waiting.applied().now_or_never(),
        Some(Err(RouteError::Stopping))
    );
    let mut queue = SubmissionQueue::default();
    let proposed = submit(&mut queue, (1, 1, false), 0);
    let pending = queue
        .take_entry(&RouterOptions::default())
        .expect("one submission is queued");
    drop(pending.encode(GROUP, UnixMillis(1)));
    let error = proposed
        .applied()
        .now_or_never()
        .expect("the submission has a response");
    assert!(error.expect_err("the entry was not applied").may_commit());
}
