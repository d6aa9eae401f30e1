//! Tests that a scrub notices every row that affects an answer.

use ringtail_analytics::{SiteHeader, roll_up};
use ringtail_proto::SiteRow;

use super::support::{HOUR, Hit, MINUTE, MONDAY, TestSite, settings, view};

/// Returns a site with visits on 40 days, all of whose due rollups are stored.
fn rolled_up_site(page: &str) -> TestSite {
    let mut site = TestSite::with_settings(settings(30));
    for day in 0..40 {
        let noon = MONDAY + (day * 24 + 12) * HOUR;
        let first = view(day as u64 + 1, noon, "/").via("Bing");
        site.apply(&[first, view(day as u64 + 1, noon + MINUTE, page)]);
    }
    site.checkpoint();
    let header = SiteHeader::load(&site.rows).unwrap().unwrap();
    let (zone, hot_from) = (&header.zone, header.hot_from.unwrap());
    site.write(roll_up(&site.rows, zone, hot_from, header.sketch_key, usize::MAX).unwrap());
    site
}

#[test]
fn outdated_row_changes_the_hash_or_is_corrected() {
    let (intact, other) = (rolled_up_site("/a"), rolled_up_site("/b"));
    assert_eq!(intact.rollup_corrections(), []);
    let hashes = |site: &TestSite| site.generation.content_hashes(&site.rows).unwrap();
    let (mut hours, mut rollups) = (0, [0; 3]);
    for (row, value) in other
        .rows
        .iter()
        .filter(|(row, value)| intact.rows.get(row) != Some(value))
    {
        let mut site = intact.clone();
        site.rows.insert(*row, value.clone());
        match row {
            SiteRow::Rows(_) => {
                assert_ne!(hashes(&site).exact, hashes(&intact).exact, "{row:?}");
                hours += 1;
                continue;
            }
            SiteRow::HourRollup(_) => rollups[0] += 1,
            SiteRow::DayRollup(..) => rollups[1] += 1,
            SiteRow::MonthRollup(..) => rollups[2] += 1,
            _ => continue,
        }
        site.write(site.rollup_corrections());
        assert!(site.rows == intact.rows, "{row:?}");
    }
    assert!(hours > 0 && !rollups.contains(&0), "{hours} {rollups:?}");
}

#[test]
fn missing_rollup_of_a_rolled_up_period_is_written_again() {
    let intact = rolled_up_site("/a");
    let last = |is_kind: fn(&SiteRow) -> bool| intact.rows.keys().copied().rfind(is_kind).unwrap();
    for row in [
        last(|row| matches!(row, SiteRow::HourRollup(_))),
        last(|row| matches!(row, SiteRow::DayRollup(..))),
        last(|row| matches!(row, SiteRow::MonthRollup(..))),
    ] {
        let mut site = intact.clone();
        site.rows.remove(&row);
        site.write(site.rollup_corrections());
        assert!(site.rows == intact.rows, "{row:?}");
    }
}

#[test]
fn only_the_scrub_visits_the_days_of_a_finished_month() {
    let intact = rolled_up_site("/a");
    let (mut site, header) = (
        intact.clone(),
        SiteHeader::load(&intact.rows).unwrap().unwrap(),
    );
    site.rows
        .retain(|row, _| !matches!(row, SiteRow::DayRollup(day, _) if day.0 == MONDAY));
    assert!(site.rows != intact.rows);
    let due = roll_up(
        &site.rows,
        &header.zone,
        header.hot_from.unwrap(),
        header.sketch_key,
        usize::MAX,
    );
    assert_eq!(due.unwrap(), []);
    site.write(site.rollup_corrections());
    assert!(site.rows == intact.rows);
}

#[test]
fn totals_agree_when_capped_hours_depend_on_checkpoints() {
    let hit = |n: u64| view(n + 1, MONDAY + n as i64, &format!("/{n}"));
    let hits: Vec<Hit> = (0..12_000).map(hit).collect();
    let [once, twice] = [12_000, 11_000].map(|chunk_events| {
        let mut site = TestSite::with_settings(settings(30));
        site.apply(&[view(1, MONDAY + 9 * HOUR, "/")]);
        for chunk in hits.chunks(chunk_events) {
            site.apply(chunk);
            site.checkpoint();
        }
        site.generation.content_hashes(&site.rows).unwrap()
    });
    assert!(once.has_folded_values && twice.has_folded_values);
    assert_ne!(once.exact, twice.exact);
    assert_eq!(once.totals, twice.totals);
}
