//! The statements that are about the connection, and not for the engine.

use crate::{
    catalog::settings::TIME_ZONE,
    error::{Kind, Result},
    statement::tokens::Tokens,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Command {
    Empty,
    /// For the engine.
    Query(String),
    Begin,
    /// `COMMIT` or `ROLLBACK`.
    End(&'static str),
    /// What has no effect where nothing is written, with its tag.
    Nothing(&'static str),
    /// None is the value at the beginning.
    Set(String, Option<String>),
    /// The same until the transaction ends.
    SetLocal(String, Option<String>),
    Show(String),
    ResetAll,
    DiscardAll,
    /// None for all prepared statements.
    Deallocate(Option<String>),
    Declare {
        name: String,
        sql: String,
        /// It outlives its transaction.
        is_held: bool,
    },
    /// None for all rows.
    Fetch(String, Option<usize>),
    /// None for all cursors.
    Close(Option<String>),
}

impl Command {
    /// Of the text of one statement.
    pub(super) fn of(sql: &str) -> Result<Self> {
        let tokens = Tokens::of(sql)?;
        let words = tokens.words();
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let words = words.strip_suffix(&[";"]).unwrap_or(&words);
        let one_or_all = |name: &str| (name != "all").then(|| name.to_owned());
        Ok(match words {
            [] => Self::Empty,
            ["begin", ..] | ["start", "transaction", ..] => Self::Begin,
            ["commit" | "end", ..] => Self::End("COMMIT"),
            ["rollback", rest @ ..] if rest.contains(&"to") => Self::Nothing("ROLLBACK"),
            ["rollback" | "abort", ..] => Self::End("ROLLBACK"),
            ["savepoint", _] => Self::Nothing("SAVEPOINT"),
            ["release", ..] => Self::Nothing("RELEASE"),
            ["unlisten", _] => Self::Nothing("UNLISTEN"),
            ["set", "local", rest @ ..] => match Self::set(rest) {
                Self::Set(name, value) => Self::SetLocal(name, value),
                other => other,
            },
            ["set", "session", rest @ ..] | ["set", rest @ ..] => Self::set(rest),
            ["reset", "all"] => Self::ResetAll,
            ["reset", name @ ..] => Self::Set(setting(name), None),
            ["show", name @ ..] => Self::Show(setting(name)),
            ["discard", "all"] => Self::DiscardAll,
            ["deallocate", .., name] => Self::Deallocate(one_or_all(name)),
            ["close", name] => Self::Close(one_or_all(name)),
            ["declare", name, rest @ ..] if rest.contains(&"for") => {
                let before = words.iter().take_while(|word| **word != "for").count();
                Self::Declare {
                    name: (*name).to_owned(),
                    sql: tokens.from(before + 1).to_owned(),
                    is_held: words
                        .array_windows()
                        .take(before)
                        .any(|pair| *pair == ["with", "hold"]),
                }
            }
            ["fetch", how @ .., name] => Self::Fetch((*name).to_owned(), rows(how)?),
            _ => Self::Query(sql.to_owned()),
        })
    }

    fn set(words: &[&str]) -> Self {
        let (name, value) = match words {
            ["time", "zone", value @ ..] => (TIME_ZONE, value),
            [name, "=" | "to", value @ ..] => (*name, value),
            _ => return Self::Nothing("SET"),
        };
        let is_own = !matches!(value, ["default" | "local"]);
        Self::Set(name.to_owned(), is_own.then(|| value.concat()))
    }
}

fn setting(words: &[&str]) -> String {
    match words {
        ["time", "zone"] => TIME_ZONE.to_owned(),
        ["transaction", "isolation", "level"] => "transaction_isolation".to_owned(),
        words => words.concat(),
    }
}

/// How many rows a `FETCH` wants.
fn rows(how: &[&str]) -> Result<Option<usize>> {
    let said = how
        .iter()
        .filter(|word| !["forward", "from", "in"].contains(word));
    let forward = || Kind::Invalid.error("cursors only go forward: FETCH [count | ALL] FROM name");
    match said.copied().collect::<Vec<_>>().as_slice() {
        [] | ["next"] => Ok(Some(1)),
        ["all"] => Ok(None),
        [count] => count.parse().map(Some).map_err(|_| forward()),
        _ => Err(forward()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_told_from_queries() {
        let check = |sql: &str, expect: Command| assert_eq!(Command::of(sql).unwrap(), expect);
        let zone = |value: Option<&str>| Command::Set(TIME_ZONE.into(), value.map(Into::into));
        check("/* ping */ ;", Command::Empty);
        check(
            "SET SESSION TIME ZONE 'Asia/Tokyo';",
            zone(Some("Asia/Tokyo")),
        );
        check("set time zone local", zone(None));
        check(
            "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY",
            Command::Nothing("SET"),
        );
        check("ROLLBACK TO SAVEPOINT a", Command::Nothing("ROLLBACK"));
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
        Command::of("FETCH BACKWARD 1 FROM c").unwrap_err();
    }
}
