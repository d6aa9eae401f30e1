//! The sites and the time that a scan's conditions leave.

use datafusion::{
    arrow::datatypes::DataType,
    common::ScalarValue,
    logical_expr::{BinaryExpr, Expr, Operator},
};
use ringtail_analytics::{DAY_MS, HOUR_MS};

use crate::local_time::TIMEZONE;

/// No zone is further from UTC.
const OFFSET_MS_MAX: i64 = 14 * HOUR_MS;

#[derive(Debug, PartialEq)]
pub(super) struct Bounds {
    /// Exactly these; none for any.
    pub(super) domains: Option<Vec<String>>,
    /// No row before the first or after the last millisecond passes.
    pub(super) times: (i64, i64),
}

impl Bounds {
    /// Of conditions that all have to hold.
    pub(super) fn of(filters: &[Expr]) -> Self {
        let named = filters.iter().filter_map(domains);
        let domains = named.reduce(|mut common, others| {
            common.retain(|domain| others.contains(domain));
            common
        });
        let times = filters.iter().map(times).fold(ALWAYS, both);
        Self { domains, times }
    }
}

/// The domains of a condition that says no more than which sites pass.
pub(super) fn domains(filter: &Expr) -> Option<Vec<String>> {
    let is_site = |side: &Expr| matches!(side, Expr::Column(column) if column.name == "site");
    let text = |side: &Expr| Some(side.as_literal()?.try_as_str()??.to_owned());
    match filter {
        Expr::InList(list) if !list.negated && is_site(&list.expr) => {
            list.list.iter().map(text).collect()
        }
        Expr::BinaryExpr(BinaryExpr { left, op, right }) => match op {
            Operator::Or => Some([domains(left)?, domains(right)?].concat()),
            Operator::Eq if is_site(left) => Some(vec![text(right)?]),
            Operator::Eq if is_site(right) => Some(vec![text(left)?]),
            _ => None,
        },
        _ => None,
    }
}

const ALWAYS: (i64, i64) = (i64::MIN, i64::MAX);

fn both(one: (i64, i64), other: (i64, i64)) -> (i64, i64) {
    (one.0.max(other.0), one.1.min(other.1))
}

fn times(filter: &Expr) -> (i64, i64) {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = filter else {
        return ALWAYS;
    };
    match op {
        Operator::And => both(times(left), times(right)),
        Operator::Or => {
            let (one, other) = (times(left), times(right));
            (one.0.min(other.0), one.1.max(other.1))
        }
        _ => compared(left, *op, right)
            .or_else(|| compared(right, op.swap()?, left))
            .unwrap_or(ALWAYS),
    }
}

fn compared(column: &Expr, op: Operator, constant: &Expr) -> Option<(i64, i64)> {
    let (before, after) = slack(column)?;
    let at = match constant.as_literal()? {
        ScalarValue::TimestampNanosecond(Some(nanos), _) => nanos.div_euclid(1_000_000),
        ScalarValue::TimestampMicrosecond(Some(micros), _) => micros.div_euclid(1_000),
        ScalarValue::Date32(Some(days)) => i64::from(*days) * DAY_MS,
        _ => return None,
    };
    match op {
        Operator::Eq => Some((at - before, at + after)),
        Operator::Gt | Operator::GtEq => Some((at - before, i64::MAX)),
        Operator::Lt | Operator::LtEq => Some((i64::MIN, at + after)),
        _ => None,
    }
}

/// How far before and after the value of an expression, read as UTC, the instant of its row may be.
fn slack(expression: &Expr) -> Option<(i64, i64)> {
    let of_day = (OFFSET_MS_MAX, DAY_MS + OFFSET_MS_MAX);
    match expression {
        Expr::Column(column) if column.name == "time" => Some((0, 0)),
        Expr::Column(column) if column.name == "day" => Some(of_day),
        Expr::ScalarFunction(call) if ["to_local_time", TIMEZONE].contains(&call.name()) => {
            let (before, after) = slack(call.args.last()?)?;
            Some((before + OFFSET_MS_MAX, after + OFFSET_MS_MAX))
        }
        Expr::Cast(cast)
            if matches!(
                cast.field.data_type(),
                DataType::Timestamp(..) | DataType::Date32
            ) =>
        {
            let (before, after) = slack(&cast.expr)?;
            Some((before + of_day.0, after + of_day.1))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use datafusion::prelude::{col, lit};

    use super::*;

    fn at(ms: i64) -> Expr {
        lit(ScalarValue::TimestampNanosecond(Some(ms * 1_000_000), None))
    }

    #[test]
    fn conditions_narrow_and_alternatives_widen() {
        let (site, time) = (|| col("site"), || col("time"));
        let bounds = Bounds::of(&[
            site().in_list(vec![lit("a"), lit("b")], false),
            site().eq(lit("b")).or(lit("c").eq(site())),
            time().gt(at(5)).or(at(3).lt_eq(time())),
            time().lt(at(9)),
        ]);
        let domains = Some(vec!["b".to_owned()]);
        assert_eq!(
            bounds,
            Bounds {
                domains,
                times: (3, 9)
            }
        );
    }

    #[test]
    fn what_is_not_understood_leaves_all() {
        let other = || col("page").eq(lit("/"));
        let bounds = Bounds::of(&[
            col("site").eq(lit("a")).or(other()),
            col("site").in_list(vec![lit("a")], true),
            col("time").gt(at(5)).or(other()),
            col("time").not_eq(at(5)),
        ]);
        assert_eq!(
            bounds,
            Bounds {
                domains: None,
                times: ALWAYS
            }
        );
    }
}
