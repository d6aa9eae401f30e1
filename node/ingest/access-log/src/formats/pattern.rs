//! Custom formats in the syntax of Apache's `LogFormat` or nginx's `log_format`.

use std::str::FromStr;

use jiff::{
    Timestamp,
    fmt::strtime,
    tz::{Offset, TimeZone},
};
use memchr::memmem;
use ringtail_proto::UnixMillis;

use crate::{
    Line,
    field::Field,
    line_builder::LineBuilder,
    request_kind::Header,
    text::{split_quoted, text, unescaped},
    time::parse_time,
};

/// The maximum length of a pattern.
const PATTERN_BYTES_MAX: usize = 4 << 10;
const CONTENT_TYPE: Field = Field::Header(Header::ContentType);

/// A custom log format: the sequence of literals and fields in a line.
#[derive(Clone, Debug, PartialEq)]
pub struct LogPattern {
    tokens: Vec<Token>,
    has_status: bool,
    /// The `strftime` format of a custom time, with its parts joined by spaces.
    time_format: String,
}

#[derive(Clone, Debug, PartialEq)]
enum Token {
    Literal(String),
    /// A part of the time, as a `strftime` format.
    TimePart(String),
    /// A field, or `None` for a value that is skipped.
    Field(Option<Field>),
}

/// The reason why a pattern cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogPatternError {
    /// The pattern exceeds the maximum length.
    TooLong,
    /// The pattern has no time.
    NoTime,
    /// The pattern has no request or target.
    NoRequest,
    /// The pattern has no client address.
    NoAddress,
    /// Two fields are adjacent without a separator.
    NoSeparator,
    /// The time format is incomplete or has unknown directives.
    UnknownTime,
}

impl std::fmt::Display for LogPatternError {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(match self {
            Self::TooLong => "the format is longer than 4096 bytes",
            Self::NoTime => "the format has no time; add %t, or $time_local, $time_iso8601 or $msec",
            Self::NoRequest => "the format has no request; add %r or %U, or $request or $request_uri",
            Self::NoAddress => {
                "the format has no address; add %h or %{X-Forwarded-For}i, or $remote_addr or \
                 $http_x_forwarded_for"
            }
            Self::NoSeparator => "the format has two adjacent fields without a separator",
            Self::UnknownTime => {
                "the time in the format needs a full date and time of day, and only known strftime directives"
            }
        })
    }
}

impl std::error::Error for LogPatternError {}

impl FromStr for LogPattern {
    type Err = LogPatternError;

    /// Parses `%h %l %u %t "%r" %>s %b` or `$remote_addr - [$time_local] "$request" $status`, alone or as a complete
    /// configuration directive.
    fn from_str(written: &str) -> Result<Self, LogPatternError> {
        if written.len() > PATTERN_BYTES_MAX {
            return Err(LogPatternError::TooLong);
        }
        let format = extract_format(written);
        let mut tokens = if format.contains('$') && !format.contains("%h") {
            parse_nginx(&format)
        } else {
            parse_apache(&format)
        };
        // `%U%q` and `$uri$is_args$args` are one target.
        tokens.dedup_by(|next, token| {
            is_target(token) && matches!(next, Token::Field(None | Some(Field::Query)))
        });
        let has = |alternatives: &[Field]| {
            let is_match = |token: &Token| matches!(token, Token::Field(Some(field)) if alternatives.contains(field));
            tokens.iter().any(is_match)
        };
        let time_format = join_time_parts(&tokens);
        if !time_format.is_empty() && !is_complete_time_format(&time_format) {
            return Err(LogPatternError::UnknownTime);
        }
        if time_format.is_empty() && !has(&[Field::Time]) {
            return Err(LogPatternError::NoTime);
        }
        if !has(&[Field::Request]) && !tokens.iter().any(is_target) {
            return Err(LogPatternError::NoRequest);
        }
        if !has(&[Field::Address, Field::Peer, Field::Forwarded]) {
            return Err(LogPatternError::NoAddress);
        }
        // A target begins with a slash.
        let is_unseparated = |pair: &[Token]| match pair {
            [first, second] => !is_literal(first) && !is_literal(second) && !is_target(second),
            _ => false,
        };
        if tokens.windows(2).any(is_unseparated) {
            return Err(LogPatternError::NoSeparator);
        }
        Ok(Self {
            has_status: has(&[Field::Status]),
            tokens,
            time_format,
        })
    }
}

fn is_literal(token: &Token) -> bool {
    matches!(token, Token::Literal(_))
}

