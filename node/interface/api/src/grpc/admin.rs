//! The gRPC service `ringtail.v1.Admin`.

use ringtail_api_model::{
    GoalDocument, KeyDocument, KeyListParameters, NewApiKey, NewGoal, SiteDocument, SitePatch,
};
use ringtail_metadata::{Annotation, GoalId, Segment};
use ringtail_proto::wire::v1::{self, admin_server::Admin};
use ringtail_services::{
    ApiError,
    admin::{AdminService, RecordDocument},
    status::StatusService,
};
use serde_json::Value;
use tonic::{Request, Response, Status};

use super::caller;

/// The gRPC adapter for administration.
pub(crate) struct GrpcAdminService {
    pub(crate) admin: AdminService,
    pub(crate) status: StatusService,
}

#[tonic::async_trait]
impl Admin for GrpcAdminService {
    async fn add_site(
        &self,
        request: Request<v1::AddSiteRequest>,
    ) -> Result<Response<v1::Site>, Status> {
        let caller = caller(&request)?;
        let v1::AddSiteRequest { domain, timezone } = request.into_inner();
        let timezone = if timezone.is_empty() {
            "UTC"
        } else {
            &timezone
        };
        let site = self.admin.add_site(&caller, &domain, timezone).await?;
        Ok(Response::new(site_message(site)))
    }

    async fn list_sites(
        &self,
        request: Request<v1::ListSitesRequest>,
    ) -> Result<Response<v1::ListSitesResponse>, Status> {
        let caller = caller(&request)?;
        let sites = self
            .admin
            .sites(&caller)
            .into_iter()
            .map(site_message)
            .collect();
        Ok(Response::new(v1::ListSitesResponse { sites }))
    }

    async fn rename_site(
        &self,
        request: Request<v1::RenameSiteRequest>,
    ) -> Result<Response<v1::Site>, Status> {
        let caller = caller(&request)?;
        let v1::RenameSiteRequest { domain, to } = request.into_inner();
        let change = SitePatch {
            domain: Some(to),
            ..SitePatch::default()
        };
        let site = self.admin.change_site(&caller, &domain, change).await?;
        Ok(Response::new(site_message(site)))
    }

    async fn pause_site(
        &self,
        request: Request<v1::PauseSiteRequest>,
    ) -> Result<Response<v1::Site>, Status> {
        let caller = caller(&request)?;
        let v1::PauseSiteRequest { domain, is_paused } = request.into_inner();
        let change = SitePatch {
            paused: Some(is_paused),
            ..SitePatch::default()
        };
        let site = self.admin.change_site(&caller, &domain, change).await?;
        Ok(Response::new(site_message(site)))
    }

    async fn add_goal(
        &self,
        request: Request<v1::AddGoalRequest>,
    ) -> Result<Response<v1::SiteGoal>, Status> {
        let caller = caller(&request)?;
        let request = request.into_inner();
        let goal = NewGoal {
            name: request.name,
            event: non_empty(request.event_name),
            page: non_empty(request.page_pattern),
        };
        let goal = self.admin.add_goal(&caller, &request.domain, goal).await?;
        Ok(Response::new(goal_message(goal)))
    }

    async fn list_goals(
        &self,
        request: Request<v1::ListGoalsRequest>,
    ) -> Result<Response<v1::ListGoalsResponse>, Status> {
        let caller = caller(&request)?;
        let goals = self.admin.goals(&caller, &request.into_inner().domain)?;
        let goals = goals.into_iter().map(goal_message).collect();
        Ok(Response::new(v1::ListGoalsResponse { goals }))
    }

    async fn remove_goal(
        &self,
        request: Request<v1::RemoveGoalRequest>,
    ) -> Result<Response<v1::RemoveGoalResponse>, Status> {
        let caller = caller(&request)?;
        let v1::RemoveGoalRequest { domain, id } = request.into_inner();
        self.admin.remove_goal(&caller, &domain, GoalId(id)).await?;
        Ok(Response::new(v1::RemoveGoalResponse {}))
    }

    async fn add_segment(
        &self,
        request: Request<v1::AddSegmentRequest>,
    ) -> Result<Response<v1::SiteSegment>, Status> {
        let caller = caller(&request)?;
        let request = request.into_inner();
        let filters = serde_json::from_str(&request.filters_json);
        let segment = Segment {
            name: request.name,
            filters: filters.map_err(|error| ApiError::invalid_json(&error))?,
        };
        let domain = &request.domain;
        let added = self.admin.put_record(&caller, domain, None, segment);
        Ok(Response::new(segment_message(added.await?)))
    }

    async fn list_segments(
        &self,
        request: Request<v1::ListSegmentsRequest>,
    ) -> Result<Response<v1::ListSegmentsResponse>, Status> {
        let caller = caller(&request)?;
        let segments = self
            .admin
            .records::<Segment>(&caller, &request.into_inner().domain)?;
        let segments = segments.into_iter().map(segment_message).collect();
        Ok(Response::new(v1::ListSegmentsResponse { segments }))
    }

