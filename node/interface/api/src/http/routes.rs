//! Registers a handler for each row of the route table, behind the access policy of that row.

use actix_web::{
    HttpResponse, Route, guard,
    http::{Method, header},
    middleware::{DefaultHeaders, from_fn},
    web,
};
use ringtail_api_model::{
    AccessPolicy, AnalysisKind, ApiRoute, RATES_FILE_BYTES_MAX, TOTALS_FILE_BYTES_MAX,
};
use ringtail_metadata::{Annotation, SavedFunnel, Segment, SharedLink};

use super::{
    accounts, analyses, archive, assets, authorization::authorize, backups, data_api, erasures,
    events, export, forecasts, health, imported_totals, imports, json_config, keys, links,
    middleware::run_to_completion, query, quotas, rates, records, repair, reprocess, ring, session,
    sign_in, sites, sources, sso, status, subscribe, teams, users,
};

/// The size limit of a request that contains a rule file.
const RULES_JSON_BYTES_MAX: usize = 1 << 20;

/// Registers all routes except those of the gateway.
pub(super) fn register(config: &mut web::ServiceConfig) {
    for &route in ApiRoute::ALL {
        if let Some(handler) = handler(route) {
            register_route(config, route, handler);
        }
    }
}

/// Registers the routes that a node serves while it replays its log.
pub(super) fn register_replaying(config: &mut web::ServiceConfig) {
    register_route(config, ApiRoute::Live, web::to(health::live));
    register_route(config, ApiRoute::Ready, web::to(health::replaying));
    register_route(config, ApiRoute::CaughtUp, web::to(health::replaying));
    register_route(config, ApiRoute::Metrics, web::to(health::metrics));
}

/// Registers the routes of `serve --standby`.
pub fn standby_routes(config: &mut web::ServiceConfig) {
    register_route(config, ApiRoute::Live, web::to(health::live));
    config.default_service(web::to(health::standby));
}

/// Registers the only route of `metrics_address`.
pub fn metrics_route(config: &mut web::ServiceConfig, metrics: health::MetricsRenderer) {
    config.app_data(web::Data::new(metrics));
    register_route(config, ApiRoute::Metrics, web::to(health::metrics));
}

/// Makes the metrics route respond with 404. Call it before the other routes are registered.
pub fn hide_metrics(config: &mut web::ServiceConfig) {
    register_route(config, ApiRoute::Metrics, web::to(super::not_found));
}

fn register_route(config: &mut web::ServiceConfig, route: ApiRoute, mut handler: Route) {
    let is_change = route.policy().is_administrative() && route.method() != "GET";
    if is_change
        || matches!(
            route,
            ApiRoute::SignIn | ApiRoute::UseAccountLink | ApiRoute::FinishSso
        )
    {
        handler = handler.wrap(from_fn(run_to_completion));
    }
    if route.policy() != AccessPolicy::Public {
        handler = handler.wrap(from_fn(move |request, next| {
            authorize(route, request, next)
        }));
    }
    // Widgets on other origins send a key and no cookie. They must be able to read errors too.
    if route.path().starts_with("/api/v2/")
        || data_api::is_data_api_path(route.path())
        || matches!(route, ApiRoute::StatsV1 | ApiRoute::StatsV1Preflight)
    {
        handler = allow_any_origin(handler);
    }
    // These two parameters may contain slashes.
    let pattern = route
        .path()
        .replace("{endpoint}", "{endpoint:.+}")
        .replace("{path}", "{path:.*}");
    let method =
        Method::from_bytes(route.method().as_bytes()).expect("an identifier is a valid method");
    if route == ApiRoute::GooglePreflight {
        // This is the last row of the Data API, so it also rejects all other methods and versions.
        let resource =
            web::resource(data_api::PREFIXES.map(|prefix| format!("{prefix}{{path:.*}}")));
        config.service(
            resource
                .route(handler.method(method))
                .to(data_api::unsupported),
        );
        return;
    }
    let resource = web::resource(pattern);
    if matches!(route, ApiRoute::QueryPreflight | ApiRoute::StatsV1Preflight) {
        // A preflight row is the last row of its path, so it also rejects all other methods with a readable error.
        let rejection = allow_any_origin(web::to(HttpResponse::MethodNotAllowed));
        config.service(resource.route(handler.method(method)).route(rejection));
        return;
    }
    let resource = resource.guard(guard::Method(method)).route(handler);
    config.service(match route {
        ApiRoute::StartReprocess => resource.app_data(json_config(RULES_JSON_BYTES_MAX)),
        ApiRoute::ImportLines | ApiRoute::ImportEvents => {
            resource.app_data(web::PayloadConfig::new(imports::CHUNK_BYTES_MAX))
        }
        ApiRoute::LoadRates => resource.app_data(web::PayloadConfig::new(RATES_FILE_BYTES_MAX)),
        ApiRoute::ImportTotals => resource.app_data(web::PayloadConfig::new(TOTALS_FILE_BYTES_MAX)),
        _ => resource,
    });
}

