//! The stored form of the event runs in the hot state.

use serde::{Deserialize, Serialize};

use super::{
    stored_row::StoredRun,
    stored_values::{StoredDictionary, ValuesWriter},
    version_1::{RunV1, RunsV1},
};
use crate::{Values, interner::Interner, visit::event_run::EventRun};

/// Event runs with their dictionary, as stored in a chunk of the hot state.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredRuns {
    dictionary: StoredDictionary,
    runs: Vec<StoredRun>,
}

impl StoredRuns {
    /// Collects the runs of a chunk in canonical order.
    pub(crate) fn from_runs<'a>(
        runs: impl Iterator<Item = (u64, &'a EventRun)>,
        values: &'a Values,
    ) -> Self {
        let mut writer = ValuesWriter::new(values);
        let mut runs: Vec<(u64, &EventRun)> = runs.collect();
        runs.sort_by_key(|(home, run)| (*home, run.first_ms(), run.last_ms()));
        for segment in runs.iter().flat_map(|(_, run)| &run.segments) {
            segment.collect(&mut writer);
        }
        let dictionary = writer.finish();
        let runs = runs
            .into_iter()
            .map(|(home, run)| StoredRun {
                home,
                ids: run.ids.clone(),
                segments: run
                    .segments
                    .iter()
                    .map(|segment| {
                        let mut segment = (**segment).clone();
                        segment.remap(&mut writer);
                        segment
                    })
                    .collect(),
            })
            .collect();
        Self { dictionary, runs }
    }

    /// Converts to the format of older binaries in a ring. Returns `None` if any events are listed.
    pub(crate) fn to_version_1(&self) -> Option<RunsV1> {
        Some(RunsV1 {
            runs: self
                .runs
                .iter()
                .map(RunV1::from_run)
                .collect::<Option<_>>()?,
            values: self.dictionary.values.clone(),
        })
    }

    /// Interns the dictionary and calls `each` for every run, with its ids translated to the interner.
    pub(crate) fn load(self, interner: &mut Interner, mut each: impl FnMut(u64, EventRun)) {
        let mut translation = self.dictionary.load(interner);
        for run in self.runs {
            let mut segments = run.segments;
            for segment in &mut segments {
                segment.remap(&mut translation);
            }
            each(run.home, EventRun::from_segments(&run.ids, segments));
        }
    }
}

impl From<RunsV1> for StoredRuns {
    fn from(old: RunsV1) -> Self {
        Self {
            dictionary: StoredDictionary::from(old.values),
            runs: old.runs.into_iter().map(RunV1::into_run).collect(),
        }
    }
}
