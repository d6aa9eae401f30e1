//! Finds the examples of a Markdown page, and rewrites their outputs.

use std::{fs, ops::Range, path::Path};

use anyhow::{Context, bail, ensure};

const FENCE: &str = "```";

/// A page of the manual.
pub(super) struct Page {
    /// The path from the repository's root.
    pub(super) name: String,
    text: String,
    pub(super) examples: Vec<Example>,
    /// The number of blocks with the mark `skip`.
    pub(super) skipped: usize,
}

/// A block that the test runs.
pub(super) struct Example {
    /// The line on which the block starts, counted from 1.
    pub(super) line: usize,
    pub(super) language: Language,
    pub(super) code: String,
    pub(super) marks: Marks,
    /// The output that the page shows, which is empty if it has no output block.
    pub(super) output: String,
    /// The lines from the end of the example to the end of its output block, counted from 0.
    output_lines: Range<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Language {
    Shell,
    Sql,
    Settings,
}

/// The marks in the comment before a block. The parent module describes them.
#[derive(Default)]
pub(super) struct Marks {
    is_skipped: bool,
    pub(super) is_server: bool,
    pub(super) repeats: bool,
    pub(super) numbers_vary: bool,
    pub(super) has_zeros: bool,
    pub(super) hides_output: bool,
}

/// A fenced block of any language.
struct Block<'a> {
    /// The lines, including both fences.
    lines: Range<usize>,
    language: &'a str,
    text: String,
}

impl Page {
    pub(super) fn read(root: &Path, path: &Path) -> anyhow::Result<Self> {
        let name = path.strip_prefix(root)?.display().to_string();
        let text = fs::read_to_string(path).with_context(|| name.clone())?;
        Self::parse(&name, &text).context(name)
    }

    pub(super) fn parse(name: &str, text: &str) -> anyhow::Result<Self> {
        let lines: Vec<&str> = text.lines().collect();
        let (mut examples, mut skipped) = (Vec::new(), 0);
        let mut blocks = blocks(&lines)?.into_iter().peekable();
        while let Some(block) = blocks.next() {
            let Range { start, end } = block.lines;
            let line = start + 1;
            let language = match block.language {
                "sh" => Language::Shell,
                "sql" => Language::Sql,
                "toml" => Language::Settings,
                "text" | "html" | "js" | "json" | "mermaid" | "nginx" | "properties" | "python"
                | "rust" => {
                    continue;
                }
                // A shell block under another name would otherwise escape the test.
                other => bail!("line {line}: unknown language {other:?}"),
            };
            let comment = start.checked_sub(1).and_then(|index| lines.get(index));
            let marks = Marks::parse(comment.unwrap_or(&""));
            let marks = marks.with_context(|| format!("line {start}"))?;
            if marks.is_skipped {
                skipped += 1;
                continue;
            }
            let output =
                blocks.next_if(|next| next.language == "text" && next.lines.start <= end + 1);
            examples.push(Example {
                line,
                language,
                code: block.text,
                marks,
                output_lines: end..output.as_ref().map_or(end, |output| output.lines.end),
                output: output.map(|output| output.text).unwrap_or_default(),
            });
        }
        Ok(Self {
            name: name.to_owned(),
            text: text.to_owned(),
            examples,
            skipped,
        })
    }

    /// Returns the page's text with new outputs for some examples, which must be in the order of the page.
    pub(super) fn with_outputs(&self, outputs: &[(&Example, String)]) -> String {
        let mut lines: Vec<String> = self.text.lines().map(str::to_owned).collect();
        for (example, output) in outputs.iter().rev() {
            let output = output.trim_end();
            let block = (!output.is_empty()).then(|| format!("\n{FENCE}text\n{output}\n{FENCE}"));
            lines.splice(example.output_lines.clone(), block);
        }
        lines.join("\n") + "\n"
    }
}

impl Marks {
    fn parse(line: &str) -> anyhow::Result<Self> {
        let mut marks = Self::default();
        let Some(list) = line.trim().strip_prefix("<!-- test:") else {
            return Ok(marks);
        };
        for mark in list.trim_end_matches("-->").split(';').map(str::trim) {
            match mark {
                "server" => marks.is_server = true,
                "repeat" => marks.repeats = true,
                "numbers vary" => marks.numbers_vary = true,
                "zeros" => marks.has_zeros = true,
                "hide output" => marks.hides_output = true,
                _ if mark.starts_with("skip, because ") => marks.is_skipped = true,
                _ => bail!("unknown mark {mark:?}"),
            }
        }
        Ok(marks)
    }
}

fn blocks<'a>(lines: &[&'a str]) -> anyhow::Result<Vec<Block<'a>>> {
    let mut blocks = Vec::new();
    let mut lines = lines.iter().enumerate();
    while let Some((start, line)) = lines.next() {
        let Some(language) = line.trim_start().strip_prefix(FENCE) else {
            continue;
        };
        let number = start + 1;
        ensure!(
            line.starts_with(FENCE),
            "line {number}: a block must not be indented"
        );
        let mut text = String::new();
        let end = loop {
            match lines.next() {
                Some((index, &FENCE)) => break index + 1,
                Some((_, line)) => text += &format!("{line}\n"),
                None => bail!("line {number}: the block is not closed"),
            }
        };
        blocks.push(Block {
            lines: start..end,
            language,
            text,
        });
    }
    Ok(blocks)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses a page in which `~` stands for a fence.
    fn parse(text: &str) -> anyhow::Result<Page> {
        Page::parse("page.md", &text.replace('~', FENCE))
    }

    #[test]
    fn only_an_adjacent_text_block_is_an_output() {
        let page =
            parse("~sh\na\n~\n\n~text\n1\n~\n\n~sql\nb\n~\n\nWords.\n\n~text\n2\n~").unwrap();
        let found = page.examples.iter();
        let found: Vec<_> = found
            .map(|example| (example.language, &*example.code, &*example.output))
            .collect();
        assert_eq!(
            found,
            [(Language::Shell, "a\n", "1\n"), (Language::Sql, "b\n", "")]
        );
    }

    #[test]
    fn a_block_is_skipped_only_with_a_reason() {
        let page = parse("<!-- test: skip, because it needs root -->\n~sh\na\n~").unwrap();
        assert_eq!((page.examples.len(), page.skipped), (0, 1));
        for text in [
            "<!-- test: skip -->\n~sh\na\n~",
            "~bash\na\n~",
            "~\na\n~",
            "- Item\n  ~sh\n  a\n  ~",
            "~sh\na",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn outputs_are_added_replaced_and_removed() {
        let page =
            parse("~sh\na\n~\n\n~sh\nb\n~\n\n~text\n1\n~\n\n~sh\nc\n~\n\n~text\n2\n~\n").unwrap();
        let outputs = ["3\n", "4\n5\n", ""].map(str::to_owned);
        let outputs: Vec<_> = page.examples.iter().zip(outputs).collect();
        assert_eq!(
            page.with_outputs(&outputs).replace(FENCE, "~"),
            "~sh\na\n~\n\n~text\n3\n~\n\n~sh\nb\n~\n\n~text\n4\n5\n~\n\n~sh\nc\n~\n"
        );
    }
}
