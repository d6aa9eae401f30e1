//! The log reader, which detects the format from the lines.

use std::borrow::Cow;

use memchr::{memchr, memmem};

use crate::{
    Line, LogPattern,
    formats::{
        classic,
        columns::Columns,
        json::{self, JsonLine},
        servers::{read_balancer, read_bucket, read_haproxy, read_proxy_manager},
    },
    prefixes::{parse_prefix_time, strip_container_prefix, strip_log_prefix},
    text::collapse_spaces,
};

/// The maximum length of a log line.
pub const LINE_BYTES_MAX: usize = 32 << 10;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();
const ESCAPE: u8 = 0x1b;

/// The reason why a line yields no request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParseError {
    /// The line is empty.
    Blank,
    /// The line is a comment, a directive or a header.
    Comment,
    /// The line matches no known format.
    Malformed,
    /// The line is longer than [`LINE_BYTES_MAX`].
    TooLong,
}

/// A family of log formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Custom,
    Columns,
    Json,
    Balancer,
    Bucket,
    Haproxy,
    ProxyManager,
    Classic,
}

/// The formats in the order in which they are tried. The classic format is last because it is the most permissive.
const FORMATS: [Format; 7] = [
    Format::Json,
    Format::Columns,
    Format::Balancer,
    Format::Bucket,
    Format::Haproxy,
    Format::ProxyManager,
    Format::Classic,
];

/// Parses the lines of one log in order. A header or a detected format applies to the following lines.
#[derive(Default)]
pub struct LogReader {
    custom: Option<LogPattern>,
    columns: Option<Columns>,
    /// The date of the lines, if a directive provides it.
    date: Option<String>,
    format: Option<Format>,
    /// True once a line had a user agent. From then on, a missing one means that the client sent none.
    has_agents: bool,
    /// The name of the format of the first line that was parsed.
    name: Option<&'static str>,
}

impl LogReader {
    /// Creates a reader that uses the given pattern, or else detects a built-in format.
    #[must_use]
    pub fn new(custom: Option<LogPattern>) -> Self {
        Self {
            custom,
            ..Self::default()
        }
    }

