//! Renders the catalogue as a reference page and as TypeScript constants.

use serde::Serialize;
use serde_json::{Value, json};

use super::openapi::description;
use crate::{CatalogDocument, generated_file::table_cell};

pub(super) fn reference(document: &Value) -> String {
    let catalog = CatalogDocument::current();
    let explanation = |schema: &str| description(&document["components"]["schemas"][schema]);
    let mut text = "# Metrics and dimensions\n\n<!-- Generated from node/interface/api-model/src/catalog. Do not edit. -->\n\n\
         [Reports](../reports.md), forecasts, alerts and the SQL function `report` accept these names. \
         `GET /api/v2/catalog` returns the same lists as JSON.\n\n\
         ## Metrics\n\n| Name | Label | Unit | Scope | Aggregation | Definition |\n|---|---|---|---|---|---|\n"
        .to_owned();
    for metric in &catalog.metrics {
        let classes = [
            word(metric.unit),
            word(metric.scope),
            word(metric.aggregation),
        ];
        text += &row(&metric.name, &metric.label, &classes, &metric.description);
    }
    for (column, schema) in [
        ("Unit", "MetricUnit"),
        ("Scope", "MetricScope"),
        ("Aggregation", "Aggregation"),
    ] {
        text += &format!("\n**{column}.** {}\n", explanation(schema));
    }
    text += "\n## Dimensions\n\n| Name | Label | Scope | Values | Definition |\n|---|---|---|---|---|\n";
    for dimension in &catalog.dimensions {
        let classes = [word(dimension.scope), word(dimension.values)];
        text += &row(
            &dimension.name,
            &dimension.label,
            &classes,
            &dimension.description,
        );
    }
    for (column, schema) in [("Scope", "DimensionScope"), ("Values", "DimensionValues")] {
        text += &format!("\n**{column}.** {}\n", explanation(schema));
    }
    text
}

/// Labels and descriptions are left out, because the dashboard has its own translations and its first view must be small.
pub(super) fn typescript() -> String {
    let catalog = CatalogDocument::current();
    let mut text = "\nexport const metricCatalog = {\n".to_owned();
    for metric in &catalog.metrics {
        text += &format!(
            "  {}: {{ unit: {}, aggregation: {}, isLowerBetter: {} }},\n",
            metric.name,
            json!(metric.unit),
            json!(metric.aggregation),
            metric.is_lower_better
        );
    }
    text += "} as const;\n\nexport type ApiMetric = keyof typeof metricCatalog;\n\nexport const dimensionScopes = {\n";
    for dimension in &catalog.dimensions {
        text += &format!("  {}: {},\n", json!(dimension.name), json!(dimension.scope));
    }
    text + "} as const;\n\nexport type ApiDimension = keyof typeof dimensionScopes;\n"
}

fn row(name: &str, label: &str, classes: &[String], description: &str) -> String {
    format!(
        "| `{name}` | {label} | {} | {} |\n",
        classes.join(" | "),
        table_cell(description)
    )
}

/// Returns the name of an enum variant in JSON.
fn word(variant: impl Serialize) -> String {
    json!(variant).as_str().unwrap().to_owned()
}
