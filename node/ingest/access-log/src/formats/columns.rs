//! Formats with a header that names the columns: W3C extended (IIS, CloudFront) and CSV (Google Cloud Storage).

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

use crate::{
    Line,
    field::{Field, describe_missing},
    line_builder::LineBuilder,
    text::text,
};

/// The maximum number of columns that are read.
const COLUMNS_MAX: usize = 128;
/// The default columns of IIS, used for a log whose header is missing.
const IIS_DEFAULT_COLUMNS: &str = "date time s-ip cs-method cs-uri-stem cs-uri-query s-port cs-username c-ip cs(User-Agent) \
                   cs(Referer) sc-status sc-substatus sc-win32-status time-taken";

/// The mapping from a log's columns to fields.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Columns {
    fields: Vec<Option<Field>>,
    /// The delimiter of a CSV file.
    delimiter: Option<u8>,
    /// The date of a log whose lines have only the time of day.
    date: Option<String>,
    /// A description of the required fields that the header does not name.
    missing_fields: Option<String>,
}

impl Columns {
    /// Parses `#Fields: date time c-ip …`.
    pub(crate) fn from_directive(line: &[u8]) -> Option<Self> {
        let (name, names) = line.split_at_checked("#Fields:".len())?;
        let names = std::str::from_utf8(names).ok()?;
        name.eq_ignore_ascii_case(b"#Fields:").then(|| Self {
            missing_fields: describe_missing(names.split_whitespace()),
            ..Self::from_names(names)
        })
    }

    /// Parses the first line of a CSV file, if it names a time and a request. Spreadsheets use semicolons as the
    /// delimiter in locales with a decimal comma.
    pub(crate) fn from_csv_header(line: &[u8]) -> Option<Self> {
        b",;\t".iter().find_map(|delimiter| {
            let names = split_csv(line, *delimiter)?;
            let fields: Vec<Option<Field>> =
                names.iter().map(|name| Field::from_name(name)).collect();
            let has = |alternatives: &[Field]| {
                fields
                    .iter()
                    .flatten()
                    .any(|field| alternatives.contains(field))
            };
            let request_fields = [Field::Target, Field::RequestedTarget, Field::Request];
            (has(&[Field::Time]) && has(&request_fields)).then(|| Self {
                fields,
                delimiter: Some(*delimiter),
                date: None,
                missing_fields: describe_missing(names.iter().map(|name| &**name)),
            })
        })
    }

    /// Returns the date from `#Date: 2026-03-10 10:00:00`, which may come before or after `#Fields`.
    pub(crate) fn parse_date_directive(line: &[u8]) -> Option<String> {
        let (name, timestamp) = line.split_at_checked("#Date:".len())?;
        let day = std::str::from_utf8(timestamp)
            .ok()?
            .split_whitespace()
            .next()?;
        name.eq_ignore_ascii_case(b"#Date:").then(|| day.to_owned())
    }

    /// Sets the date for lines that have only a time of day.
    pub(crate) fn with_date(self, date: Option<String>) -> Self {
        Self { date, ..self }
    }

    /// Returns the default columns of IIS if the line starts with a date.
    pub(crate) fn iis_default(line: &[u8]) -> Option<Self> {
        let begins_with_date = matches!(
            line,
            [b'0'..=b'9', _, _, _, b'-', _, _, b'-', _, _, b' ', ..]
        );
        begins_with_date.then(|| Self::from_names(IIS_DEFAULT_COLUMNS))
    }

    fn from_names(names: &str) -> Self {
        let names = names.split_whitespace().take(COLUMNS_MAX);
        // IIS Advanced Logging can log the local time in addition to UTC.
        let has_utc = ["date", "time"]
            .iter()
            .all(|utc| names.clone().any(|name| name == *utc));
        let field =
            |name: &str| Field::from_name(name).filter(|_| !(has_utc && name.ends_with("-local")));
        Self {
            fields: names.map(field).collect(),
            delimiter: None,
            date: None,
            missing_fields: None,
        }
    }

