//! A session with the servers.

use std::sync::Arc;

use scylla::{
    client::{
        execution_profile::ExecutionProfile, session::Session, session_builder::SessionBuilder,
    },
    frame::types::Consistency,
    policies::load_balancing::DefaultPolicy,
    response::query_result::QueryRowsResult,
    serialize::row::SerializeRow,
    statement::Statement,
};

use super::{
    CassandraOptions, MirrorError,
    error::{from_execution_error, from_new_session_error},
};

/// Makes one attempt to connect. The session reconnects automatically after later outages.
pub(super) async fn connect(options: &CassandraOptions) -> Result<Session, MirrorError> {
    options.check()?;
    let mut policy = DefaultPolicy::builder().token_aware(true);
    if let Some(datacenter) = &options.datacenter {
        policy = policy.prefer_datacenter(datacenter.clone());
    }
    // A local quorum is consistent only among clients of one data centre.
    let consistency = match options.datacenter {
        Some(_) => Consistency::LocalQuorum,
        None => Consistency::Quorum,
    };
    let profile = ExecutionProfile::builder()
        .consistency(consistency)
        .request_timeout(Some(options.request_timeout))
        .load_balancing_policy(policy.build())
        .build();
    let mut builder = SessionBuilder::new()
        .known_nodes(&options.nodes)
        .connection_timeout(options.connect_timeout)
        .tls_context(options.tls.clone())
        .default_execution_profile_handle(profile.into_handle())
        // Token-aware routing needs the metadata of this keyspace only.
        .keyspaces_to_fetch([&options.keyspace]);
    if let Some((user, password)) = &options.login {
        builder = builder.user(user, password);
    }
    let connected = builder.build().await;
    let session =
        connected.map_err(|error| from_new_session_error(error, &options.nodes, user(options)))?;
    check_datacenter(&session, options)?;
    Ok(session)
}

/// Returns the user name for error messages.
pub(super) fn user(options: &CassandraOptions) -> &str {
    options.login.as_ref().map_or("", |(user, _)| user.as_str())
}

/// Fails if the configured data centre does not exist, because no request would find a server.
fn check_datacenter(session: &Session, options: &CassandraOptions) -> Result<(), MirrorError> {
    let Some(datacenter) = &options.datacenter else {
        return Ok(());
    };
    let state = session.get_cluster_state();
    let mut known: Vec<String> = state
        .get_nodes_info()
        .iter()
        .filter_map(|node: &Arc<_>| node.datacenter.clone())
        .collect();
    known.sort();
    known.dedup();
    if known.contains(datacenter) {
        Ok(())
    } else {
        Err(MirrorError::UnknownDatacenter {
            datacenter: datacenter.clone(),
            known,
        })
    }
}

/// Executes an unprepared statement, for statements that run once per process.
pub(super) async fn execute_unprepared(
    session: &Session,
    options: &CassandraOptions,
    text: &str,
    values: &(dyn SerializeRow + Sync),
) -> Result<Option<QueryRowsResult>, MirrorError> {
    let mut statement = Statement::new(text);
    statement.set_is_idempotent(true);
    let response = session.query_unpaged(statement, values).await;
    let response = response.map_err(|error| from_execution_error(error, user(options)))?;
    Ok(response.into_rows_result().ok())
}

/// Returns the error for a response whose columns do not match the query.
pub(super) fn unexpected_response(error: impl std::fmt::Display) -> MirrorError {
    MirrorError::Rejected {
        message: format!("cannot decode the response: {error}"),
    }
}
