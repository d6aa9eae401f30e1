//! Renders an email as plain text and HTML. All of its text may be untrusted and is escaped here, in one place.

use crate::untrusted_text::{escape_html, one_line};

const MUTED: &str = "color:#6b6a65;font-size:13px";
const HEADING: &str = "margin:26px 0 8px;font-size:15px";
/// Mail clients support little besides tables and inline styles.
const TABLE: &str = r#"<table role="presentation" width="100%" cellpadding="0" cellspacing="0" style="font-size:14px">"#;
/// The number of figures per row that fit on a phone.
const FIGURES_PER_ROW: usize = 3;

/// The licence of the country database requires this credit wherever countries are shown.
const CREDIT: (&str, &str) = ("IP Geolocation by DB-IP", "https://db-ip.com");

/// The links in an email to one recipient.
#[derive(Clone, Debug, Default)]
pub struct EmailLinks {
    /// The URL of the site's dashboard.
    pub dashboard: Option<String>,
    /// The URL that removes the recipient.
    pub unsubscribe: Option<String>,
}

impl EmailLinks {
    /// Returns the label and the URL of each link below the footer.
    fn in_footer(&self) -> impl Iterator<Item = (&str, &str)> {
        let unsubscribe = self.unsubscribe.as_deref().map(|url| ("Unsubscribe", url));
        unsubscribe.into_iter().chain([CREDIT])
    }
}

/// The content of an email.
#[derive(Clone, Debug)]
pub struct Email {
    /// The subject line.
    pub subject: String,
    /// The domain of the site that the email is about.
    pub site: String,
    /// The headline.
    pub title: String,
    /// The body.
    pub blocks: Vec<EmailBlock>,
    /// Explains why the email was sent and how to stop it.
    pub footer: String,
}

/// A section of an email's body.
#[derive(Clone, Debug)]
pub enum EmailBlock {
    /// A heading for the paragraphs that follow.
    Heading(String),
    /// A paragraph.
    Text(String),
    /// A group of prominent numbers.
    Figures(Vec<EmailFigure>),
    /// A heading with lines. It is omitted if there are no lines.
    List(String, Vec<EmailLine>),
}

/// A prominent number in an email.
#[derive(Clone, Debug)]
pub struct EmailFigure {
    /// The name of the metric.
    pub name: String,
    /// The formatted value, with its unit.
    pub value: String,
    /// The change from the previous period, and whether it is an improvement.
    pub change: Option<(String, bool)>,
}

/// A line of a list in an email.
#[derive(Clone, Debug)]
pub struct EmailLine {
    /// The label, shown on the left.
    pub name: String,
    /// The value, shown on the right.
    pub value: String,
    /// The relative length of the bar, from 0 to 1.
    pub bar: f64,
}

impl Email {
    /// Renders the email as plain text.
    #[must_use]
    pub fn text(&self, links: &EmailLinks) -> String {
        let link = links.dashboard.as_deref();
        let mut parts = vec![format!(
            "{}\n{}",
            one_line(&self.site),
            one_line(&self.title)
        )];
        parts.extend(self.blocks.iter().filter_map(EmailBlock::text));
        parts.extend(link.map(|link| format!("Open the dashboard: {}", one_line(link))));
        let links = links
            .in_footer()
            .map(|(label, url)| format!("{label}: {}\n", one_line(url)));
        parts.push(format!(
            "-- \n{}\n{}",
            one_line(&self.footer),
            links.collect::<String>()
        ));
        parts.join("\n\n")
    }