    /// Describes the missing fields that make all lines unreadable, if any.
    pub(crate) fn missing_fields(&self) -> Option<&str> {
        self.missing_fields.as_deref()
    }

    pub(crate) fn is_csv(&self) -> bool {
        self.delimiter.is_some()
    }

    /// Reads a line that has a value for each column.
    pub(crate) fn read<'a>(&self, line: &'a [u8]) -> Option<Line<'a>> {
        match self.delimiter {
            Some(delimiter) => self.build_line(split_csv(line, delimiter)?.into_iter()),
            None => {
                let is_tab = memchr::memchr(b'\t', line).is_some();
                let separator = if is_tab { b'\t' } else { b' ' };
                // A quote can also be a part of an unquoted value, so the line is tried in both ways.
                if memchr::memchr(b'"', line).is_some()
                    && let Some(read) = self.build_line(split_w3c(line, separator))
                {
                    return Some(read);
                }
                let values = line.split(move |byte| *byte == separator);
                let values = values.filter(move |value| is_tab || !value.is_empty());
                self.build_line(values.map(text))
            }
        }
    }

    fn build_line<'a>(&self, mut values: impl Iterator<Item = Cow<'a, str>>) -> Option<Line<'a>> {
        let mut builder = LineBuilder::default();
        for field in &self.fields {
            let value = values.next()?;
            if let Some(field) = field {
                let value = match (self.is_csv(), field) {
                    (false, Field::UserAgent) if !value.contains(' ') => decode_spaces(value),
                    _ => value,
                };
                builder.set(*field, value);
            }
        }
        if let Some(date) = &self.date {
            builder.set(Field::Date, Cow::Owned(date.clone()));
        }
        values.next().is_none().then(|| builder.finish())?
    }
}

/// Decodes spaces, which IIS writes as `+` and CloudFront as `%20` or `%2520`.
fn decode_spaces(value: Cow<'_, str>) -> Cow<'_, str> {
    if value.contains('%') {
        let once = percent_decode_str(&value).decode_utf8_lossy().into_owned();
        let is_decoded = !once.contains("%20");
        return Cow::Owned(if is_decoded {
            once
        } else {
            percent_decode_str(&once).decode_utf8_lossy().into_owned()
        });
    }
    if value.contains('+') {
        Cow::Owned(value.replace('+', " "))
    } else {
        value
    }
}

/// Splits a W3C line in which values may be quoted. Within quotes, a doubled quote is a literal quote.
fn split_w3c(line: &[u8], separator: u8) -> impl Iterator<Item = Cow<'_, str>> {
    let mut remaining = Some(line);
    std::iter::from_fn(move || {
        let rest = match separator {
            b' ' => remaining?.trim_ascii_start(),
            _ => remaining?,
        };
        let quoted = rest
            .strip_prefix(b"\"")
            .and_then(|inner| inner.split_at_checked(closing_quote(inner, separator)?));
        if let Some((inner, after)) = quoted {
            remaining = after.get(2..);
            return Some(undouble_quotes(text(inner)));
        }
        let end = memchr::memchr(separator, rest).unwrap_or(rest.len());
        remaining = rest.get(end + 1..);
        rest.get(..end).map(text)
    })
}

/// Returns the position of the first `"` that is followed by a separator or the end of the line. A doubled `""` is part
/// of the value.
fn closing_quote(inner: &[u8], separator: u8) -> Option<usize> {
    let mut from = 0;
    loop {
        let quote = from + memchr::memchr(b'"', inner.get(from..)?)?;
        from = match inner.get(quote + 1) {
            Some(next) if *next != separator => quote + 2,
            _ => return Some(quote),
        };
    }
}

