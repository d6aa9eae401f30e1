//! Limits the length of the hand-written documentation, so that a newcomer can read all of it, and checks the
//! tests that it cites.

use std::cmp::Reverse;

use anyhow::ensure;

use super::tracked::SourceFile;

/// The limit for all Markdown files together, counted as `wc -w` counts.
const WORDS_MAX: usize = 25_500;
const SECURITY_PAGE: &str = "ops/docs/security.md";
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

/// Fails if the security page cites a test that does not exist. Its tables name Rust tests in backticks and browser tests
/// in quotes.
pub(crate) fn check_cited_tests(sources: &[SourceFile]) -> anyhow::Result<()> {
    let page = sources.iter().filter(|file| file.path == SECURITY_PAGE);
    let rows: Vec<&str> = page
        .flat_map(|file| file.text.lines())
        .filter(|line| line.starts_with('|'))
        .collect();
    let cited = |mark: char| {
        rows.iter()
            .flat_map(move |row| row.split(mark).skip(1).step_by(2))
    };
    let definitions = cited('`')
        .map(|name| format!("fn {name}("))
        .chain(cited('"').map(|name| format!("test(\"{name}\"")));
    let missing: Vec<String> = definitions
        .filter(|text| !sources.iter().any(|file| file.text.contains(text)))
        .collect();
    ensure!(
        missing.is_empty(),
        "{SECURITY_PAGE} cites tests that do not exist: {missing:#?}"
    );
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
    fn a_cited_test_must_exist() {
        let page = SourceFile::new(SECURITY_PAGE, "`setting`\n| 1 | `first`, \"the second\" |");
        let mut sources = vec![page, SourceFile::new("a.rs", "fn first() {}")];
        assert!(
            check_cited_tests(&sources)
                .unwrap_err()
                .to_string()
                .contains("the second")
        );
        sources.push(SourceFile::new("a.mjs", "test(\"the second\", run)"));
        check_cited_tests(&sources).unwrap();
    }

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
            error.contains("have 25501 words") && error.contains("25500 README.md"),
            "{error}"
        );
    }
}
