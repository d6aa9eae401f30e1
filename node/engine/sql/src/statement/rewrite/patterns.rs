//! Rewrites literals that DataFusion interprets differently: time, `LIKE` and `format` patterns, and times without
//! seconds.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, DataType, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments,
    Value, visit_expressions_mut,
};
use jiff::civil::DateTime;

use super::{
    columns::default_name,
    last_part,
    syntax::{arguments, call, operation, take_expr, text},
};
use crate::error::{Result, SqlErrorKind};

/// Postgres time patterns and their `strftime` equivalents, longest first.
const TIME_PATTERNS: [(&str, &str); 26] = [
    ("%", "%%"),
    ("FMMonth", "%B"),
    ("FMDay", "%A"),
    ("FMDD", "%-d"),
    ("FMMM", "%-m"),
    ("Month", "%B"),
    ("YYYY", "%Y"),
    ("IYYY", "%G"),
    ("HH24", "%H"),
    ("HH12", "%I"),
    ("Mon", "%b"),
    ("Day", "%A"),
    ("DDD", "%j"),
    ("YY", "%y"),
    ("MM", "%m"),
    ("DD", "%d"),
    ("Dy", "%a"),
    ("IW", "%V"),
    ("HH", "%I"),
    ("MI", "%M"),
    ("SS", "%S"),
    ("AM", "%p"),
    ("PM", "%p"),
    ("MS", "%3f"),
    ("US", "%6f"),
    ("ID", "%u"),
];

/// Defaults for parsing times. If the pattern has none of the listed fields, the field and its default text are
/// appended.
const TIME_DEFAULTS: [(&[&str], &str, &str); 5] = [
    (&["%m", "%-m", "%B", "%b", "%j", "%V"], " %m", " 01"),
    (&["%d", "%-d", "%j", "%V"], " %d", " 01"),
    (&["%H", "%I"], " %H", " 00"),
    (&["%H", "%p"], " %p", " AM"),
    (&["%M"], " %M", " 00"),
];

/// Translates the pattern of `to_date` or `to_timestamp`.
pub(super) fn translate_time(function: &mut Function) -> Result<()> {
    let name = last_part(&function.name);
    if !matches!(name.as_str(), "to_date" | "to_timestamp") {
        return Ok(());
    }
    let Ok([value, Expr::Value(pattern)]) = <[_; 2]>::try_from(arguments(function)) else {
        return Ok(());
    };
    let Value::SingleQuotedString(pattern) = &mut pattern.value else {
        return Ok(());
    };
    *pattern = as_strftime(&name, pattern)?;
    let mut missing = String::new();
    if pattern.contains("%V") && !["%u", "%a", "%A"].iter().any(|day| pattern.contains(day)) {
        *pattern += " %u";
        missing += " 1";
    }
    for (fields, field, default) in TIME_DEFAULTS {
        if !fields.iter().any(|field| pattern.contains(field)) {
            *pattern += field;
            missing += default;
        }
    }
    *value = operation(
        take_expr(value),
        BinaryOperator::StringConcat,
        text(&missing),
    );
    Ok(())
}

fn as_strftime(function: &str, pattern: &str) -> Result<String> {
    let (mut rest, mut translated, mut is_quoted) = (pattern, String::new(), false);
    while let Some(character) = rest.chars().next() {
        let begins = |postgres_pattern: &str| {
            let head = rest.get(..postgres_pattern.len());
            head.is_some_and(|head| head.eq_ignore_ascii_case(postgres_pattern))
                && (!is_quoted || postgres_pattern == "%")
        };
        let matched = TIME_PATTERNS
            .iter()
            .find(|(postgres_pattern, _)| begins(postgres_pattern));
        match (matched, character) {
            (Some((_, strftime_pattern)), _) => translated += strftime_pattern,
            (None, '"') => is_quoted = !is_quoted,
            (None, character) if character.is_ascii_alphabetic() && !is_quoted => {
                return Err(SqlErrorKind::Invalid.error(format!(
                    "{function} does not support the pattern {rest:?}; put literal text in double quotes"
                )));
            }
            (None, character) => translated.push(character),
        }
        let length = matched.map_or(character.len_utf8(), |(postgres_pattern, _)| {
            postgres_pattern.len()
        });
        rest = rest.get(length..).unwrap_or_default();
    }
    Ok(translated)
}

