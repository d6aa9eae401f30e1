//! Requires a unique name for every public type, so that a name in an import or a search identifies one type.

use std::collections::BTreeMap;

use super::{
    tokens::{tokens, type_definitions},
    tracked::SourceFile,
};

/// Returns one message for each name that several public types have.
pub(crate) fn duplicates(sources: &[SourceFile]) -> Vec<String> {
    let mut places: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for file in sources.iter().filter(|file| can_export(&file.path)) {
        for (name, is_public) in type_definitions(&tokens(&file.text)) {
            if is_public {
                let place = format!("{}:{}", file.path, name.line);
                places.entry(name.text.to_owned()).or_default().push(place);
            }
        }
    }
    let shared = places.into_iter().filter(|(_, places)| places.len() > 1);
    shared
        .map(|(name, places)| {
            format!(
                "several public types are named {name}: {}",
                places.join(", ")
            )
        })
        .collect()
}

/// Test programs and benchmarks export no types. A `disabled.rs` replaces a module when its feature is off, and so repeats
/// that module's names. The replacement for chrono-tz has to use that crate's names.
fn can_export(path: &str) -> bool {
    let is_replacement = path.ends_with("/disabled.rs") || path.contains("/chrono-tz/");
    path.ends_with(".rs") && path.contains("/src/") && !is_replacement
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_types_conflict() {
        let sources = [
            SourceFile::new(
                "a/src/lib.rs",
                "pub struct Row; pub enum Key {} pub(crate) struct Part;",
            ),
            SourceFile::new(
                "b/src/lib.rs",
                "struct Key; // pub enum Key\npub trait Row {} pub type Part = u8;",
            ),
            SourceFile::new("b/tests/main.rs", "pub struct Key;"),
        ];
        assert_eq!(
            duplicates(&sources),
            ["several public types are named Row: a/src/lib.rs:1, b/src/lib.rs:2"]
        );
    }
}
