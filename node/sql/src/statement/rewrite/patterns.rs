//! Literals that DataFusion reads otherwise: the patterns of times, `LIKE` and `format`, and times without seconds.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, DataType, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments,
    Value, visit_expressions_mut,
};
use jiff::civil::DateTime;

use super::{
    columns::own_name,
    last_part,
    syntax::{arguments, call, operation, taken, text},
};
use crate::error::{Kind, Result};

/// Postgres's patterns of times and those of `strftime`, the longer first.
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

/// What a time that is read has, unless its pattern has one of some fields: a pattern, and its text.
const TIME_DEFAULTS: [(&[&str], &str, &str); 5] = [
    (&["%m", "%-m", "%B", "%b", "%j", "%V"], " %m", " 01"),
    (&["%d", "%-d", "%j", "%V"], " %d", " 01"),
    (&["%H", "%I"], " %H", " 00"),
    (&["%H", "%p"], " %p", " AM"),
    (&["%M"], " %M", " 00"),
];

/// Of `to_char`, `to_date` and `to_timestamp`.
pub(super) fn translate_time(function: &mut Function) -> Result<()> {
    let name = last_part(&function.name);
    let is_reading = matches!(name.as_str(), "to_date" | "to_timestamp");
    if !is_reading && name != "to_char" {
        return Ok(());
    }
    let Ok([value, Expr::Value(pattern)]) = <[_; 2]>::try_from(arguments(function)) else {
        return Ok(());
    };
    let Value::SingleQuotedString(pattern) = &mut pattern.value else {
        return Ok(());
    };
    *pattern = as_strftime(&name, pattern)?;
    if is_reading {
        let mut missing = String::new();
        for (fields, field, default) in TIME_DEFAULTS {
            if !fields.iter().any(|field| pattern.contains(field)) {
                *pattern += field;
                missing += default;
            }
        }
        *value = operation(taken(value), BinaryOperator::StringConcat, text(&missing));
    }
    Ok(())
}

fn as_strftime(function: &str, pattern: &str) -> Result<String> {
    let (mut rest, mut translated, mut is_quoted) = (pattern, String::new(), false);
    while let Some(sign) = rest.chars().next() {
        let begins = |own: &str| {
            let head = rest.get(..own.len());
            head.is_some_and(|head| head.eq_ignore_ascii_case(own)) && (!is_quoted || own == "%")
        };
        let known = TIME_PATTERNS.iter().find(|(own, _)| begins(own));
        match (known, sign) {
            (Some((_, other)), _) => translated += other,
            (None, '"') => is_quoted = !is_quoted,
            (None, sign) if sign.is_ascii_alphabetic() && !is_quoted => {
                return Err(Kind::Invalid.error(format!(
                    "{function} does not know {rest:?}: put text in double quotes, and take weeks and quarters by extract or date_trunc"
                )));
            }
            (None, sign) => translated.push(sign),
        }
        let length = known.map_or(sign.len_utf8(), |(own, _)| own.len());
        rest = rest.get(length..).unwrap_or_default();
    }
    Ok(translated)
}

/// `LIKE … ESCAPE '/'`: DataFusion knows the backslash alone.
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
                for sign in std::mem::take(text).chars() {
                    let is_escape = sign == escape && !is_escaped;
                    let is_special = sign == '\\' || is_escaped && matches!(sign, '%' | '_');
                    text.extend((is_special && !is_escape).then_some('\\'));
                    text.extend((!is_escape).then_some(sign));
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

/// `format('%s.%I', a, b)` as a concatenation.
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

/// `'2026-01-31 22:05'`, where it is said to be an instant or is compared with the column `time`.
pub(super) fn add_seconds(expression: &mut Expr) {
    let is_instant = |kind: &DataType| matches!(kind, DataType::Timestamp(..));
    let operands = match expression {
        Expr::TypedString(typed) if is_instant(&typed.data_type) => {
            return complete(&mut typed.value.value);
        }
        Expr::Cast {
            expr, data_type, ..
        } if is_instant(data_type) => vec![expr],
        Expr::BinaryOp { left, right, .. } if own_name(left) == "time" => vec![right],
        Expr::Between {
            expr, low, high, ..
        } if own_name(expr) == "time" => vec![low, high],
        _ => return,
    };
    for operand in operands {
        if let Expr::Value(literal) = &mut **operand {
            complete(&mut literal.value);
        }
    }
}

fn complete(literal: &mut Value) {
    if let Value::SingleQuotedString(text) = literal
        && text.len() == "2026-01-31 22:05".len()
        && text.parse::<DateTime>().is_ok()
    {
        text.push_str(":00");
    }
}