fn is_target(token: &Token) -> bool {
    matches!(
        token,
        Token::Field(Some(Field::Target | Field::RequestedTarget))
    )
}

/// Joins the parts of the time format with spaces.
fn join_time_parts(tokens: &[Token]) -> String {
    let parts = tokens.iter().filter_map(|token| match token {
        Token::TimePart(part) => Some(part.as_str()),
        _ => None,
    });
    parts.collect::<Vec<_>>().join(" ")
}

/// Returns true if a time written in this format can be parsed back.
fn is_complete_time_format(time_format: &str) -> bool {
    let written = strtime::format(time_format, &Timestamp::UNIX_EPOCH.to_zoned(TimeZone::UTC));
    written.is_ok_and(|written| parse_custom_time(time_format, &written).is_some())
}

/// Parses a time in a `strftime` format. A time without a zone is UTC.
fn parse_custom_time(time_format: &str, written: &str) -> Option<UnixMillis> {
    let parsed = strtime::parse(time_format, written).ok()?;
    let timestamp = parsed.to_timestamp().ok().or_else(|| {
        let civil = parsed.to_datetime().ok()?;
        Offset::UTC.to_timestamp(civil).ok()
    })?;
    Some(UnixMillis(timestamp.as_millisecond()))
}

/// Returns the quoted format of `LogFormat "…" name` or `log_format name '…' '…';`. Other text is taken as the format
/// itself.
fn extract_format(written: &str) -> String {
    let written = written.trim();
    let (directive, rest) = written.split_once(char::is_whitespace).unwrap_or_default();
    let format = if directive.eq_ignore_ascii_case("log_format") {
        let quote = rest
            .chars()
            .find(|character| matches!(character, '\'' | '"'));
        rest.split(quote.unwrap_or('\''))
            .skip(1)
            .step_by(2)
            .collect()
    } else if directive.eq_ignore_ascii_case("LogFormat") {
        split_quoted(rest.trim_start().as_bytes())
            .map_or_else(String::new, |(inner, _)| text(inner).into_owned())
    } else {
        written.to_owned()
    };
    format.replace("\\\"", "\"").replace("\\t", "\t")
}

fn push_literal(tokens: &mut Vec<Token>, suffix: &str) {
    match tokens.last_mut() {
        _ if suffix.is_empty() => {}
        Some(Token::Literal(literal)) => literal.push_str(suffix),
        _ => tokens.push(Token::Literal(suffix.to_owned())),
    }
}

fn parse_nginx(format: &str) -> Vec<Token> {
    let mut parts = format.split('$');
    let mut tokens = Vec::new();
    push_literal(&mut tokens, parts.next().unwrap_or_default());
    for part in parts {
        let ends_name = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        let (name, rest) = match part.strip_prefix('{').and_then(|part| part.split_once('}')) {
            Some(braced) => braced,
            None => part.split_at(part.find(ends_name).unwrap_or(part.len())),
        };
        tokens.push(Token::Field(Field::from_name(name)));
        push_literal(&mut tokens, rest);
    }
    tokens
}

fn parse_apache(format: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    let mut rest = format;
    while let Some((literal, directive)) = rest.split_once('%') {
        push_literal(&mut tokens, literal);
        // Skip the modifiers that select statuses, or the original or final request.
        let is_condition = |letter: char| matches!(letter, '<' | '>' | '!' | ',' | '0'..='9');
        let directive = directive.trim_start_matches(is_condition);
        let (name, directive) = match directive
            .strip_prefix('{')
            .and_then(|rest| rest.split_once('}'))
        {
            Some((name, directive)) => (name, directive),
            None => ("", directive),
        };
        let mut letters = directive.chars();
        let letter = letters.next();
        rest = letters.as_str();
        let field = match letter {
            Some('%') => {
                push_literal(&mut tokens, "%");
                continue;
            }
            Some('t') if name.is_empty() => {
                push_literal(&mut tokens, "[");
                tokens.push(Token::Field(Some(Field::Time)));
                push_literal(&mut tokens, "]");
                continue;
            }
            Some('t') => {
                tokens.push(time_token(name));
                continue;
            }
            Some('h' | 'a') => Some(Field::Address),
            Some('v' | 'V') => Some(Field::Host),
            Some('r') => Some(Field::Request),
            Some('m') => Some(Field::Method),
            Some('U') => Some(Field::Target),
            Some('q') => Some(Field::Query),
            Some('s') => Some(Field::Status),
            Some('i') => Field::from_name(name),
            Some('o') => Field::from_name(name).filter(|field| *field == CONTENT_TYPE),
            _ => None,
        };
        tokens.push(Token::Field(field));
    }
    push_literal(&mut tokens, rest);
    tokens
}

