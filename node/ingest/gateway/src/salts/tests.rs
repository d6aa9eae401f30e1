use std::os::unix::fs::PermissionsExt;

use ringtail_runtime::FixedClock;

use super::*;

struct Fixture {
    folder: tempfile::TempDir,
    now: Arc<FixedClock>,
}

impl Fixture {
    fn at(hours: i64) -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            now: Arc::new(FixedClock::new(UnixMillis(hours * HOUR_MS))),
        }
    }

    fn path(&self) -> PathBuf {
        self.folder.path().join("salts")
    }

    fn open(&self) -> Result<Salts, SaltsError> {
        Salts::open(&self.path(), self.now.clone())
    }

    fn set(&self, hours: i64) {
        self.now.set(UnixMillis(hours * HOUR_MS));
    }
}

/// The date 2026-11-21, and its first hour in UTC.
const DAY: i32 = 20_778;
const MIDNIGHT: i64 = DAY as i64 * 24;

#[test]
fn a_salt_exists_from_12_h_before_the_first_zone_to_2_h_after_the_last() {
    let fixture = Fixture::at(MIDNIGHT - 27);
    let salts = fixture.open().unwrap();
    let check = |hours: i64, expected: bool| {
        fixture.set(MIDNIGHT + hours);
        salts.maintain().unwrap();
        assert_eq!(
            salts.day(DAY).is_some(),
            expected,
            "{hours} h from midnight in UTC"
        );
        let file = fs::read_to_string(fixture.path()).unwrap();
        assert_eq!(
            file.contains(&format!("day {DAY} ")),
            expected,
            "{hours} h, in the file"
        );
    };
    check(-27, false);
    check(-26, true);
    check(0, true);
    check(37, true);
    check(38, false);
}

#[test]
fn a_salt_never_changes_while_it_lasts_and_every_day_has_its_own() {
    let fixture = Fixture::at(MIDNIGHT);
    let salts = fixture.open().unwrap();
    let (today, yesterday) = (salts.day(DAY).unwrap(), salts.day(DAY - 1).unwrap());
    assert_ne!(today, yesterday);
    fixture.set(MIDNIGHT + 12);
    salts.maintain().unwrap();
    assert!(salts.day(DAY) == Some(today));
    drop(salts);
    let reopened = fixture.open().unwrap();
    assert!(reopened.day(DAY) == Some(today));
    assert!(reopened.day(DAY - 1) == Some(yesterday));
}

#[test]
fn salt_missed_by_maintenance_is_created_on_demand() {
    let fixture = Fixture::at(MIDNIGHT);
    let salts = fixture.open().unwrap();
    fixture.set(MIDNIGHT + 24 * 30);
    let created = salts.day(DAY + 30).unwrap();
    assert!(fixture.open().unwrap().day(DAY + 30) == Some(created));
    assert!(salts.day(DAY).is_none());
}

#[test]
fn only_the_owner_can_read_the_file() {
    let fixture = Fixture::at(MIDNIGHT);
    let salts = fixture.open().unwrap();
    salts.import_key("1/period-593").unwrap();
    let mode = fs::metadata(fixture.path()).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    assert_eq!(
        fs::read_dir(fixture.folder.path()).unwrap().count(),
        1,
        "no temporary file is left"
    );
}

#[test]
fn import_key_lasts_for_its_period_and_the_next() {
    let weeks = |weeks: i64| weeks * 7 * 24;
    let period = ImportPeriod(600);
    let start = period.start().0 / HOUR_MS;
    let fixture = Fixture::at(start);
    let salts = fixture.open().unwrap();
    let name = format!("1/{period}");
    let key = salts.import_key(&name).unwrap().0;
    assert_ne!(key, salts.import_key(&format!("2/{period}")).unwrap().0);
    let given = salts.import_key_or_insert(&name, || [8; 16]).unwrap();
    assert_eq!(given.0, key, "an existing key is not replaced");
    fixture.set(start + weeks(10) - 1);
    salts.maintain().unwrap();
    drop(salts);
    let reopened = fixture.open().unwrap();
    assert_eq!(reopened.import_key(&name).unwrap().0, key);
    fixture.set(start + weeks(10));
    reopened.maintain().unwrap();
    assert!(reopened.existing_import_key(&name).is_none());
    assert!(
        !fs::read_to_string(fixture.path())
            .unwrap()
            .contains("import")
    );
    assert!(matches!(
        reopened.import_key("with space"),
        Err(SaltsError::ImportName)
    ));
}