/// Translates `LIKE … ESCAPE '/'`, because DataFusion only supports the backslash as the escape character.
pub(super) fn translate_escape(like: &mut Expr) {
    let (Expr::Like {
        pattern,
        escape_char,
        ..
    }
    | Expr::ILike {
        pattern,
        escape_char,
        ..
    }) = like
    else {
        return;
    };
    let escape = escape_char.clone().and_then(|it| it.into_string());
    let Some(escape) = escape.and_then(|text| text.parse::<char>().ok()) else {
        return;
    };
    let (mut translated, mut is_escaped) = (pattern.clone(), false);
    let is_literal = visit_expressions_mut(&mut translated, |part| {
        match part {
            Expr::Value(value) => {
                let Value::SingleQuotedString(text) = &mut value.value else {
                    return ControlFlow::Break(());
                };
                for character in std::mem::take(text).chars() {
                    let is_escape = character == escape && !is_escaped;
                    let is_special =
                        character == '\\' || is_escaped && matches!(character, '%' | '_');
                    text.extend((is_special && !is_escape).then_some('\\'));
                    text.extend((!is_escape).then_some(character));
                    is_escaped = is_escape;
                }
            }
            Expr::BinaryOp { .. } | Expr::Nested(_) | Expr::Cast { .. } => {}
            _ => return ControlFlow::Break(()),
        }
        ControlFlow::Continue(())
    });
    if is_literal.is_continue() {
        (*pattern, *escape_char) = (translated, None);
    }
}

/// Rewrites `format('%s.%I', a, b)` as a concatenation.
pub(super) fn as_concatenation(format: &Expr) -> Option<Expr> {
    let Expr::Function(Function {
        name,
        args: FunctionArguments::List(list),
        ..
    }) = format
    else {
        return None;
    };
    if last_part(name) != "format" {
        return None;
    }
    let mut arguments = list.args.iter().map_while(|argument| match argument {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(argument)) => Some(argument.clone()),
        _ => None,
    });
    let Expr::Value(pattern) = arguments.next()? else {
        return None;
    };
    let pattern = pattern.into_string()?;
    let (mut rest, mut parts) = (pattern.as_str(), Vec::new());
    while let Some((before, after)) = rest.split_once('%') {
        let (kind, after) = after.split_at_checked(1)?;
        let part = match kind {
            "%" => text("%"),
            "s" => arguments.next()?,
            "I" => call("quote_ident", vec![arguments.next()?]),
            _ => return None,
        };
        parts.extend([text(before), part]);
        rest = after;
    }
    parts.push(text(rest));
    Some(call("concat", parts))
}

/// Adds seconds to a literal such as `'2026-01-31 22:05'` that is typed as a timestamp or compared with the `time`
/// column.
pub(super) fn add_seconds(expression: &mut Expr) {
    let is_instant = |kind: &DataType| matches!(kind, DataType::Timestamp(..));
    let operands = match expression {
        Expr::TypedString(typed) if is_instant(&typed.data_type) => {
            return append_seconds(&mut typed.value.value);
        }
        Expr::Cast {
            expr, data_type, ..
        } if is_instant(data_type) => vec![expr],
        Expr::BinaryOp { left, right, .. } if default_name(left) == "time" => vec![right],
        Expr::Between {
            expr, low, high, ..
        } if default_name(expr) == "time" => vec![low, high],
        _ => return,
    };
    for operand in operands {
        if let Expr::Value(literal) = &mut **operand {
            append_seconds(&mut literal.value);
        }
    }
}

fn append_seconds(literal: &mut Value) {
    if let Value::SingleQuotedString(text) = literal
        && text.len() == "2026-01-31 22:05".len()
        && text.parse::<DateTime>().is_ok()
    {
        text.push_str(":00");
    }
}