/// Converts a `%{…}t` directive. `sec`, `msec` and `usec` are Unix times. Anything else is a `strftime` format,
/// possibly in several parts: `%{%d/%b/%Y:%T}t.%{msec_frac}t %{%z}t`.
fn time_token(name: &str) -> Token {
    let name = name.strip_prefix("begin:").unwrap_or(name);
    let name = name.strip_prefix("end:").unwrap_or(name);
    match name {
        "sec" | "msec" | "usec" => Token::Field(Some(Field::Time)),
        "msec_frac" | "usec_frac" => Token::TimePart("%f".to_owned()),
        // Expand the locale-dependent directives as in the C locale, which servers use.
        _ => Token::TimePart(
            name.replace("%c", "%a %b %e %T %Y")
                .replace("%x", "%D")
                .replace("%X", "%T")
                .replace("%r", "%I:%M:%S %p"),
        ),
    }
}

impl LogPattern {
    /// Parses a line. Text after the last token is ignored.
    pub(crate) fn read<'a>(&self, line: &'a [u8]) -> Option<Line<'a>> {
        let mut builder = LineBuilder::default();
        if !self.has_status {
            builder.set(Field::Status, "200".into());
        }
        let mut rest = line;
        let mut time_parts = String::new();
        let mut tokens = self.tokens.iter().peekable();
        let mut is_quoted = false;
        while let Some(token) = tokens.next() {
            match token {
                Token::Literal(literal) => {
                    rest = rest.strip_prefix(literal.as_bytes())?;
                    is_quoted = literal.ends_with('"');
                }
                Token::TimePart(part) => {
                    let end = match tokens.peek() {
                        Some(Token::Literal(next)) => time_part_end(rest, next, part)?,
                        _ => rest.len(),
                    };
                    let (value, after) = rest.split_at_checked(end)?;
                    rest = after;
                    time_parts.extend((!time_parts.is_empty()).then_some(' '));
                    time_parts.push_str(&text(value));
                }
                Token::Field(field) => {
                    let end = match tokens.peek() {
                        Some(Token::Literal(next)) => value_end(rest, next, *field, is_quoted)?,
                        Some(_) => memchr::memchr(b'/', rest)?,
                        None if *field == Some(Field::Status) => {
                            memchr::memchr(b' ', rest).unwrap_or(rest.len())
                        }
                        None => rest.len(),
                    };
                    let (value, after) = rest.split_at_checked(end)?;
                    rest = after;
                    if let Some(field) = field {
                        builder.set(*field, unescaped(value));
                    }
                }
            }
        }
        if !self.time_format.is_empty() {
            builder.time = parse_custom_time(&self.time_format, &time_parts);
        }
        builder.finish()
    }
}

/// Returns the end of a time part. The following literal may also occur inside the part.
fn time_part_end(rest: &[u8], next: &str, part: &str) -> Option<usize> {
    memmem::find_iter(rest, next.as_bytes()).find(|end| {
        let value = rest.get(..*end).unwrap_or_default();
        strtime::parse(part, text(value).as_bytes()).is_ok()
    })
}

