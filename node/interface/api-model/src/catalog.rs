//! The catalogue: the one declaration of each metric and dimension.
//!
//! Other crates classify a metric or dimension by its unit, scope and aggregation, never by its name.

mod dimensions;
mod format;
mod metrics;
mod money;

use serde::{Deserialize, Serialize};

pub use self::{dimensions::*, format::*, metrics::*};

/// The metrics and dimensions of reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CatalogDocument {
    /// The metrics.
    pub metrics: Vec<MetricDocument>,
    /// The dimensions.
    pub dimensions: Vec<DimensionDocument>,
}

/// The description of a metric.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MetricDocument {
    /// The name in queries.
    pub name: String,
    /// The name for people, in English.
    pub label: String,
    /// The definition, in English.
    pub description: String,
    /// The unit of the values.
    pub unit: MetricUnit,
    /// The data that the metric describes.
    pub scope: MetricScope,
    /// The way in which that data is combined into one value.
    pub aggregation: Aggregation,
    /// For a mean or rate per visit, the metric that is divided by the visits.
    pub numerator: Option<String>,
    /// Whether a decrease is an improvement.
    pub is_lower_better: bool,
}

/// The description of a dimension.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DimensionDocument {
    /// The name in queries.
    pub name: String,
    /// The name for people, in English.
    pub label: String,
    /// The definition, in English.
    pub description: String,
    /// The thing that has a value of the dimension.
    pub scope: DimensionScope,
    /// The form of the values.
    pub values: DimensionValues,
}

impl CatalogDocument {
    /// Describes the metrics and dimensions of this version.
    #[must_use]
    pub fn current() -> Self {
        let metrics = Metric::ALL.iter().map(|metric| MetricDocument {
            name: metric.name().to_owned(),
            label: metric.label().to_owned(),
            description: metric.description().to_owned(),
            unit: metric.unit(),
            scope: metric.scope(),
            aggregation: metric.aggregation(),
            numerator: metric.numerator().map(String::from),
            is_lower_better: metric.is_lower_better(),
        });
        let dimensions = StatsDimension::ALL
            .iter()
            .map(|dimension| DimensionDocument {
                name: dimension.name().to_owned(),
                label: dimension.label().to_owned(),
                description: dimension.description().to_owned(),
                scope: dimension.scope(),
                values: dimension.values(),
            });
        Self {
            metrics: metrics.collect(),
            dimensions: dimensions.collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_identifies_one_entry() {
        for metric in Metric::ALL {
            assert_eq!(metric.name().parse(), Ok(*metric));
        }
        for dimension in StatsDimension::ALL {
            assert_eq!(
                StatsDimension::from_name(dimension.name()),
                Some(*dimension)
            );
        }
    }

    #[test]
    fn numerators_can_be_summed() {
        for numerator in Metric::ALL.iter().filter_map(|metric| metric.numerator()) {
            assert_eq!(numerator.aggregation(), Aggregation::Sum, "{numerator}");
        }
    }
}
