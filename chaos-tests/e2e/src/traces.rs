//! Looks for people in the bytes of all files below a folder.

mod packed;

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use aho_corasick::AhoCorasick;

use packed::Packed;

/// Finds texts and numbers as they stand, and inside of whatever is packed.
pub struct Traces {
    /// How many things are looked for.
    pub count: usize,
    /// Which of them each pattern stands for.
    things: Vec<usize>,
    patterns: AhoCorasick,
    packed: Packed,
}

impl Traces {
    /// Of these texts, then of these numbers in every shape that files may hold them in. The numbers have to be long ones,
    /// which nothing else is by chance.
    pub fn of(texts: &[&str], numbers: &[u64]) -> Self {
        let texts = texts.iter().map(|text| vec![text.as_bytes().to_vec()]);
        let numbers = numbers.iter().map(|number| shapes(*number));
        let shapes: Vec<Vec<Vec<u8>>> = texts.chain(numbers).collect();
        let things = shapes.iter().enumerate();
        let things = things.flat_map(|(thing, shapes)| vec![thing; shapes.len()]);
        Self {
            count: shapes.len(),
            things: things.collect(),
            patterns: AhoCorasick::new(shapes.concat()).unwrap(),
            packed: Packed::new(),
        }
    }

    /// The files below a folder that hold one of them, and which ones.
    pub fn find(&self, folder: &Path) -> Vec<(PathBuf, BTreeSet<usize>)> {
        let mut found = Vec::new();
        let mut folders = vec![folder.to_owned()];
        while let Some(folder) = folders.pop() {
            // Files come and go while a node runs.
            for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
                let path = entry.path();
                if path.is_dir() {
                    folders.push(path);
                    continue;
                }
                let Ok(content) = fs::read(&path) else {
                    continue;
                };
                let traces = self.traces(&content);
                if !traces.is_empty() {
                    found.push((path, traces));
                }
            }
        }
        found.sort();
        found
    }

    fn traces(&self, content: &[u8]) -> BTreeSet<usize> {
        let found = self.patterns.find_iter(content);
        let mut traces: BTreeSet<usize> = found
            .map(|found| self.things[found.pattern().as_usize()])
            .collect();
        self.packed.each_in(content, &mut |unpacked| {
            traces.extend(self.traces(unpacked));
        });
        traces
    }
}

/// A number as Parquet, the log and keys hold it, as rows of the store do, and as people read it.
fn shapes(number: u64) -> Vec<Vec<u8>> {
    let mut shorter = Vec::new();
    let mut rest = number;
    while rest >= 0x80 {
        shorter.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    shorter.push(rest as u8);
    vec![
        number.to_le_bytes().to_vec(),
        number.to_be_bytes().to_vec(),
        shorter,
        number.to_string().into_bytes(),
        format!("{number:016x}").into_bytes(),
    ]
}
