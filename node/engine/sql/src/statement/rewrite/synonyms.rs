//! Translates Postgres functions and clauses that DataFusion supports under other names.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, CharacterLength, DataType, ExactNumberInfo, Expr, Fetch, Ident, LimitClause,
    Query, SelectItem, TableAliasColumnDef, TableFactor, TimezoneInfo, Value,
    visit_expressions_mut,
};

use super::{
    columns::case_folded,
    last_part,
    syntax::{arguments, call, cast, is_interval, is_text, operation, take_expr, unnamed},
};
use crate::{local_time::TIMEZONE, semantics::to_char::TO_CHAR};

pub(super) fn translate(expression: &mut Expr) {
    *expression = match expression {
        Expr::Identifier(name)
            if name.quote_style.is_none() && case_folded(name) == "current_schema" =>
        {
            call("current_schema", Vec::new())
        }
        Expr::AtTimeZone {
            timestamp,
            time_zone,
        } => call(TIMEZONE, vec![take_expr(time_zone), take_expr(timestamp)]),
        Expr::Cast {
            data_type: float @ DataType::Float(ExactNumberInfo::None),
            ..
        } => {
            *float = DataType::DoublePrecision;
            return;
        }
        // DataFusion ignores the length.
        Expr::Cast {
            expr,
            data_type:
                DataType::Varchar(Some(CharacterLength::IntegerLength { length, .. }))
                | DataType::CharacterVarying(Some(CharacterLength::IntegerLength { length, .. })),
            ..
        } => prefix(take_expr(expr), *length),
        // Trailing spaces are not part of a `char` value.
        Expr::Cast {
            expr,
            data_type: DataType::Char(length) | DataType::Character(length),
            ..
        } => {
            let length = match length {
                Some(CharacterLength::IntegerLength { length, .. }) => *length,
                _ => 1,
            };
            call("rtrim", vec![prefix(take_expr(expr), length)])
        }
        // The planner cannot parse a time of day in an interval, but the cast can.
        Expr::Interval(literal)
            if literal.leading_field.is_none()
                && is_text(&literal.value)
                && literal.value.to_string().contains(':') =>
        {
            let (fields, precision) = (None, None);
            cast(
                take_expr(&mut literal.value),
                DataType::Interval { fields, precision },
            )
        }
        // The digits of a literal such as `1.50` would be lost in a float.
        Expr::Cast {
            expr,
            data_type:
                DataType::Text | DataType::Varchar(None) | DataType::Numeric(_) | DataType::Decimal(_),
            ..
        } => {
            if let Expr::Value(literal) = &mut **expr
                && let Value::Number(digits, _) = &literal.value
                && digits.contains('.')
                && digits.starts_with(|it: char| it.is_ascii_digit())
                && !digits.contains(['e', 'E', '_'])
            {
                literal.value = Value::SingleQuotedString(digits.clone());
            }
            return;
        }
        Expr::Subquery(query) => match first_match(query) {
            Some(value) => Expr::Nested(Box::new(value)),
            None => return,
        },
        Expr::Substring {
            expr,
            substring_from: Some(pattern),
            substring_for: None,
            shorthand: false,
            ..
        } if is_text(pattern) => {
            let groups = call("regexp_match", vec![take_expr(expr), take_expr(pattern)]);
            call("array_element", vec![groups, one()])
        }
        Expr::Function(function) => {
            let name = last_part(&function.name);
            match name.as_str() {
                "variance" => function.name = Ident::new("var_samp").into(),
                "to_char" => function.name = Ident::new(TO_CHAR.name).into(),
                _ => {}
            }
            match (name.as_str(), arguments(function).as_mut_slice()) {
                ("date", [value]) => cast(take_expr(value), DataType::Date),
                ("age", [start]) => {
                    let today = cast(call("now", Vec::new()), DataType::Date);
                    call("age", vec![today, take_expr(start)])
                }
                ("mod", [left, right]) => {
                    operation(take_expr(left), BinaryOperator::Modulo, take_expr(right))
                }
                ("localtimestamp", []) => {
                    let local = DataType::Timestamp(None, TimezoneInfo::None);
                    cast(call("now", Vec::new()), local)
                }
                // DataFusion counts integer seconds from midnight in the connection's time zone, but fractional seconds
                // from midnight UTC.
                ("to_timestamp", [seconds]) if !is_text(seconds) => {
                    let micros = DataType::Decimal(ExactNumberInfo::PrecisionAndScale(16, 6));
                    **seconds = cast(take_expr(seconds), micros);
                    return;
                }
                _ => return,
            }
        }
        _ => return,
    };
}

