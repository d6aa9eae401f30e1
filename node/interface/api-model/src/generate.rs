//! Generates `openapi.json`, and from it and the catalogue the references and the dashboard's TypeScript types.

#![allow(
    clippy::indexing_slicing,
    reason = "indexing a JSON value yields null instead of panicking"
)]

mod catalog;
mod markdown;
mod openapi;
mod typescript;

pub(crate) use openapi::{ApiDescription, media_types};

use crate::{ApiRoute, generated_file::assert_current};

#[test]
fn generated_api_files_are_current() {
    let document = openapi::document();
    assert_current(
        "node/interface/api-model/openapi.json",
        &format!("{document:#}\n"),
    );
    for (file, text) in markdown::reference(&document) {
        assert_current(&format!("ops/docs/reference/{file}"), &text);
    }
    assert_current(
        "node/interface/dashboard/web/api/generated.ts",
        &(typescript::module(&document) + &catalog::typescript()),
    );
    assert_current(
        "ops/docs/reference/catalog.md",
        &catalog::reference(&document),
    );
}

#[test]
fn every_route_has_its_own_operation() {
    let document = openapi::document();
    for route in ApiRoute::ALL {
        let operation = &document["paths"][route.path()][route.method().to_lowercase()];
        assert_eq!(operation["operationId"], format!("{route:?}"));
    }
}
