//! The tokens of a statement and their positions in its text.

use std::ops::Range;

use datafusion::sql::sqlparser::{
    dialect::PostgreSqlDialect,
    tokenizer::{Location, Token, Tokenizer},
};

use crate::error::{Result, SqlErrorKind};

/// The maximum size of a statement with its parameters, and of any Postgres protocol message.
pub(crate) const TEXT_BYTES_MAX: usize = 256 << 10;
/// The maximum number of tokens. This also bounds the depth of the syntax tree.
const TOKENS_MAX: usize = 20_000;

/// The tokens of a statement, without whitespace and comments.
pub(crate) struct Tokens<'a> {
    pub(crate) sql: &'a str,
    pub(crate) list: Vec<(Token, Range<usize>)>,
}

impl<'a> Tokens<'a> {
    pub(crate) fn new(sql: &'a str) -> Result<Self> {
        let too_long = || {
            SqlErrorKind::Limit.error(format!(
                "a statement can have at most {TEXT_BYTES_MAX} bytes and {TOKENS_MAX} tokens"
            ))
        };
        if sql.len() > TEXT_BYTES_MAX {
            return Err(too_long());
        }
        let tokens = Tokenizer::new(&PostgreSqlDialect {}, sql).tokenize_with_location();
        let mut tokens = tokens.map_err(|error| SqlErrorKind::Syntax.error(error))?;
        tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
        if tokens.len() > TOKENS_MAX {
            return Err(too_long());
        }
        let (mut characters, mut location) = (sql.chars(), Location::new(1, 1));
        let mut offset_of = |target: Location| {
            while location < target {
                location = match characters.next() {
                    Some('\n') => Location::new(location.line + 1, 1),
                    Some(_) => Location::new(location.line, location.column + 1),
                    None => target,
                };
            }
            sql.len() - characters.as_str().len()
        };
        let list = tokens.into_iter().map(|token| {
            let byte_range = offset_of(token.span.start)..offset_of(token.span.end);
            (token.token, byte_range)
        });
        let list = list.collect();
        Ok(Self { sql, list })
    }

    /// Returns true if parsing is fast even for a parser that reads the contents of each bracket three times.
    pub(crate) fn is_shallow(&self) -> bool {
        const READINGS_MAX: u64 = 1 << 20;
        let mut depth = 0_u32;
        let readings = self.list.iter().map(|(token, _)| {
            match token {
                Token::LParen | Token::LBracket | Token::LBrace => depth += 1,
                Token::RParen | Token::RBracket | Token::RBrace => depth = depth.saturating_sub(1),
                _ => {}
            }
            3_u64.saturating_pow(depth)
        });
        readings.fold(0, u64::saturating_add) <= READINGS_MAX
    }

    /// Returns the non-empty statements between semicolons.
    pub(crate) fn statements(&self) -> Vec<&'a str> {
        let statements = self.list.split(|(token, _)| *token == Token::SemiColon);
        let statements = statements.filter_map(|tokens| {
            let ((_, first), (_, last)) = tokens.first().zip(tokens.last())?;
            self.sql.get(first.start..last.end)
        });
        statements.collect()
    }

    /// Returns each token in normalized form: unquoted words in lowercase, and quoted text without its quotes.
    pub(crate) fn words(&self) -> Vec<String> {
        let word = |token: &Token| match token {
            Token::Word(word) if word.quote_style.is_none() => word.value.to_lowercase(),
            Token::Word(word) => word.value.clone(),
            Token::SingleQuotedString(text) => text.clone(),
            replacement => replacement.to_string(),
        };
        self.list.iter().map(|(token, _)| word(token)).collect()
    }

    /// Returns the text starting at a token.
    pub(crate) fn text_from(&self, token: usize) -> &'a str {
        let byte_range = self.list.get(token);
        let text = byte_range.and_then(|(_, byte_range)| self.sql.get(byte_range.start..));
        text.unwrap_or_default()
    }

    /// Returns the text with ranges of tokens replaced. The ranges must be in order. Replacing stops once the text
    /// exceeds the size limit.
    pub(crate) fn replaced(&self, runs: impl Iterator<Item = (Range<usize>, String)>) -> String {
        let (mut text, mut copied_until) = (String::new(), 0);
        for (run, replacement) in runs {
            let run = self.list.get(run).unwrap_or_default();
            if let Some(((_, first), (_, last))) = run.first().zip(run.last()) {
                text += self.sql.get(copied_until..first.start).unwrap_or_default();
                text += &replacement;
                copied_until = last.end;
            }
            if text.len() > TEXT_BYTES_MAX {
                break;
            }
        }
        text + self.sql.get(copied_until..).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn semicolons_in_strings_and_comments_do_not_end_a_statement() {
        let sql = "select 'ü;\n''' -- ;\n; ;\r\n/* ; */ SELECT \"a;b\";";
        let statements = Tokens::new(sql).unwrap().statements();
        assert_eq!(statements, ["select 'ü;\n'''", "SELECT \"a;b\""]);
    }
}