/// Translates `(SELECT (regexp_matches(text, pattern))[1])`, which Tableau uses to extract a group, to `regexp_match`.
fn first_match(query: &Query) -> Option<Expr> {
    let [SelectItem::UnnamedExpr(value)] = query.body.as_select()?.projection.as_slice() else {
        return None;
    };
    let mut translated = value.clone();
    let Expr::CompoundFieldAccess { root, .. } = &mut translated else {
        return None;
    };
    let Expr::Nested(root) = &mut **root else {
        return None;
    };
    let Expr::Function(function) = &mut **root else {
        return None;
    };
    // The query must have no other clauses, and the call must have no flags.
    let is_plain = last_part(&function.name) == "regexp_matches"
        && arguments(function).len() == 2
        && query.to_string() == format!("SELECT {value}");
    function.name = Ident::new("regexp_match").into();
    is_plain.then_some(translated)
}

/// Lowercases the names of table functions, and names the column of a series after its alias.
pub(super) fn translate_table(table: &mut TableFactor) {
    let TableFactor::Table {
        name,
        alias,
        args: Some(args),
        ..
    } = table
    else {
        return;
    };
    let function = last_part(name);
    if function == "generate_series" {
        if let Some(alias) = alias.as_mut().filter(|alias| alias.columns.is_empty()) {
            let name = Ident::with_quote('"', case_folded(&alias.name));
            let data_type = None;
            alias.columns.push(TableAliasColumnDef { name, data_type });
        }
        if let [start, end, step] = unnamed(&mut args.args).as_mut_slice() {
            if is_text(step) {
                let (fields, precision) = (None, None);
                **step = cast(take_expr(step), DataType::Interval { fields, precision });
            }
            if is_interval(step) {
                as_instant(start);
                as_instant(end);
            }
        }
    }
    *name = Ident::new(function).into();
}

/// Casts a bound of a series to a timestamp with time zone. Both bounds must have the same type, and they are evaluated
/// before [`crate::casts`] could adjust them.
fn as_instant(end: &mut Expr) {
    let instant = || DataType::Timestamp(None, TimezoneInfo::Tz);
    let _ = visit_expressions_mut(end, |part| {
        if let Expr::Cast {
            data_type: time @ DataType::Timestamp(..),
            ..
        } = part
        {
            *time = instant();
        }
        ControlFlow::<()>::Continue(())
    });
    *end = cast(take_expr(end), instant());
}

/// Rewrites `FETCH FIRST 10 ROWS ONLY` as a `LIMIT`.
pub(super) fn translate_fetch(query: &mut Query) {
    let offset = match &query.limit_clause {
        None => None,
        Some(LimitClause::LimitOffset {
            limit: None,
            offset,
            ..
        }) => offset.clone(),
        Some(_) => return,
    };
    let is_plain = |fetch: &mut Fetch| !fetch.percent && !fetch.with_ties;
    if let Some(fetch) = query.fetch.take_if(is_plain) {
        query.limit_clause = Some(LimitClause::LimitOffset {
            limit: Some(fetch.quantity.unwrap_or_else(one)),
            offset,
            limit_by: Vec::new(),
        });
    }
}

fn prefix(value: Expr, length: u64) -> Expr {
    let length = Expr::value(Value::Number(length.to_string(), false));
    call("left", vec![cast(value, DataType::Text), length])
}

fn one() -> Expr {
    Expr::value(Value::Number("1".to_owned(), false))
}
