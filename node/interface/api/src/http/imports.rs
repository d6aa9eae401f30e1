//! The routes that upload, list and undo imports.

use actix_web::{Error, HttpResponse, web};
use ringtail_access_log::ImportPosition;
use ringtail_api_model::{
    EventChunkParameters, FinishedImport, ImportChunkParameters, ImportPositionDocument,
    ImportReference,
};
use ringtail_services::{
    ApiError,
    access::ApiCaller,
    imports::{ImportService, LogChunk},
};

use super::{HttpError, checked_body};

/// The maximum size of a chunk of lines.
pub(super) const CHUNK_BYTES_MAX: usize = 4 << 20;

pub(super) async fn start(
    imports: web::Data<ImportService>,
    caller: web::ReqData<ApiCaller>,
    import: web::Json<ImportReference>,
) -> Result<HttpResponse, HttpError> {
    let position = imports.start(&caller, &import.site, &import.source).await?;
    Ok(HttpResponse::Ok().json(ImportPositionDocument {
        line: position.lines,
        hash: position.hash_text(),
    }))
}

pub(super) async fn lines(
    imports: web::Data<ImportService>,
    caller: web::ReqData<ApiCaller>,
    lines: web::Query<ImportChunkParameters>,
    bytes: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let bytes = checked_body(bytes, CHUNK_BYTES_MAX)?;
    let hash = hex::decode(&lines.after_hash)
        .ok()
        .and_then(|bytes| <[u8; 32]>::try_from(bytes).ok())
        .ok_or_else(|| ApiError::invalid("after_hash is not 64 hexadecimal digits"))?;
    let format = lines.format.as_deref().map(str::parse);
    let chunk = LogChunk {
        after: ImportPosition {
            lines: lines.after_line,
            hash,
        },
        bytes,
        name: lines.name.clone(),
        recalled_lines: lines.recalled_lines,
        format: format.transpose().map_err(ApiError::invalid)?,
        takes_all_hosts: lines.all_hosts,
        is_dry_run: lines.dry_run,
    };
    let counts = imports
        .import_chunk(&caller, &lines.site, &lines.source, chunk)
        .await?;
    Ok(HttpResponse::Ok().json(counts))
}

pub(super) async fn finish(
    imports: web::Data<ImportService>,
    caller: web::ReqData<ApiCaller>,
    import: web::Json<ImportReference>,
) -> Result<HttpResponse, HttpError> {
    let position = imports
        .finish(&caller, &import.site, &import.source)
        .await?;
    Ok(HttpResponse::Ok().json(FinishedImport {
        line: position.lines,
    }))
}

pub(super) async fn events(
    imports: web::Data<ImportService>,
    caller: web::ReqData<ApiCaller>,
    parameters: web::Query<EventChunkParameters>,
    bytes: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let bytes = checked_body(bytes, CHUNK_BYTES_MAX)?;
    Ok(HttpResponse::Ok().json(imports.import_events(&caller, &parameters, bytes).await?))
}

pub(super) async fn list(
    imports: web::Data<ImportService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(imports.list(&caller, &domain).await?))
}

pub(super) async fn undo(
    imports: web::Data<ImportService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, HttpError> {
    let (domain, id) = &*path;
    Ok(HttpResponse::Ok().json(imports.undo(&caller, domain, id).await?))
}
