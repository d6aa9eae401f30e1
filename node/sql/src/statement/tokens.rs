//! A statement as words and signs, each with its place in the text.

use std::ops::Range;

use datafusion::sql::sqlparser::{
    dialect::PostgreSqlDialect,
    tokenizer::{Location, Token, Tokenizer},
};

use crate::error::{Kind, Result};

/// Of a statement with its parameters, and of any message of the Postgres protocol.
pub(crate) const TEXT_BYTES_MAX: usize = 256 << 10;
/// Bounds the depth of a syntax tree, too.
const TOKENS_MAX: usize = 20_000;

/// Without blanks and comments.
pub(crate) struct Tokens<'a> {
    pub(crate) sql: &'a str,
    pub(crate) list: Vec<(Token, Range<usize>)>,
}

impl<'a> Tokens<'a> {
    pub(crate) fn of(sql: &'a str) -> Result<Self> {
        let too_long = || {
            Kind::Limit.error(format!(
                "a statement has at most {TEXT_BYTES_MAX} bytes and {TOKENS_MAX} words and signs"
            ))
        };
        if sql.len() > TEXT_BYTES_MAX {
            return Err(too_long());
        }
        let tokens = Tokenizer::new(&PostgreSqlDialect {}, sql).tokenize_with_location();
        let mut tokens = tokens.map_err(|error| Kind::Syntax.error(error))?;
        tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
        if tokens.len() > TOKENS_MAX {
            return Err(too_long());
        }
        let (mut signs, mut at) = (sql.chars(), Location::new(1, 1));
        let mut offset_of = |wanted: Location| {
            while at < wanted {
                at = match signs.next() {
                    Some('\n') => Location::new(at.line + 1, 1),
                    Some(_) => Location::new(at.line, at.column + 1),
                    None => wanted,
                };
            }
            sql.len() - signs.as_str().len()
        };
        let list = tokens.into_iter().map(|token| {
            let place = offset_of(token.span.start)..offset_of(token.span.end);
            (token.token, place)
        });
        let list = list.collect();
        Ok(Self { sql, list })
    }

    /// True when a parser ends soon even if it reads what is in brackets three times.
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

    /// The texts between semicolons that are not empty.
    pub(crate) fn statements(&self) -> Vec<&'a str> {
        let statements = self.list.split(|(token, _)| *token == Token::SemiColon);
        let statements = statements.filter_map(|tokens| {
            let ((_, first), (_, last)) = tokens.first().zip(tokens.last())?;
            self.sql.get(first.start..last.end)
        });
        statements.collect()
    }

    /// Each token as SQL understands it: words in lower case, what is quoted without its quotes.
    pub(crate) fn words(&self) -> Vec<String> {
        let word = |token: &Token| match token {
            Token::Word(word) if word.quote_style.is_none() => word.value.to_lowercase(),
            Token::Word(word) => word.value.clone(),
            Token::SingleQuotedString(text) => text.clone(),
            other => other.to_string(),
        };
        self.list.iter().map(|(token, _)| word(token)).collect()
    }

    /// The text from a token on.
    pub(crate) fn from(&self, token: usize) -> &'a str {
        let place = self.list.get(token);
        let text = place.and_then(|(_, place)| self.sql.get(place.start..));
        text.unwrap_or_default()
    }

    /// The text with others in place of some runs of tokens, which come in order. It stops growing when it is too long to
    /// be taken.
    pub(crate) fn replaced(&self, runs: impl Iterator<Item = (Range<usize>, String)>) -> String {
        let (mut text, mut done) = (String::new(), 0);
        for (run, other) in runs {
            let run = self.list.get(run).unwrap_or_default();
            if let Some(((_, first), (_, last))) = run.first().zip(run.last()) {
                text += self.sql.get(done..first.start).unwrap_or_default();
                text += &other;
                done = last.end;
            }
            if text.len() > TEXT_BYTES_MAX {
                break;
            }
        }
        text + self.sql.get(done..).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_end_at_semicolons_outside_of_texts_and_comments() {
        let sql = "select 'ü;\n''' -- ;\n; ;\r\n/* ; */ SELECT \"a;b\";";
        let statements = Tokens::of(sql).unwrap().statements();
        assert_eq!(statements, ["select 'ü;\n'''", "SELECT \"a;b\""]);
    }
}