fn undouble_quotes(value: Cow<'_, str>) -> Cow<'_, str> {
    if value.contains("\"\"") {
        Cow::Owned(value.replace("\"\"", "\""))
    } else {
        value
    }
}

/// Splits a CSV line into values. Within quotes, a doubled quote is a literal quote.
fn split_csv(line: &[u8], delimiter: u8) -> Option<Vec<Cow<'_, str>>> {
    let mut values = Vec::new();
    let mut rest = line;
    while values.len() < COLUMNS_MAX {
        let value = match rest.strip_prefix(b"\"") {
            Some(inner) => {
                let mut end = 0;
                while let Some(found) = memchr::memchr(b'"', inner.get(end..)?) {
                    end += found;
                    if inner.get(end + 1) != Some(&b'"') {
                        break;
                    }
                    end += 2;
                }
                rest = inner.get(end..)?.strip_prefix(b"\"")?;
                undouble_quotes(text(inner.get(..end)?))
            }
            None => {
                let end = memchr::memchr(delimiter, rest).unwrap_or(rest.len());
                let (value, after) = rest.split_at(end);
                rest = after;
                text(value)
            }
        };
        values.push(value);
        match rest.split_first() {
            None => return Some(values),
            Some((next, after)) if *next == delimiter => rest = after,
            Some(_) => return None,
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use ringtail_proto::UnixMillis;

    use super::*;

    const AGENT: &str = "Mozilla/5.0 (Windows NT 10.0) Chrome/126.0";

    fn check(columns: &Columns, line: &str, host: &str, target: &str) {
        let line = columns.read(line.as_bytes()).unwrap();
        assert_eq!(line.time, UnixMillis(1_773_136_806_000));
        assert_eq!(line.address, "203.0.113.7".parse().ok());
        assert_eq!((&*line.host, &*line.target), (host, target));
        assert_eq!((&*line.method, line.status), ("GET", 200));
        assert_eq!(line.user_agent.as_deref(), Some(AGENT));
    }

    #[test]
    fn header_defines_the_columns() {
        let iis = Columns::from_directive(b"#Fields: date time s-ip cs-method cs-uri-stem cs-uri-query s-port cs-username c-ip cs(User-Agent) cs(Referer) sc-status time-taken").unwrap();
        check(
            &iis,
            "2026-03-10 10:00:06 198.51.100.4 GET /a b=c 443 - 203.0.113.7 Mozilla/5.0+(Windows+NT+10.0)+Chrome/126.0 - 200 85",
            "",
            "/a?b=c",
        );
        let front = Columns::from_directive(b"#Fields: date time x-edge-location sc-bytes c-ip cs-method cs(Host) cs-uri-stem sc-status cs(Referer) cs(User-Agent) cs-uri-query cs(Cookie) x-edge-result-type x-host-header").unwrap();
        check(
            &front,
            "2026-03-10\t10:00:06\tFRA2\t512\t203.0.113.7\tGET\td111.cloudfront.net\t/a\t200\t-\tMozilla/5.0%20(Windows%20NT%2010.0)%20Chrome/126.0\t-\t-\tHit\tshop.example",
            "shop.example",
            "/a",
        );
        check(
            &front,
            "2026-03-10\t10:00:06\tFRA2\t512\t203.0.113.7\tGET\td111.cloudfront.net\t/a\t200\t-\tMozilla/5.0%2520(Windows%2520NT%252010.0)%2520Chrome/126.0\tb=c\t-\tHit\t-",
            "d111.cloudfront.net",
            "/a?b=c",
        );
        let bucket = Columns::from_csv_header(br#""time_micros","c_ip","c_ip_type","c_ip_region","cs_method","cs_uri","sc_status","cs_bytes","sc_bytes","time_taken_micros","cs_host","cs_referer","cs_user_agent","s_request_id","cs_operation","cs_bucket","cs_object""#).unwrap();
        check(
            &bucket,
            r#""1773136806000000","203.0.113.7","1","","GET","/a?b=c","200","0","12","65000","shop.example","","Mozilla/5.0 (Windows NT 10.0) Chrome/126.0","AAAA","GET_Object","shop.example","a""#,
            "shop.example",
            "/a?b=c",
        );
    }

    #[test]
    fn w3c_values_may_be_quoted() {
        let advanced = Columns::from_directive(b"#Fields:  date-local time-local cs-uri-stem c-ip cs(Cookie) cs(User-Agent) cs(Host) sc-status").unwrap();
        for cookie in [
            "-",
            r#""""#,
            r#""a=1; b=2""#,
            r#""a=""x y"" b""#,
            r#"a="x""#,
        ] {
            let line = format!(
                r#"2026-03-10 10:00:06.000 /a "203.0.113.7" {cookie}  "{AGENT}" "shop.example" 200"#
            );
            check(&advanced, &line, "shop.example", "/a");
        }
        let line = format!("2026-03-10\t10:00:06\t\"/a\"\t203.0.113.7\t\t\"{AGENT}\"\t-\t\"200\"");
        check(&advanced, &line, "", "/a");
        let incapsula = Columns::from_directive(b"#Fields: time-local date time c-ip cs(User-Agent) cs-uri cs(Referrer) cs-uri-query sc-status s-ruleName").unwrap();
        let line = format!(
            r#""11:00:06" "2026-03-10" "10:00:06" "203.0.113.7" "{AGENT}" "shop.example/a" "https://a.example/" "b=c" "200" """#
        );
        check(&incapsula, &line, "shop.example", "/a?b=c");
        let referrer = incapsula.read(line.as_bytes()).unwrap().referrer;
        assert_eq!(referrer.as_deref(), Some("https://a.example/"));
    }

    #[test]
    fn unpaired_quote_is_part_of_a_w3c_value() {
        let columns = Columns::from_directive(
            b"#Fields: date time c-ip cs(Cookie) cs-uri-stem cs-uri-query sc-status",
        )
        .unwrap();
        let line = columns
            .read(br#"2026-03-10 10:00:06 203.0.113.7 "a /b c" 200"#)
            .unwrap();
        assert_eq!(line.target, "/b?c\"");
    }

    #[test]
    fn iis_log_without_a_header_uses_the_default_columns() {
        let line = "2026-03-10 10:00:06 198.51.100.4 GET / - 443 - 203.0.113.7 Mozilla/5.0+(Windows+NT+10.0)+Chrome/126.0 - 200 0 0 85";
        check(
            &Columns::iis_default(line.as_bytes()).unwrap(),
            line,
            "",
            "/",
        );
        assert_eq!(Columns::iis_default(b"203.0.113.7 - - ["), None);
    }

    #[test]
    fn a_line_with_other_columns_is_not_read() {
        let columns =
            Columns::from_directive(b"#fields: date time c-ip cs-uri-stem sc-status").unwrap();
        for line in [
            "",
            "2026-03-10 10:00:06 203.0.113.7 /a",
            "2026-03-10 10:00:06 203.0.113.7 /a 200 more",
            "2026-03-10 now 203.0.113.7 /a 200",
        ] {
            assert_eq!(columns.read(line.as_bytes()), None, "{line}");
        }
        assert_eq!(Columns::from_directive(b"#Software: IIS"), None);
        assert_eq!(Columns::from_csv_header(b"\"a\",\"b\""), None);
    }

    #[test]
    fn columns_without_an_address_are_rejected_with_a_reason() {
        let columns = Columns::from_directive(b"#Fields: date time cs-uri-stem sc-status").unwrap();
        assert_eq!(columns.read(b"2026-03-10 10:00:06 /a 200"), None);
        let names = "no visitor's address in date, time, cs-uri-stem, sc-status";
        assert_eq!(columns.missing_fields(), Some(names));
    }

    #[test]
    fn quotes_protect_commas_and_quotes() {
        let check = |line: &str, expected: Option<&[&str]>| {
            let values = split_csv(line.as_bytes(), b',');
            let values: Option<Vec<&str>> = values
                .as_ref()
                .map(|values| values.iter().map(|value| &**value).collect());
            assert_eq!(values.as_deref(), expected, "{line}");
        };
        check(r#""a,b",c,"""d""","""#, Some(&["a,b", "c", "\"d\"", ""]));
        check(r#""a"b"#, None);
        check(r#""a"#, None);
    }
}
