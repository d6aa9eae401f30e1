//! Recognizes the statements that the connection handles itself instead of passing them to the engine.

use super::{
    copy::{self, CopyOptions},
    prepare::{Execute, Prepare},
};
use crate::{
    catalog::settings::TIME_ZONE,
    error::{Result, SqlErrorKind},
    statement::tokens::Tokens,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Command {
    Empty,
    /// A statement for the engine.
    Query(String),
    /// A query whose rows are sent as `COPY` data.
    Copy(String, CopyOptions),
    Begin,
    /// `COMMIT` or `ROLLBACK`.
    End(&'static str),
    /// A statement that has no effect on a read-only database, with its command tag.
    NoOp(&'static str),
    /// A value of `None` restores the initial value.
    Set(String, Option<String>),
    /// Like `Set`, but only until the transaction ends.
    SetLocal(String, Option<String>),
    /// `SELECT set_config(…)`, which also returns the new value.
    SetConfig {
        name: String,
        value: String,
        is_local: bool,
    },
    Show(String),
    ShowAll,
    ResetAll,
    DiscardAll,
    Prepare(Prepare),
    /// The connection replaces this command with the query of the prepared statement.
    Execute(Execute),
    /// `None` deallocates all prepared statements.
    Deallocate(Option<String>),
    Declare {
        name: String,
        sql: String,
        /// True if the cursor outlives its transaction.
        is_held: bool,
    },
    /// `None` fetches all rows.
    Fetch(String, Option<usize>),
    /// `None` closes all cursors.
    Close(Option<String>),
}

impl Command {
    /// Classifies the text of one statement.
    pub(super) fn parse(sql: &str) -> Result<Self> {
        let tokens = Tokens::new(sql)?;
        let words = tokens.words();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let words = words.strip_suffix(&[";"]).unwrap_or(&words);
        let one_or_all = |name: &str| (name != "all").then(|| name.to_owned());
        Ok(match words {
            [] => Self::Empty,
            ["begin", ..] | ["start", "transaction", ..] => Self::Begin,
            ["commit" | "end", ..] => Self::End("COMMIT"),
            ["rollback", rest @ ..] if rest.contains(&"to") => Self::NoOp("ROLLBACK"),
            ["rollback" | "abort", ..] => Self::End("ROLLBACK"),
            ["savepoint", _] => Self::NoOp("SAVEPOINT"),
            ["release", ..] => Self::NoOp("RELEASE"),
            ["unlisten", _] => Self::NoOp("UNLISTEN"),
            ["set", "local", rest @ ..] => match Self::parse_set(rest) {
                Self::Set(name, value) => Self::SetLocal(name, value),
                other => other,
            },
            ["set", "session", rest @ ..] | ["set", rest @ ..] => Self::parse_set(rest),
            ["reset", "all"] => Self::ResetAll,
            ["reset", name @ ..] => Self::Set(setting_name(name), None),
            ["select", "set_config", arguments @ ..]
            | ["select", "pg_catalog", ".", "set_config", arguments @ ..]
                if let [
                    "(",
                    name,
                    ",",
                    value,
                    ",",
                    is_local @ ("true" | "false"),
                    ")",
                ] = arguments =>
            {
                Self::SetConfig {
                    name: (*name).to_owned(),
                    value: (*value).to_owned(),
                    is_local: *is_local == "true",
                }
            }
            ["copy", ..] if let Some((sql, options)) = copy::parse(&tokens, words)? => {
                Self::Copy(sql, options)
            }
            ["prepare", ..] => Self::Prepare(Prepare::parse(&tokens, words)?),
            ["execute", ..] => Self::Execute(Execute::parse(&tokens, words)?),
            ["show", "all"] => Self::ShowAll,
            ["show", name @ ..] => Self::Show(setting_name(name)),
            ["discard", "all"] => Self::DiscardAll,
            ["deallocate", .., name] => Self::Deallocate(one_or_all(name)),
            ["close", name] => Self::Close(one_or_all(name)),
            ["declare", name, rest @ ..] if rest.contains(&"for") => {
                let before = words.iter().take_while(|word| **word != "for").count();
                Self::Declare {
                    name: (*name).to_owned(),
                    sql: tokens.text_from(before + 1).to_owned(),
                    is_held: words
                        .array_windows()
                        .take(before)
                        .any(|pair| *pair == ["with", "hold"]),
                }
            }
            ["fetch", direction @ .., name] => {
                Self::Fetch((*name).to_owned(), fetch_count(direction)?)
            }
            _ => Self::Query(sql.to_owned()),
        })
    }

    fn parse_set(words: &[&str]) -> Self {
        let (name, value) = match words {
            ["time", "zone", value @ ..] => (TIME_ZONE, value),
            [name, "=" | "to", value @ ..] => (*name, value),
            _ => return Self::NoOp("SET"),
        };
        let is_explicit = !matches!(value, ["default" | "local"]);
        Self::Set(name.to_owned(), is_explicit.then(|| value.concat()))
    }
}

fn setting_name(words: &[&str]) -> String {
    match words {
        ["time", "zone"] => TIME_ZONE.to_owned(),
        ["transaction", "isolation", "level"] => "transaction_isolation".to_owned(),
        words => words.concat(),
    }
}

/// Parses the row count of a `FETCH`.
fn fetch_count(direction: &[&str]) -> Result<Option<usize>> {
    let words = direction
        .iter()
        .filter(|word| !["forward", "from", "in"].contains(word));
    let forward_only = || {
        SqlErrorKind::Invalid
            .error("cursors can only move forward; use FETCH [count | ALL] FROM name")
    };
    match words.copied().collect::<Vec<_>>().as_slice() {
        [] | ["next"] => Ok(Some(1)),
        ["all"] => Ok(None),
        [count] => count.parse().map(Some).map_err(|_| forward_only()),
        _ => Err(forward_only()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_distinguished_from_queries() {
        let check =
            |sql: &str, expected: Command| assert_eq!(Command::parse(sql).unwrap(), expected);
        let zone = |value: Option<&str>| Command::Set(TIME_ZONE.into(), value.map(Into::into));
        check("/* ping */ ;", Command::Empty);
        check(
            "SET SESSION TIME ZONE 'Asia/Tokyo';",
            zone(Some("Asia/Tokyo")),
        );
        check("set time zone local", zone(None));
        check(
            "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY",
            Command::NoOp("SET"),
        );
        check("ROLLBACK TO SAVEPOINT a", Command::NoOp("ROLLBACK"));
        check(
            "DECLARE \"C 1\" NO SCROLL CURSOR FOR SELECT 'for'",
            Command::Declare {
                name: "C 1".into(),
                sql: "SELECT 'for'".into(),
                is_held: false,
            },
        );
        check(
            "FETCH FORWARD 10 FROM c",
            Command::Fetch("c".into(), Some(10)),
        );
        check("SELECT 'begin'", Command::Query("SELECT 'begin'".into()));
        Command::parse("FETCH BACKWARD 1 FROM c").unwrap_err();
    }
}
