//! The route that imports daily totals.

use actix_web::{Error, HttpResponse, web};
use ringtail_api_model::{TOTALS_FILE_BYTES_MAX, TotalsParameters};
use ringtail_services::{access::ApiCaller, imports::ImportService};

use super::{HttpError, checked_body};

pub(super) async fn import(
    imports: web::Data<ImportService>,
    caller: web::ReqData<ApiCaller>,
    parameters: web::Query<TotalsParameters>,
    file: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let file = checked_body(file, TOTALS_FILE_BYTES_MAX)?;
    Ok(HttpResponse::Ok().json(imports.import_totals(&caller, &parameters, file).await?))
}
