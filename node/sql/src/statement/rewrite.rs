//! Where DataFusion's SQL is not Postgres's, and the bound around all that is computed.

use std::{mem::replace, ops::ControlFlow};

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArgumentList,
    FunctionArguments, Ident, ObjectName, Statement, Value, VisitMut as _, VisitorMut,
};

use super::last_part;
use crate::{catalog::functions::PROPERTY, limits::growth::BOUNDED};

/// They look like functions, and the planner has to see them where they stand.
const NO_FUNCTIONS: [&str; 4] = ["unnest", "grouping", "rollup", "cube"];

/// Postgres's patterns of `to_char` and those of `strftime`, the longer first.
const TIME_PATTERNS: [(&str, &str); 20] = [
    ("%", "%%"),
    ("FMMonth", "%B"),
    ("FMDay", "%A"),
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
];

pub(super) fn rewrite(statement: &mut Statement) {
    let _ = statement.visit(&mut Rewriter);
}

struct Rewriter;

impl VisitorMut for Rewriter {
    type Break = ();

    fn pre_visit_expr(&mut self, expression: &mut Expr) -> ControlFlow<()> {
        if let Some(other) = as_list(expression).or_else(|| as_property(expression)) {
            *expression = other;
        }
        if let Expr::Function(function) = expression {
            let name = last_part(&function.name);
            if name == "to_char" {
                translate_pattern(function);
            }
            // There is one schema of functions.
            if function.name.0.len() > 1 {
                function.name = Ident::new(name).into();
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expression: &mut Expr) -> ControlFlow<()> {
        let may_grow = match &*expression {
            Expr::Function(function) => {
                matches!(&function.args, FunctionArguments::List(list) if !list.args.is_empty())
                    && !NO_FUNCTIONS.contains(&last_part(&function.name).as_str())
            }
            Expr::BinaryOp { op, .. } => *op == BinaryOperator::StringConcat,
            Expr::Array(_) | Expr::Struct { .. } | Expr::Overlay { .. } => true,
            Expr::Tuple(parts) => !parts.is_empty(),
            _ => false,
        };
        if may_grow {
            let inner = replace(expression, Expr::value(Value::Null));
            *expression = call(BOUNDED, vec![inner]);
        }
        ControlFlow::Continue(())
    }
}

/// `= ANY(…)` and `<> ALL(…)` of a literal array, as drivers send lists, are `IN` and `NOT IN`.
fn as_list(expression: &Expr) -> Option<Expr> {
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
    Some(match list.is_empty() {
        true => Expr::value(Value::Boolean(negated)),
        false => Expr::InList {
            expr: left.clone(),
            list,
            negated,
        },
    })
}

/// Those of `ARRAY[1, 2]` or `'{a,"b c"}'`.
fn elements(array: &Expr) -> Option<Vec<Expr>> {
    let text = match array {
        Expr::Nested(inner) | Expr::Cast { expr: inner, .. } => return elements(inner),
        Expr::Array(array) => return Some(array.elem.clone()),
        Expr::Value(value) => value.value.clone().into_string()?,
        _ => return None,
    };
    let mut signs = text
        .trim()
        .strip_prefix('{')?
        .strip_suffix('}')?
        .chars()
        .peekable();
    let mut elements = Vec::new();
    while signs.peek().is_some() {
        let (mut element, mut is_quoted, mut was_quoted) = (String::new(), false, false);
        while let Some(sign) = signs.next() {
            match sign {
                '"' => (is_quoted, was_quoted) = (!is_quoted, true),
                '\\' => element.extend(signs.next()),
                ',' if !is_quoted => break,
                sign => element.push(sign),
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

/// `props ->> 'plan'`, with or without a cast to JSON.
fn as_property(expression: &Expr) -> Option<Expr> {
    let Expr::BinaryOp {
        left,
        op: BinaryOperator::LongArrow,
        right,
    } = expression
    else {
        return None;
    };
    let object = match &**left {
        Expr::Cast { expr, .. } => expr,
        _ => left,
    };
    Some(call(PROPERTY, vec![(**object).clone(), (**right).clone()]))
}

fn translate_pattern(function: &mut Function) {
    let FunctionArguments::List(list) = &mut function.args else {
        return;
    };
    let Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Value(pattern)))) =
        list.args.get_mut(1)
    else {
        return;
    };
    let Value::SingleQuotedString(pattern) = &mut pattern.value else {
        return;
    };
    let (mut rest, mut translated, mut is_quoted) = (pattern.as_str(), String::new(), false);
    while let Some(sign) = rest.chars().next() {
        let begins = |own: &str| {
            let head = rest.get(..own.len());
            head.is_some_and(|head| head.eq_ignore_ascii_case(own)) && (!is_quoted || own == "%")
        };
        let known = TIME_PATTERNS.iter().find(|(own, _)| begins(own));
        match (known, sign) {
            (Some((_, other)), _) => translated += other,
            (None, '"') => is_quoted = !is_quoted,
            (None, sign) => translated.push(sign),
        }
        let taken = known.map_or(sign.len_utf8(), |(own, _)| own.len());
        rest = rest.get(taken..).unwrap_or_default();
    }
    *pattern = translated;
}

fn call(name: &str, arguments: Vec<Expr>) -> Expr {
    let arguments = arguments.into_iter().map(FunctionArgExpr::Expr);
    Expr::Function(Function {
        name: ObjectName::from(Ident::new(name)),
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args: FunctionArguments::List(FunctionArgumentList {
            duplicate_treatment: None,
            args: arguments.map(FunctionArg::Unnamed).collect(),
            clauses: Vec::new(),
        }),
        filter: None,
        null_treatment: None,
        over: None,
        within_group: Vec::new(),
    })
}