    /// Returns the name of the detected format, or `None` if no line has been parsed.
    #[must_use]
    pub const fn format(&self) -> Option<&'static str> {
        self.name
    }

    /// Describes the fields that an unparsed line is missing, if its values have names: `no status in time,
    /// remote_addr, path`.
    #[must_use]
    pub fn missing_fields(&self, line: &[u8]) -> Option<String> {
        match (&self.custom, split_json_object(line)) {
            (Some(_), _) => None,
            (None, Some((_, object))) => json::missing_fields(object),
            (None, None) => Some(self.columns.as_ref()?.missing_fields()?.to_owned()),
        }
    }

    /// Parses a line without its line ending.
    ///
    /// # Errors
    ///
    /// Returns a [`ParseError`] if the line is not a request.
    pub fn read<'a>(&mut self, line: &'a [u8]) -> Result<Line<'a>, ParseError> {
        if line.len() > LINE_BYTES_MAX {
            return Err(ParseError::TooLong);
        }
        let has_escape = memchr(ESCAPE, line).is_some();
        if !line.is_ascii() || has_escape {
            // Typographic quotes are valid inside a JSON string, so try the line unchanged first.
            if split_json_object(line).is_some()
                && !has_escape
                && let Ok(read) = self.read_clean(line)
            {
                return Ok(read);
            }
            let cleaned = cleaned(line);
            return match &cleaned {
                Cow::Borrowed(_) => self.read_clean(line),
                Cow::Owned(cleaned) => self.read_clean(cleaned).map(Line::into_owned),
            };
        }
        self.read_clean(line)
    }

    fn read_clean<'a>(&mut self, line: &'a [u8]) -> Result<Line<'a>, ParseError> {
        let line = match self.custom {
            Some(_) => line.trim_ascii(),
            None => strip_container_prefix(line.trim_ascii()),
        };
        // Skip the NUL bytes that a crash leaves behind, and the brackets around a JSON array.
        if line
            .iter()
            .all(|byte| matches!(byte, 0 | b'[' | b']' | b','))
        {
            return Err(ParseError::Blank);
        }
        if line.starts_with(b"#") {
            self.date = Columns::parse_date_directive(line).or(self.date.take());
            let columns = Columns::from_directive(line).or(self.columns.take());
            self.columns = columns.map(|columns| columns.with_date(self.date.clone()));
            return Err(ParseError::Comment);
        }
        if self.custom.is_some() {
            return self
                .read_as(Format::Custom, line)
                .ok_or(ParseError::Malformed);
        }
        let known = self.format;
        if let Some(read) = known.and_then(|format| self.read_as(format, line)) {
            return Ok(read);
        }
        // Spreadsheets omit unnecessary quotes.
        if (line.starts_with(b"\"") || memchr(b' ', line).is_none())
            && let Some(columns) = Columns::from_csv_header(line)
        {
            self.columns = Some(columns);
            return Err(ParseError::Comment);
        }
        let other_formats = FORMATS.into_iter().filter(|format| Some(*format) != known);
        for format in other_formats {
            if let Some(read) = self.read_as(format, line) {
                self.format = Some(format);
                return Ok(read);
            }
        }
        Err(ParseError::Malformed)
    }

    fn read_as<'a>(&mut self, format: Format, line: &'a [u8]) -> Option<Line<'a>> {
        let (read, name) = match format {
            Format::Custom => (read_custom(self.custom.as_ref()?, line)?, "own format"),
            Format::Json => (read_json(line)?, "JSON"),
            Format::Columns => match &self.columns {
                Some(columns) if columns.is_csv() => (columns.read(line)?, "CSV"),
                Some(columns) => (columns.read(line)?, "W3C extended"),
                None => (Columns::iis_default(line)?.read(line)?, "W3C extended"),
            },
            Format::Balancer => (read_with_any_spacing(line, read_balancer)?, "load balancer"),
            Format::Bucket => (read_with_any_spacing(line, read_bucket)?, "bucket"),
            Format::Haproxy => {
                let mut read = read_with_any_spacing(line, read_haproxy)?;
                self.resolve_missing_agent(&mut read, true);
                (read, "HAProxy")
            }
            Format::ProxyManager => (
                read_with_any_spacing(line, read_proxy_manager)?,
                "nginx Proxy Manager",
            ),
            Format::Classic => {
                let mut read = read_with_any_spacing(line, classic::read)?;
                let could_have_agent = read.referrer.is_some();
                self.resolve_missing_agent(&mut read, could_have_agent);
                let name = match (read.referrer.is_some(), read.host.is_empty()) {
                    (true, true) => "combined",
                    (true, false) => "combined with host",
                    (false, true) => "common",
                    (false, false) => "common with host",
                };
                (read, name)
            }
        };
        self.name.get_or_insert(name);
        Some(read)
    }

    /// Sets a missing user agent to empty if the log records user agents and this line could have had one.
    fn resolve_missing_agent(&mut self, read: &mut Line<'_>, could_have_agent: bool) {
        match &read.user_agent {
            Some(agent) => self.has_agents |= !agent.is_empty(),
            None if self.has_agents && could_have_agent => {
                read.user_agent = Some(Cow::Borrowed(""))
            }
            None => {}
        }
    }
}

/// Parses a line with a custom pattern. If that yields no address, the line may have a container or system log prefix,
/// so it is tried again without the prefix.
fn read_custom<'a>(pattern: &LogPattern, line: &'a [u8]) -> Option<Line<'a>> {
    let has_address = |read: &Line<'_>| read.address.is_some();
    let whole = pattern.read(line);
    if whole.as_ref().is_some_and(has_address) {
        return whole;
    }
    let inner = strip_log_prefix(line).and_then(|inner| pattern.read(inner));
    inner.filter(has_address).or(whole)
}

/// Parses a line, even if a program has replaced single spaces with tabs or several spaces.
fn read_with_any_spacing<'a>(
    line: &'a [u8],
    read: fn(&[u8]) -> Option<Line<'_>>,
) -> Option<Line<'a>> {
    let has_blanks = memchr(b' ', line).is_some();
    let found = has_blanks.then(|| read(line)).flatten();
    found.or_else(|| read(&collapse_spaces(line)?).map(Line::into_owned))
}