    async fn add_annotation(
        &self,
        request: Request<v1::AddAnnotationRequest>,
    ) -> Result<Response<v1::SiteAnnotation>, Status> {
        let caller = caller(&request)?;
        let request = request.into_inner();
        let annotation = Annotation::new(&request.at, request.text, non_empty(request.link));
        let annotation = annotation.map_err(ApiError::from)?;
        let domain = &request.domain;
        let added = self.admin.put_record(&caller, domain, None, annotation);
        Ok(Response::new(annotation_message(added.await?)))
    }

    async fn list_annotations(
        &self,
        request: Request<v1::ListAnnotationsRequest>,
    ) -> Result<Response<v1::ListAnnotationsResponse>, Status> {
        let caller = caller(&request)?;
        let annotations = self
            .admin
            .records::<Annotation>(&caller, &request.into_inner().domain)?;
        let annotations = annotations.into_iter().map(annotation_message).collect();
        Ok(Response::new(v1::ListAnnotationsResponse { annotations }))
    }

    async fn add_key(
        &self,
        request: Request<v1::AddKeyRequest>,
    ) -> Result<Response<v1::AddKeyResponse>, Status> {
        let caller = caller(&request)?;
        let request = request.into_inner();
        let key = NewApiKey {
            site: non_empty(request.domain),
            scope: request.scope,
            name: request.name,
            expires_days: None,
            expires_unix_ms: (request.expires_unix_ms != 0).then_some(request.expires_unix_ms),
        };
        let (key, secret) = self.admin.add_key(&caller, key).await?;
        Ok(Response::new(v1::AddKeyResponse {
            key: Some(key_message(key)),
            secret: secret.expose().to_owned(),
        }))
    }

    async fn list_keys(
        &self,
        request: Request<v1::ListKeysRequest>,
    ) -> Result<Response<v1::ListKeysResponse>, Status> {
        let caller = caller(&request)?;
        let request = request.into_inner();
        let given = |text: String| Some(text).filter(|text| !text.is_empty());
        let filter = KeyListParameters {
            site: given(request.domain),
            after: given(request.after),
            limit: (request.limit != 0).then_some(request.limit as usize),
        };
        let page = self.admin.keys(&caller, &filter)?;
        Ok(Response::new(v1::ListKeysResponse {
            keys: page.keys.into_iter().map(key_message).collect(),
            next: page.next.unwrap_or_default(),
        }))
    }

    async fn revoke_key(
        &self,
        request: Request<v1::RevokeKeyRequest>,
    ) -> Result<Response<v1::Key>, Status> {
        let caller = caller(&request)?;
        let key = self
            .admin
            .revoke_key(&caller, &request.into_inner().id)
            .await?;
        Ok(Response::new(key_message(key)))
    }

    async fn status(
        &self,
        request: Request<v1::StatusRequest>,
    ) -> Result<Response<v1::StatusResponse>, Status> {
        let caller = caller(&request)?;
        let json = serde_json::json!(self.status.document(&caller).await?).to_string();
        Ok(Response::new(v1::StatusResponse { json }))
    }
}

fn non_empty(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

fn site_message(site: SiteDocument) -> v1::Site {
    v1::Site {
        id: site.id.0,
        domain: site.domain,
        timezone: site.timezone,
        is_paused: site.paused,
        created_unix_ms: site.created.0,
        aliases: site.aliases,
    }
}

fn goal_message(goal: GoalDocument) -> v1::SiteGoal {
    v1::SiteGoal {
        id: goal.id.0,
        name: goal.name,
        event_name: goal.event.unwrap_or_default(),
        page_pattern: goal.page.unwrap_or_default(),
        since_unix_ms: goal.since.0,
        made_by: goal.made_by.unwrap_or_default(),
    }
}

fn segment_message(segment: RecordDocument<Segment>) -> v1::SiteSegment {
    v1::SiteSegment {
        id: segment.id,
        name: segment.record.name,
        filters_json: Value::Array(segment.record.filters).to_string(),
        made_by: segment.made_by.unwrap_or_default(),
        made_unix_ms: segment.made_at.0,
    }
}

fn annotation_message(annotation: RecordDocument<Annotation>) -> v1::SiteAnnotation {
    v1::SiteAnnotation {
        id: annotation.id,
        at: annotation.record.at,
        text: annotation.record.text,
        link: annotation.record.link.unwrap_or_default(),
        made_by: annotation.made_by.unwrap_or_default(),
        made_unix_ms: annotation.made_at.0,
    }
}

fn key_message(key: KeyDocument) -> v1::Key {
    v1::Key {
        id: key.id.0.to_string(),
        name: key.name,
        scope: key.scope.name().to_owned(),
        domain: key.site.unwrap_or_default(),
        created_unix_ms: key.created.0,
        expires_unix_ms: key.expires.map_or(0, |time| time.0),
        last_used_unix_ms: key.last_used.map_or(0, |time| time.0),
        is_revoked: key.revoked,
    }
}
