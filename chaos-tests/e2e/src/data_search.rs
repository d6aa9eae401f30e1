//! Searches the bytes of all files under a folder for personal data.

mod compressed;

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use aho_corasick::AhoCorasick;

use compressed::Decompressor;

/// Searches for strings and numbers, both in plain bytes and inside compressed data.
pub struct DataSearch {
    /// The number of searched values.
    pub count: usize,
    /// For each pattern, the index of the value that it encodes.
    value_of_pattern: Vec<usize>,
    patterns: AhoCorasick,
    decompressor: Decompressor,
}

impl DataSearch {
    /// Creates a search for the strings and for every encoding of the numbers. The numbers must be large enough not to
    /// occur by chance.
    pub fn new(texts: &[&str], numbers: &[u64]) -> Self {
        let texts = texts.iter().map(|text| vec![text.as_bytes().to_vec()]);
        let numbers = numbers.iter().map(|number| encodings(*number));
        let encoded: Vec<Vec<Vec<u8>>> = texts.chain(numbers).collect();
        let value_indexes = encoded.iter().enumerate();
        let value_indexes =
            value_indexes.flat_map(|(value_index, encoded)| vec![value_index; encoded.len()]);
        Self {
            count: encoded.len(),
            value_of_pattern: value_indexes.collect(),
            patterns: AhoCorasick::new(encoded.concat()).unwrap(),
            decompressor: Decompressor::new(),
        }
    }

    /// Returns the files under a folder that contain a searched value, with the indexes of the values found.
    pub fn find(&self, folder: &Path) -> Vec<(PathBuf, BTreeSet<usize>)> {
        let mut found = Vec::new();
        let mut folders = vec![folder.to_owned()];
        while let Some(folder) = folders.pop() {
            // Files may be created and deleted while a node runs.
            for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
                let path = entry.path();
                if path.is_dir() {
                    folders.push(path);
                    continue;
                }
                let Ok(content) = fs::read(&path) else {
                    continue;
                };
                let matches = self.matches_in(&content);
                if !matches.is_empty() {
                    found.push((path, matches));
                }
            }
        }
        found.sort();
        found
    }

    fn matches_in(&self, content: &[u8]) -> BTreeSet<usize> {
        let found = self.patterns.find_iter(content);
        let mut matches: BTreeSet<usize> = found
            .map(|found| self.value_of_pattern[found.pattern().as_usize()])
            .collect();
        self.decompressor.for_each_in(content, &mut |decompressed| {
            matches.extend(self.matches_in(decompressed));
        });
        matches
    }
}

/// Returns the encodings of a number: fixed-width as in Parquet, the log and keys, varint as in the store's rows, and
/// decimal and hexadecimal text.
fn encodings(number: u64) -> Vec<Vec<u8>> {
    let mut varint = Vec::new();
    let mut rest = number;
    while rest >= 0x80 {
        varint.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    varint.push(rest as u8);
    vec![
        number.to_le_bytes().to_vec(),
        number.to_be_bytes().to_vec(),
        varint,
        number.to_string().into_bytes(),
        format!("{number:016x}").into_bytes(),
    ]
}
