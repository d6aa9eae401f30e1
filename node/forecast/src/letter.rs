//! A mail's content, as text and as HTML. All of its texts may be of strangers: here they are made harmless, in one place.

use crate::words::{escaped, one_line};

const MUTED: &str = "color:#6b6a65;font-size:13px";
const HEADING: &str = "margin:26px 0 8px;font-size:15px";
/// Mail programs know tables and inline styles, and little else.
const TABLE: &str = r#"<table role="presentation" width="100%" cellpadding="0" cellspacing="0" style="font-size:14px">"#;
/// Figures side by side: as many as a phone takes.
const FIGURES_ACROSS: usize = 3;

/// What a mail says.
#[derive(Clone, Debug)]
pub struct Letter {
    /// For the list of mails.
    pub subject: String,
    /// The domain of the site that it is about.
    pub site: String,
    /// Its first line.
    pub title: String,
    /// Its body.
    pub blocks: Vec<Block>,
    /// Why it comes, and how to stop it.
    pub footer: String,
}

/// A part of a letter.
#[derive(Clone, Debug)]
pub enum Block {
    /// Over the paragraphs that follow.
    Heading(String),
    /// A paragraph.
    Text(String),
    /// Large numbers.
    Figures(Vec<Figure>),
    /// Lines under a heading; without lines it is left out.
    List(String, Vec<Line>),
}

/// A large number.
#[derive(Clone, Debug)]
pub struct Figure {
    /// What is counted.
    pub name: String,
    /// With its unit.
    pub value: String,
    /// Since the period before, and whether that is good.
    pub change: Option<(String, bool)>,
}

/// A line of a list.
#[derive(Clone, Debug)]
pub struct Line {
    /// At the left.
    pub name: String,
    /// At the right.
    pub value: String,
    /// The length of its bar, 0 to 1.
    pub bar: f64,
}

impl Letter {
    /// As plain text; `link` leads to the site's page.
    #[must_use]
    pub fn text(&self, link: Option<&str>) -> String {
        let mut parts = vec![format!(
            "{}\n{}",
            one_line(&self.site),
            one_line(&self.title)
        )];
        parts.extend(self.blocks.iter().filter_map(Block::text));
        parts.extend(link.map(|link| format!("The dashboard: {}", one_line(link))));
        parts.push(format!("-- \n{}\n", one_line(&self.footer)));
        parts.join("\n\n")
    }

    /// As a page that loads nothing.
    #[must_use]
    pub fn html(&self, link: Option<&str>) -> String {
        let [subject, site, title, footer] =
            [&self.subject, &self.site, &self.title, &self.footer].map(|text| escaped(text));
        let blocks: String = self.blocks.iter().filter_map(Block::html).collect();
        let button = link.map(escaped).map_or_else(String::new, |link| {
            format!(
                r#"<p style="margin:28px 0 8px"><a href="{link}" style="padding:10px 16px;border-radius:8px;background:#a8500b;color:#ffffff;text-decoration:none">Open the dashboard</a></p>"#
            )
        });
        format!(
            r#"<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>{subject}</title></head>
<body style="margin:0;padding:16px 10px;background:#f6f6f4;color:#1c1c1a;font:15px/1.5 system-ui,'Segoe UI',Arial,sans-serif;overflow-wrap:anywhere">
<div style="max-width:520px;margin:0 auto;padding:22px;border:1px solid #e0dfda;border-radius:12px;background:#ffffff">
<div style="{MUTED}">{site}</div>
<h1 style="margin:0 0 12px;font-size:20px;line-height:1.3">{title}</h1>
{blocks}{button}
</div>
<p style="max-width:520px;margin:12px auto;padding:0 22px;{MUTED}">{footer}</p>
</body></html>
"#
        )
    }
}

impl Block {
    fn text(&self) -> Option<String> {
        Some(match self {
            Self::Heading(text) => one_line(text).to_uppercase(),
            Self::Text(text) => one_line(text),
            Self::Figures(figures) => columns(figures.iter().map(|figure| {
                let change = figure
                    .change
                    .as_ref()
                    .map(|(change, _)| format!(" ({change})"));
                (
                    &figure.value,
                    figure.name.clone() + &change.unwrap_or_default(),
                )
            })),
            Self::List(_, lines) if lines.is_empty() => return None,
            Self::List(title, lines) => {
                let lines = columns(lines.iter().map(|line| (&line.value, line.name.clone())));
                format!("{}\n{lines}", one_line(title).to_uppercase())
            }
        })
    }

