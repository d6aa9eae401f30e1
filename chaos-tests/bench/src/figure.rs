//! A benchmark result and its target.

use serde_json::{Map, Value, json};

/// The target for a figure.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum FigureGoal {
    /// The value must not exceed this.
    AtMost(f64),
    /// The value must reach this.
    AtLeast(f64),
}

/// One measured value with its unit, optional goal and details.
#[derive(Clone, Debug)]
pub struct Figure {
    name: &'static str,
    value: f64,
    unit: &'static str,
    goal: Option<FigureGoal>,
    details: Map<String, Value>,
}

impl Figure {
    /// Creates a figure without a goal.
    #[must_use]
    pub fn new(name: &'static str, value: f64, unit: &'static str) -> Self {
        Self {
            name,
            value,
            unit,
            goal: None,
            details: Map::new(),
        }
    }

    /// Sets the goal.
    #[must_use]
    pub fn goal(mut self, goal: FigureGoal) -> Self {
        self.goal = Some(goal);
        self
    }

    /// Adds a supporting value, such as a baseline, a count or a percentile.
    #[must_use]
    pub fn detail(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.details.insert(name.to_owned(), value.into());
        self
    }

    /// Returns whether the goal is met, or `None` if there is no goal.
    #[must_use]
    pub fn is_met(&self) -> Option<bool> {
        self.goal.map(|goal| match goal {
            FigureGoal::AtMost(most) => self.value <= most,
            FigureGoal::AtLeast(least) => self.value >= least,
        })
    }

    /// Returns the figure as JSON for the report.
    #[must_use]
    pub fn to_json(&self) -> Value {
        let mut document = json!({
            "figure": self.name,
            "value": rounded(self.value),
            "unit": self.unit,
        });
        if let (Some(goal), Some(fields)) = (self.goal, document.as_object_mut()) {
            let (word, limit) = match goal {
                FigureGoal::AtMost(most) => ("at most", most),
                FigureGoal::AtLeast(least) => ("at least", least),
            };
            fields.insert("goal".to_owned(), json!(format!("{word} {limit}")));
            fields.insert("ratio".to_owned(), json!(rounded(self.value / limit)));
            fields.insert("met".to_owned(), json!(self.is_met()));
        }
        if let Some(fields) = document
            .as_object_mut()
            .filter(|_| !self.details.is_empty())
        {
            fields.insert("details".to_owned(), Value::Object(self.details.clone()));
        }
        document
    }
}

/// Rounds to three decimals, which exceeds the precision of any measurement.
fn rounded(value: f64) -> f64 {
    (value * 1000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn goal_is_met_only_within_its_bound() {
        let check = |goal, expect| {
            assert_eq!(
                Figure::new("x", 5.0, "s").goal(goal).is_met(),
                Some(expect),
                "{goal:?}"
            );
        };
        check(FigureGoal::AtMost(5.0), true);
        check(FigureGoal::AtMost(4.9), false);
        check(FigureGoal::AtLeast(5.0), true);
        check(FigureGoal::AtLeast(5.1), false);
        assert_eq!(Figure::new("x", 5.0, "s").is_met(), None);
    }
}
