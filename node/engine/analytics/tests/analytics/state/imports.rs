//! Tests that imports are idempotent based on their line position.

use bytes::Bytes;
use ringtail_proto::{
    DropReason, EventFlags, ImportPeriod, SiteRow, Verdict,
    stored::{Expiry, ImportMark, site_command::Change},
    subject_hash,
};

use ringtail_analytics::{Exclusion, ExclusionSubject, IMPORT_SOURCES_MAX, RuleSet};

use super::support::{HOUR, Hit, MONDAY, TestSite, settings, view};

const YEAR_BEFORE: i64 = MONDAY - 365 * 24 * HOUR;

/// Returns the lines `from..=to` of a log as one hit each. Every line is the same request.
fn lines(from: u64, to: u64) -> (Vec<Hit>, ImportMark) {
    let hits = (from..=to)
        .map(|line| {
            let mut hit = view(1, YEAR_BEFORE, "/same");
            hit.id = u128::from(line);
            hit
        })
        .collect();
    let mark = ImportMark {
        source: Bytes::from_static(b"access.log"),
        first_line: from,
        last_line: to,
        prefix_hash: Bytes::from(vec![to as u8; 32]),
        lines: (0..=(to - from) as u32).collect(),
        names_lines: false,
    };
    (hits, mark)
}

fn import(site: &mut TestSite, from: u64, to: u64) -> Vec<Verdict> {
    let (hits, mark) = lines(from, to);
    site.apply_marked(site.leader_time, &hits, Some(mark))
}

fn events(site: &mut TestSite) -> u64 {
    site.checkpoint();
    site.restart();
    site.total(|cell| cell.events)
}

#[test]
fn repeated_lines_add_nothing_and_a_resumed_import_continues() {
    let mut site = TestSite::with_settings(settings(30));
    assert_eq!(import(&mut site, 1, 10), [Verdict::Late; 10]);
    assert_eq!(events(&mut site), 10);
    assert_eq!(import(&mut site, 1, 10), [Verdict::Duplicate; 10]);
    assert_eq!(events(&mut site), 10);
    let verdicts = import(&mut site, 8, 12);
    assert_eq!(verdicts[..3], [Verdict::Duplicate; 3]);
    assert_eq!(verdicts[3..], [Verdict::Late; 2]);
    assert_eq!(events(&mut site), 12);
    let view = site.state().view();
    let progress = view.import(b"access.log").unwrap();
    assert_eq!(progress.last_line, 12);
    assert_eq!(progress.prefix_hash, vec![12; 32]);
}

#[test]
fn identical_lines_at_different_positions_both_count() {
    let mut site = TestSite::with_settings(settings(30));
    let (mut hits, mark) = lines(1, 2);
    hits[1].id = hits[0].id;
    let verdicts = site.apply_marked(MONDAY, &hits, Some(mark));
    assert_eq!(verdicts, [Verdict::Late; 2]);
    assert_eq!(events(&mut site), 2);
}

#[test]
fn gap_is_rejected_and_changes_nothing() {
    let mut site = TestSite::with_settings(settings(30));
    let rejected = Verdict::Dropped(DropReason::Malformed);
    assert_eq!(import(&mut site, 2, 3), [rejected; 2]);
    import(&mut site, 1, 3);
    assert_eq!(import(&mut site, 5, 6), [rejected; 2]);
    assert_eq!(events(&mut site), 3);
}

#[test]
fn inconsistent_mark_is_rejected() {
    let mut site = TestSite::with_settings(settings(30));
    let rejected = Verdict::Dropped(DropReason::Malformed);
    let broken: [fn(&mut ImportMark); 5] = [
        |mark| mark.lines.truncate(1),
        |mark| mark.first_line = 0,
        |mark| mark.last_line = 0,
        |mark| mark.lines[2] = 7,
        |mark| mark.source = Bytes::from(vec![b'x'; 1_000]),
    ];
    for corrupt in broken {
        let (hits, mut mark) = lines(1, 3);
        corrupt(&mut mark);
        assert_eq!(site.apply_marked(MONDAY, &hits, Some(mark)), [rejected; 3]);
    }
    assert_eq!(events(&mut site), 0);
}

#[test]
fn finished_import_requests_a_checkpoint_that_merges_it() {
    let mut site = TestSite::with_settings(settings(30));
    import(&mut site, 1, 3);
    assert!(!site.state().needs_checkpoint());
    site.command(Change::ImportFinished(Bytes::from_static(b"access.log")));
    assert!(site.state().needs_checkpoint());
    assert_eq!(events(&mut site), 3);
    assert!(!site.state().needs_checkpoint());
    assert!(
        site.state()
            .view()
            .import(b"access.log")
            .unwrap()
            .is_finished
    );
}

#[test]
fn an_import_before_the_first_live_event_is_counted_with_it() {
    let mut site = TestSite::with_settings(settings(30));
    import(&mut site, 1, 3);
    site.apply(&[view(2, MONDAY, "/live")]);
    assert_eq!(events(&mut site), 4);
    let first_hour = site.state().view().first_hour().unwrap();
    assert_eq!(first_hour.0, YEAR_BEFORE.div_euclid(HOUR) * HOUR);
}

/// Imports lines from the given source. The ids identify the lines across files.
fn import_lines(site: &mut TestSite, source: &str, ids: &[u128], leader_time: i64) -> Vec<Verdict> {
    let hits: Vec<Hit> = ids
        .iter()
        .map(|id| {
            let mut hit = view(1, YEAR_BEFORE + *id as i64 * 600_000, "/same");
            hit.id = *id;
            hit.names_line = true;
            hit
        })
        .collect();
    let lines = hits.len() as u32;
    let mark = ImportMark {
        source: Bytes::copy_from_slice(source.as_bytes()),
        first_line: 1,
        last_line: lines.max(1).into(),
        prefix_hash: Bytes::from_static(&[1; 32]),
        lines: (0..lines).collect(),
        names_lines: true,
    };
    site.apply_marked(leader_time, &hits, Some(mark))
}