    fn html(&self) -> Option<String> {
        let heading = |text: &str| format!("<h2 style=\"{HEADING}\">{}</h2>\n", escaped(text));
        Some(match self {
            Self::Heading(text) => heading(text),
            Self::Text(text) => format!("<p style=\"margin:0 0 10px\">{}</p>\n", escaped(text)),
            Self::Figures(figures) => {
                let across = if figures.len() == 4 {
                    2
                } else {
                    FIGURES_ACROSS
                };
                let row = |row: &[Figure]| {
                    format!(
                        "<tr>{}</tr>\n",
                        row.iter().map(Figure::html).collect::<String>()
                    )
                };
                format!(
                    "{TABLE}{}</table>\n",
                    figures.chunks(across).map(row).collect::<String>()
                )
            }
            Self::List(_, lines) if lines.is_empty() => return None,
            Self::List(title, lines) => {
                let lines: String = lines.iter().map(Line::html).collect();
                format!("{}{TABLE}{lines}</table>\n", heading(title))
            }
        })
    }
}

impl Figure {
    fn html(&self) -> String {
        let change = self
            .change
            .as_ref()
            .map_or_else(String::new, |(change, is_good)| {
                let colour = if *is_good { "#28734a" } else { "#b3372f" };
                format!(
                    r#"<div style="color:{colour};font-size:13px">{}</div>"#,
                    escaped(change)
                )
            });
        format!(
            r#"<td width="33%" valign="top" style="padding:10px 8px 0 0"><div style="{MUTED}">{}</div><div style="font-size:21px;font-weight:600;line-height:1.3">{}</div>{change}</td>"#,
            escaped(&self.name),
            escaped(&self.value),
        )
    }
}

impl Line {
    fn html(&self) -> String {
        let (name, value) = (escaped(&self.name), escaped(&self.value));
        let width = self.bar.clamp(0.0, 1.0) * 100.0;
        format!(
            r#"<tr><td width="100%" style="padding:4px 16px 4px 0">{name}<div style="width:{width:.0}%;height:3px;border-radius:2px;background:#eeb584"></div></td><td align="right" style="white-space:nowrap">{value}</td></tr>
"#
        )
    }
}

/// Values flush right, and their names behind them.
fn columns<'a>(lines: impl Iterator<Item = (&'a String, String)> + Clone) -> String {
    let width = lines
        .clone()
        .map(|(value, _)| value.chars().count())
        .max()
        .unwrap_or(0);
    let lines = lines.map(|(value, name)| one_line(&format!("  {value:>width$}  {name}")));
    lines.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn letter(text: &str) -> Letter {
        let text = || text.to_owned();
        let figure = Figure {
            name: text(),
            value: text(),
            change: Some((text(), true)),
        };
        let line = Line {
            name: text(),
            value: text(),
            bar: 0.5,
        };
        Letter {
            subject: text(),
            site: text(),
            title: text(),
            blocks: vec![
                Block::Heading(text()),
                Block::Text(text()),
                Block::Figures(vec![figure]),
                Block::List(text(), vec![line]),
            ],
            footer: text(),
        }
    }

    #[test]
    fn no_text_becomes_markup_or_a_line_of_its_own() {
        let hostile = "\"><img src=x onerror=alert(1)>\r\n&lt;";
        let [plain, html] = ["word", hostile].map(|text| letter(text).html(Some(text)));
        let escaped = "&quot;&gt;&lt;img src=x onerror=alert(1)&gt;  &amp;lt;";
        assert_eq!(html.matches(escaped).count(), 13);
        assert_eq!(html.replace(escaped, "word"), plain);
        let [plain, text] = ["word", hostile].map(|text| letter(text).text(Some(text)));
        assert_eq!(text.lines().count(), plain.lines().count());
    }
}