    /// Renders the email as HTML that loads no external resources.
    #[must_use]
    pub fn html(&self, links: &EmailLinks) -> String {
        let link = links.dashboard.as_deref();
        let [subject, site, title, footer] =
            [&self.subject, &self.site, &self.title, &self.footer].map(|text| escape_html(text));
        let blocks: String = self.blocks.iter().filter_map(EmailBlock::html).collect();
        let anchor = |(label, url)| {
            format!(
                r#"<br><a href="{}" style="{MUTED}">{label}</a>"#,
                escape_html(url)
            )
        };
        let anchors: String = links.in_footer().map(anchor).collect();
        let button = link.map(escape_html).map_or_else(String::new, |link| {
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
<p style="max-width:520px;margin:12px auto;padding:0 22px;{MUTED}">{footer}{anchors}</p>
</body></html>
"#
        )
    }
}

impl EmailBlock {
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
        let heading = |text: &str| format!("<h2 style=\"{HEADING}\">{}</h2>\n", escape_html(text));
        Some(match self {
            Self::Heading(text) => heading(text),
            Self::Text(text) => format!("<p style=\"margin:0 0 10px\">{}</p>\n", escape_html(text)),
            Self::Figures(figures) => {
                let per_row = if figures.len() == 4 {
                    2
                } else {
                    FIGURES_PER_ROW
                };
                let row = |row: &[EmailFigure]| {
                    format!(
                        "<tr>{}</tr>\n",
                        row.iter().map(EmailFigure::html).collect::<String>()
                    )
                };
                format!(
                    "{TABLE}{}</table>\n",
                    figures.chunks(per_row).map(row).collect::<String>()
                )
            }
            Self::List(_, lines) if lines.is_empty() => return None,
            Self::List(title, lines) => {
                let lines: String = lines.iter().map(EmailLine::html).collect();
                format!("{}{TABLE}{lines}</table>\n", heading(title))
            }
        })
    }
}

impl EmailFigure {
    fn html(&self) -> String {
        let change = self
            .change
            .as_ref()
            .map_or_else(String::new, |(change, is_good)| {
                let colour = if *is_good { "#28734a" } else { "#b3372f" };
                format!(
                    r#"<div style="color:{colour};font-size:13px">{}</div>"#,
                    escape_html(change)
                )
            });
        format!(
            r#"<td width="33%" valign="top" style="padding:10px 8px 0 0"><div style="{MUTED}">{}</div><div style="font-size:21px;font-weight:600;line-height:1.3">{}</div>{change}</td>"#,
            escape_html(&self.name),
            escape_html(&self.value),
        )
    }
}

impl EmailLine {
    fn html(&self) -> String {
        let (name, value) = (escape_html(&self.name), escape_html(&self.value));
        let width = self.bar.clamp(0.0, 1.0) * 100.0;
        format!(
            r#"<tr><td width="100%" style="padding:4px 16px 4px 0">{name}<div style="width:{width:.0}%;height:3px;border-radius:2px;background:#eeb584"></div></td><td align="right" style="white-space:nowrap">{value}</td></tr>
"#
        )
    }
}

/// Formats lines as right-aligned values followed by their names.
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

    fn email(text: &str) -> Email {
        let text = || text.to_owned();
        let figure = EmailFigure {
            name: text(),
            value: text(),
            change: Some((text(), true)),
        };
        let line = EmailLine {
            name: text(),
            value: text(),
            bar: 0.5,
        };
        Email {
            subject: text(),
            site: text(),
            title: text(),
            blocks: vec![
                EmailBlock::Heading(text()),
                EmailBlock::Text(text()),
                EmailBlock::Figures(vec![figure]),
                EmailBlock::List(text(), vec![line]),
            ],
            footer: text(),
        }
    }

    fn links(url: &str) -> EmailLinks {
        EmailLinks {
            dashboard: Some(url.to_owned()),
            unsubscribe: Some(url.to_owned()),
        }
    }

    #[test]
    fn text_cannot_inject_markup_or_line_breaks() {
        let hostile = "\"><img src=x onerror=alert(1)>\r\n&lt;";
        let [plain, html] = ["word", hostile].map(|text| email(text).html(&links(text)));
        let escaped = "&quot;&gt;&lt;img src=x onerror=alert(1)&gt;  &amp;lt;";
        assert_eq!(html.matches(escaped).count(), 14);
        assert_eq!(html.replace(escaped, "word"), plain);
        let [plain, text] = ["word", hostile].map(|text| email(text).text(&links(text)));
        assert_eq!(text.lines().count(), plain.lines().count());
    }
}
