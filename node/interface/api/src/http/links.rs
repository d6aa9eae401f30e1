//! The routes under `/api/v1/sites/DOMAIN/links`, which manage shared links to a site's dashboard.

use actix_web::{HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::{GuestScope, LinkList, NewSharedLink};
use ringtail_services::{access::ApiCaller, admin::AdminService};

use super::{HttpError, records::record_id, session::base_url};

pub(super) async fn list(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(LinkList {
        links: admin.links(&caller, &domain)?,
    }))
}

/// Creates a shared link. The secret is in the URL fragment, so servers and logs do not see it.
pub(super) async fn add(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    domain: web::Path<String>,
    link: web::Json<NewSharedLink>,
) -> Result<HttpResponse, HttpError> {
    let (mut link, secret) = admin.add_link(&caller, &domain, link.into_inner()).await?;
    let site = admin.site_document(&caller, &domain)?;
    let url = format!("{}/{}#token={secret}", base_url(&request), site.domain);
    link.url = Some(url);
    Ok(HttpResponse::Created()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(link))
}

pub(super) async fn change_scope(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<(String, String)>,
    scope: web::Json<GuestScope>,
) -> Result<HttpResponse, HttpError> {
    let (domain, id) = &*path;
    Ok(HttpResponse::Ok().json(
        admin
            .change_link_scope(&caller, domain, record_id(id)?, &scope)
            .await?,
    ))
}
