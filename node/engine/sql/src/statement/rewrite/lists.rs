//! Rewrites the array comparisons that drivers use for lists.

use datafusion::sql::sqlparser::ast::{BinaryOperator, Expr, Value};

/// Rewrites `= ANY(…)` and `<> ALL(…)` over an array literal as `IN` and `NOT IN`.
pub(super) fn as_list(expression: &Expr) -> Option<Expr> {
    let (left, right, negated) = match expression {
        Expr::AnyOp {
            left,
            compare_op: BinaryOperator::Eq,
            right,
            ..
        } => (left, right, false),
        Expr::AllOp {
            left,
            compare_op: BinaryOperator::NotEq,
            right,
        } => (left, right, true),
        _ => return None,
    };
    let list = elements(right)?;
    Some(if list.is_empty() {
        Expr::value(Value::Boolean(negated))
    } else {
        Expr::InList {
            expr: left.clone(),
            list,
            negated,
        }
    })
}

/// Returns the elements of `ARRAY[1, 2]` or `'{a,"b c"}'`.
fn elements(array: &Expr) -> Option<Vec<Expr>> {
    let text = match array {
        Expr::Nested(inner) | Expr::Cast { expr: inner, .. } => return elements(inner),
        Expr::Array(array) => return Some(array.elem.clone()),
        Expr::Value(value) => value.value.clone().into_string()?,
        _ => return None,
    };
    let mut characters = text
        .trim()
        .strip_prefix('{')?
        .strip_suffix('}')?
        .chars()
        .peekable();
    let mut elements = Vec::new();
    while characters.peek().is_some() {
        let (mut element, mut is_quoted, mut was_quoted) = (String::new(), false, false);
        while let Some(character) = characters.next() {
            match character {
                '"' => (is_quoted, was_quoted) = (!is_quoted, true),
                '\\' => element.extend(characters.next()),
                ',' if !is_quoted => break,
                character => element.push(character),
            }
        }
        elements.push(Expr::value(match (was_quoted, element.trim()) {
            (true, _) => Value::SingleQuotedString(element),
            (false, "NULL") => Value::Null,
            (false, bare) => Value::SingleQuotedString(bare.to_owned()),
        }));
    }
    Some(elements)
}