#[test]
fn keys_without_an_expiry_are_removed_on_open() {
    let fixture = Fixture::at(MIDNIGHT);
    let zeros = "0".repeat(32);
    fs::write(
        fixture.path(),
        format!("ringtail salts 1\nimport 1/{zeros} {zeros}\n"),
    )
    .unwrap();
    fixture.open().unwrap();
    assert!(
        !fs::read_to_string(fixture.path())
            .unwrap()
            .contains("import")
    );
}

#[test]
fn the_file_is_written_as_the_golden_one_and_read_back() {
    let golden = include_str!("../../tests/golden/salts_v1.txt");
    let secrets = Secrets {
        days: vec![
            (DAY - 1, [0xab; 16]),
            (DAY, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]),
        ],
        imports: vec![("42/9f8e7d".to_owned(), [0; 16])],
    };
    assert_eq!(format::write(&secrets), golden);
    assert!(format::read(golden).is_ok_and(|read| read == secrets));
}

#[test]
fn invalid_file_is_rejected_with_the_line_number() {
    let rejection = |text: &str| {
        let fixture = Fixture::at(MIDNIGHT);
        fs::write(fixture.path(), text).unwrap();
        let error = fixture.open().map(|_| ()).unwrap_err();
        assert_eq!(
            fs::read_to_string(fixture.path()).unwrap(),
            text,
            "a rejected file is not changed"
        );
        error
    };
    let error = rejection("ringtail salts 2\nday x\n");
    assert!(
        matches!(error, SaltsError::Newer { found: 2, .. }),
        "{error}"
    );
    for (text, expected) in [
        ("", 1),
        ("something else\n", 1),
        ("ringtail salts 1\nday 20778 abc\n", 2),
        (
            "ringtail salts 1\nday 20778 000102030405060708090a0b0c0d0e0f more\n",
            2,
        ),
        (
            "ringtail salts 1\nnight 20778 000102030405060708090a0b0c0d0e0f\n",
            2,
        ),
        (
            "ringtail salts 1\nday 20778 +00102030405060708090a0b0c0d0e0f\n",
            2,
        ),
    ] {
        let error = rejection(text);
        assert!(
            matches!(error, SaltsError::Malformed { line, .. } if line == expected),
            "{error}"
        );
    }
}

#[test]
fn an_unwritable_folder_keeps_salts_in_memory() {
    let fixture = Fixture::at(MIDNIGHT);
    let salts = fixture.open().unwrap();
    let moved = fixture.folder.path().with_extension("gone");
    fs::rename(fixture.folder.path(), &moved).unwrap();
    fixture.set(MIDNIGHT + 48);
    assert!(matches!(salts.maintain(), Err(SaltsError::File { .. })));
    assert!(salts.day(DAY + 2).is_some());
    fs::rename(&moved, fixture.folder.path()).unwrap();
}

#[test]
fn adopted_salts_survive_a_restart() {
    let (leader, follower) = (Fixture::at(MIDNIGHT), Fixture::at(MIDNIGHT));
    let (first, second) = (leader.open().unwrap(), follower.open().unwrap());
    second.import_key("both").unwrap();
    second.import_key("forgotten").unwrap();
    let key = first.import_key("both").unwrap();
    assert_ne!(first.day(DAY), second.day(DAY));
    second.adopt(&first.export()).unwrap();
    assert_eq!(first.day(DAY), second.day(DAY));
    assert!(second.existing_import_key("forgotten").is_none());
    assert_eq!(second.import_key("both").unwrap().0, key.0);
    drop(second);
    assert_eq!(follower.open().unwrap().day(DAY), first.day(DAY));
}

#[test]
fn expired_salts_and_invalid_text_are_not_adopted() {
    let (old, fixture) = (Fixture::at(MIDNIGHT - 24 * 5), Fixture::at(MIDNIGHT));
    let salts = fixture.open().unwrap();
    let before = salts.export();
    salts.adopt(&old.open().unwrap().export()).unwrap();
    assert_eq!(salts.export(), before);
    for garbage in [
        "",
        "junk",
        "ringtail salts 9\n",
        "ringtail salts 1\nday x y\n",
    ] {
        assert!(salts.adopt(garbage).is_err(), "{garbage:?}");
    }
    assert_eq!(salts.export(), before);
}
