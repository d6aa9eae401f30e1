//! The statements `PREPARE` and `EXECUTE`, which share their prepared statements with the extended protocol.

use std::ops::Range;

use bytes::Bytes;
use datafusion::sql::sqlparser::tokenizer::Token;
use pgwire::api::Type;

use super::{command::Command, connection::Connection, parameter_types, values};
use crate::{
    error::{Result, SqlErrorKind},
    statement::tokens::Tokens,
};

/// `PREPARE name [(type, …)] AS query`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Prepare {
    name: String,
    types: Vec<Option<Type>>,
    sql: String,
}

/// `EXECUTE name [(argument, …)]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Execute {
    name: String,
    arguments: Vec<String>,
}

impl Prepare {
    pub(super) fn parse(tokens: &Tokens<'_>, words: &[&str]) -> Result<Self> {
        let invalid = || SqlErrorKind::Syntax.error("expected PREPARE name [(type, …)] AS query");
        let (items, end) = list_after_name(tokens).ok_or_else(invalid)?;
        let (Some(name), Some(["as", _, ..])) = (words.get(1), words.get(end..)) else {
            return Err(invalid());
        };
        let types = items.into_iter().map(|item| {
            let words = words.get(item).unwrap_or_default();
            match parameter_types::named_type(words) {
                None if words != ["unknown"] => Err(SqlErrorKind::NotSupported.error(format!(
                    "parameters of type {} are not supported",
                    words.join(" ")
                ))),
                kind => Ok(kind),
            }
        });
        Ok(Self {
            name: (*name).to_owned(),
            types: types.collect::<Result<_>>()?,
            sql: tokens.text_from(end + 1).to_owned(),
        })
    }
}

impl Execute {
    pub(super) fn parse(tokens: &Tokens<'_>, words: &[&str]) -> Result<Self> {
        let list = list_after_name(tokens).filter(|(_, end)| *end == words.len());
        let (Some(name), Some((items, _))) = (words.get(1), list) else {
            return Err(SqlErrorKind::Syntax.error("expected EXECUTE name [(argument, …)]"));
        };
        let text = |item: Range<usize>| {
            let item = tokens.list.get(item)?;
            let ((_, first), (_, last)) = item.first().zip(item.last())?;
            tokens.sql.get(first.start..last.end).map(str::to_owned)
        };
        Ok(Self {
            name: (*name).to_owned(),
            arguments: items.into_iter().filter_map(text).collect(),
        })
    }
}

/// Returns the token range of each item of the optional list that follows the name, and the index of the next token.
/// Returns `None` if the list is not closed or has an empty item.
fn list_after_name(tokens: &Tokens<'_>) -> Option<(Vec<Range<usize>>, usize)> {
    const OPENING: usize = 2;
    if !matches!(tokens.list.get(OPENING), Some((Token::LParen, _))) {
        return Some((Vec::new(), OPENING));
    }
    let (mut items, mut start, mut depth) = (Vec::new(), OPENING + 1, 0_usize);
    for (index, (token, _)) in tokens.list.iter().enumerate().skip(OPENING + 1) {
        match token {
            Token::Comma | Token::RParen if depth == 0 => {
                items.push((start < index).then_some(start..index)?);
                start = index + 1;
                if *token == Token::RParen {
                    return Some((items, start));
                }
            }
            Token::LParen | Token::LBracket => depth += 1,
            Token::RParen | Token::RBracket => depth = depth.checked_sub(1)?,
            _ => {}
        }
    }
    None
}

/// Converts an argument of `EXECUTE` to an expression of its parameter's type.
fn typed_argument(argument: &str, kind: Option<&Type>) -> Result<String> {
    let as_text_parameter =
        |text: &str| values::expression(Some(&Bytes::copy_from_slice(text.as_bytes())), 0, kind);
    let tokens = Tokens::new(argument)?;
    // The argument is copied to each use of its parameter, where such a function would return another value.
    let is_volatile = |token: &Token| {
        let names = ["random", "uuid", "gen_random_uuid", "clock_timestamp"];
        matches!(token, Token::Word(word) if names.iter().any(|name| word.value.eq_ignore_ascii_case(name)))
    };
    if tokens.list.iter().any(|(token, _)| is_volatile(token)) {
        return Err(SqlErrorKind::NotSupported
            .error("an argument of EXECUTE cannot call a volatile function"));
    }
    match (tokens.list.as_slice(), kind) {
        ([(Token::SingleQuotedString(text), _)], _) => as_text_parameter(text),
        // A cast to `NUMERIC` would keep only ten decimals.
        ([(Token::Number(..), _)], Some(&Type::NUMERIC)) => as_text_parameter(argument),
        ([(Token::Minus, _), (Token::Number(digits, _), _)], Some(&Type::NUMERIC)) => {
            as_text_parameter(&format!("-{digits}"))
        }
        (_, Some(&Type::TEXT)) => Ok(format!("CAST(({argument}) AS TEXT)")),
        _ => Ok(values::with_cast(&format!("({argument})"), kind)),
    }
}

impl Connection {
    /// Stores a statement. Fails if its name is in use or if it is not a valid query.
    pub(super) async fn prepare(&mut self, Prepare { name, types, sql }: Prepare) -> Result<()> {
        if name.is_empty() || !matches!(Command::parse(&sql)?, Command::Query(_)) {
            return Err(SqlErrorKind::Syntax.error("PREPARE requires a name and a query"));
        }
        if self.prepared.contains_key(&name) {
            return Err(SqlErrorKind::DuplicateStatement
                .error(format!("prepared statement {name:?} already exists")));
        }
        self.add_statement(name.clone(), sql, types)?;
        match self.plan_statement(&name).await {
            // Some functions can only be planned with the values of their arguments.
            Err(error)
                if error.kind == SqlErrorKind::Invalid
                    && !self.statement(&name)?.types.is_empty() =>
            {
                Ok(())
            }
            Err(error) => {
                self.prepared.remove(&name);
                Err(error)
            }
            Ok(_) => Ok(()),
        }
    }

    /// Classifies a statement. `EXECUTE` becomes the query that it runs.
    pub(super) fn command(&self, sql: &str) -> Result<Command> {
        let Execute { name, arguments } = match Command::parse(sql)? {
            Command::Execute(execute) => execute,
            command => return Ok(command),
        };
        let prepared = self.statement(&name)?;
        if arguments.len() != prepared.types.len() {
            return Err(SqlErrorKind::Syntax.error(format!(
                "prepared statement {name:?} requires {} parameters, but {} were supplied",
                prepared.types.len(),
                arguments.len()
            )));
        }
        let typed = arguments.iter().zip(&prepared.types);
        let typed = typed.map(|(argument, kind)| typed_argument(argument, kind.as_ref()));
        match Command::parse(&prepared.bound(&typed.collect::<Result<Vec<_>>>()?)?)? {
            query @ Command::Query(_) => Ok(query),
            _ => Err(SqlErrorKind::NotSupported.error("EXECUTE can only run a query")),
        }
    }
}