/// Parses a JSON line, which may follow a container prefix and may wrap a line in another format.
fn read_json(line: &[u8]) -> Option<Line<'_>> {
    let (before, object) = split_json_object(line)?;
    match json::read(object, parse_prefix_time(before))? {
        JsonLine::Line(read) => Some(read),
        JsonLine::Wrapped(wrapped) => {
            let wrapped = wrapped.as_bytes().trim_ascii();
            if let Some(read) = classic::read(wrapped) {
                return Some(read.into_owned());
            }
            match json::read(wrapped, None)? {
                JsonLine::Line(read) => Some(read.into_owned()),
                JsonLine::Wrapped(_) => None,
            }
        }
    }
}

/// Splits a line into its prefix and a JSON object, ignoring an array separator after the object.
fn split_json_object(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = line
        .iter()
        .rposition(|byte| !matches!(byte, b',' | b']' | b' ' | b'\r'))?;
    let line = line.get(..=end).filter(|line| line.ends_with(b"}"))?;
    line.split_at_checked(memchr(b'{', line)?)
}

/// Restores the line as the server wrote it. Removes byte order marks and terminal colours, and reverts the spaces and
/// quotes that word processors substitute.
fn cleaned(line: &[u8]) -> Cow<'_, [u8]> {
    let stripped = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
    let replaced: [(&[u8], &[u8]); 7] = [
        ("\u{a0}".as_bytes(), b" "),
        ("\u{202f}".as_bytes(), b" "),
        ("\u{2007}".as_bytes(), b" "),
        ("\u{200b}".as_bytes(), b""),
        ("\u{201c}".as_bytes(), b"\""),
        ("\u{201d}".as_bytes(), b"\""),
        (BYTE_ORDER_MARK, b""),
    ];
    let has_any = replaced
        .iter()
        .any(|(from, _)| memmem::find(stripped, from).is_some());
    if !has_any && memchr(ESCAPE, stripped).is_none() {
        return if stripped.len() == line.len() {
            Cow::Borrowed(line)
        } else {
            Cow::Owned(stripped.to_vec())
        };
    }
    let mut clean = Vec::with_capacity(stripped.len());
    let mut rest = stripped;
    while let Some((byte, after)) = rest.split_first() {
        if let Some((from, to)) = replaced.iter().find(|(from, _)| rest.starts_with(from)) {
            clean.extend_from_slice(to);
            rest = rest.get(from.len()..).unwrap_or_default();
        } else if *byte == ESCAPE {
            // A colour sequence is `ESC [ numbers m`.
            let end = memchr(b'm', after).map_or(0, |end| end + 1);
            rest = after.get(end..).unwrap_or_default();
        } else {
            clean.push(*byte);
            rest = after;
        }
    }
    Cow::Owned(clean)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const COMBINED: &str =
        r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 "-" "Firefox""#;

    #[track_caller]
    fn check(log: &str, format: &str, expected: &[Result<&str, ParseError>]) {
        let mut reader = LogReader::new(None);
        let lines: Vec<_> = log
            .lines()
            .map(|line| reader.read(line.as_bytes()))
            .collect();
        let targets: Vec<_> = lines
            .iter()
            .map(|line| {
                line.as_ref()
                    .map(|line| &*line.target)
                    .map_err(|error| *error)
            })
            .collect();
        assert_eq!(targets, expected, "{log}");
        assert_eq!(reader.format(), Some(format), "{log}");
    }

    #[test]
    fn format_is_detected_from_the_lines() {
        check(COMBINED, "combined", &[Ok("/a")]);
        check(
            &format!("shop.example:443 {COMBINED}"),
            "combined with host",
            &[Ok("/a")],
        );
        check(
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            "common",
            &[Ok("/a")],
        );
        check(
            "#Software: IIS\n#Fields: date time c-ip cs-uri-stem sc-status\n2026-03-10 10:00:00 192.0.2.1 /a 200\n#Fields: date time cs-uri-stem c-ip sc-status\n2026-03-10 10:00:00 /b 192.0.2.1 200",
            "W3C extended",
            &[
                Err(ParseError::Comment),
                Err(ParseError::Comment),
                Ok("/a"),
                Err(ParseError::Comment),
                Ok("/b"),
            ],
        );
        check(
            "\"time_micros\",\"c_ip\",\"cs_uri\",\"sc_status\"\n\"1773136800000000\",\"192.0.2.1\",\"/a\",\"200\"",
            "CSV",
            &[Err(ParseError::Comment), Ok("/a")],
        );
        check(
            "time_micros;c_ip;cs_uri;sc_status\n1773136800000000;192.0.2.1;/a;200",
            "CSV",
            &[Err(ParseError::Comment), Ok("/a")],
        );
        check(
            "#Date: 2026-03-10 09:00:00\n#Fields: time c-ip cs-uri-stem sc-status\n10:00:00 192.0.2.1 /a 200",
            "W3C extended",
            &[Err(ParseError::Comment), Err(ParseError::Comment), Ok("/a")],
        );
        check(
            r#"h2 2026-03-10T10:00:00.186641Z app/web/50 192.0.2.1:2817 10.0.0.1:80 0.000 0.001 0.000 200 200 34 366 "GET https://shop.example:443/a HTTP/2.0" "Firefox""#,
            "load balancer",
            &[Ok("/a")],
        );
        check(
            r#"lb-1  | h2 2026-03-10T10:00:00.186641Z app/web/50 192.0.2.1:2817 10.0.0.1:80 0.000 0.001 0.000 200 200 34 366 "GET https://shop.example:443/a HTTP/2.0" "Firefox""#,
            "load balancer",
            &[Ok("/a")],
        );
        check(
            r#"79a59 shop.example [10/Mar/2026:10:00:00 +0000] 192.0.2.1 - 3E57 WEBSITE.GET.OBJECT a "GET /a HTTP/1.1" 200 - 113 113 7 6 "-" "Firefox" -"#,
            "bucket",
            &[Ok("/a")],
        );
        check(
            r#"79a59  shop.example  [10/Mar/2026:10:00:00  +0000]  192.0.2.1  -  3E57  WEBSITE.GET.OBJECT  a  "GET  /a  HTTP/1.1"  200  -  113  113  7  6  "-"  "Firefox"  -"#,
            "bucket",
            &[Ok("/a")],
        );
        check(
            r#"Mar 10 10:00:00 web1 haproxy[14389]: 192.0.2.1:33317 [10/Mar/2026:10:00:00.655] http-in~ static/srv1 10/0/30/69/109 200 2750 - - ---- 1/1/1/1/0 0/0 "GET /a HTTP/1.1""#,
            "HAProxy",
            &[Ok("/a")],
        );
        check(
            r#"[10/Mar/2026:10:00:00 +0000] - 200 200 - GET https shop.example "/a" [Client 192.0.2.1] [Length 5] [Gzip -] [Sent-to 10.0.0.2] "Firefox" "-""#,
            "nginx Proxy Manager",
            &[Ok("/a")],
        );
    }

    #[test]
    fn json_and_classic_lines_are_found_in_container_logs() {
        let caddy = r#"{"ts":1773136800,"request":{"client_ip":"192.0.2.1","method":"GET","uri":"/a"},"status":200}"#;
        let wrapped = |inner: &str| {
            serde_json::json!({"log": format!("{inner}\n"), "stream": "stdout", "time": "2026-03-10T10:00:01Z"}).to_string()
        };
        for log in [
            caddy.to_owned(),
            format!("web-1  | {caddy}"),
            format!("[{caddy},"),
            format!("{caddy}]"),
            format!(
                "2026/03/10 10:00:00.127\tINFO\t{}",
                caddy.replace(r#""ts":1773136800,"#, "")
            ),
            wrapped(caddy),
            wrapped(COMBINED),
        ] {
            check(&log, "JSON", &[Ok("/a")]);
        }
        check(
            &format!("[\n  {caddy},\n  {caddy}\n]"),
            "JSON",
            &[
                Err(ParseError::Blank),
                Ok("/a"),
                Ok("/a"),
                Err(ParseError::Blank),
            ],
        );
        let mixed = format!("web-1  | {caddy}\nproxy-1  | {COMBINED}\ndb-1  | ready\n{caddy}");
        check(
            &mixed,
            "JSON",
            &[Ok("/a"), Ok("/a"), Err(ParseError::Malformed), Ok("/a")],
        );
    }

    #[test]
    fn changes_by_editors_and_terminals_are_undone() {
        for line in [
            format!("\u{feff}{COMBINED}"),
            format!("{COMBINED}  \r"),
            COMBINED.replace(' ', "\u{a0}"),
            COMBINED.replace(' ', "\t"),
            COMBINED.replace('"', "\u{201d}"),
            format!("\u{1b}[36mweb-1  | \u{1b}[0m{COMBINED}"),
        ] {
            let mut reader = LogReader::new(None);
            let read = reader.read(line.as_bytes()).unwrap();
            let plain = LogReader::new(None).read(COMBINED.as_bytes()).unwrap();
            assert_eq!(read, plain, "{line}");
        }
    }

    #[test]
    fn missing_user_agent_is_unknown_until_the_log_has_one() {
        let traefik = |agent: &str| {
            format!(
                r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/2.0" 200 512 "-" "{agent}" 1 "shop@docker" "http://10.0.0.5:80" 12ms"#
            )
        };
        let mut reader = LogReader::new(None);
        let mut agent_of = |line: &str| {
            reader
                .read(line.as_bytes())
                .unwrap()
                .into_owned()
                .user_agent
        };
        assert_eq!(agent_of(&traefik("-")), None);
        assert_eq!(agent_of(&traefik("Firefox")).as_deref(), Some("Firefox"));
        assert_eq!(agent_of(&traefik("-")).as_deref(), Some(""));
        assert_eq!(
            agent_of(&COMBINED.replace("Firefox", "-")).as_deref(),
            Some("")
        );
    }

    #[test]
    fn typographic_quote_in_json_is_preserved() {
        let line = r#"{"ts":1773136800,"request":{"remote_ip":"203.0.113.7","method":"GET","uri":"/a","headers":{"Referer":["https://a.example/?q=“x”"]}},"status":200}"#;
        let mut reader = LogReader::new(None);
        let read = reader.read(line.as_bytes()).unwrap();
        assert_eq!(read.referrer.as_deref(), Some("https://a.example/?q=“x”"));
    }

    #[test]
    fn line_without_a_request_reports_the_reason() {
        let check = |line: &[u8], expected: ParseError| {
            assert_eq!(LogReader::new(None).read(line), Err(expected));
        };
        check(b"", ParseError::Blank);
        check(b" \t ", ParseError::Blank);
        check(b"\0\0\0\0", ParseError::Blank);
        check(b"# a remark", ParseError::Comment);
        check(b"hello world", ParseError::Malformed);
        check(b"\xff\xfe\x00", ParseError::Malformed);
        check(&[b'x'; LINE_BYTES_MAX + 1], ParseError::TooLong);
    }

    #[test]
    fn custom_format_is_the_only_one_tried() {
        let mut reader = LogReader::new(Some("%h|%t|%r".parse().unwrap()));
        let line = "192.0.2.1|[10/Mar/2026:10:00:00 +0000]|GET /a HTTP/1.1";
        assert_eq!(reader.read(line.as_bytes()).unwrap().target, "/a");
        assert_eq!(reader.read(COMBINED.as_bytes()), Err(ParseError::Malformed));
        assert_eq!(reader.format(), Some("own format"));
    }

    #[test]
    fn custom_format_is_found_after_a_log_prefix() {
        for format in ["%h %l %u %t \"%r\" %>s", "%v %h %t \"%r\" %>s"] {
            for head in [
                "",
                "web-1  | ",
                "2026-03-10T10:00:00Z stdout F ",
                "2026-03-10T10:00:00.123456789Z ",
                "[pod/web-1/nginx] ",
                "Mar 10 10:00:00 web1 nginx: ",
                "<190>Mar 10 10:00:00 web1 nginx[812]: ",
                "<134>1 2026-03-10T10:00:00Z web1.example nginx 123 - - ",
            ] {
                let line = if format.starts_with("%v") {
                    COMBINED.replace("192.0.2.1 - -", "shop.example 192.0.2.1")
                } else {
                    COMBINED.to_owned()
                };
                let line = format!("{head}{line}");
                let mut reader = LogReader::new(Some(format.parse().unwrap()));
                let read = reader.read(line.as_bytes()).unwrap();
                assert_eq!(read.address, "192.0.2.1".parse().ok(), "{format} {line}");
            }
        }
    }

    proptest! {
        #[test]
        fn no_line_panics(line: Vec<u8>, text in "[ -~]{0,80}", cut in 0..COMBINED.len()) {
            let mut reader = LogReader::new(None);
            let _ = reader.read(&line);
            let _ = reader.read(text.as_bytes());
            let (before, after) = COMBINED.split_at(cut);
            let _ = reader.read(format!("{before}{text}{after}").as_bytes());
            if let Ok(pattern) = text.parse() {
                let _ = LogReader::new(Some(pattern)).read(COMBINED.as_bytes());
            }
        }
    }
}
