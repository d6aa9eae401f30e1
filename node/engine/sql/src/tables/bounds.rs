//! Derives the sites and the time range of a scan from its filters.

use datafusion::{
    arrow::datatypes::DataType,
    common::ScalarValue,
    logical_expr::{BinaryExpr, Expr, Operator},
};
use ringtail_analytics::{DAY_MS, HOUR_MS};

use crate::local_time::TIMEZONE;

/// The largest UTC offset of any time zone.
const OFFSET_MS_MAX: i64 = 14 * HOUR_MS;

#[derive(Debug, PartialEq)]
pub(super) struct ScanBounds {
    /// The only domains that can match, or `None` for all.
    pub(super) domains: Option<Vec<String>>,
    /// The first and last millisecond at which a row can match.
    pub(super) times: (i64, i64),
}

impl ScanBounds {
    /// Computes the bounds of a conjunction of filters.
    pub(super) fn from_filters(filters: &[Expr]) -> Self {
        let named = filters.iter().filter_map(domains);
        let domains = named.reduce(|mut common, others| {
            common.retain(|domain| others.contains(domain));
            common
        });
        let times = filters.iter().map(times).fold(ALL_TIMES, intersect);
        Self { domains, times }
    }
}

/// Returns the domains of a filter that only selects sites.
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

const ALL_TIMES: (i64, i64) = (i64::MIN, i64::MAX);

fn intersect(one: (i64, i64), other: (i64, i64)) -> (i64, i64) {
    (one.0.max(other.0), one.1.min(other.1))
}

fn times(filter: &Expr) -> (i64, i64) {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = filter else {
        return ALL_TIMES;
    };
    match op {
        Operator::And => intersect(times(left), times(right)),
        Operator::Or => {
            let (one, other) = (times(left), times(right));
            (one.0.min(other.0), one.1.max(other.1))
        }
        _ => comparison_bounds(left, *op, right)
            .or_else(|| comparison_bounds(right, op.swap()?, left))
            .unwrap_or(ALL_TIMES),
    }
}

fn comparison_bounds(column: &Expr, op: Operator, constant: &Expr) -> Option<(i64, i64)> {
    let (before, after) = slack(column)?;
    let millis = match constant.as_literal()? {
        ScalarValue::TimestampNanosecond(Some(nanos), _) => nanos.div_euclid(1_000_000),
        ScalarValue::TimestampMicrosecond(Some(micros), _) => micros.div_euclid(1_000),
        ScalarValue::Date32(Some(days)) => i64::from(*days) * DAY_MS,
        _ => return None,
    };
    match op {
        Operator::Eq => Some((millis - before, millis + after)),
        Operator::Gt | Operator::GtEq => Some((millis - before, i64::MAX)),
        Operator::Lt | Operator::LtEq => Some((i64::MIN, millis + after)),
        _ => None,
    }
}

/// Returns how far a row's timestamp can be before and after the value of an expression that is interpreted as UTC.
fn slack(expression: &Expr) -> Option<(i64, i64)> {
    let day_slack = (OFFSET_MS_MAX, DAY_MS + OFFSET_MS_MAX);
    match expression {
        Expr::Column(column) if column.name == "time" => Some((0, 0)),
        Expr::Column(column) if column.name == "day" => Some(day_slack),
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
            Some((before + day_slack.0, after + day_slack.1))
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
        let bounds = ScanBounds::from_filters(&[
            site().in_list(vec![lit("a"), lit("b")], false),
            site().eq(lit("b")).or(lit("c").eq(site())),
            time().gt(at(5)).or(at(3).lt_eq(time())),
            time().lt(at(9)),
        ]);
        let domains = Some(vec!["b".to_owned()]);
        assert_eq!(
            bounds,
            ScanBounds {
                domains,
                times: (3, 9)
            }
        );
    }

    #[test]
    fn unsupported_filters_do_not_narrow_the_bounds() {
        let other = || col("page").eq(lit("/"));
        let bounds = ScanBounds::from_filters(&[
            col("site").eq(lit("a")).or(other()),
            col("site").in_list(vec![lit("a")], true),
            col("time").gt(at(5)).or(other()),
            col("time").not_eq(at(5)),
        ]);
        assert_eq!(
            bounds,
            ScanBounds {
                domains: None,
                times: ALL_TIMES
            }
        );
    }
}
