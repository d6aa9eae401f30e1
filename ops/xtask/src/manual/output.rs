//! Compares the output of an example with the page, apart from the values that differ in every run.

use anyhow::bail;

use super::page::Example;

/// The starts of lines that give the id of a new record. Such ids are log positions, which depend on background jobs.
const ID_PREFIXES: [&str; 3] = ["added ", "id  ", "import  "];
/// Texts with which commands say that they found nothing.
const EMPTY_RESULTS: [&str; 2] = ["(not set)", "(none)"];

/// Returns true if the example printed the output that its page shows. The widths of columns are ignored.
pub(super) fn matches(example: &Example, printed: &str) -> bool {
    let mask_line = |line: &str| -> Vec<String> {
        let has_id = ID_PREFIXES.iter().any(|prefix| line.starts_with(prefix));
        let numbers_vary = example.marks.numbers_vary || has_id;
        line.split_whitespace()
            .map(|word| mask(word, numbers_vary))
            .collect()
    };
    let masked = |text: &str| -> Vec<_> { text.trim_end().lines().map(mask_line).collect() };
    example.marks.hides_output || masked(&example.output) == masked(printed)
}

/// Fails if the output suggests that the example found nothing, so that `--update` cannot put it on a page.
pub(super) fn check_finds_something(example: &Example, printed: &str) -> anyhow::Result<()> {
    if example.marks.has_zeros || example.marks.hides_output {
        return Ok(());
    }
    let is_header_only = printed.lines().count() == 1 && printed.contains("  ");
    let mut lines = printed.lines();
    if let Some(line) = lines.find(|line| is_header_only || is_empty_result(line)) {
        bail!(
            "the line {line:?} suggests that the example finds nothing; fix it, or add the mark `zeros`:\n{printed}"
        );
    }
    Ok(())
}

/// Returns true if a line has the label of a missing value, or if at least half of its numbers are zero.
fn is_empty_result(line: &str) -> bool {
    let words =
        line.split(|character: char| character.is_whitespace() || "$€£%()[],".contains(character));
    let numbers: Vec<f64> = words.filter_map(|word| word.parse().ok()).collect();
    let zeros = numbers.iter().filter(|number| **number == 0.0).count();
    zeros > 0 && 2 * zeros >= numbers.len() || EMPTY_RESULTS.iter().any(|text| line.contains(text))
}

/// Replaces the secrets, hashes and times of day in a word, and all its numbers if they vary.
fn mask(word: &str, numbers_vary: bool) -> String {
    let is_token_part =
        |character: char| character.is_ascii_alphanumeric() || "_-".contains(character);
    let mut masked = word.to_owned();
    for token in word.split(|character| !is_token_part(character)) {
        let has_digit = token.contains(|character: char| character.is_ascii_digit());
        if token.len() >= 32 || token.len() >= 16 && has_digit {
            masked = masked.replacen(token, "TOKEN", 1);
        }
    }
    // Tables show a number or time that is not yet known as `-`.
    let first = masked.trim_start_matches('-').chars().next();
    if numbers_vary && first.is_none_or(|first| first.is_ascii_digit()) {
        return "#".to_owned();
    }
    let is_number_part = |character: char| character.is_ascii_digit() || ":.".contains(character);
    let mut result = String::new();
    let mut rest = masked.as_str();
    while let Some(start) = rest.find(|character: char| character.is_ascii_digit()) {
        let (before, tail) = rest.split_at(start);
        let length = tail.find(|character| !is_number_part(character));
        let (number, after) = tail.split_at(length.unwrap_or(tail.len()));
        let is_time = number.find(':') == Some(2);
        result += before;
        result += if is_time || numbers_vary { "#" } else { number };
        rest = after;
    }
    result + rest
}

#[cfg(test)]
mod tests {
    use super::{super::page::Page, *};

    fn example(marks: &str, output: &str) -> Example {
        let text = format!("{marks}\n```sh\ncommand\n```\n\n```text\n{output}\n```");
        Page::parse("page.md", &text).unwrap().examples.remove(0)
    }

    #[test]
    fn values_are_compared_but_secrets_and_times_are_not() {
        for (shown, printed, is_match) in [
            ("Google  120  $54.00", "Google 120 $54.00", true),
            ("Google 120", "Google 121", false),
            ("$54.00", "$54.10", false),
            ("2026-12-28", "2026-12-27", false),
            ("id  8\naccepted  3", "id  9\naccepted  3", true),
            ("id  8\naccepted  3", "id  8\naccepted  4", false),
            ("a\nb", "a", false),
            ("a\nb", "a b", false),
            ("127.0.0.1:8080", "127.0.0.1:8081", false),
            ("2026-12-28T10:15:02Z", "2026-12-28T23:01:59.250Z", true),
            ("#token=a19a9d4700b826e9", "#token=0d4700b826e9a19a", true),
            ("average_order_value", "group_conversion_rate", false),
        ] {
            assert_eq!(matches(&example("", shown), printed), is_match, "{printed}");
        }
        let status = example("<!-- test: numbers vary -->", "group 3 has 1.5 MB");
        assert!(matches(&status, "group 12 has - MB"));
        assert!(!matches(&status, "group 3 lacks 1.5 MB"));
        let node = example("<!-- test: numbers vary -->", "947b74ed-ea21-4b5b 2");
        assert!(matches(&node, "d255b9b2-091f-4cd0 -1"));
    }

    #[test]
    fn an_example_that_finds_nothing_is_rejected() {
        let finds_something =
            |printed| check_finds_something(&example("", printed), printed).is_ok();
        for printed in [
            "carts | buyers\n 12 | 0",
            "item:name  item_revenue\n(not set)  €59.90",
            "item:name  item_revenue",
            "source  revenue\nGoogle  $0.00",
            "(0 rows)",
            "step  visitors  rate\n1  12  100\n2  0  0",
            "[12,0]",
            "\"rate\": 0,",
        ] {
            assert!(!finds_something(printed), "{printed}");
        }
        assert!(finds_something(
            "source  visitors  rate  revenue\nGoogle  100  0  $10.00"
        ));
    }
}
