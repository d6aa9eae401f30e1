//! `/api/v1/imports`: where an import stands, lines for it, and its end.

use actix_web::{Error, HttpRequest, HttpResponse, post, web};
use ringtail_access_log::ImportPosition;
use ringtail_services::{
    ApiError,
    imports::{ImportChunk, Imports},
};
use serde::Deserialize;
use serde_json::json;

use super::{HttpError, caller, whole};

/// Largest chunk of lines.
const CHUNK_BYTES_MAX: usize = 4 << 20;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Import {
    site: String,
    source: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Lines {
    site: String,
    source: String,
    after_line: u64,
    after_hash: String,
    /// So many lines at the beginning are known already, and say how to read the others.
    #[serde(default)]
    recalled_lines: usize,
    /// The form of the lines in the words of Apache or nginx.
    format: Option<String>,
    #[serde(default)]
    all_hosts: bool,
    #[serde(default)]
    dry_run: bool,
}

pub(super) fn configure(config: &mut web::ServiceConfig) {
    let lines = web::resource("/api/v1/imports/lines")
        .app_data(web::PayloadConfig::new(CHUNK_BYTES_MAX))
        .route(web::post().to(lines));
    config.service(start).service(lines).service(finish);
}

#[post("/api/v1/imports")]
async fn start(
    imports: web::Data<Imports>,
    request: HttpRequest,
    import: web::Json<Import>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&imports.access, &request)?;
    let position = imports.start(&caller, &import.site, &import.source).await?;
    Ok(HttpResponse::Ok().json(json!({
        "line": position.lines,
        "hash": position.hash_text(),
    })))
}

async fn lines(
    imports: web::Data<Imports>,
    request: HttpRequest,
    lines: web::Query<Lines>,
    bytes: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&imports.access, &request)?;
    let bytes = whole(bytes, CHUNK_BYTES_MAX)?;
    let hash = hex::decode(&lines.after_hash)
        .ok()
        .and_then(|bytes| <[u8; 32]>::try_from(bytes).ok())
        .ok_or_else(|| ApiError::invalid("after_hash is not 64 hexadecimal digits"))?;
    let format = lines.format.as_deref().map(str::parse);
    let chunk = ImportChunk {
        after: ImportPosition {
            lines: lines.after_line,
            hash,
        },
        bytes,
        recalled_lines: lines.recalled_lines,
        format: format.transpose().map_err(ApiError::invalid)?,
        takes_all_hosts: lines.all_hosts,
        is_trial: lines.dry_run,
    };
    let counts = imports
        .lines(&caller, &lines.site, &lines.source, chunk)
        .await?;
    Ok(HttpResponse::Ok().json(counts))
}

#[post("/api/v1/imports/finish")]
async fn finish(
    imports: web::Data<Imports>,
    request: HttpRequest,
    import: web::Json<Import>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&imports.access, &request)?;
    let position = imports
        .finish(&caller, &import.site, &import.source)
        .await?;
    Ok(HttpResponse::Ok().json(json!({"line": position.lines})))
}