/// Returns the end of a value, which is where the next literal begins.
fn value_end(rest: &[u8], next: &str, field: Option<Field>, is_quoted: bool) -> Option<usize> {
    if is_quoted && next.starts_with('"') {
        let mut is_escaped = false;
        return rest.iter().position(|byte| {
            let is_end = *byte == b'"' && !is_escaped;
            is_escaped = *byte == b'\\' && !is_escaped;
            is_end
        });
    }
    let mut ends = memmem::find_iter(rest, next.as_bytes());
    match field {
        Some(Field::Time) => ends.find(|end| {
            let value = rest.get(..*end);
            value.and_then(parse_time).is_some()
        }),
        // A list of addresses has spaces after its commas.
        Some(Field::Address | Field::Peer | Field::Forwarded) => {
            ends.find(|end| !rest.get(..*end).is_some_and(|value| value.ends_with(b",")))
        }
        // A content type has a space before its parameters.
        Some(CONTENT_TYPE) => {
            ends.find(|end| !rest.get(..*end).is_some_and(|value| value.ends_with(b";")))
        }
        _ => ends.next(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: UnixMillis = UnixMillis(1_773_136_800_000);

    #[track_caller]
    fn check(format: &str, line: &str, expected: (&str, &str, &str)) {
        let pattern: LogPattern = format.parse().unwrap();
        let line = pattern.read(line.as_bytes()).unwrap();
        assert_eq!(line.time.0 / 1000, TIME.0 / 1000, "{format}");
        let address = line.address.unwrap().to_string();
        let agent = line.user_agent.as_deref().unwrap_or("none");
        assert_eq!((&*address, &*line.target, agent), expected, "{format}");
    }

    #[test]
    fn apache_and_nginx_syntax_is_supported() {
        check(
            r#"%h %l %u %t "%r" %>s %b "%{Referer}i" "%{User-Agent}i""#,
            r#"192.0.2.1 - two words [10/Mar/2026:10:00:00 +0000] "GET /\"a\" HTTP/1.1" 200 17 "-" "Firefox \"x\"""#,
            ("192.0.2.1", "/\"a\"", "Firefox \"x\""),
        );
        check(
            r#"LogFormat "%{X-Forwarded-For}i %D %t \"%m %U%q\" %s" mine"#,
            r#"8.8.8.8, 10.0.0.2 1234 [10/Mar/2026:10:00:00 +0000] "GET /a?b" 200"#,
            ("8.8.8.8", "/a?b", "none"),
        );
        check(
            r#"%a [%{%d/%b/%Y:%T}t.%{msec_frac}t %{%z}t] "%r""#,
            r#"192.0.2.1 [10/Mar/2026:10:00:00.123 +0000] "GET / HTTP/1.1" and more"#,
            ("192.0.2.1", "/", "none"),
        );
        for (time, written) in [
            ("%{%d.%m.%Y %H:%M:%S}t", "10.03.2026 10:00:00"),
            (
                "%{%m/%d/%Y %I:%M:%S %p %z}t",
                "03/10/2026 11:00:00 AM +0100",
            ),
            ("%{%c}t", "Tue Mar 10 10:00:00 2026"),
            ("%{%Y-%m-%d}t;%{%H:%M:%S}t", "2026-03-10;10:00:00"),
        ] {
            check(
                &format!(r#"%h - {time} "%r" %>s"#),
                &format!(r#"192.0.2.1 - {written} "GET /a HTTP/1.1" 200"#),
                ("192.0.2.1", "/a", "none"),
            );
        }
        check(
            r#"log_format main "$remote_addr $time_iso8601 $scheme://$host$request_uri $status";"#,
            "192.0.2.1 2026-03-10T10:00:00Z https://shop.example/a?b 200",
            ("192.0.2.1", "/a?b", "none"),
        );
        check(
            r"%{sec}t|%a|%m|%U|%>s",
            "1773136800|192.0.2.1|GET|/a b|200",
            ("192.0.2.1", "/a b", "none"),
        );
        check(
            r#"log_format main '$remote_addr - $remote_user [$time_local] "$request" '
                               '$status $body_bytes_sent "$http_user_agent" "$http_x_forwarded_for"';"#,
            r#"10.0.0.2 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 17 "Firefox" "8.8.8.8""#,
            ("8.8.8.8", "/a", "Firefox"),
        );
        check(
            "${msec}\t$remote_addr\t$request_uri\t$http_user_agent",
            "1773136800.250\t192.0.2.1\t/a\tFirefox 140",
            ("192.0.2.1", "/a", "Firefox 140"),
        );
    }

    #[test]
    fn unusable_pattern_is_rejected() {
        let check = |format: &str, expected: LogPatternError| {
            assert_eq!(format.parse::<LogPattern>(), Err(expected), "{format}");
        };
        check("", LogPatternError::NoTime);
        check("%h \"%r\"", LogPatternError::NoTime);
        check("%h %t", LogPatternError::NoRequest);
        check("%h %{%H:%M}t \"%r\"", LogPatternError::UnknownTime);
        check("%h %{%Q!}t \"%r\"", LogPatternError::UnknownTime);
        check("%t \"%r\"", LogPatternError::NoAddress);
        check("$remote_addr$msec $request", LogPatternError::NoSeparator);
        check(&"x".repeat(5_000), LogPatternError::TooLong);
    }

    #[test]
    fn line_in_another_format_is_rejected() {
        let pattern: LogPattern = "%h %t \"%r\" %>s".parse().unwrap();
        for line in [
            "",
            "x",
            "192.0.2.1 [now] \"GET / HTTP/1.1\" 200",
            "192.0.2.1 [10/Mar/2026:10:00:00 +0000] \"GET /",
        ] {
            assert_eq!(pattern.read(line.as_bytes()), None, "{line}");
        }
    }
}