#[test]
fn line_counts_once_across_files() {
    use Verdict::{Duplicate, Late};
    let mut site = TestSite::with_settings(settings(30));
    assert_eq!(
        import_lines(&mut site, "day 1", &[1, 2, 9], MONDAY),
        [Late; 3]
    );
    // Before a checkpoint, after it, and after a restart.
    assert_eq!(
        import_lines(&mut site, "copy 1", &[2, 3], MONDAY),
        [Duplicate, Late]
    );
    site.checkpoint();
    assert_eq!(
        import_lines(&mut site, "copy 2", &[3, 4], MONDAY),
        [Duplicate, Late]
    );
    site.checkpoint();
    site.restart();
    let month = import_lines(&mut site, "month", &[1, 2, 3, 4, 5, 9], MONDAY);
    assert_eq!(
        month,
        [Duplicate, Duplicate, Duplicate, Duplicate, Late, Duplicate]
    );
    assert_eq!(events(&mut site), 6);
}

#[test]
fn lines_expire_with_their_import_keys() {
    let mut site = TestSite::with_settings(settings(30));
    let period = ImportPeriod::containing(ringtail_proto::UnixMillis(MONDAY));
    let start = |later: i64| ImportPeriod(period.0 + later).start().0;
    import_lines(&mut site, "first", &[1], MONDAY);
    site.checkpoint();
    let again = import_lines(&mut site, "second", &[1], start(2) - 1);
    assert_eq!(again, [Verdict::Duplicate]);
    let late = import_lines(&mut site, "third", &[1], start(2));
    assert_eq!(late, [Verdict::Late]);
    site.checkpoint();
    let rows = site.rows.keys();
    let periods: Vec<i64> = rows
        .filter_map(|row| match row {
            SiteRow::Lines(period, _) => Some(period.0),
            _ => None,
        })
        .collect();
    assert_eq!(periods, [start(2)]);
}

#[test]
fn shortest_finished_source_is_evicted_for_a_new_one() {
    let mut site = TestSite::with_settings(settings(30));
    for source in 0..IMPORT_SOURCES_MAX as u128 {
        let name = format!("log {source:04}");
        let ids = if source == 7 {
            vec![7]
        } else {
            vec![source, 5_000 + source]
        };
        import_lines(&mut site, &name, &ids, MONDAY);
        site.command(Change::ImportFinished(Bytes::from(name)));
    }
    assert_eq!(
        import_lines(&mut site, "next", &[9_999], MONDAY),
        [Verdict::Late]
    );
    let has_source =
        |site: &TestSite, name: &str| site.state().view().import(name.as_bytes()).is_some();
    assert!(
        has_source(&site, "next")
            && has_source(&site, "log 0000")
            && !has_source(&site, "log 0007")
    );
    // The lines of the evicted source are still deduplicated.
    assert_eq!(
        import_lines(&mut site, "log 0007", &[7], MONDAY),
        [Verdict::Duplicate]
    );
    // A log can begin with lines that are not page views.
    site.command(Change::ImportFinished(Bytes::from_static(b"next")));
    import_lines(&mut site, "pictures", &[], MONDAY);
    assert!(has_source(&site, "pictures"));
}

#[test]
fn ids_from_event_files_last_until_their_hour_is_closed() {
    let mut site = TestSite::with_settings(settings(30));
    let import = |site: &mut TestSite, id, periods| {
        let (mut hits, mark) = lines(1, 1);
        hits[0].id = id;
        hits[0].flags = EventFlags::NAMES_LINE | EventFlags::FROM_EVENT_FILE;
        site.apply_marked(
            MONDAY + periods * ImportPeriod::LENGTH_MS,
            &hits,
            Some(mark),
        )[0]
    };
    assert_eq!(
        [import(&mut site, 1, 0), import(&mut site, 2, 5)],
        [Verdict::Late; 2]
    );
    assert_eq!(events(&mut site), 2);
    assert_eq!(import(&mut site, 1, 10), Verdict::Duplicate);
    site.command(Change::Expiry(Expiry {
        closed_before_ms: MONDAY,
        ..Expiry::default()
    }));
    for _ in 0..2 {
        assert_eq!(
            import(&mut site, 1, 10),
            Verdict::Dropped(DropReason::TooLate)
        );
        site.checkpoint();
    }
    assert!(
        !site
            .rows
            .keys()
            .any(|row| matches!(row, SiteRow::Lines(..)))
    );
}

#[test]
fn undone_import_has_the_same_state_with_or_without_its_archived_events() {
    let mut rules = RuleSet::default();
    let undone = ExclusionSubject::Import(subject_hash::import(b"undone"));
    // A later erasure adds its subject to the encoded rules.
    for subject in [undone.clone(), undone, ExclusionSubject::user("jo", [])] {
        rules.exclude(Exclusion {
            subject,
            until: None,
        });
        rules = RuleSet::decode(&rules.encode().unwrap()).unwrap();
    }
    assert_eq!(rules.exclusions.len(), 2);
    let [before_removal, after_removal] = [&[1][..], &[]].map(|ids| {
        let mut site = TestSite::with_rule_set(&rules);
        site.settings(settings(30));
        import_lines(&mut site, "undone", ids, MONDAY);
        assert_eq!(
            import_lines(&mut site, "overlapping", &[1, 2], MONDAY),
            [Verdict::Late; 2]
        );
        assert_eq!(events(&mut site), 2);
        site.hash()
    });
    assert_eq!(before_removal, after_removal);
}
