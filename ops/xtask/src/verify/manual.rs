//! Limits the length of the hand-written documentation, so that a newcomer can read all of it.

use std::cmp::Reverse;

use anyhow::ensure;

use super::tracked::SourceFile;

/// The limit for all Markdown files together, counted as `wc -w` counts.
const WORDS_MAX: usize = 18_000;
const LONGEST_PAGES_SHOWN: usize = 10;

/// Fails if the pages are too long together, and names the longest. Licence notices do not count.
pub(crate) fn check_length(sources: &[SourceFile]) -> anyhow::Result<()> {
    let mut pages: Vec<(usize, &str)> = sources
        .iter()
        .filter(|file| file.path.ends_with(".md") && !is_licence_notice(&file.path))
        .map(|file| (file.text.split_whitespace().count(), file.path.as_str()))
        .collect();
    let words: usize = pages.iter().map(|(words, _)| words).sum();
    pages.sort_by_key(|(words, _)| Reverse(*words));
    let longest = pages.iter().take(LONGEST_PAGES_SHOWN);
    let longest: Vec<String> = longest
        .map(|(words, path)| format!("{words:6} {path}"))
        .collect();
    ensure!(
        words <= WORDS_MAX,
        "the hand-written pages have {words} words, and the limit is {WORDS_MAX}; the longest are:\n{}",
        longest.join("\n")
    );
    eprintln!("{words} of at most {WORDS_MAX} words");
    Ok(())
}

fn is_licence_notice(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    ["NOTICE.md", "LICENSE.md"].contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_word_above_the_limit_fails() {
        let mut sources = vec![
            SourceFile::new("README.md", &"word\n".repeat(WORDS_MAX)),
            SourceFile::new("ops/sample/NOTICE.md", "a licence"),
            SourceFile::new("Cargo.toml", "no page"),
        ];
        check_length(&sources).unwrap();
        sources.push(SourceFile::new("ops/docs/sql.md", "more"));
        let error = check_length(&sources).unwrap_err().to_string();
        assert!(
            error.contains("have 18001 words") && error.contains("18000 README.md"),
            "{error}"
        );
    }
}
