//! The method `getMetadata`, which lists the dimensions and metrics.

use std::collections::BTreeSet;

use jiff::Span;
use ringtail_api_model::{DateRangeSpec, DimensionScope, Metric, StatsDimension};
use tonic::Code;

use crate::{
    dimensions::{CUSTOM_PREFIX, DIMENSIONS, DimensionSource},
    error::DataApiError,
    metrics::{Formula, KEY_EVENT_PREFIX, METRICS, Subset},
    reader::{EngineReader, ReportBackend},
    wire::{DimensionMetadata, Metadata, MetricMetadata, MetricType},
};

/// The number of days before today whose event properties are listed.
const RECENT_DAYS: i64 = 7;

/// The names that give a site further dimensions and metrics.
#[derive(Clone, Debug, Default)]
pub struct CustomDefinitions {
    /// The keys of event properties.
    pub property_keys: BTreeSet<String>,
    /// The names of goals.
    pub goals: Vec<String>,
}

impl CustomDefinitions {
    /// Adds the property keys of recent events.
    ///
    /// # Errors
    /// Fails if no replica can run the query.
    pub async fn add_recent_keys(
        &mut self,
        backend: &impl ReportBackend,
    ) -> Result<(), DataApiError> {
        let mut reader = EngineReader::new(backend);
        let today = reader.property.now.date();
        let days = [today.saturating_sub(Span::new().days(RECENT_DAYS)), today];
        let mut query = reader.query(&[Metric::Events], DateRangeSpec::between(days));
        query.dimensions.push(StatsDimension::PropertyName.into());
        let rows = match reader.read(query).await {
            // The days have too many events to scan, or have expired. Reports accept unlisted keys all the same.
            Err(error) if error.code == Code::InvalidArgument => return Ok(()),
            // A guest may not see properties.
            Err(error) if error.code == Code::PermissionDenied => return Ok(()),
            rows => rows?,
        };
        let keys = rows.into_iter().flat_map(|row| row.dimensions);
        self.property_keys
            .extend(keys.filter(|key| !matches!(key.as_str(), "(none)" | "(not set)" | "(other)")));
        Ok(())
    }
}

/// Returns the metadata with this resource name.
#[must_use]
pub fn list_fields(name: String, custom: &CustomDefinitions) -> Metadata {
    let dimensions = DIMENSIONS.iter().map(|(api_name, ui_name, source)| {
        let (category, description) = describe_dimension(source);
        DimensionMetadata {
            api_name: (*api_name).to_owned(),
            ui_name: (*ui_name).to_owned(),
            description,
            custom_definition: false,
            category: category.to_owned(),
        }
    });
    let properties = custom.property_keys.iter().map(|key| DimensionMetadata {
        api_name: format!("{CUSTOM_PREFIX}{key}"),
        ui_name: key.clone(),
        description: format!("The event property {key}."),
        custom_definition: true,
        category: "Custom".to_owned(),
    });
    let metrics = METRICS
        .iter()
        .map(|(api_name, ui_name, formula, subset)| MetricMetadata {
            api_name: (*api_name).to_owned(),
            ui_name: (*ui_name).to_owned(),
            description: describe_metric(*formula, subset),
            r#type: formula.value_type(subset).into(),
            custom_definition: false,
            category: if formula.value_type(subset) == MetricType::TypeCurrency {
                "Revenue"
            } else {
                "General"
            }
            .to_owned(),
        });
    let goals = custom.goals.iter().map(|goal| MetricMetadata {
        api_name: format!("{KEY_EVENT_PREFIX}{goal}"),
        ui_name: goal.clone(),
        description: format!("The events that reach the goal {goal}."),
        r#type: MetricType::TypeFloat.into(),
        custom_definition: true,
        category: "Custom".to_owned(),
    });
    Metadata {
        name,
        dimensions: dimensions.chain(properties).collect(),
        metrics: metrics.chain(goals).collect(),
    }
}

/// Returns the category and the description.
fn describe_dimension(source: &DimensionSource) -> (&'static str, String) {
    let names = source.engine_names();
    let category = match source.engine_dimensions().next().map(StatsDimension::scope) {
        None | Some(DimensionScope::Time) => {
            return ("Time", "Uses the time zone of the site.".to_owned());
        }
        Some(DimensionScope::Event) => "Event",
        Some(DimensionScope::Item) => "Ecommerce",
        Some(DimensionScope::Visit) => "Session",
    };
    (category, format!("Ringtail's {}.", names.join(" with ")))
}

fn describe_metric(formula: Formula, subset: &Subset) -> String {
    let scope = match subset {
        Subset::All => "",
        Subset::NewUsers => " on a first visit",
        Subset::KeyEvents | Subset::Goal(_) => " with a goal",
    };
    match formula {
        Formula::Sum(name) => format!("Ringtail's {name}{scope}."),
        Formula::Ratio(numerator, denominator) => {
            format!("Ringtail's {numerator}{scope}, divided by {denominator}.")
        }
        Formula::PerVisit(mean) => format!("Ringtail's {}.", mean.metric),
    }
}
