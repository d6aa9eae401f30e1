//! Checks that the tests that the manual cites exist.

use anyhow::ensure;

use super::tracked::SourceFile;

const SECURITY_PAGE: &str = "ops/docs/security.md";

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
}
