//! Two replicas whose rows differ share their files. No order of the steps may change what either of them reads.

use std::{collections::BTreeMap, fs};

use proptest::prelude::*;
use ringtail_proto::stored::ArchiveObject;
use ringtail_sealed::file_number;

use crate::replica::{APPLIED, Replica, VALUE_BYTES, key, value};

#[derive(Clone, Copy, Debug)]
enum Step {
    Write { day: i64, variant: Option<u8> },
    Build,
    Adopt,
    Replace,
    Release,
    Delete,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => (0..5_i64, proptest::option::of(0..2_u8)).prop_map(|(day, variant)| Step::Write { day, variant }),
        2 => Just(Step::Build),
        5 => Just(Step::Adopt),
        2 => Just(Step::Replace),
        1 => Just(Step::Release),
        1 => Just(Step::Delete),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ringtail_testkit::scaled(256)))]

    #[test]
    fn rows_keep_their_values_and_a_current_file_has_no_old_value(steps in prop::collection::vec((step(), 0..2_usize, 0..8_usize), 50)) {
        run(steps);
    }
}

fn run(steps: Vec<(Step, usize, usize)>) {
    let archive = tempfile::tempdir().unwrap();
    let replicas = [0, 1].map(|_| Replica::local(archive.path()));
    let mut models: [BTreeMap<_, _>; 2] = replicas.each_ref().map(|it| it.fill(1, 5));
    let mut files: Vec<ArchiveObject> = Vec::new();
    for ((step, side, choice), number) in steps.into_iter().zip(1..) {
        let (replica, model) = (&replicas[side], &mut models[side]);
        match (step, files.iter().cycle().nth(choice).cloned()) {
            (Step::Write { day, variant }, _) => {
                let new = variant.map(|variant| value(day as u8 + 10 * variant));
                replica.set(&key(1, day), new.clone());
                model.remove(&key(1, day));
                model.extend(new.map(|new| (key(1, day), new)));
            }
            (Step::Build, _) | (_, None) => files.extend(
                replica
                    .search(u64::MAX)
                    .pop()
                    .and_then(|rows| replica.write_file(rows, number)),
            ),
            (Step::Adopt, Some(file)) => replica.group().adopt(&file, APPLIED).unwrap(),
            (Step::Replace, Some(file)) => {
                files.extend(replica.write_file(replica.group().rows_in(&file).unwrap(), number))
            }
            (Step::Release, Some(file)) => replica.group().release(&file, APPLIED).unwrap(),
            (Step::Delete, Some(file)) => {
                replicas
                    .iter()
                    .for_each(|it| it.group().release(&file, APPLIED).unwrap());
                fs::remove_file(replica.path(&file)).unwrap();
                files.retain(|it| *it != file);
            }
        }
        assert!(replica.rows().unwrap() == *model, "step {number}");
        for file in files
            .iter()
            .filter(|it| replica.group().is_current(file_number(it)).unwrap())
        {
            let content = fs::read(replica.path(file)).unwrap();
            assert!(
                content
                    .chunks_exact(VALUE_BYTES)
                    .all(|sealed| model.values().any(|it| it == sealed)),
                "step {number}"
            );
        }
    }
}
