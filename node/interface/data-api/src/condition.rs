//! Validated filter expressions.

use crate::{
    error::{DataApiError, check_count, invalid},
    predicate::{Predicate, TextTest},
    wire::{FilterExpression, FilterExpressionList, filter_expression::Expr},
};

/// The limits of one filter. They are below the report engine's, because one condition can become several.
const DEPTH_MAX: usize = 10;
const EXPRESSIONS_MAX: usize = 100;
const PATTERNS_MAX: usize = 20;

/// A filter on fields of the type `F`.
pub(crate) enum Condition<F> {
    All(Vec<Self>),
    Any(Vec<Self>),
    Not(Box<Self>),
    Test(F, Predicate),
}

type FieldResolver<'a, F> = &'a mut dyn FnMut(&str, &Predicate) -> Result<F, DataApiError>;

impl<F> Condition<F> {
    /// Parses a filter into conditions that must all match. An empty expression or `andGroup` has none.
    pub(crate) fn parse(
        expression: Option<&FilterExpression>,
        resolve: FieldResolver<'_, F>,
    ) -> Result<Vec<Self>, DataApiError> {
        let mut parser = ConditionParser {
            resolve,
            expressions: 0,
            patterns: 0,
        };
        match expression.map(|expression| (expression, &expression.expr)) {
            None | Some((_, None)) => Ok(Vec::new()),
            Some((_, Some(Expr::AndGroup(list)))) if list.expressions.is_empty() => Ok(Vec::new()),
            Some((expression, _)) => Ok(parser.parse(expression, 1)?.into_conjuncts()),
        }
    }

    fn into_conjuncts(self) -> Vec<Self> {
        match self {
            Self::All(parts) => parts.into_iter().flat_map(Self::into_conjuncts).collect(),
            other => vec![other],
        }
    }

    /// Evaluates the condition, given the outcome of each test.
    pub(crate) fn matches(&self, test: &dyn Fn(&F, &Predicate) -> bool) -> bool {
        match self {
            Self::All(parts) => parts.iter().all(|part| part.matches(test)),
            Self::Any(parts) => parts.iter().any(|part| part.matches(test)),
            Self::Not(inner) => !inner.matches(test),
            Self::Test(field, predicate) => test(field, predicate),
        }
    }

    /// Returns the fields that the condition tests.
    pub(crate) fn fields(&self) -> Vec<&F> {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter().flat_map(Self::fields).collect(),
            Self::Not(inner) => inner.fields(),
            Self::Test(field, _) => vec![field],
        }
    }
}

pub(crate) fn too_deep() -> DataApiError {
    DataApiError::invalid(format!(
        "a filter is nested more than {DEPTH_MAX} levels deep"
    ))
}

struct ConditionParser<'a, F> {
    resolve: FieldResolver<'a, F>,
    expressions: usize,
    patterns: usize,
}

impl<F> ConditionParser<'_, F> {
    fn parse(
        &mut self,
        expression: &FilterExpression,
        depth: usize,
    ) -> Result<Condition<F>, DataApiError> {
        if depth > DEPTH_MAX {
            return Err(too_deep());
        }
        self.expressions += 1;
        check_count("expressions in a filter", self.expressions, EXPRESSIONS_MAX)?;
        match &expression.expr {
            None => {
                invalid("a filter expression needs an andGroup, orGroup, notExpression or filter")
            }
            Some(Expr::AndGroup(list)) => self.parse_list(list, depth).map(Condition::All),
            Some(Expr::OrGroup(list)) => self.parse_list(list, depth).map(Condition::Any),
            Some(Expr::NotExpression(inner)) => {
                Ok(Condition::Not(Box::new(self.parse(inner, depth + 1)?)))
            }
            Some(Expr::Filter(filter)) => {
                let predicate = Predicate::parse(filter)?;
                if let Predicate::Text {
                    test: TextTest::Matches(..),
                    ..
                } = predicate
                {
                    self.patterns += 1;
                    check_count("patterns in a filter", self.patterns, PATTERNS_MAX)?;
                }
                let field = (self.resolve)(&filter.field_name, &predicate)?;
                Ok(Condition::Test(field, predicate))
            }
        }
    }

    fn parse_list(
        &mut self,
        list: &FilterExpressionList,
        depth: usize,
    ) -> Result<Vec<Condition<F>>, DataApiError> {
        if list.expressions.is_empty() {
            return invalid("an andGroup or orGroup has no expressions");
        }
        let parts = list.expressions.iter();
        parts.map(|part| self.parse(part, depth + 1)).collect()
    }
}