fn allow_any_origin(handler: Route) -> Route {
    handler.wrap(DefaultHeaders::new().add((header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")))
}

/// Returns the handler of a route, or `None` if the gateway registers the route.
fn handler(route: ApiRoute) -> Option<Route> {
    Some(match route {
        ApiRoute::SendEvent
        | ApiRoute::SendEventPreflight
        | ApiRoute::SendEvents
        | ApiRoute::SendEventsPreflight
        | ApiRoute::Pixel => return None,
        ApiRoute::Forecast
        | ApiRoute::ListAlerts
        | ApiRoute::AddAlert
        | ApiRoute::ReplaceAlert
        | ApiRoute::MuteAlert
        | ApiRoute::RemoveAlert
        | ApiRoute::TestAlert
        | ApiRoute::ConfirmUnsubscribe
        | ApiRoute::Unsubscribe
        | ApiRoute::ListEmailReports
        | ApiRoute::AddEmailReport
        | ApiRoute::ReplaceEmailReport
        | ApiRoute::MuteEmailReport
        | ApiRoute::RemoveEmailReport => return forecasts::handler(route),
        ApiRoute::TrackerScript => web::to(assets::script),
        ApiRoute::MatomoScript | ApiRoute::PiwikScript => web::to(assets::matomo_script),
        ApiRoute::UmamiScript => web::to(assets::umami_script),
        ApiRoute::Query => web::to(query::report),
        ApiRoute::QueryPreflight | ApiRoute::StatsV1Preflight | ApiRoute::AnalysisPreflight => {
            web::to(query::preflight)
        }
        ApiRoute::Catalog => web::to(query::catalog),
        ApiRoute::StatsV1 => web::to(query::report_v1),
        ApiRoute::Realtime => web::to(query::current_visitors),
        ApiRoute::GoogleReport => data_api::report(),
        ApiRoute::GoogleBatch => data_api::batch(),
        ApiRoute::GoogleRealtime => data_api::realtime(),
        ApiRoute::GoogleMetadata => web::to(data_api::metadata),
        ApiRoute::GooglePreflight => web::to(data_api::preflight),
        ApiRoute::Funnel => analyses::handler(AnalysisKind::Funnel),
        ApiRoute::SuggestFunnel => analyses::handler(AnalysisKind::FunnelSuggestion),
        ApiRoute::Journeys => analyses::handler(AnalysisKind::Journeys),
        ApiRoute::Retention => analyses::handler(AnalysisKind::Retention),
        ApiRoute::Attribution => analyses::handler(AnalysisKind::Attribution),
        ApiRoute::Changes => analyses::handler(AnalysisKind::Changes),
        ApiRoute::CompareSegments => analyses::handler(AnalysisKind::Segments),
        ApiRoute::Experiment => analyses::handler(AnalysisKind::Experiment),
        ApiRoute::Visits => analyses::handler(AnalysisKind::Visits),
        ApiRoute::ListFunnels => web::to(records::list::<SavedFunnel>),
        ApiRoute::AddFunnel => web::to(records::add::<SavedFunnel>),
        ApiRoute::ReplaceFunnel => web::to(records::replace::<SavedFunnel>),
        ApiRoute::RemoveFunnel => web::to(records::remove::<SavedFunnel>),
        ApiRoute::FindEvent => web::to(events::event),
        ApiRoute::Subscribe => web::to(subscribe::subscribe),
        ApiRoute::ExportEvents => web::to(export::export),
        ApiRoute::ListSites => web::to(sites::list),
        ApiRoute::AddSite => web::to(sites::add),
        ApiRoute::GetSite => web::to(sites::show),
        ApiRoute::ChangeSite => web::to(sites::change),
        ApiRoute::DeleteSite => web::to(erasures::delete_site),
        ApiRoute::DeleteSiteRestorably => web::to(erasures::delete_site_restorably),
        ApiRoute::ListDeletedSites => web::to(erasures::deleted_sites),
        ApiRoute::RestoreSite => web::to(erasures::restore_site),
        ApiRoute::PurgeSite => web::to(erasures::purge_site),
        ApiRoute::GetDefaultQuota | ApiRoute::GetQuota | ApiRoute::GetTeamQuota => {
            web::to(quotas::show)
        }
        ApiRoute::ChangeDefaultQuota | ApiRoute::ChangeQuota | ApiRoute::ChangeTeamQuota => {
            web::to(quotas::change)
        }
        ApiRoute::GetUsage => web::to(quotas::usage),
        ApiRoute::GetTeamUsage => web::to(quotas::team_usage),
        ApiRoute::GetRates => web::to(rates::status),
        ApiRoute::LoadRates => web::to(rates::load),
        ApiRoute::ListGoals => web::to(sites::goals),
        ApiRoute::AddGoal => web::to(sites::add_goal),
        ApiRoute::RemoveGoal => web::to(sites::remove_goal),
        ApiRoute::ListSources => web::to(sources::list),
        ApiRoute::AddSource => web::to(sources::add),
        ApiRoute::ChangeSource => web::to(sources::change),
        ApiRoute::RemoveSource => web::to(sources::remove),
        ApiRoute::ListSegments => web::to(records::list::<Segment>),
        ApiRoute::AddSegment => web::to(records::add::<Segment>),
        ApiRoute::ReplaceSegment => web::to(records::replace::<Segment>),
        ApiRoute::RemoveSegment => web::to(records::remove::<Segment>),
        ApiRoute::ListAnnotations => web::to(records::list::<Annotation>),
        ApiRoute::AddAnnotation => web::to(records::add::<Annotation>),
        ApiRoute::ReplaceAnnotation => web::to(records::replace::<Annotation>),
        ApiRoute::RemoveAnnotation => web::to(records::remove::<Annotation>),
        ApiRoute::ListKeys => web::to(keys::list),
        ApiRoute::AddKey => web::to(keys::add),
        ApiRoute::RevokeKey => web::to(keys::revoke),
        ApiRoute::ListLinks => web::to(links::list),
        ApiRoute::AddLink => web::to(links::add),
        ApiRoute::ChangeLinkScope => web::to(links::change_scope),
        ApiRoute::RemoveLink => web::to(records::remove::<SharedLink>),
        ApiRoute::AddSignInLink => web::to(sign_in::create_link),
        ApiRoute::SignIn => web::to(sign_in::exchange),
        ApiRoute::GetSession => web::to(session::show),
        ApiRoute::SignOut => web::to(session::sign_out),
        ApiRoute::GetOverview => web::to(sites::overview),
        ApiRoute::CheckSetup => web::to(sites::check),
        ApiRoute::TransferSite => web::to(sites::transfer),
        ApiRoute::StartDomainClaim => web::to(sites::start_claim),
        ApiRoute::FinishDomainClaim => web::to(sites::finish_claim),
        ApiRoute::GetSignInOptions => web::to(accounts::options),
        ApiRoute::StartSso => web::to(sso::start),
        ApiRoute::StartInvitedSso => web::to(sso::start_invited),
        ApiRoute::LinkSso => web::to(sso::start_linking),
        ApiRoute::FinishSso => web::to(sso::finish),
        ApiRoute::SignUp => web::to(accounts::sign_up),
        ApiRoute::RequestPasswordReset => web::to(accounts::request_reset),
        ApiRoute::InspectAccountLink => web::to(accounts::inspect_link),
        ApiRoute::UseAccountLink => web::to(accounts::use_link),
        ApiRoute::AcceptInvitation => web::to(accounts::accept_invitation),
        ApiRoute::ChangeAccount => web::to(accounts::change),
        ApiRoute::DeleteAccount => web::to(accounts::delete),
        ApiRoute::ChangePassword => web::to(accounts::change_password),
        ApiRoute::ChangeEmail => web::to(accounts::change_email),
        ApiRoute::StartTotp => web::to(accounts::start_totp),
        ApiRoute::EnableTotp => web::to(accounts::enable_totp),
        ApiRoute::DisableTotp => web::to(accounts::disable_totp),
        ApiRoute::RenewRecoveryCodes => web::to(accounts::renew_recovery_codes),
        ApiRoute::ListAccountSessions => web::to(accounts::sessions),
        ApiRoute::RevokeOtherSessions => web::to(accounts::revoke_other_sessions),
        ApiRoute::RevokeAccountSession => web::to(accounts::revoke_session),
        ApiRoute::ListUsers => web::to(users::list),
        ApiRoute::AddUser => web::to(users::add),
        ApiRoute::ChangeUser => web::to(users::change),
        ApiRoute::RemoveUser => web::to(users::remove),
        ApiRoute::AddPasswordLink => web::to(users::add_password_link),
        ApiRoute::ListTeams => web::to(teams::list),
        ApiRoute::AddTeam => web::to(teams::add),
        ApiRoute::GetTeam => web::to(teams::show),
        ApiRoute::RenameTeam => web::to(teams::rename),
        ApiRoute::RemoveTeam => web::to(teams::remove),
        ApiRoute::ListTeamSites => web::to(teams::sites),
        ApiRoute::ListTeamMembers | ApiRoute::ListSiteMembers => web::to(teams::members),
        ApiRoute::AddTeamMember | ApiRoute::AddSiteMember => web::to(teams::add_member),
        ApiRoute::ChangeTeamMember | ApiRoute::ChangeSiteMember => web::to(teams::change_member),
        ApiRoute::RemoveTeamMember | ApiRoute::RemoveSiteMember => web::to(teams::remove_member),
        ApiRoute::ListTeamMemberHoldings | ApiRoute::ListSiteMemberHoldings => {
            web::to(teams::member_holdings)
        }
        ApiRoute::ListTransferHoldings => web::to(teams::transfer_holdings),
        ApiRoute::LeaveTeam | ApiRoute::LeaveSite => web::to(teams::leave),
        ApiRoute::ListTeamInvitations | ApiRoute::ListSiteInvitations => {
            web::to(teams::invitations)
        }
        ApiRoute::AddTeamInvitation | ApiRoute::AddSiteInvitation => web::to(teams::invite),
        ApiRoute::RemoveTeamInvitation | ApiRoute::RemoveSiteInvitation => {
            web::to(teams::revoke_invitation)
        }
        ApiRoute::StartImport => web::to(imports::start),
        ApiRoute::ImportLines => web::to(imports::lines),
        ApiRoute::ImportTotals => web::to(imported_totals::import),
        ApiRoute::FinishImport => web::to(imports::finish),
        ApiRoute::ImportEvents => web::to(imports::events),
        ApiRoute::ListImports => web::to(imports::list),
        ApiRoute::UndoImport => web::to(imports::undo),
        ApiRoute::GetGenerations => web::to(reprocess::show),
        ApiRoute::StartReprocess => web::to(reprocess::begin),
        ApiRoute::DiffGenerations => web::to(reprocess::difference),
        ApiRoute::StepReprocess => web::to(reprocess::step),
        ApiRoute::Erase => web::to(erasures::erase),
        ApiRoute::ListErasures => web::to(erasures::list),
        ApiRoute::GetErasure => web::to(erasures::show),
        ApiRoute::GetStatus => web::to(status::status),
        ApiRoute::GetRing => web::to(ring::show),
        ApiRoute::GetPartitions => web::to(ring::partitions),
        ApiRoute::ChangePartitions => web::to(ring::change_partitions),
        ApiRoute::ChangeRing => web::to(ring::change),
        ApiRoute::GetStateHashes => web::to(ring::hashes),
        ApiRoute::AddJoinToken => web::to(ring::create_token),
        ApiRoute::DrainNode => web::to(ring::drain),
        ApiRoute::ActivateNode => web::to(ring::activate),
        ApiRoute::RemoveNode => web::to(ring::remove),
        ApiRoute::GetAuditLog => web::to(ring::audit),
        ApiRoute::GetArchive => web::to(archive::show),
        ApiRoute::ArchiveNow => web::to(archive::archive_now),
        ApiRoute::VerifyArchive => web::to(archive::verify),
        ApiRoute::RepairArchive => web::to(repair::repair_archive),
        ApiRoute::StartVerification => web::to(repair::begin_verification),
        ApiRoute::GetVerification => web::to(repair::verification),
        ApiRoute::RotateAuthority => web::to(repair::rotate_authority),
        ApiRoute::StartBackup => web::to(backups::begin),
        ApiRoute::GetBackup => web::to(backups::show),
        ApiRoute::Live => web::to(health::live),
        ApiRoute::Ready => web::to(health::ready),
        ApiRoute::CaughtUp => web::to(health::caught_up),
        ApiRoute::PlausibleHealth => web::to(health::plausible),
        ApiRoute::Metrics => web::to(health::metrics),
        ApiRoute::OpenApi => web::to(assets::openapi),
        ApiRoute::Robots => web::to(assets::robots),
        ApiRoute::Favicon => web::to(assets::icon),
        ApiRoute::Dashboard => web::to(assets::file),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_route_of_the_gateway_has_a_policy() {
        let collects = |route: &&ApiRoute| route.policy() == AccessPolicy::OptionalWriteKey;
        let declared = ApiRoute::ALL.iter().filter(collects);
        let declared: BTreeSet<_> = declared.map(|route| route.path()).collect();
        let of_vendors: BTreeSet<_> = ringtail_gateway::vendor_paths().collect();
        assert_eq!(
            &declared | &of_vendors,
            ringtail_gateway::collect_paths().collect()
        );
        for &route in ApiRoute::ALL {
            assert!(!of_vendors.contains(route.path()), "{route:?}");
            let is_served_here = handler(route).is_some();
            assert_ne!(is_served_here, declared.contains(route.path()), "{route:?}");
        }
    }
}
