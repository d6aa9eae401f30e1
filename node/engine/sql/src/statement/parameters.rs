//! Substitutes parameters into the statement text as literals. A prepared statement is therefore only its text, and
//! parameter values prune scans like any other literal.

use datafusion::{
    arrow::datatypes::DataType, common::ScalarValue, sql::sqlparser::tokenizer::Token,
};

use super::tokens::Tokens;
use crate::error::{Result, SqlErrorKind};

/// The protocol stores the parameter count in 16 bits.
const PARAMETERS_MAX: usize = u16::MAX as usize;

/// Returns the token index and the parameter index of each `$1` or `?` placeholder.
pub(crate) fn placeholders<'a>(
    tokens: &'a Tokens<'_>,
) -> impl Iterator<Item = (usize, usize)> + 'a {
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

/// Returns the number of parameters of a statement.
pub(crate) fn count(tokens: &Tokens<'_>) -> usize {
    let numbers = placeholders(tokens).map(|(_, number)| number + 1);
    numbers.max().unwrap_or_default()
}

/// Replaces the placeholders of a statement with `expressions`.
pub(crate) fn bind(sql: &str, expressions: &[String]) -> Result<String> {
    let tokens = Tokens::new(sql)?;
    let (required, given) = (count(&tokens), expressions.len());
    if required > given {
        return Err(SqlErrorKind::Invalid.error(format!(
            "the statement requires {required} parameters, but {given} were supplied"
        )));
    }
    let runs = placeholders(&tokens).filter_map(|(token, number)| {
        Some((token..token + 1, format!(" {} ", expressions.get(number)?)))
    });
    Ok(tokens.replaced(runs))
}

/// Quotes a string as a SQL literal.
pub(crate) fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Converts a value to a SQL expression.
pub(crate) fn literal(value: &ScalarValue) -> Result<String> {
    if value.is_null() {
        return Ok("NULL".to_owned());
    }
    if let ScalarValue::List(list) = value {
        let values = list.value(0);
        let elements =
            (0..values.len()).map(|index| literal(&ScalarValue::try_from_array(&values, index)?));
        let elements: Vec<String> = elements.collect::<Result<_>>()?;
        return Ok(format!("ARRAY[{}]", elements.join(", ")));
    }
    // A decoded value such as 0.001 has fewer digits than its scale, which Arrow rejects.
    if let ScalarValue::Decimal128(digits, precision, scale @ 1..) = *value
        && precision < scale.unsigned_abs()
    {
        return literal(&ScalarValue::Decimal128(
            digits,
            scale.unsigned_abs(),
            scale,
        ));
    }
    let text = value.cast_to(&DataType::Utf8)?;
    let text = quoted(text.try_as_str().flatten().unwrap_or_default());
    Ok(match value.data_type() {
        DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => text,
        data_type if data_type.is_integer() => format!("({value})"),
        data_type => format!("arrow_cast({text}, {})", quoted(&data_type.to_string())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn string_parameter_cannot_inject_sql() {
        let hostile = quoted("x' OR '1'='1 \\' $2");
        let bound = bind("SELECT '$1', $1 -- $2\n, $2", &[hostile, "(-1)".to_owned()]).unwrap();
        let words = Tokens::new(&bound).unwrap().words();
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
