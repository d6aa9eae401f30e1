//! Which rows are sealed, the stored formats, crashes and damage.

use std::{fs, path::Path, thread};

use ringtail_checkpoint::{
    CheckpointStore as _, GroupStore as _, SiteReader, StoreError, conformance,
};
use ringtail_proto::{GroupId, RowReader as _, SiteGeneration, SiteId, SiteRow, UnixMillis};
use ringtail_sealed::{FileState, month_start};
use tempfile::tempdir;

use crate::replica::{APPLIED, Replica, VALUE_BYTES, key, value};

#[test]
fn the_store_keeps_the_contract_of_a_checkpoint_store() {
    let archive = tempdir().unwrap();
    conformance::check_all(|| Replica::local(archive.path()).store);
}

#[test]
fn sites_share_the_files_of_each_finished_month() {
    let archive = tempdir().unwrap();
    let replica = Replica::local(archive.path());
    let rows = replica.fill(3, 61);
    let files = replica.seal(60 * VALUE_BYTES as u64);
    let found = files.iter().map(|it| {
        (
            it.rows,
            it.first_site..=it.last_site,
            month_start(UnixMillis(it.last_ms)).utc_day(),
        )
    });
    assert_eq!(
        Vec::from_iter(found),
        [
            (60, 1..=2, 0),
            (60, 1..=3, 31),
            (33, 2..=3, 0),
            (24, 3..=3, 31)
        ]
    );
    assert_eq!(replica.unsealed(), 3 * 2);
    assert!(replica.rows().unwrap() == rows);
    assert!(replica.search(u64::MAX).is_empty());

    assert!(
        replica
            .group()
            .take_changed_sites(Some(UnixMillis(59 * UnixMillis::DAY)))
            .is_empty()
    );
    replica.set(&key(3, 5), None);
    replica.set(&key(2, 60), None);
    assert_eq!(
        [1, 2, 3, 4].map(|file| replica.group().is_current(file).unwrap()),
        [true, true, false, true]
    );
    assert_eq!(
        replica.group().take_changed_sites(None),
        [SiteGeneration::first(SiteId(3))].into()
    );
}

#[test]
fn files_and_rows_match_the_golden_bytes() {
    let archive = tempdir().unwrap();
    let replica = Replica::local(archive.path());
    replica.fill(2, 1);
    let file = fs::read(replica.path(&replica.seal(u64::MAX)[0])).unwrap();
    let (values, index) = file.split_at(2 * VALUE_BYTES);
    assert!(values == [value(0), value(1)].concat());
    let mut text = format!("index and trailer: {}\n", index.escape_ascii());
    for (key, value) in replica
        .group()
        .snapshot()
        .rows_after(None, u64::MAX)
        .unwrap()
    {
        text += &format!("{} = \"{}\"\n", key.escape_ascii(), value.escape_ascii());
    }
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/sealed.txt");
    if std::env::var_os("RINGTAIL_UPDATE").is_some() {
        fs::write(&golden, &text).unwrap();
    }
    assert_eq!(text, fs::read_to_string(golden).unwrap());
}

#[test]
fn a_crash_at_any_step_of_an_adoption_loses_nothing() {
    for kept in 0.. {
        let archive = tempdir().unwrap();
        let replica = Replica::local(archive.path());
        let rows = replica.fill(1, 30);
        replica.store.persist().unwrap();
        let file = replica.seal(u64::MAX).remove(0);
        if kept == replica.disk.unpersisted() {
            assert!(kept > 4, "an adoption has several steps");
            break;
        }
        replica.disk.crash(kept);
        assert!(replica.rows().unwrap() == rows);
        assert!(!replica.group().is_current(1).unwrap());
        replica.group().adopt(&file, APPLIED).unwrap();
        assert_eq!(
            (replica.unsealed(), replica.group().is_current(1).unwrap()),
            (0, true)
        );
    }
}

#[test]
fn a_release_is_durable_and_permanent() {
    let archive = tempdir().unwrap();
    let replica = Replica::local(archive.path());
    let (rows, file) = (replica.fill(1, 30), replica.seal(u64::MAX).remove(0));
    replica.store.persist().unwrap();
    replica.group().release(&file, APPLIED).unwrap();
    replica.disk.crash(0);
    replica.group().adopt(&file, APPLIED).unwrap();
    fs::remove_file(replica.path(&file)).unwrap();
    assert!(replica.rows().unwrap() == rows);
}

#[test]
fn an_adoption_never_undoes_a_concurrent_write() {
    let archive = tempdir().unwrap();
    let replica = Replica::local(archive.path());
    replica.fill(1, 6);
    let file = replica.seal(u64::MAX).remove(0);
    thread::scope(|scope| {
        let adopting =
            scope.spawn(|| (0..300).for_each(|_| replica.group().adopt(&file, APPLIED).unwrap()));
        for (old, new) in [(0, 99), (99, 0)]
            .into_iter()
            .cycle()
            .take_while(|_| !adopting.is_finished())
        {
            assert!(replica.group().snapshot().get(&key(1, 0)).unwrap() == Some(value(old)));
            replica.set(&key(1, 0), Some(value(new)));
        }
    });
}

#[test]
fn damage_fails_the_read_and_is_reported() {
    let archive = tempdir().unwrap();
    let replica = Replica::local(archive.path());
    let (rows, files) = (replica.fill(1, 3), replica.seal(u64::MAX));
    let (path, site) = (replica.path(&files[0]), SiteGeneration::first(SiteId(1)));
    let intact = fs::read(&path).unwrap();
    let flipped = |position: usize| {
        [
            &intact[..position],
            &[!intact[position]],
            &intact[position + 1..],
        ]
        .concat()
    };
    for content in [
        Some(flipped(VALUE_BYTES)),
        Some(intact[..VALUE_BYTES].to_vec()),
        None,
    ] {
        content
            .map_or_else(
                || fs::remove_file(&path),
                |content| fs::write(&path, content),
            )
            .unwrap();
        assert!(matches!(replica.rows(), Err(StoreError::Sealed { .. })));
        assert_eq!(replica.store.reader().take_suspects(GroupId(1)), files);
        assert!(replica.group().release(&files[0], APPLIED).is_err());
        assert!(
            SiteReader::new(replica.group().snapshot(), site)
                .first(SiteRow::Site, SiteRow::LAST)
                .unwrap()
                .is_some()
        );
    }
    for position in 3 * VALUE_BYTES..intact.len() {
        fs::write(&path, flipped(position)).unwrap();
        assert!(
            replica.group().adopt(&files[0], APPLIED).is_err(),
            "{position}"
        );
    }
    assert!(replica.rows().unwrap() == rows);
}

#[test]
fn a_deleted_file_is_not_needed_once_its_replacement_is_adopted() {
    let archive = tempdir().unwrap();
    let replica = Replica::local(archive.path());
    let (rows, old) = (replica.fill(1, 3), replica.seal(u64::MAX).remove(0));
    let new = replica
        .write_file(replica.group().rows_in(&old).unwrap(), 2)
        .unwrap();
    fs::remove_file(replica.path(&old)).unwrap();
    replica.group().adopt(&new, APPLIED).unwrap();
    replica.group().release_removed(&old, APPLIED).unwrap();
    assert_eq!(
        replica.group().files().unwrap()[&1].state,
        FileState::Removed
    );
    assert!(replica.rows().unwrap() == rows);
}
