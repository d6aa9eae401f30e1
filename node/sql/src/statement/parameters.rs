//! Parameters become literals in the text. A prepared statement is then no more than its text, and its values prune like
//! any others.

use datafusion::{
    arrow::datatypes::DataType, common::ScalarValue, sql::sqlparser::tokenizer::Token,
};

use super::tokens::Tokens;
use crate::error::{Kind, Result};

/// The protocol counts them in 16 bits.
const PARAMETERS_MAX: usize = u16::MAX as usize;

/// The placeholders `$1` and `?`: the position of each token, and of its parameter.
fn placeholders<'a>(tokens: &'a Tokens<'_>) -> impl Iterator<Item = (usize, usize)> + 'a {
    let mut unnumbered = 0..;
    let numbers = tokens.list.iter().map(move |(token, _)| match token {
        Token::Question => unnumbered.next(),
        Token::Placeholder(name) if name == "?" => unnumbered.next(),
        Token::Placeholder(name) => name
            .strip_prefix('$')?
            .parse::<usize>()
            .ok()?
            .checked_sub(1),
        _ => None,
    });
    let found = numbers.enumerate();
    found.filter_map(|(token, number)| Some((token, number.filter(|it| *it < PARAMETERS_MAX)?)))
}

/// How many parameters a statement takes.
pub(crate) fn count(tokens: &Tokens<'_>) -> usize {
    let numbers = placeholders(tokens).map(|(_, number)| number + 1);
    numbers.max().unwrap_or_default()
}

/// The statement with these expressions for its placeholders.
pub(crate) fn bind(sql: &str, expressions: &[String]) -> Result<String> {
    let tokens = Tokens::of(sql)?;
    let (taken, given) = (count(&tokens), expressions.len());
    if taken > given {
        return Err(Kind::Invalid.error(format!(
            "the statement takes {taken} parameters and got {given}"
        )));
    }
    let runs = placeholders(&tokens).filter_map(|(token, number)| {
        Some((token..token + 1, format!(" {} ", expressions.get(number)?)))
    });
    Ok(tokens.replaced(runs))
}

/// A text as a literal.
pub(crate) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// A value as an expression.
pub(crate) fn literal(value: &ScalarValue) -> Result<String> {
    if value.is_null() {
        return Ok("NULL".to_owned());
    }
    if let ScalarValue::List(list) = value {
        let values = list.value(0);
        let elements =
            (0..values.len()).map(|at| literal(&ScalarValue::try_from_array(&values, at)?));
        let elements: Vec<String> = elements.collect::<Result<_>>()?;
        return Ok(format!("ARRAY[{}]", elements.join(", ")));
    }
    let text = value.cast_to(&DataType::Utf8)?;
    let text = quoted(text.try_as_str().flatten().unwrap_or_default());
    Ok(match value.data_type() {
        DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => text,
        kind if kind.is_integer() => format!("({value})"),
        kind => format!("arrow_cast({text}, {})", quoted(&kind.to_string())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parameter_stays_text_whatever_it_says() {
        let hostile = quoted("x' OR '1'='1 \\' $2");
        let bound = bind("SELECT '$1', $1 -- $2\n, $2", &[hostile, "(-1)".to_owned()]).unwrap();
        let words = Tokens::of(&bound).unwrap().words();
        let expected = [
            "select",
            "$1",
            ",",
            "x' OR '1'='1 \\' $2",
            ",",
            "(",
            "-",
            "1",
            ")",
        ];
        assert_eq!(words, expected);
        bind("SELECT $2", &["1".to_owned()]).unwrap_err();
    }
}
